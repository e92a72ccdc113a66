"""Consumers of groups, over gRPC, and over HTTP beside them."""

import grpc
import pytest

from events import ADMIN, fill, new_name, write, event
from group_calls import GroupClient, numbers
from groups import answer_for, command, info, make, take
from node import wait_until
from test_write import refused, signed_in

MISSING = "persistent-subscription-does-not-exist"
DROPPED = "persistent-subscription-dropped"
SOON = 10  # seconds


@pytest.fixture(scope="module")
def client(node):
    with GroupClient(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def stream():
    return new_name("work")


def await_info(node, stream, **wanted):
    def has():
        told = info(node, stream, ADMIN)
        return all(told[name] == value for name, value in wanted.items())
    wait_until(has, SOON, str(wanted))


def test_messages_come_and_are_done_when_answered(node, client, stream):
    fill(node, stream, 3)
    make(node, stream)
    with client.consume(stream) as consumer:
        got = consumer.take(3)
        assert consumer.confirmation == f"{stream}::billing"
        assert numbers(got) == [0, 1, 2]
        assert [each.WhichOneof("count") for each in got] == ["retries"] * 3
        consumer.ack(*got)
        await_info(node, stream, unansweredMessageCount=0)
        fill(node, stream, 1)
        assert numbers(consumer.take()) == [0]


def test_no_more_are_out_than_the_consumer_has_room_for(node, client, stream):
    fill(node, stream, 5)
    make(node, stream)
    with client.consume(stream, buffer=2) as consumer:
        first, _ = consumer.take(2)
        await_info(node, stream, totalInFlightMessages=2)
        consumer.ack(first)
        assert numbers(consumer.take()) == [2]
        await_info(node, stream, totalInFlightMessages=2, readBufferCount=2)


def test_consumers_share_what_there_is(node, client, stream):
    make(node, stream)
    with client.consume(stream) as one, client.consume(stream) as other:
        one.begin()
        other.begin()
        fill(node, stream, 8)
        assert sorted(numbers(one.take(4) + other.take(4))) == list(range(8))


def test_what_others_leave_is_had_by_who_holds_some(node, client, stream):
    make(node, stream)
    with client.consume(stream) as one, client.consume(stream) as other:
        one.begin()
        other.begin()
        fill(node, stream, 4)
        first = one.take(2)
        other.take(2)
        other.leave()
        assert sorted(numbers(first + one.take(2))) == list(range(4))


def test_who_goes_leaves_messages_to_others_at_once(node, client, stream):
    fill(node, stream, 3)
    make(node, stream, messageTimeoutMilliseconds=0)
    with client.consume(stream) as other:
        other.ack(other.take(3)[0])
        await_info(node, stream, unansweredMessageCount=2)
        with client.consume(stream) as consumer:
            consumer.begin()
            other.leave()
            got = consumer.take(2)
            assert numbers(got) == [1, 2]
            assert [each.retries for each in got] == [1, 1]


def test_a_message_that_crashes_its_consumers_is_parked(node, client, stream):
    fill(node, stream, 2)
    make(node, stream, maxRetryCount=1, messageTimeoutMilliseconds=0)
    for expected in ([0], 0), ([0], 1), ([1], 0):
        with client.consume(stream, buffer=1) as consumer:
            got = consumer.take()
            assert (numbers(got), got[0].retries) == expected
        await_info(node, stream, connections=[])
    assert info(node, stream)["parkedMessageCount"] == 1


def test_an_acknowledgement_by_http_frees_a_consumers_slot(node, client, stream):
    ids = fill(node, stream, 2)
    make(node, stream, messageTimeoutMilliseconds=0)
    with client.consume(stream, buffer=1) as consumer:
        consumer.take()
        answer_for(node, stream, ids[:1])
        assert numbers(consumer.take()) == [1]


@pytest.mark.parametrize("action,comes_again,parked", [
    ("RETRY", True, 0), ("STOP", True, 0), ("UNKNOWN", True, 0),
    ("SKIP", False, 0), ("PARK", False, 1)])
def test_refused_messages(node, client, stream, action, comes_again, parked):
    fill(node, stream, 2)
    make(node, stream)
    with client.consume(stream, buffer=1) as consumer:
        consumer.nack(action, *consumer.take())
        message, = consumer.take()
        assert (numbers([message]), message.retries) == (
            ([0], 1) if comes_again else ([1], 0))
        await_info(node, stream, parkedMessageCount=parked)


def test_the_order_does_not_depend_on_which_answers_share_a_commit(node, client, stream):
    fill(node, stream, 60)
    make(node, stream, messageTimeoutMilliseconds=0)
    with client.consume(stream, buffer=40) as consumer:
        got = consumer.take(40)
        for done, failed in zip(got[::2], got[1::2]):
            consumer.ack(done)
            consumer.nack("RETRY", failed)
        assert numbers(consumer.take(40)) == [n for i in range(20) for n in (40 + i, 2 * i + 1)]


def test_a_message_that_is_out_too_long_comes_again(node, client, stream):
    fill(node, stream, 1)
    make(node, stream, messageTimeoutMilliseconds=300, maxRetryCount=2)
    with client.consume(stream) as consumer:
        assert [each.retries for each in consumer.take(3)] == [0, 1, 2]
        await_info(node, stream, parkedMessageCount=1, totalInFlightMessages=0)


def test_consumers_of_both_protocols_share_a_group(node, client, stream):
    ids = fill(node, stream, 4)
    make(node, stream)
    with client.consume(stream, buffer=2) as consumer:
        got = consumer.take(2)
        assert take(node, stream) == ids[2:]
        consumer.ack(got[0])
        answer_for(node, stream, ids[1:3])
        await_info(node, stream, unansweredMessageCount=1)
        answer_for(node, stream, ids[3:], "nack")
        message, = consumer.take()
        assert (numbers([message]), message.retries) == ([3], 1)


def test_a_group_that_is_deleted_or_changed_ends_its_consumers(node, client, stream):
    make(node, stream)
    for method in "POST", "DELETE":
        with client.consume(stream) as consumer:
            consumer.begin()
            assert command(node, method, stream).status == 200
            found, told, _ = refused(consumer.take)
            assert (found, told["exception"]) == (grpc.StatusCode.CANCELLED, DROPPED)


def test_who_has_all_that_it_wants_hears_of_a_deletion(node, client, stream):
    fill(node, stream, 2)
    make(node, stream)
    with client.consume(stream, buffer=1) as consumer:
        consumer.take()
        assert command(node, "DELETE", stream).status == 200
        assert refused(consumer.take)[1]["exception"] == DROPPED


def test_a_group_has_as_many_consumers_as_its_settings_say(node, client, stream):
    make(node, stream, maxSubscriberCount=1)
    with client.consume(stream) as first:
        first.begin()
        status, told, why = refused(client.consume(stream).begin)
        assert (status, told["exception"]) == (
            grpc.StatusCode.FAILED_PRECONDITION, "maximum-subscribers-reached")
        assert why.startswith("Maximum subscriptions reached")

    def may():
        try:
            with client.consume(stream) as other:
                return other.begin()
        except grpc.RpcError:
            return None
    wait_until(may, SOON, "the place of the first is free")


def test_who_consumes_a_group_is_told(node, client, stream):
    fill(node, stream, 3)
    make(node, stream)
    assert not client.info(stream).consumers
    with client.consume(stream, buffer=2,
                        headers=[("connection-name", "billing 1")]) as consumer:
        consumer.ack(*consumer.take(2))
        consumer.take()
        told, = client.info(stream).consumers
        assert (told.name, told.delivered, told.out) == (b"billing 1", 3, 1)
        assert told.__getattribute__("from").startswith(b"127.0.0.1:")


def test_who_may_not_read_the_stream_consumes_nothing(node, client):
    stream = new_name("$work")
    make(node, stream)
    assert refused(client.consume(stream).begin)[0] == \
        grpc.StatusCode.PERMISSION_DENIED
    with client.consume(stream, headers=signed_in()) as consumer:
        consumer.begin()


def test_a_group_that_is_not_there_is_told_of(client, stream):
    status, told, why = refused(client.consume(stream).begin)
    assert why == f"Subscription group billing on stream {stream} does not exist."
    assert (status, told["exception"], told["stream-name"], told["group-name"]) == (
        grpc.StatusCode.NOT_FOUND, MISSING, stream, "billing")


def test_a_consumer_needs_room_for_a_message(node, client, stream):
    make(node, stream)
    assert refused(client.consume(stream, buffer=0).begin)[0] == \
        grpc.StatusCode.INVALID_ARGUMENT


def test_who_says_no_more_gets_an_answer_to_that(node, client, stream):
    fill(node, stream, 2)
    make(node, stream)
    consumer = client.consume(stream)
    consumer.ack(consumer.take(2)[0])
    assert consumer.end() == []
    await_info(node, stream, unansweredMessageCount=1, totalInFlightMessages=0)


def test_a_listener_stays_after_a_half_close_until_it_cancels(node, client, stream) -> None:
    make(node, stream)
    with client.consume(stream) as consumer:
        consumer.said.put(None)
        for _ in range(3):
            fill(node, stream, 2)
            assert numbers(consumer.take(2)) == [0, 1]
    await_info(node, stream, connections=[], totalInFlightMessages=0)


def test_messages_of_an_index_are_answered_for_by_their_links(node, client):
    category = new_name("kind").replace("-", "")
    make(node, f"$ce-{category}")
    with client.consume(f"$ce-{category}", buffer=1) as consumer:
        consumer.begin()
        write(node, f"{category}-1", [event({"n": 5}), event({"n": 6})])
        for n in (5, 6):
            got = consumer.take()
            assert numbers(got) == [n] and got[0].HasField("link")
            consumer.ack(*got)
        await_info(node, f"$ce-{category}", unansweredMessageCount=0)


def test_more_messages_than_one_transaction_hands_out(node, client, stream):
    fill(node, stream, 450)
    make(node, stream)
    with client.consume(stream, buffer=1000) as consumer:
        got = consumer.take(450)
        assert numbers(got) == list(range(450))
        consumer.ack(*got)
        await_info(node, stream, unansweredMessageCount=0)


def test_large_messages_come_without_an_answer_between(node, client, stream):
    for _ in range(3):
        write(node, stream, [event({"text": "x" * 100_000}) for _ in range(20)])
    make(node, stream)
    with client.consume(stream, buffer=100) as consumer:
        assert len(consumer.take(60)) == 60
