#!/usr/bin/env python3
"""Clusters under faults, in many runs, each checked for what it lost.

    RILL_BUILDDIR=build tests/cluster/fault_runs.py --faults 2000 --busy half --jobs 2

faults.py has the faults, recorder.py the clients, and history.py what is checked.  After
its last fault a cluster must be whole within --whole seconds, and in the end all nodes
must have the same rows.  Of a run that fails, the folder is kept: the nodes' data and
logs, faults.log with the time of each fault, the clients' operations, and failure.txt
with the command that repeats it.
"""

import argparse
import collections
import contextlib
import dataclasses
import functools
import json
import multiprocessing
import os
import pathlib
import random
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import time
import traceback

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import groups  # noqa: E402
from fault_lab import FaultLab, describe, for_each, read_tables, verify  # noqa: E402
from faults import KINDS, Nemesis  # noqa: E402
from history import Append, Drained, Subscription, check, compare_tables  # noqa: E402
from netns import Client  # noqa: E402
from node import BUILD, START_SECONDS, wait_until  # noqa: E402
from protocols import Http  # noqa: E402
from recorder import CONSUMED, Consumer, Load, newest, read_all  # noqa: E402

ANSWER_SECONDS = 2
BUSY_SECONDS = 3600  # at most
GROUP = {"maxRetryCount": 1_000_000, "messageTimeoutMilliseconds": 1000,
         "maxSubscriberCount": 0}
SHOWN = 8  # complaints


@dataclasses.dataclass
class Plan:
    """Of one run.  faults 0: each kind once.  cluster: more for that section of rill.json."""

    seed: int
    nodes: int = 3
    faults: int = 0
    is_busy: bool = False
    whole_seconds: float = START_SECONDS
    kinds: list = None
    programs: pathlib.Path = None
    cluster: dict = dataclasses.field(default_factory=dict)


class Totals:
    """What happened in one run or in many."""

    def __init__(self):
        self.faults, self.appends = collections.Counter(), collections.Counter()
        self.others, self.replies = collections.Counter(), collections.Counter()
        self.waits = collections.defaultdict(list)

    def add(self, other):
        self.faults += other.faults
        self.appends += other.appends
        self.others += other.others
        self.replies += other.replies
        for what, seconds in other.waits.items():
            self.waits[what] += seconds

    def count(self, nemesis, load):
        self.faults, self.waits, self.replies = nemesis.counts, nemesis.waits, load.replies()
        for client in load.clients:
            for o in client.operations:
                if isinstance(o, Append) and o.first is not None:
                    self.appends[client.protocol.name] += 1
                elif isinstance(o, Subscription):
                    self.others[f"{client.protocol.name} followed"] += len(o.events)
                else:
                    name = "unknown" if isinstance(o, Append) else type(o).__name__.lower()
                    self.others[f"{client.protocol.name} {name}"] += 1

    def lines(self):
        for title, counts in (("faults", self.faults), ("acknowledged appends", self.appends),
                              ("other operations", self.others), ("doubts", self.replies)):
            yield f"{counts.total()} {title}: " + ", ".join(
                f"{name} {count}" for name, count in sorted(counts.items()))
        for what, seconds in self.waits.items():
            yield (f"from the end of a round until {what}: median "
                   f"{sorted(seconds)[len(seconds) // 2]:.2f} s, at most {max(seconds):.2f} s "
                   f"of {len(seconds)}")


@contextlib.contextmanager
def busy(is_busy):
    """A loop for each processor."""
    loops = [subprocess.Popen(["setpriv", "--pdeathsig", "KILL", "bash", "-c",
                               f"while ((SECONDS < {BUSY_SECONDS})); do :; done"])
             for _ in os.sched_getaffinity(0) if is_busy]
    try:
        yield
    finally:
        for loop in loops:
            loop.kill()
            loop.wait()


