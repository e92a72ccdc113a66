"""A store for tests, from the wheel: the time until its first append, and that of a reset.

First run `make bundle`.  Exits with 1 if a median misses its target.
"""

import argparse
import collections
import importlib
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from types import ModuleType

from node import BUILD
from targets import Target

START, RESET, STOP = "from the start to the first append", "a reset, and the next append", "the stop"
FIRST_RESET = "the first of those alone"
GOALS_MS = {START: 300, RESET: 100}
TESTS = 10  # that one store serves
STREAMS, EVENTS = 20, 5  # what a test leaves: so many streams, with so many events each


def install(wheel: pathlib.Path, folder: str) -> ModuleType:
    subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--no-index", "--root-user-action",
                    "ignore", "--disable-pip-version-check", "--target", folder, wheel], check=True)
    sys.path.insert(0, folder)
    importlib.import_module("rill.testing")
    return sys.modules["rill"]


def measure(rill: ModuleType, options: list[str]) -> dict[str, list[float]]:
    """One round, in milliseconds."""
    def begin_stream(number: int, count: int) -> None:
        with rill.Client(store.url, retry_for=0) as client:
            client.append(f"order-{number}", [rill.NewEvent("placed", {"n": n}) for n in range(count)],
                          expected_version=rill.NO_STREAM)

    seconds = collections.defaultdict(list)
    began = time.monotonic()
    with rill.testing.TemporaryStore(*options) as store:
        begin_stream(0, EVENTS)
        seconds[START].append(time.monotonic() - began)
        for _ in range(TESTS):
            for number in range(1, STREAMS):
                begin_stream(number, EVENTS)
            began = time.monotonic()
            store.reset()
            begin_stream(0, EVENTS)
            seconds[RESET].append(time.monotonic() - began)
        seconds[FIRST_RESET] = seconds[RESET][:1]
        began = time.monotonic()
    seconds[STOP].append(time.monotonic() - began)
    return {name: [1000 * value for value in values] for name, values in seconds.items()}


def report(name: str, values: list[float]) -> bool:
    """Whether it meets its target, if it has one."""
    median = statistics.median(values)
    line = f"{name}: {median:.0f} ms ({min(values):.0f}–{max(values):.0f})"
    if name not in GOALS_MS:
        print(line)
        return True
    target = Target(name, [median], GOALS_MS[name], is_limit=True, unit=" ms")
    print(f"{line}; {target.wanted()}: {'met' if target.is_met else 'missed'}")
    return target.is_met


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--wheel", type=pathlib.Path, help="default: the one in dist/",
                        default=next(BUILD.glob(f"dist/rill_event_store-*_{os.uname().machine}.whl"), None))
    parser.add_argument("--program", default="", help="run this rill, not the wheel's")
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("options", nargs="*", metavar="OPTION", help="for rill, after --")
    options = parser.parse_args()
    if options.wheel is None:
        parser.error("dist/ has no wheel; run make bundle")
    os.environ["RILL_PROGRAM"] = options.program
    times = collections.defaultdict(list)
    with tempfile.TemporaryDirectory(prefix="rill-bench.") as folder:
        rill = install(options.wheel, folder)
        measure(rill, options.options)
        for _ in range(options.rounds):
            for name, values in measure(rill, options.options).items():
                times[name] += values
    sys.exit(not all([report(name, values) for name, values in times.items()]))
