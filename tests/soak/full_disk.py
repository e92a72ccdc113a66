#!/usr/bin/env python3
"""Small events are deleted and scavenged on a disk that takes no more appends.

    tests/soak/full_disk.py [--events 15000000] [--streams 1000]

The disk is a tmpfs, which takes about 150 bytes of memory for each event.  After
the appends, a file fills it until only the node's reserve is left.  Then all
streams but one are deleted and scavenged.  The node must take appends again
while that file is still there, and pass `rillctl verify`.

RILL_BUILDDIR names the build folder if that is not the source folder.
"""

import argparse
import json
import pathlib
import sys
import tempfile
import time

TESTS = pathlib.Path(__file__).resolve().parents[1]
sys.path[:0] = [str(TESTS / "support"), str(TESTS / "crash")]

from box import Box, BoxedNode  # noqa: E402
from events import event, started, stored_ids, write  # noqa: E402
from node import START_SECONDS, wait_until  # noqa: E402
from small_events import BATCH, administer, append_small, count_early_rewrites, delete  # noqa: E402

MIB = 1 << 20


def takes_appends(node: BoxedNode) -> bool:
    return node.append("probe", {}).status == 201


def run(node: BoxedNode, events: int, streams: list[str]) -> None:
    kept = [event() for _ in range(10)]
    write(node, "kept", kept)
    append_small(node, streams, events)
    time.sleep(5)  # for the log's old files to go
    while takes_appends(node):
        node.box.fill(spare_bytes=node.box.free_bytes() - 4 * MIB)
    print(f"{events} events; appends are refused with {node.box.room() // MIB} MiB left", flush=True)
    delete(node, streams, for_good=True)
    report = json.loads(administer(node, "scavenge", "--json"))
    print(f"{report['events']} were removed in {report['milliseconds'] / 1000:.0f} s, with "
          f"{count_early_rewrites(node)} early rewrites; {node.box.room() // MIB} MiB are left", flush=True)
    assert report["events"] == events
    assert "must be recovered" not in node.output, node.output
    wait_until(lambda: takes_appends(node), START_SECONDS, "appends are taken again")
    assert stored_ids(node, "kept") == [each["eventId"] for each in kept]
    assert "no faults" in administer(node, "verify")
    print("appends are taken again, and the store has no faults")


def main() -> None:
    parser = argparse.ArgumentParser()
    parser.add_argument("--events", type=int, default=15_000_000)
    parser.add_argument("--streams", type=int, default=1000)
    options = parser.parse_args()
    events = options.events // BATCH * BATCH
    streams = [f"gone-{n}" for n in range(min(options.streams, events // BATCH))]
    with tempfile.TemporaryDirectory() as folder:
        box = Box(pathlib.Path(folder, "box"), 600 + events * 150 // MIB)
        try:
            with started(BoxedNode(box, log=pathlib.Path(folder, "log"), scavenge_hours=0)) as node:
                run(node, events, streams)
        finally:
            box.close()


if __name__ == "__main__":
    main()
