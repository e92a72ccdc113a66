"""A group on an index gets what a read of it gets, including deletions."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from events import ADMIN, event, get, new_name, set_metadata, write
from group_calls import GroupClient
from groups import answer_for, group, info, make, take
from node import Node
from test_consumers import await_info
from test_write import signed_in


@pytest.fixture(scope="module")
def client(node: Node) -> Iterator[GroupClient]:
    with GroupClient(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def word() -> str:
    return new_name("user").replace("-", "")


def write_history(node: Node, client: GroupClient, word: str) -> None:
    """Streams that are deleted, tombstoned, truncated, closed, and left alone."""
    for n in range(1, 6):
        write(node, f"{word}-{n}", [event(event_type=word), event(event_type=word)])
    set_metadata(node, f"{word}-1", {"$acl": {"$mr": "$admins"}})
    set_metadata(node, f"{word}-3", {"$tb": 1})
    set_metadata(node, f"{word}-4", {"$acl": {"$r": "$admins"}})
    client.delete(f"{word}-4")
    client.delete(f"{word}-1")
    client.delete(f"{word}-2", method="Tombstone")
    write(node, f"{word}-6", [event(event_type=word)])


def contents(messages: list[Any]) -> list[tuple[Any, ...]]:
    return [(part.stream.name, part.number, part.id.text, part.data, part.metadata)
            for each in messages for part in (each.event, each.link)]


def delete_only_stream(node: Node, client: GroupClient, word: str) -> None:
    write(node, f"{word}-1", [event()])
    client.delete(f"{word}-1")


@pytest.mark.parametrize("headers", [(), signed_in()], ids=["anonymous", "admin"])
@pytest.mark.parametrize("links", [False, True])
@pytest.mark.parametrize("index", ["$ce-{}", "$et-{}", "$category-{}", "$et-$deleted", "$streams"])
def test_a_consumer_gets_what_it_would_read(
        node: Node, client: GroupClient, word: str, index: str, links: bool, headers: Any) -> None:
    source = index.format(word)
    client.create(source, word, signed_in(), start="end", resolve_links=links)
    write_history(node, client, word)
    newest = client.read(source, 50, headers, start="end", back=True, links=links)
    read = [each.event for each in reversed(newest) if word in str(each.event)]
    assert len(read) > 1
    with client.consume(source, word, 100, headers) as consumer:
        assert contents(consumer.take(len(read))) == contents(read)


def test_deletions_can_be_parked_and_replayed(node: Node, client: GroupClient, word: str) -> None:
    source = f"$ce-{word}"
    make(node, source)
    write_history(node, client, word)
    with client.consume(source, buffer=100, headers=signed_in()) as consumer:
        first = consumer.take(14)
        consumer.nack("PARK", *first)
        await_info(node, source, parkedMessageCount=14)
    await_info(node, source, connections=[])
    client.empty_parked("ReplayParked", source, headers=signed_in())
    with client.consume(source, buffer=100, headers=signed_in()) as consumer:
        again = consumer.take(14)
        assert contents(again) == contents(first)
        consumer.ack(*again)
        await_info(node, source, unansweredMessageCount=0, parkedMessageCount=0)


def test_a_deletion_is_pinned_with_its_stream(node: Node, client: GroupClient, word: str) -> None:
    source = f"$ce-{word}"
    make(node, source, namedConsumerStrategy="Pinned")
    with client.consume(source).begin() as owner, client.consume(source).begin():
        delete_only_stream(node, client, word)
        assert json.loads(owner.take(2)[1].link.metadata)["$deleted"] == -1


def test_a_fetch_skips_deletions(node: Node, client: GroupClient, word: str) -> None:
    source = f"$ce-{word}"
    client.create(source, headers=signed_in())
    delete_only_stream(node, client, word)
    assert take(node, source) == []
    assert info(node, source)["unansweredMessageCount"] == 0


def test_a_fetch_can_ask_for_deletions(node: Node, client: GroupClient, word: str) -> None:
    source = f"$ce-{word}"
    make(node, source)
    delete_only_stream(node, client, word)
    lines = get(node, group(source, 9) + "?format=ndjson&rules=kurrentdb", headers=ADMIN).body
    ids = [json.loads(line)["messageId"] for line in lines.splitlines()]
    assert len(ids) == 2 and f"$${word}-1" in lines.decode()
    answer_for(node, source, ids)
    assert info(node, source)["unansweredMessageCount"] == 0


def test_a_fetch_leaves_deletions_to_a_connected_consumer(
        node: Node, client: GroupClient, word: str) -> None:
    source = f"$ce-{word}"
    make(node, source)
    delete_only_stream(node, client, word)
    with client.consume(source, buffer=1) as consumer:
        held = consumer.take()
        assert take(node, source) == []
        consumer.ack(*held)
        assert consumer.take()[0].link.data == f"0@$${word}-1".encode()
