"""How fast Rill is, beside others on the same machine.

Starts everything itself, in a folder of its own; what is compared runs in
turn, --rounds times.  Prints each target as met or missed, and writes speed.md,
speed.json and the chart targets.svg to --out.  --publish writes them to
bench/results.  All parts take over two hours, 15 GB of disk, and a machine
that does nothing else:

    make bench BENCH="--publish --rounds 5 --growth 7"
    make bench BENCH="--publish --keep --rounds 5 --growth 7 targets"     only the targets
    make bench BENCH="--rounds 1 --seconds 1 --scale 0.002 shop worst"    a quick trial

Needs wrk.  What is absent is left out, and the table says why.
"""

import argparse
import contextlib
import pathlib
import shutil
import sys
import tempfile
import time
import traceback

import chart
import release_build
import results
import targets
from events import await_accounts
from load import Missing, fill
from node import BUILD, SOURCE, Node
from parts import appends, calls, cluster, dialogues, fronts, gateway, groups, grown_shop, \
    growth, indexes, live, moving, packages, polls, projection_starts, projections, reads, \
    release, rivals, shop, sizes, tags, tenants, worst

MEASURES = {
    "shop": shop.measure, "shop-growth": grown_shop.measure_growth,
    "shop-wide": grown_shop.measure_wide, "scavenge": grown_shop.measure_scavenge,
    "scavenge-idle": grown_shop.measure_idle_scavenge, "recovery": grown_shop.measure_recovery,
    "worst": worst.measure, "batch": release.measure_batch,
    "release": release.measure, "umadb": rivals.measure_umadb, "gateway": gateway.measure_share,
    "tls": gateway.measure_tls, "port": gateway.measure_port,
    "tags-condition": tags.measure_condition, "large": growth.measure_large,
    "cluster": cluster.measure, "long-links": cluster.measure_long_links,
    "failover": cluster.measure_failover,
    "tephra": rivals.measure_tephra,
    "reads": reads.measure, "appends": appends.measure,
    "calls": calls.measure, "dialogues": dialogues.measure,
    "tcp": packages.measure,
    "indexes": indexes.measure, "live": live.measure, "polls": polls.measure,
    "groups": groups.measure, "projections": projections.measure,
    "projection-starts": projection_starts.measure, "tenants": tenants.measure,
    "moving": moving.measure, "moving-grpc": moving.measure_grpc,
    "sizes": sizes.measure,
    "stream": growth.measure_stream, "growth": growth.measure,
    "tags-growth": tags.measure_growth,
    "tags-unused": tags.measure_untagged, "tags-umadb": tags.measure_umadb,
    "busy": cluster.measure_busy,
    "fronts": fronts.measure, "cache": fronts.measure_cache}


class Bench:
    """The folder, the options, and a node that several parts measure."""

    streams, events = 1000, 40

    def __init__(self, folder, options):
        self.folder, self.options = folder, options
        self.started = None
        self.folders = 0

    @property
    def node(self):
        """Started when first asked for; it has so many streams of so many
        events."""
        if self.started is None:
            self.started = Node(self.new_folder() / "node")
            self.started.start()
            await_accounts(self.started)
            fill(self.started, range(1, self.streams + 1), self.events,
                 self.events)
        return self.started

    def stop(self):
        if self.started is not None:
            self.started.stop()
            self.started = None

    def new_folder(self):
        self.folders += 1
        folder = self.folder / str(self.folders)
        folder.mkdir()
        return folder

    @staticmethod
    def remove(folder):
        shutil.rmtree(folder)

    @contextlib.contextmanager
    def taking_part(self, part, name, contender):
        """The contender while it runs, or None: it is not installed."""
        try:
            contender.start()
        except Missing as e:
            part.missing[name] = str(e)
            yield None
            return
        try:
            yield contender
        finally:
            contender.stop()

    def builds(self, version: str, part: results.Part) -> dict[str, pathlib.Path]:
        """By name: this one, and the release if it takes part."""
        if not self.options.alone:
            try:
                return {"Rill": BUILD, version: release_build.find(version, self.options.release)}
            except Missing as e:
                part.missing[version] = str(e)
        return {"Rill": BUILD}

    def compare(self, row, contenders, warm_up=True):
        return results.in_turn(row, contenders, self.options, warm_up)


