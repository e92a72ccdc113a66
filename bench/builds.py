#!/usr/bin/env python3
"""What a change costs: builds of Rill measured in turn.

Starts a node of each build folder, and measures durable appends of 300 bytes at
one after the other, --rounds times, and their size on the disk.  Prints medians,
and the medians of each round's ratios to the first.  Needs wrk.

usage: builds.py [--rounds N] [--seconds N] [--categories N] BUILD BUILD...
"""

import argparse
import pathlib
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

from events import await_accounts  # noqa: E402
from load import EVENT_BYTES, wrk  # noqa: E402
from node import Node  # noqa: E402
from parts.sizes import await_tidy, count_events, table_bytes  # noqa: E402
from processes import processor_seconds  # noqa: E402
from results import Row  # noqa: E402


class Contender:
    """A node of one build; its streams are as many as its categories."""

    def __init__(self, name, node, categories):
        self.name, self.node, self.categories = name, node, categories

    def append(self, clients, batch, seconds):
        """Events a second, and µs of the worker's processor time for each."""
        worker = self.node.worker_pids()[0]
        first, begun = count_events(self.node), processor_seconds(worker)
        rate = batch * wrk(self.node.base, "post.lua", clients, seconds,
                           "/streams/N-load", self.categories, batch,
                           EVENT_BYTES)
        spent = processor_seconds(worker) - begun
        return rate, 1e6 * spent / (count_events(self.node) - first)


def measure_appends(contenders, options):
    for clients, batch in (1, 1), (64, 1), (64, 100):
        rates = Row(f"appends of {batch}, {clients} clients", "/s")
        spent = Row("the worker's time for an event", " µs")
        for _ in range(options.rounds):
            for one in contenders:
                rate, time = one.append(clients, batch, options.seconds)
                rates.add(one.name, rate)
                spent.add(one.name, time)
        yield rates
        yield spent


def measure_disk(contenders):
    """Stops the nodes."""
    row = Row("tables, an event", " bytes")
    for one in contenders:
        events = count_events(one.node)
        await_tidy(one.node, events)
        one.node.stop()
        row.add(one.name, table_bytes(one.node) / events)
    yield row


def tell(rows):
    for row in rows:
        first, *others = row.samples
        print(f"{row.label}: " + ", ".join(
            f"{name} {row.cell(name)}" for name in row.samples) + "; ratio " +
              ", ".join(f"{row.ratio(first, of=name):.3f}" for name in others),
              flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--seconds", type=int, default=2)
    parser.add_argument("--categories", type=int, default=1000)
    parser.add_argument("builds", nargs="+", metavar="BUILD")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        contenders = []
        for n, build in enumerate(options.builds):
            node = Node(pathlib.Path(folder) / str(n), build=build)
            contenders.append(Contender(build, node, options.categories))
        try:
            for one in contenders:
                one.node.start()
                await_accounts(one.node)
            tell(measure_appends(contenders, options))
            tell(measure_disk(contenders))
        finally:
            for one in contenders:
                one.node.stop()


if __name__ == "__main__":
    main()
