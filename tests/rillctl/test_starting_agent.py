"""Commands that ask an agent which is running, but has not opened the store yet."""

import fcntl
import pathlib
import re
import subprocess
from collections.abc import Iterator
from typing import IO

import pytest

from node import BUILD, START_SECONDS, Node, read_proc, rillctl, wait_until


@pytest.fixture
def starting(tmp_path: pathlib.Path) -> Iterator[tuple[pathlib.Path, IO]]:
    """A node's settings, and a lock.  Its agent cannot recover the store until the lock is closed."""
    node = Node(tmp_path / "node")
    node.start()
    assert node.append("order-1", {}).status == 201
    assert node.stop() == 0
    with open(node.data / "store/env.lock", "rb") as lock:
        fcntl.lockf(lock, fcntl.LOCK_SH)
        try:
            node.start()
            yield node.data / "run/rill.json", lock
        finally:
            lock.close()
            node.stop()


def sleeps_of(pid: int) -> int:
    return int(re.search(rb"\nvoluntary_ctxt_switches:\s*(\d+)", read_proc(f"{pid}/status"))[1])


@pytest.mark.parametrize("words, status, sentence", [
    (["scavenge"], 0, "removed     0 events"), (["cluster"], 0, "(this node)"),
    (["backup", "detach"], 65, "This store remembers no continuous backup.")])
def test_a_command_waits_for_it(starting: tuple, words: list[str], status: int, sentence: str) -> None:
    config, lock = starting
    with subprocess.Popen([BUILD / "store/rillctl", "--config", config, *words], stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as command:
        wait_until(lambda: command.poll() is not None or sleeps_of(command.pid) > 10,
                   START_SECONDS, "rillctl has tried several times")
        lock.close()
        said = command.communicate(timeout=START_SECONDS)[0]
    assert command.returncode == status and sentence in said, said


def test_status_does_not_say_that_it_is_absent(starting: tuple) -> None:
    said = rillctl(starting[0], "status")[1]
    assert "The agent is running, but is not taking commands" in said, said
