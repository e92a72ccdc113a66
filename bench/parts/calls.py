"""gRPC calls, beside requests over HTTP that do the same."""

import contextlib
import json
import math
import signal
import statistics
import subprocess
import time

from load import CLIENTS, append_rate, fill, read_rate, run
from node import wait_until
from parts.sizes import running
from processes import anonymous_kib, processor_seconds
from results import Row

PROGRAM = CLIENTS / "calls"

# who, how many at a time, over how many connections, target: of HTTP's rate
APPENDS = [("1 client", 1, 1, None), ("64 clients", 64, 64, 0.90),
           ("64 at a time over one connection", 64, 1, None)]
READERS = 32
READS = [("one event", 1, "/streams/load-N/0"),
         ("page of 20", 20, "/streams/load-N/0/forward/20?embed=body")]
MAX_MS = 1  # until a subscriber has an event

MANY, STREAMS = 1_000_000, 1000
MIN_RATE, MAX_MIB = 100_000, 16
BEGUN_SECONDS = 0.1  # of the worker's processor


def measure(bench, part):
    for what in APPENDS:
        add_appends(bench, part, *what)
    for what in READS:
        add_reads(bench, part, *what)
    add_delays(bench, part)
    with running(bench) as node:
        fill(node, range(1, STREAMS + 1), MANY // STREAMS)
        node.stop()  # its worker is to have no memory of that
        node.start()
        add_long_read(bench, part, node.port, node.worker_pids()[0])


def command(port, mode, connections, at_once, seconds, streams=0, count=0, event_bytes=0,
            options=()):
    """Of calls.c, which says what these are."""
    return [str(part) for part in (PROGRAM, *options, port, mode, connections, at_once,
                                   seconds, streams, count, event_bytes)]


def make(*what, options=()):
    """What calls.c prints."""
    return json.loads(run(*command(*what, options=options)))


def rate(*what):
    """Events a second."""
    told = make(*what)
    return told["events"] / told["seconds"]


def add_appends(bench, part, who, at_once, connections, target):
    row = bench.compare(Row(f"appends, {who}", "/s"), [
        ("gRPC", lambda seconds: rate(
            bench.node.port, "append", connections, at_once // connections, seconds,
            bench.streams)),
        ("HTTP", lambda seconds: append_rate(
            bench.node.base, at_once, 1, bench.streams, seconds))])
    part.judge_ratio(f"appends over gRPC, {who}", row, "HTTP", target)
    part.add(row)


def add_reads(bench, part, what, count, where):
    row = bench.compare(Row(f"{what}, {READERS} clients", "/s"), [
        ("gRPC", lambda seconds: rate(
            bench.node.port, "read", READERS, 1, seconds, bench.streams,
            count) / count),
        ("HTTP", lambda seconds: read_rate(
            bench.node.base, READERS, seconds, where, bench.streams))])
    part.judge_ratio(what, row, "HTTP")
    part.add(row)


def add_delays(bench, part):
    """Until a subscriber to $all has an event."""
    rows = {name: Row(f"delay to a subscriber after the append's {what}", " ms")
            for name, what in (("answer", "response"), ("sending", "request"))}
    for _ in range(bench.options.rounds):
        told = make(bench.node.port, "follow", 1, 1, bench.options.seconds, bench.streams)
        for name, row in rows.items():
            median, _, p99, *_ = told[f"after_{name}_us"]
            row.add("median", median / 1000)
            row.add("99th percentile", p99 / 1000)
    for row in rows.values():
        part.add(row)
    answer = rows["answer"]
    part.judge(f"gRPC subscription, delay after the append's response, median: at most "
               f"{MAX_MS} ms", answer.cell("median"),
               answer.median("median") <= MAX_MS)


def add_long_read(bench, part, port, worker):
    """Of all events in one call, and what the worker needs for it."""
    row = Row(f"reading {MANY:,} events in one call", "/s")
    memory = Row("worker's private memory", " MiB")
    run(*command(port, "all", 1, 1, 0, 0, 1))  # a password takes 16 MiB, once
    took = []
    for _ in range(bench.options.rounds):
        begun = processor_seconds(worker)
        with reading_all(port) as client:
            memory.add("during the read", peak_mib(worker, client, math.inf))
            told = json.load(client.stdout)
        assert told["events"] == MANY, told
        took.append(1e6 * (processor_seconds(worker) - begun) / MANY)
        row.add("events", MANY / told["seconds"])
        memory.add("while the client is stalled",
                   mib_beside_idler(port, worker, bench.options.seconds))
    row.note = f"{statistics.median(took):.1f} µs of worker CPU time per event"
    part.judge(f"{row.label}: at least {MIN_RATE:,}/s", row.cell("events"),
               row.median("events") >= MIN_RATE)
    for name in memory.samples:
        part.judge(f"{memory.label} {name}: at most {MAX_MIB} MiB",
                   memory.cell(name), memory.median(name) <= MAX_MIB)
    part.add(row)
    part.add(memory)


def mib_beside_idler(port, worker, seconds):
    """Of the worker, while a client has begun to read and does not go on."""
    begun = processor_seconds(worker)
    with reading_all(port) as client:
        wait_until(lambda: processor_seconds(worker) - begun > BEGUN_SECONDS, 60,
                   "the worker reads")
        client.send_signal(signal.SIGSTOP)
        return peak_mib(worker, client, seconds)


@contextlib.contextmanager
def reading_all(port):
    with subprocess.Popen(command(port, "all", 1, 1, 0, 0, MANY),
                          stdout=subprocess.PIPE) as client:
        try:
            yield client
        finally:
            client.kill()


def peak_mib(worker, client, seconds):
    """That the worker has for itself, until the client ends or the time has."""
    peak, until = 0, time.monotonic() + seconds
    while client.poll() is None and time.monotonic() < until:
        peak = max(peak, anonymous_kib(worker) / 1024)
        time.sleep(0.01)
    return peak
