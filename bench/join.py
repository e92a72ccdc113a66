"""A node joins a large store while clients append: how long until it has caught up and
votes, and the most memory that each agent has beside the cache.

A lone node is filled with the shop's events, and becomes a cluster of one.  A second node
joins under small appends, and then a third under appends of 16 MiB as well.  Needs wrk, and
5 GB of disk a node for ten million events.  Exits with 1 if an agent has too much memory.
"""

import argparse
import collections
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import signal
import sys
import tempfile
import threading
import time

from bench_lab import STREAMS, enter, position
from events import await_accounts, event, path, post
from fault_lab import voters
from lab import ClusterNode, Lab
from load import append_arguments, background, figure, refusals, run, wrk_command
from node import START_SECONDS, wait_until
from processes import memory_kib
from workloads import command as fill_command, shop

MAX_MIB = 256
MAX_DEFAULT_CACHE_MB = 1024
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
    wait_until(lambda: master.rillctl("add-node", node.listen)[0] == 0, START_SECONDS,
               "the node is added")
    while not has_caught_up(node, master):
        assert time.monotonic() < begun + seconds, f"not caught up:\n{node.last_words()}"
        time.sleep(SAMPLE_SECONDS)
    return time.monotonic() - begun


def configure(node: ClusterNode, members: list[ClusterNode], cache_mb: int | None) -> None:
    node.configure([each.member for each in members], cache_mb=cache_mb)
    settings = json.loads(node.config.read_text())
    node.config.write_text(json.dumps({k: v for k, v in settings.items() if v is not None}))


def join_under_load(node: ClusterNode, options: argparse.Namespace, is_large: bool) -> float:
    master, large = node.lab.master, collections.Counter()
    configure(node, node.lab.nodes[:node.lab.nodes.index(node) + 1], options.cache_mb)
    script, *arguments = append_arguments(STREAMS)
    with contextlib.ExitStack() as stack:
        wrk = stack.enter_context(background(*wrk_command(
            master.base, script, options.clients, options.seconds + 2 * AROUND_SECONDS,
            *arguments)))
        if is_large:
            stack.enter_context(
                repeating(lambda: append_large(master, large), LARGE_PAUSE_SECONDS))
        time.sleep(AROUND_SECONDS)
        seconds = join(node, master, options.seconds)
        time.sleep(AROUND_SECONDS)
        wrk.send_signal(signal.SIGINT)
        said = wrk.communicate()[0].decode()
    rate = figure(r"Requests/sec:\s*([\d.]+)", said)
    print(f"node {node.data.name} caught up in {seconds:.1f} s, "
          f"{options.events / seconds:,.0f} events/s, under {rate:,.0f} appends/s "
          f"of {options.clients} clients ({refusals(said)} failed)" +
          f", and appends of 16 MiB with the statuses {dict(large)}" * is_large)
    assert large[201] or not is_large, "no large append was acknowledged"
    for line in re.findall("copied the store.*|recovered in.*", node.output)[1:]:
        print(f"  {line}")
    return seconds


def fill_alone(node, options):
    begun = time.monotonic()
    configure(node, [], options.cache_mb)
    node.start()
    await_accounts(node)
    run(*node.machine.enter(*fill_command(node, shop(1), 0, options.events)))
    node.store_event("load-1", {})
    node.stop()
    size = sum(table.stat().st_size for table in node.store.glob("*.db"))
    print(f"{options.events:,} events, {size >> 20:,} MiB of segments and tables, written in "
          f"{time.monotonic() - begun:.0f} s")


def copy_store(store: pathlib.Path, node: ClusterNode) -> None:
    """Segments never change, so they are linked.  Nothing stays in the kernel's cache."""
    for file in [*store.glob("*.db"), *store.glob("log.*")]:
        copy = node.store / file.name
        (os.link if file.name.startswith("segment-") else shutil.copy)(file, copy)
        with copy.open("rb") as opened:
            os.fsync(opened.fileno())
            os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def measure(lab: Lab, options: argparse.Namespace) -> tuple[float, int]:
    """The seconds of the first join, and the most MiB that an agent had."""
    first, *others = lab.nodes
    if options.store:
        copy_store(options.store, first)
    else:
        fill_alone(first, options)
    configure(first, [first], options.cache_mb)
    peaks, seconds = Peaks(lab.nodes, options.cache_mb or MAX_DEFAULT_CACHE_MB), []
    with repeating(peaks.sample, SAMPLE_SECONDS):
        first.start()
        for node, is_large in zip(others, (False, True)):
            seconds.append(join_under_load(node, options, is_large))
            print("  peak memory beside the cache: " + ", ".join(
                f"agent {each.data.name} {peaks.mib[each]} MiB" for each in lab.nodes))
    return seconds[0], max(peaks.mib.values())


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--events", type=int, default=10_000_000)
    parser.add_argument("--store", type=pathlib.Path, metavar="FOLDER",
                        help="begin with a copy of this stopped store, which has --events")
    parser.add_argument("--cache-mb", type=int)
    parser.add_argument("--clients", type=int, default=CLIENTS, help="that append meanwhile")
    parser.add_argument("--json", action="store_true",
                        help="only the first join; the last line has its result")
    parser.add_argument("--seconds", type=int, default=3600, help="that a join may take")
    parser.add_argument("--folder", help="where the stores are")
    options = parser.parse_args()
    sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    enter()
    with (tempfile.TemporaryDirectory(prefix="rill-join.", dir=options.folder) as folder,
          contextlib.closing(Lab(pathlib.Path(folder).resolve(), 2 if options.json else 3)) as lab):
        try:
            seconds, mib = measure(lab, options)
        except Exception:
            lab.tell()
            raise
    is_met = mib <= MAX_MIB
    print(f"at most {MAX_MIB} MiB beside the cache: {'met' if is_met else 'missed'}")
    if options.json:
        print(json.dumps({"events": options.events, "seconds": round(seconds, 2)}))
    sys.exit(not is_met)
