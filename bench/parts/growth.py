"""Whether appends and pages cost more with more events.  What is measured of
a large store is measured of a small one in turn, so that both have the same
machine.  The one whose turn it is not is stopped, with its background work."""

import contextlib
import os
import pathlib
import shutil
import signal
import statistics
import time

from events import await_accounts
from load import ANEW, append_arguments, append_rate, fill, pass_first_log, \
    read_rate, wrk_load
from node import Node, wait_until
from processes import family, processor_seconds, signal_all
from results import Row
from targets import Target

CLIENTS = 64
SMALLEST = 4  # 10^4 events
STREAM_EVENTS = 100
FEW_STREAMS = 1000  # of a large store, whose others are quiet
SMALL = 10 ** SMALLEST // STREAM_EVENTS, STREAM_EVENTS  # streams, events of each
STEP_STREAMS = 1000  # that a kept store grows by
PAGE = 20
MOST = 1.3
MOST_PAGE_OF_ALL = 1.5  # of any stream, where most are not in the cache
RESTART_SECONDS = 1
KILL_SECONDS = (2, 3, 4, 5, 6)  # of appends before: checkpoints are seconds apart
END_SECONDS = 120
SETTLE_SECONDS = 6
BYTES_AN_EVENT = 1500  # on the disk for a while: tables and log
CACHE_MB = 1024  # holds 10^6 events, and what few streams use of more


def power_of_ten(n):
    return "10" + "⁰¹²³⁴⁵⁶⁷⁸⁹"[n]


WITH_FEW = "with " + power_of_ten(SMALLEST)


class Store:
    """A node with so many streams of so many events."""

    def __init__(self, bench, name, kept=None):
        """kept: its folder, if that is to stay."""
        self.folder, self.is_kept = kept or bench.new_folder(), bool(kept)
        self.node = Node(self.folder / name, cache_mb=CACHE_MB)
        self.bench, self.streams, self.events = bench, 0, 0
        self.used = {"appends": [], "pages": []}

    def __enter__(self):
        is_new = not self.node.data.exists()
        self.node.start()
        await_accounts(self.node)
        if is_new:
            pass_first_log(self.node)
        return self

    def __exit__(self, *_):
        self.signal(signal.SIGCONT)
        self.node.stop()
        if not self.is_kept:
            self.bench.remove(self.folder)

    def signal(self, how):
        signal_all(family(self.node.process.pid), how)

    def read_tables(self):
        """So that the system has them in its own cache, as far as that has room."""
        for table in (self.node.data / "store").glob("*.db"):
            with table.open("rb", buffering=0) as file:
                while file.read(1 << 20):
                    continue

    def add_streams(self, streams, events):
        first, self.streams, self.events = self.streams, streams, events
        began = time.monotonic()
        fill(self.node, range(first + 1, streams + 1), events,
             min(events, 1000))
        took, count = time.monotonic() - began, (streams - first) * events
        print(f"  {count:,} events appended in {took:.1f} s", flush=True)

    def grow_to(self, streams):
        """Goes on where an earlier run has stopped."""
        note = self.folder / "streams"
        have = int(note.read_text()) if note.exists() else 0
        check_room(self.folder, (streams - have) * STREAM_EVENTS)
        for first in range(have, streams, STEP_STREAMS):
            fill(self.node, range(first + 1, first + STEP_STREAMS + 1), STREAM_EVENTS)
            note.write_text(str(first + STEP_STREAMS))
        self.streams, self.events = streams, STREAM_EVENTS

    def appends(self, streams):
        return self.noting("appends", lambda seconds: append_rate(
            self.node.base, CLIENTS, 1, streams, seconds))

    def pages(self, streams):
        return self.noting("pages", lambda seconds: read_rate(
            self.node.base, CLIENTS, seconds,
            f"/streams/load-N/M/forward/{PAGE}", streams,
            self.events - PAGE + 1, ANEW))

    def noting(self, what, measure_once):
        """It also notes the worker's processor time for each request."""
        def measure_and_note(seconds):
            self.signal(signal.SIGCONT)
            worker = self.node.worker_pids()[0]
            begin = processor_seconds(worker)
            rate = measure_once(seconds)
            self.used[what].append(
                (processor_seconds(worker) - begin) / (rate * seconds))
            self.signal(signal.SIGSTOP)
            return rate
        return measure_and_note


