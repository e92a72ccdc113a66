"""What tags cost: queries and conditions in a large store beside a small one, appends
with a condition beside those with an expected version, and UmaDB beside Rill.

The stores hold enrolments, in schools of 10^4 events with their own courses and
students.  So the number of tags grows with a store, and a query's answer does not.
tags.lua makes the requests.
"""

import concurrent.futures
import contextlib
import os
import re
import time
import uuid

from contenders import PlainNode
from events import EVENTS, started
from load import EVENT_BYTES, append_arguments, figure, pass_first_log, refusals, \
    run, wrk_command
from node import BUILD
from parts.growth import CACHE_MB, SMALLEST
from processes import family, processor_seconds, stopped
from results import Row
from schools import SCHOOL_EVENTS, terms
from tagged import item, query
from umadb_server import UmaDB

CLIENTS, WRITERS, FILLERS = 16, 64, 2
STREAMS = 1000
MAX_GROWTH, MIN_CONDITIONAL, MAX_UNTAGGED = 1.5, 0.8, 1.02
STRAY = 0.01  # of the requests: one that a run leaves behind can conflict with the next

READS = {"both": "a query for both of two tags, 1 event",
         "either": "a query for either of two tags, 29 events"}
CONDITIONS = {"holds": "a condition on two tags that holds, with its append",
              "fails": "a condition on two tags that fails"}
CONDITIONAL = "an append with two tags and a condition"

ENROLMENT = ('{"eventId":"%s","eventType":"enrolled","data":{"seat":%d},'
             '"metadata":{"$tags":["course:%d","student:%d"]}}')


