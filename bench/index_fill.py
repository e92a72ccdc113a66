"""How fast a new user-defined index is filled while appends go on, with default settings.

DATA is a node's folder, which may be new.  It first grows to --millions of the shop's events, and
keeps growing during the measurements.
"""

import argparse
import pathlib
import subprocess
import time
from collections.abc import Callable

import workloads
from events import ADMIN, started
from node import Node, wait_until
from user_indexes import Index, computed, field

ORDERS = "rec => rec.position.stream.startsWith('order-')"
CASES = {"type": "rec => rec.schema.name == 'orderCreated'", "category": ORDERS,
         "all": "rec => true", "computed": computed(ORDERS),
         "computed-all": computed("rec => true")}
MAX_EVENTS = 10_000_000
BASELINE_SECONDS = 15
SHOP = workloads.shop(1)
GENERATION = 200_000  # events after which the shop begins new streams


def end_of(node: Node) -> int:
    return node.request("GET", "/indexes/user", headers=ADMIN).json()["end"]


def append_during(node: Node, work: Callable[[], object]) -> tuple[float, float]:
    """Returns the seconds that the work took, and the appends a second meanwhile."""
    before, start = end_of(node), time.monotonic()
    first = before * GENERATION
    with subprocess.Popen(workloads.command(node, SHOP, first, first + 10**8),
                          stdout=subprocess.DEVNULL) as client:
        try:
            work()
            assert client.poll() is None, "the appends have failed"
        finally:
            client.kill()
    seconds = time.monotonic() - start
    return seconds, (end_of(node) - before) / seconds


def grow(node: Node, events: int) -> None:
    before = end_of(node)
    if before < events:
        workloads.fill(node, SHOP, before * GENERATION, before * GENERATION + events - before)


def measure(node: Node, case: str) -> None:
    def fill() -> None:
        index.create(CASES[case], field("customer", "rec => rec.value.customerId"))
        while index.status()["position"] < events:
            time.sleep(0.2)

    _, alone = append_during(node, lambda: time.sleep(BASELINE_SECONDS))
    index, events = Index(node), min(end_of(node), MAX_EVENTS)
    seconds, beside = append_during(node, fill)
    print(f"{case}: {events:,} events at {events / seconds:,.0f}/s; appends {alone:,.0f}/s before, "
          f"{beside / alone:.0%} of that meanwhile", flush=True)
    index.do("DELETE")
    time.sleep(BASELINE_SECONDS / 2)  # its rows are deleted in the background


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", metavar="DATA")
    parser.add_argument("--millions", type=float, default=1, help="default: %(default)s")
    parser.add_argument("cases", metavar="CASE", nargs="*", help="of " + ", ".join(CASES) + "; else all")
    options = parser.parse_intermixed_args()
    with started(Node(pathlib.Path(options.data), projector=True)) as node:
        wait_until(lambda: "rill-projector: serves" in node.output, 60, "the projector runs")
        grow(node, int(options.millions * 1_000_000))
        append_during(node, lambda: time.sleep(BASELINE_SECONDS))  # fills the caches
        for case in options.cases or CASES:
            measure(node, case)
