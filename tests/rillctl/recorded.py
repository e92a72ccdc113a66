"""A gRPC server that serves records of KurrentDB's $all, with their positions and bytes.

A record is a line of source-all.jsonl.gz, which a real 24.10 gave: stream, revision,
commit, prepare, id, system (type, content-type, created), and metadata and data in
base64.  Log makes such records up.  Of all calls the server knows Streams.Read and
gossip.  The login is admin, with "changeit" or the sample's password.

    with Recorded(records, served=100) as old:    # the first 100
        old.grow(50)                              # 150; grow() serves them all

The fixtures sample_records, sample_server and sample_folder skip their test when the
sample is not there.
"""

import base64
import bisect
import collections
import gzip
import json
import tarfile
import time
import uuid

import pytest

from calls import GOSSIP, STREAMS, pb, stream_name
from event_store import TOMB
from events import basic
from kurrent import NOWHERE, Connection, Kurrent, Refusal
from skips import kurrentdb_sample

SAMPLE_LOGIN = ("admin", "Adm1n-s3cret")
CHUNK = 256 << 20
RECORD_OVERHEAD = 98
LIMITS = ("$maxCount", "$maxAge", "$tb", "$cacheControl")


def load_sample():
    with gzip.open(kurrentdb_sample("source-all.jsonl.gz")) as lines:
        return [json.loads(line) for line in lines]


def unpack_sample(folder):
    """Returns the data folder, which is made inside `folder`."""
    with tarfile.open(kurrentdb_sample("source-db.tar.gz")) as archive:
        archive.extractall(folder)
    return folder / "db"


@pytest.fixture
def sample_records():
    return load_sample()


@pytest.fixture
def sample_server():
    with Recorded(load_sample()) as server:
        yield server


@pytest.fixture
def sample_folder(tmp_path):
    return unpack_sample(tmp_path / "sample")


def data_of(record):
    return base64.b64decode(record["data"])


def position_of(record):
    return record["commit"], record["prepare"]


def encoded(value):
    raw = value if isinstance(value, bytes) else json.dumps(value).encode()
    return base64.b64encode(raw).decode()


