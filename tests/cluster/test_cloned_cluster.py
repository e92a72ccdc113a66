"""Copies of all members' folders have the ids of the originals."""

import shutil
from typing import Callable

from lab import CALM, Lab
from members import await_cluster, form, has
from stores import append_each, await_events


def test_a_cluster_and_its_cold_copy_leave_each_other_alone(make_lab: Callable[..., Lab]) -> None:
    nodes = make_lab(count=6, **CALM).nodes
    live, clones = nodes[:3], nodes[3:]
    ids = append_each(form(live), "orders", 3)
    for node in live:
        await_events(node, "orders", ids)
    for node, clone in zip(live, clones):
        node.stop()
        shutil.copytree(node.store, clone.store, symlinks=True, dirs_exist_ok=True,
                        ignore=shutil.ignore_patterns("*.sock"))
    drill = append_each(form(clones), "drill", 3)  # they still dial the old addresses
    ids += append_each(form(live), "orders", 3)
    drill += append_each(await_cluster(clones), "drill", 3)
    for node, clone in zip(live, clones):
        await_events(node, "orders", ids)
        await_events(clone, "drill", drill)
        assert not has(node, "drill")
        assert "as a new member" not in node.output + clone.output
