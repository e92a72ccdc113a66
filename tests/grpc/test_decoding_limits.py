"""A message is refused for the limit that it passes, and before it takes the memory."""

from collections.abc import Iterator

import grpc
import pytest

from batches import Batch, part
from calls import STREAMS, event, pb
from events import started
from group_calls import GroupClient
from node import Node

RECORDS = "/kurrentdb.protocol.v2.streams.StreamsService/"
HUGE = bytes(40 << 20)
TOO_LARGE = f"larger than the limit of {16 << 20} bytes"


@pytest.fixture(scope="module", name="client")
def client_of_a_small_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[GroupClient]:
    """If it inflated as much as one event, it would refuse for lack of memory."""
    with started(Node(tmp_path_factory.mktemp("small"), max_input_mb=8, sign_in="off")) as node, \
            GroupClient(f"{node.host}:{node.port}", 120) as client:
        yield client


@pytest.mark.parametrize("path", [
    STREAMS + "Append", RECORDS + "AppendRecords", RECORDS + "AppendSession"])
def test_a_huge_event_is_refused_before_it_is_inflated(client: GroupClient, path: str) -> None:
    records = [pb.Record(data=data).SerializeToString() for data in (b"small", HUGE)]
    messages = {
        "Append": [client.write_options("huge"), pb.AppendRequest(event=event(HUGE))],
        "AppendRecords": [pb.RecordsRequest(records=records)],
        "AppendSession": [pb.SessionRequest(stream=b"huge", records=records)]}
    with pytest.raises(grpc.RpcError) as caught:
        client.channel.stream_unary(path)(
            (each.SerializeToString() for each in messages[path.rpartition("/")[2]]),
            compression=grpc.Compression.Gzip, timeout=client.seconds)
    assert caught.value.code() == grpc.StatusCode.RESOURCE_EXHAUSTED
    assert TOO_LARGE in caught.value.details()


def test_in_a_batch_it_fails_alone(client: GroupClient, name: str) -> None:
    with Batch(client, compression=grpc.Compression.Gzip) as batch:
        batch.send(part(name, event(), event(HUGE)))
        assert TOO_LARGE.encode() in batch.answer().error.SerializeToString()
        assert batch.append(name, event(), version="no_stream").HasField("appended")


def test_an_ack_of_many_short_ids_is_not_malformed(client: GroupClient, name: str) -> None:
    client.append(name, event(), event())
    client.create(name)
    with client.consume(name, buffer=1) as consumer:
        first, = consumer.take()
        ids = [pb.Uuid(bits=pb.UuidBits(low=n)) for n in range(1, 2000)]
        consumer.said.put(pb.ConsumerRequest(ack=pb.Answers(ids=[*ids, first.event.id])))
        assert consumer.take()
