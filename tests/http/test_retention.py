"""$categoryRetention in $settings acts as a stream's own $maxAge and $maxCount."""

import json

import pytest

import groups
from events import (ADMIN, assert_refused, event, fill, get, link, new_id, numbers,
                    path, post, set_metadata, started, write)
from node import Node, rillctl, wait_until

SECONDS = 30


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    """A node of its own: $settings are for all streams."""
    with started(Node(tmp_path_factory.mktemp("retention"), scavenge_hours=0)) as node:
        yield node


@pytest.fixture
def category():
    return "c" + new_id()[:8]


def retain(node, categories):
    write(node, "$settings", [event({"$categoryRetention": categories})], ADMIN)


def shown(node, stream):
    return numbers(get(node, path(stream), headers=ADMIN).json())[::-1]


def run(node, *arguments):
    status, said = rillctl(node.data / "run/rill.json", *arguments)
    assert status == 0, said


def test_it_applies_to_the_streams_of_its_category_alone(own, category):
    others = [category, f"{category}x-1", f"{category.upper()}-2", f"x-{category}-1"]
    for stream in f"{category}-1", f"{category}-a-b", *others:
        fill(own, stream, 3)
    retain(own, {"z": {"$maxCount": 1}, category: {"$maxCount": 2}, "a": {"$maxCount": 1}})
    assert shown(own, f"{category}-1") == shown(own, f"{category}-a-b") == [1, 2]
    assert get(own, path(f"{category}-1", 0)).status == 404
    assert [shown(own, stream) for stream in others] == [[0, 1, 2]] * len(others)


def test_the_last_of_two_equal_names_counts_however_it_is_written(own):
    fill(own, "twice-1", 4)
    text = '{"$categoryRetention": {"twice": {"$maxCount": 1}, "tw\\u0069ce": {"$maxCount": 3}}}'
    assert own.request("POST", path("$settings"), text, {
        **ADMIN, "Content-Type": "application/json", "ES-EventType": "settings",
        "ES-EventId": new_id()}).status == 201
    assert shown(own, "twice-1") == [1, 2, 3]


def test_each_value_of_a_streams_own_comes_first(own, category):
    retain(own, {category: {"$maxCount": 2, "$maxAge": 1}})
    documents = {"age": {"$maxAge": 3600}, "both": {"$maxAge": 3600, "$maxCount": 3},
                 "count": {"$maxCount": 3}}
    for name, document in documents.items():
        set_metadata(own, f"{category}-{name}", document)
        fill(own, f"{category}-{name}", 4)
    wait_until(lambda: shown(own, f"{category}-count") == [], SECONDS, "they are too old")
    assert shown(own, f"{category}-age") == [2, 3]
    assert shown(own, f"{category}-both") == [1, 2, 3]


def test_it_does_not_become_the_streams_own(own, category):
    retain(own, {category: {"$maxCount": 1}})
    fill(own, f"{category}-1", 3)
    fill(own, f"{category}-1", 1)
    retain(own, {category: None})
    assert shown(own, f"{category}-1") == [0, 1, 2, 3]


def test_a_cached_response_does_not_outlive_a_change_or_the_age(own, category):
    first = path(f"{category}-1", 0)
    fill(own, f"{category}-1", 2)
    assert [get(own, first).status for _ in range(4)] == [200] * 4
    retain(own, {category: {"$maxCount": 1}})
    assert get(own, first).status == 404
    retain(own, {category: {"$maxAge": 1}})
    fill(own, f"{category}-2", 1)
    wait_until(lambda: get(own, path(f"{category}-2", 0)).status == 404, SECONDS,
               "it is too old")


def test_indexes_filters_links_and_groups_leave_out_what_it_hides(own, category):
    stream = f"{category}-1"
    fill(own, stream, 4)
    link(own, f"to{category}", f"0@{stream}")
    retain(own, {category: {"$maxCount": 2}})
    for where in path(f"$ce-{category}") + "?", path("$all") + f"?stream={stream}&":
        entries = get(own, where + "embed=rich", headers=ADMIN).json()["entries"]
        assert [e["eventNumber"] for e in entries if e.get("streamId") == stream] == [3, 2]
    [entry] = get(own, path(f"to{category}") + "?embed=rich").json()["entries"]
    assert entry.get("streamId") != stream
    groups.make(own, stream, startFrom=0)
    assert len(groups.take(own, stream)) == 2


def test_scavenging_removes_what_it_hides(own, category):
    set_metadata(own, f"{category}-own", {"$maxCount": 3})
    for stream in f"{category}-1", f"{category}-own", f"{category}old-1", f"{category}free-1":
        fill(own, stream, 4)
    retain(own, {category: {"$maxCount": 1}, f"{category}old": {"$maxAge": 1}})
    wait_until(lambda: shown(own, f"{category}old-1") == [], SECONDS, "they are too old")
    run(own, "scavenge")
    retain(own, {})
    assert shown(own, f"{category}-1") == [3]
    assert shown(own, f"{category}-own") == [1, 2, 3]
    assert shown(own, f"{category}old-1") == []
    assert shown(own, f"{category}free-1") == [0, 1, 2, 3]
    run(own, "verify")


@pytest.mark.parametrize("categories, sentence", [
    ([], '"$categoryRetention" must be an object'),
    ({"a": 7}, "retention must be an object"),
    ({"a": {"$maxAge": "7d"}}, "whole number of seconds"),
    ({"a": {"$maxAge": 1.5}}, "whole number of seconds"),
    ({"a": {"$maxAge": 2**63}}, "whole number of seconds"),
    ({"a": {"$maxCount": 0}}, "events above 0"),
    ({"a": {"$maxCount": -1}}, "column 31 of the settings"),
    ({"a": {"maxAge": 5}}, 'can only have "$maxAge"'),
    ({"a": {"$tb": 5}}, 'can only have "$maxAge"'),
    ({"a-": {"$maxAge": 5}}, "before the first dash"),
    ({"$user": {"$maxAge": 5}}, "before the first dash")])
def test_what_cannot_have_an_effect_is_refused(own, categories, sentence):
    answer = post(own, path("$settings"), [event({"$categoryRetention": categories})], ADMIN)
    assert_refused(answer, 400, sentence)


def test_a_misspelt_name_is_refused(own):
    answer = post(own, path("$settings"), [event({"categoryRetention": {}})], ADMIN)
    assert_refused(answer, 400, 'should be "$categoryRetention"')


@pytest.mark.parametrize("other, left", [
    ({"b": {"$maxAge": "7d"}}, [0, 1]), ({"$sys": {"$maxCount": 1}}, [1])])
def test_an_import_hides_nothing_by_invalid_retention_nor_of_the_system(
        node_factory, tmp_path, other, left):
    settings = {"$categoryRetention": {"a": {"$maxCount": 1}, **other}}
    lines = [("$settings", 0, settings), *((s, n, {}) for s in ("a-1", "$sys-1") for n in (0, 1))]
    (tmp_path / "export").write_text("".join(json.dumps({
        "stream": stream, "number": number, "id": new_id(), "type": "tested", "data": data,
    }) + "\n" for stream, number, data in lines))
    node = node_factory()
    run(node, "import", str(tmp_path / "export"))
    assert shown(node, "a-1") == left
    assert shown(node, "$sys-1") == [0, 1]
    assert get(node, path("a-1")).status == 200
    assert ("is invalid and has no effect" in node.output) == (left == [0, 1])
