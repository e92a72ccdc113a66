"""builds.py reports the answers that differ, and no others."""

import pathlib
import subprocess
import sys

from node import BUILD


def compare(*options):
    return subprocess.run(
        [sys.executable, pathlib.Path(__file__).with_name("builds.py"), BUILD, BUILD,
         "--scene", "node", *options], capture_output=True, text=True, timeout=600)


def test_a_build_answers_as_it_does_itself():
    run = compare("--requests", "200")
    assert run.returncode == 0, run.stdout + run.stderr
    assert run.stdout.endswith(", 0 answers differ\n")


def test_a_node_with_another_limit_answers_differently():
    run = compare("--requests", "1", "--set", "max_event_bytes=300")
    assert run.returncode == 1, run.stdout + run.stderr
    assert "\n- 201 Created\n+ 413 " in run.stdout
