"""A store of layout 2 converts itself, and loses nothing, whenever it is interrupted.

Release 0.4 writes the store: see releases.py.  RILL_STORES may name a folder with
archives of further ones, NAME.tar.gz, each of which holds a folder `store`.  Each store's
conversion is killed RILL_KILLS times, at moments that RILL_SEED chooses.
"""

import contextlib
import dataclasses
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import time
import uuid
from collections.abc import Callable, Iterator

import pytest

from box import BoxedNode
from events import ATOM, event, fill, get, path, post, set_metadata, started, stored_ids, write
from fault import HANG, Fault
from groups import answer_for, make, take
from kept import is_alive
from node import BUILD, START_SECONDS, STOP_SECONDS, Node, children, wait_until
from releases import put_old_files_back, released

KILLS = int(os.environ.get("RILL_KILLS", "3"))
SEED = os.environ.get("RILL_SEED", "1")
ARCHIVES = sorted(pathlib.Path(os.environ["RILL_STORES"]).glob("*.tar.gz")) \
    if "RILL_STORES" in os.environ else []

SETTINGS = {"cache_mb": 16, "password_cost": 1, "scavenge_hours": 0}
SMALL_SEGMENTS = {"RILL_SEGMENT_BYTES": "20000"}
BATCHES, BATCH = 6, 2000  # the converter needs several transactions for them
WATCHDOG_SECONDS = 5
REPORT_SECONDS = 5
PAGE = 4096
KEPT = "set-aside/layout-2"
EX_CONFIG = 78


