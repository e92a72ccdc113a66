"""What a request costs, from the web server's accept to the answer, part by part.

Starts a node of each build folder, and beside them a FastCGI program that does
nothing, behind the same web server.  The same requests go to all of them in turn;
then perf looks at each for one run.  Prints tables in Markdown: the processor time
of a request in each build, then where it goes.  These figures hold still when the
machine does not.

Needs wrk, and Linux's perf with the right to trace (root has it).
"""

import argparse
import collections
import contextlib
import pathlib
import re
import statistics
import sys
import tempfile

from contenders import Disk, Empty
from events import await_accounts
from load import Missing, answer_bytes, append_arguments, figure, fill, \
    need, read_arguments, refusals, run, wrk_command
from node import Node, children, program_of, wait_until
from parts.appends import ANSWER_BYTES
from processes import context_switches, page_faults, \
    processor_seconds
from results import Row, print_rows

STREAMS, EVENTS = 1000, 40
EMPTY, DISK = "empty", "disk"
WAIT, ALL = "its client waits", "processor time"

READ, APPEND, LONE_APPEND = "one event read, 32 clients", \
    "an append, 64 clients", "an append, 1 client"
CASES = {
    READ: (32, read_arguments("/streams/load-N/M", STREAMS, EVENTS)),
    APPEND: (64, append_arguments(STREAMS)),
    LONE_APPEND: (1, append_arguments(STREAMS))}

# Where the time goes: the first line that has the beginnings of a process's name
# and of that of the program or library that it is in.
PARTS = [("gateway", "rill-gateway", ""),
         ("web server: kernel", "lighttpd", "[kernel"),
         ("web server: the rest", "lighttpd", ""),
         ("worker: kernel", "", "[kernel"), ("worker: libfcgi", "", "libfcgi"),
         ("worker: Berkeley DB", "", "libdb"), ("worker: libc", "", "libc.so"),
         ("worker: its own code", "", "rill.fcgi"), ("worker: the rest", "", "")]
FLUSHES = "fsync", "fdatasync"
RARE = 0.05  # calls a request that are not worth a line


class Server:
    """A worker, the web server before it, and the gateway, where there is one."""

    def __init__(self, name, base, front, worker, gateway=None):
        self.name, self.base = name, base
        self.front, self.worker, self.gateway = front, worker, gateway

    def load(self, case, seconds, *tool):
        """How many requests were answered, while a tool looks if one is given."""
        clients, (script, *arguments) = CASES[case]
        said = run(*tool, *wrk_command(self.base, script, clients, seconds,
                                       *arguments))
        if refusals(said):
            raise RuntimeError(said)
        return figure(r"(\d+) requests in", said)


def start_node(stack, folder, name, build):
    node = Node(folder / name, build=build)
    stack.callback(node.stop)
    node.start()
    await_accounts(node)
    fill(node, range(1, STREAMS + 1), EVENTS, EVENTS)
    has_gateway = (node.data / "run/rill-gateway.pid").exists()
    return node, Server(name, node.base, node.pid_of("lighttpd"),
                        node.worker_pids()[0],
                        node.pid_of("rill-gateway") if has_gateway else None)


def start_empty(stack, folder, size):
    empty = Empty(folder / f"{EMPTY}-{size}", size)
    stack.callback(empty.stop)
    empty.start()
    [worker] = wait_until(lambda: [
        pid for pid in children(empty.server.pid)
        if program_of(pid) == "empty"], 10, "the empty responder is there")
    return Server(EMPTY, empty.base, empty.server.pid, worker, empty.gateway.pid)


def start_all(stack, folder, builds):
    """The servers of each case."""
    started = [start_node(stack, folder, *build) for build in builds.items()]
    size = answer_bytes(started[0][0].port, "/streams/load-1/1")
    servers = [server for _, server in started]
    reads, appends = ([start_empty(stack, folder, size), *servers]
                      for size in (size, ANSWER_BYTES))
    return {READ: reads, APPEND: appends, LONE_APPEND: appends}


def look(server):
    return (processor_seconds(server.front), processor_seconds(server.worker),
            processor_seconds(server.gateway) if server.gateway else 0,
            context_switches(server.worker), page_faults(server.worker))


def count(case, servers, disk, options):
    """What can be counted without disturbing anybody, in turn: for a request."""
    clients, _ = CASES[case]
    rows = {what: Row(what, unit) for what, unit in [
        (WAIT, " µs"), (ALL, " µs"), ("gateway", " µs"), ("web server", " µs"),
        ("worker", " µs"), ("context switches", ""), ("page faults", "")]}
    for _ in range(options.rounds):
        if case == LONE_APPEND:
            rows[WAIT].add(DISK, 1e6 / disk.flushes(options.seconds))
        for server in servers:
            before = look(server)
            requests = server.load(case, options.seconds)
            front, worker, gateway, switches, faults = (
                (now - then) / requests
                for now, then in zip(look(server), before))
            for what, value in [
                    (WAIT, clients * options.seconds / requests),
                    (ALL, front + worker + gateway), ("gateway", gateway),
                    ("web server", front),
                    ("worker", worker)]:
                rows[what].add(server.name, 1e6 * value)
            rows["context switches"].add(server.name, switches)
            rows["page faults"].add(server.name, faults)
    return rows


