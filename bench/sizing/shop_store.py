"""A node whose store of the shop's events grows, and can be used again by a later run."""

import contextlib
import dataclasses
import json
import os
import pathlib
import random
from collections.abc import Callable, Iterator

import workloads
from events import ADMIN, ATOM, await_accounts, path
from load import run
from node import BUILD, Answer, Node, wait_until
from sizing.table import save_json
from workloads import Filled

# It gives the shop tags, and changes its load little: one event in 25 gets one.
TAG_RULE = {"type": "orderOpened", "tag": "customer", "from": "/customerId"}

MAX_MILLIONS = 10_000  # the events of extra loads have numbers above that
EXTRA_MILLIONS = 5  # of one extra load, which must not fill the disk during a long job
TIMEOUT_SECONDS = 600


@dataclasses.dataclass
class Progress:
    scale: float
    millions: int = 0  # that the store has grown by
    size: int = 0  # the largest that it has reached, in millions, extra loads included
    is_growing: bool = False  # it may have a part of the next million
    first_rate: float | None = None  # of the first million
    extra_loads: int = 0
    deleted_tenths: int = 0
    scavenged: int = 0  # events


@dataclasses.dataclass(frozen=True)
class Order:
    """A stream with all of its events, and what its last event has."""

    stream: str
    event_id: str
    correlation_id: str
    tag: str
    time: str


class ShopStore(Node):
    """With default settings.  limited is what cgroup.memory_limit() gives."""

    def __init__(self, folder: pathlib.Path, scale: float, limited: list[str]) -> None:
        super().__init__(folder / "node")
        self.folder, self.limited = folder, limited
        self.note = folder / "progress.json"
        self.progress = (Progress(**json.loads(self.note.read_text())) if self.note.exists()
                         else Progress(scale))
        self.shop, self.million = workloads.shop(scale), workloads.million(scale)
        self.last_million: Filled | None = None  # if this run has appended all of it

    def command(self) -> list[str]:
        return [*self.limited, *super().command()]

    def save_progress(self) -> None:
        save_json(self.note, dataclasses.asdict(self.progress))

    def serve(self) -> None:
        """Start it unless it runs.  What others have cached would not count towards its limit."""
        if self.process is None or self.process.poll() is not None:
            self.evict_files()
            self.start()
            await_accounts(self)
        if not self.note.exists():
            self.append("load-1", {})  # which parts.growth.restart() reads
            answer = self.append("$settings", {"$tagRules": [TAG_RULE]}, headers=ADMIN)
            assert answer.status == 201, answer.body
            wait_until(lambda: self.request("GET", path("$tag-customer:0"), headers=ADMIN).status
                       == 404, TIMEOUT_SECONDS, "the tag rule is in force")
            self.save_progress()

    def grow(self, millions: int) -> None:
        """The events that measurements have added count too."""
        progress = self.progress
        while progress.millions == 0 or self.count_events() < millions * self.million:
            start, has_retries = progress.millions * self.million, progress.is_growing
            progress.is_growing = True
            self.save_progress()
            filled = workloads.fill(self, self.shop, start, start + self.million)
            self.last_million = None if has_retries else filled
            if start == 0 and not has_retries:
                progress.first_rate = filled.rate
            progress.millions, progress.is_growing = progress.millions + 1, False
            self.save_progress()
            print(f"  {workloads.span(start, start + self.million)}: {filled.rate:,.0f}/s, "
                  f"slowest {filled.slowest_ms:,.0f} ms")
        progress.size = max(progress.size, millions)
        self.save_progress()

    def reserve_events(self) -> range:
        """Numbers of events whose streams nothing else has used."""
        self.progress.extra_loads += 1
        self.save_progress()
        start = MAX_MILLIONS + self.progress.extra_loads * EXTRA_MILLIONS
        return range(start * self.million, (start + EXTRA_MILLIONS) * self.million)

    @contextlib.contextmanager
    def appending(self) -> Iterator[Callable[[], Filled]]:
        """An extra load, as fast as the node takes it.  Gives the function that ends it."""
        numbers, before = self.reserve_events(), self.count_entries("$ce-order")
        with workloads.appending(self, self.shop, numbers.start, len(numbers)) as finish:
            wait_until(lambda: self.count_entries("$ce-order") > before, TIMEOUT_SECONDS,
                       "the first append is stored")
            yield finish

    def evict_files(self) -> None:
        """From the kernel's cache."""
        for file in (self.data / "store").glob("*.db"):
            with contextlib.suppress(FileNotFoundError), file.open("rb") as opened:
                os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def empty_caches(self) -> None:
        self.stop()
        self.serve()
        self.get("/users/$current")  # the first sign-in hashes a password

    def rillctl(self, *arguments: object) -> str:
        return run(*self.limited, BUILD / "store/rillctl", "--config", self.data / "run/rill.json",
                   *arguments)

    def get(self, where: str) -> Answer:
        accept = ATOM if "embed=" in where else "*/*"
        answer = self.request("GET", where, None, {**ADMIN, "Accept": accept}, TIMEOUT_SECONDS)
        if answer.status != 200:
            raise RuntimeError(f"GET {where}: {answer.status} {answer.body!r}")
        return answer

    def read(self, stream: str, *page: object) -> list[dict]:
        return self.get(path(stream, *page) + "?embed=body").json()["entries"]

    def count_events(self) -> int:
        """That the store still has."""
        return json.loads(self.rillctl("status", "--json"))["position"] - self.progress.scavenged

    def count_entries(self, index: str) -> int:
        return self.read(index, "head", "backward", 1)[0]["positionEventNumber"] + 1

    def choose_order(self) -> Order:
        """At random, among those that are not erased."""
        index, found = "$et-orderArchived", []
        while not found or found[0].get("isRedacted"):
            found = self.read(index, random.randrange(self.count_entries(index)), "forward", 1)
        last, = found
        return Order(last["streamId"], last["eventId"],
                     json.loads(last["metaData"])["$correlationId"],
                     "customer:" + json.loads(last["data"])["customerId"], last["updated"])
