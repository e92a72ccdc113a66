"""Backups while a node works as much as it can, and disks are slow or hang.

RILL_BACKUPS=100 makes so many full ones, each of which is restored;
RILL_HANG_SECONDS=30 has the backup's disk hang for so long.
"""

import contextlib
import os
import re
import shutil
import struct
import subprocess
import threading
import time

import pytest

from backups import MAX_BATCH, Load, config
from events import ADMIN, await_accounts
from fault import FOR_EVER, HANG, Fault, started_with
from node import BUILD, Node, noise, wait_until

BACKUPS = int(os.environ.get("RILL_BACKUPS", "2"))
HANG_SECONDS = int(os.environ.get("RILL_HANG_SECONDS", "1"))
OF_ONE_STORE = 3  # then it starts over, since it grows
BYTES_PER_S = 50_000_000
LOADS = 2
TIMEOUT_S = 900  # for one run of rillctl, beside other work


@pytest.fixture(autouse=True)
def few_segments(monkeypatch: pytest.MonkeyPatch) -> None:
    """With the suite's tiny ones, this load makes thousands of files."""
    monkeypatch.setenv("RILL_SEGMENT_BYTES", str(2 << 20))


@pytest.fixture(name="slow")
def a_node_on_a_slow_disk(tmp_path):
    """make() gives a new one, whose backups go to the same disk."""
    made = []

    def make():
        folder = tmp_path / str(len(made))
        folder.mkdir()
        fault = Fault(folder, folder)
        fault.slow_down(BYTES_PER_S)
        node = Node(folder / "node", scavenge_hours=0, workers=2)
        made.append(node)
        with started_with(fault.environment()):
            node.start()
        await_accounts(node)
        node.fault = fault
        return node

    yield make
    for node in made:
        node.stop()


def rillctl(node, *arguments):
    """What it says; it succeeds."""
    done = subprocess.run(
        [BUILD / "store/rillctl", "--config", config(node), *arguments],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, text=True, timeout=TIMEOUT_S, check=False)
    assert done.returncode == 0, done.stdout
    return done.stdout


def restored(node, folder, to):
    """How many events there are; all is well with them."""
    said = rillctl(node, "restore", folder, "--to", to)
    assert "no faults" in said, said
    shutil.rmtree(to)
    return int(re.search(r"(\d+) events", said)[1])


def back_up_under_load(node, folder):
    """How many events must be in it."""
    with contextlib.ExitStack() as stack:
        loads = [stack.enter_context(Load(node, size=1000, first=3 * MAX_BATCH))
                 for _ in range(LOADS)]
        before = sum(load.acknowledged for load in loads)
        with started_with(node.fault.environment()):
            said = rillctl(node, "backup", folder, "--full")
    assert "a full backup" in said
    return before


@pytest.mark.fault_run
def test_full_backups_under_load_are_whole(slow, tmp_path):
    node = None
    for i in range(BACKUPS):
        if i % OF_ONE_STORE == 0:
            if node is not None:
                node.stop()
                shutil.rmtree(node.data)
            node, before = slow(), 0
        folder = tmp_path / "copy"
        minimum = before + back_up_under_load(node, folder)
        found = restored(node, folder, tmp_path / "to")
        print(f"{i + 1}: {found} events", flush=True)
        assert found >= minimum
        before = found


CHECKPOINT = 11  # the type of its record
RECORD = struct.Struct("=IIII")  # where the one before is, length, sum, type


class Checkpoints:
    """Of a node's log, which is read once."""

    def __init__(self, node):
        self.folder = node.data / "store"
        self.ends = {}  # of what was read of each file
        self.found = 0

    def count(self):
        for path in self.folder.glob("log.*"):
            with open(path, "rb") as log:
                self.read_on(log, path.name)
        return self.found

    def read_on(self, log, name):
        at = self.ends.get(name, 0)
        while len(head := os.pread(log.fileno(), RECORD.size, at)) == \
                RECORD.size:
            _, length, _, kind = RECORD.unpack(head)
            if length == 0:
                break
            self.found += kind == CHECKPOINT
            at += length
        self.ends[name] = at


class ByRillctl(threading.Thread):
    """Makes a backup beside the test."""

    def __init__(self, node, folder):
        super().__init__()
        self.node, self.folder, self.said = node, folder, None
        self.start()

    def run(self):
        self.said = rillctl(self.node, "backup", self.folder)

    def end(self):
        self.join()
        assert self.said is not None and "a full backup" in self.said


class ByAgent:
    def __init__(self, node, _):
        self.node = node
        assert self.ask("POST").status == 202

    def ask(self, method):
        return self.node.request(method, "/admin/backup", headers=ADMIN)

    def end(self):
        wait_until(lambda: self.ask("GET").json()["running"] is None,
                   TIMEOUT_S, "the backup ends")
        last = self.ask("GET").json()["last"]
        assert last["error"] is None and not last["isIncrement"], last


@pytest.mark.parametrize("program,way", [("rillctl", ByRillctl),
                                         ("rill-agent", ByAgent)])
def test_nobody_waits_for_a_backups_disk(tmp_path, program, way):
    folder = tmp_path / "copy"
    node = Node(tmp_path / "node", scavenge_hours=0, backup_folder=str(folder))
    fault = Fault(tmp_path, folder)
    with started_with(fault.environment()):
        node.start()
        await_accounts(node)
        try:
            hang_while_it_is_made(node, fault, program, way)
        finally:
            fault.disarm()
            node.stop()


def hang_while_it_is_made(node, fault, program, way):
    with Load(node, size=16000, first=MAX_BATCH) as load:
        pass
    with fault.armed(program, "pwrite", HANG, 3, times=FOR_EVER):
        made = way(node, fault.store)
        wait_until(lambda: fault.hits > 0, 60, "its disk hangs")
        since, checkpoints = time.monotonic(), Checkpoints(node)
        for _ in range(2):
            before = checkpoints.count()
            # A checkpoint follows when so much was logged, and appends pause.
            assert node.append("meanwhile", {"ballast": noise(8_000_000)}).status == 201
            wait_until(lambda before=before: checkpoints.count() > before, 120,
                       "checkpoints go on")
        time.sleep(max(0, since + HANG_SECONDS - time.monotonic()))
    made.end()
    assert restored(node, fault.store, fault.store.with_name("to")) >= load.acknowledged
