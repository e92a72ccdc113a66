"""How fast a new user-defined index is filled while appends go on, with default settings.

DATA is a node's folder with the shop's events, which grows.  `LOADER PORT fill FROM TO` appends
more of them, as fast as the node takes them.
"""

import argparse
import pathlib
import subprocess
import time
from collections.abc import Callable

from events import ADMIN, started
from node import Node, wait_until
from user_indexes import Index, computed, field

ORDERS = "rec => rec.position.stream.startsWith('order-')"
CASES = {"type": "rec => rec.schema.name == 'orderCreated'", "category": ORDERS,
         "all": "rec => true", "computed": computed(ORDERS),
         "computed-all": computed("rec => true")}
MAX_EVENTS = 10_000_000
BASELINE_SECONDS = 15
GENERATION = 200_000  # events after which the shop begins new streams


def end_of(node: Node) -> int:
    return node.request("GET", "/indexes/user", headers=ADMIN).json()["end"]


def append_during(node: Node, loader: str, work: Callable[[], object]) -> tuple[float, float]:
    """Returns the seconds that the work took, and the appends a second meanwhile."""
    before, start = end_of(node), time.monotonic()
    first = before * GENERATION
    with subprocess.Popen([loader, str(node.port), "fill", str(first), str(first + 10**8)],
                          stdout=subprocess.DEVNULL) as client:
        try:
            work()
            assert client.poll() is None, "the appends have failed"
        finally:
            client.kill()
    seconds = time.monotonic() - start
    return seconds, (end_of(node) - before) / seconds


def measure(node: Node, loader: str, case: str) -> None:
    def fill() -> None:
        index.create(CASES[case], field("customer", "rec => rec.value.customerId"))
        while index.status()["position"] < events:
            time.sleep(0.2)

    _, alone = append_during(node, loader, lambda: time.sleep(BASELINE_SECONDS))
    index, events = Index(node), min(end_of(node), MAX_EVENTS)
    seconds, beside = append_during(node, loader, fill)
    print(f"{case}: {events:,} events at {events / seconds:,.0f}/s; appends {alone:,.0f}/s before, "
          f"{beside / alone:.0%} of that meanwhile", flush=True)
    index.do("DELETE")
    time.sleep(BASELINE_SECONDS / 2)  # its rows are deleted in the background


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", metavar="DATA")
    parser.add_argument("loader", metavar="LOADER")
    parser.add_argument("cases", metavar="CASE", nargs="*", help="of " + ", ".join(CASES) + "; else all")
    options = parser.parse_args()
    data, loader, cases = options.data, options.loader, options.cases
    with started(Node(pathlib.Path(data), projector=True)) as node:
        wait_until(lambda: "rill-projector: serves" in node.output, 60, "the projector runs")
        append_during(node, loader, lambda: time.sleep(BASELINE_SECONDS))  # fills the caches
        for case in cases or CASES:
            measure(node, loader, case)
