"""A group gets what a reader gets: deletions, tombstones, and the targets of links."""

import json
from collections.abc import Iterator
from typing import Any

import pytest

from events import ADMIN, event, get, link, new_name, set_metadata, write
from group_calls import GroupClient, pb
from groups import answer_for, group, info, make, take
from node import Node, wait_until
from test_consumers import await_info
from test_write import signed_in

TOMBSTONE = 2 ** 63 - 1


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
        left = [each for each in first if each.HasField("event") or b"$deleted" in each.link.metadata]
        again = consumer.take(len(left))
        assert 0 < len(left) < 14 and contents(again) == contents(left)
        consumer.ack(*again)
        await_info(node, source, unansweredMessageCount=0, parkedMessageCount=0)


@pytest.mark.parametrize("source", ["$ce-{}", "$et-{}", "links{}", None])
@pytest.mark.parametrize("way", ["Delete", "Tombstone", "truncate"])
def test_a_replay_leaves_out_events_that_are_gone(
        node: Node, client: GroupClient, word: str, source: str | None, way: str) -> None:
    source = source and source.format(word)
    client.create(source, word, signed_in(), start="end", resolve_links=True,
                  wanted=None if source else pb.FilterOptions(usual={}, type=pb.Expression(prefixes=[word.encode()])))
    for n in 1, 2:
        write(node, f"{word}-{n}", [event({"n": n}, word)])
        if source == f"links{word}":
            link(node, source, f"0@{word}-{n}")
    with client.consume(source, word, headers=signed_in()) as consumer:
        consumer.nack("PARK", *consumer.take(2))
        wait_until(lambda: client.info(source, word, signed_in()).parked == 2, 10, "two parked messages")
        if way == "truncate":
            set_metadata(node, f"{word}-1", {"$tb": 1})
        else:
            client.delete(f"{word}-1", method=way)
            if source == f"$ce-{word}":
                consumer.ack(*consumer.take())  # the deletion
        client.empty_parked("ReplayParked", source, word, headers=signed_in())
        assert [each.event.stream.name for each in consumer.take()] == [f"{word}-2".encode()]
    assert client.info(source, word, signed_in()).parked == 0


def test_a_deletion_is_pinned_with_its_stream(node: Node, client: GroupClient, word: str) -> None:
    source = f"$ce-{word}"
    make(node, source, namedConsumerStrategy="Pinned")
    with client.consume(source).begin() as owner, client.consume(source).begin():
        delete_only_stream(node, client, word)
        assert json.loads(owner.take(2)[1].link.metadata)["$deleted"] == -1


def test_a_fetch_skips_deletions(node: Node, client: GroupClient, word: str) -> None:
    source = f"$ce-{word}"
    make(node, source)
    delete_only_stream(node, client, word)
    assert take(node, source) == []
    assert info(node, source)["unansweredMessageCount"] == 0


@pytest.mark.parametrize("query", ["&rules=kurrentdb", ""])
def test_a_fetch_gets_deletions_by_its_own_rules_or_the_groups(
        node: Node, client: GroupClient, word: str, query: str) -> None:
    source = f"$ce-{word}"
    make(node, source, kurrentdbRules=not query)
    delete_only_stream(node, client, word)
    lines = get(node, group(source, 9) + "?format=ndjson" + query, headers=ADMIN).body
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


@pytest.mark.parametrize("strategy", ["RoundRobin", "Pinned"])
@pytest.mark.parametrize("events", [0, 2])
def test_a_tombstone_is_a_message_like_any_other(
        node: Node, client: GroupClient, word: str, events: int, strategy: str) -> None:
    make(node, word, namedConsumerStrategy=strategy)
    with client.consume(word).begin() as consumer:
        for _ in range(events):
            write(node, word, [event()])
            consumer.ack(*consumer.take())
        client.delete(word, method="Tombstone")
        first = consumer.take()
        assert first[0].event.number == TOMBSTONE
        consumer.nack("RETRY", *first)
        assert consumer.take()[0].retries == 1
        consumer.nack("PARK", *first)
        await_info(node, word, parkedMessageCount=1, unansweredMessageCount=0)
        client.empty_parked("ReplayParked", word, headers=signed_in())
        assert contents(consumer.take()) == contents(first)
        consumer.ack(*first)
        await_info(node, word, parkedMessageCount=0, unansweredMessageCount=0)


def test_a_later_group_gets_no_tombstone(node: Node, client: GroupClient, word: str) -> None:
    client.delete(word, method="Tombstone")
    client.create(word, headers=signed_in())
    assert take(node, word) == []


@pytest.mark.parametrize("rules", [False, True])
def test_a_fetch_gets_a_tombstone_only_by_kurrentdbs_rules(
        node: Node, client: GroupClient, word: str, rules: bool) -> None:
    make(node, word, kurrentdbRules=rules)
    write(node, word, [event()])
    client.delete(word, method="Tombstone")
    assert info(node, word)["unansweredMessageCount"] == len(take(node, word)) == int(rules)


@pytest.mark.parametrize("headers", [(), signed_in()], ids=["anonymous", "admin"])
def test_links_into_an_index_are_resolved_as_in_a_read(
        node: Node, client: GroupClient, word: str, headers: Any) -> None:
    write_history(node, client, word)
    for target in [f"{n}@$ce-{word}" for n in range(16)] + [f" 1@{word}-5", f" 0@{word}-6"]:
        write(node, word, [event(target, event_type="$>")])
    set_metadata(node, f"{word}-5", {"$acl": {"$r": "$admins"}})
    client.create(word, headers=signed_in(), resolve_links=True)
    read = [each.event for each in client.read(word, 50, headers, links=True)
            if each.HasField("event")]
    assert f"$ce-{word}".encode() in [each.event.stream.name for each in read]
    with client.consume(word, buffer=50, headers=headers) as consumer:
        got = consumer.take(len(read))
        assert contents(got) == contents(read)
        consumer.ack(*got)
        await_info(node, word, unansweredMessageCount=0)
