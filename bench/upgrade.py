#!/usr/bin/env python3
"""How long a store of an older build takes to get its indexes while it serves.

Fills a store by the first build, and starts the second one on it, at which 64
clients append every other second.  Needs wrk.

usage: upgrade.py [--events N] OLD NEW
"""

import argparse
import pathlib
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

from events import await_accounts  # noqa: E402
from load import append_rate, fill  # noqa: E402
from node import Node, wait_until  # noqa: E402

STREAMS = 1000


def keep_busy(node, done, rates):
    while not done.is_set():
        rates.append(append_rate(node.base, 64, 1, STREAMS, 1))
        time.sleep(1)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--events", type=int, default=1_000_000)
    parser.add_argument("old")
    parser.add_argument("new")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        data = pathlib.Path(folder) / "node"
        old = Node(data, build=options.old)
        old.start()
        await_accounts(old)
        fill(old, range(1, STREAMS + 1), options.events // STREAMS)
        old.stop()
        node, done, rates = Node(data, build=options.new), threading.Event(), []
        node.start()
        begun = time.monotonic()
        load = threading.Thread(target=keep_busy, args=(node, done, rates))
        load.start()
        try:
            wait_until(lambda: node.request(
                "GET", "/streams/%24ce-load").status == 200, 3600, "indexes")
            took = time.monotonic() - begun
        finally:
            done.set()
            load.join()
            node.stop()
    print(f"{options.events:,} events: {took:.1f} s, beside appends of "
          f"{sum(rates) / len(rates):,.0f}/s every other second")


if __name__ == "__main__":
    main()