def await_same_end(nodes):
    wait_until(lambda: len(found := {newest(node) for node in nodes}) == 1 and
               None not in found, START_SECONDS, "all nodes have the same newest event")


class Run:
    def __init__(self, folder, plan):
        self.plan, self.found = plan, []
        self.lab = FaultLab(folder, plan.nodes, plan.programs,
                            **{"log_keep_mb": 1, **plan.cluster})
        self.load = Load([node.base for node in self.lab.nodes], plan.seed,
                         answer_seconds=ANSWER_SECONDS)
        self.nemesis = Nemesis(self.lab, self.load, plan.seed, plan.whole_seconds)
        self.nemesis.kinds = plan.kinds or self.nemesis.kinds

    def go(self):
        """Returns a sentence for everything that is wrong."""
        try:
            with self.noting():
                self.lab.start()
                groups.make(self.lab.master, CONSUMED, **GROUP)
                with self.load:
                    self.nemesis.run(faults=self.plan.faults)
            self.found += self.load.troubles
            with self.noting():  # a cluster that was late may have lost something, too
                self.check_history()
                if not self.found:  # else the stores are kept as they are
                    self.check_stores()
        finally:
            self.lab.close()
        return self.found

    @contextlib.contextmanager
    def noting(self):
        try:
            yield
        except Exception as e:
            self.found.append(f"{type(e).__name__}: {e}")
            self.nemesis.tell("\n".join([traceback.format_exc(), *describe(self.lab)]))

    def drain(self):
        """Updating a group makes the messages in flight due, whatever the clocks did.  It
        also ends timed checkpoints: a node that is stopped early would miss the last."""
        consumer = Consumer(Http, self.load)
        answer = groups.command(self.lab.master, "POST", CONSUMED, **GROUP,
                                minCheckPointCount=1_000_000)
        assert answer.status == 200, (answer.status, answer.body)
        wait_until(lambda: consumer.attempt(lambda c: consumer.fetch(c, 100)) == 0 and
                   groups.info(self.lab.master, CONSUMED)["totalInFlightMessages"] == 0,
                   START_SECONDS, "the group has no message left")
        consumer.leave()
        return [*consumer.operations, Drained(CONSUMED)]

    def check_history(self):
        """Of the nodes that serve, if there is a master among them."""
        with self.noting():
            self.lab.await_whole(self.plan.whole_seconds)
        nodes = [node for node in self.lab.nodes if node.role]
        if self.found and not self.lab.find_master():
            return
        drained = self.drain()
        # A node that has this event has the group's rows, too.
        wait_until(lambda: self.load.append(self.lab.master.host, "last"), START_SECONDS,
                   "the last append is acknowledged")
        await_same_end(nodes)
        self.found += check(self.load.operations + drained,
                            {node.data.name: read_all(node) for node in nodes})

    def check_stores(self):
        nodes = self.lab.nodes
        for_each(lambda node: node.stop(), nodes)
        self.found += filter(None, for_each(verify, nodes))
        self.found += compare_tables({node.data.name: read_tables(node) for node in nodes})

    def totals(self):
        totals = Totals()
        totals.count(self.nemesis, self.load)
        return totals

    def keep(self, command):
        (self.lab.folder / "failure.txt").write_text("\n".join([command, *self.found, ""]))
        (self.lab.folder / "operations.log").write_text("".join(
            f"{client.name} {o}\n" for client in self.load.clients for o in client.operations))


def command_of(plan):
    words = [sys.argv[0], "--seed", plan.seed, "--nodes", plan.nodes, "--faults", plan.faults,
             "--each", plan.faults, "--busy", "all" if plan.is_busy else "none",
             "--whole", plan.whole_seconds, "--cluster", json.dumps(plan.cluster)]
    words += ["--kinds", ",".join(plan.kinds)] if plan.kinds else []
    words += ["--programs", plan.programs] if plan.programs else []
    return f"RILL_BUILDDIR={BUILD} {shlex.join(map(str, words))}"