class Store:
    """A node whose folder remembers how many schools it has."""

    def __init__(self, folder, build=BUILD):
        self.node = PlainNode(folder / "node", build=build, cache_mb=CACHE_MB)
        self.count = folder / "schools"

    @property
    def schools(self):
        return int(self.count.read_text()) if self.count.exists() else 0

    @property
    def label(self):
        return f"{self.schools * SCHOOL_EVENTS:,} events"

    def grow_to(self, events):
        """Goes on where an earlier run has stopped: a repeated append writes nothing."""
        if not self.schools:
            pass_first_log(self.node)
        with concurrent.futures.ThreadPoolExecutor(FILLERS) as pool:
            for school in range(self.schools, events // SCHOOL_EVENTS):
                list(pool.map(self.enrol, terms(school)))
                self.count.write_text(str(school + 1))
        os.sync()

    def enrol(self, term):
        name, pairs = term
        events = ",".join(ENROLMENT % (uuid.UUID(int=seat + 1), seat, *pair)
                          for seat, pair in enumerate(pairs))
        answer = self.node.request("POST", f"/streams/{name}", f"[{events}]",
                                   {"Content-Type": EVENTS}, seconds=120)
        assert answer.status == 201, answer.body

    def read_tables(self):
        """So that the system has them in its own cache, as far as that has room."""
        for table in (self.node.data / "store").glob("*.db"):
            with table.open("rb", buffering=0) as file:
                while file.read(1 << 20):
                    continue

    def pids(self):
        """The worker first."""
        [worker] = self.node.worker_pids()
        return [worker, *(pid for pid in family(self.node.process.pid) if pid != worker)]

    def load(self, case, seconds, clients=CLIENTS, schools=None):
        """How many requests were answered as they should be."""
        after = query(self.node, item("nothing"))["after"]
        said = run(*wrk_command(self.node.base, "tags.lua", clients, seconds, case,
                                schools or self.schools, after, time.time_ns(), EVENT_BYTES))
        return answered(said, is_refused=case == "fails")

    def append_untagged(self, seconds):
        script, *arguments = append_arguments(STREAMS)
        return answered(run(*wrk_command(self.node.base, script, WRITERS, seconds, *arguments)))


def answered(said, is_refused=False):
    requests = figure(r"(\d+) requests in", said)
    wrong = abs(refusals(said) - requests * is_refused)
    if not requests or wrong > STRAY * requests or re.search("^unexpected", said, re.M):
        raise RuntimeError(said)
    return requests


@contextlib.contextmanager
def running(folder, events=10 ** SMALLEST, build=BUILD):
    store = Store(folder, build)
    with started(store.node):
        store.grow_to(events)
        yield store


class Comparison:
    """Two contenders in turn; the server that waits is stopped, with its background work.
    Each is a name, a server and a function of seconds that counts its requests."""

    def __init__(self, bench, label, *contenders):
        self.rate = Row(label, "/s")
        self.worker, self.server = Row(label, " µs"), Row(label, " µs")
        self.contenders = contenders
        self.second = contenders[1][0]
        for _, server, load in contenders:
            self.take_turn(server, load, bench.options.seconds)
        for _ in range(bench.options.rounds):
            for name, server, load in contenders:
                figures = self.take_turn(server, load, bench.options.seconds)
                for row, value in zip((self.rate, self.worker, self.server), figures):
                    row.add(name, value)

    def take_turn(self, server, load, seconds):
        """Requests a second, and µs for each: of the worker, and of all processes."""
        pids = server.pids()
        with stopped([pid for _, other, _ in self.contenders if other is not server
                      for pid in other.pids()]):
            before = [processor_seconds(pid) for pid in pids]
            requests = load(seconds)
            used = [1e6 * (processor_seconds(pid) - then) / requests
                    for pid, then in zip(pids, before)]
        return requests / seconds, used[0], sum(used)

    def processor_time(self, whose, row):
        return (f"CPU time of {whose}: " + " and ".join(
            f"{row.median(name):.0f}" for name in row.samples) +
            f" µs, {row.ratio(self.second):.2f} times")

    def add_to(self, part):
        self.rate.note = (self.processor_time("all processes", self.server) + "; " +
                          self.processor_time("the worker", self.worker))
        return part.add(self.rate)


def turn(name, store, case, **more):
    return name, store, lambda seconds: store.load(case, seconds, **more)


def measure_growth(bench, part):
    folder = bench.options.tag_store or bench.new_folder()
    folder.mkdir(exist_ok=True)
    with running(folder.resolve(), 10 ** bench.options.growth) as large, \
            running(bench.new_folder()) as small:
        large.read_tables()
        for case, label in {**READS, **CONDITIONS}.items():
            for whose, schools in ("one school's tags", 1), ("all tags", None):
                row = Comparison(bench, f"{label}, {whose}",
                                 turn(large.label, large, case, schools=schools),
                                 turn(small.label, small, case)).add_to(part)
            times = row.ratio(large.label, of=small.label)
            part.judge(f"{large.label}: {label}, costs at most {MAX_GROWTH} times as much "
                       f"as with {small.label}", f"{times:.2f}", times <= MAX_GROWTH)
    if not bench.options.tag_store:
        bench.remove(folder)


def measure_condition(bench, part):
    bench.stop()
    with running(bench.new_folder()) as store:
        row = Comparison(
            bench, f"appends, {WRITERS} clients",
            turn("two tags and a condition", store, "condition", clients=WRITERS),
            turn("an expected version", store, "version", clients=WRITERS)).add_to(part)
    part.aim(row, "an expected version", MIN_CONDITIONAL)


def measure_untagged(bench, part):
    if not bench.options.before_tags:
        part.missing["A build without tags"] = "--before-tags names none"
        return
    with running(bench.new_folder(), 0) as new, \
            running(bench.new_folder(), 0, bench.options.before_tags) as old:
        found = Comparison(bench, f"appends without tags, {WRITERS} clients", *(
            (name, store, store.append_untagged)
            for name, store in [("this build", new), ("before tags", old)]))
    found.add_to(part)
    times = found.server.ratio(found.second)
    part.judge(f"an append without tags takes at most {MAX_UNTAGGED} times the CPU time "
               "of a build without them", f"{times:.3f}", times <= MAX_UNTAGGED)


def measure_umadb(bench, part):
    """Rates would compare the clients: UmaDB's is in Python."""
    with bench.taking_part(part, "UmaDB", UmaDB(bench.new_folder())) as umadb:
        if umadb is None:
            return
        umadb.enrol()
        with running(bench.new_folder()) as store:
            for case, label in {**READS, "condition": CONDITIONAL}.items():
                part.add(Comparison(
                    bench, f"{label}, {CLIENTS} clients", turn("Rill", store, case),
                    turn("UmaDB", umadb, case, clients=CLIENTS)).server)
