"""The load of a business application, with default settings.

Its first million events are appended and read in each round, beside the release.  Then
one store grows to --millions, for the later rates, the size of its files, what it writes
to the disk, and how long it takes to recover.
"""

import pathlib
import statistics
import subprocess
import time
from typing import TYPE_CHECKING

import release_build
import workloads
from load import Missing
from node import BUILD, Node
from parts import calls
from parts.growth import kill_all, restart
from processes import family, written_bytes
from results import BRIEF_WARM_SECONDS, Part, Row, alternately
from targets import Target
from workloads import RELEASE, Filled, span

if TYPE_CHECKING:
    from speed import Bench

READERS = 16
MIN_APPENDS, MIN_ALL, MIN_CATEGORY, MIN_RECENT, MIN_ANY = 3, 3, 3, 1, 0.6  # of the release's
MIN_TENTH, MIN_LATER = 0.7, 0.5  # of the first million's rate
MAX_FILES = 0.5  # of data and metadata
MAX_WRITTEN_BYTES, WRITTEN_MILLIONS = 3000, 20
KILL_SECONDS = (9, 14, 19, 24)  # of appends: different moments between checkpoints
MAX_RECOVERY_MS = 10_000
LOGS = ("log.[0-9]*", "spare-log")


def measure(bench: "Bench", part: Part) -> None:
    bench.stop()
    try:
        compare(bench, part, release_build.find(RELEASE, bench.options.release))
    except Missing as e:
        part.missing[RELEASE] = str(e)
    grow(bench, part)


def compare(bench: "Bench", part: Part, release: pathlib.Path) -> None:
    builds, rows = {"Rill": BUILD, RELEASE: release}, {}
    for name in alternately(builds, bench.options.rounds):
        with workloads.new_node(bench, builds[name]) as node:
            for label, goal, rate in take_turn(node, bench.options.scale, bench.options.seconds):
                row = rows.setdefault((label, goal), Row(f"{label}, against {RELEASE}", "/s"))
                row.add(name, rate)
    for (_, goal), row in rows.items():
        part.aim(part.add(row), RELEASE, goal)


def take_turn(node: Node, scale: float, seconds: float) -> list[tuple[str, float, float]]:
    """Labels, goals and rates.  Recent streams are loaded before other reads evict them."""
    shop, events = workloads.shop(scale), workloads.million(scale)
    recent = events - shop.streams * workloads.STREAM_EVENTS
    orders = 2 * events // workloads.CATEGORY_CYCLE
    return [
        (span(0, events), MIN_APPENDS, workloads.fill(node, shop, 0, events).rate),
        (f"loading one of the last {shop.streams:,} streams", MIN_RECENT,
         load_streams(node, shop.streams, f"{recent}..{events}", seconds)),
        ("loading any stream", MIN_ANY, load_streams(node, shop.streams, f"0..{events}", seconds)),
        ("reading `$all`", MIN_ALL, read_once(node, "all", events)),
        ("reading a category", MIN_CATEGORY, read_once(node, "shop-category", orders))]


def load_streams(node: Node, open_streams: int, events: str, seconds: float) -> float:
    """Streams a second."""
    for length in (BRIEF_WARM_SECONDS, seconds):
        told = calls.make(node.port, "shop-streams", 1, READERS, length, open_streams, events)
    return told["calls"] / told["seconds"]


def read_once(node: Node, mode: str, events: int) -> float:
    """Events a second."""
    calls.make(node.port, mode, 1, 1, 0, 0, 1)  # the first sign-in hashes a password
    told = calls.make(node.port, mode, 1, 1, 0, 0, events)
    if told["events"] != events:
        raise RuntimeError(f"{mode} read {told['events']} of {events} events")
    return told["events_per_second"]


def grow(bench: "Bench", part: Part) -> None:
    shop, step = workloads.shop(bench.options.scale), workloads.million(bench.options.scale)
    with workloads.new_node(bench) as node:
        fills, written = [], [written_bytes(node.process.pid)]
        for start in range(0, bench.options.millions * step, step):
            fills.append(workloads.fill(node, shop, start, start + step))
            written.append(written_bytes(node.process.pid))
            add_step(part, span(start, start + step), fills[-1], (written[-1] - written[-2]) / step)
        node.stop()  # writes what is only in the cache
        stored = file_bytes(node.data / "store")
        recoveries = time_recoveries(node, bench.options.scale, len(fills) * step)
    aim_at_rate(part, fills[:10], step, MIN_TENTH)
    if len(fills) > 10:
        aim_at_rate(part, fills, step, MIN_LATER)
    aim_at_files(part, stored, sum(each.sent_bytes for each in fills), len(fills) * step)
    part.targets.append(Target(
        "serving again after a kill amid appends", recoveries, MAX_RECOVERY_MS, is_limit=True,
        unit=" ms", figures=(f"{statistics.median(recoveries):,.0f} ms", "")))
    counted = min(len(fills), WRITTEN_MILLIONS)
    aim_at_writes(part, written[counted] - written[0], counted * step)


def time_recoveries(node: Node, scale: float, start: int) -> list[float]:
    """Milliseconds.  Each load has streams of its own, and more events than it has time for."""
    shop, step, found = workloads.shop(scale), 3 * workloads.million(scale), []
    node.start()
    node.append("load-1", {})  # which restart() reads
    for seconds in KILL_SECONDS:
        with subprocess.Popen(workloads.command(node, shop, start, start + step),
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
            time.sleep(seconds * scale)
            kill_all(node, family(node.process.pid))
        found.append(1000 * restart(node))
        start += step
    return found


def add_step(part: Part, label: str, filled: Filled, written: float) -> None:
    row = Row(label)
    row.add("events a second", filled.rate)
    row.add("99.9th percentile, ms", filled.p999_ms)
    row.add("slowest, ms", filled.slowest_ms)
    row.add("bytes written for an event", written)
    part.add(row)


def file_bytes(store: pathlib.Path) -> int:
    """The disk space of all files but the logs."""
    return sum(file.lstat().st_blocks * 512 for file in store.rglob("*")
               if not any(map(file.match, LOGS)))


def aim_at_rate(part: Part, fills: list[Filled], step: int, goal: float) -> None:
    """Of the last fill."""
    end = len(fills) * step
    row = Row(f"{span(end - step, end)}, against the first", "/s")
    row.add("last", fills[-1].rate)
    row.add("first", fills[0].rate)
    part.aim(row, "first", goal)


def aim_at_files(part: Part, stored: int, sent: int, events: int) -> None:
    row = Row("files without logs, against data and metadata", " MB", f"{events:,} events")
    row.add("files", stored / 1e6)
    row.add("data and metadata", sent / 1e6)
    part.aim(part.add(row), "data and metadata", MAX_FILES, is_limit=True)


def aim_at_writes(part: Part, written: int, events: int) -> None:
    if written <= 0:
        raise Missing("the kernel counts no writes to the file system of --folder")
    part.targets.append(Target(
        f"written to disk for each of {events:,} events", [written / events], MAX_WRITTEN_BYTES,
        is_limit=True, unit=" B", figures=(f"{written / events:,.0f} B", "")))
