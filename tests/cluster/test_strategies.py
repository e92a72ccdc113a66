"""Strategies with gRPC consumers at all three nodes, through kills and failovers.

RILL_CLUSTER_SECONDS makes the run with random kills last that long.
"""

import collections
import contextlib
import json
import time

import grpc
import pytest

from events import ADMIN, event, fill, started, write
from faults import Nemesis
from group_calls import GroupClient, numbers
from groups import answer_for, in_flight, info, make, take
from node import START_SECONDS, Node, wait_until
from recorder import Client, Load
from releases import released
from test_faults import SECONDS, SEED, await_agreement, tell

KILLS = ["kill_agent", "kill_worker", "kill_gateway", "step_down", "kill_custodian"]
KEYS, STEPS = 12, 500 + 40 * SECONDS
PINNED = {"$ce-order": "Pinned", "$ce-saga": "PinnedByCorrelation"}


@pytest.fixture
def join():
    with contextlib.ExitStack() as stack:
        def at(node, **options):
            client = stack.enter_context(GroupClient(f"{node.host}:{node.port}", 120))
            return stack.enter_context(client.consume("work", **options)).begin()
        yield at


@pytest.fixture
def three(make_lab):
    lab = make_lab(workers=2)
    lab.start()
    return lab


def test_turns_and_the_limit_span_the_cluster(three, join):
    make(three.master, "work", maxSubscriberCount=3, messageTimeoutMilliseconds=0)
    consumers = [join(node) for node in three.nodes]
    fill(three.master, "work", 6)
    assert [numbers(each.take(2)) for each in consumers] == [[0, 3], [1, 4], [2, 5]]
    for node in three.nodes:
        assert [c["availableSlots"] for c in info(node, "work")["connections"]] == [8] * 3
        assert in_flight(node, "work") == in_flight(three.master, "work")
        with pytest.raises(grpc.RpcError, match="Maximum subscriptions"):
            join(node)


def test_a_restart_at_a_replica_drops_the_consumers_of_all_nodes(three, join) -> None:
    make(three.master, "work", messageTimeoutMilliseconds=0)
    consumers = [join(node) for node in three.nodes]
    fill(three.master, "work", 3)
    for consumer in consumers:
        consumer.take()
    replica = three.followers[0]
    told = info(replica, "work")
    assert (told["totalInFlightMessages"], told["liveBufferCount"]) == (3, 3)
    assert replica.request("POST", "/subscriptions/restart", "", ADMIN).status == 200
    for consumer in consumers:
        with pytest.raises(grpc.RpcError, match="was dropped"):
            consumer.take()
    assert numbers(join(replica).take(3)) == [0, 1, 2]


def test_a_consumer_at_a_replica_acknowledges_a_tombstone(three, join) -> None:
    make(three.master, "work")
    consumer = join(three.followers[0])
    three.master.request("DELETE", "/streams/work", headers={"ES-HardDelete": "true"})
    tombstone, = consumer.take()
    assert tombstone.event.number == 2 ** 63 - 1
    consumer.ack(tombstone)
    wait_until(lambda: info(three.master, "work")["unansweredMessageCount"] == 0,
               START_SECONDS, "it is acknowledged")


def test_standbys_get_nothing_until_the_first_consumers_node_is_lost(three, join):
    def handle(consumer, node):
        for _ in range(10):
            fill(node, "work", 3)
            got = consumer.take(3)
            assert numbers(got) == [0, 1, 2]
            consumer.ack(*got)
            wait_until(lambda: info(node, "work")["unansweredMessageCount"] == 0,
                       START_SECONDS, "they are acknowledged")

    old, (home, other) = three.master, three.followers
    make(old, "work", namedConsumerStrategy="DispatchToSingle", messageTimeoutMilliseconds=0)
    first, second, _ = join(home), join(other), join(old)
    handle(first, old)
    old.crash()
    wait_until(lambda: three.find_master() in (home, other), START_SECONDS, "a new master")
    handle(first, home)
    old.start()
    three.await_whole()
    join(old)
    fill(other, "work", 2)
    first.take(2)
    home.crash()
    got = second.take(2)
    assert (numbers(got), got[0].retries) == ([0, 1], 0)
    second.ack(*got)
    handle(second, other)


