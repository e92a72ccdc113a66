"""Filling a store with the numbered events of clients/workload.h."""

import contextlib
import dataclasses
import json
import os
import pathlib
import signal
import subprocess
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from contenders import PlainNode
from load import run
from meter import Cost, Meter
from node import BUILD, START_SECONDS, Node, read_proc, wait_until
from parts import calls
from parts.sizes import running

if TYPE_CHECKING:
    from speed import Bench

RELEASE = "0.5.0"  # that the shop's targets refer to
OPEN_STREAMS, STREAM_EVENTS = 20_000, 10  # of the shop
CATEGORY_CYCLE = 5  # of so many streams in a row, two are orders


@dataclasses.dataclass(frozen=True)
class Workload:
    """clients/calls.c says what these are."""

    mode: str
    streams: int
    event_bytes: int = 0
    in_flight: int = 256


@dataclasses.dataclass(frozen=True)
class Filled:
    rate: float  # events a second
    p999_ms: float  # of the slowest million, if there were several
    slowest_ms: float
    sent_bytes: int  # of data and metadata
    cost: Cost | None = None


def shop(scale: float) -> Workload:
    cycles = max(1, round(scale * OPEN_STREAMS / CATEGORY_CYCLE))
    return Workload("shop", cycles * CATEGORY_CYCLE)


def million(scale: float) -> int:
    """The events that stand for a million.  They leave none of the shop's streams open."""
    return 1_000_000 * shop(scale).streams // OPEN_STREAMS


def orders(events: int) -> int:
    """Of so many of the shop's events, those of the category order."""
    return 2 * events // CATEGORY_CYCLE


@contextlib.contextmanager
def new_node(bench: "Bench", build: pathlib.Path = BUILD) -> Iterator[Node]:
    """With default settings, on a disk that has finished with the store before."""
    with running(bench, PlainNode, build=build) as node:
        os.sync()
        yield node


def command(node: Node, workload: Workload, start: int, end: int) -> list[str]:
    """It appends the events from start up to, but not including, end."""
    return calls.command(node.port, workload.mode, 1, workload.in_flight, 0, workload.streams,
                         f"{start}..{end}", workload.event_bytes)


def fill(node: Node, workload: Workload, start: int, end: int) -> Filled:
    meter = Meter(node.process.pid)
    filled = parse_fill(run(*command(node, workload, start, end)))
    return dataclasses.replace(filled, cost=meter.cost(end - start))


@contextlib.contextmanager
def appending(node: Node, workload: Workload, start: int, events: int) -> Iterator[Callable[[], Filled]]:
    """At most so many events, as fast as the node takes them.  Gives the function that ends that."""
    def has_begun() -> bool:
        """From its first event on, the client catches the signal."""
        caught = read_proc(f"{client.pid}/status").partition(b"SigCgt:")[2].split()
        return client.poll() is not None or bool(int(caught[0], 16) >> (signal.SIGUSR1 - 1) & 1)

    def finish() -> Filled:
        client.send_signal(signal.SIGUSR1)
        said = client.communicate()[0]
        if client.returncode != 0:
            raise RuntimeError(f"the appends failed:\n{said}")
        return parse_fill(said)

    with subprocess.Popen(command(node, workload, start, start + events),
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as client:
        try:
            wait_until(has_begun, START_SECONDS, "the appends have begun")
            yield finish
        finally:
            client.kill()


def parse_fill(said: str) -> Filled:
    millions = [json.loads(line) for line in said.splitlines()]
    return Filled(rate=sum(each["events"] for each in millions) /
                  sum(each["seconds"] for each in millions),
                  p999_ms=max(each["appended_us"][3] for each in millions) / 1000,
                  slowest_ms=max(each["appended_us"][4] for each in millions) / 1000,
                  sent_bytes=sum(each["sent_bytes"] for each in millions))


def span(start: int, end: int) -> str:
    """For a label."""
    return f"events {start + 1:,} to {end:,}" if start else f"the first {end:,} events"
