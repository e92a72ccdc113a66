"""A node comes back by itself from a slow disk, and from damage to its Raft log."""

import os
import shutil
import signal
import threading
import time

import pytest

from disk_faults import FOR_EVER, HANG, start_with_faults
from events import stored_ids
from node import START_SECONDS, wait_until
from rolling import Clients
from stores import append_each, assert_sound, await_events

STREAM = "kept"
FLUSH_SECONDS = 0.05
KILLS = 2
WATCH_SECONDS = 4  # longer than nodes wait before they found a cluster


def newest_segment(folder):
    return max(folder.glob("*.log"))


def overwrite(file, offset):
    with open(file, "r+b") as opened:
        opened.seek(offset)
        opened.write(b"\x55" * 16)


def offset_of_last_event(segment):
    return segment.read_bytes().rindex(STREAM.encode())


def remove_folder(folder):
    shutil.rmtree(folder)


def remove_state(folder):
    (folder / "state").unlink()


def remove_segments(folder):
    for segment in folder.glob("*.log"):
        segment.unlink()


def garble_first_entry(folder):
    overwrite(newest_segment(folder), 32)


def cut_last_entry(folder):
    segment = newest_segment(folder)
    os.truncate(segment, offset_of_last_event(segment))


@pytest.mark.parametrize("damage", [remove_folder, remove_state, remove_segments, cut_last_entry])
def test_a_node_with_a_damaged_raft_log_becomes_a_voter_again(lab, damage):
    """The simulation garbles these files, but does not remove them."""
    old, node = lab.master, lab.followers[0]
    ids = append_each(old, STREAM, 5)
    await_events(node, STREAM, ids)
    node.stop()
    damage(node.store / "raft")
    ids += append_each(old, STREAM, 2)
    node.launch()
    assert_sound(lab)
    assert stored_ids(node, STREAM) == ids
    lab.master.crash()
    up = next(each for each in lab.nodes if each.is_up)
    await_events(up, STREAM, ids + append_each(up, STREAM, 1))


@pytest.mark.parametrize("damage", [remove_folder, garble_first_entry])
def test_a_node_that_lost_its_raft_log_elects_nobody_who_lacks_events(make_lab, damage):
    """Of the two nodes that had them one is down, and this is the other."""
    lab = make_lab()
    lab.start()
    old, (behind, damaged) = lab.master, lab.followers
    behind.crash()
    ids = append_each(old, STREAM, 3)
    damaged.crash()
    old.crash()
    damage(damaged.store / "raft")
    behind.launch()
    damaged.launch()
    end = time.monotonic() + WATCH_SECONDS
    while time.monotonic() < end and not lab.find_master():
        time.sleep(0.05)
    old.launch()
    assert stored_ids(lab.master, STREAM) == ids
    assert_sound(lab)


class SlowFlushes(threading.Thread):
    """For as long as the with statement lasts, each takes up to FLUSH_SECONDS."""

    def __init__(self, fault):
        super().__init__(daemon=True)
        self.fault, self.stopping = fault, threading.Event()

    def run(self):
        while not self.stopping.wait(0.002):
            with self.fault.armed("", "fdatasync", HANG, 1, times=FOR_EVER):
                time.sleep(FLUSH_SECONDS)

    def __enter__(self):
        self.start()

    def __exit__(self, *_):
        self.stopping.set()
        self.join()


def test_a_replica_with_a_slow_disk_recovers_once_for_each_kill(make_lab, tmp_path):
    lab = make_lab()
    faults = start_with_faults(lab, tmp_path)
    node, ids = lab.followers[0], []
    before = node.output.count("recovered in")
    with SlowFlushes(faults[node]), Clients(lab, count=1, forgives=[500]) as clients:
        for kills in range(1, KILLS + 1):
            assert node.signal("custodian", signal.SIGKILL)
            wait_until(lambda: node.output.count("recovered in") >= before + kills,
                       START_SECONDS, "it has recovered")
            ids += append_each(node, STREAM, 1)
            await_events(node, STREAM, ids)
            clients.await_progress()
    assert node.output.count("recovered in") == before + KILLS
    assert_sound(lab)
