#!/usr/bin/python3
"""A year of operations in an hour: an operator works on a cluster that has everything turned on.  See README.md here."""

import argparse
import collections
import ctypes
import os
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path += [str(TESTS / folder) for folder in ("support", "cluster", "s3", "sinks")]
os.environ.update(GRPC_ENABLE_FORK_SUPPORT="0", GRPC_VERBOSITY="NONE", no_proxy="*")

import beginning  # noqa: E402
import failures  # noqa: E402
import growth  # noqa: E402
import mistakes  # noqa: E402
import netns  # noqa: E402
import outages  # noqa: E402
import routines  # noqa: E402
from deployment import Deployment, Programs  # noqa: E402
from history import Finding  # noqa: E402
from run import Run  # noqa: E402

Step = Callable[[Run], None]

CLONE_NEWNS = 0x20000
CALM_STEPS = routines.STEPS + outages.STEPS
STEPS = {step.__name__: step for step in CALM_STEPS + failures.STEPS + mistakes.STEPS}
CALM_SHARE = 0.25  # of a run, at its end, in which no node restarts
FEWEST_SAMPLES = 8


def shuffle_forever(steps: list[Step], seed: str) -> Iterator[Step]:
    """Each comes once before any comes again."""
    chance = random.Random(seed)
    while True:
        yield from chance.sample(steps, len(steps))


class Year:
    def __init__(self, run: Run, options: argparse.Namespace) -> None:
        self.run, self.options = run, options
        self.taken: collections.Counter[str] = collections.Counter()
        self.samples: list[growth.Sample] = []

    def take(self, step: Step) -> None:
        self.run.say(step.__name__)
        step(self.run)
        self.run.check([self.run.chance.choice(self.run.members)])
        self.taken[step.__name__] += 1

    def take_until(self, share: float, steps: list[Step]) -> Iterator[None]:
        for step in shuffle_forever(steps, self.options.seed):
            if time.monotonic() > self.run.began + share * self.options.minutes * 60:
                return
            yield self.take(step)

    def live(self) -> None:
        run = self.run
        self.take(beginning.set_up)
        self.take(beginning.upgrade)
        for name in self.options.steps:
            self.take(STEPS[name])
        for _ in self.take_until(1 - CALM_SHARE, CALM_STEPS if self.options.calm else list(STEPS.values())):
            pass
        for _ in self.take_until(1, CALM_STEPS):
            self.samples.append(growth.measure([each.data for each in run.members], [pid for each in run.members for pid in each.machine.pids()]))
        if len(self.samples) >= FEWEST_SAMPLES:
            run.require("the steps without a restart", growth.check_growth(self.samples, is_warm=self.options.calm))
        run.say("the last checks")
        run.check(run.members)
        run.check_restore(run.safe_until(run.master))
        run.workload.turn_off()
        for member in run.members:
            member.stop()
            member.rillctl("verify")

    def summarize(self) -> None:
        history = self.run.history
        print(f"{self.taken.total()} steps of {len(self.taken)} kinds; {len(history.acknowledged())} events acknowledged, "
              f"{len(history.given_up)} given up; {len(history.forgotten)} customers erased")
        print("problems shown and mended:", ", ".join(f"{kind} {count}" for kind, count in sorted(self.run.shown.items())) or "none")
        if len(self.samples) < FEWEST_SAMPLES:
            print("growth was not checked: too few steps without a restart")
        else:
            print("growth:", ", ".join("{:.0f} to {:.0f} {}".format(*growth.halves(self.samples, what), what) for what in growth.ALLOWANCES))


def isolate() -> None:
    """Into namespaces of its own, so that no port, address or mount is the machine's."""
    if os.geteuid() != 0 or ctypes.CDLL(None).unshare(CLONE_NEWNS) != 0:
        sys.exit("year.py: run it as root, since it mounts a disk and makes networks")
    netns.run("mount", "--make-rprivate", "/")
    netns.Client().enter()


def read_options() -> argparse.Namespace:
    def programs(folder: str) -> Programs:
        found = Programs.below(pathlib.Path(folder).resolve())
        if not found.rill.exists():
            raise argparse.ArgumentTypeError(f"{folder} has neither bin/rill nor launcher/rill")
        return found

    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("installed", type=programs, help="the prefix below which make install has put this version")
    parser.add_argument("released", type=programs, help="that of 0.5.0, or its build folder")
    parser.add_argument("--minutes", type=float, default=60, help="no step begins later")
    parser.add_argument("--seed", default=str(random.SystemRandom().randrange(10**6)), help="it decides the steps, but not their timing")
    parser.add_argument("--calm", action="store_true", help="choose no step that restarts a node, and allow less growth; it needs an hour")
    parser.add_argument("--steps", nargs="+", choices=STEPS, default=[], metavar="STEP", help=f"take these first: {', '.join(STEPS)}")
    return parser.parse_args()


def main() -> int:
    options = read_options()
    isolate()
    signal.signal(signal.SIGINT, signal.default_int_handler)  # or commands would inherit that a background job ignores it
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("year.py: stopped"))
    folder = pathlib.Path(tempfile.mkdtemp(prefix="rill-year."))
    print(f"seed {options.seed}, in {folder}", flush=True)
    with Deployment(folder, options.released) as deployment:
        year = Year(Run(deployment, options.installed, options.seed), options)
        try:
            year.live()
        except Finding as finding:
            print(f"FINDING: {finding}\nEach node's log and commands stay in {folder}.")
            return 1
        finally:
            year.summarize()
    shutil.rmtree(folder)
    print("no finding")
    return 0


if __name__ == "__main__":
    sys.exit(main())
