"""Event Store's TCP protocol: appends, and heartbeats while a worker is killed."""

import json
import os
import signal
import threading

from load import CLIENTS, run
from parts import calls
from parts.sizes import running
from results import Row

PROGRAM = CLIENTS / "packages"
STREAMS = 100
MIN_APPENDS = 10_000  # of one client with 100 in flight
RESTING, BUSY, KILL_SECONDS, MAX_HEARTBEAT_MS = 1000, 100, 6, 1500


def measure(bench, part):
    with running(bench, tcp=True) as node:
        add_appends(bench, part, node, "1 client, one at a time", 1, 1)
        row = add_appends(bench, part, node, "1 client, 100 in flight", 1, 100)
        part.judge(f"TCP, {row.label}: at least {MIN_APPENDS:,}/s", row.cell("TCP"),
                   row.median("TCP") >= MIN_APPENDS)
        add_appends(bench, part, node, "100 clients, one at a time", 100, 1)
        add_kills(bench, part, node)


def load(node, busy, at_once, resting, seconds):
    """What packages.c prints."""
    told = json.loads(run(*map(str, (
        PROGRAM, node.tcp_port, busy, at_once, resting, STREAMS, seconds))))
    assert told["failed"] == 0, told
    return told


def add_appends(bench, part, node, who, connections, at_once):
    row = bench.compare(Row(f"appends, {who}", "/s"), [
        ("TCP", lambda seconds: load(node, connections, at_once, 0, seconds)["appends"] / seconds),
        ("gRPC's Append", lambda seconds: calls.rate(
            node.port, "append", connections, at_once, seconds, STREAMS))])
    return part.add(row)


def add_kills(bench, part, node):
    """One in each round, a third of the way."""
    beats, waits = [], []
    for _ in range(bench.options.rounds):
        threading.Timer(KILL_SECONDS / 3, os.kill, [*node.worker_pids(), signal.SIGKILL]).start()
        told = load(node, BUSY, 10, RESTING, KILL_SECONDS)
        beats.append(told["heartbeats"][-1] / 1000)
        waits.append(told["waits"][-1] / 1000)
    label = f"{RESTING:,} idle connections, {BUSY} appending, worker killed"
    for what, found in ("heartbeat", beats), ("append", waits):
        row = Row(f"{label}: slowest {what}", " ms")
        for each in found:
            row.add("TCP", each)
        part.add(row)
    part.judge(f"TCP, {label}: each heartbeat within {MAX_HEARTBEAT_MS:,} ms",
               f"{max(beats):.0f} ms", max(beats) <= MAX_HEARTBEAT_MS)
