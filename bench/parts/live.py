"""Live feeds: how late events come, and what feeds at rest cost others."""

import resource
import selectors
import socket
import statistics
import time

from events import await_accounts, fill, path
from load import append_rate, read_rate
from node import Node
from processes import processor_seconds, resident_kib
from results import WARM_SECONDS, Row

# feeds, whether all are of one stream, events in a round
CROWDS = [(1, True, 50), (100, True, 50), (1000, True, 5), (1000, False, 50)]
MAX_MS, MAX_LAST_MS = 1, 50  # for one feed; for the last of 1,000

AT_REST = 3900  # lighttpd takes 4,000
CLIENTS, STREAMS = 32, 1000


class Feeds:
    """Open feeds, one for each stream, of which only new data is noticed."""

    def __init__(self, node, streams):
        self.selector = selectors.DefaultSelector()
        for stream in streams:
            connection = socket.create_connection(("127.0.0.1", node.port))
            connection.sendall(
                f"GET {path(stream)}?after=end HTTP/1.1\r\nHost: localhost\r\n"
                "Accept: text/event-stream\r\n\r\n".encode())
            said = b""
            while b"caught-up" not in said or not said.endswith(b"\n\n\r\n"):
                said += connection.recv(65536)
            self.selector.register(connection, selectors.EVENT_READ)

    def arrivals(self, count):
        """When an event came to each of so many feeds."""
        times = []
        while len(times) < count:
            for key, _ in self.selector.select(10):
                if b"\ndata: " in key.fileobj.recv(65536):
                    times.append(time.monotonic())
        return times

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for key in list(self.selector.get_map().values()):
            key.fileobj.close()
        self.selector.close()


def measure(bench, part):
    files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
    node = Node(bench.new_folder() / "node", max_feeds=AT_REST)
    node.start()
    try:
        await_accounts(node)
        add_memory(part, node)
        rows = [add_delays(part, node, bench.options.rounds, *crowd)
                for crowd in CROWDS]
        judge(part, rows[0], "median", MAX_MS)
        judge(part, rows[2], "last reader", MAX_LAST_MS)
        add_others(part, node, bench.options)
    finally:
        node.stop()


def add_memory(part, node):
    """Before any other feed: a worker reuses the memory of feeds that have ended."""
    worker = node.worker_pids()[0]
    before = resident_kib(worker)
    with Feeds(node, [f"quiet-{n}" for n in range(STREAMS)]):
        part.add_figure("worker memory per idle feed", " KiB",
                        (resident_kib(worker) - before) / STREAMS)


def judge(part, row, which, max_ms):
    part.judge(f"{row.label}, {which}: at most {max_ms} ms",
               row.cell(which), row.median(which) <= max_ms)


def add_delays(part, node, rounds, count, is_one, events):
    """From the answer of an append to the event at its readers."""
    whose = "one stream" if is_one else "separate streams"
    row = Row(f"{count:,} feeds on {whose}" if count > 1 else "one feed", " ms")
    streams = [f"{count}-{is_one}-{0 if is_one else n}" for n in range(count)]
    with Feeds(node, streams) as feeds:
        for _ in range(rounds):
            late, last = [], []
            for n in range(events):
                fill(node, streams[n % count], 1)
                done = time.monotonic()
                times = feeds.arrivals(count if is_one else 1)
                late += [1000 * (when - done) for when in times]
                last.append(late[-1])
            row.add("median", statistics.median(late))
            row.add("99th percentile", sorted(late)[int(len(late) * .99)])
            if is_one:
                row.add("last reader", statistics.median(last))
    return part.add(row)


def add_others(part, node, options):
    """Other requests without open feeds, and beside many that rest."""
    worker = node.worker_pids()[0]
    beside = f"with {AT_REST:,} idle feeds"
    rates = {what: Row(what, "/s") for what in ("appends", "reads")}
    time_taken = []
    for n in range(1, STREAMS + 1):
        fill(node, f"load-{n}", 1)
    add_rates({what: Row(what) for what in rates}, "warm-up", node, WARM_SECONDS)
    for _ in range(options.rounds):
        add_rates(rates, "without feeds", node, options.seconds)
        with Feeds(node, [f"quiet-{n}" for n in range(AT_REST)]):
            begin = processor_seconds(worker)
            time.sleep(options.seconds)
            time_taken.append(100 * (processor_seconds(worker) - begin) /
                              options.seconds)
            add_rates(rates, beside, node, options.seconds)
    for row in rates.values():
        row.note = f"{row.ratio('without feeds', of=beside):.2f} of the rate without feeds"
        part.add(row)
    part.add_figure(f"CPU used by {AT_REST:,} idle feeds", " %",
                    *time_taken)


def add_rates(rates, name, node, seconds):
    rates["appends"].add(name, append_rate(node.base, CLIENTS, 1, STREAMS,
                                           seconds))
    rates["reads"].add(name, read_rate(node.base, CLIENTS, seconds,
                                       "/streams/load-N/0", STREAMS))
