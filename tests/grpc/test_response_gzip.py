"""Which responses are compressed, and that clients read them."""

import gzip
import pathlib
import random
import struct
import subprocess

import pytest

from calls import STREAMS, event, events_of, pb, read_request
from events import started
from group_calls import GroupClient
from node import Node

DATA = [b"a" * 5000, b"", random.Random(1).randbytes(5000), b"b" * 5000]
ACCEPTS = "grpc-accept-encoding: identity, gzip"


def connect(node: Node) -> GroupClient:
    return GroupClient(f"{node.host}:{node.port}")


def is_compressed(node: Node, *headers: str) -> bool:
    """Reads DATA with curl, since a gRPC library would not tell."""
    request = read_request("mixed", count=9).SerializeToString()
    head, _, rest = subprocess.run(
        ["curl", "-si", "--http2-prior-knowledge", "-HContent-Type: application/grpc",
         *(f"-H{each}" for each in headers), "--data-binary", "@-", node.base + STREAMS + "Read"],
        input=struct.pack(">BI", 0, len(request)) + request, capture_output=True, check=True,
        timeout=60).stdout.partition(b"\r\n\r\n")
    flags, messages = [], []
    while rest and not rest.startswith(b"grpc-status"):
        flag, size = struct.unpack_from(">BI", rest)
        message, rest = rest[5:5 + size], rest[5 + size:]
        flags.append(flag)
        messages.append(pb.ReadResponse.FromString(gzip.decompress(message) if flag else message))
    assert events_of(messages) == DATA
    assert any(flags) == (b"grpc-encoding: gzip" in head) and not all(flags)
    return any(flags)


@pytest.mark.parametrize("settings, if_accepted, if_sent", [
    ({}, False, True), ({"grpc_compression": "off"}, False, False),
    ({"grpc_compression": "optimal"}, True, True)])
def test_the_setting_and_the_client_decide(
        tmp_path: pathlib.Path, settings: dict, if_accepted: bool, if_sent: bool) -> None:
    with started(Node(tmp_path / "node", **settings)) as node, connect(node) as client:
        client.append("mixed", *(event(each, json=False) for each in DATA))
        assert not is_compressed(node, "grpc-accept-encoding: deflate", "grpc-encoding: gzip")
        assert is_compressed(node, ACCEPTS, "grpc-encoding: identity") == if_accepted
        assert is_compressed(node, ACCEPTS, "grpc-encoding: gzip") == if_sent


def test_streamed_responses_arrive_whole(tmp_path: pathlib.Path) -> None:
    data = DATA * 100
    with started(Node(tmp_path / "node", grpc_compression="fastest", sign_in="off")) as node, \
            connect(node) as client:
        subscription = client.call_read(read_request("many"))
        client.append("many", *(event(each, json=False) for each in data))
        assert events_of(client.read("many")) == data
        followed = (each.event.event.data for each in subscription if each.HasField("event"))
        assert [next(followed) for _ in data] == data
        client.create("many")
        with client.consume("many") as consumer:
            assert [each.event.data for each in consumer.take(len(DATA))] == DATA
