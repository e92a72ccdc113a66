"""A folder that is loaded straight into segments arrives whole, whatever interrupts it.

RILL_POWER_FAILURES says how many power failures there are; RILL_SEED, which is printed,
which ones.
"""

import json
import os
import pathlib
import random
import signal
import subprocess
from collections.abc import Iterator

import pytest

import chunks
from events import started
from fault import HANG, Fault, started_with
from node import BUILD, START_SECONDS, Node, rillctl, wait_until
from power import Disk, read_records

FAILURES = int(os.environ.get("RILL_POWER_FAILURES") or 2)
SEED = os.environ.get("RILL_SEED") or str(random.randrange(1 << 32))
CORRELATIONS = 7


@pytest.fixture(autouse=True)
def segments_of_several_blocks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "150000")


@pytest.fixture
def log(tmp_path: pathlib.Path) -> chunks.Folder:
    with chunks.Folder(tmp_path / "db") as folder:
        add_events(folder, 2000)
    return folder


@pytest.fixture
def node(tmp_path: pathlib.Path) -> Iterator[Node]:
    with started(new_node(tmp_path / "node")) as running:
        yield running


@pytest.fixture
def fault(tmp_path: pathlib.Path) -> Fault:
    return Fault(tmp_path, tmp_path / "node/store")


@pytest.fixture
def sweeping(tmp_path: pathlib.Path, fault: Fault) -> Iterator[Node]:
    """Its agent has locked the folder to delete a draft, and hangs until fault.disarm()."""
    with started(new_node(tmp_path / "node")):
        pass
    (fault.store / f"segment-{0:016x}.draft").touch()
    fault.arm("rill-agent", "unlink", HANG, 1, file="segment-")
    with started_with(fault.environment()), started(new_node(tmp_path / "node")) as running:
        wait_until(lambda: fault.hits, START_SECONDS, "the agent deletes the draft")
        yield running
        fault.disarm()


def new_node(folder: pathlib.Path) -> Node:
    return Node(folder, password_cost=1, scavenge_hours=0, sign_in="off", cache_mb=16)


def add_events(log: chunks.Folder, count: int) -> None:
    """To one long stream and many short ones, with links to earlier events."""
    dice, added = random.Random(len(log.events)), []
    for n in range(count):
        event = chunks.Event("Placed", {"text": "x" * 200},
                             {"$correlationId": f"c{n % CORRELATIONS}"})
        added += log.append(f"order-{n % 2 * dice.randrange(300)}", event)
        if n % 20 == 0:
            log.append("picks-1", chunks.link(dice.choice(added[-400:])))


def move(node: Node, log: chunks.Folder, *options: str) -> tuple[int, str]:
    return rillctl(node.data / "run/rill.json", "migrate", log.path, *options)


def move_command(node: Node, log: chunks.Folder) -> list:
    return [BUILD / "store/rillctl", "--config", node.data / "run/rill.json", "migrate", log.path]


def ids_in(node: Node, stream: str) -> list[str]:
    answer = node.request("GET", f"/streams/{stream}/0/forward/1000?embed=rich",
                          headers={"Accept": "application/json"})
    assert answer.status == 200, answer.body
    return [entry["eventId"] for entry in reversed(answer.json()["entries"])]


def correlated_ids(log: chunks.Folder) -> list[str]:
    return [str(each.id) for each in log.events if b'"c0"' in each.metadata]


def check_store(node: Node) -> None:
    status, said = rillctl(node.data / "run/rill.json", "verify")
    assert status == 0 and "no faults" in said, said


def finish_and_check(node: Node, log: chunks.Folder) -> None:
    status, said = move(node, log, "--verify")
    assert status == 0 and ", 0 differ" in said, said
    check_store(node)
    assert ids_in(node, "$bc-c0") == correlated_ids(log)
    assert ids_in(node, "$ce-picks") == [
        json.loads(each.metadata)["$causedBy"] for each in log.events if each.stream == "picks-1"]
    for each in [each for each in log.events if each.stream == "order-0"][::97]:
        retry = node.append(each.stream, {}, event_id=str(each.id))
        assert retry.headers["location"].endswith(f"/{each.number}")


def fail_third_segment(node: Node, log: chunks.Folder, fault: Fault) -> None:
    with started_with(fault.environment()), \
            fault.armed("rillctl", "rename", "ENOSPC", 3, file="segment-"):
        status, said = move(node, log)
    assert status != 0 and "No space left" in said, said


