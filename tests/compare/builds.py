#!/usr/bin/python3
"""Sends two builds the same random requests by HTTP, gRPC and TCP, and compares their
answers byte for byte.

    tests/compare/builds.py OLD NEW [--seed N] [--requests N] [--scene NAME]...

OLD and NEW are build folders.  They run in turn, with the same ports and data folder,
and pin.c gives both the same clock and the same generated ids.  What differs all the
same is in MASKS.  The exit status is 1 if any answers differ.
"""

import argparse
import collections
import concurrent.futures
import difflib
import itertools
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "support"))

from exchanges import SILENCE  # noqa: E402
from live import LIVE  # noqa: E402
from node import free_port  # noqa: E402
from operations import SINGLE  # noqa: E402
from scenes import SCENES  # noqa: E402
from step import ROUND, Step, begin_round  # noqa: E402

# Where "SCENE OPERATION" matches, these bytes of each part of an answer are not compared.
MASKS = [
    (".", rb"(?<=^Date: ).*"),  # lighttpd's clock
    # Measurements of the processes, and the lengths that depend on them.
    ("GET /(stats|metrics)", rb"(?<=[ >])[\d.]+(?=,?$|<)"),
    ("Monitoring/Stats", rb"^\0.{4}|\n.(?=\n)|\x12.[\d.]+"),
    ("GET /admin/scavenge", rb'(?:Length|"milliseconds"|"bytes\w+"): \d+'),
    ("GET /clients", rb"^Content-Length.*|^[\[\] ].*"),  # who has called in the last seconds
    # When each member of a cluster was last heard of, and how far it was then.
    ("(replica|no-master) GET /gossip",
     rb"Content-Length.*|(CommitPosition|Checkpoint)(\": |>)\d+"),
    ("(replica|no-master) .*ossip", rb"(?<=\x10).{8}(?=\x18)|\d{4}-\d\d-\d\dT[\d:.]+Z"),
    # The id of a transaction, where steps run side by side.
    ("no-.* transaction", rb"(?<=^[\x85\x87\x89].{17}\x08)[\x80-\xff]*."),
]
MOST_SILENCES = 5  # in a scene, before it is given up
WIDTH = 240  # bytes of a part that are printed


class Run:
    """One build in one scene."""

    def __init__(self, build, settings, work, ports, seed):
        self.build, self.settings, self.ports, self.seed = build, settings, ports, seed
        self.folder, self.clock, self.steps = work / "run", work / "step", []
        self.environment = [f"LD_PRELOAD={work}/pin.so", f"RILL_STEP_FILE={self.clock}",
                            "ASAN_OPTIONS=verify_asan_link_order=0"]

    def set_clock(self, number):
        with open(self.clock, "r+b") as file:
            file.write(number.to_bytes(4, sys.byteorder))

    def perform(self, step, action):
        try:
            action(step)
        finally:
            for exchange in step.exchanges:
                exchange.close()
        return step

    def prepare(self, node):
        self.set_clock(1)
        self.steps.append(self.perform(Step(node, self.seed, 1), begin_round))
        self.set_clock(2)

    def play(self, scene, count):
        weights, actions = zip(*((weight, action) for weight, topic, action in SINGLE + LIVE
                                 if topic in scene.topics))

        def act(step):
            step.random.choices(actions, weights)[0](step)

        self.folder.mkdir()
        self.clock.write_bytes(bytes(4))
        with scene.start(self) as node:
            steps = [Step(node, self.seed, number) for number in range(2, 2 + count)]
            if scene.is_static:
                for step in steps:
                    step.round = 0
                with concurrent.futures.ThreadPoolExecutor(100) as threads:
                    self.steps += threads.map(self.perform, steps, itertools.repeat(act))
            else:
                self.play_in_turn(node, steps, act)

    def play_in_turn(self, node, steps, act):
        silences = 0
        for step in steps:
            self.set_clock(step.number)
            self.steps.append(step)
            self.perform(step, act if step.number % ROUND else begin_round)
            node.settle(step)
            silences += any(SILENCE in each.answer for each in step.exchanges)
            assert silences < MOST_SILENCES, "too many requests had no answer"


def masked(scene, exchange):
    if exchange is None:
        return [b"(not sent)"]
    parts = exchange.answer
    for operations, pattern in MASKS:
        if re.search(operations, f"{scene} {exchange.operation}"):
            parts = [re.sub(pattern, b"*", part, flags=re.DOTALL) for part in parts]
    return [part for part in parts if part != b"*"]


