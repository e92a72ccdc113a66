"""bench/run: every benchmark can be started from it."""

import runpy
import subprocess
import sys

import pytest

import source

RUN = source.TOP / "bench/run"


@pytest.mark.parametrize("command", runpy.run_path(str(RUN))["COMMANDS"])
def test_a_command_explains_itself(command: str) -> None:
    said = subprocess.check_output([sys.executable, RUN, command, "--help"], text=True, timeout=120)
    assert said.startswith(f"usage: run {command} ")
