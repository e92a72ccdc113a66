"""Consumers of a group while a cluster is split and its programs die.

There is a partition, a death and a failover, or all faults for
RILL_CLUSTER_SECONDS.
"""

import pytest

import consumers
from consumers import CATEGORY
from faults import Nemesis
from node import wait_until
from recorder import ANSWER_SECONDS, Client, Load
from test_faults import SECONDS, SEED, await_agreement, tell

CONSUMERS = 16
EVENTS = 4000 + 500 * SECONDS


class Consumer(consumers.Consumer, Client):
    """One of the cluster suite's clients."""

    def __init__(self, name, load):
        super().__init__(name, load)
        self.times = load.times


class Consumers(Load):
    """All of them, and nobody else."""

    def __init__(self, bases):
        super().__init__(bases, SEED, writers=0, readers=0,
                         answer_seconds=ANSWER_SECONDS if SECONDS else 2)
        consumers.Consumer.is_reliable.clear()
        self.clients = [Consumer(f"consumer-{n}", self)
                        for n in range(CONSUMERS)]


@pytest.mark.fault_run
def test_no_fault_loses_a_message_or_its_answer(make_lab, capsys):
    lab = make_lab(workers=2)
    lab.start()
    consumers.begin(lab.master, CATEGORY, EVENTS,
                    namedConsumerStrategy="Pinned")
    with Consumers([node.base for node in lab.nodes]) as load:
        nemesis = Nemesis(lab, load, SEED)
        if not SECONDS:
            nemesis.kinds = ["split_agents", "kill_agent"]
        nemesis.run(SECONDS)
        lab.await_whole()
        consumers.Consumer.is_reliable.set()
        wait_until(lambda: load.troubles or consumers.is_done(lab.master, CATEGORY),
                   120 + SECONDS, "all messages are answered for")
    await_agreement(lab)
    readings = [r for client in load.clients for r in client.readings]
    tell(capsys, [f"RILL_SEED={SEED} faults {dict(nemesis.counts)}, messages "
                  f"{sum(len(r.messages) for r in readings)}, replies "
                  f"{dict(load.replies())}"])
    assert load.troubles == []
    assert consumers.find_faults(readings, consumers.first_answers(
        load.clients), consumers.messages(CATEGORY, EVENTS), True) == []
