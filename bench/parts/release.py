"""This build beside earlier releases: appends, the slowest of them, and reading $all.

Each turn of appends has a new store, and the other build does not run meanwhile.
"""

import collections
import contextlib
import os

from contenders import STREAMS, PlainNode
from load import pass_first_log
from parts import calls, packages
from parts.sizes import running
from processes import family, stopped
from results import BRIEF_WARM_SECONDS, Part, Row, alternately

RELEASE = "0.3.0"
BATCH_RELEASE = "0.4.0"
MAX_SLOWEST = 0.6
ALL_EVENTS, MIN_ALL = 200_000, 1.9  # they take more room than the cache has

# load: of a node and seconds; gives appends a second, and the 99.9th percentile in ms.
# length: so many times --seconds.  A long run has checkpoints and a new log file in it.
Case = collections.namedtuple("Case", "label load goal length", defaults=(1,))
LONG = 2
LOG_APPENDS = 20_000  # fill a log file


def by_grpc(mode, connections, at_once):
    def load(node, seconds):
        told = calls.make(node.port, mode, connections, at_once, seconds, STREAMS)
        return told["events"] / told["seconds"], told["answered_us"][3] / 1000
    return load


def by_tcp(node, seconds):
    return packages.load(node, 100, 1, 0, seconds)["appends"] / seconds, None


# The cases of each store.  One writer leaves it almost empty.
STORES = [
    [Case("gRPC appends, 1 writer", by_grpc("append", 1, 1), 1.0),
     Case("TCP appends, 100 writers", by_tcp, 1.0, 0.5)],
    [Case("gRPC appends, 16 writers", by_grpc("append", 16, 1), 1.25, LONG)],
    [Case("gRPC appends, 64 writers", by_grpc("append", 64, 1), 1.4, LONG)],
    [Case("gRPC appends, 256 writers", by_grpc("append", 256, 1), 1.5)]]
BATCH = Case("one BatchAppend, 256 in flight", by_grpc("batch", 1, 256), 1.8)


def measure(bench, part):
    builds = bench.builds(RELEASE, part)
    bench.stop()
    found = [each for cases in STORES for each in compare(bench, builds, cases)]
    for case, rates, _ in sorted(found, key=lambda each: each[0].load is by_tcp):
        part.aim(part.add(rates), RELEASE, case.goal)
    for case, _, slowest in found:
        if case.length == LONG:
            part.aim(part.add(slowest), RELEASE, MAX_SLOWEST, is_limit=True)
    part.aim(part.add(compare_reading(bench, builds)), RELEASE, MIN_ALL)


def measure_batch(bench, part: Part) -> None:
    builds = bench.builds(BATCH_RELEASE, part)
    bench.stop()
    (_, rates, _), = compare(bench, builds, [BATCH])
    part.aim(part.add(rates), BATCH_RELEASE, BATCH.goal)


@contextlib.contextmanager
def new_node(bench, build):
    with running(bench, PlainNode, build=build, tcp=True) as node:
        pass_first_log(node)
        os.sync()
        yield node


def compare(bench, builds, cases):
    """Of each case: itself, a row of rates, and a row of the slowest appends."""
    found = [(case, Row(case.label, "/s"), Row(f"{case.label}: 99.9th percentile", " ms"))
             for case in cases]
    for name in alternately(builds, bench.options.rounds):
        with new_node(bench, builds[name]) as node:
            for case, rates, slowest in found:
                rate, ms = take_turn(node, case, case.length * bench.options.seconds)
                rates.add(name, rate)
                slowest.add(name, ms)
    return found


def take_turn(node, case, seconds):
    """A long run that was too slow to fill a log file is made again, for longer."""
    case.load(node, BRIEF_WARM_SECONDS)
    rate, ms = case.load(node, seconds)
    if case.length == LONG and rate * seconds < LOG_APPENDS:
        return case.load(node, LOG_APPENDS / rate)
    return rate, ms


def compare_reading(bench, builds):
    """Each build reads a store that it has written itself."""
    row = Row("reading `$all` from the start, in events", "/s")
    with contextlib.ExitStack() as stack:
        nodes = {name: stack.enter_context(running(bench, PlainNode, build=build))
                 for name, build in builds.items()}
        pids = {name: family(node.process.pid) for name, node in nodes.items()}
        for node in nodes.values():
            fill_at_random(node)
            read_all(node, 0)
        os.sync()
        for name in alternately(nodes, bench.options.rounds):
            with stopped([pid for other in pids if other != name for pid in pids[other]]):
                row.add(name, read_all(nodes[name], bench.options.seconds / 4))
    return row


def fill_at_random(node):
    events = 0
    while events < ALL_EVENTS:
        events += calls.make(node.port, "batch", 1, 256, 0.25, STREAMS)["events"]


def read_all(node, seconds):
    """The first ALL_EVENTS, at least once."""
    return calls.rate(node.port, "all", 1, 1, seconds, 0, ALL_EVENTS)
