"""Projections that people write: how fast they read, and what memory they take; one,
many at once, and one with many partitions."""

import contextlib
import itertools
import json
import os
import pathlib
import shutil
import signal
import time

from events import ADMIN, await_accounts, event
from load import Missing, fill
from node import Node, children, wait_until
from results import Row

STREAMS, EVENTS = 10_000, 10  # so each state is of ten events
MANY, MANY_STREAMS = 47, 1000  # projections at once, and the streams that all read
LIVE_RATE, LIVE_EVENTS = 100, 300
PARTITIONS = 100_000
IDLE_SECONDS = 3  # an engine collects its garbage after one

MIN_RATE = 30_000
MAX_MB, MAX_ADDED_MB, MAX_MANY_MB, MAX_PARTITIONED_MB = 150, 30, 1000, 200

BY_STREAM = f"a count by stream, {STREAMS:,} streams"
COUNT = ".when({$init: () => ({n: 0}), $any(s) { s.n++ }})"


def by_stream(category):
    return f"fromCategory('{category}').foreachStream()" + COUNT


SOURCES = {
    "a count over a category": "fromCategory('load')" + COUNT,
    BY_STREAM: by_stream("load")}


def measure(bench, part):
    with started(bench) as node:
        fill(node, range(1, STREAMS + 1), EVENTS, EVENTS)
        measure_one(bench, part, node)
        measure_another(part, node)
    with started(bench) as node:
        measure_many(part, node)
    with started(bench) as node:
        measure_partitions(part, node)


@contextlib.contextmanager
def started(bench):
    if not (shutil.which("nodejs") or shutil.which("node")):
        raise Missing("nodejs is not installed")
    folder = bench.new_folder()
    node = Node(folder / "node", projector=True)
    node.start()
    try:
        await_accounts(node)
        wait_until(lambda: "rill-projector: serves" in node.output, 60,
                   "rill-projector is there")
        yield node
    finally:
        node.stop()
    bench.remove(folder)


def measure_one(bench, part, node):
    names = (f"p{n}" for n in itertools.count())
    for what, source in SOURCES.items():
        row = part.add(bench.compare(Row(what, "/s"), [
            ("events", lambda _, source=source: run_once(
                node, next(names), source, STREAMS * EVENTS))]))
    part.judge(f"a projection, {BY_STREAM}: at least {MIN_RATE:,} events/s",
               row.cell("events"), row.median("events") >= MIN_RATE)
    at_most(part, "peak memory of the projector and one projection", " MB",
            peak_mb(node), MAX_MB)


