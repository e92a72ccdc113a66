"""No program drops the value of a repeated option without a word."""

import shutil
import subprocess

import pytest

from events import new_name
from node import BUILD, SOURCE
from rillctl_client import SECONDS, assert_refused, rillctl

USAGE = 64
NODEJS = shutil.which("nodejs") or shutil.which("node")


@pytest.mark.parametrize("option, first, second", [("--type", "a", "b"), ("--expect", "-1", "-2")])
def test_rillctl_refuses_two_values(node, option, first, second):
    stream = new_name("twice")
    run = rillctl(node, "append", stream, option, first, option, second, text="{}")
    assert_refused(run, USAGE, f'{option} takes one value, but got "{first}" and "{second}"')
    assert node.request("GET", f"/streams/{stream}/0").status == 404


def test_rillctl_takes_the_same_value_twice(node):
    run = rillctl(node, "append", new_name("same"), "--type", "a", "--type", "a", text="{}")
    assert (run.returncode, run.stderr) == (0, "")


def test_rillctl_lets_the_node_of_an_alias_be_overridden(node):
    run = rillctl(node, "--url", "nonsense://", "append", new_name("alias"), "--url", node.base,
                  text="{}")
    assert (run.returncode, run.stderr) == (0, "rillctl: --url is repeated; using the last one\n")


def test_an_export_of_two_streams_is_refused(node):
    run = rillctl(node, "export", "--config", node.data / "run/rill.json",
                  "--stream", "a", "--stream", "b")
    assert_refused(run, USAGE, "export takes one --stream")


@pytest.mark.parametrize("program, option", [
    ([BUILD / "cluster-agent/rill-agent"], "--config"),
    ([BUILD / "fcgi/rill.fcgi"], "--config"),
    ([BUILD / "fcgi/rill.fcgi"], "--listen"),
    ([BUILD / "gateway/rill-gateway"], "--max-calls"),
    ([BUILD / "gateway/rill-gateway"], "--http"),
    pytest.param([NODEJS, SOURCE / "projector/rill-projector.mjs"], "--url",
                 marks=pytest.mark.skipif(not NODEJS, reason="nodejs is not installed")),
])
def test_a_daemon_says_which_value_counts(program, option):
    run = subprocess.run([*program, option, "1", option, "2", "--help"], capture_output=True,
                         text=True, timeout=SECONDS, check=True)
    assert f"{option} is repeated; using 2" in run.stderr
