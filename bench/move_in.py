#!/usr/bin/env python3
"""How fast a KurrentDB data folder moves in, and in how much memory.

Writes a folder of each size, with JSON events of 300 bytes and random ids, and moves
it into a new node.  The time includes the check before copying.  Memory is the peak
of rillctl and the agent together, without the store's cache.  For comparison, it
measures BatchAppend on another new node.  First run `make tests/bench/calls`.

usage: move_in.py [--events N,N] [--streams N] [--links] [--keep FOLDER] BUILD
"""

import argparse
import contextlib
import json
import pathlib
import random
import re
import struct
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

import chunks  # noqa: E402
from events import await_accounts  # noqa: E402
from load import EVENT_BYTES, run  # noqa: E402
from node import Node, children  # noqa: E402
from parts.dialogues import IN_FLIGHT  # noqa: E402

SINGLE = chunks.DATA | chunks.FIRST | chunks.LAST | chunks.COMMITTED
HEAD = struct.Struct("<iBBqHqiq")
LENGTH = struct.Struct("<i")
SAMPLE_SECONDS = 0.1


class FastLog(chunks.Log):
    """Appends single events, and remembers only each stream's count."""

    def __init__(self, path):
        super().__init__(path, chunk_size=256 << 20)
        self.counts = {}
        self.ticks = struct.pack("<q", time.time_ns() // 100 + chunks.TICKS_TO_1970)

    def body(self, kind, data, metadata=b""):
        """What follows the event's id in its record."""
        return b"".join([chunks.CORRELATION, self.ticks, chunks.prefixed(kind),
                         LENGTH.pack(len(data)), data, LENGTH.pack(len(metadata)), metadata])

    def append(self, stream, body, flags=SINGLE):
        number = self.counts.get(stream, 0)
        self.counts[stream] = number + 1
        rest = chunks.prefixed(stream) + random.randbytes(16) + body
        length = HEAD.size - LENGTH.size + len(rest)
        at = self.reserve(length + 2 * LENGTH.size)
        self.records += HEAD.pack(length, 0, 1, at, flags, at, 0, number - 1) \
            + rest + LENGTH.pack(length)
        return number, at

    def add_links(self, stream, number, at):
        metadata = b'{"$v":"1:-1:1:4","$c":%d,"$p":%d,"$o":"%s"}' % (at, at, stream)
        link = self.body(b"$>", b"%d@%s" % (number, stream), metadata)
        self.append(b"$ce-load", link)
        self.append(b"$et-loaded", link)
        if number == 0:
            self.append(b"$streams", link)
            self.append(b"$category-load", self.body(b"$@", stream, metadata))


def write_folder(path, count, options):
    log = FastLog(path)
    log.epoch()
    body = log.body(b"loaded", b'{"text":"'.ljust(EVENT_BYTES - 2, b"x") + b'"}')
    for _ in range(count):
        stream = b"load-%d" % (random.random() * options.streams + 1)
        number, at = log.append(stream, body, SINGLE | chunks.JSON)
        if options.links:
            log.add_links(stream, number, at)
    log.flush()
    run("sync", *path.iterdir())


@contextlib.contextmanager
def source_folder(count, options):
    with tempfile.TemporaryDirectory(prefix="rill-bench.") as scratch:
        name = f"{count}-in-{options.streams}" + "-linked" * options.links
        path = pathlib.Path(options.keep or scratch) / name
        if not (path / "writer.chk").exists():
            write_folder(path, count, options)
        yield path


@contextlib.contextmanager
def new_node(options):
    with tempfile.TemporaryDirectory(prefix="rill-bench.") as scratch:
        node = Node(pathlib.Path(scratch) / "node", build=options.build,
                    cache_mb=options.cache_mb)
        try:
            node.start()
            await_accounts(node)
            yield node
        finally:
            node.stop()


def status_of(pid):
    """Resident KiB: private and of files, and shared."""
    try:
        text = pathlib.Path(f"/proc/{pid}/status").read_text()
    except OSError:
        text = ""
    kib = {name: int(n) for name, n in re.findall(r"Rss(\w+):\s*(\d+)", text)}
    return kib.get("Anon", 0) + kib.get("File", 0), kib.get("Shmem", 0)


def kib_beside_cache(pids, cache_mb):
    """Berkeley DB's regions are shared, so they count once."""
    own, shared = zip(*map(status_of, pids))
    return sum(own) + max(max(shared) - cache_mb * 1024, 0)


def move(node, folder, count, cache_mb):
    """Returns the seconds, and the peak memory in MB."""
    agent = node.pid_of("rill-agent")
    pids, peak, begun = [agent, *children(agent)], 0, time.monotonic()
    with subprocess.Popen(
            [node.build / "store/rillctl", "--config", node.data / "run/rill.json",
             "migrate", folder, "--json"],
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as migration:
        while migration.returncode is None:
            peak = max(peak, kib_beside_cache([migration.pid, *pids], cache_mb))
            with contextlib.suppress(subprocess.TimeoutExpired):
                report, errors = migration.communicate(timeout=SAMPLE_SECONDS)
    if migration.returncode != 0 or json.loads(report)["written"] < count:
        sys.exit(f"the move failed:\n{errors}{report}")
    return time.monotonic() - begun, peak * 1024 / 1e6


def batch_append_rate(options):
    with new_node(options) as node:
        result = json.loads(run(options.build / "tests/bench/calls", node.port, "batch", 1,
                                IN_FLIGHT, options.seconds, options.streams, 0))
    return result["events"] / result["seconds"]


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--events", default="1000000,10000000", metavar="N,N",
                        type=lambda text: [int(n) for n in text.split(",")])
    parser.add_argument("--streams", type=int, default=1000)
    parser.add_argument("--links", action="store_true",
                        help="add the standard projections' links, which are not counted")
    parser.add_argument("--keep", metavar="FOLDER", help="keep the folders here for reuse")
    parser.add_argument("--cache-mb", type=int, default=64)
    parser.add_argument("--seconds", type=int, default=10, help="of BatchAppend; 0 skips it")
    parser.add_argument("build", metavar="BUILD", type=lambda p: pathlib.Path(p).resolve())
    options = parser.parse_args()
    if options.seconds and not (options.build / "tests/bench/calls").exists():
        parser.error(f"first run: make -C {options.build} tests/bench/calls")
    return options


def main():
    options, rates = parse_options(), []
    for count in options.events:
        with source_folder(count, options) as folder, new_node(options) as node:
            seconds, peak = move(node, folder, count, options.cache_mb)
        rates.append(count / seconds)
        print(f"{count:,} events: {seconds:.1f} s, {rates[-1]:,.0f}/s, "
              f"{peak:.0f} MB beside the cache", flush=True)
    if len(rates) > 1:
        print(f"an event of the last folder costs {rates[0] / rates[-1]:.2f} times "
              "one of the first")
    if options.seconds:
        rate = batch_append_rate(options)
        print(f"BatchAppend: {rate:,.0f}/s; the last folder moves in at "
              f"{rates[-1] / rate:.2f} times that")


if __name__ == "__main__":
    main()
