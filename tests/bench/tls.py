#!/usr/bin/env python3
"""gRPC with and without TLS, in turn, through two ports of one gateway.

Prints the medians of events a second, and of the ratios within each round.  The client
runs on the same machine, so its own encryption counts too.  Takes about a minute.
Run `make tests/bench/calls` in BUILD first.
"""

import argparse
import json
import pathlib
import statistics
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from authority import Authority  # noqa: E402
from events import started  # noqa: E402
from node import START_SECONDS, Node, free_port, wait_until  # noqa: E402

STREAMS = 10
# Mode, connections, calls on each, and events that a call reads: see calls.c.
CASES = {
    "append, 1 at a time": ("append", 1, 1, 0),
    "append, 32 at a time": ("append", 4, 8, 0),
    "batch append, 256 at a time": ("batch", 4, 64, 0),
    "read 1 event, 32 at a time": ("read", 4, 8, 1),
    "read 20 events, 32 at a time": ("read", 4, 8, 20),
    "read 1,000 events, 4 at a time": ("read", 4, 1, 1000),
}


def rate(options, port, case):
    mode, connections, calls, count = case
    arguments = map(str, (port, mode, connections, calls, options.seconds, STREAMS, count))
    done = json.loads(subprocess.check_output([options.build / "tests/bench/calls", *arguments]))
    return done["events"] / done["seconds"]


def compare(options, ports):
    print(f"{'events a second':32}{'plain':>11}{'TLS':>11}{'ratio':>7}")
    for name, case in CASES.items():
        rates = {port: [] for port in ports}
        for turn in range(options.rounds):
            for port in reversed(ports) if turn % 2 else ports:
                rates[port].append(rate(options, port, case))
        plain, secure = rates.values()
        ratio = statistics.median(b / a for a, b in zip(plain, secure))
        print(f"{name:32}{statistics.median(plain):11,.0f}{statistics.median(secure):11,.0f}"
              f"{ratio:7.2f}", flush=True)


def measure(options, node, folder):
    plain, secure = free_port(), free_port()
    config, log = folder / "rill.json", folder / "gateway.log"
    config.write_text(json.dumps({"data": "unused", "tls": Authority(folder).section()}))
    command = [options.build / "gateway/rill-gateway", "--config", config, "--tcp", "off",
               "--listen", f"127.0.0.1:{plain},tls=off", "--listen", f"127.0.0.1:{secure}",
               "--workers", *node.data.glob("run/worker.socket*")]
    with log.open("w") as output, subprocess.Popen(command, stderr=output) as gateway:
        try:
            wait_until(lambda: "info start:" in log.read_text(), START_SECONDS, "it serves")
            compare(options, [plain, f"{secure},tls"])
        finally:
            gateway.terminate()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=10)
    parser.add_argument("--seconds", type=float, default=0.5)
    parser.add_argument("build", metavar="BUILD", type=lambda text: pathlib.Path(text).resolve())
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        with started(Node(folder / "node", build=options.build)) as node:
            measure(options, node, folder)


if __name__ == "__main__":
    main()
