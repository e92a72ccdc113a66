"""Appends that gain least from a log of compressed blocks, beside the release.

Events of a fixed size go to few streams and have no metadata, since the release is
fastest so.  Each turn has a new store with default settings.
"""

import dataclasses
import math
import pathlib
from typing import TYPE_CHECKING

import workloads
from contenders import STREAMS
from load import EVENT_BYTES, pass_first_log
from results import Part, Row, alternately
from workloads import Workload, span

if TYPE_CHECKING:
    from speed import Bench

RELEASE = "0.4.0"  # the last without such a log
MIN_OF_RELEASE, MIN_OF_SHOP = 0.8, 0.5


@dataclasses.dataclass(frozen=True)
class Case:
    label: str
    workload: Workload
    events: int
    is_long: bool = False  # it takes minutes, so it has one round


def measure(bench: "Bench", part: Part) -> None:
    builds = bench.builds(RELEASE, part)
    bench.stop()
    for case in cases(bench.options.scale):
        part.aim(part.add(compare(bench, builds, case)), RELEASE, MIN_OF_RELEASE)
    part.aim(part.add(compare_with_shop(bench)), "shop", MIN_OF_SHOP)


def cases(scale: float) -> list[Case]:
    million = workloads.million(scale)
    single = dataclasses.replace(workloads.shop(scale), in_flight=1)
    return [
        Case("events of 100 bytes", Workload("text", STREAMS, 100), million // 2),
        Case("events of 1 MiB", Workload("text", STREAMS, 1 << 20, in_flight=16),
             math.ceil(million / 2000)),
        Case("events of 880 random bytes", Workload("random", STREAMS, 880), million // 5),
        Case("one event at a time", single, million // 50),
        Case(f"one stream of {10 * million:,} events", Workload("text", 1, EVENT_BYTES),
             10 * million, is_long=True),
        Case(f"{million:,} streams at random", Workload("scattered", million), million,
             is_long=True)]


def compare(bench: "Bench", builds: dict[str, pathlib.Path], case: Case) -> Row:
    row = Row(f"{case.label}, against {RELEASE}", "/s")
    for name in alternately(builds, 1 if case.is_long else bench.options.rounds):
        with workloads.new_node(bench, builds[name]) as node:
            if case.workload.in_flight == 1:
                pass_first_log(node)  # or the turn would measure flushes of a growing file
            filled = workloads.fill(node, case.workload, 0, case.events)
            row.add(name, filled.rate, cost=filled.cost)
    return row


def compare_with_shop(bench: "Bench") -> Row:
    """The fifth million of both, in this build."""
    million = workloads.million(bench.options.scale)
    start, end = 4 * million, 5 * million
    row = Row(f"their {span(start, end)}, against the shop's", "/s")
    for workload in (Workload("scattered", million), workloads.shop(bench.options.scale)):
        with workloads.new_node(bench) as node:
            workloads.fill(node, workload, 0, start)
            row.add(workload.mode, workloads.fill(node, workload, start, end).rate)
    return row
