"""Appends with overlapping conditions, through all nodes, while the master changes.

Masters step down, nodes crash and the cluster is split; or there are all faults
for RILL_CLUSTER_SECONDS.  RILL_SEED repeats the choices of a run.
"""

import pytest

import deciders
from events import await_accounts
from faults import Nemesis
from node import START_SECONDS, wait_until
from recorder import ANSWER_SECONDS, Client, Load
from test_faults import SECONDS, SEED, await_agreement, tell

FAULTS = 8


class Decider(deciders.Decider, Client):
    """One of the cluster suite's clients: each request goes to any node."""

    def __init__(self, number, load):
        super().__init__(f"decider-{number}", load)
        self.times = load.times

    def act(self):
        self.load.running.wait()
        super().act()


class Deciders(Load):
    """All of them, and nobody else."""

    def __init__(self, bases):
        super().__init__(bases, SEED, writers=0, readers=0,
                         answer_seconds=ANSWER_SECONDS if SECONDS else 2)
        self.clients = [Decider(n, self) for n in range(deciders.WRITERS)]


@pytest.mark.fault_run
def test_conditions_hold_under_failovers(make_lab, capsys):
    lab = make_lab(workers=2)
    lab.start()
    await_accounts(lab.master)
    deciders.prepare(lab.master)
    with Deciders([node.base for node in lab.nodes]) as load:
        nemesis = Nemesis(lab, load, SEED)
        if not SECONDS:
            nemesis.kinds = ["step_down", "crash", "split_agents"]
        nemesis.run(SECONDS, faults=0 if SECONDS else FAULTS)
        wait_until(lambda: load.troubles or deciders.has_every_outcome(load.clients),
                   START_SECONDS, "many appends are written, and many refused")
    lab.await_whole()
    await_agreement(lab)
    tell(capsys, [f"RILL_SEED={SEED} faults {dict(nemesis.counts)}, replies {dict(load.replies())}",
                  deciders.summary(load.clients)])
    assert load.troubles == []
    for node in lab.nodes:
        deciders.check(node, load.clients)
