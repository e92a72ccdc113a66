"""A cluster under all faults at random, and the history its clients saw.

Each kind of fault comes once; fault_runs.py makes longer runs.  With
RILL_CLUSTER_SECONDS there are about as many faults as seconds.  RILL_CLUSTER_NODES says
how many nodes there are, and RILL_SEED repeats the choices of an earlier run.
"""

import os
import random

import pytest

import fault_runs

SECONDS = int(os.environ.get("RILL_CLUSTER_SECONDS", "0"))
NODES = int(os.environ.get("RILL_CLUSTER_NODES", "3"))
SEED = int(os.environ.get("RILL_SEED", random.SystemRandom().randrange(10**9)))
SHOWN = 20  # complaints


def await_agreement(lab):
    fault_runs.await_same_end(lab.nodes)


def tell(capsys, lines):
    with capsys.disabled():
        for line in lines:
            print("# " + line, flush=True)


@pytest.mark.fault_run
def test_a_history_under_faults(client_namespace, tmp_path, capsys):
    tell(capsys, [f"RILL_SEED={SEED} RILL_CLUSTER_SECONDS={SECONDS} "
                  f"RILL_CLUSTER_NODES={NODES}"])
    run = fault_runs.Run(tmp_path, fault_runs.Plan(SEED, NODES, faults=SECONDS))
    found, totals = run.go(), run.totals()
    tell(capsys, totals.lines())
    if found:
        print(run.nemesis.timeline.read_text())
        run.lab.tell()
    assert not found, "\n".join(found[:SHOWN])
    assert totals.appends.total() > 0


@pytest.mark.fault_run
def test_the_setting_replica_durability_loses_nothing_in_a_power_cut(
        client_namespace, tmp_path):
    plan = fault_runs.Plan(SEED, faults=3, kinds=["power_cut_of_majority"],
                           cluster={"replica_durability": "os"})
    run = fault_runs.Run(tmp_path, plan)
    assert run.go() == []
    assert '"replica_durability" no longer has an effect' in run.lab.nodes[0].log.read_text()
