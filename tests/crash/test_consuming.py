"""gRPC consumers of a group, beside some over HTTP, while the programs of a node are
killed; and what is left of their answers when the power fails.

Nobody is told that an answer was heard.  But who has room for one message gets the
next only when the one before is answered for, or its time is up.  That proves
nothing for a message that was redelivered: its earlier holder may answer late.

RILL_KILLS, RILL_MESSAGES and RILL_SEED are as in test_groups.py.
"""

import os
import random
import signal
import time

import grpc
import pytest

import consumers
from clients import Client, Load
from consumers import CATEGORY, STREAM, TIMEOUT_SECONDS, Answer, Reading
from events import fill, started
from fault import Fault, started_with
from group_calls import GroupClient
from groups import info, make, take
from node import START_SECONDS, Node, wait_until
from parts import Parts
from power import ACKNOWLEDGED, Disk, note_acknowledged, read_records
from test_groups import DRAIN_SECONDS, EVENTS, KILLS
from test_groups import Consumer as HttpConsumer
from test_kill import SEED, Killer, check_whole, tell

GRPC, HTTP = 12, 4  # consumers
MAX_CALL_SECONDS = 4
NEVER = float("inf")
POWER_EVENTS, POWER_FAILURES = 1500, 3
OUTAGES = {grpc.StatusCode.CANCELLED,  # dropped at a clean stop
           grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED}


class Consumer(Client):
    """Has one message at a time; what it notes is as in consumers.py."""

    is_reliable = consumers.Consumer.is_reliable

    def __init__(self, name, port, seed, source):
        super().__init__(name, port, seed)
        self.address, self.source = f"127.0.0.1:{port}", source
        self.readings, self.answers = [], {}
        self.acknowledged, self.times = self.readings, []
        self.last = None

    def act(self):
        seconds = self.random.uniform(1, MAX_CALL_SECONDS)
        with GroupClient(self.address, seconds) as client, \
                client.consume(self.source, buffer=1) as consumer:
            try:
                self.consume(consumer)
            except grpc.RpcError as error:
                self.replies[error.code().name] += 1
                if error.code() not in OUTAGES:
                    self.troubles.append(f"{self.name}: {error}")
                time.sleep(consumers.RETRY_SECONDS)

    def consume(self, consumer):
        self.last = None  # the message answered for, if that is not heard yet
        since = time.monotonic()  # the next message is handed out after that
        own_until = 0  # until then, only this consumer's answer frees its last one
        while not self.stopping.is_set():
            message, = consumer.take()
            now = time.monotonic()
            self.heard(now, now < own_until)
            key = (message.event.stream.name.decode(), message.event.number)
            self.times.append(now)
            self.readings.append(Reading(since, now, [key]))
            own_until = since + TIMEOUT_SECONDS if message.retries == 0 else 0
            if not self.answer(consumer, message, key):
                return
            if now < own_until:
                since = now

    def heard(self, now, is_certain):
        """The answer before this message."""
        key, self.last = self.last, None
        if key and is_certain:
            self.answers[key] = self.answers[key]._replace(ended=now)

    def answer(self, consumer, message, key):
        """False: it goes, and leaves the message to others."""
        fate = 1 if self.is_reliable.is_set() else self.random.random()
        if fate < 0.03:
            return False
        if fate < 0.06:
            time.sleep(TIMEOUT_SECONDS * self.random.uniform(0.9, 1.5))
        if fate < 0.15:
            consumer.nack("RETRY", message)
            return True
        if key not in self.answers:
            self.answers[key] = Answer(time.monotonic(), NEVER)
            self.last = key
        consumer.ack(message)
        return True


class Consumers(Load):
    """Those of both protocols."""

    def __init__(self, port, work):
        Consumer.is_reliable.clear()
        HttpConsumer.source = work.source
        self.writers = [Consumer(f"grpc-{n}", port, SEED, work.source)
                        for n in range(GRPC)] + [
            HttpConsumer(f"http-{n}", port, SEED) for n in range(HTTP)]
        self.clients = self.writers


@pytest.mark.parametrize("work, strategy", [
    (CATEGORY, "Pinned"), (STREAM, "RoundRobin")], ids=["pinned", "stream"])
@pytest.mark.fault_run
def test_no_kill_loses_a_message_or_its_answer(parts, capsys, work, strategy):
    parts.start()
    consumers.begin(parts, work, EVENTS, namedConsumerStrategy=strategy,
                    maxSubscriberCount=0)
    with Consumers(parts.port, work) as load:
        killer = Killer(parts, load)
        killer.kill(KILLS)
        Consumer.is_reliable.set()
        wait_until(lambda: load.troubles or consumers.is_done(parts, work),
                   DRAIN_SECONDS, "all messages are answered for")
    readings = [r for client in load.clients for r in client.readings]
    answers = consumers.first_answers(load.clients)
    heard = sum(answer.ended < NEVER for answer in answers.values())
    tell(capsys, [f"RILL_SEED={SEED} {work.source}, {strategy}: kills "
                  f"{dict(killer.kinds)}, messages {len(readings)}, answers heard "
                  f"{heard}, outcomes {dict(load.replies())}"])
    assert load.troubles == []
    assert consumers.find_faults(readings, answers, consumers.messages(work, EVENTS),
                                 strategy == "Pinned") == []
    check_whole(parts)


