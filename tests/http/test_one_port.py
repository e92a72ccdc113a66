"""The port of a node, which speaks HTTP and gRPC; and --insecure."""

import grpc
import pytest

from calls import Client, event, events_of
from node import START_SECONDS, Node, wait_until


class Insecure(Node):
    """A node whose gRPC clients may do everything."""

    def command(self):
        program, *rest = super().command()
        return [program, "--insecure", *rest]


@pytest.fixture(scope="module")
def insecure(tmp_path_factory):
    node = Insecure(tmp_path_factory.mktemp("insecure") / "node")
    node.start()
    yield node
    node.stop()


def client_of(node):
    return Client(f"{node.host}:{node.port}", START_SECONDS)


def test_what_one_protocol_writes_the_other_reads(node):
    with client_of(node) as client:
        client.append("both", event(b'{"by": "gRPC"}'))
        assert b'{"by": "gRPC"}' == node.request(
            "GET", "/streams/both/0", headers={"Accept": "application/json"}).body
        assert node.append("both", {"by": "HTTP"}).status == 201
        assert events_of(client.read("both")) == [
            b'{"by": "gRPC"}', b'{"by": "HTTP"}']


def await_words(node, words):
    """It greets when it answers, so perhaps a moment after a client was served."""
    wait_until(lambda: words in node.output, START_SECONDS, words)


def test_without_a_password_all_is_not_read(node):
    with client_of(node) as client, pytest.raises(grpc.RpcError) as refused:
        client.read()
    assert refused.value.code() == grpc.StatusCode.PERMISSION_DENIED
    await_words(node, "make run INSECURE=1")


def test_insecure_is_for_grpc_and_not_for_http(insecure):
    await_words(insecure, "can read and write everything, without a password")
    with client_of(insecure) as client:
        client.append("read", event(b'{"n": 1}'))
        assert b'{"n": 1}' in events_of(client.read())
    assert insecure.request("GET", "/streams/%24all").status == 401
