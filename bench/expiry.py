"""What a store keeps of events that have expired, and what removing them costs.

In each round a node gets --events events, and is scavenged once they have expired:

    long    100 streams whose $maxCount keeps one event in 1,000
    short   the shop, with a $maxAge: ten events in a stream, five with one correlation id

It prints by how many bytes each file has grown for an event, from the second round to the last.
The first two make the free pages that the others reuse.
"""

import argparse
import collections
import json
import pathlib
import tempfile
import time

import workloads
from contenders import PlainNode
from events import ADMIN, event, started, write
from node import Node, rillctl
from processes import family, processor_seconds

LONG_STREAMS = 100
MAX_AGE_SECONDS = 1
WARM_ROUNDS = 2
WORKLOADS = {"long": workloads.Workload("text", LONG_STREAMS, 300), "short": workloads.shop(0.1)}


def set_retention(node: Node, events: int) -> None:
    limits = {name: {"$maxAge": MAX_AGE_SECONDS}
              for name in ("order", "cart", "payment", "shipment")}
    limits["load"] = {"$maxCount": max(1, events // 1000 // LONG_STREAMS)}
    write(node, "$settings", [event({"$categoryRetention": limits})], headers=ADMIN)


def file_sizes(node: Node) -> collections.Counter[str]:
    sizes: collections.Counter[str] = collections.Counter()
    for file in (node.data / "store").glob("*.db"):
        sizes["segment-*.db" if file.name.startswith("segment-") else file.name] += (
            file.stat().st_size)
    return sizes


def run(node: Node, command: str) -> None:
    status, output = rillctl(node.data / "run/rill.json", command)
    assert status == 0, output


def scavenge(node: Node) -> float:
    """The agent's processor time for each event that it has removed, in microseconds."""
    agent = family(node.pid_of("rill-agent"))[-1]
    before = processor_seconds(agent)
    run(node, "scavenge")
    removed = json.loads((node.data / "store/scavenged").read_text())["events"]
    return (processor_seconds(agent) - before) * 1e6 / removed


def measure(node: Node, name: str, events: int, rounds: int) -> None:
    set_retention(node, events)
    sizes = []
    for number in range(rounds):
        workloads.fill(node, WORKLOADS[name], number * events, (number + 1) * events)
        time.sleep(MAX_AGE_SECONDS)
        cost = scavenge(node)
        sizes.append(file_sizes(node))
        print(f"{name}, round {number + 1}: {sizes[-1].total() / 2**20:.1f} MiB; "
              f"the scavenge took {cost:.1f} µs of processor time for an event", flush=True)
    run(node, "verify")
    grown = sizes[-1] - sizes[WARM_ROUNDS - 1]
    for file, size in [*grown.most_common(), ("all files", grown.total())]:
        print(f"  {file:16} {size / events / (rounds - WARM_ROUNDS):6.1f} bytes for an event")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--events", type=int, default=200_000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("workloads", nargs="*", default=list(WORKLOADS))
    options = parser.parse_args()
    if options.rounds <= WARM_ROUNDS or not set(options.workloads) <= set(WORKLOADS):
        parser.error(f"give more than {WARM_ROUNDS} rounds, of: {', '.join(WORKLOADS)}")
    for name in options.workloads:
        with tempfile.TemporaryDirectory() as folder, \
                started(PlainNode(pathlib.Path(folder, "node"), scavenge_hours=0)) as node:
            measure(node, name, options.events, options.rounds)
