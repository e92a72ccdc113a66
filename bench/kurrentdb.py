"""A running KurrentDB or Event Store, in turn with a new node of Rill.

It APPENDS MILLIONS OF EVENTS to that server, and they stay there.  So start a server for
the purpose, on this machine and on the disk of --folder.  One that has other streams is
refused.  Rill gets the same load, and has TLS and a sign-in if the URL has them.

    make bench BENCH="kurrentdb --url 'kurrentdb://localhost:2113?tls=false' --pid 4711"
    make bench BENCH="kurrentdb --url 'kurrentdb://admin:changeit@localhost?tlsCaFile=/certs/ca.crt'"

$RILL_BENCH_URL stands for --url, and keeps a password out of the list of processes.
"""

import argparse
import contextlib
import datetime
import os
import pathlib
import secrets
import sys
import tempfile
import time
from collections.abc import Iterator

import kurrentdb_server
import results
import workloads
from contenders import STREAMS
from events import ADMIN
from kurrentdb_server import Refusal, Server
from meter import Cost, Meter, process_seconds
from node import BUILD, Node
from parts.shop import READERS
from processes import family
from results import BRIEF_WARM_SECONDS, Row, in_order_of

THEIRS = "KurrentDB"
PREFIX = "rillbench_"  # without a dash, which would end the category
WRITERS = (1, 16, 64, 256)
WARM_SHARE = 0.2  # of a million; KurrentDB compiles its code while it runs
EVENT_BYTES = 1200  # that KurrentDB stores for one of the shop's, without projections
PROJECTION_SECONDS = 10  # without a new link, after which the projection counts as stopped
IDLE_SHARE, LOOK_SECONDS, MAX_SETTLE_SECONDS = 0.15, 0.5, 300  # the first is of one processor
MIN_COST_US = 1  # no server takes less for an event

Figure = tuple[str, str, float, Cost | None]  # a label, a unit, the value


class Turn:
    """One server's share of a round.  Its streams are new, and it reads only from its own start on."""

    def __init__(self, server: Server, prefix: str, scale: float, millions: int, seconds: float) -> None:
        self.server, self.prefix, self.seconds = server, prefix, seconds
        self.shop, self.million = workloads.shop(scale), workloads.million(scale)
        self.events = millions * self.million

    def make(self, *what: object, options: tuple = ()) -> dict:
        return self.server.make(*what, options=("-p", self.prefix, *options))

    def figures(self) -> Iterator[Figure]:
        position = self.server.mark(self.prefix + "start")
        began = time.monotonic()
        for start in range(0, self.events, self.million):
            yield from self.fill(start, start + self.million)
        if has_category := self.await_category():
            yield "appends, until the category has them all", "/s", self.events / (time.monotonic() - began), None
        settle(self.server, self.seconds)
        for seconds in (min(BRIEF_WARM_SECONDS, self.seconds), self.seconds):
            told = self.make("shop-streams", 1, READERS, seconds, self.shop.streams, self.events)
        yield f"loading any stream, of {self.events:,} events", "/s", told["calls"] / told["seconds"], None
        yield "reading `$all`, in events", "/s", self.read("all", self.events, "-a", position), None
        if has_category:
            yield ("reading a category with links resolved, in events", "/s",
                   self.read("shop-category", workloads.orders(self.events)), None)
        yield from map(self.append_small, WRITERS)

    def fill(self, start: int, end: int) -> Iterator[Figure]:
        meter = self.server.pid and Meter(self.server.pid)
        filled = workloads.parse_fill(self.server.load(
            "shop", 1, self.shop.in_flight, 0, self.shop.streams, f"{start}..{end}", options=("-p", self.prefix)))
        cost = meter and meter.cost(end - start)
        if cost and cost.us < MIN_COST_US:
            raise Refusal(f"process {self.server.pid} did nothing during the appends, so it is not the server.  "
                          "For a container, docker inspect -f '{{.State.Pid}}' NAME gives the right one")
        yield f"the shop's appends, {workloads.span(start, end)}", "/s", filled.rate, cost
        yield f"their 99.9th percentile, {workloads.span(start, end)}", " ms", filled.p999_ms, None

    def await_category(self) -> bool:
        """Whether it has all orders.  In KurrentDB it is written later, by $by_category, or never."""
        links, grown = 0, time.monotonic()
        while links < workloads.orders(self.events) and time.monotonic() - grown < PROJECTION_SECONDS:
            last = self.server.first_record(f"$ce-{self.prefix}order", start="end", back=True)
            if last and last.number >= links:
                links, grown = last.number + 1, time.monotonic()
            time.sleep(0.1 * (links < workloads.orders(self.events)))
        return links >= workloads.orders(self.events)

    def read(self, mode: str, events: int, *options: object) -> float:
        told = self.make(mode, 1, 1, 0, 0, events, options=options)
        if told["events"] != events:
            raise Refusal(f"{self.server.address} gave {told['events']:,} of {events:,} events.  "
                          "If it is a follower, name the leader")
        return told["events_per_second"]

    def append_small(self, writers: int) -> Figure:
        meter = self.server.pid and Meter(self.server.pid)
        told = self.make("append", writers, 1, self.seconds, STREAMS)
        return (f"small events, one call each, {writers} writer{'s' * (writers > 1)}", "/s",
                told["events_per_second"], meter and meter.cost(told["events"]))


