"""Reading by a query, and appending unless an event matches one."""

import json
import random
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

import pytest

from events import (ADMIN, assert_refused, event, new_name, path, set_metadata,
                    stored_ids, write)
from sse import Feed
from tagged import append_unless, item, names, post_json, query, read_feed, tagged


def read_whole(node, items, backwards, limit, **bounds):
    found, more = [], True
    while more:
        page = query(node, *items, backwards=backwards, limit=limit, **bounds)
        found += page["events"]
        cursor = "before" if backwards else "after"
        bounds[cursor], more = page[cursor], page["more"]
    return found


def matches(items, line):
    return any((not each["types"] or line["eventType"] in each["types"])
               and set(each["tags"]) <= set(line["metadata"]["$tags"]) for each in items)


def test_queries_find_what_a_scan_finds(node, name):
    """Tags from rare to common, so that indexes have from one block to many."""
    chance = random.Random(1)
    shares = {f"{name}:{n}": share for n, share in enumerate([.002, .02, .1, .3, .5, .9, 0])}
    types = [new_name("type") for _ in range(4)]
    write(node, name, [
        tagged(*(tag for tag, share in shares.items() if chance.random() < share),
               event_type=chance.choices(types, [1, 10, 30, 60])[0]) for _ in range(3000)])
    lines = read_feed(node, name)
    for _ in range(80):
        items = [item(*chance.sample(list(shares), n),
                      types=chance.sample(types, chance.randint(n == 0, 2)))
                 for n in chance.choices(range(4), k=chance.randint(1, 3))]
        after, before = sorted(line["position"] for line in chance.sample(lines, 2))
        backwards = chance.random() < .5
        wanted = names(line for line in lines
                       if after < line["position"] < before and matches(items, line))
        found = read_whole(node, items, backwards, chance.choice([37, 4096]),
                           after=after, before=before)
        assert names(found) == (wanted[::-1] if backwards else wanted), items
        newest = names(line for line in lines
                       if line["position"] > after and matches(items, line))[-1:]
        answer = append_unless(node, new_name(), [event()], *items, after=after)
        assert names(each["matched"] for each in answer.json().get("failed", [])) == newest


def test_after_is_the_end_even_without_a_match(node, name):
    position = int(write(node, name, [event()]).headers["es-position"])
    page = query(node, item(name))
    assert (page["events"], page["more"]) == ([], False)
    assert page["after"] >= position


def test_after_never_passes_the_end(node, name):
    assert query(node, item(name), after=10 ** 12)["after"] < 10 ** 12


def test_a_query_without_items_has_every_ordinary_event(node, name):
    after = query(node, item(name))["after"]
    write(node, name, [event()])
    set_metadata(node, name, {})
    assert names(query(node, after=after, headers=ADMIN)["events"]) == [f"0@{name}"]
    assert append_unless(node, name, [event()], after=after).status == 409


def test_a_query_waits_for_its_minimum_position(node, name):
    position = int(write(node, name, [event()]).headers["es-position"])
    with ThreadPoolExecutor() as pool:
        page = pool.submit(query, node, item(name),
                           headers={"ES-MinimumPosition": str(position + 1)})
        assert query(node, item(name))["events"] == []
        write(node, name, [tagged(name)])
        assert names(page.result()["events"]) == [f"1@{name}"]


def test_large_events_come_in_smaller_pages(node, name):
    write(node, name, [tagged(name, data="x" * 1_500_000) for _ in range(4)])
    assert len(query(node, item(name))["events"]) < 4
    assert len(read_whole(node, [item(name)], False, 1000)) == 4


def test_a_live_feed_follows_a_query(node, name):
    text = urllib.parse.quote(json.dumps({"items": [item(name, "b")]}))
    write(node, name, [tagged(name, "b")])
    with Feed(node, path("$all") + "?query=" + text) as feed:
        assert feed.events(1)[0].data["tags"] == ["b", name]
        write(node, name, [tagged(name), tagged("b", name)])
        assert names(each.data for each in feed.events(1)) == [f"2@{name}"]


