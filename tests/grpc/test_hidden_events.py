"""Reads of a stream whose first events are hidden, and subscribers that are live."""

import grpc
import pytest

from calls import Client, event, read_request
from events import new_name
from test_filtered_all import describe
from test_read import write
from test_subscribe import SIGNED_IN, Subscription


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def stream():
    return new_name()


@pytest.mark.parametrize("events,before,how,firsts", [
    (40, 31, {}, []), (40, 32, {}, [32]), (40, 38, {"start": 7}, []),
    (5, 2, {"count": 2}, [2]), (5, 2, {"count": 3}, []),
    (5, 0, {"start": 5}, []), (5, 0, {"start": 9}, [5]),
    (5, 5, {}, [5]), (5, 7, {}, [5]), (5, 99, {}, [99, 5]),
    (5, 5, {"start": "end", "back": True}, [])])
def test_the_first_number_comes_when_a_read_begins_far_from_it(
        client, events, before, how, firsts):
    stream = new_name()
    write(client, stream, events)
    describe(client, stream, {"$tb": before})
    messages = client.read(stream, **how)
    assert [each.first_number for each in messages if each.HasField("first_number")] == firsts
    assert messages[-1].last_number == events - 1


def test_caught_up_names_no_event_that_was_not_sent(client, stream):
    write(client, stream, 2)
    describe(client, stream, {"$tb": 2})
    with Subscription(client, stream) as s:
        assert not s.next("caught_up").HasField("number")


@pytest.mark.parametrize("limit", [{"$maxCount": 1}, {"$tb": 1000}])
def test_a_live_subscriber_gets_events_that_are_hidden_at_once(client, stream, limit):
    describe(client, stream, limit)
    with Subscription(client, stream) as s:
        s.next("caught_up")
        write(client, stream, 600)
        assert [int(s.data()) for _ in range(600)] == list(range(600))


@pytest.mark.parametrize("hide", [
    lambda client, stream: client.delete(stream),
    lambda client, stream: describe(client, stream, {"$tb": 3})], ids=["deleted", "truncated"])
def test_what_was_hidden_before_a_subscription_stays_hidden(client, stream, hide):
    write(client, stream, 3)
    hide(client, stream)
    with Subscription(client, stream) as s:
        s.next("caught_up")
        client.append(stream, event(b"new"))
        assert s.data() == b"new"


def test_a_slow_live_subscriber_gets_all_events_then_the_tombstone(client, stream):
    with Subscription(client, stream) as s:
        s.next("caught_up")
        for _ in range(4):
            client.append(stream, *(event(b"x" * 100_000, json=False) for _ in range(30)))
        client.delete(stream, method="Tombstone")
        assert [s.next().event.number for _ in range(121)] == [*range(120), 2**63 - 1]
        assert s.error().code() == grpc.StatusCode.FAILED_PRECONDITION


def test_a_late_subscriber_gets_no_tombstone(client, stream):
    client.delete(stream, method="Tombstone")
    with pytest.raises(grpc.RpcError) as caught:
        next(client.call_read(read_request(stream)))
    assert caught.value.code() == grpc.StatusCode.FAILED_PRECONDITION


def test_a_live_subscriber_of_metadata_gets_every_version(client, stream):
    with Subscription(client, f"$${stream}", headers=SIGNED_IN) as s:
        s.next("caught_up")
        for n in range(1, 6):
            describe(client, stream, {"$maxCount": n})
        assert [s.next().event.number for _ in range(5)] == list(range(5))
