"""What every step builds on: reading the nodes' problems, following their advice, and checking everything.

The operator learns what is wrong only from `rillctl status`.  So a wait fails in one of two ways: a problem outlasts its advice,
or something is broken while no problem is shown.
"""

import collections
import contextlib
import dataclasses
import datetime
import json
import random
import re
import time
from collections.abc import Callable, Iterable, Iterator

import checker
from client import LINES, Client, NoAnswer
from deployment import Deployment, Member, Programs
from history import Event, Finding, History
from workload import Workload

PATIENCE_SECONDS = 180
LOOK_SECONDS = 5  # from one look at the problems to the next, during a wait
CRASH = re.compile(r"Assertion .* failed|Segmentation fault|signal (4|6|7|8|11)\b|double free|stack smashing")
GONE_FOR_GOOD = re.compile("gone for good, run `(rillctl backup (release-hold|forget) .*?)`")
ROWS = "SELECT stream, number, amount, mail FROM payments"


@dataclasses.dataclass
class Problem:
    member: Member
    kind: str
    name: str
    cause: str
    advice: str

    def __str__(self) -> str:
        return f"{self.member.name} shows {self.kind} {self.name} ({self.cause}), and advises: {self.advice}"

    def command(self, beginning: str) -> str:
        """The one in its advice that begins like this, as it is printed."""
        from_cause = re.findall("run: (.*)", self.cause) if "do what the cause says" in self.advice else []
        for each in from_cause + re.findall("`(.*?)`", self.advice):
            if each.startswith(beginning):
                return each
        raise Finding(f"`{beginning}` is needed, but {self}")


