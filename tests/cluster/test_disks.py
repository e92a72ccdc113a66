"""The simulated disk loses what a real one may lose, and nothing else."""

import os
import random
import subprocess
import sys

import pytest

from disks import Disk

TRIES = 150  # with the seeds from 0 on

# Python's own functions call open64() and the like, which the library leaves alone.
PRELUDE = """
import ctypes, os
libc = ctypes.CDLL(None, use_errno=True)
def open_file(path, flags):
    return libc.open(os.path.abspath(path).encode(), flags, 0o600)
def write(path, data, at=0, flush=False, flags=0):
    fd = open_file(path, os.O_WRONLY | os.O_CREAT | flags)
    done = libc.pwrite(fd, data, ctypes.c_size_t(len(data)), ctypes.c_long(at))
    assert done == len(data), os.strerror(ctypes.get_errno())
    if flush:
        os.fdatasync(fd)
    os.close(fd)
def rename(old, new):
    os.rename(os.path.abspath(old), os.path.abspath(new))
def flush_folder(path):
    os.fsync(open_file(path, os.O_RDONLY))
"""


def make_disk(folder):
    (folder / "store/raft").mkdir(parents=True)
    (folder / "store/copy").mkdir()
    return Disk(folder, folder / "store")


def run(disk, script):
    """The library looks after programs whose names begin with "rill"."""
    return subprocess.run(
        ["rill-test", "-IS", "-c", PRELUDE + script], executable=sys.executable, cwd=disk.store,
        env={**os.environ, **disk.environment()}, capture_output=True, text=True, check=False)


def outcomes(folder, script):
    """All that power cuts leave of what the script did: sets of (path, content)."""
    disk = make_disk(folder)
    done = run(disk, script)
    assert done.returncode == 0, done.stderr
    found = set()
    files = {path: (path.stat().st_ino, path.read_bytes())
             for path in [*disk.store.rglob("*"), *disk.removed.iterdir()] if path.is_file()}
    record = disk.record.read_bytes()
    for path, (number, _) in files.items():
        if not (folder / str(number)).exists():
            os.link(path, folder / str(number))
    for seed in range(TRIES):
        disk.lose_power(random.Random(seed))
        left = [path for path in disk.store.rglob("*") if path.is_file()]
        found.add(frozenset((str(p.relative_to(disk.store)), p.read_bytes()) for p in left))
        for path in left:
            path.unlink()
        for path, (number, content) in files.items():
            os.link(folder / str(number), path)
            path.write_bytes(content)
        disk.record.write_bytes(record)
    return found


def states(*each):
    return {frozenset(files.items()) for files in each}


@pytest.mark.parametrize("path", ["streams.db", "raft/1.log", "copy/streams.db"])
def test_only_what_was_not_flushed_may_be_lost(tmp_path, path):
    assert outcomes(tmp_path, f"""
write("{path}", b"safe", flush=True)
write("{path}", b"S and more")
""") == states({path: b"safe"}, {path: b"S and more"})


def test_a_later_sector_may_survive_an_earlier_one(tmp_path):
    found = outcomes(tmp_path, """
write("raft/1.log", bytes(1024), flush=True)
write("raft/1.log", b"x" * 1024)
""")
    assert states({"raft/1.log": bytes(512) + b"x" * 512}) < found


def test_a_file_that_was_never_flushed_may_be_empty_or_gone(tmp_path):
    assert outcomes(tmp_path, 'write("copy/a", b"new")') == states(
        {}, {"copy/a": b""}, {"copy/a": b"new"})


def test_what_was_cut_off_may_be_back(tmp_path):
    assert outcomes(tmp_path, """
write("raft/state", b"older", flush=True)
write("raft/state", b"new", flags=os.O_TRUNC)
""") == states({"raft/state": b"older"}, {"raft/state": b""}, {"raft/state": b"new"})


REPLACING = """
write("streams.db", b"old", flush=True)
write("copy/streams.db", b"new", flush=True)
rename("copy/streams.db", "streams.db")
"""


def test_a_renaming_may_be_undone(tmp_path):
    assert outcomes(tmp_path, REPLACING) == states(
        {"streams.db": b"old", "copy/streams.db": b"new"}, {"streams.db": b"new"})


def test_a_renaming_is_safe_once_its_folder_is_flushed(tmp_path):
    assert outcomes(tmp_path, REPLACING + 'flush_folder(".")') == states({"streams.db": b"new"})


def test_a_removed_file_may_be_back(tmp_path):
    assert outcomes(tmp_path, """
write("raft/1.log", b"old", flush=True)
os.unlink(os.path.abspath("raft/1.log"))
""") == states({}, {"raft/1.log": b"old"})


def test_on_a_full_disk_a_file_can_be_overwritten_but_not_grow(tmp_path):
    disk = make_disk(tmp_path)
    (disk.store / "a").write_bytes(b"old")
    disk.set_full(True)
    assert "No space left" in run(disk, 'write("a", b"new"); write("a", b"more", 3)').stderr
    assert (disk.store / "a").read_bytes() == b"new"
