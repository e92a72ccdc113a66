"""A node that copies the store fetches only the segments that it lacks."""

import collections
import json
import pathlib
import random
import re
import shutil
from collections.abc import Callable

import pytest

from disk_faults import FOR_EVER, HANG, add_faults
from events import ADMIN, event, stored_ids, write
from lab import CALM, ClusterNode, Lab
from members import await_log, command
from node import BUILD, START_SECONDS, wait_until
from releases import released
from residue import files_with_mark, has_mark, marked_event
from stores import append_mib, assert_sound, await_master_among, rillctl
from test_mending import IN_FIRST_BLOCK, flip, segments
from test_purge import erase

LOG_KEEP_MB = 1
SEGMENT_BYTES = 30_000, 45_000, 70_000  # so that each node cuts at other positions
FILLED_BYTES = 800_000
TAIL_BYTES = 200_000  # of those: more than two nodes have in their open segments

Copied = collections.namedtuple("Copied", "fetched fetched_bytes table_bytes reused "
                                          "reused_bytes from_replicas")


@pytest.fixture
def lab(make_lab: Callable, tmp_path: pathlib.Path, request: pytest.FixtureRequest) -> Lab:
    """All nodes have the same events, in different segments.  A parameter names their release."""
    lab, dice = make_lab(log_keep_mb=LOG_KEEP_MB, **CALM), random.Random(1)
    lab.faults = add_faults(lab, tmp_path)
    for node in lab.nodes if hasattr(request, "param") else ():
        node.use(released(request.param))
    for node, size in zip(lab.nodes, SEGMENT_BYTES):
        node.more_environment["RILL_SEGMENT_BYTES"] = str(size)
    lab.start()
    for n in range(FILLED_BYTES // 10_000):
        write(lab.master, "s", [event({"t": dice.randbytes(1000).hex()}) for _ in range(10)])
        if n == 30:
            write(lab.master, "customer", [marked_event(dice)])
    for node in lab.nodes:
        await_closed(node, FILLED_BYTES // 1000 - 80)
    return lab


def await_closed(node: ClusterNode, position: int) -> None:
    wait_until(lambda: any(int(file.name.split("-")[2], 16) > position for file in segments(node)),
               START_SECONDS, f"{node.base} closes its segments")


def leave_behind(lab: Lab) -> ClusterNode:
    """A stopped follower that the Raft log of neither other node can bring up to date.

    The others have closed all their events into segments.  It may close more once it is started.
    """
    node, *others = *lab.followers, lab.master
    node.stop()
    logs = [file for other in others for file in other.store.glob("raft/*.log")]
    last = append_mib(lab.master, "large", 4 * LOG_KEEP_MB)
    wait_until(lambda: not any(file.exists() for file in logs), START_SECONDS,
               "the others trim their logs")
    for other in others:
        await_closed(other, last)
    return node


def last_copy(node: ClusterNode) -> Copied:
    line = re.findall("copied the store: (.*)", node.output)[-1]
    return Copied(*map(int, re.findall(r"\d+", line)))


def rejoin(node: ClusterNode) -> Copied:
    node.launch()
    await_log(node, "copied the store")
    assert_sound(node.lab)
    assert not (node.store / "copy").exists()
    assert "mended" not in node.output.split("copied the store")[-1]
    return last_copy(node)


def crash_in(node: ClusterNode, call: str, file: str, nth: int = 1) -> None:
    fault = node.lab.faults[node]
    fault.forget()
    with fault.armed("rill-agent", call, HANG, nth, times=FOR_EVER, file=file):
        node.launch()
        wait_until(lambda: fault.hits, START_SECONDS, f"it hangs in {call}")
        node.crash()


def test_a_node_that_was_away_keeps_its_own_files(lab: Lab) -> None:
    node = leave_behind(lab)
    own = {file: file.stat().st_mtime_ns for file in segments(node)[:-4]}
    assert {file.name for file in own} - {file.name for file in segments(lab.master)}
    assert rejoin(node).reused_bytes > FILLED_BYTES - TAIL_BYTES
    assert {file: file.stat().st_mtime_ns for file in own} == own


def test_a_damaged_segment_of_its_own_is_not_reused(lab: Lab) -> None:
    node = leave_behind(lab)
    flip(segments(node)[3], IN_FIRST_BLOCK)
    rejoin(node)


def test_an_interrupted_copy_continues(lab: Lab) -> None:
    node = leave_behind(lab)
    node.wipe()
    crash_in(node, "fsync", "draft", nth=6)
    assert rejoin(node).reused == 5


def test_an_interrupted_copy_continues_under_another_master(lab: Lab) -> None:
    old, third = lab.master, lab.followers[1]
    node = leave_behind(lab)
    node.wipe()
    crash_in(node, "rename", "complete")
    command(old, "step-down")
    await_master_among([third])
    copied = rejoin(node)
    assert copied.reused_bytes > FILLED_BYTES and copied.fetched <= 1


def test_a_replica_sends_the_segments_that_it_shares_with_the_master(lab: Lab) -> None:
    first, second = lab.followers
    leave_behind(lab).wipe()
    shared = rejoin(first).fetched
    second.stop()
    second.wipe()
    assert rejoin(second).from_replicas >= shared


def test_a_replica_makes_up_for_a_damaged_segment_of_the_master(lab: Lab) -> None:
    node = leave_behind(lab)
    node.wipe()
    damaged = segments(lab.master)[3]
    with lab.faults[lab.master].armed("rill-agent", "rename", "EIO", 1, times=FOR_EVER,
                                      file="segment-"):  # so it cannot mend it
        flip(damaged, IN_FIRST_BLOCK)
        node.launch()
        lab.await_whole()
    assert last_copy(node).from_replicas > 0
    assert "no faults" in command(node, "verify") and "mended" not in node.output


def test_a_node_joins_although_no_member_has_a_sound_segment(lab: Lab) -> None:
    node = leave_behind(lab)
    node.wipe()
    for other in set(lab.nodes) - {node}:
        for file in segments(other)[2:]:
            flip(file, IN_FIRST_BLOCK)
    node.launch()
    await_log(node, "keeping the damaged one")
    wait_until(lambda: node.role == "replica", START_SECONDS, "it is a replica")


def test_the_segments_of_a_prepared_move_are_reused(lab: Lab, tmp_path: pathlib.Path) -> None:
    node = leave_behind(lab)
    (tmp_path / "prepared").mkdir()
    for file in segments(node):
        shutil.copy(file, tmp_path / "prepared")
    node.wipe()
    shutil.copytree(tmp_path / "prepared", node.store / "moving/store")
    assert rejoin(node).reused_bytes > FILLED_BYTES - TAIL_BYTES


def test_erased_data_survives_neither_in_old_segments_nor_in_a_staged_copy(lab: Lab) -> None:
    node = leave_behind(lab)
    crash_in(node, "rename", "complete")
    assert files_with_mark(node.store / "copy")
    assert erase(lab.master, stream="customer") == 1
    assert lab.master.request("POST", "/admin/purge", "", ADMIN).status == 202
    wait_until(lambda: not any(map(has_mark, segments(lab.master))), START_SECONDS,
               "the master rewrites the segment")
    assert rejoin(node).reused > 0
    await_log(node, "complete on this node")
    assert not files_with_mark(node.store)


def test_a_node_that_catches_up_by_the_log_removes_its_partial_copy(lab: Lab) -> None:
    node = lab.followers[0]
    node.stop()
    (node.store / "copy").mkdir()
    shutil.copy(segments(node)[0], node.store / "copy")
    node.launch()
    wait_until(lambda: not (node.store / "copy").exists(), START_SECONDS, "it is gone")


def test_the_master_keeps_its_log_until_the_node_has_caught_up(lab: Lab) -> None:
    node = leave_behind(lab)
    fault = lab.faults[node]
    with fault.armed("rill-agent", "unlink", HANG, 1, times=FOR_EVER, file="moving"):
        node.launch()
        wait_until(lambda: fault.hits, START_SECONDS, "it has recovered the copy")
        append_mib(lab.master, "large", 24)  # far more than the master sends at once
        fault.slow_down(12 << 20)
    lab.await_whole()
    assert node.output.count("copying the store from") == 1


@pytest.mark.fault_run
def test_a_node_may_be_killed_while_it_puts_its_segments_into_the_copy(lab: Lab) -> None:
    node = leave_behind(lab)
    for file in segments(node)[2::4]:  # their neighbours then have to be cut
        file.unlink()
    crash_in(node, "rename", "streams.db")
    crash_in(node, "fsync", "segment-", nth=2)
    crash_in(node, "unlink", "moving")
    assert rejoin(node).reused > 0


def lose_early_segments(*nodes: ClusterNode) -> None:
    """All that have one position, which is far from the accounts."""
    for node in nodes:
        for file in segments(node):
            first, end = (int(part, 16) for part in file.name.split("-")[1:3])
            if first <= 200 < end:
                file.unlink()


def test_a_node_with_the_last_copy_of_a_segment_keeps_it_for_the_others(lab: Lab) -> None:
    ids = stored_ids(lab.master, "s")
    node = leave_behind(lab)
    lose_early_segments(*set(lab.nodes) - {node})
    node.launch()
    await_log(node, "copied the store")
    lab.await_whole()
    assert stored_ids(node, "s") == ids and not (node.store / "set-aside").exists()


def test_a_store_is_set_aside_if_the_copy_lacks_events_that_it_cannot_supply(lab: Lab) -> None:
    """One damaged block keeps its file out of the copy, but its other blocks are the last."""
    node = leave_behind(lab)
    lose_early_segments(*set(lab.nodes) - {node})
    own = segments(node)
    for file in own[2:-2]:
        flip(file, IN_FIRST_BLOCK)
    node.launch()
    await_log(node, "store was set aside")
    lab.await_whole()
    assert {file.name for file in node.store.glob("set-aside/*/segment-*")} >= {file.name for file in own}


@pytest.mark.parametrize("lab", ["0.5"], indirect=True)
def test_a_store_is_set_aside_if_an_older_master_does_not_list_its_lost_segments(lab: Lab) -> None:
    """They are the newest, so that the list has no gap."""
    node = leave_behind(lab)
    own = {file.name for file in segments(node)}
    for other in set(lab.nodes) - {node}:
        for file in segments(other):
            if int(file.name.split("-")[2], 16) > 200:
                file.unlink()
    node.use(BUILD)
    node.launch()
    await_log(node, "store was set aside")
    assert last_copy(node).fetched == 0, "the master listed a segment after the lost ones"
    assert {file.name for file in node.store.glob("set-aside/*/segment-*")} >= own


def test_events_that_the_node_cannot_read_count_as_missing(lab: Lab, tmp_path: pathlib.Path) -> None:
    node = lab.followers[0]
    node.stop()
    copy = shutil.copytree(node.store, tmp_path / "copy", ignore=shutil.ignore_patterns("raft", "*.socket", "__db.*"))
    lose_early_segments(*set(lab.nodes) - {node})
    assert json.loads(rillctl(lab.master, "set-aside", copy, "--json")[1])["onlyHere"] > 0