def sample(server, case, folder, seconds):
    """The shares of the time of all processes, by PARTS."""
    data = folder / "perf.data"
    server.load(case, seconds, need("perf"), "record", "-q", "-e", "cpu-clock",
                "-o", data, "-p", ",".join(str(pid) for pid in (
                    server.front, server.worker, server.gateway) if pid), "--")
    said = run(need("perf"), "report", "-i", data, "--sort", "comm,dso",
               "--stdio", "-t,")
    shares = collections.Counter()
    for share, process, place in re.findall(
            r"^\s*([\d.]+)% *,([^,]+),(.+)$", said, re.M):
        part = next(part for part, runs, begins in PARTS
                    if process.startswith(runs) and place.startswith(begins))
        shares[part] += float(share) / 100
    return shares


def trace(server, case, folder, seconds):
    """System calls of the worker for each request, by name."""
    summary = folder / "calls"
    requests = server.load(case, seconds, need("perf"), "trace", "-s", "-o",
                           summary, "-p", server.worker, "--")
    calls = collections.Counter()
    for name, times in re.findall(r"^ +([a-z]\w+) +(\d+) +\d+ +[\d.]+ ",
                                  summary.read_text(), re.M):
        calls[name] += int(times) / requests
    return calls


def profile(case, rows, name, shares, calls):
    """What one request takes: what, unit and value of each."""
    for what in ALL, "web server", "worker":
        yield what, " µs", rows[what].median(name)
    for part, _, _ in PARTS:
        yield part, " µs", shares[part] * rows[ALL].median(name)
    for what in "context switches", "page faults":
        yield what, "", rows[what].median(name)
    yield "system calls", "", sum(calls.values())
    yield "flushes of the disk", "", sum(calls[call] for call in FLUSHES)
    yield "owed to the limit", " %", 100 * limit(case, rows, name)
    if case == LONE_APPEND:
        yield WAIT, " µs", rows[WAIT].median(name)
        yield "a flush of the disk takes", " µs", rows[WAIT].median(DISK)


def limit(case, rows, name):
    """The part of what a request takes that nothing behind this web server could do
    without.  A lone client's append also waits for a flush."""
    if case != LONE_APPEND:
        return rows[ALL].ratio(name, of=EMPTY)
    return statistics.median(
        (empty + flush) / taken for empty, flush, taken in zip(
            *(rows[WAIT].samples[who] for who in (EMPTY, DISK, name))))


def tell(title, rows):
    print(f"\n**{title}**\n")
    print("\n".join(print_rows(rows)), flush=True)


def compare(case, both, builds):
    """The processor time for a request: each build beside the first."""
    first, *others = builds
    row = Row(case, both.unit, ", ".join(
        f"{both.ratio(first, of=name):.2f}" for name in others))
    row.samples = both.samples
    return row


def tell_build(name, found, servers, folder, seconds):
    """Where its time goes, seen in one run more of each case."""
    told, called = {}, {}
    for case, rows in found.items():
        [server] = [s for s in servers[case] if s.name == name]
        shares = sample(server, case, folder, seconds)
        calls = trace(server, case, folder, seconds)
        for what, unit, value in profile(case, rows, name, shares, calls):
            told.setdefault(what, Row(what, unit)).add(case, value)
        for call in (call for call in calls if calls[call] >= RARE):
            called.setdefault(call, Row(f"`{call}`")).add(case, calls[call])
    tell(f"Where it goes: {name}", told.values())
    tell(f"System calls of the worker: {name}", sorted(
        called.values(), key=lambda row: -sum(map(row.median, row.samples))))


def measure(folder, builds, options):
    disk = Disk(folder)
    with contextlib.ExitStack() as stack:
        servers = start_all(stack, folder, builds)
        found = {case: count(case, those, disk, options)
                 for case, those in servers.items()}
        tell("Processor time of a request, all processes",
             [compare(case, rows[ALL], builds) for case, rows in found.items()])
        for name in builds:
            tell_build(name, found, servers, folder, options.seconds)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=2)
    parser.add_argument("builds", nargs="+", metavar="[NAME=]BUILD")
    options = parser.parse_args()
    builds = {(name or pathlib.Path(build).resolve().parent.name): build
              for name, _, build in (b.rpartition("=") for b in options.builds)}
    try:
        for program in "wrk", "perf":
            need(program)
        with tempfile.TemporaryDirectory(dir=".", prefix="rill-bench.") as folder:
            measure(pathlib.Path(folder).resolve(), builds, options)
    except Missing as e:
        sys.exit(f"{e}: this benchmark needs it")
