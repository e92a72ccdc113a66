"""Snapshots of data folders, and what nodes have set aside."""

import json
import pathlib
import shutil

from lab import ClusterNode
from members import command
from node import START_SECONDS, wait_until


def snapshot(node: ClusterNode) -> pathlib.Path:
    assert not node.is_up
    return shutil.copytree(node.store, node.data / "snapshot", symlinks=True,
                           ignore=shutil.ignore_patterns("*.socket"))


def install(node: ClusterNode, copy: pathlib.Path) -> None:
    node.wipe()
    shutil.copytree(copy, node.store, symlinks=True, dirs_exist_ok=True)


def set_aside(node: ClusterNode) -> list[str]:
    return sorted(folder.name for folder in node.store.glob("set-aside/*"))


def export_lost(node: ClusterNode) -> pathlib.Path:
    """What only the one store has that the node has set aside."""
    name, = set_aside(node)
    command(node, "set-aside", name, "--export", node.data / "lost.ndjson")
    return node.data / "lost.ndjson"


def ids_in(export: pathlib.Path, with_system: bool = True) -> list[str]:
    lines = map(json.loads, export.read_text().splitlines())
    return [line["id"] for line in lines if with_system or not line["stream"].startswith("$")]


def await_set_aside(node: ClusterNode) -> None:
    wait_until(lambda: "store was set aside" in node.output, START_SECONDS,
               f"{node.base} sets its store aside")