class Run:
    def __init__(self, deployment: Deployment, programs: Programs, seed: str) -> None:
        self.deployment, self.members, self.programs = deployment, deployment.members, programs
        self.chance, self.history = random.Random(seed), History()
        self.workload, self.admin = Workload(deployment, self.history, seed), Client(deployment, seconds=60)
        self.restores = 0  # a return to a single node counts too
        self.began = time.monotonic()
        self.shown: collections.Counter[str] = collections.Counter()  # the kinds of problem that steps have waited for
        self.log_read: collections.Counter[Member] = collections.Counter()

    def say(self, text: str) -> None:
        minutes, seconds = divmod(int(time.monotonic() - self.began), 60)
        print(f"{time.strftime('%T')} {minutes:3}:{seconds:02} {text}", flush=True)

    # Waiting

    def until(self, faults: Callable[[], Iterable[str]], attends: bool = True) -> None:
        """Until there are none."""
        end, next_look = time.monotonic() + PATIENCE_SECONDS, time.monotonic() + LOOK_SECONDS
        while True:
            self.watch()
            try:
                found = list(faults())
            except NoAnswer as error:
                found = [str(error)]
            if not found:
                return
            if attends and time.monotonic() > next_look:
                self.attend()
                next_look = time.monotonic() + LOOK_SECONDS
            if time.monotonic() > end:
                shown = [*map(str, self.problems())] or ["No problem is shown."]
                raise Finding("\n".join([*found[:10], f"({len(found)} in all, for {PATIENCE_SECONDS} seconds)", *shown]))
            time.sleep(0.5)

    def watch(self) -> None:
        """For what the applications have found, and for crashes."""
        if self.history.findings:
            raise Finding("\n".join(self.history.findings[:10]))
        for member in self.members:
            if member.process and member.process.poll() is not None:
                raise Finding(f"{member.name} has exited with {member.process.returncode}")
            with open(member.log, "rb") as log:
                log.seek(self.log_read[member])
                text = log.read()
            self.log_read[member] += len(text)
            if crashes := [line for line in text.decode(errors="replace").splitlines() if CRASH.search(line)]:
                raise Finding(f"{member.name} has logged: {crashes[0]}")

    def repeat(self, member: Member, *arguments: object) -> None:
        """A command of rillctl, until it succeeds."""
        def faults() -> list[str]:
            done = member.attempt("rillctl", *arguments)
            return [f"{done.args} ends with {done.returncode} on {member.name}: {done.stdout}{done.stderr}"] if done.returncode else []

        self.until(faults)

    def keep_writing(self, batches: int = 4) -> None:
        self.until(self.workload.progress(batches))

    @contextlib.contextmanager
    def quiet(self) -> Iterator[None]:
        """No append is in flight meanwhile."""
        def unfinished() -> Iterator[str]:
            for writer in self.workload.writers:
                with writer.working:
                    yield from [f"{writer.name} cannot append: {writer.last_error}"] * bool(writer.batch)

        self.workload.is_writing = False
        self.until(unfinished)
        yield
        self.workload.is_writing = True

    def roles(self) -> dict[Member, str]:
        """Of the members that are live."""
        found = {}
        for member in self.members:
            with contextlib.suppress(NoAnswer):
                if member.process and self.admin.ask(member, "GET", "/health/live").status == 204:
                    found[member] = self.admin.get(member, "/info")["state"]
        return found

    def await_cluster(self) -> tuple[Member, list[Member]]:
        """Until all members that are started are live.  Returns the master, and the replicas in a random order."""
        roles: dict[Member, str] = {}

        def faults() -> list[str]:
            roles.clear()
            roles.update(self.roles())
            expected = ["master"] + ["slave"] * (sum(each.process is not None for each in self.members) - 1)
            return [] if sorted(roles.values()) == expected else [f"the live members are { {k.name: v for k, v in roles.items()} }"]

        self.until(faults)
        master, *replicas = sorted(roles, key=roles.get)
        return master, self.chance.sample(replicas, len(replicas))

    @property
    def master(self) -> Member:
        return self.await_cluster()[0]

    def make_master(self, member: Member) -> None:
        """It must have the highest priority.  A member that lags at that moment is passed over."""
        def faults() -> list[str]:
            if (master := self.master) is member:
                return []
            master.rillctl("step-down")
            return [f"{member.name} does not become master"]

        self.until(faults)

    def restart(self, member: Member) -> None:
        member.stop()
        member.start()
        self.await_cluster()

    # Problems

    def problems(self, members: list[Member] | None = None) -> list[Problem]:
        """0.5 has no list of them."""
        found = []
        for member in members or self.members:
            if member.process and member.programs == self.programs:
                done = member.attempt("rillctl", "status", "--check", "--json")
                details = json.loads(done.stdout or "{}").get("problemDetails", [])
                if done.returncode != 0 and not details:
                    details = [{"kind": "down", "cause": done.stderr.strip()}]
                if done.returncode == 0 and details:
                    raise Finding(f"status --check succeeds on {member.name}, and lists {details}")
                found += [Problem(member, *(each.get(key) or "" for key in ("kind", "name", "cause", "advice"))) for each in details]
        return found

    def notice(self, *kinds: str, on: list[Member] | None = None) -> Problem:
        """The step has broken something, and a node must say so."""
        found: list[Problem] = []

        def faults() -> list[str]:
            found.extend(each for each in self.problems(on) if each.kind in kinds)
            return [] if found else [f"{' or '.join(kinds)} should be shown"]

        self.until(faults, attends=False)
        self.shown[found[0].kind] += 1
        self.say(f"  {found[0].member.name} shows {found[0].kind}")
        return found[0]

    def follow(self, problem: Problem, beginning: str) -> str:
        command = problem.command(beginning)
        self.say(f"  {command}")
        done = problem.member.attempt("sh", "-c", command)
        if done.returncode != 0:
            raise Finding(f"{problem}\nBut that ends with {done.returncode}: {done.stdout[-1000:]}{done.stderr[-1000:]}")
        return done.stdout

    def attend(self) -> None:
        """Any failure can leave data set aside, and a rollback or a restore a hold.  Other problems are a step's to mend, or must end by themselves."""
        for problem in self.problems():
            if problem.kind == "set_aside":
                self.remove_set_aside(problem)
            elif (named := GONE_FOR_GOOD.search(f"{problem.cause} {problem.advice}")) and not self.deployment.spare.process:
                self.give_up_copy(problem, named[1])

    def give_up_copy(self, problem: Problem, command: str) -> None:
        """The problem may outlast that for a moment, so a second try can fail."""
        if problem.member.attempt(*command.split()).returncode == 0:
            self.say(f"  {command}")
            self.shown[problem.kind] += 1

    def remove_set_aside(self, problem: Problem) -> None:
        """The checks then show whether the cluster lacks an acknowledged event."""
        listed = problem.member.attempt(*problem.command("rillctl set-aside").split(), "--json")
        for name in dict.fromkeys(json.loads(line)["name"] for line in listed.stdout.splitlines()):
            if problem.member.attempt("rillctl", "set-aside", name, "--remove", "--force").returncode == 0:
                self.say(f"  {problem.member.name} had set {name} aside")
                self.shown[problem.kind] += 1

    def settle(self) -> None:
        self.await_cluster()
        self.until(lambda: map(str, self.problems()))

    # Checks

    @contextlib.contextmanager
    def damaging(self, member: Member) -> Iterator[None]:
        """Afterwards the operator verifies the store, and the member must replace what that finds."""
        self.workload.expects_damage = True
        yield
        self.repeat(member, "verify")
        self.workload.expects_damage = False

    def require(self, where: str, faults: Iterable[str]) -> None:
        if found := list(faults):
            raise Finding("\n".join([f"In {where}:", *found[:10], f"({len(found)} in all)"]))

    def fetch(self, read: Callable[[], list[checker.Stored]]) -> list[checker.Stored]:
        """A node may refuse a read for a while, but what it answers must be right."""
        pages: list[list[checker.Stored]] = []
        self.until(lambda: pages.append(read()) or [])
        return pages[0]

    def end_of(self, member: Member) -> int:
        """The position of its last event."""
        def read() -> list[checker.Stored]:
            reply = self.admin.ask(member, "GET", "/streams/%24all/head/backward/1", headers={"Accept": LINES, "ES-ResolveLinkTos": "False"})
            if reply.status != 200:
                raise NoAnswer(f"{member.name}: {reply.status} {reply.text}")
            return checker.parse(reply.text.split("\n")[:-1])

        return self.fetch(read)[0].position

    def await_replication(self) -> None:
        """Until each member has all that the master has now."""
        end = self.end_of(self.master)
        self.until(lambda: [f"{each.name} is behind" for each in self.members if self.end_of(each) < end])

    def safe_until(self, master: Member) -> float:
        """What the backup claims.  0: nothing."""
        until = self.admin.get(master, "/admin/backup")["continuous"].get("safeUntil")
        return datetime.datetime.fromisoformat(until).timestamp() if until else 0

    def await_backup(self) -> None:
        asked = time.time()
        self.until(lambda: [] if self.safe_until(self.master) > asked else ["the backup does not catch up"])

    def lagging_projection(self) -> Iterator[str]:
        return checker.check_totals(self.history, self.admin.get(self.master, "/projection/receipts/state"))

    def lagging_consumers(self) -> Iterator[str]:
        for name, each in {"the consumer": self.workload.consumer, "the webhook": self.workload.receiver,
                           "the subscriber": self.workload.subscriber}.items():
            yield from checker.check_deliveries(self.history, name, each.delivered.copy())
        yield from self.lagging_projection()
        table = self.deployment.postgres.attempt(ROWS)
        yield from [table.stderr] if table.returncode else checker.check_table(self.history, table.stdout.splitlines())

    def check_member(self, member: Member) -> None:
        log = self.fetch(lambda: self.admin.read(member, "$all"))
        self.require(f"$all of {member.name}", [*checker.check_log(self.history, log), *checker.check_receipts(self.history, log)])
        events = [each for each in self.history.acknowledged() if each.stream not in self.history.deleted]
        indexed = [each for each in events if each.customer not in self.history.erased]
        for sample in self.chance.sample(self.history.acknowledged(), 3):
            customer = [each for each in indexed if each.customer == sample.customer]
            self.check_selection(member, sample.stream, "", [each for each in events if each.stream == sample.stream])
            self.check_selection(member, f"$tag-customer:{sample.customer}", "", customer)
            self.check_selection(member, "$all", f"?index=customers:{sample.customer}", customer)

    def check_selection(self, member: Member, stream: str, query: str, expected: list[Event]) -> None:
        """Until a scavenge, $all has the events of deleted streams too."""
        found = [each for each in self.fetch(lambda: self.admin.read(member, stream, query))
                 if not query or each.stream not in self.history.deleted]
        self.require(member.name, checker.check_selection(stream + query, expected, found))

    def check_restore(self, safe_until: float, backup: object = None) -> None:
        """Of the continuous backup, or of that folder.  It runs on the spare machine, as a copy without backup_url."""
        spare = self.deployment.spare
        spare.wipe()
        spare.configure({"tls": spare.settings["tls"], "cache_mb": 32})
        spare.rillctl("restore", backup or self.deployment.other_way.url, "--copy")
        spare.start("--no-projector")
        log = self.fetch(lambda: self.admin.read(spare, "$all"))
        self.require("the restored backup", checker.check_log(self.history, log, safe_until))
        spare.stop()
        spare.wipe()

    def check(self, members: list[Member]) -> None:
        """Once no problem is shown, nothing may be broken."""
        self.keep_writing()
        self.settle()
        with self.quiet():
            self.until(self.lagging_consumers)
            self.await_replication()
            for member in members:
                self.check_member(member)
            self.await_backup()
