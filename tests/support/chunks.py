"""Writes data folders as KurrentDB does.

    with Folder(path) as folder:
        folder.append("order-1", Event("Placed", {"sum": 5}), Event("Paid"))
        folder.delete("order-2")
    folder.events  # what its $all shows

A folder can be written to again after the block; flush() then saves it.  Files
change in the order that a running server keeps, so they can be read meanwhile.
"""

import collections
import contextlib
import dataclasses
import fcntl
import hashlib
import json
import pathlib
import struct
import time
import uuid
from collections.abc import Iterator
from typing import BinaryIO

DATA, FIRST, LAST, TOMBSTONE, COMMITTED = 1, 2, 4, 8, 0x20
JSON, REDACTED, PROPERTIES = 0x100, 0x200, 0x400

HEADER = FOOTER = 128
TICKS_TO_1970 = 621355968000000000
DELETED = 2**63 - 1
ANY = -2
CORRELATION = b"\x11" * 16

Recorded = collections.namedtuple(
    "Recorded", "commit prepare number created is_json id stream type data metadata")


def as_bytes(value):
    return value if isinstance(value, bytes) else json.dumps(value).encode()


@dataclasses.dataclass
class Event:
    """data and metadata are bytes, or values to be stored as JSON."""
    type: str = "Happened"
    data: object = dataclasses.field(default_factory=dict)
    metadata: object = b""
    flags: int = 0
    id: uuid.UUID = dataclasses.field(default_factory=uuid.uuid4)
    created: int = dataclasses.field(default_factory=lambda: time.time_ns() // 100)

    def __post_init__(self):
        if not isinstance(self.data, bytes):
            self.flags |= JSON
        self.data, self.metadata = as_bytes(self.data), as_bytes(self.metadata)


def link(target):
    """A link to a Recorded, as the standard projections write it."""
    return Event("$>", f"{target.number}@{target.stream}".encode(),
                 {"$v": "1:-1:1:4", "$c": target.commit, "$p": target.prepare,
                  "$o": target.stream, "$causedBy": str(target.id)})


def prefixed(data):
    """With its length in front, as LEB128."""
    n, prefix = len(data), b""
    while n >= 0x80:
        prefix += bytes([n & 0x7f | 0x80])
        n >>= 7
    return prefix + bytes([n]) + data


def framed(record):
    length = struct.pack("<i", len(record))
    return length + record + length


def overwrite(path: pathlib.Path) -> BinaryIO:
    """Open a file for writing, without emptying it."""
    path.touch()
    return open(path, "r+b")


@dataclasses.dataclass
class Transaction:
    stream: str
    position: int = None
    prepares: list = dataclasses.field(default_factory=list)


class Log:
    """Chunk files and checkpoints.  Formats may be changed between writes."""

    def __init__(self, path, chunk_size=1 << 20, chunk_version=4, wide_map=True):
        self.path = pathlib.Path(path)
        self.path.mkdir(parents=True, exist_ok=True)
        self.chunk_size = chunk_size
        self.chunk_version = chunk_version
        self.wide_map = wide_map
        self.chunk = 0  # the number of the open one
        self.records = bytearray()  # in it

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.flush()

    @property
    def position(self):
        return self.chunk * self.chunk_size + len(self.records)

    def file(self, number, version=0):
        return self.path / f"chunk-{number:06}.{version:06}"

    def checkpoint(self, name, position):
        with overwrite(self.path / f"{name}.chk") as file:
            file.write(struct.pack("<q", position))
            file.truncate()

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Save the folder, and hold the lock of a running server."""
        self.flush()
        with open(self.path / "writer.chk", "rb") as file:
            fcntl.flock(file, fcntl.LOCK_SH)
            yield

    def reserve(self, size):
        """The position of the next record, which has this size when framed."""
        assert size <= self.chunk_size
        if len(self.records) + size > self.chunk_size:
            self.complete_chunk()
        return self.position

    def add(self, encode):
        """Add the record encode(position), and return the position."""
        position = self.reserve(len(encode(0)) + 8)
        self.records += framed(encode(position))
        return position

    def epoch(self, data=b'{"leaderInstanceId":""}'):
        return self.add(lambda position: struct.pack(
            "<BBqqBBqi", 2, 0, position, TICKS_TO_1970, 1, 2, 0, len(data)) + data)

    def header(self, first, last, scavenged):
        version = self.chunk_version
        return struct.pack(
            "<BBiiii16sB", 2, min(version, 3), self.chunk_size, first, last, scavenged,
            uuid.uuid4().bytes, version if version >= 4 else 0).ljust(HEADER, b"\0")

    def padding(self, size):
        return -(HEADER + size + FOOTER) % 4096 if self.chunk_version >= 3 else 0

    def write_completed(self, path, header, records, logical_size, entries=b""):
        footer = struct.pack("<Biqi" if self.wide_map else "<Biii",
                             3 if self.wide_map else 1,
                             len(records), logical_size, len(entries))
        padding = bytes(self.padding(len(records) + len(entries)))
        md5 = hashlib.md5()
        with overwrite(path) as file:
            for part in header, records, entries, padding, footer.ljust(FOOTER - 16, b"\0"):
                md5.update(part)
                file.write(part)
            file.write(md5.digest())
            file.truncate()

    def complete_chunk(self):
        self.write_completed(self.file(self.chunk), self.header(self.chunk, self.chunk, 0),
                             self.records, len(self.records))
        self.chunk += 1
        self.records = bytearray()

    def flush(self):
        """Leave the folder as a clean stop does."""
        with overwrite(self.file(self.chunk)) as file:
            file.write(self.header(self.chunk, self.chunk, 0))
            file.write(self.records)
            file.truncate()
            file.truncate(HEADER + self.chunk_size + self.padding(self.chunk_size) + FOOTER)
        for name, position in (("writer", self.position), ("chaser", self.position),
                               ("epoch", -1), ("truncate", -1)):
            self.checkpoint(name, position)

    def scavenge(self, first, last, drop=()):
        """Merge completed chunks, without the records at the positions in drop."""
        old = [path for number in range(first, last + 1)
               for path in self.path.glob(f"chunk-{number:06}.*")]
        records, entries, end = bytearray(), bytearray(), 0
        for path in old:
            for position, record in records_of(path):
                if position not in drop:
                    local = position - first * self.chunk_size
                    entries += struct.pack("<iq" if self.wide_map else "<ii",
                                           len(records), local)
                    records += record
                    end = local + len(record)
        draft = self.path / f"{uuid.uuid4()}.scavenge.tmp"
        self.write_completed(draft, self.header(first, last, 1), records, end, entries)
        return self.switch_in(draft, old)

    def switch_in(self, draft: pathlib.Path, old: list[pathlib.Path]) -> pathlib.Path:
        """Make a file the next version of the first chunk, and then delete the old ones."""
        new = draft.rename(old[0].with_suffix(f".{int(old[0].suffix[1:]) + 1:06}"))
        for path in old:
            path.unlink()
        return new

    def file_at(self, position: int) -> pathlib.Path:
        last = self.file(position // self.chunk_size, 999999)
        return max(path for path in self.path.glob("chunk-*") if path <= last)

    def truncate(self, position: int) -> None:
        """Reopen the log at a record of a chunk that is not scavenged."""
        self.flush()
        self.checkpoint("truncate", position)
        self.chunk, length = divmod(position, self.chunk_size)
        for path in sorted(self.path.glob("chunk-*"), reverse=True):
            if path > self.file(self.chunk):
                path.unlink()
        self.records = bytearray(self.file(self.chunk).read_bytes()[HEADER:HEADER + length])
        self.flush()


def records_of(path):
    """(position, framed record) of a completed chunk."""
    data = path.read_bytes()
    at, end = HEADER, HEADER + struct.unpack_from("<i", data, len(data) - FOOTER + 1)[0]
    while at < end:
        length, position = struct.unpack_from("<i2xq", data, at)
        yield position, data[at:at + length + 8]
        at += length + 8


class Folder(Log):
    """A log of events.  record_version 0 is what Event Store 3 wrote."""

    def __init__(self, path, record_version=1, **formats):
        super().__init__(path, **formats)
        self.record_version = record_version
        self.events = []
        self.next_number = collections.Counter()  # by stream; may be set
        self.epoch()

    def number(self, n):
        return struct.pack("<q" if self.record_version else "<i", n)

    def prepare(self, transaction, flags, event=None, previous=ANY):
        """Add one record to a transaction, and return its position."""
        index = len(transaction.prepares) if event else -1
        e = event or Event("", b"")
        rest = b"".join([
            self.number(previous), prefixed(transaction.stream.encode()), e.id.bytes_le,
            CORRELATION, struct.pack("<q", e.created + TICKS_TO_1970),
            prefixed(e.type.encode()), struct.pack("<i", len(e.data)), e.data,
            struct.pack("<i", len(e.metadata)), e.metadata])
        position = self.add(lambda at: struct.pack(
            "<BBqHqi", 0, self.record_version, at, flags | e.flags,
            transaction.position or at, index) + rest)
        transaction.position = transaction.position or position
        if event:
            transaction.prepares.append((position, event))
        return position

    def show(self, stream, event, commit, prepare):
        self.events.append(Recorded(
            commit, prepare, self.next_number[stream], event.created,
            bool(event.flags & JSON), event.id, stream, event.type, event.data,
            event.metadata))
        self.next_number[stream] += 1
        return self.events[-1]

    def append(self, stream, *events):
        """Returns a Recorded for each event.  Without any, it is an empty write."""
        if not events:
            self.prepare(Transaction(stream), FIRST | LAST | COMMITTED,
                         previous=self.next_number[stream] - 1)
        return self.append_to_several([(stream, event) for event in events])

    def append_to_several(self, pairs):
        """One append of (stream, event) pairs."""
        transaction, shown = Transaction(""), []
        for i, (stream, event) in enumerate(pairs):
            transaction.stream = stream
            flags = DATA | COMMITTED | FIRST * (i == 0) | LAST * (i == len(pairs) - 1)
            at = self.prepare(transaction, flags, event, self.next_number[stream] - 1)
            shown.append(self.show(stream, event, at, at))
        return shown

    def set_metadata(self, stream, metadata):
        return self.append("$$" + stream, Event("$metadata", metadata))[0]

    def delete(self, stream):
        """Write a tombstone."""
        event = Event("$streamDeleted", b"")
        at = self.prepare(Transaction(stream), TOMBSTONE | FIRST | LAST | COMMITTED, event,
                          DELETED - 1 if self.record_version else 2**31 - 2)
        self.next_number[stream] = DELETED
        return self.show(stream, event, at, at)

    def begin(self, stream):
        """Start an explicit transaction, for write() and commit()."""
        transaction = Transaction(stream)
        self.prepare(transaction, FIRST)
        return transaction

    def write(self, transaction, *events):
        for event in events:
            self.prepare(transaction, DATA, event)

    def commit(self, transaction, with_end=True):
        if with_end:
            self.prepare(transaction, LAST)
        first = self.number(self.next_number[transaction.stream])
        commit = self.add(
            lambda at: struct.pack("<BBqq", 1, self.record_version, at, transaction.position)
            + first + struct.pack("<q16sq", at, CORRELATION, TICKS_TO_1970))
        return [self.show(transaction.stream, event, commit, at)
                for at, event in transaction.prepares]

    def scavenge(self, first, last, drop=()):
        self.events = [e for e in self.events
                       if e.prepare not in drop and e.commit not in drop]
        return super().scavenge(first, last, drop)

    def redact(self, event: Recorded) -> None:
        """Blank an event's data in a completed chunk, which keeps its header."""
        old = self.file_at(event.prepare)
        record = dict(records_of(old))[event.prepare]
        blank = bytearray(record)
        struct.pack_into("<H", blank, 14, struct.unpack_from("<H", record, 14)[0] | REDACTED)
        end = len(record) - 8 - len(event.metadata)
        blank[end - len(event.data):end] = b"\xff" * len(event.data)
        content = old.read_bytes()[:-16].replace(record, blank)
        draft = self.path / "redacted.tmp"
        draft.write_bytes(content + hashlib.md5(content).digest())
        self.switch_in(draft, [old])
        self.events[self.events.index(event)] = event._replace(data=b"")

    def truncate(self, position: int) -> None:
        while self.events and self.events[-1].commit >= position:
            event = self.events.pop()
            self.next_number[event.stream] = event.number
        super().truncate(position)


class Volume(Folder):
    """A node's folder with real epochs.  Equal histories give equal positions."""

    def __init__(self, path, **formats):
        self.epochs = []
        super().__init__(path, **formats)

    def epoch(self):
        number = len(self.epochs)
        name = uuid.uuid5(uuid.NAMESPACE_OID, str(number))
        data = json.dumps({"epochNumber": number, "epochId": str(name)}).encode()
        self.epochs.append(self.add(lambda position: struct.pack(
            "<BBqqBBqi", 2, 0, position, TICKS_TO_1970, 1, 2, 0, len(data)) + data))

    def flush(self):
        super().flush()
        self.checkpoint("epoch", self.epochs[-1])

    def live(self, history):
        """Each letter is an event of the stream "log", and "|" an election."""
        with self:
            for letter in history:
                if letter == "|":
                    self.epoch()
                else:
                    self.append("log", Event(data=letter))
        return self
