"""Data folders that were rolled back, cloned or restored: docs/cluster-copies.md."""

import json
import re
from pathlib import Path
from typing import Callable

import pytest

from copies import await_set_aside, export_lost, ids_in, install, set_aside, snapshot
from disk_faults import FOR_EVER, HANG, add_faults
from events import stored_ids
from lab import CALM, HTTP_PORT, ClusterNode, Lab
from members import (address, await_cluster, await_log, await_stream, command, configure, form,
                     has, launch, refusal, write_alone)
from node import START_SECONDS, wait_until
from stores import append_each, append_mib, assert_sound, await_events, await_master_among

MakeLab = Callable[..., Lab]
LOG_KEEP_MB = 4


def term_of(master: ClusterNode) -> int:
    return int(re.findall(r"elected, term (\d+)", master.output)[-1])


def raise_term(nodes: list[ClusterNode], term: int) -> None:
    while term_of(master := await_master_among(nodes)) < term:
        master.stop()
        master.launch()


def roll_back_majority(lab: Lab) -> tuple[list[str], list[str], int]:
    """The first two nodes run on old snapshots, and the third is down.  Returns the ids that
    all have in "orders", those that only the third has, and its term."""
    *majority, third = lab.nodes
    common = append_each(form(lab.nodes), "orders", 3)
    for node in lab.nodes:
        node.stop()
    snapshots = [snapshot(node) for node in majority]
    form(lab.nodes)
    lost = append_each(await_cluster(lab.nodes), "orders", 5)
    await_events(third, "orders", common + lost)
    term = term_of(lab.master)
    for node in reversed(lab.nodes):
        node.crash()
    for node, copy in zip(majority, snapshots):
        install(node, copy)
        node.launch()
    return common, lost, term


def return_third(lab: Lab) -> ClusterNode:
    third = lab.nodes[2]
    third.launch()
    await_set_aside(third)
    await_cluster(lab.nodes)
    return third


def test_the_node_that_was_not_rolled_back_keeps_its_events_aside(make_lab: MakeLab) -> None:
    """The majority reaches the third's term, so index and term cannot tell their entries apart.

    The simulation has the other terms and lengths.
    """
    lab = make_lab(**CALM)
    majority = lab.nodes[:2]
    common, lost, thirds = roll_back_majority(lab)
    raise_term(majority, thirds)
    newer = append_each(await_master_among(majority), "orders", 10)
    third = return_third(lab)
    await_events(third, "orders", common + newer)
    assert ids_in(export_lost(third)) == lost
    assert [set_aside(node) for node in majority] == [[], []]
    assert_sound(lab)


def test_it_does_so_after_the_log_was_trimmed(make_lab: MakeLab) -> None:
    lab = make_lab(log_keep_mb=LOG_KEEP_MB, **CALM)
    common, lost, _ = roll_back_majority(lab)
    master = await_master_among(lab.nodes[:2])
    newer = append_each(master, "orders", 10)
    segments = list(master.store.glob("raft/*.log"))
    append_mib(master, "large", 2 * LOG_KEEP_MB)
    wait_until(lambda: not any(map(Path.exists, segments)), START_SECONDS, "the log is trimmed")
    third = return_third(lab)
    await_events(third, "orders", common + newer)
    assert ids_in(export_lost(third)) == lost


@pytest.mark.fault_run
def test_it_does_so_however_often_it_is_killed(make_lab: MakeLab, tmp_path: Path) -> None:
    lab = make_lab(**CALM)
    third = lab.nodes[2]
    fault = add_faults(lab, tmp_path)[third]
    _, lost, _ = roll_back_majority(lab)
    append_each(await_master_among(lab.nodes[:2]), "orders", 10)
    segment = min(third.store.glob("raft/*.log")).name
    for file in "reason", segment, "streams.db":
        fault.forget()
        fault.arm("rill-agent", "rename", HANG, 1, times=FOR_EVER, file=file)
        third.launch()
        wait_until(lambda: fault.hits, START_SECONDS, f"it hangs in renaming {file}")
        third.crash()
    fault.disarm()
    assert ids_in(export_lost(return_third(lab))) == lost
    assert list(third.store.glob(f"set-aside/*/raft-log/{segment}"))