def show(part, start=0):
    return "..." * (start > 0) + repr(part[start:start + WIDTH])[2:-1] + "..." * (
        len(part) > start + WIDTH)


def describe(old, new):
    """Lines that show both answers: - is only in the old one, + only in the new."""
    for tag, i, j, k, m in difflib.SequenceMatcher(None, old, new).get_opcodes():
        if tag == "equal":
            yield from (f"  {show(part)[:100]}" for part in old[i:j][:12])
            yield from [f"  ({j - i - 12} more)"] * (j - i > 12)
            continue
        start = max(0, len(os.path.commonprefix([b"".join(old[i:j][:1]),
                                                 b"".join(new[k:m][:1])])) - WIDTH // 2)
        for sign, parts in ("-", old[i:j]), ("+", new[k:m]):
            yield from (f"{sign} {show(part, start * (n == 0))}"
                        for n, part in enumerate(parts[:12]))


class Report:
    def __init__(self):
        self.outcomes = collections.defaultdict(collections.Counter)
        self.differences = collections.defaultdict(list)

    def add(self, scene, old_steps, new_steps):
        for old_step, new_step in zip(old_steps, new_steps):
            for old, new in itertools.zip_longest(old_step.exchanges, new_step.exchanges):
                sent = old or new
                self.outcomes[sent.protocol, sent.operation][sent.outcome] += 1
                answers = masked(scene, old), masked(scene, new)
                if answers[0] != answers[1]:
                    first = next(a or b for a, b in itertools.zip_longest(*answers) if a != b)
                    self.differences[
                        sent.protocol, sent.operation, old and old.outcome, new and new.outcome,
                        re.sub(rb"\d+", b"", first)[:12]].append((scene, sent, answers))

    def print(self):
        for (protocol, operation), outcomes in sorted(self.outcomes.items()):
            print(protocol, operation + ":", ", ".join(
                f"{outcome} ({count})" for outcome, count in sorted(outcomes.items())))
        for (protocol, operation, *_), found in self.differences.items():
            scene, sent, answers = found[0]
            print(f"\n== {protocol} {operation}: {len(found)} like request {sent.id} of {scene}",
                  *(f"> {show(part)}" for part in sent.request), *describe(*answers), sep="\n")
        counts = collections.Counter()
        for (protocol, _), outcomes in self.outcomes.items():
            counts[protocol] += outcomes.total()
        print(f"\n{counts.total()} requests ("
              + ", ".join(f"{protocol} {count}" for protocol, count in sorted(counts.items()))
              + f"), {sum(map(len, self.differences.values()))} answers differ")


def setting(text):
    key, _, value = text.partition("=")
    return key, json.loads(value)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=pathlib.Path)
    parser.add_argument("new", type=pathlib.Path)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--requests", type=int, default=4000,
                        help="in all scenes together, without those that prepare them")
    parser.add_argument("--scene", action="append", choices=SCENES, help="default: all")
    parser.add_argument("--set", action="append", type=setting, default=[], metavar="KEY=JSON",
                        help="a setting that only NEW has")
    options = parser.parse_args()
    scenes = {name: SCENES[name] for name in options.scene or SCENES}
    report, ports, broken = Report(), [free_port() for _ in range(9)], []
    with tempfile.TemporaryDirectory(prefix="rill-compare") as folder:
        work = pathlib.Path(folder)
        subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", work / "pin.so", HERE / "pin.c"],
                       check=True)
        for name, scene in scenes.items():
            count = round(options.requests * scene.share / sum(s.share for s in scenes.values()))
            runs = [Run(build.resolve(), dict(settings), work, ports, f"{options.seed}/{name}")
                    for build, settings in ((options.old, []), (options.new, options.set))]
            for run in runs:
                print(f"{name}: {count} steps with {run.build}", file=sys.stderr)
                try:
                    run.play(scene, count)
                except (AssertionError, OSError) as error:
                    broken.append(f"{name} broke off with {run.build} after step "
                                  f"{len(run.steps)}: {error!r}")
                shutil.rmtree(run.folder)
            report.add(name, runs[0].steps, runs[1].steps)
    report.print()
    print(*broken, sep="\n", end="\n" * bool(broken))
    return bool(report.differences or broken)


if __name__ == "__main__":
    sys.exit(main())
