"""The load of a business application, with default settings.

Its first million events are appended and read in each round, beside the release.
"""

from collections.abc import Iterator
from typing import TYPE_CHECKING

import workloads
from meter import Cost
from node import Node
from parts import calls
from results import BRIEF_WARM_SECONDS, Part, Row, alternately
from workloads import RELEASE, span

if TYPE_CHECKING:
    from speed import Bench

READERS = 16
MIN_APPENDS, MIN_ANY, MIN_ALL, MIN_OTHERS = 1.5, 1.6, 0.75, 0.9  # of the release's


def measure(bench: "Bench", part: Part) -> None:
    builds, rows = bench.builds(RELEASE, part), {}
    bench.stop()
    for name in alternately(builds, bench.options.rounds):
        with workloads.new_node(bench, builds[name]) as node:
            for label, goal, rate, cost in take_turn(node, bench.options.scale, bench.options.seconds):
                row = rows.setdefault((label, goal), Row(f"{label}, against {RELEASE}", "/s"))
                row.add(name, rate, cost=cost)
    for (_, goal), row in rows.items():
        part.aim(part.add(row), RELEASE, goal)


def take_turn(node: Node, scale: float, seconds: float) -> Iterator[tuple[str, float, float, Cost | None]]:
    """Labels, goals, rates and costs.  Recent streams are loaded before other reads evict them."""
    shop, events = workloads.shop(scale), workloads.million(scale)
    recent = events - shop.streams * workloads.STREAM_EVENTS
    filled = workloads.fill(node, shop, 0, events)
    yield span(0, events), MIN_APPENDS, filled.rate, filled.cost
    yield (f"loading one of the last {shop.streams:,} streams", MIN_OTHERS,
           load_streams(node, shop.streams, f"{recent}..{events}", seconds), None)
    yield "loading any stream", MIN_ANY, load_streams(node, shop.streams, f"0..{events}", seconds), None
    yield "reading `$all`", MIN_ALL, read_once(node, "all", events), None
    yield "reading a category", MIN_OTHERS, read_once(node, "shop-category", workloads.orders(events)), None


def load_streams(node: Node, open_streams: int, events: str, seconds: float) -> float:
    """Streams a second."""
    for length in (BRIEF_WARM_SECONDS, seconds):
        told = calls.make(node.port, "shop-streams", 1, READERS, length, open_streams, events)
    return told["calls"] / told["seconds"]


def read_once(node: Node, mode: str, events: int) -> float:
    """Events a second."""
    calls.make(node.port, mode, 1, 1, 0, 0, 1)  # the first sign-in hashes a password
    told = calls.make(node.port, mode, 1, 1, 0, 0, events)
    if told["events"] != events:
        raise RuntimeError(f"{mode} read {told['events']} of {events} events")
    return told["events_per_second"]
