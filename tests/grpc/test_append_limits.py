"""What a node takes in one append, and how it refuses what it does not."""

import gzip
import uuid

import grpc
import pytest

import tcp
from batches import Batch, error_of, part
from calls import STREAMS, Client, event, events_of, kinds, pb, trailers
from events import new_name, started
from groups import MESSAGES, group, make
from node import Node
from record_calls import append_records, record

MIB = 1 << 20
COMPRESSIONS = [grpc.Compression.Gzip, grpc.Compression.Deflate]


@pytest.fixture(scope="module", name="usual")
def node_with_default_limits(tmp_path_factory):
    with started(Node(tmp_path_factory.mktemp("usual"), tcp=True, password_cost=1)) as node:
        yield node


@pytest.fixture(scope="module", name="tight")
def node_with_low_limits(tmp_path_factory):
    """An event and an append have at most 1 MiB; messages of up to 17 MiB are decoded."""
    with started(Node(tmp_path_factory.mktemp("tight"), max_append_bytes=MIB)) as node:
        yield node


def connected(node):
    return Client(f"{node.host}:{node.port}", 120)


def binary(size):
    return event(bytes(size), "t", json=False)


def append_compressed(client, stream, *events, how=grpc.Compression.Gzip):
    call = client.channel.stream_unary(
        STREAMS + "Append", pb.AppendRequest.SerializeToString, pb.AppendResponse.FromString)
    messages = [client.write_options(stream), *(pb.AppendRequest(event=e) for e in events)]
    return call(iter(messages), timeout=client.seconds, compression=how)


def test_an_event_of_16_mib_is_read_back_by_every_protocol(usual, name):
    data = bytes(range(256)) * (16 * MIB // 256)
    with connected(usual) as client, tcp.Connection(usual.tcp_port) as connection:
        assert client.append(name, event(data, json=False)).appended.number == 0
        assert events_of(client.read(name)) == [data]
        assert [each.event.data for each in connection.read(name).events] == [data]
    answer = usual.request("GET", f"/streams/{name}/0",
                           headers={"Accept": "application/octet-stream"})
    assert answer.body == data


def test_an_event_beyond_16_mib_is_refused_with_the_limit(usual, name):
    with connected(usual) as client, pytest.raises(grpc.RpcError) as caught:
        client.append(name, binary(16 * MIB + 1))
    assert trailers(caught.value)["maximum-append-event-size"] == str(16 * MIB)
    assert "max_event_bytes" in caught.value.details()


def test_an_append_of_256_mib_is_written_and_consumed(usual, name):
    """Each type counts one byte.  The events do not fit into one page of a group."""
    with connected(usual) as client:
        answer = client.append(name, *(binary(16 * MIB - 1) for _ in range(16)))
        assert answer.appended.number == 15
    make(usual, name)
    answer = usual.request("GET", group(name, 20), headers={"Accept": MESSAGES})
    assert [each["title"] for each in answer.json()["entries"]] == [f"0@{name}"]


def test_an_append_has_any_number_of_events(usual, name):
    with connected(usual) as client, Batch(client) as batch:
        assert batch.append(name, *(event(b"", "t") for _ in range(30_000))).appended.number == 29_999


def test_a_call_goes_on_after_an_append_that_filled_it(usual, name):
    """The next message has arrived already when the call has room for it again."""
    append_id = uuid.uuid4()
    with Client(f"{usual.host}:{usual.port}", 60) as client, Batch(client) as batch:
        batch.send(part(name, *(binary(12 * MIB) for _ in range(3)), append_id=append_id,
                        is_last=False))
        batch.send(part(None, append_id=append_id))
        batch.send(part(name, event()))
        assert [batch.answer().appended.number for _ in range(2)] == [2, 3]


def test_tiny_events_with_short_ids_are_not_malformed(usual, name):
    events = [event() for _ in range(3000)]
    for number, each in enumerate(events, 1):
        each.id.CopyFrom(pb.Uuid(bits=pb.UuidBits(low=number)))
    with connected(usual) as client, Batch(client) as batch:
        assert batch.append(name, *events).appended.number == 2999


def test_a_record_has_a_long_list(usual, name):
    with connected(usual) as client:
        assert append_records(client, record(name, flags=[True] * 20_000)).streams[0].last == 0


def test_the_limit_counts_types_data_and_metadata(tight, name):
    half = MIB // 2
    with connected(tight) as client:
        assert client.append(name, binary(half - 1), binary(half - 1)).appended.number == 1
        with pytest.raises(grpc.RpcError) as caught:
            client.append(name, binary(half - 1), event(bytes(half - 1), "t", b"m", json=False))
    assert caught.value.code() == grpc.StatusCode.INVALID_ARGUMENT
    assert trailers(caught.value)["maximum-append-size"] == str(MIB)
    assert "max_append_bytes" in caught.value.details()


@pytest.mark.parametrize("how", [None, grpc.Compression.Gzip])
@pytest.mark.parametrize("count", [3, 40], ids=["decoded", "too long to decode"])
def test_a_large_append_fails_none_of_its_neighbours(tight, name, count, how):
    with connected(tight) as client, Batch(client, compression=how) as batch:
        large = batch.send(part(name, *(binary(MIB // 2) for _ in range(count))))
        for _ in range(10):
            batch.send(part(name, event()))
        refusal, *others = batch.end()
    assert (refusal.correlation, error_of(refusal)) == (large, "MaximumAppendSizeExceeded")
    assert pb.BatchTooLarge.FromString(refusal.error.details.value).most == MIB
    assert [each.appended.number for each in others] == list(range(10))


@pytest.mark.parametrize("how", COMPRESSIONS)
def test_compressed_requests_are_inflated(usual, name, how):
    data = b"a" * 300_000
    with connected(usual) as client, Batch(client, compression=how) as batch:
        assert append_compressed(client, name, event(data), how=how).appended.number == 0
        assert batch.append(name, event(data)).appended.number == 1
        assert events_of(client.read(name)) == [data, data]


def test_a_message_is_inflated_only_up_to_the_limit(tight, name):
    with connected(tight) as client:
        with pytest.raises(grpc.RpcError) as caught:
            append_compressed(client, name, binary(40 * MIB))
        assert trailers(caught.value)["exception"] == "maximum-append-size-exceeded"
        assert kinds(client.read(name)) == ["not_found"]


def post_compressed(node, message):
    """By HTTP/1.1, since no gRPC library sends such messages."""
    return node.request("POST", STREAMS + "Append", b"\1" + len(message).to_bytes(4, "big") + message,
                        {"Content-Type": "application/grpc"}).headers


def test_another_compression_is_refused_with_those_that_are_taken(usual):
    told = post_compressed(usual, b"\x28\xb5\x2f\xfd" + bytes(20))
    assert (told["grpc-status"], told["grpc-accept-encoding"]) == ("12", "identity,gzip,deflate")


@pytest.mark.parametrize("damage", [lambda m: m[:-1], lambda m: m + b"x",
                                    lambda m: m[:-8] + bytes(8)])
def test_a_damaged_compressed_message_is_refused(usual, damage):
    message = gzip.compress(Client.write_options(new_name()).SerializeToString())
    told = post_compressed(usual, damage(message))
    assert (told["grpc-status"], told["grpc-message"]) == ("3", "A compressed message is damaged.")
