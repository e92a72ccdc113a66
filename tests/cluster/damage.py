"""Flipped bits, torn writes and old snapshots in the data folder of a node that is down.

The formats are those of cluster-agent/raft/log_record.h and term_and_vote.c.
"""

import shutil
import struct
import subprocess
from pathlib import Path
from typing import NamedTuple

MARK, OVERHEAD = 0xb7, 64
HEAD = struct.Struct(">B4xIIQ")  # mark, offset, length, index
SLOT_SIZE, STATE_SIZE = 4096, 46
ID = slice(12, 20)


class Extent(NamedTuple):
    path: Path
    offset: int
    size: int

    def read(self) -> bytes:
        with open(self.path, "rb") as file:
            file.seek(self.offset)
            return file.read(self.size)

    def write(self, data: bytes) -> None:
        with open(self.path, "r+b") as file:
            file.seek(self.offset)
            file.write(data)

    def flip(self, bit: int) -> None:
        """A negative bit counts from the end."""
        data = bytearray(self.read())
        data[bit // 8] ^= 1 << bit % 8
        self.write(data)


def log_records(store: Path) -> list[Extent]:
    """Oldest first; of each segment, those before the first that is cut short."""
    found = []
    for path in sorted(store.glob("raft/*.log")):
        data, at = path.read_bytes(), 0
        while at + OVERHEAD <= len(data):
            mark, offset, length, _ = HEAD.unpack_from(data, at)
            if (mark, offset) != (MARK, at) or at + OVERHEAD + length > len(data):
                break
            found.append(Extent(path, at, OVERHEAD + length))
            at += OVERHEAD + length
    return found


def add_torn_record(store: Path) -> None:
    """The first bytes of one more entry."""
    last = log_records(store)[-1]
    end, index = last.offset + last.size, HEAD.unpack_from(last.read())[-1]
    Extent(last.path, end, HEAD.size).write(HEAD.pack(MARK, end, 1000, index + 1))


def vote_slots(store: Path) -> list[Extent]:
    return [Extent(store / "raft/state", at, STATE_SIZE) for at in (0, SLOT_SIZE)]


def node_id(store: Path) -> bytes:
    return vote_slots(store)[0].read()[ID]


def take_snapshot(store: Path, snapshot: Path) -> None:
    shutil.rmtree(snapshot, ignore_errors=True)
    subprocess.run(["cp", "--archive", "--sparse=always", store, snapshot], check=True)


def swap_with_snapshot(store: Path, snapshot: Path) -> None:
    newer = store.rename(store.with_suffix(".newer"))
    snapshot.rename(store)
    newer.rename(snapshot)
