"""A few seconds of the deterministic simulation: see README.md."""

import os
import re
import subprocess

import pytest

from node import BUILD

PROGRAM = BUILD / "tests/simulation/simulate"
SEED = os.environ.get("RILL_SEED", "1")
FAULTS = int(os.environ.get("RILL_SIMULATED_FAULTS", "10000"))

pytestmark = pytest.mark.skipif(not PROGRAM.exists(), reason="needs libraft, and no sanitizer")


def simulate(*options: str) -> str:
    run = subprocess.run([PROGRAM, *options], capture_output=True, text=True, check=False,
                         timeout=300 + FAULTS // 100)
    assert run.returncode == 0, run.stderr + run.stdout[-4000:]
    return run.stdout


def trace_hash(*options: str) -> str:
    return simulate(*options).split()[-1]


def test_no_invariant_breaks_while_clusters_work_under_faults() -> None:
    report = simulate("--seed", SEED, "--faults", str(FAULTS))
    counts = {what: int(n) for n, what in re.findall(r"^ *(\d+) (.*)", report, re.M)}
    assert counts["faults"] >= FAULTS
    assert counts["acknowledged writes"] > FAULTS / 10
    assert counts["elections"] > FAULTS / 100


def test_a_seed_replays_the_same_trace() -> None:
    options = ("--seed", SEED, "--seeds", "2", "--verbose")
    assert simulate(*options).splitlines() == simulate(*options).splitlines()


def test_printing_the_trace_does_not_change_a_run() -> None:
    options = ("--seed", SEED, "--seeds", "2")
    assert trace_hash(*options) == trace_hash(*options, "--verbose")


def test_another_seed_takes_other_steps() -> None:
    assert trace_hash("--seed", "1") != trace_hash("--seed", "2")
