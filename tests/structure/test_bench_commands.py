"""bench/run: every benchmark can be started from it."""

import runpy
import subprocess
import sys

import pytest

import source

RUN = source.TOP / "bench/run"


@pytest.mark.parametrize("command", runpy.run_path(str(RUN))["COMMANDS"])
def test_a_command_explains_itself(command: str) -> None:
    done = subprocess.run([sys.executable, RUN, command, "--help"], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
    assert f"run {command}" in done.stdout and "Traceback" not in done.stdout
