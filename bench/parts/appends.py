"""Appends, beside the floors and what others would use.

Every turn has a new server with an empty store, and no other contender runs: nobody
pays for another's background work, or for the rows before.
"""

import collections
import contextlib
import os

import steady
from contenders import STREAMS, Disk, Empty, Etcd, Postgres, Redis, Rill
from load import EVENT_BYTES, append_arguments
from results import Row

ANSWER_BYTES = 850  # of an append, on the wire

KINDS = {"Rill": Rill, "empty": lambda folder: Empty(folder, ANSWER_BYTES),
         "PostgreSQL": Postgres, "Redis": Redis, "etcd": Etcd, "disk": Disk}

# clients, target: of the floor's rate
SINGLE = [(1, 0.45), (16, None), (64, 0.50), (256, None)]
BATCHES = [(1, 10), (64, 10), (64, 100)]  # clients, events a request
SEVERAL = 64, 10  # clients, streams a request

# request: wrk's script and its arguments, where only Rill takes part
Load = collections.namedtuple("Load", "clients events request", defaults=(1, ()))


def measure(bench, part):
    bench.stop()
    for clients, target in SINGLE:
        names = [name for name in KINDS if name != "disk" or clients == 1]
        row = compare(bench, part, "1 per request", names, Load(clients))
        part.judge_ratio(f"appends, {people(clients)}", row,
                         "disk" if clients == 1 else "empty", target)
        part.add(row)
    for clients, events in BATCHES:
        part.add(compare(bench, part, f"{events} per request", ["Rill"],
                         Load(clients, events, append_arguments(STREAMS, events))))
    clients, streams = SEVERAL
    part.add(compare(bench, part, f"{streams} streams per request", ["Rill"], Load(
        clients, streams, ["streams.lua", STREAMS, streams, EVENT_BYTES])))


def people(clients):
    return f"{clients} client" + ("s" if clients > 1 else "")


def compare(bench, part, what, names, load):
    row = Row(f"{people(load.clients)}, {what}")
    for _ in range(bench.options.rounds):
        for name in names:
            with alone(bench, part, name) as contender:
                if contender:
                    row.add(name, *take_turn(contender, load, bench.options.seconds))
    return row


@contextlib.contextmanager
def alone(bench, part, name):
    """A new contender, or None: it is not installed."""
    folder = bench.new_folder()
    with bench.taking_part(part, name, KINDS[name](folder)) as contender:
        os.sync()
        yield contender
    bench.remove(folder)


def take_turn(contender, load, seconds):
    """Events a second, and whether they held still."""
    with contender.appending(load.clients, *load.request) as progress:
        rate, is_steady = steady.watch(progress, load.clients, seconds)
    if not rate:
        raise RuntimeError(f"{type(contender).__name__} takes no appends")
    return load.events * rate, is_steady
