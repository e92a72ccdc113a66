"""What was measured, as tables in Markdown and as JSON."""

import collections
import dataclasses
import datetime
import json
import os
import pathlib
import platform
import re
import statistics

import targets
import umadb_server
from load import run
from meter import Cost
from node import BUILD
from targets import Target

BEGIN = "<!-- from here on written by make bench -->"
END = "<!-- up to here written by make bench -->"

# Of the parts that have figures outside the table of targets.
TITLES = {
    "shop": "A shop: a stream for each order, events of 880 bytes",
    "shop-growth": "The shop as it grows",
    "shop-wide": "The shop with 25 times as many open streams",
    "scavenge": "Scavenging the shop",
    "umadb": "Compared with UmaDB, events of 256 bytes",
    "tephra": "Compared with Tephra, events of 256 bytes",
    "reads": "Reads per second, 32 clients",
    "appends": "Durable appends of 300-byte events, in events per second",
    "calls": "gRPC compared with HTTP",
    "dialogues": "Batch appends and consumers over gRPC",
    "tcp": "The TCP protocol, appending 300-byte events to 100 streams",
    "indexes": "A stream compared with a category index",
    "live": "Live feeds: delay from an append's response until a reader has the event",
    "polls": "Long polls: delay from sending an append until the poll returns",
    "groups": "Consumer groups: messages fetched and acknowledged",
    "projections": "JavaScript projections",
    "projection-starts": "Starting projections, and idle ones",
    "tenants": "Three projections of fromAll() for each of many tenants",
    "moving": "Migration",
    "moving-grpc": "Migration over gRPC and over HTTP",
    "sizes": "Memory and disk space",
    "stream": "One stream of a million events, 64 clients, 1 GiB cache",
    "growth": "A growing store: streams of 100 events, 64 clients using all "
    "streams or 1,000 of them, 1 GiB cache",
    "tags-growth": "Queries and conditions in a growing store, 16 clients, 1 GiB cache",
    "tags-unused": "What tags cost those who use none",
    "tags-umadb": "CPU time of a request compared with UmaDB, 10⁴ events",
    "busy": "A cluster on a busy machine",
    "fronts": "Behind different web servers, 32 readers or 64 writers",
    "cache": "Immutable pages served from Apache's cache"}

VERSIONS = [
    ("Rill", [BUILD / "store/rillctl", "--version"]),
    ("lighttpd", ["lighttpd", "-v"]), ("nginx", ["nginx", "-v"]),
    ("Apache", ["apache2", "-v"]), ("PostgreSQL", ["psql", "--version"]),
    ("Redis", ["redis-server", "--version"]), ("etcd", ["etcd", "--version"]),
    ("UmaDB", [umadb_server.PROGRAM, "--version"])]

WARM_SECONDS = 1  # the least that wrk takes
BRIEF_WARM_SECONDS = 0.2  # for the load generators that take less

Verdict = collections.namedtuple("Verdict", "target figure met")


