"""Values from events in the names of consumer groups, and of their streams."""

import pathlib
from collections.abc import Iterator

import pytest

import groups
from audit_log import records
from erasing import erase, lines
from events import ADMIN, event, get, link, path, set_metadata, started, write
from group_calls import GroupClient
from node import Node, rillctl, wait_until
from residue import MARK, files_with_mark

SOURCES = [f"$tag-mail:{MARK}", f"$tag-{MARK}", f"$bc-{MARK}"]
METADATA = {"$tags": [f"mail:{MARK}", MARK], "$correlationId": MARK}


@pytest.fixture
def own(tmp_path: pathlib.Path) -> Iterator[Node]:
    with started(Node(tmp_path / "node", scavenge_hours=0, audit=True)) as node:
        write(node, "order-1", [event(metadata=METADATA) for _ in range(3)])
        yield node


def done(node: Node, *words: str) -> None:
    status, said = rillctl(node.data / "run/rill.json", *words)
    assert status == 0, said


def stream_of(source: str, suffix: str) -> str:
    return f"$persistentsubscription-{source}::billing-{suffix}"


def consume(node: Node, source: str) -> None:
    """Leave a new group with a parked message, a checkpoint and a message in flight."""
    groups.make(node, source, startFrom=0, minCheckPointCount=1, maxCheckPointCount=1)
    parked, acked, _ = groups.take(node, source, headers=ADMIN)
    groups.answer_for(node, source, [parked], "nack", ADMIN, action="Park")
    groups.answer_for(node, source, [acked], headers=ADMIN)
    wait_until(lambda: lines(node, stream_of(source, "checkpoint")), 60, "it has a checkpoint")


def delete(node: Node, source: str) -> None:
    assert node.request("DELETE", groups.group(source), headers=ADMIN).status == 200


def test_a_deleted_group_leaves_the_value_in_no_file(own: Node) -> None:
    for source in SOURCES:
        consume(own, source)
        set_metadata(own, stream_of(source, "parked"), {"$maxCount": 5}, ADMIN)
        delete(own, source)
    erase(own, tag=f"mail:{MARK}")
    done(own, "purge")
    assert files_with_mark(own.data) == []
    assert [r["stream"] for r in records(own, action="GroupDeleted")] == ["$tag-mail:*", "$tag-*", "$bc-*"]
    done(own, "verify")


def test_backups_go_on_after_the_table_of_streams_is_rewritten(own: Node, tmp_path: pathlib.Path) -> None:
    consume(own, SOURCES[0])
    done(own, "backup", str(tmp_path / "backup"))
    delete(own, SOURCES[0])
    erase(own, tag=f"mail:{MARK}")
    done(own, "purge")
    done(own, "backup", str(tmp_path / "backup"))
    assert files_with_mark(tmp_path / "backup") == []


def test_a_call_that_has_ended_leaves_the_value_in_no_file(own: Node) -> None:
    def is_listed() -> bool:
        return MARK.encode() in get(own, "/clients", headers=ADMIN).body

    groups.make(own, SOURCES[0])
    with GroupClient(f"{own.host}:{own.port}") as client, client.consume(SOURCES[0]):
        wait_until(is_listed, 60, "the consumer is connected")
    wait_until(lambda: not is_listed(), 60, "it has left")
    delete(own, SOURCES[0])
    erase(own, tag=f"mail:{MARK}")
    done(own, "purge")
    assert files_with_mark(own.data) == []


def test_a_group_that_exists_again_keeps_its_streams(own: Node) -> None:
    consume(own, SOURCES[0])
    delete(own, SOURCES[0])
    groups.make(own, SOURCES[0])
    erase(own, tag=f"mail:{MARK}")
    done(own, "purge")
    write(own, "order-2", [event(metadata=METADATA)])
    groups.answer_for(own, SOURCES[0], groups.take(own, SOURCES[0], 1, ADMIN), "nack", ADMIN, action="Park")
    assert get(own, path(stream_of(SOURCES[0], "parked"), 1), headers=ADMIN).status == 200


def test_only_an_erased_value_has_the_table_of_streams_rewritten(own: Node) -> None:
    def is_rewritten_by_purge() -> bool:
        with open(table := own.data / "store/streams.db", "rb") as before:
            done(own, "purge")
            return not table.samefile(f"/proc/self/fd/{before.fileno()}")

    consume(own, "order-1")
    delete(own, "order-1")
    consume(own, SOURCES[0])
    delete(own, SOURCES[0])
    assert not is_rewritten_by_purge()
    erase(own, tag=f"mail:{MARK}")
    assert [is_rewritten_by_purge(), is_rewritten_by_purge()] == [True, False]


def test_a_link_to_a_forgotten_stream_is_no_fault(own: Node) -> None:
    consume(own, SOURCES[0])
    link(own, "notes-1", "0@" + stream_of(SOURCES[0], "checkpoint"))
    delete(own, SOURCES[0])
    erase(own, tag=f"mail:{MARK}")
    done(own, "purge")
    done(own, "verify")
