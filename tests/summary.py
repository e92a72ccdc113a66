#!/usr/bin/env python3
"""The last lines of make check: what was skipped, from the TAP in the tests' logs.

With --allowed, a skip that the file does not list is a failure.  Each of its lines is a
shell pattern for "TEST: REASON", or a comment.
"""

import argparse
import collections
import fnmatch
import pathlib
import re
import sys
import textwrap
from typing import NamedTuple

SKIP = re.compile(r"^ok \d+ (?:- )?(.*?) ?# SKIP ?(?:this machine cannot: )?(.*)", re.M)
TIMES = re.compile(r"^# processor time ([\d.]+) s, elapsed ([\d.]+) s$", re.M)  # by support/tap.py
MOST_REASONS = 12
MOST_FILES = 20


class Skip(NamedTuple):
    test: str
    reason: str


def print_skips(skips: list[Skip]) -> None:
    if not skips:
        print("No test was skipped.")
        return
    # Details stand in parentheses, and differ from test to test.
    counts = collections.Counter(skip.reason.partition(" (")[0] for skip in skips).most_common()
    print(f"Skipped: {len(skips)} of the tests, because this machine cannot")
    for reason, count in counts[:MOST_REASONS]:
        print(f"{count:6}  {reason}")
    if counts[MOST_REASONS:]:
        print(f"{sum(count for _, count in counts[MOST_REASONS:]):6}  do other things; test-suite.log names them")


def print_times(logs: dict[str, str]) -> None:
    times = {name: (float(found[1]), float(found[2]))
             for name, log in logs.items() if (found := TIMES.search(log))}
    if not times:
        return
    folders: collections.Counter[str] = collections.Counter()
    for name, (processor, _) in times.items():
        folders[pathlib.Path(name).parent.name] += processor
    print(textwrap.fill("Processor seconds: " + ", ".join(
        f"{folder}={seconds:.0f}" for folder, seconds in folders.most_common()), 100))
    print("processor  elapsed")
    for name in sorted(times, key=times.get, reverse=True)[:MOST_FILES]:
        print(f"{times[name][0]:7.0f} s {times[name][1]:6.0f} s  {name}")


def find_unlisted(skips: list[Skip], allowed: pathlib.Path) -> list[Skip]:
    patterns = [line for line in allowed.read_text().splitlines() if line and not line.startswith("#")]
    return [skip for skip in skips
            if not any(fnmatch.fnmatchcase(f"{skip.test}: {skip.reason}", pattern) for pattern in patterns)]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("logs", nargs="+", type=pathlib.Path, metavar="LOG")
    parser.add_argument("--allowed", type=pathlib.Path, metavar="FILE")
    parser.add_argument("--times", action="store_true", help="also print where the processor time went")
    options = parser.parse_args()
    logs = {str(path.with_suffix("")): path.read_text(errors="replace") for path in options.logs}
    if options.times:
        print_times(logs)
    skips = [Skip(*found) for log in logs.values() for found in SKIP.findall(log)]
    print_skips(skips)
    unlisted = find_unlisted(skips, options.allowed) if options.allowed else []
    for skip in unlisted:
        print(f"This skip is not allowed: {skip.test}: {skip.reason}")
    return 1 if unlisted else 0


if __name__ == "__main__":
    sys.exit(main())
