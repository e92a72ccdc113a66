"""A command that only reads causes no recovery when it is interrupted."""

import os
import signal
import subprocess
from collections.abc import Callable, Iterator

import pytest

from events import event, write
from node import BUILD, STOP_SECONDS, Node, noise, rillctl

EVENTS = 3000


@pytest.fixture(name="node")
def a_node_with_events(node_factory: Callable) -> Node:
    node = node_factory()
    write(node, "orders", [event({"text": noise(500)}) for _ in range(EVENTS)])
    return node


@pytest.fixture(name="export")
def an_export_that_waits_for_its_pipe(node: Node) -> Iterator[subprocess.Popen]:
    with subprocess.Popen(["env", "--default-signal", BUILD / "store/rillctl", "--data", node.data, "export"],
                          stdout=subprocess.PIPE) as export:
        export.stdout.peek(1)
        yield export
        export.kill()


def assert_undisturbed(node: Node) -> None:
    """Nobody gets into the store while a recovery is due."""
    assert "rillctl pid" not in rillctl(node.data / "run/rill.json", "status")[1]
    assert node.append("later", {}).status == 201
    assert node.output.count("recovered in") == 1


@pytest.mark.parametrize("how", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_a_signal(node: Node, export: subprocess.Popen, how: int) -> None:
    export.send_signal(how)
    assert export.wait(STOP_SECONDS) == -how
    assert_undisturbed(node)


def test_a_closed_pipe(node: Node, export: subprocess.Popen) -> None:
    export.stdout.close()
    assert export.wait(STOP_SECONDS) == -signal.SIGPIPE
    assert_undisturbed(node)


def test_a_suspended_export_leaves_the_store_and_resumes(node: Node, export: subprocess.Popen) -> None:
    export.send_signal(signal.SIGTSTP)
    assert os.WIFSTOPPED(os.waitpid(export.pid, os.WUNTRACED)[1])
    assert_undisturbed(node)
    export.send_signal(signal.SIGCONT)
    assert export.stdout.read().count(b'"tested"') >= EVENTS
    assert export.wait(STOP_SECONDS) == 0
