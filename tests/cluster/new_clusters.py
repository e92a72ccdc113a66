#!/usr/bin/env python3
"""New clusters, one after the other: each must become whole without anybody's help.

    RILL_BUILDDIR=build tests/cluster/new_clusters.py --clusters 300

The nodes start on empty disks, in any order, at once or moments apart.  Within --whole
seconds of the last start all must vote, take an append, and show the appends of all.
The folder of a cluster that fails is kept.
"""

import argparse
import json
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "support"))

from fault_lab import describe, seconds_until, why_not_whole  # noqa: E402
from fault_runs import busy, numbers  # noqa: E402
from lab import Lab  # noqa: E402
from netns import Client  # noqa: E402
from recorder import Load, newest  # noqa: E402

APART_SECONDS = [0, 0, 0.02, 0.3]  # at most, between two starts


def why_not_serving(lab, load):
    return why_not_whole(lab) or load.why_no_append(lab.nodes) or (
        None if is_agreed(lab) else "the nodes do not show the same newest event")


def is_agreed(lab):
    end = time.monotonic() + 1
    while len(found := {newest(node) for node in lab.nodes}) > 1 or None in found:
        if time.monotonic() > end:
            return False
    return True


def form(lab, seed, whole_seconds):
    """How long it takes."""
    dice = random.Random(seed)
    apart = dice.choice(APART_SECONDS)
    for node in dice.sample(lab.nodes, len(lab.nodes)):
        time.sleep(dice.uniform(0, apart))
        node.launch()
    load = Load([], seed, writers=0, readers=0)
    return seconds_until(lambda: why_not_serving(lab, load), whole_seconds, "whole",
                         time.monotonic())


def try_one(options, seed):
    """How long it took; None: it failed."""
    count = options.nodes[seed % len(options.nodes)]
    folder = tempfile.mkdtemp(prefix=f"rill-new-{seed}.", dir=options.folder)
    lab = Lab(pathlib.Path(folder).resolve(), count, **options.cluster)
    try:
        seconds = form(lab, seed, options.whole)
    except (AssertionError, OSError) as e:
        print(f"seed {seed}, {count} nodes: FAILED, see {folder}: {e}")
        (lab.folder / "failure.txt").write_text("\n".join([str(e), *describe(lab)]))
        return None
    finally:
        lab.close()
    shutil.rmtree(folder)
    return seconds


def read_options():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--clusters", type=int, default=300)
    add("--nodes", type=numbers, default=[3, 5], help="sizes of the clusters: 3,5")
    add("--busy", action="store_true", help="with a busy loop for each processor")
    add("--seed", type=int, default=random.SystemRandom().randrange(10**9),
        help="of the first cluster; the others count on")
    add("--whole", type=float, default=10, metavar="SECONDS")
    add("--cluster", type=json.loads, default={}, metavar="JSON",
        help="more settings for that section of rill.json")
    add("--folder", help="where the clusters' folders are made")
    return parser.parse_args()


def main():
    options, taken = read_options(), []
    sys.stdout.reconfigure(line_buffering=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    Client().enter()
    with busy(options.busy):
        for n in range(options.clusters):
            taken.append(try_one(options, options.seed + n))
            if len(taken) % 25 == 0:
                print(f"{len(taken)} clusters, {taken.count(None)} failed")
    whole = sorted(seconds for seconds in taken if seconds is not None)
    print(f"{len(whole)} of {len(taken)} clusters became whole, from seed {options.seed} on" + (
        f": median {whole[len(whole) // 2]:.2f} s, at most {whole[-1]:.2f} s" if whole else ""))
    sys.exit(len(whole) < len(taken))


if __name__ == "__main__":
    main()
