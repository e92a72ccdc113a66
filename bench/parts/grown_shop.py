"""A shop that has grown: its later rates, its files, its recovery, and a scavenge.

One store grows to --millions, once for all of these parts.  Those that change it have a copy.
"""

import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import subprocess
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING

import workloads
from contenders import PlainNode
from events import await_accounts
from load import Missing, run
from meter import Meter
from node import BUILD, Node
from parts import calls
from parts.growth import kill_all, restart
from processes import family, written_bytes
from results import Part, Row, alternately
from targets import Target
from workloads import RELEASE, Filled, span

if TYPE_CHECKING:
    from speed import Bench

MIN_TENTH, MIN_LATER = 0.7, 0.5  # of the first million's rate
WIDE_STREAMS, WIDE_MILLIONS, MIN_WIDE = 500_000, 5, 0.65
MAX_FILES = 0.6  # of data and metadata
MAX_WRITTEN_BYTES, WRITTEN_MILLIONS = 3000, 20
KILL_SECONDS = (9, 14, 19, 24)  # of appends: different moments between checkpoints
MAX_RECOVERY_MS = 10_000
DELETERS, FIRST_DELETED = 32, 3  # streams whose numbers end in that digit are payments
MIN_SCAVENGE = 3  # times the release's rate
ENDLESS_MILLIONS = 100  # of appends that are ended early
LOGS = ("log.[0-9]*", "spare-log")


@dataclasses.dataclass(frozen=True)
class Grown:
    data: pathlib.Path  # its node has stopped
    events: int
    fills: list[Filled]  # one for each million
    written: list[int]  # bytes, likewise


@functools.cache
def grow(bench: "Bench") -> Grown:
    bench.stop()
    shop, step = workloads.shop(bench.options.scale), workloads.million(bench.options.scale)
    events, fills, written = bench.options.millions * step, [], []
    with serving(PlainNode(bench.new_folder() / "node")) as node:
        for start in range(0, events, step):
            before = written_bytes(node.process.pid)
            fills.append(workloads.fill(node, shop, start, start + step))
            written.append(written_bytes(node.process.pid) - before)
    return Grown(node.data, events, fills, written)


@contextlib.contextmanager
def serving(node: Node) -> Iterator[Node]:
    try:
        node.start()
        await_accounts(node)
        os.sync()
        yield node
    finally:
        node.stop()  # writes what is only in the cache


@contextlib.contextmanager
def copy_of(bench: "Bench", grown: Grown, build: pathlib.Path = BUILD) -> Iterator[Node]:
    folder = bench.new_folder()
    (folder / "node").mkdir()
    try:
        run("cp", "-a", grown.data / "store", folder / "node")
        with serving(PlainNode(folder / "node", build=build)) as node:
            yield node
    finally:
        bench.remove(folder)


def measure_growth(bench: "Bench", part: Part) -> None:
    grown, step = grow(bench), workloads.million(bench.options.scale)
    for n, (filled, written) in enumerate(zip(grown.fills, grown.written)):
        row = step_row(span(n * step, (n + 1) * step), filled)
        row.add("bytes written for an event", written / step)
        part.add(row)
    for millions, goal in {len(grown.fills): MIN_LATER, min(len(grown.fills), 10): MIN_TENTH}.items():
        aim_at_rate(part, f"{span((millions - 1) * step, millions * step)}, against the first",
                    grown.fills[millions - 1], grown.fills[0], goal)
    aim_at_files(part, grown)
    counted = grown.written[:WRITTEN_MILLIONS]
    aim_at_writes(part, sum(counted), len(counted) * step)


def measure_wide(bench: "Bench", part: Part) -> None:
    """With so many open streams that their rows outgrow the cache."""
    bench.stop()
    scale, step = bench.options.scale, workloads.million(bench.options.scale)
    wide = workloads.shop(scale * WIDE_STREAMS / workloads.OPEN_STREAMS)
    with workloads.new_node(bench) as node:
        first = workloads.fill(node, workloads.shop(scale), 0, step)
    with workloads.new_node(bench) as node:
        for start in range(0, WIDE_MILLIONS * step, step):
            last = workloads.fill(node, wide, start, start + step)
            part.add(step_row(span(start, start + step), last))
    aim_at_rate(part, f"{span(start, start + step)} with {wide.streams:,} open streams, "
                "against the shop's first", last, first, MIN_WIDE)


def step_row(label: str, filled: Filled) -> Row:
    row = Row(label)
    row.add("events a second", filled.rate, cost=filled.cost)
    row.add("99.9th percentile, ms", filled.p999_ms)
    row.add("slowest, ms", filled.slowest_ms)
    return row


