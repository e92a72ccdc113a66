"""Transfers between accounts while a cluster is split and its programs die.

There is a partition and a death, or all faults for RILL_CLUSTER_SECONDS.
"""

import pytest

import bank
from faults import Nemesis
from recorder import ANSWER_SECONDS, Client, Load
from test_faults import SECONDS, SEED, await_agreement, tell

CUSTOMERS = 32


class Customer(bank.Customer, Client):
    """One of the cluster suite's clients."""

    def __init__(self, number, load):
        super().__init__(f"customer-{number}", load)
        self.times = load.times


class Customers(Load):
    """All of them, and nobody else."""

    def __init__(self, bases):
        super().__init__(bases, SEED, writers=0, readers=0,
                         answer_seconds=ANSWER_SECONDS if SECONDS else 2)
        self.clients = [Customer(n, self) for n in range(CUSTOMERS)]


@pytest.mark.fault_run
def test_faults_neither_make_money_nor_lose_it(make_lab, capsys):
    lab = make_lab(workers=2)
    lab.start()
    bank.open_accounts(lab.master)
    with Customers([node.base for node in lab.nodes]) as load:
        nemesis = Nemesis(lab, load, SEED)
        if not SECONDS:
            nemesis.kinds = ["split_agents", "kill_agent"]
        nemesis.run(SECONDS)
    lab.await_whole()
    await_agreement(lab)
    acknowledged = [transfer for client in load.clients
                    for transfer in client.acknowledged]
    tell(capsys, [f"RILL_SEED={SEED} faults {dict(nemesis.counts)}, transfers "
                  f"{len(acknowledged)}, replies {dict(load.replies())}"])
    assert load.troubles == []
    for node in lab.nodes:
        bank.check(bank.movements(node), acknowledged)
