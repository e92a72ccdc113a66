"""Appends with overlapping conditions while the programs of a node are killed.

RILL_KILLS sets how many are, and RILL_SEED repeats the choices of a run.
"""

import os

import pytest

import deciders
from clients import PATIENCE_SECONDS, Client, Load
from events import await_accounts
from node import wait_until
from test_kill import SEED, Killer, check_whole, tell

KILLS = int(os.environ.get("RILL_KILLS", "6"))


class Decider(deciders.Decider, Client):
    """One of the crash suite's clients."""

    def run(self):
        try:
            super().run()
        except Exception as e:  # a client that ends must not go unnoticed
            self.troubles.append(f"{self.name}: {e!r}")


class Deciders(Load):
    """All of them, and nobody else."""

    def __init__(self, port, seed):
        self.writers = [Decider(f"decider-{n}", port, seed) for n in range(deciders.WRITERS)]
        self.clients = self.writers


@pytest.mark.fault_run
def test_conditions_hold_under_kills(parts, capsys):
    parts.start()
    await_accounts(parts)
    deciders.prepare(parts)
    with Deciders(parts.port, SEED) as load:
        killer = Killer(parts, load)
        killer.kill(KILLS)
        load.await_progress()
        wait_until(lambda: load.troubles or deciders.has_every_outcome(load.writers),
                   PATIENCE_SECONDS, "many appends are written, and many refused")
    tell(capsys, [f"RILL_SEED={SEED} kills {dict(killer.kinds)}, replies {dict(load.replies())}",
                  deciders.summary(load.writers)])
    assert load.troubles == []
    deciders.check(parts, load.writers)
    check_whole(parts)
