"""How each operation fares as a store of the shop's events grows: the figures for docs/sizing.md.

One node with default settings grows to each size in turn, under a memory limit.  Each figure
is printed and saved at once.  A hundred million events take hours, 70 GB of disk, and a
machine that does nothing else.

    make bench BENCH="scale --keep /big/shop --publish"
    make bench BENCH="scale --keep /big/shop --millions 100 reads console"    only these, again
    make bench BENCH="scale --millions 1,10 --scale 0.01"                     a quick trial

With --keep, a later run goes on with the same store and table, and passes over the sizes that
the store has outgrown.  Without --keep, all is deleted, and the table is only printed.
"""

import argparse
import contextlib
import datetime
import pathlib
import sys
import tempfile
import traceback
from collections.abc import Iterator

import results
from load import Missing
from node import BUILD, SOURCE
from sizing import cgroup, reading, whole_store, writing
from sizing.shop_store import MAX_MILLIONS, ShopStore
from sizing.table import Figure, Table

# Those that add many events to the store come after those that only read it.
PARTS = {"appends": writing.measure_appends, "reads": reading.measure_reads,
         "console": reading.measure_console, "find": reading.measure_find,
         "verify": whole_store.measure_verify, "backup": whole_store.measure_backup,
         "move": whole_store.measure_move, "member": whole_store.measure_member,
         "start": writing.measure_start, "erase": writing.measure_erase,
         "scavenge": writing.measure_scavenge}
WITH_OWN_STORES = {"move"}
WITH_TWO_COPIES = {"backup", "member", *WITH_OWN_STORES}


def plan(options: argparse.Namespace) -> list[tuple[int, str]]:
    """Millions and parts.  A part that is capped runs at the cap, and at a tenth of it."""
    sizes = capped = set(options.millions)
    if max(sizes) > options.copy_millions:
        capped = {options.copy_millions, max(1, options.copy_millions // 10)}
    return [(millions, part) for millions in sorted(sizes | capped) for part in PARTS
            if part in options.parts and millions in (capped if part in WITH_TWO_COPIES else sizes)]


def measure(store: ShopStore, millions: int, part: str) -> Iterator[Figure]:
    if part in WITH_OWN_STORES:
        return PARTS[part](store, millions * store.million)
    return PARTS[part](store)


def measure_all(store: ShopStore, table: Table, options: argparse.Namespace) -> list[str]:
    """Returns what failed.  The other parts go on, since the store took long to make."""
    failed = []
    for millions, part in plan(options):
        events = millions * store.million
        title = f"{part} at {events:,} events"
        if millions < max(store.progress.millions, store.progress.size) and (
                part not in WITH_OWN_STORES or table.has(part, events)):
            print(f"{title}: passed over, since the store is larger")
            continue
        if part not in WITH_OWN_STORES:
            store.serve()
            store.grow(millions)
        print(f"{datetime.datetime.now():%T} {title}")
        table.forget(part, events)
        try:
            for figure in measure(store, millions, part):
                print(f"  {figure.label}: {figure}")
                table.add(part, events, figure)
        except Missing as e:
            print(f"  not measured: {e}")
        except Exception:
            traceback.print_exc()
            failed.append(title)
    return failed


def describe_run(options: argparse.Namespace) -> str:
    limit = f"a memory limit of {options.memory_mb:,} MiB" if options.memory_mb else "no memory limit"
    return (f"Rill {results.version_of([BUILD / 'store/rillctl', '--version'])} on "
            f"{results.machine()}, {datetime.date.today()}, with {limit}.")


def list_of_sizes(text: str) -> list[int]:
    return [int(n) for n in text.split(",")]


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("parts", nargs="*", metavar="PART", default=list(PARTS),
                        help=f"of {', '.join(PARTS)}; else all.  table measures nothing")
    parser.add_argument("--millions", type=list_of_sizes, default="1,10,100", metavar="N,N",
                        help="the sizes; default: %(default)s")
    parser.add_argument("--copy-millions", type=int, default=20, metavar="N",
                        help="the largest size for what needs two copies; default: %(default)s")
    parser.add_argument("--memory-mb", type=int, default=2048, metavar="N",
                        help="the limit, or 0 for none; default: %(default)s")
    parser.add_argument("--scale", type=float, default=1, metavar="FACTOR",
                        help="for the numbers of events and streams")
    parser.add_argument("--keep", type=pathlib.Path, metavar="FOLDER",
                        help="for the store, and the figures in figures.json")
    parser.add_argument("--publish", action="store_true", help="write the table into bench/results/scale.md")
    options = parser.parse_args()
    for part in set(options.parts) - {"table", *PARTS}:
        parser.error(f"there is no part {part}")
    if not all(0 < n <= MAX_MILLIONS for n in [*options.millions, options.copy_millions]):
        parser.error(f"a size is from 1 to {MAX_MILLIONS} million")
    if options.memory_mb < 0:
        parser.error("--memory-mb is 0 or more")
    if not 0 < options.scale <= 1:
        parser.error("--scale is above 0, and at most 1")
    if options.publish and options.scale != 1:
        parser.error("the figures of a trial with --scale cannot be published")
    return options


def main() -> None:
    options = read_options()
    sys.stdout.reconfigure(line_buffering=True)
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(options.keep or stack.enter_context(
            tempfile.TemporaryDirectory(dir=".", prefix="rill-bench."))).resolve()
        folder.mkdir(parents=True, exist_ok=True)
        try:
            limited = stack.enter_context(cgroup.memory_limit(options.memory_mb))
        except Missing as e:
            sys.exit(str(e))
        store = ShopStore(folder, options.scale, limited)
        stack.callback(store.stop)
        if store.progress.scale != options.scale:
            sys.exit(f"the store in {folder} was made with --scale {store.progress.scale}")
        table = Table(folder / "figures.json", describe_run(options))
        failed = measure_all(store, table, options)
    text = "\n".join(table.lines(list(PARTS))) + "\n"
    print("\n" + text, end="")
    if options.publish and table.cells:
        results.put_into(SOURCE / "bench/results/scale.md", text)
    if failed:
        sys.exit("failed: " + ", ".join(failed))