def test_a_worker_that_stops_leaves_messages_to_the_next(parts):
    parts.start()
    ids = fill(parts, STREAM.source, 3)
    make(parts, STREAM.source, messageTimeoutMilliseconds=0)
    with GroupClient(f"{parts.host}:{parts.port}") as client, \
            client.consume(STREAM.source) as consumer:
        consumer.ack(consumer.take(3)[1])
        wait_until(lambda: info(parts, STREAM.source)["totalInFlightMessages"] == 2,
                   START_SECONDS, "the answer is heard")
        for pid in parts.worker_pids():
            os.kill(pid, signal.SIGTERM)
        with pytest.raises(grpc.RpcError) as caught:
            consumer.take()
        assert caught.value.details().endswith("was dropped.")
    assert take(parts, STREAM.source, headers={"ES-LongPoll": "20"}) \
        == [ids[0], ids[2]]


def test_the_messages_of_a_worker_that_dies_are_free_and_lose_no_try(parts):
    parts.start()
    ids = fill(parts, STREAM.source, 3)
    make(parts, STREAM.source, messageTimeoutMilliseconds=0, maxRetryCount=0)
    with GroupClient(f"{parts.host}:{parts.port}") as client, \
            client.consume(STREAM.source) as consumer:
        consumer.take(3)
        for pid in parts.worker_pids():
            os.kill(pid, signal.SIGKILL)
        with pytest.raises(grpc.RpcError):
            consumer.take()
    wait_until(parts.answers, START_SECONDS, "a worker is back")
    assert take(parts, STREAM.source, headers={"ES-LongPoll": "20"}) == ids
    assert info(parts, STREAM.source)["connections"] == []


def test_a_node_that_is_stopped_costs_its_consumers_no_try(tmp_path):
    node = Node(tmp_path / "node")
    with GroupClient(f"{node.host}:{node.port}") as client:
        with started(node):
            ids = fill(node, STREAM.source, 3)
            make(node, STREAM.source, messageTimeoutMilliseconds=0, maxRetryCount=0)
            consumer = client.consume(STREAM.source)
            consumer.take(3)
        consumer.leave()
    with started(node):
        assert take(node, STREAM.source, headers={"ES-LongPoll": "20"}) == ids


def consume_all(node, record):
    """Note which message is answered for, and when that was heard."""
    with GroupClient(f"{node.host}:{node.port}", 120) as client, \
            client.consume(STREAM.source, buffer=1) as consumer:
        for n in range(POWER_EVENTS):
            message, = consumer.take()
            if n > 0:
                note_acknowledged(record, f"heard {n - 1}")
            note_acknowledged(record, f"said {message.event.number}")
            consumer.ack(message)


def taken(folder):
    """Numbers of the messages that a node hands out that starts there."""
    node = Node(folder, cache_mb=16)
    node.start()
    try:
        wait_until(lambda: node.request("GET", "/streams/none").status == 404,
                   START_SECONDS, "the store is open")
        ids = {}
        entries = node.request("GET", f"/streams/{STREAM.source}/0/forward/4096"
                               "?embed=rich", headers={"Accept": "application/json"})
        for entry in entries.json()["entries"]:
            ids[entry["eventId"]] = entry["eventNumber"]
        found = set()
        while got := take(node, STREAM.source, 100):
            found |= {ids[each] for each in got}
        return found
    finally:
        assert node.stop() == 0, node.output[-4000:]


@pytest.mark.fault_run
def test_what_is_answered_for_stays_so_when_the_power_fails(tmp_path):
    print(f"RILL_SEED={SEED}")
    dice = random.Random(SEED)
    fault = Fault(tmp_path, tmp_path / "node/store")
    node = Parts(tmp_path / "node", workers=1, cache_mb=16)
    with started_with(fault.environment(records=True)):
        node.start()
    consumers.begin(node, STREAM, POWER_EVENTS)
    consume_all(node, fault.record)
    node.stop()
    records = read_records(fault.record)
    said = [i for i, record in enumerate(records, 1) if record.done == ACKNOWLEDGED]
    disk, at = Disk(), 0
    for number, moment in enumerate(sorted(dice.sample(said, POWER_FAILURES))):
        for record in records[at:moment]:
            disk.play(record)
        at = moment
        folder = tmp_path / f"failure-{number}"
        (folder / "store").mkdir(parents=True)
        disk.fail(folder / "store", dice)
        time.sleep(TIMEOUT_SECONDS)  # what was out then is late now
        notes = [text.split() for text in disk.acknowledged]
        heard, answered = ({int(n) for kind, n in notes if kind == which}
                           for which in ("heard", "said"))
        found = taken(folder)
        assert not found & heard
        assert set(range(POWER_EVENTS)) - answered <= found