def test_a_group_goes_on_where_an_old_release_left_it(tmp_path):
    old, new = Node(tmp_path / "node", build=released("0.3")), Node(tmp_path / "node")
    with started(old):
        ids = fill(old, "work", 3)
        make(old, "work", namedConsumerStrategy="DispatchToSingle",
             messageTimeoutMilliseconds=600_000)
        assert take(old, "work") == ids
        answer_for(old, "work", ids[:2])
    with started(new):
        assert [each["messageId"] for each in in_flight(new, "work")["inFlight"]] == ids[2:]
        assert info(new, "work")["config"]["namedConsumerStrategy"] == "DispatchToSingle"


class Consumer(Client):
    """Stays with one node.  After a failure it rejects the rest of that key.

    gRPC does not confirm acknowledgements.  But messages never time out here, so one
    has counted when the buffer could not otherwise have had room.
    """

    BUFFER = 4

    def __init__(self, node, source, load):
        super().__init__(f"{source} at {node.host}", load)
        self.address, self.source = f"{node.host}:{node.port}", source

    def act(self):
        with GroupClient(self.address, self.random.uniform(1, 4)) as client, \
                client.consume(self.source, buffer=self.BUFFER) as consumer:
            try:
                self.consume(consumer)
            except grpc.RpcError as error:
                self.replies[error.code().name] += 1
                time.sleep(0.05)

    def consume(self, consumer):
        began, failed, answered = time.monotonic(), {}, collections.deque()
        while not self.load.stopping.is_set():
            message, = consumer.take()
            data = json.loads(message.event.data)
            key, step = (self.source, data["key"]), data["step"]
            if len(answered) == self.BUFFER:
                self.load.confirmed.setdefault(answered.popleft(), time.monotonic())
            if self.load.confirmed.get((key, step), began) < began or (key, step) in answered:
                self.troubles.append(f"{key} {step} came again")
            is_done = self.handle(key, step, failed)
            answered.append((key, step) if is_done else None)
            consumer.ack(message) if is_done else consumer.nack("RETRY", message)

    def handle(self, key, step, failed):
        is_early = step > 0 and step - 1 not in self.load.handled[key]
        if is_early and failed.get(key) != step - 1:
            self.troubles.append(f"{key} {step} came before {step - 1}")
        if is_early or self.random.random() < 0.02:
            failed[key] = step
            return False
        self.load.handled[key].add(step)
        self.load.times.append(time.monotonic())
        time.sleep(self.load.pace)
        return True


class Consumers(Load):
    def __init__(self, nodes):
        super().__init__([node.base for node in nodes], SEED, writers=0, readers=0)
        self.handled, self.confirmed, self.pace = collections.defaultdict(set), {}, 0.01
        self.clients = [Consumer(node, source, self) for node in nodes for source in PINNED]


def fill_keys(node):
    """An order's steps are in one stream, and a saga's in many."""
    for first in range(0, STEPS, 20):
        steps = range(first, first + 20)
        for key in range(KEYS):
            write(node, f"order-{key}", [event({"key": key, "step": n}) for n in steps])
        write(node, f"saga-{first}", [
            event({"key": key, "step": n}, metadata={"$correlationId": f"saga {key}"})
            for n in steps for key in range(KEYS)])


def await_done(lab, load: Consumers) -> None:
    """The deadline is for progress: the total time depends on the machine's load."""
    def count_left() -> int:
        return sum(info(lab.master, source, ADMIN)["unansweredMessageCount"] for source in PINNED)

    while not load.troubles and (left := count_left()) > 0:
        wait_until(lambda: load.troubles or count_left() < left, START_SECONDS,
                   f"one of the last {left} messages is done")
        time.sleep(0.2)


@pytest.mark.fault_run
def test_no_kill_breaks_the_order_or_repeats_an_acknowledged_message(three, capsys):
    fill_keys(three.master)
    for source, strategy in PINNED.items():
        make(three.master, source, namedConsumerStrategy=strategy, maxSubscriberCount=0,
             messageTimeoutMilliseconds=0, maxRetryCount=1000)
    with Consumers(three.nodes) as load:
        nemesis = Nemesis(three, load, SEED)
        nemesis.kinds = KILLS
        nemesis.run(SECONDS)
        three.await_whole()
        load.pace = 0
        await_done(three, load)
    await_agreement(three)
    tell(capsys, [f"RILL_SEED={SEED} faults {dict(nemesis.counts)}, handled {len(load.times)}, "
                  f"confirmed {len(load.confirmed)}, calls {dict(load.replies())}"])
    assert load.troubles == []
    assert [len(steps) for steps in load.handled.values()] == [STEPS] * KEYS * len(PINNED)
