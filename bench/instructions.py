#!/usr/bin/env python3
"""How many instructions the worker of each build runs for an append without tags.

Callgrind counts them, so a busy machine hardly changes the figures, and differences of
one per cent show.  The kernel's work is not counted.  Needs valgrind.

usage: instructions.py [NAME=]BUILD...
"""

import argparse
import os
import pathlib
import re
import shutil
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "tests/support")]
os.environ.setdefault("RILL_BUILDDIR", os.getcwd())

from contenders import PlainNode  # noqa: E402
from events import event, started, write  # noqa: E402
from load import PAD, Missing, need, run  # noqa: E402
from node import children, program_of  # noqa: E402

STREAMS = 50
METADATA = {"metadata": {"user": "ann", "source": "shop", "schema": 3}}
# requests, events in each, and what an event has beside its data
CASES = {"1 event": (500, 1, {}), "1 event with metadata": (500, 1, METADATA),
         "100 events": (25, 100, {}), "100 events with metadata": (25, 100, METADATA)}


class CountedNode(PlainNode):
    """Its worker runs in callgrind."""

    def worker_pids(self):
        return [pid for keeper in children(self.pid_of("lighttpd")) for pid in children(keeper)
                if (program_of(pid) or "").startswith("callgrind")]


def write_script(file, command):
    file.parent.mkdir(exist_ok=True)
    file.write_text(f'#!/bin/sh\n{command} "$@"\n')
    file.chmod(0o755)


def imitate(build, folder):
    """A build folder with the same programs, but callgrind in front of the worker."""
    for part in "cluster-agent", "gateway", "store":
        (folder / part).symlink_to(build / part)
    (folder / "launcher").mkdir()
    for file in "launcher/rill", "launcher/srcdir":
        shutil.copy(build / file, folder / file)
    write_script(folder / "www/run.sh", f"RILL_MAKE_RUN=1 exec '{folder}/launcher/rill'")
    run("cc", "-shared", "-fPIC", "-o", folder / "locks.so", HERE / "polled_locks.c")
    write_script(folder / "fcgi/rill.fcgi",
                 f"LD_PRELOAD='{folder}/locks.so' "
                 f"TMPDIR='{folder}' exec {need('valgrind')} -q --tool=callgrind "
                 f"--callgrind-out-file='{folder}/counts' '{build}/fcgi/rill.fcgi'")


def append(node, requests, events, more):
    for n in range(requests):
        write(node, f"load-{n % STREAMS}", [event({"p": PAD}, **more) for _ in range(events)])


def counted_since(node, folder):
    """Since the last time."""
    run("vgdb", f"--pid={node.worker_pids()[0]}", "dump",
        env={**os.environ, "TMPDIR": str(folder)})
    [counts] = folder.glob("counts.*")
    total = int(re.search(r"^(?:summary|totals): (\d+)", counts.read_text(), re.M)[1])
    counts.unlink()
    return total


def measure(build):
    """Instructions for each request, by case."""
    found = {}
    with tempfile.TemporaryDirectory(prefix="rill-bench.") as name:
        folder = pathlib.Path(name)
        imitate(pathlib.Path(build).resolve(), folder)
        with started(CountedNode(folder / "node", build=folder)) as node:
            append(node, STREAMS, 1, {})
            counted_since(node, folder)
            for case, (requests, events, more) in CASES.items():
                append(node, requests, events, more)
                found[case] = counted_since(node, folder) / requests
    return found


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("builds", nargs="+", metavar="[NAME=]BUILD")
    builds = {name or build: build for name, _, build in (
        each.rpartition("=") for each in parser.parse_args().builds)}
    try:
        found = [measure(build) for build in builds.values()]
    except Missing as e:
        sys.exit(f"{e}: instructions.py needs it")
    print("| An append of | " + " | ".join(builds) + " |\n|---|" + "---:|" * len(builds))
    for case in CASES:
        print(f"| {case} | " + " | ".join(
            f"{each[case]:,.0f} ({each[case] / found[0][case]:.3f})" for each in found) + " |")


if __name__ == "__main__":
    main()
