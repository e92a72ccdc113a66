#!/usr/bin/python3
"""Sends two builds the same random requests by HTTP, gRPC and TCP, and compares their
answers byte for byte.

    tests/compare/builds.py OLD NEW [--seed N] [--requests N] [--scene NAME]...

OLD and NEW are build folders.  They run in turn, with the same ports and data folder,
and pin.c gives both the same clock and the same generated ids.  What differs all the
same is in MASKS.  The exit status is 1 if any answers differ.

It prints how often each operation had each outcome: an HTTP status, a gRPC status with
its exception, or a TCP command with its result.  scenes.py has the states of the node,
operations.py and live.py the requests, and values.py what is in them.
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
    (".", rb"(?<=^[Dd]ate: ).*"),  # the clock of lighttpd or the gateway
    # Measurements of the processes, and the lengths that depend on them.
    ("GET /(stats|metrics|gateway/metrics)", rb"(?<=[ >])[\d.]+(e[+-]\d+)?(?=,?$|<)|\d+%"),
    ("GET /metrics", rb'(?<=pid=")\d+'),
    ("GET /stats|Monitoring/Stats", rb"\d\d:\d\d:\d\d\.\d{7}"),  # measureTime
    ("Monitoring/Stats", rb"^\0.{4}|\n.(?=\n)|\x12.[\d.]+"),
    ("GET /admin/scavenge", rb'(?:Length|"milliseconds"|"bytes\w+"): \d+'),
    (".", rb"timeTaken\W+[\d:.]+"),  # of a scavenge, wherever $all is read
    ("GET /clients", rb"^Content-Length.*|^[\[\] ].*"),  # who has called in the last seconds
    # Positions in $all, since the projector writes at its own pace.
    ("projector", rb'C:\d+/P:\d+|osition"?: ?\d+'),
    # The milliseconds that a projection has run, and the lengths that depend on them.
    # Protobuf leaves out a zero.
    ("projector GET /projection", rb'(?:(?<=^Content-Length: )|(?<="coreProcessingTime": ))\d+'),
    ("projector Projections/Statistics", rb"^\0.{4}\n[\x80-\xff]*.(\x08[\x80-\xff]*.)?"),
    # pin.c skips a sweep by making it fail, which is a problem once it has happened twice in a row.
    ("GET /metrics", rb'^rill_problem_\w+\{kind="job_failing",background_job="group-sweep"\}.*'),
    # A replica purges after its master's scavenge, at its own pace.
    ("replica GET /metrics", rb'^rill_job_\w+\{kind="purge"\}.*'),
    # When each member of a cluster was last heard of, and how far it was then.
    ("(replica|no-master) GET /gossip",
     rb"Content-Length.*|(CommitPosition|Checkpoint)(\": |>)\d+"),
    ("(replica|no-master) .*ossip", rb"(?<=\x10).{8}(?=\x18)|\d{4}-\d\d-\d\dT[\d:.]+Z"),
    # Where requests run side by side: the count in pin.c's ids, and the id of a transaction.
    ("^(projector|timeouts|no-|disk-)", rb"\w\w(?=-4000-0000-)|(?<=-4000-0000-\w{4})\w{8}"),
    ("(no-|disk-).* transaction", rb"(?<=^[\x85\x87\x89].{17}\x08)[\x80-\xff]*."),
]
MOST_SILENCES = 5  # in a scene, before it is given up
WIDTH = 240  # bytes of a part that are printed


class Run:
    """One build in one scene."""

    def __init__(self, build, settings, folder, library, ports, seed):
        self.build, self.settings, self.ports, self.seed = build, settings, ports, seed
        self.folder, self.clock, self.steps = folder, folder / "step", []
        self.environment = [f"LD_PRELOAD={library}", f"RILL_STEP_FILE={self.clock}",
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
        node.await_accounts()
        self.set_clock(1)
        self.steps.append(self.perform(Step(node, self.seed, 1), begin_round))
        self.set_clock(2)

    def play(self, scene, count):
        weights, actions = zip(*((weight, action) for weight, topic, action in SINGLE + LIVE
                                 if topic in scene.topics))
        single = {action for _, _, action in SINGLE}

        def act(step):
            action, = step.random.choices(actions, weights)
            retries, state = step.chance(0.1), step.random.getstate()
            action(step)
            if retries and action in single and not scene.is_static:
                step.node.settle(step)
                step.random.setstate(state)
                action(step)

        self.folder.mkdir()
        self.clock.write_bytes(bytes(4))
        with scene.start(self) as node:
            steps = [Step(node, self.seed, number) for number in range(2, 2 + count)]
            if scene.is_static:
                for step in steps:  # those that hash a password wait for the store in turn
                    step.round, step.seconds = 0, 300
                with concurrent.futures.ThreadPoolExecutor(100) as threads:
                    self.steps += threads.map(self.perform, steps, itertools.repeat(act))
            else:
                self.play_in_turn(node, steps, act)

    def play_in_turn(self, node, steps, act):
        silences = 0
        for step in steps:
            self.set_clock(step.number)
            node.sweep_groups()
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


def compare_scene(name, count, options, library):
    """How often each outcome came, and each difference: what kind it is, and its lines."""
    outcomes, differences, runs = collections.Counter(), [], []
    ports = [free_port() for _ in range(9)]
    for build, settings in (options.old, []), (options.new, options.set):
        print(f"{name}: {count} steps with {build}", file=sys.stderr)
        runs.append(Run(build.resolve(), dict(settings), library.with_name(name), library, ports,
                        f"{options.seed}/{name}"))
        try:
            runs[-1].play(SCENES[name], count)
        except (AssertionError, OSError) as error:
            differences.append(((name, build), [
                f"{name} broke off with {build} after step {len(runs[-1].steps)}", repr(error)]))
        shutil.rmtree(runs[-1].folder)
    for old_step, new_step in zip(runs[0].steps, runs[1].steps):
        for old, new in itertools.zip_longest(old_step.exchanges, new_step.exchanges):
            sent, answers = old or new, (masked(name, old), masked(name, new))
            operation = f"{sent.protocol} {sent.operation}"
            outcomes[operation, sent.outcome] += 1
            if answers[0] != answers[1]:
                first = next(a or b for a, b in itertools.zip_longest(*answers) if a != b)
                kind = (operation, old and old.outcome, new and new.outcome,
                        re.sub(rb"\d+", b"", first)[:12])
                differences.append((kind, [
                    f"{operation}, request {sent.id} of {name}",
                    *(f"> {show(part)}" for part in sent.request), *describe(*answers)]))
    return outcomes, differences


def report(outcomes, differences):
    protocols, kinds = collections.Counter(), collections.defaultdict(list)
    for operation, keys in itertools.groupby(sorted(outcomes), lambda key: key[0]):
        counts = {key[1]: outcomes[key] for key in keys}
        protocols[operation.split()[0]] += sum(counts.values())
        print(f"{operation}:", ", ".join(f"{each} ({n})" for each, n in counts.items()))
    for kind, lines in differences:
        kinds[kind].append(lines)
    for found in kinds.values():
        print(f"\n== {len(found)} like", "\n".join(found[0]))
    counts = ", ".join(f"{protocol} {n}" for protocol, n in protocols.items())
    print(f"\n{outcomes.total()} requests ({counts}), {len(differences)} answers differ")


def build_pin(folder: pathlib.Path) -> pathlib.Path:
    library = folder / "pin.so"
    subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library, HERE / "pin.c"], check=True)
    return library


def setting(text):
    key, _, value = text.partition("=")
    return key, json.loads(value)


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=pathlib.Path)
    parser.add_argument("new", type=pathlib.Path)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--requests", type=int, default=5000,
                        help="in all scenes together, without those that prepare them")
    parser.add_argument("--scene", action="append", choices=SCENES, help="default: all")
    parser.add_argument("--set", action="append", type=setting, default=[], metavar="KEY=JSON",
                        help="a setting that only NEW has")
    options = parser.parse_args()
    shares = {name: SCENES[name].share for name in options.scene or SCENES}
    with tempfile.TemporaryDirectory(prefix="rill-compare") as folder, \
            concurrent.futures.ProcessPoolExecutor(3) as processes:
        library = build_pin(pathlib.Path(folder))
        per_share = options.requests / sum(shares.values())
        jobs = [processes.submit(compare_scene, name, round(share * per_share), options, library)
                for name, share in shares.items()]
        outcomes, differences = zip(*(job.result() for job in jobs))
    report(sum(outcomes, collections.Counter()), sum(differences, []))
    return any(differences)


if __name__ == "__main__":
    sys.exit(main())
