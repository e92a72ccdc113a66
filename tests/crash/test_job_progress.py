"""A long job, as others see it while it runs: a backup to a slow disk."""

import json
import os
import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from backups import config
from fault import Fault
from node import BUILD, Node, noise, wait_until


def status(node: Node, is_remote: bool, *options: str) -> str:
    where = ["--url", node.base] if is_remote else ["--config", config(node)]
    done = subprocess.run([BUILD / "store/rillctl", *where, "status", *options],
                          capture_output=True, text=True, check=False, timeout=60)
    # It waits only three seconds for the store, and lists the jobs without that too.
    assert done.returncode in (0, os.EX_UNAVAILABLE), done.stdout + done.stderr + node.output
    return done.stdout


def backups_of(node: Node, is_remote: bool) -> list[dict]:
    jobs = json.loads(status(node, is_remote, "--json"))["jobs"]
    return [job for job in jobs if job["kind"] == "backup"]


@pytest.fixture(name="node")
def a_node_of_its_own(node_factory: Callable) -> Node:
    """The kill forces a recovery, which the test counts."""
    return node_factory()


@pytest.fixture(name="backup")
def a_slow_backup(node: Node, tmp_path: Path) -> Iterator[subprocess.Popen]:
    for _ in range(30):
        assert node.append("large", {"noise": noise(1_000_000)}).status == 201
    fault = Fault(tmp_path, tmp_path / "copy")
    fault.slow_down(1_000_000)
    with subprocess.Popen([BUILD / "store/rillctl", "--config", config(node), "backup", fault.store],
                          env={**os.environ, **fault.environment()}) as process:
        yield process
        process.kill()


@pytest.mark.parametrize("is_remote", [False, True], ids=["local", "remote"])
def test_status_has_the_time_left_until_the_job_is_gone(
        node: Node, backup: subprocess.Popen, is_remote: bool) -> None:
    wait_until(lambda: re.search(r"^job +backup: [1-9]\d?%, about \d+ (s|min) left$",
                                 status(node, is_remote), re.M), 60, "there is an estimate")
    [job] = backups_of(node, is_remote)
    assert set(job) == {"kind", "percent", "secondsLeft"}
    assert node.output.count("recovered in") == 1, node.output
    backup.send_signal(signal.SIGKILL)
    backup.wait()
    wait_until(lambda: node.output.count("recovered in") > 1 and node.append("after", {}).status == 201,
               60, "the node serves again")
    assert backups_of(node, is_remote) == []
