"""Large events and clients that do not read them, by gRPC, TCP and live feeds.

The memory for unsent events is shared by waiting: only who reads nothing is ever cut off."""

import concurrent.futures
import contextlib

import grpc
import pytest

import tcp
from calls import Client, event, events_of, kinds, pb, read_request
from events import new_name, started
from node import wait_until
from patient import PatientNode
from sse import Feed, live_path

# More than the sockets between a worker and a client hold; the budget has room for two.
DATA = b'"%s"' % (b"x" * 3_000_000)
BUDGET_MB = 7
CUT_OFF = "has read nothing for"


@pytest.fixture(scope="module")
def patient(tmp_path_factory):
    """A node that cuts nobody off while the tests run."""
    with started(PatientNode(tmp_path_factory.mktemp("slow") / "node", tcp=True,
                             max_unsent_mb=BUDGET_MB, stall_seconds=3600)) as node:
        yield node


@pytest.fixture
def strict(tmp_path):
    with started(PatientNode(tmp_path / "node", tcp=True,
                             max_unsent_mb=1, stall_seconds=1)) as node:
        yield node


@pytest.fixture
def stack():
    with contextlib.ExitStack() as closing:
        yield closing


def connect(stack, node):
    return stack.enter_context(Client(f"{node.host}:{node.port}", seconds=120))


def write(client, count=1, data=DATA):
    stream = new_name()
    for _ in range(count):
        client.append(stream, event(data))
    return stream


def subscribe(client, stream):
    call = client.call_read(read_request(stream))
    assert kinds([next(call)]) == ["confirmation"]
    return call


def take(call, count):
    got = []
    while len(got) < count:
        got += events_of([next(call)])
    return got


def at_once(jobs):
    with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
        return [each.result() for each in [pool.submit(job) for job in jobs]]


def test_all_subscribers_get_events_that_together_exceed_the_budget(patient, stack):
    stream = new_name()
    calls = [subscribe(connect(stack, patient), stream) for _ in range(8)]
    feeds = [stack.enter_context(Feed(patient, live_path(stream))) for _ in range(4)]
    old = [stack.enter_context(tcp.Connection(patient.tcp_port)) for _ in range(4)]
    ids = [each.subscribe(stream)[0] for each in old]
    for feed in feeds:
        feed.caught_up()
    writer = connect(stack, patient)
    for _ in range(2):
        writer.append(stream, event(DATA))
    assert at_once(
        [lambda call=call: take(call, 2) == [DATA] * 2 for call in calls] +
        [lambda feed=feed: len(feed.events(2)) == 2 for feed in feeds] +
        [lambda each=each, id=id: tcp.data_of(each.events(id, 2)) == [DATA] * 2
         for each, id in zip(old, ids)]) == [True] * 16


@pytest.mark.parametrize("how", [{}, {"back": True, "start": "end"}])
def test_reads_that_together_exceed_the_budget_get_every_event_once(patient, stack, how):
    stream, client = new_name(), connect(stack, patient)
    written = [DATA, b"1", b"2", DATA + b" ", b"3"]
    for data in written:
        client.append(stream, event(data))
    read = at_once([lambda: events_of(client.read(stream, **how))] * 8)
    assert read == [written[::-1] if how else written] * 8


def test_busy_subscribers_hold_up_no_small_events_and_lose_nothing(patient, stack):
    client = connect(stack, patient)
    large, small = write(client, 2), new_name()
    client.append(small, *(event(b"%01000d" % n) for n in range(1000)))
    busy = [subscribe(connect(stack, patient), large) for _ in range(8)]
    assert len(events_of(client.read(small))) == 1000
    assert len(take(subscribe(client, small), 1000)) == 1000
    assert at_once([lambda call=call: take(call, 2) for call in busy]) == [[DATA] * 2] * 8


def test_a_subscriber_that_leaves_gives_its_memory_to_the_next(patient, stack):
    client = connect(stack, patient)
    stream = write(client)
    busy = [subscribe(connect(stack, patient), stream) for _ in range(4)]
    waiting = subscribe(client, stream)
    for call in busy:
        call.cancel()
    assert take(waiting, 1) == [DATA]


def test_who_reads_nothing_is_cut_off_for_one_who_waits(strict, stack):
    client = connect(stack, strict)
    stream = write(client)
    stalled = subscribe(connect(stack, strict), stream)
    assert events_of(client.read(stream)) == [DATA]
    assert CUT_OFF in strict.output
    with pytest.raises(grpc.RpcError) as caught:
        take(stalled, 1)
    assert caught.value.code() == grpc.StatusCode.RESOURCE_EXHAUSTED
    assert "worker exited" not in strict.output


def test_a_tcp_subscriber_that_was_cut_off_still_gets_every_event(strict, stack):
    client, stream = connect(stack, strict), new_name()
    stalled = stack.enter_context(tcp.Connection(strict.tcp_port))
    subscription, _ = stalled.subscribe(stream)
    for _ in range(6):
        client.append(stream, event(DATA))
    wait_until(lambda: client.read(stream, 1) and CUT_OFF in strict.output, 60,
               "it is cut off")
    assert [each.event.number for each in stalled.events(subscription, 6)] == [*range(6)]


def test_one_tcp_subscription_too_many_fails_alone(tmp_path, stack):
    node = stack.enter_context(started(PatientNode(tmp_path / "node", tcp=True, max_feeds=1)))
    connection = stack.enter_context(tcp.Connection(node.tcp_port))
    first, _ = connection.subscribe("first")
    assert "max_feeds" in connection.refusal(tcp.SUBSCRIBE, pb.TcpSubscribe(stream=b"second"))
    connection.append("first", tcp.event(b"1"))
    assert tcp.data_of(connection.events(first, 1)) == [b"1"]
