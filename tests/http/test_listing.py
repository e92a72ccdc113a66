"""GET /streams: which streams there are, by name."""

import urllib.parse
import uuid

import pytest

from events import (ADMIN, assert_refused, fill, get, links, new_name, path,
                    set_metadata)
from rillctl_client import rillctl, said


@pytest.fixture
def prefix():
    return new_name("list") + "-"


def listing(node, headers=None, **query):
    answer = get(node, "/streams?" + urllib.parse.urlencode(query),
                 headers=headers)
    assert answer.status == 200, answer.body
    return answer.json()


def names(document):
    return [each["streamId"] for each in document["streams"]]


def walk(node, headers=None, **query):
    """The pages from here on, by their links."""
    pages = [listing(node, headers, **query)]
    while where := links(pages[-1]).get("next"):
        pages.append(get(node, where.removeprefix(node.base),
                         headers=headers).json())
    return list(map(names, pages))


def test_streams_by_name(node, prefix):
    for name, count in ("b", 1), ("a", 3), ("é &/", 2):
        fill(node, prefix + name, count)
    document = listing(node, prefix=prefix)
    for each in document["streams"]:
        newest = get(node, path(each["streamId"], "head"),
                     accept="application/vnd.eventstore.atom+json").json()
        assert each.pop("updated") == newest["updated"]
    assert [list(each.values()) for each in document["streams"]] == [
        [prefix + name, last, node.base + path(prefix + name)]
        for name, last in (("a", 2), ("b", 0), ("é &/", 1))]
    assert names(listing(node, prefix=prefix, after=prefix + "a")) == [
        prefix + "b", prefix + "é &/"]
    assert names(listing(node, prefix=prefix + "b")) == [prefix + "b"]
    assert names(listing(node, prefix=prefix, after="zzz")) == []


def test_pages_are_full_and_lead_on(node, prefix):
    wanted = [f"{prefix}{n:03}" for n in range(150)]
    for name in wanted:
        fill(node, name, 1)
    for count in 7, 64, 75, 150, 4096:
        pages = walk(node, prefix=prefix, count=count)
        assert sum(pages, []) == wanted
        assert [len(page) for page in pages[:-1]] == [count] * (
            (len(wanted) - 1) // count)
    assert len(names(listing(node, prefix=prefix))) == 100


def test_what_one_may_not_read_or_is_not_there_is_left_out(node, prefix):
    for name in "open", "shut", "soft", "hard":
        fill(node, prefix + name, 1)
    set_metadata(node, prefix + "never", {"a": 1})
    set_metadata(node, prefix + "shut", {"$acl": {"$r": "$admins"}})
    node.request("DELETE", path(prefix + "soft"))
    node.request("DELETE", path(prefix + "hard"),
                 headers={"ES-HardDelete": "True"})
    assert names(listing(node, prefix=prefix)) == [prefix + "open"]
    assert names(listing(node, ADMIN, prefix=prefix)) == [
        prefix + "open", prefix + "shut"]


def test_metadata_is_listed_when_it_is_asked_for(node, prefix):
    fill(node, prefix, 1)
    set_metadata(node, prefix, {"a": 1})
    everything = sum(walk(node, ADMIN, count=4096), [])
    assert {prefix, "$users"} <= set(everything)
    assert not [name for name in everything if name.startswith("$$")]
    assert names(listing(node, prefix="$$" + prefix)) == ["$$" + prefix]
    assert "$$" + prefix in sum(walk(node, prefix="$$", count=4096), [])
    assert "$users" not in sum(walk(node, count=4096), [])


def recent(node, prefix, **query):
    return walk(node, prefix=prefix, order="recent", **query)


def test_the_last_written_to_come_first(node, prefix):
    bare = prefix.rstrip("-").replace("-", "")
    for name in "a", "b", "c", "a":
        fill(node, bare + name, 1)
    assert recent(node, bare)[0] == [bare + "a", bare + "c", bare + "b"]
    assert recent(node, bare, count=1)[:3] == [
        [bare + "a"], [bare + "c"], [bare + "b"]]
    assert sum(recent(node, bare, count=1), []) == [
        bare + "a", bare + "c", bare + "b"], "none comes twice"


def test_a_category_is_listed_by_its_index(node, prefix):
    category = prefix.replace("-", "") + "-"
    for n in range(3):
        fill(node, f"{category}{n}", 1)
    set_metadata(node, category + "1", {"$acl": {"$r": "$admins"}})
    assert recent(node, category) == [[category + "2", category + "0"]]
    assert recent(node, category + "2") == [[category + "2"]]


def test_streams_with_a_type(node, prefix):
    wanted = new_name("type")
    for name, kind in ("a", wanted), ("b", "other"), ("c", wanted):
        node.request("POST", path(prefix + name), b"{}", {
            "Content-Type": "application/json", "ES-EventType": kind,
            "ES-EventId": str(uuid.uuid4())})
    fill(node, prefix + "a", 1)
    assert recent(node, "", type=wanted) == [[prefix + "c", prefix + "a"]]
    assert recent(node, "", type=new_name("none")) == [[]]


def test_system_streams_can_be_left_out(node, prefix):
    fill(node, prefix, 1)
    for order in "name", "recent":
        for system in "true", "false":
            found = sum(walk(node, ADMIN, order=order, system=system), [])
            assert prefix in found
            assert ("$users" in found) == (system == "true")


@pytest.mark.parametrize("query,why", [
    ("order=size", "name or recent"), ("system=1", "true or false"),
    ("order=recent&before=x", "position"), ("before=-1", "position"),
    ("order=recent&type=" + "a" * 1001, "1000 bytes"),
    ("count=0", "positive"), ("count=x", "positive"), ("count=4097", "4096"),
    ("prefix=%01", "control characters"), ("after=%FF", "UTF-8"),
    ("prefix=" + "a" * 1001, "1000 bytes"),
    ("after=$$" + "a" * 1001, "1000 bytes")])
def test_what_is_no_name_or_number_is_refused(node, query, why):
    assert_refused(get(node, f"/streams?{query}"), 400, why)


def test_rillctl_prints_their_names(node, prefix):
    wanted = [f"{prefix}{n} é" for n in range(3)]
    for name in wanted:
        fill(node, name, 2)
    assert said(rillctl(node, "streams", prefix)) == wanted
    assert said(rillctl(node, "streams", "--json", prefix)) == [
        '{"streamId":"%s","currentVersion":1}' % name for name in wanted]
    assert set(wanted) <= set(said(rillctl(node, "streams")))
    assert said(rillctl(node, "streams", new_name("none"))) == []
    assert rillctl(node, "streams", "a", "b").returncode == 64
