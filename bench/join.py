#!/usr/bin/env python3
"""A node joins a large store while clients append: how long until it has caught up and
votes, and the most memory that each agent has beside the cache.

    RILL_BUILDDIR=build python3 bench/join.py [--events 10000000]

A lone node is filled and becomes a cluster with a second one.  The third joins under
small appends, is wiped, and joins again under appends of 16 MiB as well.  Needs wrk, and
20 GB of disk for ten million events.  Exits with 1 if an agent has too much memory.
"""

import argparse
import collections
import contextlib
import http.client
import json
import pathlib
import signal
import sys
import tempfile
import threading
import time

from bench_lab import CACHE_MB, STREAMS, enter, position
from events import await_accounts, event, path, post
from fault_lab import voters
from lab import Lab
from load import append_arguments, background, figure, fill, refusals, wrk_command
from processes import memory_kib

MAX_MIB = 256
EVENTS_A_STREAM = 100
CLIENTS = 16
LARGE_EVENTS, LARGE_BYTES = 4, (4 << 20) - 1024  # of one append; the rest is its JSON
LARGE_PAUSE_SECONDS = 1
AROUND_SECONDS = 3  # of load, before the node starts and after it has caught up
SAMPLE_SECONDS = 0.1


@contextlib.contextmanager
def repeating(work, pause_seconds):
    stopping = threading.Event()

    def repeat():
        work()
        while not stopping.wait(pause_seconds):
            work()

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        stopping.set()
        thread.join()


class Peaks:
    """Of each agent, which is two processes.  The kernel knows the peak of each, and the
    cache is shared memory; what is shared beyond the cache's size counts."""

    def __init__(self, nodes, cache_mb):
        self.nodes, self.cache_kib = nodes, cache_mb << 10
        self.cached = collections.Counter()  # KiB, by pid
        self.mib = collections.Counter()  # by node

    def beside_cache(self, pid):
        found = memory_kib(pid)
        self.cached[pid] = max(self.cached[pid], min(found.get("RssShmem", 0), self.cache_kib))
        return max(0, found.get("VmHWM", 0) - self.cached[pid])

    def sample(self):
        for node in self.nodes:
            with contextlib.suppress(AttributeError):  # it is being stopped
                kib = sum(map(self.beside_cache,
                              node.pids_of("agent") + node.pids_of("custodian")))
                self.mib[node] = max(self.mib[node], kib >> 10)


def append_large(node, outcomes):
    body = json.dumps([event("x" * LARGE_BYTES) for _ in range(LARGE_EVENTS)])
    try:
        outcomes[post(node.once, path("large"), body).status] += 1
    except (OSError, http.client.HTTPException) as e:
        outcomes[type(e).__name__] += 1


def has_caught_up(node, master):
    """It votes, and soon shows what the master has now."""
    if node.role != "replica" or node.member["listen"] not in voters(node):
        return False
    return node.request_once("GET", path("load-1", "head"), headers={
        "ES-MinimumPosition": str(position(master))}).status == 200


def join(node, master, seconds):
    """How long it takes."""
    begun = time.monotonic()
    node.launch()
    while not has_caught_up(node, master):
        assert time.monotonic() < begun + seconds, f"not caught up:\n{node.last_words()}"
        time.sleep(SAMPLE_SECONDS)
    return time.monotonic() - begun


def join_under_load(lab, options, is_large):
    master, large = lab.master, collections.Counter()
    node = next(each for each in reversed(lab.nodes) if each is not master)
    node.stop()
    node.wipe()
    script, *arguments = append_arguments(STREAMS)
    with contextlib.ExitStack() as stack:
        wrk = stack.enter_context(background(*wrk_command(
            master.base, script, CLIENTS, options.seconds + 2 * AROUND_SECONDS, *arguments)))
        if is_large:
            stack.enter_context(
                repeating(lambda: append_large(master, large), LARGE_PAUSE_SECONDS))
        time.sleep(AROUND_SECONDS)
        seconds = join(node, master, options.seconds)
        time.sleep(AROUND_SECONDS)
        wrk.send_signal(signal.SIGINT)
        said = wrk.communicate()[0].decode()
    rate = figure(r"Requests/sec:\s*([\d.]+)", said)
    print(f"node {node.data.name} caught up in {seconds:.1f} s, under {rate:,.0f} appends/s "
          f"of {CLIENTS} clients ({refusals(said)} failed)" +
          f", and appends of 16 MiB with the statuses {dict(large)}" * is_large)
    assert large[201] or not is_large, "no large append was acknowledged"


def fill_alone(node, options):
    begun = time.monotonic()
    node.configure([], cache_mb=options.cache_mb)
    node.start()
    await_accounts(node)
    fill(node, range(1, options.events // EVENTS_A_STREAM + 1), EVENTS_A_STREAM)
    node.stop()
    size = sum(table.stat().st_size for table in node.store.glob("*.db"))
    print(f"{options.events:,} events, {size >> 20:,} MiB of tables, written in "
          f"{time.monotonic() - begun:.0f} s")


def measure(lab, options):
    """Whether all agents stay within the limit."""
    first, second, _ = lab.nodes
    fill_alone(first, options)
    for node in lab.nodes:
        node.configure([each.member for each in lab.nodes], cache_mb=options.cache_mb)
    peaks = Peaks(lab.nodes, options.cache_mb)
    with repeating(peaks.sample, SAMPLE_SECONDS):
        first.launch()
        seconds = join(second, first, options.seconds)
        print(f"nodes 1 and 2 are a cluster after {seconds:.1f} s, without load")
        for is_large in (False, True):
            join_under_load(lab, options, is_large)
            print("  peak memory beside the cache: " + ", ".join(
                f"agent {node.data.name} {peaks.mib[node]} MiB" for node in lab.nodes))
    return max(peaks.mib.values()) <= MAX_MIB


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--events", type=int, default=10_000_000)
    parser.add_argument("--cache-mb", type=int, default=CACHE_MB)
    parser.add_argument("--seconds", type=int, default=900, help="that a join may take")
    parser.add_argument("--folder", help="where the stores are")
    options = parser.parse_args()
    sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    enter()
    with (tempfile.TemporaryDirectory(prefix="rill-join.", dir=options.folder) as folder,
          contextlib.closing(Lab(pathlib.Path(folder).resolve())) as lab):
        try:
            is_met = measure(lab, options)
        except Exception:
            lab.tell()
            raise
    print(f"at most {MAX_MIB} MiB beside the cache: {'met' if is_met else 'missed'}")
    sys.exit(not is_met)


if __name__ == "__main__":
    main()
