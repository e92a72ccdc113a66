"""Any parts of `speed`, in turn with another build of Rill: has a figure become worse?

In each round, each build runs the parts once.  Both have this build's benchmarks and
clients.  Prints every figure of both, and exits with 1 if one is worse by more than a
tenth.  The options that are not listed here go to `speed`.

    make bench BENCH="beside 0.5.0 reads calls tcp"
    make bench BENCH="beside ../before/build worst --scale 0.1"
"""

import argparse
import dataclasses
import os
import pathlib
import statistics
import subprocess
import sys
import tempfile

import release_build
import results
from load import HERE, OWN_BUILD, Missing
from node import BUILD
from results import Part, Row, alternately

MIN_RATIO = 0.9
THIS, OTHER = "this build", "the other"

# Columns that do not tell how fast Rill is.
FOREIGN = {"UmaDB", "Tephra", "PostgreSQL", "Redis", "etcd", "disk", "empty", "data and metadata"}


@dataclasses.dataclass(frozen=True)
class Figure:
    row: Row  # its columns are the builds
    is_rate: bool  # else less is better

    @property
    def ratios(self) -> list[float]:
        """Above 1, this build is better."""
        better, worse = (THIS, OTHER) if self.is_rate else (OTHER, THIS)
        return [a / b if b else 1 if a == b else float("inf")
                for a, b in zip(self.row.samples[better], self.row.samples[worse])]

    @property
    def is_worse(self) -> bool:
        return statistics.median(self.ratios) < MIN_RATIO


def is_rate(row: Row, column: str) -> bool:
    """Times and sizes have a unit, in the row or in the column's name."""
    return row.unit in ("/s", "") and not (column.endswith("ms") or column.startswith("bytes"))


def run_once(build: pathlib.Path, arguments: list[str]) -> dict[str, Part]:
    environment = {**os.environ, "RILL_BUILDDIR": str(build), "RILL_BENCH_BUILDDIR": str(OWN_BUILD)}
    with tempfile.TemporaryDirectory(prefix="rill-bench.") as out:
        with subprocess.Popen([sys.executable, HERE / "run", "speed", *arguments, "--rounds=1", "--alone",
                               "--out", out], stdout=subprocess.DEVNULL, env=environment,
                              start_new_session=True) as speed:
            try:
                speed.wait()
            finally:
                speed.terminate()  # its only signal, so that nothing interrupts it while it tidies up
                speed.wait()
        if speed.returncode != 0:
            sys.exit(f"the parts failed with {build}")
        return results.read_json(pathlib.Path(out) / "speed.json")


def collect(figures: dict[tuple, Figure], side: str, parts: dict[str, Part]) -> None:
    """A figure is known by its place, since labels repeat."""
    for name, part in parts.items():
        for why in part.missing.values():
            print(f"  {name}: {why}")
        for place, row in enumerate(part.rows):
            for column in row.samples.keys() - FOREIGN:
                label = f"`{name}`: {row.label}" + f", {column}" * (column != "Rill")
                figure = figures.setdefault((list(parts).index(name), place, label),
                                            Figure(Row(label, row.unit), is_rate(row, column)))
                figure.row.add(side, row.median(column), cost=row.cost(column))


def report(figures: list[Figure], other: str) -> bool:
    """Whether all were compared, and none is worse."""
    print(f"\n| Case | This build | {other} | Better by | Range | |\n|---|---:|---:|---:|---:|---|")
    failed = 0
    for figure in figures:
        row = figure.row
        if len(row.samples) == 2:
            verdict = [f"{statistics.median(figure.ratios):.2f}",
                       f"{min(figure.ratios):.2f}–{max(figure.ratios):.2f}", "**worse**" * figure.is_worse]
        else:
            verdict = ["", "", "**not compared**"]
        failed += verdict[-1] != ""
        print("| " + " | ".join([row.label, row.cell(THIS), row.cell(OTHER), *verdict]) + " |")
    print(f"\n{failed} of {len(figures)} figures are worse by more than a tenth, or were not compared.")
    return bool(figures) and not failed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("other", metavar="BUILD", help="a build folder, or one of the releases "
                        f"{', '.join(release_build.COMMITS)}, which is built from git")
    parser.add_argument("parts", nargs="+", metavar="PART", help="see speed --help")
    parser.add_argument("--rounds", type=int, default=3)
    options, more = parser.parse_known_args()
    try:
        other = (release_build.find(options.other, []) if options.other in release_build.COMMITS
                 else pathlib.Path(options.other).resolve())
    except Missing as why:
        parser.error(str(why))
    if not (other / "www/run.sh").exists():
        parser.error(f"{options.other} is neither a release nor a build folder")
    builds, figures = {THIS: BUILD.resolve(), OTHER: other}, {}
    for side in alternately(builds, options.rounds):
        print(builds[side], flush=True)
        collect(figures, side, run_once(builds[side], [*options.parts, *more]))
    if not report([figures[key] for key in sorted(figures)], options.other):
        sys.exit(1)
