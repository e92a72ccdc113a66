"""A few seconds of the simulation of a shared backup: see backup/README.md."""

import os
import re
import subprocess

import pytest

from node import BUILD

PROGRAM = BUILD / "tests/simulation/backup/simulate"
SEED = os.environ.get("RILL_SEED", "1")
STEPS = int(os.environ.get("RILL_SIMULATED_STEPS", "30000"))

pytestmark = pytest.mark.skipif(not PROGRAM.exists(), reason="needs libraft, and no sanitizer")


def simulate(*options: str) -> str:
    run = subprocess.run([PROGRAM, *options], capture_output=True, text=True, check=False,
                         timeout=300 + STEPS // 500)
    assert run.returncode == 0, run.stderr + run.stdout[-4000:]
    return run.stdout


def test_no_invariant_breaks_while_copies_share_a_backup() -> None:
    report = simulate("--seed", SEED, "--steps", str(STEPS))
    counts = {what: int(n) for n, what in re.findall(r"^ *(\d+) (.*)", report, re.M)}
    assert counts["steps"] >= STEPS
    assert min(counts[what] for what in ("takeovers", "disputes", "complete purges")) > STEPS / 1000


def test_a_seed_takes_the_same_steps_whether_they_are_printed_or_not() -> None:
    options = ("--seed", SEED, "--seeds", "5")
    assert simulate(*options, "--verbose").endswith(simulate(*options))


def test_another_seed_takes_other_steps() -> None:
    assert simulate("--seed", "1").split()[-1] != simulate("--seed", "2").split()[-1]
