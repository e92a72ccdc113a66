"""Consumers of a group while the programs of a node are killed.

RILL_KILLS sets how many are, RILL_MESSAGES how many events there are, and
RILL_SEED repeats the choices of a run.
"""

import os

import pytest

import consumers
from clients import Client, Load
from consumers import CATEGORY, STREAM, Answer, Reading
from node import wait_until
from test_kill import SEED, Killer, check_whole, tell

KILLS = int(os.environ.get("RILL_KILLS", "3"))
EVENTS = int(os.environ.get("RILL_MESSAGES", "4000"))
CONSUMERS = 16
DRAIN_SECONDS = 60 + EVENTS / 500


class Consumer(consumers.Consumer, Client):
    """One of the crash suite's clients."""


class Consumers(Load):
    """All of them, and nobody else."""

    def __init__(self, port, seed, work):
        consumers.Consumer.is_reliable.clear()
        Consumer.source = work.source
        self.writers = [Consumer(f"consumer-{n}", port, seed)
                        for n in range(CONSUMERS)]
        self.clients = self.writers


def got(begun, *numbers):
    return Reading(begun, begun + 1, [("job-0", n) for n in numbers])


ALL = {message: Answer(10, 11) for message in consumers.messages(STREAM, 3)}


@pytest.mark.parametrize("readings, lost, fault", [
    ([got(0, 0, 1)], (), None), ([got(12, 0)], (), "again"),
    ([got(0, 0, 0)], (), "twice"), ([got(0, 1)], (), "before"),
    ([got(0, 1, 0)], (), "in order"), ([], [("job-0", 1)], "lost")])
def test_what_is_wrong_with_messages_is_found(readings, lost, fault):
    answers = {m: a for m, a in ALL.items() if m not in lost}
    faults = consumers.find_faults(readings, answers, set(ALL), True)
    assert bool(faults) is bool(fault)
    assert fault is None or fault in faults[0]


@pytest.mark.parametrize("work, strategy", [
    (CATEGORY, "RoundRobin"), (CATEGORY, "Pinned"), (STREAM, "RoundRobin")],
    ids=["category", "pinned", "stream"])
@pytest.mark.fault_run
def test_no_kill_loses_a_message_or_its_answer(parts, capsys, work, strategy):
    parts.start()
    consumers.begin(parts, work, EVENTS, namedConsumerStrategy=strategy)
    with Consumers(parts.port, SEED, work) as load:
        killer = Killer(parts, load)
        killer.kill(KILLS)
        consumers.Consumer.is_reliable.set()
        wait_until(lambda: load.troubles or consumers.is_done(parts, work),
                   DRAIN_SECONDS, "all messages are answered for")
    readings = [r for client in load.clients for r in client.readings]
    tell(capsys, [f"RILL_SEED={SEED} {work.source}, {strategy}: kills "
                  f"{dict(killer.kinds)}, messages "
                  f"{sum(len(r.messages) for r in readings)}, replies "
                  f"{dict(load.replies())}"])
    assert load.troubles == []
    assert consumers.find_faults(
        readings, consumers.first_answers(load.clients),
        consumers.messages(work, EVENTS), strategy == "Pinned") == []
    check_whole(parts)
