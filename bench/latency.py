"""How long appends take at a steady rate, while the node does its other work.

A store is filled with the shop's events, and then gets --rate more each second.  Each
append is timed from when it was due, so a stall counts for all that wait behind it.
Beside them run:

  backup    a continuous one goes to a folder, and `rillctl backup` runs each minute
  group     a consumer takes and acknowledges the messages of $ce-order
  scavenge  a tenth of the complete streams is deleted and scavenged, with --pause in between

It fails unless each of them has done its work.
"""

import argparse
import concurrent.futures
import dataclasses
import datetime
import itertools
import json
import pathlib
import secrets
import sys
import tempfile
import threading
import time

import groups
import shipping
import workloads
from contenders import PlainNode
from events import ADMIN, started
from load import background, run
from meter import Meter
from node import BUILD, Node, wait_until
from parts import calls

MAX_P999_MS = 50
IN_FLIGHT = 4096  # so that the client goes on sending during a stall
CATEGORY, MESSAGES_AT_ONCE = "$ce-order", 100
DELETE_EVERY, DELETERS = 10, 4
BACKUP_SECONDS, SAMPLE_SECONDS, CATCH_UP_SECONDS = 60, 1, 120
SLOWEST_SECONDS = 5  # that are listed


@dataclasses.dataclass(frozen=True)
class Job:
    """Times are seconds since the steady appends began."""

    name: str
    began: float
    ended: float
    events: int = 0  # that it removed


