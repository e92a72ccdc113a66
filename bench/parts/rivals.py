"""Conditional appends and short reads beside UmaDB, or beside Tephra.

The workload is that of github.com/pyeventsourcing/event-store-benchmark, and appends of
many events.  The release takes part too.  Each round has new stores, and the servers that wait
for their turn are stopped.
"""

import collections
import contextlib
import functools
import os
import pathlib
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from contenders import PlainNode
from load import pass_first_log
from meter import Meter
from node import BUILD
from parts import calls
from parts.sizes import running
from processes import family, stopped
from results import BRIEF_WARM_SECONDS, Part, Row, in_order_of
from tephra_server import Tephra
from umadb_server import UmaDB
from workloads import RELEASE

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
           *(Case(f"events in appends of {n}, 16 writers", "bulk", 16, n, goal, 1)
             for n, goal in ((64, None), (512, 1)))]

# call: as Tephra.call()
Server = collections.namedtuple("Server", "name call pid")


def measure_umadb(bench: "Bench", part: Part) -> None:
    for case, row in compare(bench, UmaDB, bench.builds(RELEASE, part)).items():
        part.judge_ratio(case.label, row, "UmaDB")
        part.add(row)
        if case.goal is not None:
            part.aim(row, "UmaDB", case.goal)


def measure_tephra(bench: "Bench", part: Part) -> None:
    for case, row in compare(bench, Tephra, {"Rill": BUILD}).items():
        part.judge_ratio(case.label, row, "Tephra")
        part.add(row)


def compare(bench: "Bench", kind: type, builds: dict[str, pathlib.Path]) -> dict[Case, Row]:
    bench.stop()
    rows = {case: Row(case.label, "/s") for case in APPENDS + READS}
    for number in range(bench.options.rounds):
        with new_servers(bench, kind, builds) as servers:
            for case in READS + APPENDS:
                take_turns(rows[case], case, in_order_of(number, servers), bench.options.seconds)
    return rows


def call_by_grpc(port: int, prefix: str, mode: str, clients: int, *more: float) -> dict:
    return calls.make(port, prefix + mode, clients, 1, *more)


@contextlib.contextmanager
def new_servers(bench: "Bench", kind: type, builds: dict[str, pathlib.Path]) -> Iterator[list[Server]]:
    with contextlib.ExitStack() as stack:
        rival = kind(bench.new_folder())
        rival.start()
        stack.callback(bench.remove, rival.folder)
        stack.callback(rival.stop)
        call: Callable[..., dict] = (rival.call if kind is Tephra
                                     else functools.partial(call_by_grpc, rival.port, "uma-"))
        servers = []
        for name, build in builds.items():
            node = stack.enter_context(running(bench, PlainNode, build=build))
            pass_first_log(node)
            servers.append(Server(name, functools.partial(call_by_grpc, node.port, ""), node.process.pid))
        servers.append(Server(kind.__name__, call, rival.process.pid))
        for server in servers:
            server.call("fill", FILLERS, 0, STREAMS, EVENTS)
        os.sync()
        yield servers


def take_turns(row: Row, case: Case, servers: list[Server], seconds: float) -> None:
    for server in servers:
        with stopped([pid for other in servers if other is not server for pid in family(other.pid)]):
            load(server, case, BRIEF_WARM_SECONDS)
            meter = Meter(server.pid)
            told = load(server, case, case.length * seconds)
            if case in READS:
                row.add(server.name, told["calls"] / told["seconds"])
            else:
                row.add(server.name, told["events"] / told["seconds"], cost=meter.cost(told["events"]))


def load(server: Server, case: Case, seconds: float) -> dict:
    told = server.call(case.mode, case.clients, seconds, STREAMS, max(case.events, EVENTS))
    assert told["events"] == told["calls"] * case.events, told
    return told