def aim_at_rate(part: Part, label: str, last: Filled, first: Filled, goal: float) -> None:
    row = Row(label, "/s")
    row.add("last", last.rate, cost=last.cost)
    row.add("first", first.rate, cost=first.cost)
    part.aim(row, "first", goal)


def file_bytes(store: pathlib.Path) -> int:
    """The disk space of all files but the logs."""
    return sum(file.lstat().st_blocks * 512 for file in store.rglob("*")
               if not any(map(file.match, LOGS)))


def aim_at_files(part: Part, grown: Grown) -> None:
    row = Row("files without logs, against data and metadata", " MB", f"{grown.events:,} events")
    row.add("files", file_bytes(grown.data / "store") / 1e6)
    row.add("data and metadata", sum(each.sent_bytes for each in grown.fills) / 1e6)
    part.aim(part.add(row), "data and metadata", MAX_FILES, is_limit=True)


def aim_at_writes(part: Part, written: int, events: int) -> None:
    if written <= 0:
        raise Missing("the kernel counts no writes to the file system of --folder")
    part.targets.append(Target(
        f"written to disk for each of {events:,} events", [written / events], MAX_WRITTEN_BYTES,
        is_limit=True, unit=" B", figures=(f"{written / events:,.0f} B", "")))


def measure_recovery(bench: "Bench", part: Part) -> None:
    """Each load has streams of its own, and more events than it has time for."""
    grown, scale = grow(bench), bench.options.scale
    shop, step = workloads.shop(scale), ENDLESS_MILLIONS * workloads.million(scale)
    row = Row("serving again after a kill amid appends", " ms")
    with copy_of(bench, grown) as node:
        node.append("load-1", {})  # which restart() reads
        for n, seconds in enumerate(KILL_SECONDS):
            start = grown.events + n * step
            with subprocess.Popen(workloads.command(node, shop, start, start + step),
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
                time.sleep(seconds * scale)
                kill_all(node, family(node.process.pid))
            row.add("Rill", 1000 * restart(node))
    part.add(row)
    part.targets.append(Target(row.label, row.samples["Rill"], MAX_RECOVERY_MS, is_limit=True,
                               unit=row.unit, figures=(f"{row.median('Rill'):,.0f} ms", "")))


def measure_scavenge(bench: "Bench", part: Part) -> None:
    """Of a tenth of the streams, while a client appends as fast as it can."""
    builds, grown = bench.builds(RELEASE, part), grow(bench)
    removed = Row(f"removing a tenth of {grown.events:,} events amid appends, against {RELEASE}", "/s")
    rates, slowest = Row("appends meanwhile", "/s"), Row("the slowest of them", " ms")
    for name in alternately(builds, bench.options.rounds):
        with copy_of(bench, grown, builds[name]) as node:
            events = delete_a_tenth(node, grown)
            shop = workloads.shop(bench.options.scale)
            with workloads.appending(node, shop, grown.events, ENDLESS_MILLIONS * 10**6) as finish:
                removed.add(name, events / time_scavenge(node, events))
                filled = finish()
        rates.add(name, filled.rate)
        slowest.add(name, filled.slowest_ms)
    part.aim(part.add(removed), RELEASE, MIN_SCAVENGE)
    part.add(rates)
    part.add(slowest)


def measure_idle_scavenge(bench: "Bench", part: Part) -> None:
    builds, grown = bench.builds(RELEASE, part), grow(bench)
    row = Row(f"removing a tenth of {grown.events:,} events at an idle node, against {RELEASE}", "/s")
    for name in alternately(builds, bench.options.rounds):
        with copy_of(bench, grown, builds[name]) as node:
            events, meter = delete_a_tenth(node, grown), Meter(node.process.pid)
            row.add(name, events / time_scavenge(node, events), cost=meter.cost(events))
    part.aim(part.add(row), RELEASE, MIN_SCAVENGE)


def delete_a_tenth(node: Node, grown: Grown) -> int:
    """Returns the number of their events."""
    streams = grown.events // workloads.STREAM_EVENTS
    told = calls.make(node.port, "shop-delete", 1, min(DELETERS, streams // 10), 0, 0,
                      f"{FIRST_DELETED}..{streams}")
    return told["calls"] * workloads.STREAM_EVENTS


def time_scavenge(node: Node, events: int) -> float:
    """Seconds.  It must remove those events, but may keep the last one of each stream."""
    began = time.monotonic()
    report = json.loads(run(node.build / "store/rillctl", "--config", node.data / "run/rill.json",
                            "scavenge", "--json"))
    seconds = time.monotonic() - began
    if report["events"] < events - events // workloads.STREAM_EVENTS:
        raise RuntimeError(f"the scavenge removed {report['events']:,} of {events:,} events")
    return seconds
