"""A switch there and back, with the shop's events: the lag, its cost to writers, and their wait.

The old server is a second Rill with KurrentDB's settings, on the same processors and disk.
Five million events need 5 GB.  First run `make tests/bench/calls`.
"""

import argparse
import contextlib
import os
import pathlib
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Iterator

import grpc

import workloads
from calls import event, events_of, read_request
from events import ADMIN
from node import program_of
from old_server import LaunchedNode, SignedClient
from processes import family, stopped
from switching import NewNode

TICK_SECONDS = 0.1  # a paced load appends its share at the start of each
MARKS = "marks"  # the stream by which the lag is measured
TURNS = 3
SLOWED_SHARE = 0.1  # of the time, a slowed server answers
PATIENCE_SECONDS = 1800


def say(text: str) -> None:
    print(text, flush=True)


@contextlib.contextmanager
def in_thread(work) -> Iterator[None]:
    """work(is_over) runs beside the block."""
    is_over = threading.Event()
    thread = threading.Thread(target=work, args=[is_over], daemon=True)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
    thread.join()


def gateway_of(server: LaunchedNode) -> list[int]:
    return [pid for pid in family(server.process.pid) if program_of(pid) == "rill-gateway"]


def slowed(server: LaunchedNode) -> contextlib.AbstractContextManager:
    def throttle(is_over: threading.Event) -> None:
        while not is_over.wait(SLOWED_SHARE * TICK_SECONDS):
            with stopped(gateway):
                is_over.wait((1 - SLOWED_SHARE) * TICK_SECONDS)

    gateway = gateway_of(server)
    return in_thread(throttle)


