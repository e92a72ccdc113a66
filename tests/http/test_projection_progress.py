"""A projection's progress is the share of its events that it has handled, whatever its status and source."""

import pytest

from events import ADMIN, event, new_id, path, set_metadata, write
from node import Node, wait_until
from projections import SECONDS, await_fault, await_state, command, make, status
from users import make_user

COUNT = "$init: () => 0, {0}: n => n + 1"
SOURCES = {
    "stream": "fromStream('{0}-1').when({{{1}}})",
    "category": "fromCategory('{0}').when({{{1}}})",
    "type": "fromStream('$et-{0}').when({{{1}}})",
    "several": "fromStreams('{0}-1', '{0}-2').when({{{1}}})",
    "many": "fromStreams(Array.from({{length: 20}}, (_, n) => '{0}-' + n)).when({{{1}}})",
    "all": "fromAll().when({{{1}}})",
    "deletions": "fromCategory('{0}').foreachStream().when({{{1}, $deleted() {{}}}})",
}


@pytest.fixture
def name() -> str:
    """Of a projection, a category and a type."""
    return "t" + new_id().replace("-", "")


def add(node: Node, name: str, count: int, kind: str = "") -> None:
    write(node, f"{name}-1", [event(event_type=kind or name) for _ in range(count)])


def percent(node: Node, name: str) -> float:
    return status(node, name)["progress"]


def await_end(node: Node, name: str) -> None:
    wait_until(lambda: percent(node, name) == 100, SECONDS, "it has caught up")


@pytest.mark.parametrize("source", SOURCES.values(), ids=SOURCES)
def test_a_fault_leaves_the_share_that_was_handled(projecting: Node, name: str, source: str) -> None:
    add(projecting, name, 50)
    add(projecting, name, 200, "other")
    make(projecting, name, source.format(name, f"{name}(s, e) {{ if (e.sequenceNumber == 3) throw 'bug' }}"))
    await_fault(projecting, name)
    assert percent(projecting, name) == 6


@pytest.mark.parametrize("source", SOURCES.values(), ids=SOURCES)
def test_a_stopped_one_falls_behind_only_by_events_that_it_handles(projecting: Node, name: str, source: str) -> None:
    add(projecting, name, 10)
    make(projecting, name, source.format(name, COUNT.format(name)))
    await_end(projecting, name)
    command(projecting, name, "disable")
    add(projecting, name, 5, "other")
    assert percent(projecting, name) == 100
    add(projecting, name, 30)
    assert percent(projecting, name) == 25
    command(projecting, name, "enable")
    await_end(projecting, name)
    command(projecting, name, "disable")


@pytest.mark.parametrize("is_hard", [False, True])
@pytest.mark.parametrize("source", ["fromCategory('{0}')", "fromStream('{0}-1')", "fromAll()"])
def test_a_deletion_is_left_to_a_stopped_one(projecting: Node, name: str, source: str, is_hard: bool) -> None:
    add(projecting, name, 3)
    make(projecting, name, source.format(name) + f".foreachStream().when({{{COUNT.format(name)}, $deleted() {{}}}})")
    await_end(projecting, name)
    command(projecting, name, "disable")
    assert percent(projecting, name) == 100
    assert projecting.request("DELETE", path(f"{name}-1"), headers={"ES-HardDelete": str(is_hard)}).status == 204
    assert percent(projecting, name) < 100
    command(projecting, name, "enable")
    await_end(projecting, name)
    command(projecting, name, "disable")


def test_hidden_events_are_left_to_a_stopped_one_that_gets_them(projecting: Node, name: str) -> None:
    add(projecting, name, 1)
    set_metadata(projecting, f"{name}-1", {"$tb": 1000})
    make(projecting, name, "fromAll().when({$any() {}})")
    await_end(projecting, name)
    command(projecting, name, "disable")
    assert percent(projecting, name) == 100
    add(projecting, name, 5)
    assert percent(projecting, name) < 100


def test_100_means_that_all_appended_events_are_handled(projecting: Node, name: str) -> None:
    make(projecting, name, SOURCES["category"].format(name, COUNT.format(name)))
    for total in range(10, 101, 10):
        add(projecting, name, 10)
        await_end(projecting, name)
        assert status(projecting, name)["eventsProcessedAfterRestart"] == total


def test_a_long_backlog_is_estimated(projecting: Node, name: str) -> None:
    add(projecting, name, 100)
    make(projecting, name, SOURCES["stream"].format(name, COUNT.format(name)))
    await_state(projecting, name, 100)
    command(projecting, name, "disable")
    write(projecting, f"{name}-1", [event(event_type=kind) for kind in ("other", name) * 900])
    assert percent(projecting, name) == pytest.approx(10, abs=0.5)


def test_the_backlog_of_more_streams_than_are_sampled_counts(projecting: Node, name: str) -> None:
    add(projecting, name, 20)
    make(projecting, name, f"fromStreams(Array.from({{length: 60}}, (_, n) => '{name}-' + n)).when({{{COUNT.format(name)}}})")
    await_state(projecting, name, 20)
    command(projecting, name, "disable")
    for n in range(60):
        write(projecting, f"{name}-{n}", [event(event_type=name)])
    assert percent(projecting, name) == 25


def test_hidden_events_count_neither_as_handled_nor_as_left(projecting: Node, name: str) -> None:
    add(projecting, name, 100)
    set_metadata(projecting, f"{name}-1", {"$tb": 90})
    make(projecting, name, SOURCES["stream"].format(name, "$any(s, e) { if (e.sequenceNumber == 91) throw 'bug' }"))
    await_fault(projecting, name)
    assert percent(projecting, name) == 10


def test_a_stream_that_is_added_to_the_source_is_left_to_do(projecting: Node, name: str) -> None:
    add(projecting, name, 30)
    write(projecting, f"{name}-2", [event(event_type=name) for _ in range(10)])
    make(projecting, name, f"fromStream('{name}-2').when({{{COUNT.format(name)}}})")
    await_state(projecting, name, 10)
    command(projecting, name, "disable")
    source = SOURCES["several"].format(name, COUNT.format(name))
    headers = {"Content-Type": "application/javascript", **ADMIN}
    assert projecting.request("PUT", f"/projection/{name}/query", source, headers).status == 200
    assert percent(projecting, name) == 25


def test_what_its_owner_cannot_read_is_not_left_to_do(projecting: Node, name: str) -> None:
    add(projecting, name, 1)
    set_metadata(projecting, f"{name}-2", {"$acl": {"$r": "$admins"}}, ADMIN)
    make(projecting, name, SOURCES["several"].format(name, COUNT.format(name)), headers=make_user(projecting, "$ops")[1])
    await_state(projecting, name, 1)
    write(projecting, f"{name}-2", [event(event_type=name)])
    await_end(projecting, name)
