"""Nodes that wait at their start, because their backup is ahead."""

import json
import pathlib
import shutil

from node import Node, wait_until
from shipping import SECONDS, await_serving, crash, ctl


def find_wait(node: Node) -> dict | None:
    """The problem of a node that waits for a command, as `rillctl status` shows it."""
    lines = ctl(node, "status", "--json").stdout.splitlines()
    problems = json.loads(lines[0])["problemDetails"] if lines else []
    return next((problem for problem in problems if "backup catch-up" in problem["advice"]), None)


def await_wait(node: Node) -> dict:
    return wait_until(lambda: find_wait(node), SECONDS, "it waits for a command")


def choose(node: Node, command: str) -> None:
    wait_until(lambda: "`rillctl backup catch-up`" in node.output, SECONDS, "the log names the command")
    wait_until(lambda: ctl(node, "backup", command).returncode == 0, SECONDS, "it takes the command")
    await_serving(node)


def snapshot_disk(node: Node) -> pathlib.Path:
    """Of a node that is stopped."""
    return shutil.copytree(node.data / "store", node.data / "snapshot", symlinks=True,
                           ignore=shutil.ignore_patterns("*.socket", "cache"))


def roll_back_disk(node: Node, keeps_run: bool = False) -> None:
    """keeps_run: as if the snapshot had been taken during the last run."""
    if node.process.poll() is None:
        crash(node)
    if keeps_run:
        shutil.copy(node.data / "store/run-ids", node.data / "snapshot")
    shutil.rmtree(node.data / "store")
    (node.data / "snapshot").rename(node.data / "store")


def has_set_aside(node: Node) -> bool:
    return any((node.data / "store").glob("set-aside/*"))