def test_later_runs_add_small_and_large_tails(node: Node, log: chunks.Folder) -> None:
    for count in 3, 1000, 3:
        assert move(node, log)[0] == 0
        with log:
            add_events(log, count)
    finish_and_check(node, log)


def test_a_move_resumes_after_a_full_disk(node: Node, log: chunks.Folder, fault: Fault) -> None:
    fail_third_segment(node, log, fault)
    finish_and_check(node, log)


def test_a_move_resumes_after_a_kill_within_a_segment(
        node: Node, log: chunks.Folder, fault: Fault) -> None:
    with fault.armed("rillctl", "rename", HANG, 3, file="segment-"), subprocess.Popen(
            move_command(node, log), env=os.environ | fault.environment()) as moving:
        try:
            wait_until(lambda: fault.hits, START_SECONDS, "the third segment is written")
            drafts = list(fault.store.glob("segment-*.draft"))
        finally:
            moving.send_signal(signal.SIGKILL)
    assert drafts
    wait_until(lambda: not any(each.exists() for each in drafts), START_SECONDS,
               "the agent deletes the draft")
    finish_and_check(node, log)


def test_a_move_waits_for_the_agent_rather_than_write_through_the_log(
        sweeping: Node, log: chunks.Folder, fault: Fault, tmp_path: pathlib.Path) -> None:
    output = tmp_path / "move.log"
    with output.open("w") as said, \
            subprocess.Popen(move_command(sweeping, log), stdout=said, stderr=said) as moving:
        try:
            wait_until(lambda: moving.poll() is not None or "waiting" in output.read_text(),
                       START_SECONDS, "the move waits")
            assert sweeping.request("GET", "/streams/order-0").status == 404
        finally:
            fault.disarm()
    assert moving.returncode == 0, output.read_text()
    assert "waiting until the store is no longer busy" in output.read_text()
    finish_and_check(sweeping, log)


def test_the_agent_indexes_the_correlation_ids_of_an_abandoned_move(
        node: Node, log: chunks.Folder, fault: Fault) -> None:
    fail_third_segment(node, log, fault)
    assert node.request("GET", "/streams/$bc-c0").status == 503
    assert node.append("new", {}).status == 201
    wait_until(lambda: node.request("GET", "/streams/$bc-c0").status == 200, START_SECONDS,
               "the index is complete")
    moved = set(ids_in(node, "$et-Placed"))
    assert ids_in(node, "$bc-c0") == [each for each in correlated_ids(log) if each in moved]
    assert move(node, log)[0] == 0
    check_store(node)


def test_a_batch_with_too_many_rows_takes_several_transactions(
        node: Node, log: chunks.Folder, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", str(8 << 20))
    with log:
        for n in range(1000):
            tags = [f"t:{n}-{i}" for i in range(100)]
            log.append("tagged", chunks.Event(metadata={"$tags": tags}))
    assert f"{len(log.events)} events written, 0 already present" in move(node, log)[1]
    assert len(list(node.data.glob("store/segment-*.db"))) == 2
    finish_and_check(node, log)


def test_links_with_too_many_rows_take_several_transactions(
        node: Node, log: chunks.Folder, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each leads to a stream that was scavenged, and adds three rows."""
    monkeypatch.setenv("RILL_SEGMENT_BYTES", str(32 << 20))
    with log:
        gone = log.events[-1]._replace(number=0, commit=log.epoch())
        for n in range(30_000):
            log.append(f"$ce-gone{n}", chunks.link(gone._replace(stream=f"gone{n}-1")))
    finish_and_check(node, log)


def test_a_move_resumes_after_a_power_failure(
        tmp_path: pathlib.Path, log: chunks.Folder, fault: Fault) -> None:
    print("RILL_SEED=" + SEED)
    dice = random.Random(SEED)
    with started_with(fault.environment(records=True)), \
            started(new_node(tmp_path / "node")) as first:
        begin = len(read_records(fault.record))
        assert move(first, log)[0] == 0
        records = read_records(fault.record)
    disk, at = Disk(), 0
    for moment in sorted([*dice.sample(range(begin, len(records)), FAILURES - 1), len(records)]):
        for record in records[at:moment]:
            disk.play(record)
        at = moment
        folder = tmp_path / f"failure-{moment}"
        (folder / "store").mkdir(parents=True)
        disk.fail(folder / "store", dice)
        with started(new_node(folder)) as recovered:
            finish_and_check(recovered, log)
