"""Conditional appends and short reads beside UmaDB, by the same client.

The workload is that of github.com/pyeventsourcing/event-store-benchmark.  Each round has
two new stores, and the server that waits for its turn is stopped.
"""

import collections
import contextlib
import os

from load import pass_first_log
from parts import calls
from parts.sizes import running
from processes import family, stopped
from results import BRIEF_WARM_SECONDS, Row, in_order_of
from umadb_server import UmaDB

STREAMS, EVENTS = 5000, 10  # that are read; writers' streams get as long
FILLERS = 16

# length: so many times --seconds.  Reads come first, while the stores are equal.
Case = collections.namedtuple("Case", "label mode clients goal length")
READS = [Case("reads of 10 events, 1 reader", "read", 1, 1.25, 0.5),
         Case("reads of 10 events, 64 readers", "read", 64, 1.25, 0.5)]
APPENDS = [Case("conditional appends, 1 writer", "expect", 1, 1.5, 1),
           *(Case(f"conditional appends, {n} writers", "expect", n, 1.2, 1)
             for n in (16, 64, 256))]

# prefix: of its modes in calls.c
Server = collections.namedtuple("Server", "name port prefix pids")


def measure(bench, part):
    bench.stop()
    rows = {case: Row(case.label, "/s") for case in APPENDS + READS}
    for number in range(bench.options.rounds):
        with new_servers(bench) as servers:
            for case in READS + APPENDS:
                take_turns(rows[case], case, in_order_of(number, servers), bench.options.seconds)
    for case, row in rows.items():
        part.aim(part.add(row), "UmaDB", case.goal)


@contextlib.contextmanager
def new_servers(bench):
    with contextlib.ExitStack() as stack:
        umadb = UmaDB(bench.new_folder())
        umadb.start()
        stack.callback(bench.remove, umadb.folder)
        stack.callback(umadb.stop)
        node = stack.enter_context(running(bench))
        pass_first_log(node)
        servers = [Server("Rill", node.port, "", family(node.process.pid)),
                   Server("UmaDB", umadb.port, "uma-", umadb.pids())]
        for server in servers:
            calls.make(server.port, server.prefix + "fill", FILLERS, 1, 0, STREAMS, EVENTS)
        os.sync()
        yield servers


def take_turns(row, case, servers, seconds):
    for server, other in zip(servers, reversed(servers)):
        with stopped(other.pids):
            rate(server, case, BRIEF_WARM_SECONDS)
            row.add(server.name, rate(server, case, case.length * seconds))


def rate(server, case, seconds):
    """Calls a second."""
    told = calls.make(server.port, server.prefix + case.mode, case.clients, 1, seconds,
                      STREAMS, EVENTS)
    assert told["events"] == told["calls"] * (EVENTS if case in READS else 1), told
    return told["calls"] / told["seconds"]
