"""rillctl migrate: tags and their indexes, and a source's own streams named $tag-..."""

import json

import pytest

from chunks import Event, Folder, link
from events import ADMIN, JSON, event, get, set_metadata, started, write
from migration import migrate
from node import Node, rillctl, wait_until
from tagged import names, read_feed, set_rules, tagged

RULE = {"tag": "customer", "from": "/customer"}
INDEXES = ["$tag-red", "$tag-customer:17"]


@pytest.fixture
def node(tmp_path):
    with started(Node(tmp_path / "new", password_cost=1, scavenge_hours=0)) as node:
        yield node


@pytest.fixture
def former(tmp_path):
    """Each index shows 0@order-1, 0@order-2, 2@order-1, 2@order-2 and 0@order-3."""
    with started(Node(tmp_path / "former", password_cost=1, scavenge_hours=0)) as old:
        old.url = f"esdb://{old.host}:{old.port}?tls=false"
        add_order(old, "order-1")
        set_rules(old, RULE)
        add_order(old, "order-2")
        for stream in "order-1", "order-2":
            write(old, stream, [event({"customer": 18})])
            add_order(old, stream)
        add_order(old, "order-3")
        yield old


def add_order(node, stream):
    write(node, stream, [tagged("red", data={"customer": 17})])


def local(node, *words):
    status, output = rillctl(node.data / "run/rill.json", *words)
    assert status == 0, output


def scavenge(node, stream, before):
    set_metadata(node, stream, {"$tb": before})
    local(node, "scavenge")


def await_rule(node):
    wait_until(lambda: [rule["complete"] for rule in get(
        node, "/indexes/tags", JSON, ADMIN).json()["rules"]] == [True], 60, "the rule is filled")


def entries(node, index):
    return [(line["number"], line["eventId"], line["tags"])
            for line in read_feed(node, index, "withTags=true", ADMIN)]


def assert_same_indexes(node, former, numbers):
    await_rule(node)
    for index in INDEXES:
        assert entries(node, index) == entries(former, index)
        assert [entry[0] for entry in entries(node, index)] == numbers
    local(node, "verify")


@pytest.mark.parametrize("by_http", [False, True])
def test_given_tags_and_those_of_a_rule_come_over(node, former, by_http):
    if by_http:
        former.url = former.base
    assert ", 0 differ" in migrate(node, former, "--verify")
    assert_same_indexes(node, former, [0, 1, 2, 3, 4])


def test_entries_keep_their_numbers_after_the_source_has_scavenged(node, former):
    scavenge(former, "order-2", 1)
    assert ", 0 differ" in migrate(node, former, "--verify")
    assert_same_indexes(node, former, [0, 2, 3, 4])


def test_the_number_of_a_scavenged_last_entry_is_not_used_again(node, former):
    scavenge(former, "order-3", 1)
    migrate(node, former)
    for each in node, former:
        write(each, "order-4", [{**tagged("red", data={"customer": 17}),
                                 "eventId": "5f8f2c1e-0d0b-4c7e-9a43-0b8e3a1c7d09"}])
    assert_same_indexes(node, former, [0, 1, 2, 3, 5])


def test_a_second_run_adds_to_the_indexes(node, former):
    scavenge(former, "order-2", 1)
    migrate(node, former)
    add_order(former, "order-4")
    assert ", 0 differ" in migrate(node, former, "--verify")
    assert_same_indexes(node, former, [0, 2, 3, 4, 5])


@pytest.mark.parametrize("index", ["%24tag-red", "%24tag-customer%3A17"])
def test_a_group_on_a_tag_resumes_where_it_was(node, former, index):
    scavenge(former, "order-2", 1)
    group = f"/subscriptions/{index}/mail"
    assert former.request("PUT", group, "{}", {"Content-Type": JSON, **ADMIN}).status == 201
    for line in get(former, group + "/2?format=ndjson", None, ADMIN).body.splitlines():
        ack = f"{group}/ack/{json.loads(line)['messageId']}"
        assert former.request("POST", ack, headers=ADMIN).status == 202
    assert ", 0 differ" in migrate(node, former, "--groups", "--verify")
    await_rule(node)
    lines = get(node, group + "/10?format=ndjson", None, ADMIN).body.splitlines()
    assert names(map(json.loads, lines)) == ["2@order-2", "0@order-3"]


@pytest.mark.parametrize("index", INDEXES)
def test_a_number_in_a_tag_is_translated_if_the_store_was_not_empty(node, former, index):
    add_order(node, "order-0")
    migrate(node, former)
    assert migrate(node, former, "--reader", index + "/3").split() == ["4"]


def test_entries_keep_their_numbers_if_only_some_streams_are_copied(node, former):
    migrate(node, former, "--stream", "order-2,$settings")
    await_rule(node)
    for index in INDEXES:
        assert [entry[0] for entry in entries(node, index)] == [1, 3]


def test_a_stream_of_kurrentdb_that_is_named_like_a_tag_stays_a_stream(node, tmp_path):
    with Folder(tmp_path / "db") as folder:
        orders = folder.append("order-1", Event(), Event(), Event(metadata={"$tags": ["x"]}))
        folder.append("$tag-x", link(orders[1]), Event("Noted"), link(orders[0]))
    local(node, "migrate", folder.path, "--verify")
    lines = read_feed(node, "$tag-x", headers=ADMIN)
    assert names(lines) == ["1@order-1", "1@$tag-x", "0@order-1"]
    assert [line["link"]["eventNumber"] for line in lines if "link" in line] == [0, 2]
    local(node, "verify")
