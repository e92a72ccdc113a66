"""What events cost on the disk, and a worker in memory."""

import contextlib
import json
import pathlib
import re
import time

from events import await_accounts, event, write
from load import EVENT_BYTES, append_rate, fill, read_rate
from node import Node, wait_until

EVENTS_FILLED = 200_000
STREAMS = 2000
CLIENTS = 64
MOST_DISK = 1.9
CALM_SECONDS = 15


@contextlib.contextmanager
def running(bench, kind=Node, **settings):
    """A node of its own, whose data is gone afterwards."""
    node = kind(bench.new_folder() / "node", **settings)
    node.start()
    try:
        await_accounts(node)
        yield node
    finally:
        node.stop()
        bench.remove(node.data.parent)


def measure(bench, part):
    with running(bench) as node:
        fill(node, range(1, STREAMS + 1), EVENTS_FILLED // STREAMS)
        add_disk(part, "in batches of 100", node)
    with running(bench) as node:
        fill(node, range(1, STREAMS + 1), 1, batch=1)
        add_memory(part, node, bench.options.seconds)
        while count_events(node) < EVENTS_FILLED:
            append_rate(node.base, CLIENTS, 1, STREAMS, 2)
        add_disk(part, "one by one, to random streams", node)


def count_events(node):
    """Positions have no gaps."""
    answer = write(node, "count", [event({"p": ""})])
    return int(answer.headers["es-position"]) + 1


def table_bytes(node):
    return sum(f.stat().st_blocks * 512
               for f in (node.data / "store").glob("*.db"))


def await_tidy(node, events):
    """Until the agent has filled pages, and made files smaller."""
    note, before = node.data / "store" / "tidied", [None, 0]

    def is_tidy():
        now = table_bytes(node), note.exists() and note.read_text()
        if now != before[0]:
            before[:] = now, time.monotonic()
        return now[1] and json.loads(now[1])["position"] == events and \
            time.monotonic() - before[1] > CALM_SECONDS
    wait_until(is_tidy, 600, "it is tidy")


def add_disk(part, how, node):
    """Stops the node, which writes a checkpoint; its log is not counted."""
    events = count_events(node)
    await_tidy(node, events)
    node.stop()
    size = table_bytes(node) / events
    times = size / EVENT_BYTES
    part.judge(f"on disk, events of {EVENT_BYTES} bytes appended {how}: at most "
               f"{MOST_DISK} times their size", f"{times:.2f}, {size:.0f} bytes",
               times <= MOST_DISK)


def add_memory(part, node, seconds):
    append_rate(node.base, CLIENTS, 1, STREAMS, seconds)
    read_rate(node.base, CLIENTS, seconds, "/streams/load-N", STREAMS)
    value = memory_mib(node.worker_pids()[0])
    part.add_figure(f"worker's memory without the cache, {CLIENTS} clients",
                    " MiB", value)


def memory_mib(pid):
    """All that it has in memory but for what it shares with the store's other
    processes: files in the folder of the store, and the agent's memory."""
    kib, counts = 0, False
    for line in pathlib.Path(f"/proc/{pid}/smaps").read_text().splitlines():
        if re.match(r"[0-9a-f]+-[0-9a-f]+ ", line):
            counts = not re.search("/store/|/memfd:rill-", line)
        elif counts and line.startswith("Rss:"):
            kib += int(line.split()[1])
    return kib / 1024
