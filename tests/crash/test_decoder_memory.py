"""A valid append for which there is no memory may be retried: it is never called invalid.

Each of the worker's large allocations for it fails in turn.
"""

import functools
import itertools
import json
import uuid
from collections.abc import Callable, Iterator

import grpc
import pytest

import tcp
from batches import Batch
from calls import STREAMS, Client, event, pb
from events import await_accounts
from fault import Fault, started_with
from node import Node
from record_calls import append_records, record

# Beyond the size of buffers that a worker keeps, so each attempt allocates again.
TEXT = "x" * 1_200_000
DATA = json.dumps(TEXT).encode()


def by_append(_: Node, client: Client, how: grpc.Compression | None = None) -> None:
    messages = client.write_options("large"), pb.AppendRequest(event=event(DATA))
    client.channel.stream_unary(STREAMS + "Append", pb.AppendRequest.SerializeToString)(
        iter(messages), compression=how, timeout=client.seconds)


def by_batch(_: Node, client: Client, how: grpc.Compression | None = None) -> None:
    with Batch(client, compression=how) as batch:
        assert "BadRequest" not in batch.append("large", event(DATA)).error.details.type_url


def by_records(_: Node, client: Client) -> None:
    append_records(client, record("large", nested=[TEXT]))


def by_tcp(node: Node, _: Client) -> None:
    with tcp.Connection(node.tcp_port) as connection:
        assert connection.append("large", tcp.event(DATA)).result in (tcp.DONE, tcp.TIMED_OUT)


def by_http(node: Node, _: Client, form: str, body: str) -> None:
    answer = node.request("POST", "/streams/large", body % (uuid.uuid4(), TEXT),
                          {"Content-Type": "application/" + form})
    assert answer.status in (201, 503), answer.body


WAYS: dict[str, Callable[[Node, Client], None]] = {
    "append": by_append, "batch": by_batch, "records": by_records, "tcp": by_tcp,
    "gzip": functools.partial(by_append, how=grpc.Compression.Gzip),
    "gzip batch": functools.partial(by_batch, how=grpc.Compression.Gzip),
    "json": functools.partial(by_http, form="vnd.eventstore.events+json",
                              body=r'[{"eventId": "%s", "eventType": "t", "data": "\n%s"}]'),
    "cloudevent": functools.partial(by_http, form="cloudevents+json", body=(
        '{"specversion": "1.0", "id": "%s", "source": "s", "type": "t", "data_base64": "%s"}')),
    "xml": functools.partial(by_http, form="vnd.eventstore.events+xml", body=(
        '<e><event><eventId>%s</eventId><eventType>t</eventType>'
        '<data><a b="&amp;%s"/></data></event></e>'))}


@pytest.fixture(scope="module", name="scarce")
def node_with_faults(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[Node, Fault]]:
    folder = tmp_path_factory.mktemp("scarce")
    fault, node = Fault(folder, folder / "node/store"), Node(folder / "node", tcp=True)
    with started_with({**fault.environment(), "RILL_FAULT_LARGE_ALLOCS": "1"}):
        node.start()
    await_accounts(node)
    yield node, fault
    node.stop()


@pytest.mark.parametrize("way", WAYS)
def test_lack_of_memory_is_not_blamed_on_the_message(scarce: tuple[Node, Fault], way: str) -> None:
    node, fault = scarce
    with Client(f"{node.host}:{node.port}", 120) as client:
        for nth in itertools.count(1):
            with fault.armed("rill.fcgi", "alloc", "ENOMEM", nth):
                try:
                    WAYS[way](node, client)
                except grpc.RpcError as error:
                    assert fault.hits and error.code() == grpc.StatusCode.UNAVAILABLE, nth
            if not fault.hits:
                break
    assert nth > 1