def measure(bench, name):
    """The part, or None: it failed."""
    part = results.Part(name, bench.options)
    print(name, flush=True)
    began = time.monotonic()
    try:
        MEASURES[name](bench, part)
    except Missing as e:
        part.missing[name] = str(e)
    except Exception:  # what was measured before is not lost
        traceback.print_exc()
        return None
    part.note_versions()
    print(f"  {time.monotonic() - began:.0f} s", flush=True)
    return part


def measure_all(options):
    """The parts by name; None for those that failed."""
    with tempfile.TemporaryDirectory(
            dir=options.folder, prefix="rill-bench.") as folder:
        folder = pathlib.Path(folder).resolve()
        folder.chmod(0o755)  # PostgreSQL and Apache are other users
        bench = Bench(folder, options)
        try:
            return {name: measure(bench, name) for name in options.parts}
        finally:
            bench.stop()


def write_results(options, measured):
    out = pathlib.Path(options.out)
    out.mkdir(parents=True, exist_ok=True)
    kept = results.read_json(out / "speed.json") if options.keep else {}
    parts = {**kept, **measured}
    parts = {name: parts[name] for name in MEASURES if name in parts}
    results.write_json(out / "speed.json", parts)
    (out / "speed.md").write_text("\n".join(results.all_tables(parts)) + "\n")
    (out / "targets.svg").write_text(chart.draw(results.ratio_groups(parts)))
    print("\n" + "\n".join(results.all_tables(measured)))


def read_options():
    releases = " or ".join(f"{version} ({commit})"
                           for version, commit in release_build.COMMITS.items())
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART",
                        help="of " + ", ".join(MEASURES) + "; else all.  targets stands for "
                        "those up to " + list(targets.PARTS)[-1])
    parser.add_argument("--seconds", type=int, default=2, help="that count, of one run")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--growth", type=int, default=6, metavar="N",
                        help="grow to 10^N events; 7 takes 15 GB")
    parser.add_argument("--millions", type=int, default=10, metavar="N",
                        help="of events that the shop grows to")
    parser.add_argument("--scale", type=float, default=1, metavar="FACTOR",
                        help="for the numbers of events and streams in the shop and in worst")
    parser.add_argument("--release", type=pathlib.Path, metavar="BUILD", action="append",
                        default=[], help=f"a build folder of {releases}, once for each; "
                        "else they are built from git")
    parser.add_argument("--alone", action="store_true", help="compare with no release")
    parser.add_argument("--large-store", type=pathlib.Path, metavar="FOLDER",
                        help="keep the store of the part large there, and use it again")
    parser.add_argument("--tag-store", type=pathlib.Path, metavar="FOLDER",
                        help="keep the large store of tags-growth there, and use it again")
    parser.add_argument("--before-tags", type=pathlib.Path, metavar="BUILD",
                        help="the build folder that tags-unused compares with")
    parser.add_argument("--folder", default=".",
                        help="where the stores are: the disk is measured")
    parser.add_argument("--out", default="bench-results", help="for the results")
    parser.add_argument("--keep", action="store_true",
                        help="what --out has of parts that are not measured")
    parser.add_argument("--publish", action="store_true",
                        help="--out is bench/results")
    options = parser.parse_args()
    options.parts = list(dict.fromkeys(
        part for name in options.parts
        for part in (targets.PARTS if name == "targets" else [name])))
    for part in options.parts:
        if part not in MEASURES:
            parser.error(f"there is no part {part}")
    if not growth.SMALLEST < options.growth < 9:
        parser.error("--growth is a number from 5 to 8")
    if not 2 <= options.millions <= 100:
        parser.error("--millions is a number from 2 to 100")
    if not 0 < options.scale <= 1:
        parser.error("--scale is above 0, and at most 1")
    for folder in options.release:
        if release_build.version_of(folder) is None:
            parser.error(f"{folder} is not a build of {releases}")
    if options.publish:
        options.out = SOURCE / "bench/results"
    options.parts = options.parts or list(MEASURES)
    return options


def main():
    options = read_options()
    measured = measure_all(options)
    failed = [name for name, part in measured.items() if part is None]
    if len(failed) < len(measured):
        write_results(options, {n: p for n, p in measured.items() if p})
    if failed:
        sys.exit("failed: " + ", ".join(failed))