def settle(server: Server, seconds: float) -> None:
    """Until its work in the background no longer takes the processors, as far as that can be seen."""
    look, end = min(LOOK_SECONDS, seconds), time.monotonic() + MAX_SETTLE_SECONDS
    while server.pid and look and time.monotonic() < end:
        meter = Meter(server.pid)
        time.sleep(look)
        if meter.seconds() < IDLE_SHARE * look:
            return


class NewNode(Node):
    """With default settings, but for its security."""

    def __init__(self, data: pathlib.Path, other: Server) -> None:
        super().__init__(data)
        self.flags = ["--dev"] if other.has_tls else [] if other.authorization else ["--insecure"]
        self.server = Server(self.host, self.port, other.has_tls, is_verified=False,
                             authorization=ADMIN["Authorization"] if "--insecure" not in self.flags else "")

    def command(self) -> list[str]:
        """KurrentDB's variables would lead it to that server's data."""
        unset = [f"--unset={name}" for name in os.environ if name.upper().startswith(("KURRENTDB_", "EVENTSTORE_"))]
        return ["env", *unset, str(BUILD.resolve() / "launcher/rill"), "--port", str(self.port), "--tcp", "off",
                *self.flags, str(self.data)]

    def serves_or_died(self) -> bool:
        with contextlib.suppress(Refusal):
            return self.process.poll() is not None or self.server.first_record() is not None
        return False


@contextlib.contextmanager
def new_rill(folder: str, other: Server) -> Iterator[Server]:
    with tempfile.TemporaryDirectory(dir=folder, prefix="rill-bench.") as name:
        node = NewNode(pathlib.Path(name).resolve() / "node", other)
        try:
            node.start()
            node.server.pid = node.process.pid
            yield node.server
        finally:
            node.stop()


def check_unused(server: Server, options: argparse.Namespace) -> None:
    print(f"Looking for other streams at {server.address}.", flush=True)
    found = server.first_record(regex=rf"^(?!\$|{PREFIX})")
    if found is not None and not options.force:
        raise Refusal(f"{server.address} is in use: it has the stream {found.stream.name.decode(errors='replace')!r}.  "
                      "Nothing was written.  Start an empty server for the benchmark, or give --force if this "
                      "one may be slowed down and filled for good")


def ask_consent(server: Server, prefix: str, options: argparse.Namespace) -> None:
    events = (workloads.million(options.scale * WARM_SHARE)
              + options.rounds * options.millions * workloads.million(options.scale))
    print(f"This appends {events:,} events to {server.address}, about {events * EVENT_BYTES / 1e9:.1f} GB, and then "
          f"as many small ones as it takes in {(options.rounds + 1) * len(WRITERS) * options.seconds:g} seconds.\n"
          f"They stay there, in streams whose names begin with {prefix}.", flush=True)
    if options.yes:
        return
    if not sys.stdin.isatty():
        raise Refusal("nothing was written.  Give --yes to go on without a terminal")
    if input("Go on? [y/N] ").strip().lower() not in ("y", "yes"):
        raise Refusal("nothing was written")


