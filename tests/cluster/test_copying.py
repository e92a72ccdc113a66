"""A node that the log cannot bring up to date copies the store."""

import signal

import pytest

from disk_faults import FOR_EVER, HANG, start_with_faults
from events import ATOM, get, path, stored_ids
from lab import CALM
from node import START_SECONDS, Node, wait_until
from stores import (EventsFile, append_each, append_mib, assert_sound, await_events,
                    await_master_among, rillctl)

LOG_KEEP_MB = 4
MISSED_MB = 2 * LOG_KEEP_MB  # the log is removed in whole files
STREAM = "kept"
STEPS_OF_A_COPY = [
    ("fsync", "streams.db"),  # the segments and a table have come
    ("rename", "complete"),  # all files have
    ("unlink", "streams.db"),  # the old store is being removed
    ("rename", "streams.db"),  # the new one is being moved in
    ("unlink", "moving")]  # it is recovered


@pytest.fixture
def lab(make_lab):
    """Not started."""
    return make_lab(log_keep_mb=LOG_KEEP_MB, **CALM)


def stall(node, fault, call, file):
    """Start it, and wait until its agent hangs in such a call, amid a copy."""
    fault.forget()
    fault.arm("rill-agent", call, HANG, 1, times=FOR_EVER, file=file)
    node.launch()
    wait_until(lambda: fault.hits, START_SECONDS, f"it hangs in {call}")
    assert (node.store / "copy").is_dir()


def assert_serves(node, ids):
    """It has them, takes another, and makes a majority with one other node."""
    lab = node.lab
    assert_sound(lab)
    assert stored_ids(node, STREAM) == ids
    next(other for other in (lab.master, *lab.nodes) if other is not node).crash()
    await_events(node, STREAM, ids + append_each(node, STREAM, 1))


def test_a_node_that_was_away_briefly_copies_nothing(lab):
    lab.start()
    node = lab.followers[0]
    with EventsFile(node) as file:
        node.crash()
        append_mib(lab.master, "large", LOG_KEEP_MB // 2)
        ids = append_each(lab.master, STREAM, 3)
        node.launch()
        assert_serves(node, ids)
        assert not file.was_replaced


@pytest.mark.fault_run
def test_a_node_that_was_away_too_long_copies_the_store_however_often_it_is_killed(
        lab, tmp_path):
    faults = start_with_faults(lab, tmp_path)
    master, node = lab.master, lab.followers[0]
    ids = append_each(master, STREAM, 3)
    await_events(node, STREAM, ids)
    with EventsFile(node) as file:
        node.stop()
        append_mib(master, "large", MISSED_MB)
        for call, name in STEPS_OF_A_COPY:
            ids += append_each(master, STREAM, 1)
            stall(node, faults[node], call, name)
            node.crash()
        faults[node].disarm()
        node.launch()
        assert_serves(node, ids)
        assert file.was_replaced
    assert get(node, path("large", MISSED_MB - 1), ATOM).status == 200
    assert not (node.store / "copy").exists()


@pytest.mark.fault_run
def test_a_copy_that_meets_a_new_master_ends_in_a_sound_store(lab, tmp_path):
    """Clients append all the while, enough for a checkpoint."""
    faults = start_with_faults(lab, tmp_path)
    old, (node, third) = lab.master, lab.followers
    ids = append_each(old, STREAM, 3)
    node.crash()
    node.wipe()
    append_mib(old, "large", MISSED_MB)
    stall(node, faults[node], "fsync", "streams.db")
    append_mib(old, "large", 18)
    ids += append_each(old, STREAM, 3)
    old.signal("custodian", signal.SIGKILL)
    ids += append_each(third, STREAM, 3)
    faults[node].disarm()
    assert_serves(node, ids)


@pytest.mark.fault_run
def test_a_copy_whose_source_dies_is_made_again(lab, tmp_path):
    faults = start_with_faults(lab, tmp_path)
    node, *others = *lab.followers, lab.master
    append_mib(lab.master, "large", 18)  # more than a connection holds
    ids = append_each(others[0], STREAM, 3)
    node.crash()
    node.wipe()
    stall(node, faults[node], "pwrite", "streams.db")
    for other in others:
        other.crash()
    faults[node].disarm()
    for other in others:
        other.launch()
    await_master_among(others)
    assert_serves(node, ids)


def test_a_backup_from_before_a_copy_is_recreated_and_then_added_to(lab, tmp_path):
    """Nobody asked for the copy, so a backup by cron must go on by itself."""
    for each in lab.nodes:
        each.configure([n.member for n in lab.nodes], backup_log_mb=1024)
    lab.start()
    node, ids = lab.followers[0], []

    def back_up():
        ids.extend(append_each(lab.master, STREAM, 3))
        await_events(node, STREAM, ids)
        status, output, errors = rillctl(node, "backup", tmp_path / "backup")
        assert status == 0, errors
        return "incremental" in output

    assert not back_up()
    with EventsFile(node) as file:
        node.stop()
        append_mib(lab.master, "large", MISSED_MB)
        node.start()
        assert not back_up()
        assert file.was_replaced
    assert back_up()
    restored = Node(tmp_path / "restored")
    restored.data.mkdir()
    status, output, errors = rillctl(node, "restore", tmp_path / "backup", "--to",
                                     restored.data / "store")
    assert status == 0 and "no faults" in output, output + errors
    try:
        restored.start()
        await_events(restored, STREAM, ids)
    finally:
        restored.stop()
