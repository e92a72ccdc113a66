"""What clients send counts against max_input_mb, and what exceeds it fails alone."""

import json
import threading
import uuid

import grpc
import pytest

from batches import Batch, error_of, part
from calls import STREAMS, Client, event, pb
from events import ADMIN, new_id, new_name, started
from node import Node
from record_calls import append_records, append_session, record

MIB = 1 << 20
BUDGET_MB = 32  # large requests may fill 28 MiB of it, or 24 if they are anonymous
SIGNED_IN = [("authorization", ADMIN["Authorization"])]


@pytest.fixture(scope="module", name="node")
def node_with_a_small_budget(tmp_path_factory):
    with started(Node(tmp_path_factory.mktemp("budget"), max_input_mb=BUDGET_MB,
                      password_cost=1)) as node:
        yield node


@pytest.fixture(name="client")
def connected_client(node):
    with Client(f"{node.host}:{node.port}", 60) as client:
        yield client


@pytest.fixture(name="closed")
def stream_for_administrators(client, name):
    acl = json.dumps({"$acl": {"$w": "$admins"}}).encode()
    client.append("$$" + name, event(acl, "$metadata"), headers=SIGNED_IN)
    return name


def megabytes(count):
    return [event(bytes(MIB), json=False) for _ in range(count)]


def send_unfinished(batch, stream, count):
    """Returns the append's id."""
    append_id = uuid.uuid4()
    for number, each in enumerate(megabytes(count)):
        batch.send(part(None if number else stream, each, append_id=append_id, is_last=False))
    return append_id


@pytest.fixture(name="full")
def budget_that_is_nearly_full(client):
    """An unfinished append holds 20 MiB, and is written in the end."""
    with Batch(client) as batch:
        append_id = send_unfinished(batch, new_name(), 20)
        assert batch.append(new_name(), event()).appended.number == 0  # all has arrived
        yield
        batch.send(part(None, append_id=append_id))
        assert batch.answer().appended.number == 19


def assert_is_over_budget(call, *arguments):
    with pytest.raises(grpc.RpcError) as caught:
        call(*arguments)
    assert caught.value.code() == grpc.StatusCode.RESOURCE_EXHAUSTED
    assert "max_input_mb" in caught.value.details()


@pytest.mark.usefixtures("full")
def test_a_large_call_fails_alone(client, name):
    assert_is_over_budget(client.append, name, *megabytes(5))
    assert_is_over_budget(append_records, client, record(name, bytes(5 * MIB), json=False))
    assert client.append(name, event()).appended.number == 0


@pytest.mark.usefixtures("full")
def test_a_large_body_is_told_to_retry(node, name):
    answer = node.request("POST", f"/streams/{name}", bytes(5 * MIB), {
        "Content-Type": "application/octet-stream", "ES-EventType": "t", "ES-EventId": new_id()})
    assert answer.status == 503 and b"max_input_mb" in answer.body
    assert "retry-after" in answer.headers


@pytest.mark.usefixtures("full")
@pytest.mark.parametrize("size, how", [(2, None), (3, None), (8, None), (8, grpc.Compression.Gzip)],
                         ids=["events", "decoded", "arriving", "inflated"])
def test_a_batched_append_is_told_that_the_server_is_busy(client, name, size, how):
    with Batch(client, compression=how) as batch:
        error = batch.append(name, event(bytes(size * MIB * 3 // 4), json=False)).error
        assert error.message.startswith("Server Is Busy") and "max_input_mb" in error.message
        assert batch.append(name, event()).appended.number == 0


@pytest.mark.usefixtures("full")
def test_those_who_are_signed_in_have_room_left(client, name):
    assert_is_over_budget(client.append, name, *megabytes(3))
    assert client.append(name, *megabytes(3), headers=SIGNED_IN).appended.number == 2


def test_a_message_of_empty_parts_counts_as_it_is_decoded(client, name):
    with Batch(client) as batch:
        error = batch.append(name, *[pb.ProposedEvent()] * 500_000).error
    assert "max_input_mb" in error.message


def test_all_that_was_held_is_given_back(client, name):
    """Together, what succeeds and what fails here is several times the budget."""
    for _ in range(3):
        assert_is_over_budget(client.append, name, *megabytes(BUDGET_MB - 4))
        with Batch(client) as batch:
            send_unfinished(batch, name, 16)
            batch.end()
        assert client.append(name, *megabytes(20)).HasField("appended")


def test_an_unfinished_append_without_the_right_is_refused_at_once(client, closed):
    with Batch(client) as batch:
        send_unfinished(batch, closed, 3)
        assert error_of(batch.answer()) == "AccessDenied"
        assert batch.append(new_name(), event()).appended.number == 0


def test_the_right_is_checked_before_the_budget_is_used_up(client, closed):
    many = BUDGET_MB + 4
    with Batch(client) as batch:
        assert error_of(batch.append(closed, *megabytes(many))) == "AccessDenied"
    parts = [(new_name() if i else closed, [record(data=bytes(MIB), json=False)])
             for i in range(many)]
    for call in (lambda: client.append(closed, *megabytes(many)),
                 lambda: append_session(client, *parts)):
        with pytest.raises(grpc.RpcError) as caught:
            call()
        assert caught.value.code() == grpc.StatusCode.PERMISSION_DENIED


def test_a_message_of_records_is_held_no_more_than_twice(client, name):
    """A third of the budget fits, as 256 MiB do by default."""
    records = [record(name, bytes(MIB // 4), json=False) for _ in range(BUDGET_MB * 4 // 3)]
    assert append_records(client, *records).streams[0].last == len(records) - 1
    assert append_session(client, (new_name(), records)).streams[0].last == len(records) - 1


def test_long_appends_leave_half_of_the_threads_to_others(node_factory, name):
    node, go_on = node_factory(threads=2), threading.Event()

    def slowly():
        yield Client.write_options(name)
        yield from (pb.AppendRequest(event=each) for each in megabytes(40))
        is_sent.set()
        go_on.wait(60)

    is_sent = threading.Event()
    with Client(f"{node.host}:{node.port}", 60) as client:
        slow = client.channel.stream_unary(
            STREAMS + "Append", pb.AppendRequest.SerializeToString,
            pb.AppendResponse.FromString).future(slowly())
        assert is_sent.wait(60)
        with pytest.raises(grpc.RpcError) as caught:
            client.append(name, *megabytes(40))
        assert caught.value.code() == grpc.StatusCode.RESOURCE_EXHAUSTED
        assert client.append(name, event()).appended.number == 0
        go_on.set()
        assert slow.result(60).appended.number == 40