@pytest.mark.parametrize("document, sentence", [
    ([], "must be an object"), ({"query": []}, "of the form"),
    ({"query": {"items": [{"tag": "a"}]}}, "of the form"),
    ({"query": {"items": [{"tags": "a"}]}}, "of the form"),
    ({"query": {"items": [item("")]}}, "1 to 255"), ({"query": {"items": [item("a" * 256)]}}, "1 to 255"),
    ({"query": {"items": [{}] * 201}}, "at most 200"),
    ({"query": {"items": [item(*"a" * 1001)]}}, "at most 1000"),
    ({"after": -2}, '"after"'), ({"limit": 0}, '"limit"'), ({"from": 1}, "can only have")])
def test_an_invalid_query_is_refused(node, document, sentence):
    assert_refused(post_json(node, "/query", document), 400, sentence)


def test_a_refusal_names_the_newest_match_and_writes_nothing(node, name):
    after, events, other = query(node, item(name))["after"], [tagged(name), tagged(name)], new_name()
    position = int(write(node, name, events).headers["es-position"])
    answer = append_unless(node, other, [event()], item(name), after=after)
    assert answer.status == 409
    assert answer.json()["failed"][0]["matched"] == {
        "position": position, "streamId": name, "eventNumber": 1, "eventType": "tested",
        "eventId": events[1]["eventId"]}
    assert stored_ids(node, other) == []
    assert append_unless(node, other, [event()], item(name), after=position).status == 201


def test_a_retry_succeeds_though_its_own_events_match(node, name):
    document = {"append": [{"stream": each, "events": [tagged(name)]} for each in (name, new_name())],
                "failIfEventsMatch": {"items": [item(name)]}}
    assert [post_json(node, "/streams", document).json()["repeated"] for _ in "ab"] == [False, True]


def test_only_one_of_many_racing_appends_wins(node, name):
    with ThreadPoolExecutor(24) as pool:
        statuses = pool.map(lambda _: append_unless(
            node, new_name(), [tagged(name)], item(name)).status, range(24))
    assert sorted(statuses) == [201] + [409] * 23


def test_a_deleted_event_does_not_match(node, name):
    write(node, name, [tagged(name)])
    assert node.request("DELETE", path(name)).status == 204
    assert append_unless(node, new_name(), [event()], item(name)).status == 201


def test_an_unreadable_event_matches_but_is_not_named(node, name):
    set_metadata(node, name, {"$acl": {"$r": "$admins"}})
    write(node, name, [tagged(name)])
    assert query(node, item(name))["events"] == []
    failed = append_unless(node, new_name(), [event()], item(name)).json()["failed"]
    assert list(failed[0]["matched"]) == ["position"]


@pytest.mark.parametrize("prefix", ["$tag-", "$et-"])
def test_a_condition_needs_the_right_to_read_its_index(node, name, prefix):
    wanted = item(name) if prefix == "$tag-" else item(types=[name])
    set_metadata(node, prefix + name, {"$acl": {"$r": "$admins"}}, ADMIN)
    assert append_unless(node, name, [event()], wanted).status == 401
    assert append_unless(node, name, [event()], wanted, headers=ADMIN).status == 201


def test_a_condition_cannot_hold_up_the_writer_for_long(node, name):
    for _ in range(11):
        write(node, name, [tagged(name) for _ in range(10_000)])
    assert node.request("DELETE", path(name)).status == 204
    assert_refused(append_unless(node, new_name(), [event()], item(name)), 400, "too many events")
    page = {"after": -1, "more": True}
    while page["more"]:
        page = query(node, item(name), after=page["after"])
    assert append_unless(node, new_name(), [event()], item(name), after=page["after"]).status == 201


def test_after_needs_a_query(node, name):
    assert_refused(post_json(node, "/streams", {
        "append": [{"stream": name, "events": [event()]}], "after": 3}), 400, "needs a query")