class Row:
    """One comparison: the samples of each who takes part, Rill's first."""

    def __init__(self, label, unit="", note=""):
        self.label, self.unit, self.note = label, unit, note
        self.samples = {}
        self.unsteady = []  # a name for each sample that never held still
        self.costs = {}  # by name, where the server's processor time is known

    def add(self, name, value, is_steady=True, cost=None):
        self.samples.setdefault(name, []).append(value)
        if cost is not None:
            self.costs.setdefault(name, []).append(cost)
        if not is_steady:
            self.unsteady.append(name)

    def remark(self):
        said = [f"{name} never held still in {count} of {len(self.samples[name])} rounds"
                for name, count in collections.Counter(self.unsteady).items()]
        return "; ".join(filter(None, [self.note, *said]))

    def median(self, name):
        return statistics.median(self.samples[name])

    def cost(self, name) -> Cost | None:
        """That of the middle round."""
        found = sorted(self.costs.get(name, []), key=lambda cost: cost.us)
        return found[len(found) // 2] if found else None

    def ratios(self, name, of=None):
        """One for each round: a machine that others use as well is not as fast in one
        as in the next."""
        first = next(iter(self.samples))
        return [a / b for a, b in zip(self.samples[of or first], self.samples[name],
                                      strict=True)]

    def ratio(self, name, of=None):
        return statistics.median(self.ratios(name, of))

    def cell(self, name):
        if name not in self.samples:
            return ""
        found, value = self.samples[name], self.median(name)
        digits = 0 if value >= 100 else 1 if value >= 10 else 2
        said = f"{value:,.{digits}f}{self.unit}"
        if len(found) > 1 and value:
            said += f" ±{(max(found) - min(found)) / 2 / value:.0%}"
        return f"{said} ({self.cost(name)})" if name in self.costs else said


def in_turn(row, contenders, options, warm_up=True):
    """Each measures for some seconds, then each again.  contenders: name and a
    function of seconds.  If there are several, each first has a run that does not
    count: else the first would warm the caches for the others."""
    if warm_up and len(contenders) > 1:
        os.sync()
        for _, measure in contenders:
            measure(WARM_SECONDS)
    for _ in range(options.rounds):
        for name, measure in contenders:
            row.add(name, measure(options.seconds))
    return row


def in_order_of(number, contenders):
    """Whoever was first in one round is last in the next."""
    return list(contenders)[::-1 if number % 2 else 1]


def alternately(contenders, rounds):
    return [each for number in range(rounds) for each in in_order_of(number, contenders)]


class Part:
    """The rows of one part, and what the targets say of them."""

    def __init__(self, name, options):
        self.name, self.rows, self.verdicts = name, [], []
        self.targets = []
        self.missing = {}  # who, and why
        self.told = {"date": str(datetime.date.today()), "machine": machine(),
                     "rounds": options.rounds, "seconds": options.seconds,
                     "growth": options.growth, "versions": {}}

    def add(self, row):
        self.rows.append(row)
        print(f"  {row.label}: " + ", ".join(
            f"{name} {row.cell(name)}" for name in row.samples) +
            (f" ({row.remark()})" if row.remark() else ""), flush=True)
        return row

    def add_figure(self, label, unit, *values):
        row = Row(label, unit)
        for value in values:
            row.add("Rill", value)
        return self.add(row)

    def aim(self, row, other, goal, is_limit=False):
        """The row's first figure, divided by the other's, has a target, if that took part."""
        if other not in row.samples:
            return
        self.targets.append(Target(row.label, row.ratios(other), goal, is_limit, figures=[
            row.cell(next(iter(row.samples))), row.cell(other)]))

    def note_versions(self):
        """Of Rill, and of the others that took part."""
        names = " ".join(["Rill", *(name for row in self.rows for name in row.samples)])
        self.told["versions"] = {name: version for name, command in VERSIONS
                                 if name in names and (version := version_of(command))}

    def judge(self, target, figure, met):
        self.verdicts.append(Verdict(target, figure, bool(met)))

    def judge_ratio(self, what, row, name, least=None):
        """Whether Rill reaches so much of another's rate.  Where nothing is
        aimed at, the ratio stands in the row."""
        if name not in row.samples:
            return
        value = row.ratio(name)
        if least is None:
            row.note = f"{value:.2f} of {name}"
        else:
            self.judge(f"{what}: at least {least:.2f} of {name}",
                       f"{value:.2f}", value >= least)

    def to_json(self):
        return {**self.told, "missing": self.missing,
                "verdicts": [v._asdict() for v in self.verdicts],
                "targets": [dataclasses.asdict(t) for t in self.targets],
                "rows": [vars(row) for row in self.rows]}

    @classmethod
    def from_json(cls, name, kept):
        part = cls.__new__(cls)
        part.name, part.rows, part.missing = name, [], kept["missing"]
        part.verdicts = [Verdict(**v) for v in kept["verdicts"]]
        part.targets = [Target(**t) for t in kept.get("targets", [])]
        part.told = {k: kept[k] for k in kept
                     if k not in ("missing", "verdicts", "targets", "rows")}
        for each in kept["rows"]:
            row = Row(each["label"], each["unit"], each["note"])
            row.samples = each["samples"]
            row.unsteady = each.get("unsteady", [])
            row.costs = {name: [Cost(*cost) for cost in costs]
                         for name, costs in each.get("costs", {}).items()}
            part.rows.append(row)
        return part


def version_of(command):
    try:
        return re.search(r"\d[\d.]+\d", run(
            *command, env={**os.environ, "PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}))[0]
    except (OSError, RuntimeError):
        return None


def machine():
    model = re.search(r"model name\s*: (.*)",
                      pathlib.Path("/proc/cpuinfo").read_text())
    return (f"{os.cpu_count()} x {model[1] if model else platform.machine()}, "
            f"Linux {platform.release()}")


def origin(part):
    """Which Rill was measured, where, when and how."""
    told = part.told
    return (f"Rill {told['versions'].get('Rill')} on {told['machine']}, {told['date']}, "
            f"`--rounds {told['rounds']} --seconds {told['seconds']}`")


def others(parts):
    found = [f"{name} {version}" for part in parts
             for name, version in part.told["versions"].items() if name != "Rill"]
    return f" With {', '.join(found)}." if found else ""


def absence(part):
    return "; ".join(part.missing.values())


def targets_table(parts):
    """Lines of Markdown; parts by name.  It has every heading, measured or not."""
    found = [parts[name] for name in targets.PARTS if name in parts]
    origins = {}
    for part in found:
        origins.setdefault(origin(part), []).append(f"`{part.name}`")
    said = [f"{text} ({', '.join(names)})." if len(origins) > 1 else f"{text}."
            for text, names in origins.items()]
    if found:
        yield from (" ".join(said) + others(found), "")
    yield from targets.table(
        (heading, parts[name].targets, absence(parts[name])) if name in parts
        else (heading, [], f"the part `{name}` has not run")
        for name, heading in targets.PARTS.items())


def ratio_groups(parts):
    """For the chart."""
    found = [(heading, [t for t in parts[name].targets if not t.unit])
             for name, heading in targets.PARTS.items() if name in parts]
    return [group for group in found if group[1]]


def all_tables(parts):
    yield from (
        "# All benchmark results", "",
        "Written by `make bench`. Each figure is the median of the rounds, ± half their range. "
        "Each ratio is the median of the rounds' ratios. Compare figures only within one row. "
        "In brackets are the server's processor time for an event, and its writer's share of that. "
        "The method is in `bench/README.md`.")
    for name, title in TITLES.items():
        if name in parts:
            yield from ("", f"## {title}", "", f"{origin(parts[name])}.{others([parts[name]])}")
            yield from print_part(parts[name])
    if any(name in parts for name in targets.PARTS):
        yield from ("", "## Targets", "", "![Measured ratios and their targets](targets.svg)", "")
        yield from targets_table(parts)


def print_part(part):
    if part.rows:
        yield ""
        yield from print_rows(part.rows)
    if part.verdicts:
        yield from ("", "| Target | Measured | Result |", "|---|---:|---|")
    for v in part.verdicts:
        yield f"| {v.target} | {v.figure} | {'met' if v.met else '**missed**'} |"
    for who, why in part.missing.items():
        yield from ("", f"{who} was skipped: {why}.")


def print_rows(rows):
    """A table, or one for each group of rows with figures of other kinds."""
    groups = []
    for row in rows:
        if groups and any(set(row.samples) & set(other.samples)
                          for other in groups[-1]):
            groups[-1].append(row)
        else:
            groups.append([row])
    for n, group in enumerate(groups):
        yield from [""] * (n > 0)
        yield from print_group(group)


def print_group(rows):
    names = list(dict.fromkeys(n for row in rows for n in row.samples))
    noted = any(row.remark() for row in rows)
    yield "| Case | " + " | ".join(names) + (" | Note |" if noted else " |")
    yield "|---|" + "---:|" * len(names) + ("---|" if noted else "")
    for row in rows:
        cells = [row.label, *map(row.cell, names)] + [row.remark()] * noted
        yield "| " + " | ".join(cells) + " |"


def write_json(file, parts):
    file.write_text(json.dumps(
        {"parts": {n: p.to_json() for n, p in parts.items()}}, indent=1) + "\n")


def read_json(file):
    """The parts of an earlier run; none if there was none."""
    if not file.exists():
        return {}
    return {name: Part.from_json(name, part)
            for name, part in json.loads(file.read_text())["parts"].items()}


def put_into(page, lines):
    """Replace what stands between the two marks."""
    text = page.read_text()
    head, begin, rest = text.partition(BEGIN)
    _, end, tail = rest.partition(END)
    if not begin or not end:
        raise RuntimeError(f"{page} has not the lines {BEGIN} and {END}")
    page.write_text(head + BEGIN + "\n\n" + lines + "\n" + END + tail)
