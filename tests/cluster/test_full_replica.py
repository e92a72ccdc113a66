"""A replica whose disk is full: it comes back once the store fits, and no purge waits for it."""

import os
import pathlib
from collections.abc import Callable, Iterator

import pytest

from disk_faults import FOR_EVER, start_with_faults  # it also puts tests/crash on the path

from box import Box
from events import ADMIN, BYTES, await_accounts, event, new_id, path, stored_ids, write
from lab import CALM, ClusterNode, Lab
from members import await_log, command, update_settings
from node import START_SECONDS, noise, wait_until
from stores import append_each, await_events, rillctl

MIB = 1 << 20
DISK_MB = 400
GIVES_UP = "so giving that up"
IN_A_BLOCK = MIB // 2 + 2000

Start = Callable[..., tuple[Lab, Box]]


@pytest.fixture
def start(make_lab: Callable[..., Lab]) -> Iterator[Start]:
    """start(**cluster) gives a lab, and the small disk of its last node, which is no master.

    That node keeps its log files, so that fewer events make its store large."""
    boxes = []

    def make(**cluster: int) -> tuple[Lab, Box]:
        lab = make_lab(**CALM, **cluster)
        for node in lab.nodes:
            node.more_environment = {"RILL_SEGMENT_BYTES": str(8 * MIB)}
        small = lab.nodes[-1]
        update_settings(small, backup_log_mb=1024)
        small.store.rmdir()
        boxes.append(Box(small.store, DISK_MB))
        small.wrapper = boxes[-1].enter("env", "-C", small.data / "run")
        for node in lab.nodes:  # lab.start() would have to see into the box
            node.launch()
        lab.await_whole()
        if lab.master is small:
            assert small.request("POST", "/admin/node/resign", headers=ADMIN).status == 200
        wait_until(lambda: lab.find_master() in lab.nodes[:-1], START_SECONDS, "another node is master")
        await_accounts(lab.master)
        return lab, boxes[-1]

    yield make
    for box in boxes:
        box.close()


def append_junk(master: ClusterNode, megabytes: int, stream: str = "junk") -> None:
    for _ in range(megabytes // 2):
        answer = master.request("POST", path(stream), os.urandom(2 * MIB),
                                {"Content-Type": BYTES, "ES-EventType": "large", "ES-EventId": new_id()})
        assert answer.status == 201, answer.body


def allocate_logs(box: Box) -> None:
    """A recovery fills the rest of a sparse log file.  The ballast is there for that, but these tests take it away."""
    for log in box.inside.glob("log.0*"):
        with open(log, "r+b") as opened:
            os.posix_fallocate(opened.fileno(), 0, log.stat().st_size)


def fill_and_scavenge(lab: Lab, box: Box) -> None:
    append_junk(lab.master, 48)
    await_events(lab.nodes[-1], "mark", append_each(lab.master, "mark", 1))
    wait_until(lambda: sum(file.stat().st_size for file in box.inside.glob("segment-*.db")) > 40 * MIB,
               START_SECONDS, "it has closed its segments")
    allocate_logs(box)
    box.leave_only(2 * MIB, store=".")
    append_junk(lab.master, 6)
    append_junk(lab.master, 4, "stays")  # so that even the scavenged store needs more than that room
    assert lab.master.request("DELETE", path("junk")).status == 204
    assert lab.master.request("POST", "/admin/scavenge", headers=ADMIN).status == 200


def await_return(lab: Lab, ids: list[str]) -> None:
    small = lab.nodes[-1]
    await_log(small, GIVES_UP)
    lab.await_whole()
    await_events(small, "kept", ids + append_each(lab.master, "kept", 1))


def flip(file: pathlib.Path) -> None:
    with open(file, "r+b") as opened:
        byte = os.pread(opened.fileno(), 1, IN_A_BLOCK)[0]
        os.pwrite(opened.fileno(), bytes([byte ^ 4]), IN_A_BLOCK)


def test_it_comes_back_although_the_master_has_kept_its_entries(start: Start) -> None:
    lab, box = start(log_keep_mb=1024)
    ids = append_each(lab.master, "kept", 3)
    fill_and_scavenge(lab, box)
    await_return(lab, ids)


def test_it_keeps_its_store_while_that_has_the_last_sound_segment(start: Start) -> None:
    lab, box = start(log_keep_mb=4)
    *others, small = lab.nodes
    write(lab.master, "kept", [event(noise(MIB)), event(noise(MIB))])
    ids = stored_ids(lab.master, "kept")
    command(lab.master, "scavenge", "--json")  # which closes the segment
    files = [wait_until(lambda node=node: max(node.store.glob("segment-*.db"), default=None, key=os.path.getsize),
                        START_SECONDS, "it has a segment") for node in others]
    for file in files:
        flip(file)
    fill_and_scavenge(lab, box)
    await_log(small, "may have the last copy")
    assert GIVES_UP not in small.output
    for file in files:
        flip(file)
    await_return(lab, ids)


def test_a_purge_names_the_replica_that_has_no_room_for_it(
        make_lab: Callable[..., Lab], tmp_path: pathlib.Path) -> None:
    lab = make_lab(**CALM)
    faults = start_with_faults(lab, tmp_path)
    master, tight = lab.master, lab.followers[0]
    write(master, "kept", [event(noise(1000))])
    with faults[tight].armed("", "statvfs", "EDQUOT", 1, times=FOR_EVER):
        status, output, errors = rillctl(master, "purge")
    assert status == 75 and f"{tight.base}: its disk has too little room" in errors, (output, errors)
    assert (output.count("complete"), output.count("blocked")) == (2, 1), output
    assert command(master, "purge").count("complete") == 3