def compare(servers: dict[str, Server], prefix: str, options: argparse.Namespace) -> list[Row]:
    """Round 0 warms up."""
    rows: dict[str, Row] = {}
    for number in range(options.rounds + 1):
        size = (options.scale, options.millions) if number else (options.scale * WARM_SHARE, 1)
        for name in in_order_of(number + 1, servers):
            print(f"round {number}" if number else "warm-up", "of", name, flush=True)
            os.sync()
            for server in servers.values():
                settle(server, options.seconds)
            for label, unit, value, cost in Turn(servers[name], f"{prefix}{number}_", *size, options.seconds).figures():
                if number:
                    rows.setdefault(label, Row(label, unit)).add(name, value, cost=cost)
    return list(rows.values())


def table(rows: list[Row], server: Server, version: str, options: argparse.Namespace) -> Iterator[str]:
    security = "with TLS" if server.has_tls else "without TLS"
    yield (f"Rill {results.version_of([BUILD / 'store/rillctl', '--version'])} on {results.machine()}, and {THEIRS} "
           f"{version} at {server.address}, {security}, {datetime.date.today()}. Medians of {options.rounds} "
           "rounds, ± half their range. In brackets are the server's processor time for an event, and the share "
           "of Rill's writer.")
    if server.pid is None:
        yield f"If {THEIRS} ran on another machine, the ratios compare the machines too."
    yield from ("", f"| Case | {THEIRS} | Rill | Rill ÷ {THEIRS} |", "|---|---:|---:|---:|")
    for row in rows:
        is_whole = all(len(row.samples.get(name, [])) == options.rounds for name in (THEIRS, "Rill"))
        ratio = f"{row.ratio(THEIRS, of='Rill'):.2f}" if is_whole else "its `$by_category` did not run"
        yield f"| {row.label} | {row.cell(THEIRS)} | {row.cell('Rill')} | {ratio} |"


def read_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--url", default=os.environ.get("RILL_BENCH_URL"),
                        help="the server's connection string, with an account of $admins")
    parser.add_argument("--pid", type=int, help="the server's process, if it runs here: its processor time is "
                        "shown, and each turn waits until it is idle")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--millions", type=int, default=1, metavar="N", help="of the shop's events in a round")
    parser.add_argument("--scale", type=float, default=1, metavar="FACTOR", help="for those, and their streams")
    parser.add_argument("--seconds", type=float, default=5, help="of loading streams, and of each kind of small appends")
    parser.add_argument("--folder", default=".", help="where Rill's store is")
    parser.add_argument("--out", type=pathlib.Path, default="bench-results", help="the folder for kurrentdb.md")
    parser.add_argument("--yes", action="store_true", help="do not ask before appending")
    parser.add_argument("--force", action="store_true", help="append even if the server has other streams")
    options = parser.parse_args()
    if not options.url:
        parser.error(f"name the server: --url {kurrentdb_server.EXAMPLE}")
    if min(options.rounds, options.millions, options.scale) <= 0 or options.seconds < 0:
        parser.error("--rounds, --millions and --scale must be above 0, and --seconds not below")
    if options.pid is not None and (options.pid <= 0 or process_seconds(options.pid) is None):
        parser.error(f"there is no process {options.pid}.  Leave out --pid if the server runs elsewhere")
    if options.pid is not None and os.getpid() in family(options.pid):
        parser.error(f"process {options.pid} has started this benchmark, so it is not the server")
    if not os.path.isdir(options.folder):
        parser.error(f"there is no folder {options.folder}")
    if options.out.exists() and not options.out.is_dir():
        parser.error(f"--out names a folder, and {options.out} is a file")
    if not (BUILD / "launcher/rill").exists():
        parser.error(f"there is no build of Rill in {BUILD}.  Run make bench in a build folder")
    return options


def main() -> None:
    options, prefix = read_options(), f"{PREFIX}{secrets.token_hex(4)}_"
    try:
        theirs = kurrentdb_server.parse(options.url)
        theirs.pid, version = options.pid, theirs.version()
        check_unused(theirs, options)
        ask_consent(theirs, prefix, options)
        options.out.mkdir(parents=True, exist_ok=True)
        with new_rill(options.folder, theirs) as rill:
            rows = compare({THEIRS: theirs, "Rill": rill}, prefix, options)
    except Refusal as why:
        sys.exit(f"bench: {why}.")
    text = "\n".join(table(rows, theirs, version, options)) + "\n"
    print("\n" + text, end="")
    (options.out / "kurrentdb.md").write_text(text)