def measure_another(part, node):
    """The pages of Node.js itself count in each process's resident memory, but the
    machine has them once.  So what a projection adds is its private memory."""
    what = "another projection"
    time.sleep(IDLE_SECONDS)
    before = sum(map(private_mb, engines(node)))
    make(node, "another", SOURCES[BY_STREAM])
    samples = []

    def added_mb():
        return sum(map(private_mb, engines(node))) - before

    def is_done():
        samples.append(added_mb())
        return handled(node, "another") >= STREAMS * EVENTS

    wait_until(is_done, 600, what)
    time.sleep(IDLE_SECONDS)
    at_most(part, f"{what}, busy: private memory", " MB", max(samples), MAX_ADDED_MB)
    at_most(part, f"{what}, idle: private memory", " MB", added_mb(), MAX_ADDED_MB // 2)


def measure_many(part, node):
    what = f"{MANY} projections"
    names = [f"p{n}" for n in range(MANY)]
    for name in names:
        make(node, name, by_stream("load"))
    wait_until(lambda: all(node.request("GET", f"/projection/{name}").json()["progress"] == 100
                           for name in names), 60, "all have started")
    with stopped(node):
        fill(node, range(MANY_STREAMS), EVENTS, EVENTS)
    count = MANY_STREAMS * EVENTS
    seconds, busy = catch_up(node, names, count)
    at_least(part, f"{what} catching up: events in all", "/s", MANY * count / seconds, MIN_RATE)
    at_most(part, f"{what} catching up: memory in all (PSS)", " MB", busy, MAX_MANY_MB)
    at_most(part, f"{what}, {LIVE_RATE} appends/s: all have the last one after", " ms",
            1000 * follow(node, names, count), 1000)
    measure_idle(part, node, f"{what}, idle")
    right = sum(state(node, name, "load-0") == {"n": EVENTS + 1} and
                state(node, name, f"load-{LIVE_EVENTS}") == {"n": EVENTS} and
                handled(node, name) == count + LIVE_EVENTS for name in names)
    part.judge(f"{what}: all are right", f"{right}", right == MANY)


def catch_up(node, names, count):
    """How long it takes them, and the most memory that was seen meanwhile."""
    begun, peak = time.monotonic(), 0
    while any(handled(node, name) < count for name in names):
        assert time.monotonic() < begun + 600, "they do not catch up"
        peak = max(peak, total_mb(node, "Pss"))
        time.sleep(0.5)  # to look at all of them takes a processor from them
    return time.monotonic() - begun, peak


def follow(node, names, count):
    """Seconds from the last of some appends until it is in all states."""
    begun = time.monotonic()
    for n in range(LIVE_EVENTS):
        time.sleep(max(0, begun + n / LIVE_RATE - time.monotonic()))
        assert node.append(f"load-{n}", {}).status == 201
    appended = time.monotonic()
    for name in names:
        await_handled(node, name, count + LIVE_EVENTS)
    return time.monotonic() - appended


def measure_idle(part, node, what):
    time.sleep(IDLE_SECONDS)
    pids = [*processes(node), *node.worker_pids()]
    before = sum(map(cpu_seconds, pids))
    time.sleep(IDLE_SECONDS)
    used = sum(map(cpu_seconds, pids)) - before
    at_most(part, f"{what}: share of a processor, with the worker", " %",
            100 * used / IDLE_SECONDS, 5)
    at_most(part, f"{what}: memory in all (PSS)", " MB", total_mb(node, "Pss"),
            MANY * MAX_ADDED_MB // 2)
    part.add_figure(f"{what}: sum of resident memory", " MB", total_mb(node, "Rss"))


def measure_partitions(part, node):
    """With one event to a partition, each event costs a new state in the store."""
    few = PARTITIONS // 10
    rates = {}
    for category, count in (("few", few), ("all", PARTITIONS)):
        append_to_each(node, category, count)
        rates[count] = run_once(node, category, by_stream(category), count)
        part.add_figure(f"{count:,} partitions of one event: events", "/s", rates[count])
    what = f"{PARTITIONS:,} partitions"
    ratio = rates[PARTITIONS] / rates[few]
    part.judge(f"a projection, {what}: at least 0.70 of the rate with {few:,}",
               f"{ratio:.2f}", ratio >= 0.7)
    at_most(part, f"{what}: peak memory of the projector and the projection", " MB",
            peak_mb(node), MAX_PARTITIONED_MB)
    command(node, "all", "disable")
    append_to_each(node, "all", few)
    begun = time.monotonic()
    command(node, "all", "enable")
    wait_until(lambda: state(node, "all", f"all-{few - 1}") == {"n": 2}, 600, what)
    part.add_figure(f"{what}, after a restart: events, each for a stored state", "/s",
                    few / (time.monotonic() - begun))


def at_most(part, what, unit, value, limit):
    row = part.add_figure(what, unit, value)
    part.judge(f"{what}: at most {limit:,}{unit}", row.cell("Rill"), value <= limit)


def at_least(part, what, unit, value, limit):
    row = part.add_figure(what, unit, value)
    part.judge(f"{what}: at least {limit:,}{unit}", row.cell("Rill"), value >= limit)


def append_to_each(node, category, streams, together=5000):
    for first in range(0, streams, together):
        items = [{"stream": f"{category}-{n}", "events": [event({}, "benched")]}
                 for n in range(first, min(streams, first + together))]
        answer = node.request("POST", "/streams", json.dumps({"append": items}),
                              {"Content-Type": "application/json"})
        assert answer.status == 201, answer.body


@contextlib.contextmanager
def stopped(node):
    """The projector stands still, so that all its projections fall behind."""
    program = node.pid_of("rill-projector")
    os.kill(program, signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(program, signal.SIGCONT)


def run_once(node, name, source, count):
    """Events a second, from its making until all are in its state."""
    begun = time.monotonic()
    make(node, name, source)
    await_handled(node, name, count)
    return count / (time.monotonic() - begun)


def make(node, name, source):
    answer = node.request("POST", f"/projections/continuous?name={name}", source,
                          {"Content-Type": "application/javascript", **ADMIN})
    assert answer.status == 201, answer.body


def command(node, name, word):
    answer = node.request("POST", f"/projection/{name}/command/{word}", "", ADMIN)
    assert answer.status == 200, answer.body


def await_handled(node, name, count):
    wait_until(lambda: handled(node, name) >= count, 600, name)


def handled(node, name):
    status = node.request("GET", f"/projection/{name}").json()
    assert "Faulted" not in status["status"], status
    return status["eventsProcessedAfterRestart"]


def state(node, name, partition):
    return node.request("GET", f"/projection/{name}/state?partition={partition}").json()


def engines(node):
    return children(node.pid_of("rill-projector"))


def processes(node):
    return [node.pid_of("rill-projector"), *engines(node)]


def peak_mb(node):
    """What the projector and its largest engine have taken at most."""
    program, *others = (memory_mb(pid, "status", "VmHWM") for pid in processes(node))
    return program + max(others)


def total_mb(node, field):
    return sum(memory_mb(pid, "smaps_rollup", field) for pid in processes(node))


def private_mb(pid):
    return memory_mb(pid, "smaps_rollup", "Private_Clean", "Private_Dirty")


def memory_mb(pid, file, *fields):
    """0 for a process that has ended, such as one that checked a source."""
    try:
        lines = pathlib.Path(f"/proc/{pid}/{file}").read_text().splitlines()
    except OSError:
        return 0
    return sum(int(line.split()[1]) for line in lines
               if line.partition(":")[0] in fields) / 1000


def cpu_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")
