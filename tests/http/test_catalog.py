"""GET /indexes/...: which categories and types there are."""

import urllib.parse

import pytest

from events import (ADMIN, assert_refused, event, fill, get, links, new_name,
                    path, set_metadata, write)


@pytest.fixture
def category():
    return new_name("cat").replace("-", "")


def catalog(node, kind, headers=None, **query):
    answer = get(node, f"/indexes/{kind}?{urllib.parse.urlencode(query)}",
                 headers=headers)
    assert answer.status == 200, answer.body
    return answer.json()


def names(document):
    return [each["name"] for each in document["indexes"]]


def updated(node, stream):
    return get(node, path(stream, "head"),
               "application/vnd.eventstore.atom+json").json()["updated"]


def test_categories_with_their_counts(node, category):
    for n, count in (1, 2), (2, 3):
        fill(node, f"{category}-{n}", count)
    assert catalog(node, "categories", prefix=category)["indexes"] == [
        {"name": category, "streamId": f"$ce-{category}", "events": 5,
         "streams": 2, "updated": updated(node, f"{category}-2")}]


# The second has a key that does not tell its name.
@pytest.mark.parametrize("tail", ["", "x" * 990])
def test_types_with_their_counts(node, category, tail):
    kind = category[:10] + tail
    write(node, category, [event(event_type=kind), event(event_type=kind)])
    assert catalog(node, "types", prefix=kind)["indexes"] == [
        {"name": kind, "streamId": f"$et-{kind}", "events": 2,
         "updated": updated(node, category)}]


def test_a_category_with_a_long_name(node, category):
    category += "y" * 40
    fill(node, f"{category}-1", 1)
    assert names(catalog(node, "categories", prefix=category)) == [category]


def test_pages_lead_on(node, category):
    wanted = [f"{category}{n}" for n in range(7)]
    for name in wanted:
        fill(node, f"{name}-1", 1)
    page = catalog(node, "categories", prefix=category, count=3)
    found = [names(page)]
    while where := links(page).get("next"):
        page = get(node, where.removeprefix(node.base)).json()
        found.append(names(page))
    assert sum(found, []) == wanted
    assert [len(each) for each in found[:2]] == [3, 3]


def test_what_one_may_not_read_is_not_told_of(node, category):
    fill(node, f"{category}-1", 1)
    set_metadata(node, f"{category}-1", {"$acl": {"$r": "$admins"}})
    assert names(catalog(node, "categories", prefix=category)) == []
    assert names(catalog(node, "categories", ADMIN, prefix=category)) == [
        category]


def test_a_category_that_is_shut_is_not_told_of(node, category):
    fill(node, f"{category}-1", 1)
    set_metadata(node, f"$ce-{category}", {"$acl": {"$r": "$admins"}}, ADMIN)
    assert names(catalog(node, "categories", prefix=category)) == []


@pytest.mark.parametrize("query,why", [
    ("count=0", "positive"), ("after=xy", "next link"), ("after=0", "next link"),
    ("after=" + "0" * 90, "next link"), ("prefix=" + "a" * 1001, "1000 bytes")])
def test_what_cannot_be_asked_for_is_refused(node, query, why):
    assert_refused(get(node, f"/indexes/types?{query}"), 400, why)
