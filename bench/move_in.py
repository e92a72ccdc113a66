"""How fast a KurrentDB data folder moves in, and with how much disk and memory.

Writes a folder of each size, and times `rill --db FOLDER` until it serves.  The events
are the shop's, about 1 KB each in the folder; first run `make tests/bench/shop_log`.
With --streams they are JSON events of 300 bytes, to random ones of so many streams.
Disk and memory are the peaks of all processes together, the store's cache included.
"""

import argparse
import contextlib
import dataclasses
import json
import pathlib
import random
import re
import resource
import shutil
import struct
import subprocess
import sys
import tempfile
import time

import chunks
from load import EVENT_BYTES, run
from node import children, free_port

SINGLE = chunks.DATA | chunks.FIRST | chunks.LAST | chunks.COMMITTED
HEAD = struct.Struct("<iBBqHqiq")
LENGTH = struct.Struct("<i")
CHUNK_BYTES = 256 << 20
SAMPLE_SECONDS = 0.2


class FastLog(chunks.Log):
    """Appends single events, and remembers only each stream's count."""

    def __init__(self, path):
        super().__init__(path, chunk_size=CHUNK_BYTES)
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


def write_shop_folder(path: pathlib.Path, count: int, build: pathlib.Path) -> None:
    log, written = FastLog(path), 0
    log.epoch()
    while True:
        room = log.chunk_size - len(log.records)
        part = subprocess.run(
            [build / "tests/bench/shop_log", *map(str, (written, count, log.position, room))],
            capture_output=True, check=True)
        log.records += part.stdout
        if (written := int(part.stderr)) == count:
            break
        log.complete_chunk()
    log.flush()
    run("sync", *path.iterdir())


@contextlib.contextmanager
def source_folder(count, options):
    with tempfile.TemporaryDirectory(prefix="rill-bench.") as scratch:
        name = f"{count}-in-{options.streams or 'shop'}" + "-linked" * options.links
        path = pathlib.Path(options.keep or scratch).resolve() / name
        if (path / "writer.chk").exists():
            shutil.rmtree(path / "rill", ignore_errors=True)
        elif options.streams:
            write_folder(path, count, options)
        else:
            write_shop_folder(path, count, options.build)
        yield path


def status_of(pid):
    """Resident KiB: private and of files, and shared."""
    try:
        text = pathlib.Path(f"/proc/{pid}/status").read_text()
    except OSError:
        text = ""
    kib = {name: int(n) for name, n in re.findall(r"Rss(\w+):\s*(\d+)", text)}
    return kib.get("Anon", 0) + kib.get("File", 0), kib.get("Shmem", 0)


def family_of(pid: int) -> list[int]:
    with contextlib.suppress(OSError):
        return [pid] + [each for child in children(pid) for each in family_of(child)]
    return [pid]


def memory_bytes(pids: list[int]) -> int:
    """Berkeley DB's regions are shared, so they count once."""
    own, shared = zip(*map(status_of, pids))
    return (sum(own) + max(shared)) * 1024


def disk_bytes(folder: pathlib.Path, pids: list[int]) -> int:
    """With the temporary files that these processes have open there."""
    total = 0
    with contextlib.suppress(OSError):
        for path in folder.rglob("*"):
            total += path.lstat().st_blocks * 512
        for pid in pids:
            for link in pathlib.Path(f"/proc/{pid}/fd").iterdir():
                if link.readlink().is_relative_to(folder) and link.stat().st_nlink == 0:
                    total += link.stat().st_blocks * 512
    return total


def children_cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


@dataclasses.dataclass
class Move:
    """One or two runs of `rill` on a folder."""

    build: pathlib.Path
    folder: pathlib.Path
    events: int = 0
    peak_disk_bytes: int = 0
    peak_memory_bytes: int = 0

    def run(self, *arguments: object) -> float:
        """The seconds until it serves, or has ended."""
        begun = time.monotonic()
        with tempfile.NamedTemporaryFile() as output, subprocess.Popen(
                [self.build / "launcher/rill", *map(str, arguments)],
                stdout=output, stderr=output) as rill:
            read_output = pathlib.Path(output.name).read_text
            try:
                while rill.poll() is None and "rill: serving" not in read_output():
                    self.sample(family_of(rill.pid))
                    time.sleep(SAMPLE_SECONDS)
                if rill.returncode:
                    sys.exit(f"the move failed:\n{read_output()}")
                self.events += sum(map(int, re.findall(r"(\d+) events? written", read_output())))
                return time.monotonic() - begun
            finally:
                rill.terminate()

    def sample(self, pids: list[int]) -> None:
        self.peak_disk_bytes = max(self.peak_disk_bytes, disk_bytes(self.folder / "rill", pids))
        self.peak_memory_bytes = max(self.peak_memory_bytes, memory_bytes(pids))


def measure(folder: pathlib.Path, count: int, options: argparse.Namespace) -> dict[str, float]:
    folder_bytes, cpu, move = disk_bytes(folder, []), children_cpu_seconds(), Move(options.build, folder)
    ahead = move.run("--move-ahead", folder) if options.ahead else 0
    switch = move.run("--db", folder, "--insecure", "--port", free_port())
    if move.events != count:
        sys.exit(f"the move has written {move.events} of {count} events")
    end = int.from_bytes((folder / "writer.chk").read_bytes(), "little")
    return {"events": count, "seconds": ahead + switch, "switch_seconds": switch,
            "open_chunk_bytes": end % CHUNK_BYTES, "cpu_seconds": children_cpu_seconds() - cpu,
            "folder_bytes": folder_bytes, "peak_disk_bytes": move.peak_disk_bytes,
            "peak_memory_bytes": move.peak_memory_bytes}


def describe(result: dict[str, float]) -> str:
    count = result["events"]
    return (f"{count:,} events: {result['seconds']:.1f} s, {count / result['seconds']:,.0f}/s, "
            f"{result['cpu_seconds'] / count * 1e6:.1f} µs of processor time each; "
            f"clients wait {result['switch_seconds']:.1f} s; "
            f"disk {result['peak_disk_bytes'] / result['folder_bytes']:.2f} times the folder's "
            f"{result['folder_bytes'] / 1e6:,.0f} MB; "
            f"memory {result['peak_memory_bytes'] / 1e6:,.0f} MB")


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--events", default="1000000,10000000", metavar="N,N",
                        type=lambda text: [int(n) for n in text.split(",")])
    parser.add_argument("--streams", type=int, help="small events instead of the shop's")
    parser.add_argument("--links", action="store_true",
                        help="add the standard projections' links, which are not counted")
    parser.add_argument("--ahead", action="store_true", help="first run `rill --move-ahead`")
    parser.add_argument("--keep", metavar="FOLDER", help="keep the folders here for reuse")
    parser.add_argument("--json", action="store_true", help="print a line of JSON for each size")
    parser.add_argument("build", metavar="BUILD", type=lambda p: pathlib.Path(p).resolve())
    options = parser.parse_args()
    if options.links and not options.streams:
        parser.error("--links needs --streams")
    if not options.streams and not (options.build / "tests/bench/shop_log").exists():
        parser.error(f"first run: make -C {options.build} tests/bench/shop_log")
    return options


def main():
    options, costs = parse_options(), []
    for count in options.events:
        with source_folder(count, options) as folder:
            result = measure(folder, count, options)
        costs.append(result["seconds"] / count)
        print(json.dumps(result) if options.json else describe(result), flush=True)
    if len(costs) > 1 and not options.json:
        print(f"an event of the last folder costs {costs[-1] / costs[0]:.2f} times "
              "one of the first")
