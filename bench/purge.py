#!/usr/bin/env python3
"""What a purge of a large store takes, and what it costs those who append meanwhile.

    bench/purge.py [--events 10000000] [--streams 10000] [--bytes 300]
        [--clients 16] [--seconds 20] [--folder FOLDER]

A node of its own gets --events events, and one stream in a thousand is deleted.  Then
wrk (Debian's package) appends to other streams, first alone for --seconds and then
during a purge.  A second purge follows without any appends.  With --folder the store is
kept there, and a later run does not load it again.

RILL_BUILDDIR names the build folder if that is not the source folder.
"""

import argparse
import collections
import concurrent.futures
import os
import pathlib
import signal
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

from events import ADMIN, EVENTS, get, started  # noqa: E402
from node import Node  # noqa: E402
from scavenge import WRK, begin_appends, finish_appends, rillctl  # noqa: E402

BATCH = 250
LOOK_SECONDS = 0.25
MIB = 1 << 20


def append_batch(node, stream, size):
    tail = '","eventType":"b","data":{"p":"' + "x" * size + '"}}'
    ids = (os.urandom(16).hex() for _ in range(BATCH))
    body = ",".join(
        f'{{"eventId":"{i[:8]}-{i[8:12]}-{i[12:16]}-{i[16:20]}-{i[20:]}{tail}' for i in ids)
    answer = node.request("POST", f"/streams/old-{stream}", f"[{body}]", {"Content-Type": EVENTS})
    assert answer.status == 201, answer.body


def load(node, options):
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda n: append_batch(node, n % options.streams, options.bytes),
                      range(options.events // BATCH)))
    for stream in range(0, options.streams, 1000):
        node.request("DELETE", f"/streams/old-{stream}", headers={"ES-HardDelete": "true"})


def disk_mib(node):
    """Of the tables, and of all other files."""
    sizes = [0, 0]
    for file in (node.data / "store").iterdir():
        try:
            sizes[file.suffix != ".db"] += file.lstat().st_blocks * 512 / MIB
        except FileNotFoundError:
            continue
    return sizes


def position(node):
    newest = get(node, "/streams/%24all/head/backward/1", headers=ADMIN)
    return int(newest.headers["etag"].strip('"').partition(";")[0])


def watch(node, is_over):
    """Print the time, the appends and the peak of the other files in each phase."""
    phases = collections.defaultdict(lambda: [0, 0, 0])
    then, before = time.monotonic(), position(node)
    while not is_over():
        running = get(node, "/admin/scavenge", headers=ADMIN).json()["running"]
        time.sleep(LOOK_SECONDS)
        now, after = time.monotonic(), position(node)
        phase = phases[running["phase"] if running else "no purge"]
        phase[:] = phase[0] + now - then, phase[1] + after - before, max(phase[2], disk_mib(node)[1])
        then, before = now, after
    for name, (seconds, appends, peak) in phases.items():
        print(f"  {name:<11}{seconds:7.1f} s {appends / seconds:8.0f} appends/s"
              f"{peak:6.0f} MiB of logs at the peak", flush=True)


def wait(node, seconds):
    end = time.monotonic() + seconds
    watch(node, lambda: time.monotonic() >= end)


def purge(node):
    begun = time.monotonic()
    assert node.request("POST", "/admin/purge", headers=ADMIN).status == 202
    watch(node, lambda: get(node, "/admin/purge", headers=ADMIN).json()["isComplete"])
    print(f"  complete after {time.monotonic() - begun:.1f} s; tables {disk_mib(node)[0]:.0f} MiB")


def while_appending(node, script, options, work):
    appends = begin_appends(node, script, argparse.Namespace(clients=options.clients, seconds=86400))
    try:
        work()
    finally:
        appends.send_signal(signal.SIGINT)
    print(" ", finish_appends(appends), flush=True)


def measure(node, script, options):
    print(f"{position(node)} events, tables {disk_mib(node)[0]:.0f} MiB\nappends alone")
    while_appending(node, script, options, lambda: wait(node, options.seconds))
    print("appends during a purge")
    while_appending(node, script, options, lambda: purge(node))
    print("appends alone")
    while_appending(node, script, options, lambda: wait(node, options.seconds))
    print("a purge alone")
    purge(node)
    print(rillctl(node, "status"), end="")


def main():
    parser = argparse.ArgumentParser()
    for name, value in [("events", 10_000_000), ("streams", 10_000), ("bytes", 300),
                        ("clients", 16), ("seconds", 20)]:
        parser.add_argument("--" + name, type=int, default=value)
    parser.add_argument("--folder", type=pathlib.Path)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        script = pathlib.Path(scratch, "append.lua")
        script.write_text(WRK % {"type": EVENTS, "bytes": options.bytes})
        folder = options.folder or pathlib.Path(scratch, "node")
        is_new = not folder.exists()
        with started(Node(folder, scavenge_hours=0, password_cost=1)) as node:
            if is_new:
                load(node, options)
            measure(node, script, options)


if __name__ == "__main__":
    main()