def test_lost_events_are_put_back_and_only_then_is_a_purge_complete(make_lab: MakeLab) -> None:
    lab = make_lab(**CALM)
    common, lost, _ = roll_back_majority(lab)
    newer = append_each(await_master_among(lab.nodes[:2]), "orders", 10)
    third = return_third(lab)
    assert f"{third.base}\tset-aside" in refusal(lab.master, "purge")

    command(lab.master, "import", "--append", export_lost(third))
    command(third, "set-aside", *set_aside(third), "--remove")
    for node in lab.nodes:
        await_events(node, "orders", common + newer + lost)
    wait_until(lambda: json.loads(command(lab.master, "purge-status", "--json"))["isComplete"],
               START_SECONDS, "the purge is complete")


def test_one_node_that_was_rolled_back_just_catches_up(lab: Lab) -> None:
    node = lab.followers[0]
    node.stop()
    copy = snapshot(node)
    node.start()
    ids = append_each(lab.master, "orders", 5)
    await_events(node, "orders", ids)
    node.stop()
    install(node, copy)
    node.start()
    await_events(node, "orders", ids)
    await_cluster(lab.nodes)
    assert set_aside(node) == []


def test_clones_of_one_machine_form_a_cluster(make_lab: MakeLab) -> None:
    image, *clones = nodes = make_lab().nodes
    write_alone(image, "before")
    launch([image], among=nodes)
    await_log(image, "waiting for the other nodes")
    image.stop()
    copy = snapshot(image)
    for node in clones:
        install(node, copy)
    form(nodes).store_event("after", {})
    await_stream(nodes, "after")
    assert [(has(node, "before"), set_aside(node)) for node in nodes] == [(True, [])] * 3


def test_a_restore_drill_leaves_the_live_cluster_alone(make_lab: MakeLab, tmp_path: Path) -> None:
    """The two meet at a machine that the live nodes still list."""
    nodes = make_lab(count=6, **CALM).nodes
    live, retired, drill = nodes[:2], nodes[2], nodes[3:]
    backed_up = append_each(master := form(nodes[:3]), "orders", 3)
    command(master, "backup", tmp_path / "backup")
    command(drill[0], "restore", tmp_path / "backup")
    drilled = append_each(form(drill), "orders", 2)
    ids = backed_up + append_each(master, "orders", 3)
    retired.stop()
    command(await_cluster(live, dead=[retired]), "remove-node", address(retired))
    retired.wipe()
    launch([retired], among=[*drill, retired])
    wait_until(lambda: drill[0].rillctl("add-node", address(retired))[0] == 0, START_SECONDS,
               "the drill takes the machine")
    await_cluster([*drill, retired])
    await_events(retired, "orders", backed_up + drilled)
    ids += append_each(await_cluster(live), "orders", 1)
    for node in live:
        await_events(node, "orders", ids)
    assert not any(map(set_aside, nodes))


def test_a_node_at_another_clusters_address_joins_its_own(make_lab: MakeLab) -> None:
    def launch_seeded(node: ClusterNode, cluster: list[ClusterNode]) -> None:
        configure(node, gossip_seeds=[f"{seed.host}:{HTTP_PORT}" for seed in cluster[:2]], size=3)
        node.launch()

    nodes = make_lab(count=6, **CALM).nodes
    first, second, moved = nodes[:3], nodes[3:], nodes[2]
    for cluster, stream in (first, "first"), (second, "second"):
        for node in cluster:
            launch_seeded(node, cluster)
        await_cluster(cluster).store_event(stream, {})
    moved.crash()
    second[2].crash()
    moved.wipe()
    launch_seeded(moved, second)
    wait_until(lambda: moved.role, START_SECONDS, "it has joined")
    await_events(second[0], "new", append_each(moved, "new", 3))
    assert (has(moved, "first"), has(moved, "second")) == (False, True)
    assert stored_ids(first[0], "new") == []