def rillctl(node: Node, *arguments: object) -> str:
    """That of the node's version, which must succeed."""
    done = subprocess.run(
        [node.build / "store/rillctl", "--config", node.data / "run/rill.json",
         *map(str, arguments)], capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def exported(node: Node) -> list[dict]:
    """The events of applications, with their positions."""
    lines = map(json.loads, rillctl(node, "export").splitlines())
    return [line for line in lines if "id" in line and not line["stream"].startswith("$")]


def category(node: Node) -> list[tuple[int, str]]:
    page = get(node, path("$ce-order", 0, "forward", 100) + "?embed=rich", ATOM)
    return [(e["positionEventNumber"], e["title"]) for e in page.json()["entries"]]


def old_node(data: pathlib.Path) -> Node:
    return Node(data, build=released("0.4"), **SETTINGS)


@contextlib.contextmanager
def upgraded(data: pathlib.Path) -> Iterator[Node]:
    """It needs no password, since an archive's store has its own."""
    node = Node(data, **SETTINGS)
    try:
        node.start()
        wait_until(lambda: get(node, "/health/live").status < 300, START_SECONDS, "it is live")
        yield node
    finally:
        node.stop()


@dataclasses.dataclass
class Original:
    """A store of 0.4, and what that release said of it."""

    store: pathlib.Path
    events: list[dict]
    category: list[tuple[int, str]]
    scavenged: list[dict]  # the append of "order-1", of which only the last event is left
    undelivered: list[str]


@pytest.fixture(scope="module")
def original(tmp_path_factory: pytest.TempPathFactory) -> Original:
    folder = tmp_path_factory.mktemp("original")
    gaps = folder / "gaps.ndjson"
    gaps.write_text("".join(
        json.dumps({"stream": "gaps", "number": n, "id": event()["eventId"], "type": "t",
                    "data": {}}) + "\n" for n in (3, 4, 40, 100)))
    with started(old_node(folder / "node")) as node:
        write(node, "order-1", scavenged := [event() for _ in range(5)])
        set_metadata(node, "order-1", {"$maxCount": 1})
        make(node, "order-2")
        ids = fill(node, "order-2", 6)
        assert answer_for(node, "order-2", take(node, "order-2", 4)).status == 202
        rillctl(node, "import", gaps)
        write(node, "large", [event(os.urandom(100_000).hex())])
        for n in range(BATCHES):
            fill(node, f"bulk-{n % 3}", BATCH)
        rillctl(node, "scavenge")
        return Original(node.data / "store", exported(node), category(node), scavenged, ids[4:])


def copy_store(store: pathlib.Path, to: pathlib.Path) -> None:
    to.parent.mkdir(exist_ok=True)
    subprocess.run(["cp", "-a", "--sparse=always", store, to], check=True)


@pytest.fixture
def data(original: Original, tmp_path: pathlib.Path) -> pathlib.Path:
    """The folder of a node, with a copy of the original in `store`."""
    copy_store(original.store, tmp_path / "node/store")
    return tmp_path / "node"


class Agent:
    """Today's agent on a store, without workers, and with faults below it."""

    def __init__(self, store: pathlib.Path) -> None:
        self.store, self.log = store, store.with_name("agent.log")
        self.config = store.with_name("agent.json")
        self.config.write_text(json.dumps(
            {"data": str(store), "url": "http://127.0.0.1:1", **SETTINGS}))
        self.fault = Fault(store.parent, store)

    @contextlib.contextmanager
    def running(self) -> Iterator[subprocess.Popen]:
        """It is killed at the end of the block."""
        with open(self.log, "wb") as log:
            process = subprocess.Popen(
                [BUILD / "cluster-agent/rill-agent", "--config", self.config], stderr=log,
                env={**os.environ, **SMALL_SEGMENTS, **self.fault.environment()})
        try:
            yield process
        finally:
            custodians = children(process.pid)
            process.kill()
            process.wait()
            wait_until(lambda: not any(map(is_alive, custodians)), STOP_SECONDS, "it ends")
            self.fault.disarm()

    def has_recovered(self) -> bool:
        return ": recovered in " in self.log.read_text()

    def kill_at(self, call: str, nth: int, file: str = "") -> bool:
        """Before that call.  False: the store was ready before it came to that."""
        self.fault.arm("rill-agent", call, HANG, nth, file=file)
        with self.running() as process:
            wait_until(lambda: self.fault.hits or self.has_recovered() or process.poll(),
                       START_SECONDS, "the agent comes to the call")
            assert process.poll() is None, self.log.read_text()
            return not self.has_recovered()

    def count_calls(self) -> dict[str, int]:
        """Let it finish the conversion."""
        assert not self.kill_at("pwrite", 1 << 40)
        return self.fault.counts

    def refusal(self) -> str:
        with self.running() as process:
            assert process.wait(START_SECONDS) == EX_CONFIG
        return self.log.read_text()


def assert_whole(data: pathlib.Path, events: list[dict]) -> None:
    with upgraded(data) as node:
        assert exported(node) == events
        assert "no faults" in rillctl(node, "verify")
    assert not (data / "store/converting").exists()
    assert [p.name for p in (data / "store/set-aside").iterdir()] == ["layout-2"]


def assert_old_version_reads(data: pathlib.Path, events: list[dict]) -> None:
    with started(old_node(data)) as node:
        assert exported(node) == events


def test_events_indexes_groups_and_ids_are_kept(data: pathlib.Path, original: Original) -> None:
    with upgraded(data) as node:
        assert exported(node) == original.events
        assert category(node) == original.category
        assert take(node, "order-2") == original.undelivered
        retry = post(node, path("order-1"), original.scavenged, {"ES-ExpectedVersion": "-1"})
        assert retry.status == 201
        assert stored_ids(node, "order-1") == [original.scavenged[-1]["eventId"]]
    assert not (data / "store/events.db").exists()


def test_the_old_files_are_listed_compared_and_removed(data: pathlib.Path) -> None:
    with upgraded(data) as node:
        listed = json.loads(rillctl(node, "set-aside", "--json"))
        assert listed["name"] == "layout-2" and "converted" in listed["reason"]
        assert listed["shared"] > BATCHES * BATCH and listed["onlyHere"] == 0
        assert (data / "store" / KEPT / "events.db").exists()
        rillctl(node, "set-aside", "layout-2", "--remove")
    assert not (data / "store" / KEPT).exists()


@pytest.mark.parametrize("archive", [None, *ARCHIVES], ids=lambda a: a.name if a else "0.4")
def test_kills_at_random_moments_lose_nothing(
        archive: pathlib.Path | None, request: pytest.FixtureRequest,
        tmp_path: pathlib.Path) -> None:
    """The moment is a call to the system, since most of them come within milliseconds."""
    def unpack(data: pathlib.Path) -> Agent:
        if archive is None:
            copy_store(request.getfixturevalue("original").store, data / "store")
        else:
            data.mkdir()
            subprocess.run(["tar", "-C", data, "--no-same-owner", "-xzf", archive], check=True)
        return Agent(data / "store")

    counts = unpack(tmp_path / "undisturbed").count_calls()
    with upgraded(tmp_path / "undisturbed") as node:
        events = exported(node)
    dice, kills = random.Random(f"{SEED} {archive}"), 0
    while kills < KILLS:
        agent = unpack(data := tmp_path / "killed")
        while kills < KILLS:
            call = dice.choice(["pwrite", "fdatasync", "fsync", "rename", "unlink", "open"])
            if not agent.kill_at(call, dice.randint(1, counts[call])):
                break
            kills += 1
        assert_whole(data, events)
        shutil.rmtree(data)


@pytest.mark.fault_run
def test_a_kill_before_any_step_of_the_exchange_loses_nothing(
        data: pathlib.Path, original: Original) -> None:
    """A start also renames files of its own, so a kill that came before any step comes later next time."""
    def databases() -> set[pathlib.Path]:
        return set((data / "store").rglob("*.db"))

    agent, nth = Agent(data / "store"), 1
    for file in ("verified", "reason", "streams.db"):
        assert agent.kill_at("rename", 1, file)
    while (data / "store/converting").exists():
        before = databases()
        if not agent.kill_at("rename", nth):
            break
        nth += databases() == before
    assert_whole(data, original.events)


def test_the_next_start_keeps_the_segments_that_were_written(
        data: pathlib.Path, original: Original) -> None:
    agent = Agent(data / "store")
    assert agent.kill_at("rename", 1, file="verified")
    segment = min((data / "store/converting").glob("segment-*.db"))
    with open(segment, "rb") as before:
        assert_whole(data, original.events)
        assert os.path.samestat(os.fstat(before.fileno()), (data / "store" / segment.name).stat())


def test_what_the_old_version_writes_after_an_interruption_is_converted_too(
        data: pathlib.Path) -> None:
    assert Agent(data / "store").kill_at("rename", 1, file="verified")
    with started(old_node(data)) as node:
        fill(node, "meanwhile", 1)
        events = exported(node)
    assert_whole(data, events)


def test_a_long_conversion_gets_503_outlives_the_watchdog_and_can_be_stopped(
        data: pathlib.Path, original: Original, monkeypatch: pytest.MonkeyPatch) -> None:
    fault = Fault(data.parent, data / "store")
    fault.arm("rill-agent", "rename", HANG, 1, file="verified")
    node = Node(data, **SETTINGS)
    with monkeypatch.context() as patch:
        for name, value in fault.environment().items():
            patch.setenv(name, value)
        node.launch()
    try:
        wait_until(lambda: fault.hits and node.answers(), START_SECONDS, "it converts")
        custodian = children(node.pid_of("rill-agent"))
        end = time.monotonic() + WATCHDOG_SECONDS + 1
        while time.monotonic() < end:
            assert get(node, path("order-2"), ATOM).status == 503
        assert children(node.pid_of("rill-agent")) == custodian
    finally:
        status = node.stop()
    assert status == 0, node.output
    assert_whole(data, original.events)


def test_a_slow_conversion_logs_the_time_left(data: pathlib.Path) -> None:
    agent = Agent(data / "store")
    agent.fault.arm("rill-agent", "rename", HANG, 1, file="segment-")
    with agent.running():
        wait_until(lambda: agent.fault.hits, START_SECONDS, "it closes a segment")
        time.sleep(REPORT_SECONDS)
        agent.fault.disarm()
        wait_until(agent.has_recovered, START_SECONDS, "the store is ready")
    assert re.search(r"copying the events; \d+ % done, about \d+ s left", agent.log.read_text())


def test_too_little_room_is_refused_with_what_is_needed(
        boxed: Callable[[int], BoxedNode], original: Original) -> None:
    node = boxed(300)
    store = node.box.inside / "data/store"
    copy_store(original.store, store)
    node.box.fill(spare_bytes=60 << 20)
    node.launch()
    assert node.process.wait(START_SECONDS) != 0
    needed = re.search(r"needs (\d+) MiB of free disk space", node.output)
    assert needed, node.output
    assert (store / "events.db").exists() and not (store / "converting").exists()

    node.box.make_room()
    node.box.fill(spare_bytes=(int(needed[1]) + 1) << 20)
    with started(node):
        assert category(node) == original.category


def zero_a_page(store: pathlib.Path, name: str) -> None:
    """One in the middle that is in use."""
    with open(store / name, "r+b") as file:
        content = file.read()
        leaves = [at for at in range(0, len(content), PAGE) if content[at + 25] == 5]
        file.seek(leaves[len(leaves) // 2])
        file.write(bytes(PAGE))


def change_a_position(store: pathlib.Path, last: dict) -> None:
    table = store / "events.db"
    content = bytearray(table.read_bytes())
    # A record begins with position 6 | time 8 | id.  Free space may have copies of it.
    for found in re.finditer(re.escape(uuid.UUID(last["id"]).bytes), bytes(content)):
        content[found.start() - 9] ^= 1
    table.write_bytes(content)


@pytest.mark.parametrize("damage, sentence", [
    (lambda store, _: zero_a_page(store, "events.db"), "events.db is damaged"),
    (lambda store, _: zero_a_page(store, "all.db"), "all.db is damaged"),
    (lambda store, _: (store / "events.db").unlink(), "events.db is missing"),
    (lambda store, _: (store / "subscriptions.db").unlink(), "subscriptions.db is missing"),
    (change_a_position, "is damaged in"),
], ids=["events_page", "all_page", "no_events", "no_groups", "record"])
def test_damage_stops_the_conversion_with_a_sentence(
        data: pathlib.Path, original: Original, damage: Callable[[pathlib.Path, dict], None],
        sentence: str) -> None:
    store = data / "store"
    damage(store, original.events[-1])
    tables = sorted(store.glob("*.db"))
    assert sentence in Agent(store).refusal()
    assert sorted(store.glob("*.db")) == tables and not (store / "converting").exists()


def test_verify_checks_an_old_store_and_leaves_it_to_the_old_version(
        data: pathlib.Path, original: Original) -> None:
    def verify() -> subprocess.CompletedProcess:
        return subprocess.run([BUILD / "store/rillctl", "verify", "--data", data / "store"],
                              capture_output=True, text=True, check=False)

    assert "no faults" in verify().stdout
    assert not (data / "store/converting").exists()
    assert_old_version_reads(data, original.events)
    zero_a_page(data / "store", "event_ids.db")
    damaged = verify()
    assert damaged.returncode != 0 and "event_ids.db is damaged" in damaged.stdout


def test_the_old_version_refuses_a_converted_store_and_leaves_it_whole(
        data: pathlib.Path, original: Original) -> None:
    assert_whole(data, original.events)
    node = old_node(data)
    node.log = data.with_name("refusal.log")
    node.launch()
    try:
        wait_until(lambda: " error " in node.output, START_SECONDS, "it refuses")
    finally:
        node.stop()
    assert_whole(data, original.events)
    assert not (data / "store/events.db").exists()


def test_the_manuals_steps_take_a_node_back_with_its_new_events(
        data: pathlib.Path, tmp_path: pathlib.Path) -> None:
    with upgraded(data) as node:
        fill(node, "order-2", 2)
        fill(node, "since", 3)
        set_metadata(node, "bulk-0", {"$maxCount": 1})
        rillctl(node, "scavenge")
        ids = {stream: stored_ids(node, stream) for stream in ("order-2", "since", "bulk-0")}
        rillctl(node, "export", tmp_path / "events.ndjson")
    put_old_files_back(data / "store")
    with started(old_node(data)) as node:
        rillctl(node, "import", tmp_path / "events.ndjson")
        assert {stream: stored_ids(node, stream) for stream in ids} == ids
        assert "no faults" in rillctl(node, "verify")
        events = exported(node)
    assert_whole(data, events)


def restore(backup: pathlib.Path, data: pathlib.Path) -> pathlib.Path:
    data.mkdir()
    subprocess.run([BUILD / "store/rillctl", "restore", backup, "--data", data / "store"],
                   check=True)
    return data


def test_a_backup_of_the_old_version_is_converted_when_it_is_restored(
        data: pathlib.Path, tmp_path: pathlib.Path) -> None:
    with started(old_node(data)) as node:
        rillctl(node, "backup", tmp_path / "backup")
        fill(node, "in-the-increment", 1)
        rillctl(node, "backup", tmp_path / "backup")
        events = exported(node)
    restored = restore(tmp_path / "backup", tmp_path / "restored")
    assert not (restored / "store/events.db").exists()
    with upgraded(restored) as node:
        assert exported(node) == events
    assert not (restored / "store/set-aside").exists()


def test_a_backup_folder_of_the_old_version_gets_a_full_backup(
        data: pathlib.Path, tmp_path: pathlib.Path) -> None:
    with started(old_node(data)) as node:
        rillctl(node, "backup", tmp_path / "backup")
    with upgraded(data) as node:
        ids = fill(node, "since", 1)
        assert "converted" in rillctl(node, "backup", tmp_path / "backup")
    with upgraded(restore(tmp_path / "backup", tmp_path / "restored")) as node:
        assert stored_ids(node, "since") == ids
