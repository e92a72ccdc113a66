"""Conditional appends and short reads beside UmaDB, or beside Tephra.

The workload is that of github.com/pyeventsourcing/event-store-benchmark, and appends of
many events.  Each round has two new stores, and the server that waits for its turn is stopped.
"""

import collections
import contextlib
import functools
import os
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from load import pass_first_log
from parts import calls
from parts.sizes import running
from processes import family, stopped
from results import BRIEF_WARM_SECONDS, Part, Row, in_order_of
from tephra_server import Tephra
from umadb_server import UmaDB

if TYPE_CHECKING:
    from speed import Bench

STREAMS, EVENTS = 5000, 10  # that are read; writers' streams get as long
FILLERS = 16

# events: of a call.  goal: against UmaDB.  length: so many times --seconds.
# Reads come first, while the stores are equal.
Case = collections.namedtuple("Case", "label mode clients events goal length")
READS = [Case("reads of 10 events, 1 reader", "read", 1, EVENTS, 1.25, 0.5),
         Case("reads of 10 events, 64 readers", "read", 64, EVENTS, 1.25, 0.5)]
APPENDS = [Case("conditional appends, 1 writer", "expect", 1, 1, 1.5, 1),
           *(Case(f"conditional appends, {n} writers", "expect", n, 1, 1.2, 1)
             for n in (16, 64, 256)),
           *(Case(f"events in appends of {n}, 16 writers", "bulk", 16, n, None, 1)
             for n in (64, 512))]

# call: as Tephra.call()
Server = collections.namedtuple("Server", "name call pids")


def measure_umadb(bench: "Bench", part: Part) -> None:
    for case, row in compare(bench, UmaDB).items():
        part.judge_ratio(case.label, row, "UmaDB")
        part.add(row)
        if case.goal is not None:
            part.aim(row, "UmaDB", case.goal)


def measure_tephra(bench: "Bench", part: Part) -> None:
    for case, row in compare(bench, Tephra).items():
        part.judge_ratio(case.label, row, "Tephra")
        part.add(row)


def compare(bench: "Bench", kind: type) -> dict[Case, Row]:
    bench.stop()
    rows = {case: Row(case.label, "/s") for case in APPENDS + READS}
    for number in range(bench.options.rounds):
        with new_servers(bench, kind) as servers:
            for case in READS + APPENDS:
                take_turns(rows[case], case, in_order_of(number, servers), bench.options.seconds)
    return rows


def call_by_grpc(port: int, prefix: str, mode: str, clients: int, *more: float) -> dict:
    return calls.make(port, prefix + mode, clients, 1, *more)


@contextlib.contextmanager
def new_servers(bench: "Bench", kind: type) -> Iterator[list[Server]]:
    with contextlib.ExitStack() as stack:
        rival = kind(bench.new_folder())
        rival.start()
        stack.callback(bench.remove, rival.folder)
        stack.callback(rival.stop)
        call: Callable[..., dict] = (rival.call if kind is Tephra
                                     else functools.partial(call_by_grpc, rival.port, "uma-"))
        node = stack.enter_context(running(bench))
        pass_first_log(node)
        servers = [Server("Rill", functools.partial(call_by_grpc, node.port, ""),
                          family(node.process.pid)),
                   Server(kind.__name__, call, [rival.process.pid])]
        for server in servers:
            server.call("fill", FILLERS, 0, STREAMS, EVENTS)
        os.sync()
        yield servers


def take_turns(row, case, servers, seconds):
    for server, other in zip(servers, reversed(servers)):
        with stopped(other.pids):
            rate(server, case, BRIEF_WARM_SECONDS)
            row.add(server.name, rate(server, case, case.length * seconds))


def rate(server, case, seconds):
    """Reads, or appended events, a second."""
    told = server.call(case.mode, case.clients, seconds, STREAMS, max(case.events, EVENTS))
    assert told["events"] == told["calls"] * case.events, told
    return told["calls" if case in READS else "events"] / told["seconds"]
