"""gRPC clients that subscribe: what there is, then what comes."""

import grpc
import pytest

from calls import Client, event, read_request, trailers
from events import ADMIN, await_accounts, new_name
from patient import PatientNode

SIGNED_IN = [("authorization", ADMIN["Authorization"])]


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}", 120) as connected:
        yield connected


class Subscription:
    """Its messages, one after the other."""

    def __init__(self, client, *arguments, headers=(), **more):
        self.call = client.call_read(read_request(*arguments, **more), headers)
        assert next(self.call).WhichOneof("content") == "confirmation"

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.call.cancel()

    def next(self, kind="event"):
        """The next message of a kind; others are passed over."""
        return next(getattr(each, kind) for each in self.call
                    if each.WhichOneof("content") == kind)

    def data(self):
        return self.next().event.data

    def error(self):
        with pytest.raises(grpc.RpcError) as caught:
            for _ in self.call:
                pass
        return caught.value


def test_a_streams_past_then_what_comes(client):
    stream = new_name()
    client.append(stream, event(b"0"), event(b"1"))
    with Subscription(client, stream) as s:
        assert [s.data(), s.data()] == [b"0", b"1"]
        assert s.next("caught_up").number == 1
        client.append(stream, event(b"2"))
        assert s.data() == b"2"


def test_a_burst_makes_it_fall_behind_until_it_has_caught_up(client):
    stream = new_name()
    with Subscription(client, stream) as s:
        s.next("caught_up")
        client.append(stream, *(event(b"0") for _ in range(1000)))
        came = [next(s.call) for _ in range(1001)]
        at = [each.WhichOneof("content") for each in came].index("fell_behind")
        assert came[at].fell_behind.number == came[at - 1].event.event.number
        assert next(s.call).caught_up.number == 999


def test_a_few_large_events_leave_it_live(client):
    stream = new_name()
    with Subscription(client, stream) as s:
        s.next("caught_up")
        client.append(stream, *(event(b"0" * 300_000) for _ in range(5)))
        client.append(stream, event(b"0"))
        assert {next(s.call).WhichOneof("content") for _ in range(6)} == {"event"}


def test_it_goes_on_behind_the_number_that_it_names(client):
    stream = new_name()
    client.append(stream, event(b"0"), event(b"1"), event(b"2"))
    with Subscription(client, stream, start=1) as s:
        assert s.data() == b"2"


def test_from_the_end_only_what_comes(client):
    stream = new_name()
    client.append(stream, event(b"0"))
    with Subscription(client, stream, start="end") as s:
        s.next("caught_up")
        client.append(stream, event(b"1"))
        assert s.data() == b"1"


@pytest.mark.parametrize("start,first", [("start", 0), ("end", 0), (0, 1)])
def test_a_stream_that_is_not_there_yet(client, start, first):
    stream = new_name()
    with Subscription(client, stream, start=start) as s:
        s.next("caught_up")
        client.append(stream, event(b"0"), event(b"1"))
        assert s.data() == str(first).encode()


def test_a_number_behind_the_last_is_waited_for(client):
    stream = new_name()
    client.append(stream, event(b"0"))
    with Subscription(client, stream, start=2) as s:
        assert s.next("caught_up").number == 2
        client.append(stream, event(b"1"), event(b"2"), event(b"3"))
        assert s.data() == b"3"


def test_a_position_behind_all_events_is_refused(client):
    s = client.call_read(read_request(None, start=10**12), SIGNED_IN)
    with pytest.raises(grpc.RpcError) as caught:
        next(s)
    assert caught.value.code() == grpc.StatusCode.OUT_OF_RANGE
    assert "backup" in caught.value.details()


def test_everything_is_followed_from_a_position(client):
    stream = new_name()
    at = client.append(stream, event(b"0")).appended.position.commit
    with Subscription(client, None, start=at, headers=SIGNED_IN) as s:
        client.append(stream, event(b"1"))
        found = s.next()
        while found.event.stream.name != stream.encode():
            found = s.next()
        assert (found.event.data, found.position > at) == (b"1", True)


def test_checkpoints_grow_and_lead_past_what_was_seen(client):
    stream = new_name()
    at = client.append(stream, event(b"0")).appended.position.commit
    with Subscription(client, None, start=at, prefix=[f"{stream}-b"],
                      window=5) as s:
        client.append(f"{stream}-a", *(event() for _ in range(30)))
        client.append(f"{stream}-b", event(b"1"))
        checkpoints = []
        for each in s.call:
            if each.WhichOneof("content") == "event":
                break
            if each.WhichOneof("content") == "checkpoint":
                checkpoints.append(each.checkpoint.commit)
        assert checkpoints == sorted(set(checkpoints)) and checkpoints
        assert checkpoints[-1] < each.event.position
    with Subscription(client, None, start=checkpoints[-1],
                      prefix=[f"{stream}-b"]) as s:
        assert s.data() == b"1"


def test_it_ends_when_its_stream_is_gone_for_good(client):
    stream = new_name()
    client.append(stream, event())
    with Subscription(client, stream) as s:
        s.next("caught_up")
        client.delete(stream, method="Tombstone")
        assert s.next().event.number == 2**63 - 1
        error = s.error()
    assert error.code() == grpc.StatusCode.FAILED_PRECONDITION
    assert trailers(error)["exception"] == "stream-deleted"


def test_it_ends_when_its_reader_may_read_no_more(client):
    stream = new_name()
    client.append(stream, event())
    with Subscription(client, stream) as s:
        s.next("caught_up")
        client.append(f"$${stream}", event(b'{"$acl": {"$r": "$admins"}}', "$metadata"),
                      headers=SIGNED_IN)
        client.append(stream, event(), headers=SIGNED_IN)
        assert s.error().code() == grpc.StatusCode.PERMISSION_DENIED


def test_a_node_that_stops_tells_its_subscribers_to_come_back(tmp_path):
    node = PatientNode(tmp_path / "node")
    node.start()
    await_accounts(node)
    with Client(f"{node.host}:{node.port}", 60) as client:
        client.append("a", event())
        with Subscription(client, "a") as s:
            s.next("caught_up")
            node.stop()
            assert s.error().code() == grpc.StatusCode.UNAVAILABLE