class Trial:
    """Its threads run until is_over is set, and finish what they have begun."""

    def __init__(self, node: Node, options: argparse.Namespace) -> None:
        self.node, self.rate, self.seconds = node, options.rate, 60 * options.minutes
        self.pause = options.pause
        self.shop = workloads.shop(options.scale)
        self.start = options.millions * workloads.million(options.scale)
        self.events = round(self.rate * self.seconds)
        self.is_over = threading.Event()
        self.began = time.monotonic()
        self.jobs: list[Job] = []
        self.slowest_us: list[int] = []  # of each second
        self.backup_lag = self.group_lag = 0.0  # the largest, in seconds and in messages

    def now(self) -> float:
        return time.monotonic() - self.began

    def rillctl(self, *arguments: object) -> str:
        return run(self.node.build / "store/rillctl", "--config", self.node.data / "run/rill.json",
                   *arguments)

    def group(self) -> dict:
        return groups.info(self.node, CATEGORY, ADMIN)

    def prepare(self) -> None:
        workloads.fill(self.node, self.shop, 0, self.start)
        groups.make(self.node, CATEGORY, startFrom=-1, resolveLinktos=True)
        shipping.await_shipped(self.node)

    def append(self) -> dict:
        """What the client prints."""
        return calls.make(self.node.port, "shop", 1, IN_FLIGHT, 0, self.shop.streams,
                          f"{self.start}..{self.start + self.events}", options=("-r", self.rate))

    def complete_streams(self) -> int:
        """Those that the group has passed, with a generation to spare."""
        generation = self.shop.streams * workloads.STREAM_EVENTS
        passed = self.group()["totalItemsProcessed"] * workloads.CATEGORY_CYCLE // 2
        return (self.start // generation + max(0, passed // generation - 1)) * self.shop.streams

    def scavenge(self) -> None:
        """Once all remainders have had their turn, it goes on with the streams that are new."""
        next_streams = list(range(DELETE_EVERY))
        for remainder in itertools.cycle(range(DELETE_EVERY)):
            doomed = range(next_streams[remainder], self.complete_streams(), DELETE_EVERY)
            if self.is_over.wait(0 if doomed else SAMPLE_SECONDS):
                return
            if doomed:
                next_streams[remainder] = doomed[-1] + DELETE_EVERY
                self.remove(doomed)
                self.is_over.wait(self.pause)

    def remove(self, streams: range) -> None:
        began = self.now()
        calls.make(self.node.port, "shop-delete", 1, min(DELETERS, len(streams)), 0, 0,
                   f"{streams.start}..{streams.stop}", options=("-e", streams.step))
        deleted = self.now()
        events = json.loads(self.rillctl("scavenge", "--json"))["events"]
        self.jobs += [Job("deletes", began, deleted), Job("a scavenge", deleted, self.now(), events)]

    def back_up(self) -> None:
        """The first is a full one, and begins before half of a short trial is over."""
        pause = min(BACKUP_SECONDS, self.seconds) / 4
        while not self.is_over.wait(pause):
            began = self.now()
            self.rillctl("backup", self.node.data.parent / "copy")
            self.jobs.append(Job("rillctl backup", began, self.now()))
            pause = began + BACKUP_SECONDS - self.now()

    def watch(self) -> None:
        before = workloads.orders(self.start)
        while not self.is_over.wait(SAMPLE_SECONDS):
            safe = datetime.datetime.fromisoformat(shipping.report(self.node)["safeUntil"])
            self.backup_lag = max(self.backup_lag, time.time() - safe.timestamp())
            group = self.group()
            self.group_lag = max(self.group_lag,
                                 group["lastKnownEventNumber"] + 1 - before - group["totalItemsProcessed"])

    def measure(self) -> None:
        consumer = calls.command(self.node.port, "shop-consume", 1, MESSAGES_AT_ONCE, 10**9)
        with background(*consumer), concurrent.futures.ThreadPoolExecutor() as pool:
            self.began, meter = time.monotonic(), Meter(self.node.process.pid)
            others = [pool.submit(each) for each in (self.scavenge, self.back_up, self.watch)]
            try:
                self.report_appends(self.append(), meter)
            finally:
                self.is_over.set()
            self.await_group()
            for each in others:
                each.result()
        shipping.await_shipped(self.node)

    def await_group(self) -> None:
        whole_cycles = self.events - self.events % workloads.CATEGORY_CYCLE
        wait_until(lambda: self.group()["totalItemsProcessed"] >= workloads.orders(whole_cycles),
                   CATCH_UP_SECONDS, "the group has delivered every order")

    def report_appends(self, told: dict, meter: Meter) -> None:
        cost = meter.cost(told["events"])
        median, _, p99, p999, slowest = (us / 1000 for us in told["appended_us"])
        self.slowest_us = told["slowest_each_second_us"]
        print(f"{told['events']:,} appends in {told['seconds']:.1f} s, from when each was due: "
              f"median {median:.1f} ms, 99% {p99:.1f} ms, 99.9% {p999:.1f} ms, the slowest {slowest:.1f} ms")
        print(f"99.9% within {MAX_P999_MS} ms: {'met' if p999 <= MAX_P999_MS else 'MISSED'}")
        print(f"the node's processor time for an append, its other work included: {cost} "
              f"({cost.us * self.rate / 1e6:.2f} processors)", flush=True)

    def in_time(self, name: str) -> tuple[list[Job], float]:
        """The jobs that began amid the appends, and the share of that time for which they ran."""
        found = [job for job in self.jobs if job.name == name and job.began < self.seconds]
        return found, sum(min(job.ended, self.seconds) - job.began for job in found) / self.seconds

    def report_work(self) -> bool:
        """Whether it was all done.  The group and the continuous backup are known to have caught up."""
        (copies, copying), (scavenges, scavenging) = map(self.in_time, ("rillctl backup", "a scavenge"))
        group = self.group()
        print(f"backup: the continuous one has all events, and was at most {self.backup_lag:.1f} s behind; "
              f"{len(copies)} by rillctl ran {copying:.0%} of the time")
        print(f"group: {group['totalItemsProcessed']:,} messages, {group['parkedMessageCount']:,} parked; "
              f"it was at most {self.group_lag:,.0f} behind")
        print(f"scavenge: {len(scavenges)} ran {scavenging:.0%} of the time, and removed "
              f"{sum(job.events for job in scavenges):,} events; the deletes took {self.in_time('deletes')[1]:.0%}")
        return bool(copies and scavenges and all(job.events for job in scavenges)
                    and not group["parkedMessageCount"])

    def report_slowest(self) -> None:
        over = sum(us > 1000 * MAX_P999_MS for us in self.slowest_us)
        print(f"{over} of {len(self.slowest_us)} seconds had an append over {MAX_P999_MS} ms.  The worst:")
        for second, us in sorted(enumerate(self.slowest_us), key=lambda each: -each[1])[:SLOWEST_SECONDS]:
            amid = [f"{job.name} from {job.began:.1f} to {job.ended:.1f}" for job in self.jobs
                    if job.began < second + 1 and job.ended > second]
            print(f"  second {second}: {us / 1000:.1f} ms", *amid, sep="; ")


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=10)
    parser.add_argument("--rate", type=int, default=5000, help="events a second; default 5000")
    parser.add_argument("--pause", type=float, default=300, metavar="SECONDS",
                        help="between scavenges, each of which ends with a purge; default 300")
    parser.add_argument("--millions", type=int, default=1, help="of events that the store has before")
    parser.add_argument("--scale", type=float, default=1, metavar="FACTOR",
                        help="for those, and for the number of open streams")
    parser.add_argument("--build", type=pathlib.Path, default=BUILD, help="of the node; default this one")
    parser.add_argument("--folder", default=".", help="where the store and its backups are")
    options = parser.parse_args()
    if min(options.minutes, options.rate, options.millions, options.scale) <= 0:
        parser.error("all numbers must be above 0")
    if options.pause < 0:
        parser.error("--pause must be 0 or more")
    return options


def main() -> None:
    options = read_options()
    shipping.SECONDS = 3600
    with tempfile.TemporaryDirectory(dir=options.folder, prefix="rill-bench.") as name:
        folder = pathlib.Path(name).resolve()
        (folder / "key").write_text(secrets.token_hex())
        with started(PlainNode(folder / "node", build=options.build, backup_url=str(folder / "bucket"),
                               backup_key_file=str(folder / "key"))) as node:
            trial = Trial(node, options)
            trial.prepare()
            trial.measure()
            trial.report_slowest()
            if not trial.report_work():
                sys.exit("the node's other work was not all done, so the times say too little")