def measure(bench, part):
    check_room(bench.folder, 10 ** bench.options.growth)
    with Store(bench, "large") as large:
        for power in range(SMALLEST + 1, bench.options.growth + 1):
            label = f"{power_of_ten(power)} events"
            large.add_streams(10 ** power // STREAM_EVENTS, STREAM_EVENTS)
            for streams in sorted({FEW_STREAMS, large.streams}):
                compare(bench, part, f"{label}, {streams:,} streams", large,
                        streams, SMALL)
        if large.streams > FEW_STREAMS:
            judge(part, part.rows[-2], MOST)
        judge(part, part.rows[-1], MOST_PAGE_OF_ALL)
        add_restart(part, label, large)


def measure_large(bench, part):
    """Only appends, to all streams of the largest store."""
    power, kept = bench.options.growth, bench.options.large_store
    if kept:
        kept = kept.resolve() / f"1e{power}"
        kept.mkdir(parents=True, exist_ok=True)
    bench.stop()
    with Store(bench, "large", kept) as large:
        large.grow_to(10 ** power // STREAM_EVENTS)
        row = Row(f"the cost of an append among {power_of_ten(power)} events", "/s")
        with beside_small(bench, large, SMALL) as small:
            turns = [("large store", large.appends(large.streams)),
                     ("small store", small.appends(small.streams))]
            settle(turns)
            bench.compare(row, turns, warm_up=False)
    part.add(row)
    part.targets.append(Target(
        row.label, row.ratios("large store", of="small store"), MOST, is_limit=True,
        figures=[row.cell(name) for name in row.samples]))


def measure_stream(bench, part):
    with Store(bench, "large") as large:
        large.add_streams(1, 10 ** 6)
        compare(bench, part, f"one stream of {power_of_ten(6)} events", large,
                1, (1, 10 ** SMALLEST))
    judge(part, part.rows[0], MOST)


def check_room(folder, events):
    need, free = events * BYTES_AN_EVENT, shutil.disk_usage(folder).free
    if free < need:
        raise RuntimeError(f"{events:,} events take {need >> 30} GiB in {folder}, which has "
                           f"{free >> 30}: see --folder and --growth")


@contextlib.contextmanager
def beside_small(bench, large, few):
    """Gives a small store.  Both are stopped, except in their turns."""
    large.signal(signal.SIGSTOP)
    large.read_tables()
    with Store(bench, "small") as small:
        small.add_streams(*few)
        small.signal(signal.SIGSTOP)
        yield small
    large.signal(signal.SIGCONT)


def compare(bench, part, label, large, streams, few):
    """How so many streams of a large store do, beside a small one."""
    row = Row(label)
    with beside_small(bench, large, few) as small:
        for what in ("pages", "appends"):
            turns = [(f"{what}/s", getattr(large, what)(streams)),
                     (f"{what}/s {WITH_FEW}", getattr(small, what)(small.streams))]
            settle(turns)
            large.used[what], small.used[what] = [], []
            bench.compare(row, turns, warm_up=False)
        used = [statistics.median(large.used[what]) /
                statistics.median(small.used[what])
                for what in ("appends", "pages")]
    row.note = "worker CPU time: {:.2f} times as much per append, " \
        "{:.2f} per page".format(*used)
    part.add(row)


def settle(turns):
    """What filling left to be written is written, what is used most is in the
    cache, and the worker has touched that: all are of the past."""
    os.sync()
    for (_, measure_once), seconds in zip(turns, (SETTLE_SECONDS, 1), strict=True):
        measure_once(seconds)


def costs(row):
    """Of an append and of a page, as so many times those with few events."""
    return [row.ratio(f"{what}/s", f"{what}/s {WITH_FEW}")
            for what in ("appends", "pages")]


def judge(part, row, most_page):
    for what, times, most in zip(("an append", "a page"), costs(row),
                                 (MOST, most_page), strict=True):
        part.judge(f"{row.label}: {what} costs at most {most} times as much as "
                   + WITH_FEW, f"{times:.2f}", times <= most)


def add_restart(part, label, store):
    found = []
    for seconds in KILL_SECONDS:
        kill_amid_appends(store.node, store.streams, seconds)
        found.append(restart(store.node))
    part.judge(f"first response after SIGKILL of all processes, {label}: at most "
               f"{RESTART_SECONDS} s", f"{statistics.median(found):.2f} s, at worst "
               f"{max(found):.2f} of {len(found)}", max(found) <= RESTART_SECONDS)


def kill_amid_appends(node, streams, seconds):
    pids = family(node.process.pid)
    with wrk_load(node.base, CLIENTS, *append_arguments(streams)):
        time.sleep(seconds)
        signal_all(pids, signal.SIGSTOP)  # or wrk would see failures
    kill_all(node, pids)


def kill_all(node, pids):
    signal_all(pids, signal.SIGKILL)
    node.process.wait()
    wait_until(lambda: not any(pathlib.Path(f"/proc/{p}/exe").exists()
                               for p in pids), END_SECONDS, "they are gone")


def restart(node):
    """Seconds from its start to the first event that it serves."""
    begin = time.monotonic()
    node.launch()
    wait_until(lambda: node.answers() and node.request(
        "GET", "/streams/load-1/0").status == 200, END_SECONDS, "it answers")
    return time.monotonic() - begin
