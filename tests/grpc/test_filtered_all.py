"""What a filter on $all selects from, for those who may read $all and for others."""

import json

import pytest

from calls import event, events_of, kinds
from events import get, new_name, path
from group_calls import GroupClient
from groups import MESSAGES
from node import wait_until
from test_groups import wanted
from test_subscribe import SIGNED_IN, Subscription

TOMBSTONE = "$streamDeleted"


@pytest.fixture(scope="module")
def client(node):
    with GroupClient(f"{node.host}:{node.port}") as connected:
        yield connected


def describe(client, stream, document):
    client.append(f"$${stream}", event(json.dumps(document).encode(), "$metadata"),
                  headers=SIGNED_IN)


def type_of(recorded):
    return next(pair.value.decode() for pair in recorded.system_metadata
                if pair.key == b"type")


def types(messages):
    return [type_of(each.event.event) for each in messages if each.HasField("event")]


def write(client, stream, *names):
    client.append(stream, *(event(kind=each) for each in names), headers=SIGNED_IN)


def hide_events(client, category):
    """Of the types that it writes, only "kept" can still be read from its stream."""
    write(client, f"{category}-soft", "deleted")
    client.delete(f"{category}-soft")
    describe(client, f"{category}-short", {"$maxCount": 1})
    write(client, f"{category}-short", "truncated", "kept")
    write(client, f"{category}-hard", "erased")
    client.delete(f"{category}-hard", method="Tombstone")


EVERYTHING = ["deleted", "truncated", "kept", "erased", TOMBSTONE]


@pytest.fixture
def category():
    return new_name().replace("-", "")


@pytest.mark.parametrize("choose", [
    lambda category: {"prefix": [f"{category}-"]},
    lambda category: {"regex": f"^{category}-[a-z]+$"}], ids=["prefix", "regex"])
@pytest.mark.parametrize("who,shown", [(SIGNED_IN, EVERYTHING), ((), ["kept", TOMBSTONE])],
                         ids=["administrator", "anonymous"])
def test_hidden_events_are_for_those_who_may_read_all(client, category, choose, who, shown):
    hide_events(client, category)
    assert types(client.read(headers=who, **choose(category))) == shown
    assert types(client.read(headers=who, start="end", back=True,
                             **choose(category))) == shown[::-1]
    with Subscription(client, None, headers=who, **choose(category)) as s:
        assert [type_of(s.next().event) for _ in shown] == shown


def test_the_tombstone_of_a_closed_stream_is_closed(client, category):
    describe(client, category, {"$acl": {"$r": "$admins"}})
    write(client, category, "secret")
    client.delete(category, method="Tombstone", headers=SIGNED_IN)
    assert types(client.read(prefix=[category])) == []
    assert types(client.read(prefix=[category], headers=SIGNED_IN)) == ["secret", TOMBSTONE]


def test_accounts_stay_closed_when_all_is_open(client):
    describe(client, "$all", {"$acl": {"$r": "$all"}})
    try:
        assert types(client.read(prefix=["$$$all"]))[-1] == "$metadata"
        assert types(client.read(prefix=["$user-"])) == []
        assert types(client.read(prefix=["$user-"], headers=SIGNED_IN)) != []
    finally:
        describe(client, "$all", {})


@pytest.mark.parametrize("choose", [
    lambda kind: {"prefix": [kind]}, lambda kind: {"regex": f"^{kind}$"}],
    ids=["prefix", "name"])
def test_a_type_is_found_in_system_streams(client, category, choose):
    write(client, f"${category}", category)
    write(client, category, category)
    assert len(types(client.read(of_type=True, headers=SIGNED_IN, **choose(category)))) == 2
    assert len(types(client.read(of_type=True, **choose(category)))) == 1


def test_a_link_is_selected_without_its_target(client, category):
    client.append(f"{category}-1", event(b"0@nowhere", "$>", json=False))
    assert events_of(client.read(prefix=[f"{category}-"])) == [b"0@nowhere"]


def test_a_filter_without_an_expression_takes_nothing(client, category):
    write(client, category, "there")
    assert kinds(client.read(prefix=[], headers=SIGNED_IN)) == []


def test_a_rare_type_is_found_among_many_long_names(client, category):
    start = client.append(category, event()).appended.position.commit
    for n in range(80):
        write(client, f"{category}-{n:0900}", "common")
    write(client, category, "rare")
    assert types(client.read(start=start, regex="^rare$", of_type=True)) == ["rare"]


def test_a_live_subscriber_without_the_right_gets_what_max_count_hides(client, category):
    describe(client, category, {"$maxCount": 1})
    with Subscription(client, None, start="end", prefix=[category]) as s:
        s.next("caught_up")
        write(client, category, "a", "b", "c")
        assert [type_of(s.next().event) for _ in range(3)] == ["a", "b", "c"]


def test_a_subscriber_at_the_newest_position_gets_a_checkpoint(client, category):
    at = client.append(category, event()).appended.position.commit
    with Subscription(client, None, start=at, prefix=[category]) as s:
        assert next(s.call).checkpoint.commit >= at
        assert next(s.call).HasField("caught_up")


@pytest.mark.parametrize("who,shown", [(SIGNED_IN, EVERYTHING), ((), ["kept", TOMBSTONE])],
                         ids=["administrator", "anonymous"])
def test_a_group_gets_what_its_consumer_would_read(client, category, who, shown):
    client.create(None, category, SIGNED_IN, wanted=wanted(prefixes=[f"{category}-"]))
    hide_events(client, category)
    with client.consume(None, category, headers=who) as consumer:
        assert [type_of(each.event) for each in consumer.take(len(shown))] == shown


def test_a_groups_acl_does_not_open_hidden_events(node, client, category):
    settings = {"filter": {"streamRegex": f"^{category}-"}, "acl": "$all"}
    assert node.request("PUT", f"/subscriptions/$all/{category}", json.dumps(settings), {
        "Content-Type": "application/json", **dict(SIGNED_IN)}).status == 201
    hide_events(client, category)
    with client.consume(None, category) as consumer:
        assert [type_of(each.event) for each in consumer.take(2)] == ["kept", TOMBSTONE]


def test_a_deleted_event_that_times_out_is_parked(node, client, category):
    client.create(None, category, SIGNED_IN, wanted=wanted(prefixes=[category]))
    group = f"/subscriptions/$all/{category}"
    headers = {"Content-Type": "application/json", **dict(SIGNED_IN)}
    assert node.request("POST", group, json.dumps(
        {"messageTimeoutMilliseconds": 100, "maxRetryCount": 0}), headers).status == 200
    write(client, category, "deleted")
    client.delete(category)
    assert node.request("GET", f"{group}/1", headers={"Accept": MESSAGES, **headers}).json()[
        "entries"]
    parked = path(f"$persistentsubscription-$all::{category}-parked")
    wait_until(lambda: get(node, parked, "application/json", headers).status == 200, 10,
               "the message is parked")