def plans(options):
    """The sizes take turns, and the busy runs come last."""
    starts = range(0, options.faults, options.each)
    calm = {"none": len(starts), "half": len(starts) // 2, "all": 0}[options.busy]
    return [Plan(options.seed + n, options.nodes[n % len(options.nodes)],
                 min(options.each, options.faults - start), n >= calm, options.whole,
                 options.kinds, options.programs, options.cluster)
            for n, start in enumerate(starts)]


def begin_job():
    sys.setswitchinterval(0.001)  # a fault waits less for the clients' threads
    signal.signal(signal.SIGINT, signal.SIG_IGN)  # the first process passes it on
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    Client().enter()


def run_one(options, plan):
    """Returns whether all is well, and its totals."""
    folder = tempfile.mkdtemp(prefix=f"rill-faults-{plan.seed}.", dir=options.folder)
    begun = time.monotonic()
    run = Run(pathlib.Path(folder).resolve(), plan)
    found, totals = run.go(), run.totals()
    print(f"seed {plan.seed}, {plan.nodes} nodes{', busy' * plan.is_busy}: "
          f"{totals.faults.total()} faults, {totals.appends.total()} appends, "
          f"{time.monotonic() - begun:.0f} s: {f'FAILED, see {folder}' if found else 'ok'}" +
          "".join(f"\n    {text[:600]}" for text in found[:SHOWN]))
    if found:
        run.keep(command_of(plan))
    elif not options.keep:
        shutil.rmtree(folder)
    return not found, totals


def run_all(options):
    """What run_one() returns, for each run.  Each job has networks of its own."""
    with multiprocessing.get_context("fork").Pool(options.jobs, begin_job) as jobs:
        for is_busy in (False, True):
            with busy(is_busy and options.busy != "none"):
                yield from jobs.imap_unordered(
                    functools.partial(run_one, options),
                    [plan for plan in plans(options) if plan.is_busy == is_busy])


def numbers(text):
    return [int(part) for part in text.split(",")]


def read_options():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--faults", type=int, default=200, help="in all")
    add("--each", type=int, default=100, help="faults of one run")
    add("--nodes", type=numbers, default=[3, 5], help="sizes of the clusters: 3,5")
    add("--busy", choices=["none", "half", "all"], default="none",
        help="of the runs have a busy loop for each processor")
    add("--jobs", type=int, default=1, help="runs at a time; a run mostly waits")
    add("--seed", type=int, default=random.SystemRandom().randrange(10**9),
        help="of the first run; the others count on")
    add("--whole", type=float, default=10, metavar="SECONDS")
    add("--kinds", type=lambda text: text.split(","), help="only these of " + ", ".join(KINDS))
    add("--cluster", type=json.loads, default={}, metavar="JSON",
        help="more settings for that section of rill.json")
    add("--programs", type=lambda text: pathlib.Path(text).resolve(), metavar="BUILD",
        help="the agent and the workers of another build")
    add("--folder", help="where the runs' folders are made")
    add("--keep", action="store_true", help="also the folders of runs that pass")
    add("--stop", action="store_true", help="at the first run that fails")
    options = parser.parse_args()
    if unknown := set(options.kinds or []) - set(KINDS):
        parser.error(f"there is no fault {unknown.pop()}")
    return options


def main():
    options, totals, outcomes = read_options(), Totals(), []
    sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    Client().enter()  # here an error ends it; a job would be started again and again
    begun = time.monotonic()
    try:
        with contextlib.closing(run_all(options)) as runs:
            for is_ok, more in runs:
                outcomes.append(is_ok)
                totals.add(more)
                if options.stop and not is_ok:
                    break
    finally:
        print(*totals.lines(), sep="\n")
        print(f"{len(outcomes)} runs in {time.monotonic() - begun:.0f} s, "
              f"{outcomes.count(False)} failed")
    sys.exit(not all(outcomes))


if __name__ == "__main__":
    main()
