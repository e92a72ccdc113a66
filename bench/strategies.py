"""Messages a second for each strategy of a consumer group, in several builds in turn.

Consumers take 20 messages at a time, from one stream or from a category of 1,000.
Prints the medians, and each as a share of the first build's.  Run it in a build folder
after `make bench`, or `make tests/bench/calls`.
"""

import argparse
import contextlib
import itertools
import pathlib
import statistics
import tempfile

from events import ADMIN, await_accounts
from groups import command, group, info, make
from load import fill, run, wrk_command
from node import Node
from parts.calls import rate

STRATEGIES = "RoundRobin", "DispatchToSingle", "Pinned", "PinnedByCorrelation"
SOURCES = {"load-0": 0, "$ce-load": -1}  # as the program `calls` names them
STREAMS, AT_ONCE = 1000, 20
MESSAGES_A_SECOND = 400_000  # more than are taken


def start_node(stack, folder, build, seconds):
    node = Node(folder, build=build)
    stack.callback(node.stop)
    node.start()
    await_accounts(node)
    fill(node, range(1, STREAMS + 1), MESSAGES_A_SECOND * seconds // STREAMS, 5)
    fill(node, [0], MESSAGES_A_SECOND * seconds, 5000)
    return node


def consume(node, case, seconds):
    protocol, source, strategy, clients = case
    settings = {"messageTimeoutMilliseconds": 60000, "maxSubscriberCount": 0,
                "resolveLinktos": False}
    if command(node, "PUT", source, namedConsumerStrategy=strategy, **settings).status == 400:
        make(node, source, namedConsumerStrategy="Pinned", **settings)  # as 0.3 runs it
    if protocol == "gRPC":
        found = rate(node.port, "consume", clients, AT_ONCE, seconds, SOURCES[source])
    else:
        run(*wrk_command(node.base, "consume.lua", clients, seconds, group(source), AT_ONCE))
        found = info(node, source, ADMIN)["totalItemsProcessed"] / seconds
    command(node, "DELETE", source)
    return found


def compare(nodes, options):
    for case in itertools.product(("gRPC", "HTTP"), SOURCES, STRATEGIES, (1, 8, 64)):
        label = " | ".join(map(str, case))
        if options.only not in label:
            continue
        rounds = [[consume(node, case, options.seconds) for node in nodes]
                  for _ in range(options.rounds)]
        medians = [statistics.median(column) for column in zip(*rounds)]
        cells = [f"{median:,.0f}/s ({median / medians[0]:.2f})" for median in medians]
        print("|", label, "|", " | ".join(cells), "|", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=1)
    parser.add_argument("--only", default="", help="the rows that contain this")
    parser.add_argument("builds", nargs="+", metavar="BUILD")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=".", prefix="rill-bench.") as folder, \
            contextlib.ExitStack() as stack:
        compare([start_node(stack, pathlib.Path(folder, str(n)).resolve(), build, options.seconds)
                 for n, build in enumerate(options.builds)], options)
