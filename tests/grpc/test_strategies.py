"""Which connected consumer gets a message, on a node with several workers."""

import collections
import concurrent.futures
import contextlib

import pytest

from events import ADMIN, event, fill, new_name, set_metadata, started, write
from group_calls import GroupClient, numbers
from groups import control, in_flight, info, make
from node import Node, wait_until
from test_consumers import SOON, await_info
from test_write import signed_in

STRATEGIES = "RoundRobin", "DispatchToSingle", "Pinned", "PinnedByCorrelation"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with started(Node(tmp_path_factory.mktemp("strategies") / "node", workers=3,
                      password_cost=1)) as own:
        yield own


class Group:
    """A group on a category of its own, whose messages never time out."""

    def __init__(self, node, stack):
        self.node, self.stack, self.consumers = node, stack, {}
        self.category = new_name("kind").replace("-", "")
        self.source = f"$ce-{self.category}"
        self.client = stack.enter_context(GroupClient(f"{node.host}:{node.port}"))

    def make(self, strategy):
        make(self.node, self.source, namedConsumerStrategy=strategy, messageTimeoutMilliseconds=0)

    def join(self, name, buffer=100, headers=()):
        self.consumers[name] = self.stack.enter_context(self.client.consume(
            self.source, buffer=buffer, headers=[("connection-name", name), *headers]))
        return self.consumers[name].begin()

    def leave(self, name):
        self.consumers.pop(name).leave()
        wait_until(lambda: len(info(self.node, self.source)["connections"]) == len(self.consumers),
                   SOON, f"{name} has left")

    def holders(self, count):
        """Who has each message, once so many are in flight."""
        await_info(self.node, self.source, totalInFlightMessages=count)
        return "".join(each["consumer"]["connectionName"] for each in in_flight(
            self.node, self.source, query="?count=100")["inFlight"])

    def route(self, streams, **more):
        """Append an event to each stream; returns who got and acknowledged them."""
        for stream in streams:
            write(self.node, f"{self.category}-{stream}", [event(**more)])
        found = self.holders(len(streams))
        for name in found:
            self.consumers[name].ack(*self.consumers[name].take())
        self.holders(0)
        return found


@pytest.fixture
def group(node):
    with contextlib.ExitStack() as stack:
        yield Group(node, stack)


def test_idle_consumers_take_turns(group):
    group.make("RoundRobin")
    for name in "ABC":
        group.join(name)
    assert "".join(group.route([1]) for _ in range(7)) == "ABCABCA"


def test_a_standby_gets_only_what_the_first_has_no_room_for(group):
    group.make("DispatchToSingle")
    group.join("A", buffer=3)
    group.join("B")
    assert [group.route(range(n)) for n in (2, 5, 3)] == ["AA", "AAABB", "AAA"]


def test_the_oldest_standby_takes_over(group):
    group.make("DispatchToSingle")
    for name in "ABC":
        group.join(name)
    group.leave("A")
    group.join("D")
    assert group.route(range(3)) == "BBB"


def test_as_few_streams_as_possible_move_and_only_when_consumers_change(group):
    def moves(before, after):
        return collections.Counter(a + b for a, b in zip(before, after) if a != b)

    group.make("Pinned")
    group.join("A")
    group.join("B")
    two = group.route(range(6))
    assert two == "ABABAB" == group.route(range(5, -1, -1))[::-1]
    group.join("C")
    three = group.route(range(6))
    assert moves(two, three) == {"AC": 1, "BC": 1}
    group.leave("A")
    assert moves(three, group.route(range(6))) == {"AB": 1, "AC": 1}


@pytest.mark.parametrize("strategy", STRATEGIES[2:])
def test_a_stream_moves_only_when_its_messages_are_done(node, group, strategy):
    group.make(strategy)
    first = group.join("A", buffer=2)
    for stream in 1, 2, 1, 2:
        fill(node, f"{group.category}-{stream}", 1)
    held = first.take(2)
    second = group.join("B")
    await_info(node, group.source, retryBufferCount=2)
    assert group.holders(2) == "AA"
    first.ack(*held)
    assert [each.take()[0].event.number for each in (first, second)] == [1, 1]


def test_a_correlation_stays_with_one_consumer(group):
    group.make("PinnedByCorrelation")
    group.join("A")
    group.join("B")
    assert [group.route(range(4), metadata={"$correlationId": saga})
            for saga in "xyx"] == ["AAAA", "BBBB", "AAAA"]


@pytest.mark.parametrize("strategy", STRATEGIES)
def test_what_the_chosen_consumer_may_not_read_goes_to_one_that_may(node, group, strategy):
    group.make(strategy)
    group.join("A")
    admin = group.join("B", buffer=1, headers=signed_in())
    set_metadata(node, f"{group.category}-1", {"$acl": {"$r": "$admins"}})
    fill(node, f"{group.category}-1", 4)
    got = []
    for _ in range(4):
        got += admin.take()
        admin.ack(got[-1])
    assert (list if "Pinned" in strategy else sorted)(numbers(got)) == [0, 1, 2, 3]


@pytest.mark.parametrize("strategy", STRATEGIES)
def test_a_consumer_stays_through_a_pause_and_a_rewind(node, group, strategy):
    group.make(strategy)
    consumer = group.join("A", buffer=1)
    fill(node, f"{group.category}-1", 3)
    first, = consumer.take()
    control(node, group.source, "pause")
    consumer.ack(first)
    await_info(node, group.source, unansweredMessageCount=2, totalInFlightMessages=0)
    control(node, group.source, "resume")
    assert numbers(consumer.take()) == [1]
    control(node, group.source, "seek", ADMIN, to="start")
    assert numbers(consumer.take()) == [0]


def test_the_status_can_be_read_while_consumers_leave(node, group):
    def come_and_go():
        for _ in range(300):
            with group.client.consume(group.source) as consumer:
                consumer.begin()

    make(node, group.source, maxSubscriberCount=0)
    for n in range(60):  # their rows are read first, which widens the gap
        group.join(str(n))
    with concurrent.futures.ThreadPoolExecutor() as pool:
        churn = pool.submit(come_and_go)
        while not churn.done():
            assert len(group.client.info(group.source).consumers) >= 60
        churn.result()
