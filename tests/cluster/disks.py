"""A node's disk, which can be full, slow or failing, and lose its power.

tests/fault/fault.c records what each change in the data folder destroys, at any
depth.  A power cut undoes some of what was not flushed, by the rules of
tests/crash/power.py: each block is left in some state that it has had since the
last flush of its file, and changes of names are lost from the newest backwards,
as in a file system's journal.
"""

import collections
import contextlib
import mmap
import os
import pathlib
import shutil
import struct
import sys

sys.path.append(os.path.join(os.path.dirname(__file__), "../crash"))
from fault import FLUSH_MS, FOR_EVER, HANG, Fault  # noqa: E402
from power import FLUSH_BEGIN, FLUSH_END, PAGE, SECTOR, read_records  # noqa: E402

# As in fault.c.
CREATE, WRITE, TRUNCATE, RENAME, UNLINK = range(16, 21)
OLD = struct.Struct("=QQ")
IS_FULL = FLUSH_MS + 4

# size: of the file before.  old: the count bytes at offset; zeros may be left out.
Change = collections.namedtuple("Change", "at done offset size count old")
# A change of names; replaced: the inode that a renaming took the place of, or 0.
Step = collections.namedtuple("Step", "at done file replaced paths")


class Unflushed:
    """What the records leave in doubt: changes by inode, and steps."""

    def __init__(self, records, folders):
        """folders: their paths by inode."""
        self.changes, self.steps = collections.defaultdict(list), []
        begun = {}
        for at, r in enumerate(records):
            if r.done in (WRITE, TRUNCATE):
                self.changes[r.file].append(Change(
                    at, r.done, r.number, *OLD.unpack_from(r.bytes), r.bytes[OLD.size:]))
            elif r.done == FLUSH_BEGIN:
                begun[r.number] = at
            elif r.done == FLUSH_END:
                self.flush(r.file, folders.get(r.file), begun.pop(r.number))
            elif r.file:
                self.steps.append(
                    Step(at, r.done, r.file, r.number, r.bytes.decode().split("\0")))

    def flush(self, file, folder, begun):
        self.changes[file] = [c for c in self.changes[file] if c.at > begun]
        safe = max((s.at for s in self.steps if s.at < begun and (
            s.file == file or folder in map(os.path.dirname, s.paths))), default=-1)
        self.steps = [s for s in self.steps if s.at > safe]


def restore(fd, change, first, last):
    """The bytes from first to last, as they were before the change."""
    old = change.old[first - change.offset:last - change.offset]
    os.pwrite(fd, old.ljust(last - first, b"\0"), first)


def undo_whole(fd, changes):
    for change in reversed(changes):
        restore(fd, change, change.offset, change.offset + change.count)
        os.ftruncate(fd, change.size)


def undo_blocks(fd, changes, block, dice):
    versions = collections.defaultdict(list)
    for c in changes:
        for start in range(c.offset // block * block, c.offset + c.count, block):
            versions[start].append(
                (c, max(start, c.offset), min(start + block, c.offset + c.count)))
    size = changes[0].size
    for writes in versions.values():
        kept = dice.randint(0, len(writes))
        for write in reversed(writes[kept:]):
            restore(fd, *write)
        size = max([size, *(last for _, _, last in writes[:kept])])
    os.ftruncate(fd, size)


def undo_changes(path, changes, block, dice):
    fd = os.open(path, os.O_WRONLY)
    try:
        mood = dice.choice(["all", "all", "newest", "blocks"])
        if mood == "all":
            undo_whole(fd, changes)
        elif mood == "newest" or any(c.done == TRUNCATE for c in changes):
            undo_whole(fd, changes[dice.randint(0, len(changes)):])
        else:
            undo_blocks(fd, changes, block, dice)
    finally:
        os.close(fd)


def inode(path):
    try:
        return os.lstat(path).st_ino
    except OSError:
        return None


class Disk(Fault):
    """Of the data folder store; its own files are in folder."""

    def __init__(self, folder, store):
        super().__init__(folder, store)
        os.truncate(self.path, mmap.PAGESIZE)
        with open(self.path, "r+b") as control:
            self.memory = mmap.mmap(control.fileno(), mmap.PAGESIZE)
        self.removed = folder / "fault.removed"
        self.removed.mkdir()

    def environment(self, records=True):
        return {**super().environment(records), "RILL_FAULT_UNDO": str(self.removed)}

    def hung(self):
        """No flush ends within the with statement."""
        return self.armed("", "fdatasync", HANG, 1, times=FOR_EVER)

    def set_full(self, is_full):
        struct.pack_into("=I", self.memory, IS_FULL, is_full)

    def settle(self):
        """All that was written is on the disk.  No program is running."""
        os.truncate(self.record, 0)
        shutil.rmtree(self.removed)
        self.removed.mkdir()

    def lose_power(self, dice):
        """Returns the paths that had unflushed changes.  No program is running."""
        paths = {inode(path): path for path in
                 [*self.removed.iterdir(), self.store, *self.store.rglob("*")]}
        folders = {number: str(path) for number, path in paths.items() if path.is_dir()}
        unflushed = Unflushed(read_records(self.record), folders)
        hit = []
        for file, changes in unflushed.changes.items():
            if changes and file in paths:
                hit.append(paths[file])
                is_table = paths[file].suffix == ".db" or paths[file].parent == self.removed
                undo_changes(paths[file], changes, PAGE if is_table else SECTOR, dice)
        for step in reversed(unflushed.steps[dice.randint(0, len(unflushed.steps)):]):
            self.undo_step(step)
        self.settle()
        return [str(path.relative_to(self.store)) for path in hit
                if path.parent != self.removed]

    def undo_step(self, step):
        """Unless it failed, or its program was killed before it."""
        path = step.paths[-1]
        if step.done == UNLINK:
            self.bring_back(step.file, path)
        elif inode(path) == step.file and step.done == CREATE:
            os.unlink(path)
        elif inode(path) == step.file:
            os.makedirs(os.path.dirname(step.paths[0]), exist_ok=True)
            os.rename(path, step.paths[0])
            self.bring_back(step.replaced, path)

    def bring_back(self, file, path):
        kept = self.removed / str(file)
        if kept.exists():
            pathlib.Path(path).parent.mkdir(parents=True, exist_ok=True)
            with contextlib.suppress(FileExistsError):
                os.link(kept, path)
