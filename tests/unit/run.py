"""Runs a unit test's program, and fails if a sanitizer reports on it or on a process that it forks.

usage: run.py PROGRAM

Tests kill the agents that they fork, or ignore how these exit, so the program's own status is not enough.
"""

import pathlib
import subprocess
import sys

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import sanitizers


def main() -> int:
    reports = sanitizers.Reports()
    try:
        status = subprocess.run(sys.argv[1:], check=False).returncode
    finally:
        faults = reports.take()
    for report in faults:
        print(f"Bail out! a sanitizer found a fault: {sanitizers.headline(report)}")
        print(*(f"# {line}" for line in report.splitlines()), sep="\n")
    return 128 - status if status < 0 else status or int(bool(faults))


if __name__ == "__main__":
    sys.exit(main())