class Switch:
    def __init__(self, old: LaunchedNode, new: NewNode, options: argparse.Namespace) -> None:
        self.old, self.new, self.options = old, new, options
        self.writers_at, self.other = old, new
        self.events = self.marks = 0

    def fill(self, count: int) -> workloads.Filled:
        self.events += count
        return workloads.fill(self.writers_at, workloads.shop(1), self.events - count, self.events)

    def mark(self) -> int:
        self.writers_at.client.append(MARKS, event())
        self.marks += 1
        return self.marks - 1

    def catch_up(self) -> float:
        """The seconds until the other server has what has been written."""
        began, number = time.monotonic(), self.mark()
        while not events_of(self.other.client.read(MARKS, start=number, count=1)):
            if time.monotonic() > began + PATIENCE_SECONDS:
                sys.exit(f"it does not catch up: {self.new.status()}")
            time.sleep(TICK_SECONDS)
        return time.monotonic() - began

    def await_comparison(self) -> float:
        began = time.monotonic()
        while (status := self.new.status())["compared"] < 1:
            if status["state"] == "stopped" or time.monotonic() > began + PATIENCE_SECONDS:
                sys.exit(f"the comparison does not end: {status}")
            time.sleep(0.5)
        return time.monotonic() - began

    def load(self) -> None:
        self.new.switch("follow", self.old.url)
        filled = self.fill(self.options.events)
        say(f"{self.events:,} events, appended at {filled.rate:,.0f}/s; Rill has them {self.catch_up():.1f} s later, "
            f"and has compared them after another {self.await_comparison():.1f} s")

    def write_steadily(self, seconds: float) -> tuple[float, list[float]]:
        """The rate that was reached, and when the mark of each tick was acknowledged."""
        began, first, times = time.monotonic(), self.events, []
        for tick in range(1, round(seconds / TICK_SECONDS) + 1):
            self.fill(round(self.options.rate * TICK_SECONDS))
            self.mark()
            times.append(time.monotonic())
            time.sleep(max(0, began + tick * TICK_SECONDS - times[-1]))
        return (self.events - first) / (time.monotonic() - began), times

    def measure_lag(self, title: str) -> None:
        """From the acknowledgement on one server until a subscriber of the other has the event."""
        def subscribe(_is_over: threading.Event) -> None:
            with SignedClient(self.other.address, seconds=PATIENCE_SECONDS) as client:
                for answer in client.call_read(read_request(MARKS, start=before)):
                    if answer.HasField("event"):
                        arrivals.append(time.monotonic())
                    if len(arrivals) == round(self.options.seconds / TICK_SECONDS):
                        return

        arrivals, before = [], self.marks - 1
        with in_thread(subscribe):
            rate, times = self.write_steadily(self.options.seconds)
        lags = [1000 * (arrival - sent) for sent, arrival in zip(times, arrivals, strict=True)]
        say(f"{title} {rate:,.0f} events a second: the lag is {statistics.median(lags):,.0f} ms (median), "
            f"{max(lags):,.0f} ms at most, and {lags[-1]:,.0f} ms at the end")

    def measure_appends(self) -> workloads.Filled:
        """The turn with the median rate."""
        turns = [self.fill(self.options.turn) for _ in range(TURNS)]
        return sorted(turns, key=lambda turn: turn.rate)[TURNS // 2]

    def measure_mirrored_appends(self) -> dict[str, workloads.Filled]:
        found = {}
        for name, condition in (("stalled", lambda: stopped(gateway_of(self.old))),
                                ("slowed", lambda: slowed(self.old)), ("well", contextlib.nullcontext)):
            with condition():
                found[f"the old server is {name}"] = self.measure_appends()
                lag = self.new.status()["lagEvents"]
            say(f"while the old server is {name}, the status shows a lag of {lag:,} events; "
                f"it has them {self.catch_up():.1f} s later")
        return found

    def await_writes(self, server: LaunchedNode, command) -> None:
        """Until the server takes an append, or the command has ended."""
        while command.poll() is None:
            with contextlib.suppress(grpc.RpcError):
                server.client.append("first-write", event())
                return
            time.sleep(0.02)

    def turn(self, action: str) -> None:
        """The writers stop just before the command.  At the old server they can begin only when it has ended."""
        estimates = [line for line in self.new.switch(action, "--dry-run").splitlines() if "wait" in line]
        self.write_steadily(min(2, self.options.seconds))
        began = time.monotonic()
        with self.new.begin(action) as command:
            if action == "over":
                self.await_writes(self.new, command)
            else:
                command.wait()
            waited, said = time.monotonic() - began, command.communicate()[0]
        if command.returncode != 0:
            sys.exit(f"switch {action} has failed:\n{said}")
        self.writers_at, self.other = self.other, self.writers_at
        say(f"switch {action}, with {self.events:,} events: writers wait {waited:.1f} s.  "
            f"The dry run said: {' '.join(estimates)}")

    def run(self) -> None:
        self.load()
        self.measure_lag("following")
        self.turn("over")
        self.measure_lag("mirroring")
        appends = self.measure_mirrored_appends()
        self.await_comparison()
        self.turn("back")
        self.new.switch("finish", "--force")
        self.writers_at = self.new
        plain = self.measure_appends()
        for name, filled in {"there is no mirror": plain, **appends}.items():
            say(f"appends to Rill while {name}: {filled.rate:,.0f}/s, ratio {filled.rate / plain.rate:.2f}; "
                f"99.9% within {filled.p999_ms:.0f} ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--events", type=int, default=5_000_000, help="before the measurements")
    parser.add_argument("--rate", type=int, default=5000, help="events a second, while the lag is measured")
    parser.add_argument("--seconds", type=float, default=20, help="for so long, in each direction")
    parser.add_argument("--turn", type=int, default=30_000, help="events in a turn of appends at full speed")
    options = parser.parse_args()
    os.environ["RILL_AUTHORIZATION"] = ADMIN["Authorization"]
    with tempfile.TemporaryDirectory(prefix="rill-bench.") as folder, contextlib.ExitStack() as stack:
        old = LaunchedNode(pathlib.Path(folder, "old"), "--max-append-size=1048576")
        new = NewNode(pathlib.Path(folder, "new"))
        for server in old, new:
            stack.callback(server.stop)
            server.start()
        Switch(old, new, options).run()