class Log(list):
    """Records whose positions are byte offsets; the next one stands at `end`."""

    def __init__(self, end=548):
        super().__init__()
        self.end, self.revisions = end, collections.Counter()

    def add(self, stream, kind="Noted", data=b"", metadata=b"", is_json=None, **members):
        """Data that is not bytes becomes JSON; `members` replace the record's."""
        if is_json is None:
            is_json = not isinstance(data, bytes)
        record = {
            "stream": stream, "revision": self.revisions[stream], "commit": self.end,
            "prepare": self.end, "id": str(uuid.uuid4()), "data": encoded(data),
            "metadata": encoded(metadata), "system": {
                "type": kind, "created": str(time.time_ns() // 100), "content-type":
                    "application/json" if is_json else "application/octet-stream"},
            **members}
        self.append(record)
        self.revisions[stream] = record["revision"] + 1
        self.end += RECORD_OVERHEAD + len(stream) + len(data_of(record))
        return record

    def link(self, stream, target, **more):
        text = f"{target['revision']}@{target['stream']}"
        return self.add(stream, "$>", text.encode(), **more)

    def close_chunk(self):
        self.end += CHUNK - self.end % CHUNK


def is_hidden_from_all(stream):
    return stream == "$epoch-information" or (
        stream.startswith("$persistentsubscription-$all::") and
        stream.endswith(("-checkpoint", "-parked")))


def limits_of(record):
    """What metadata says of the events to keep.  A value of the wrong type voids it."""
    try:
        given = json.loads(data_of(record))
    except ValueError:
        return {}
    if not (isinstance(given, dict) and isinstance(given.get("$acl", {}), dict) and
            all(type(given.get(key, 0)) is int for key in LIMITS)):
        return {}
    return {key: given[key] for key in LIMITS if given.get(key, 0) > 0}


def message_of(record):
    number = uuid.UUID(record["id"]).bytes
    return pb.RecordedEvent(
        id=pb.Uuid(bits=pb.UuidBits(
            high=int.from_bytes(number[:8], "big", signed=True),
            low=int.from_bytes(number[8:], "big", signed=True))),
        stream=stream_name(record["stream"]), number=record["revision"],
        commit=record["commit"], prepare=record["prepare"], data=data_of(record),
        metadata=base64.b64decode(record["metadata"]),
        system_metadata=[pb.Pair(key=key.encode(), value=value.encode())
                         for key, value in record["system"].items()])


class Recorded(Kurrent):
    """Serves the first `served` of `records`, a list that may grow."""

    def __init__(self, records, served=None, **more):
        super().__init__(**more)
        self.handler, self.max_page = GrpcOnly, NOWHERE
        self.records, self.served = records, 0
        self.all, self.streams = [], {}
        self.grow(served)

    def grow(self, count=None):
        """Serve so many records more, or all that the list has by now."""
        with self.lock:
            for record in self.records[self.served:][:count]:
                self.streams.setdefault(record["stream"], []).append(record)
                if not is_hidden_from_all(record["stream"]):
                    self.all.append(record)
                self.served += 1

    def readable(self, name):
        """The records that a read of the stream shows; None: it is not found."""
        records, metadata = self.streams.get(name), self.streams.get("$$" + name)
        limits = {"$maxCount": 1} if name.startswith("$$") else \
            limits_of(metadata[-1]) if metadata else {}
        if not records or TOMB in (limits.get("$tb"), records[-1]["revision"]):
            return None
        first = max(limits.get("$tb", 0),
                    records[-1]["revision"] + 1 - limits.get("$maxCount", TOMB))
        oldest = (time.time() - limits.get("$maxAge", TOMB)) * 10**7
        return [r for r in records
                if r["revision"] >= first and int(r["system"]["created"]) >= oldest]

    def sign_in(self, headers):
        if headers.get("authorization") == basic(*SAMPLE_LOGIN)["Authorization"]:
            return "admin"
        return super().sign_in(headers)

    def call(self, headers, request):
        if headers[":path"] not in (GOSSIP, STREAMS + "Read"):
            raise Refusal(12)
        return super().call(headers, request)

    def response(self, record, resolves):
        parts = {"event": message_of(record)}
        if resolves and record["system"]["type"] == "$>":
            number, _, name = data_of(record).decode(errors="replace").partition("@")
            parts = {"link": parts["event"], "event": next(
                (message_of(r) for r in self.readable(name) or []
                 if str(r["revision"]) == number), None)}
        return pb.ReadResponse(event=pb.ReadEvent(**parts, position=record["commit"]))

    def read_all(self, options):
        given, count = options.all.position, min(options.count, self.max_page)
        start = {"start": (0, 0), "end": (NOWHERE, NOWHERE)}.get(
            options.all.WhichOneof("from"), (given.commit, given.prepare))
        if start[1] > start[0]:
            raise Refusal(2, "Exception was thrown by handler.")
        with self.lock:
            at = bisect.bisect_left(self.all, start, key=position_of)
            found = self.all[max(at - count, 0):at][::-1] if options.is_back else \
                self.all[at:at + count]
        fault = self.faults.pop(0) if self.faults and not options.is_back else None
        for record in found[:len(found) // 2 if fault else None]:
            yield self.response(record, options.resolve_links)
        if fault:
            raise Refusal(fault, "Server Is Too Busy")

    def read_stream(self, options):
        given, name = options.stream, options.stream.stream.name.decode()
        at = TOMB if given.WhichOneof("from") == "end" else given.number
        if name in self.streams and self.streams[name][-1]["revision"] == TOMB:
            raise Refusal(9, "The stream is deleted.", [("exception", "stream-deleted")])
        if (records := self.readable(name)) is None:
            yield pb.ReadResponse(not_found=pb.StreamNotFound(stream=given.stream))
            return
        found = [r for r in reversed(records) if r["revision"] <= at] \
            if options.is_back else [r for r in records if r["revision"] >= at]
        for record in found[:options.count]:
            yield self.response(record, options.resolve_links)


class GrpcOnly(Connection):
    def do_GET(self):  # pylint: disable=invalid-name
        if self.path == "/info":
            super().do_GET()
        else:
            self.answer(404)
