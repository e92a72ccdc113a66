"""/streams/$all/filtered: the filters of KurrentDB's HTTP API."""

from urllib.parse import urlencode, urlsplit

import pytest

from events import (ADMIN, JSON, assert_refused, event, get, links, new_name, path,
                    write)

FILTERED = "/streams/%24all/filtered"


@pytest.fixture
def name():
    return new_name()


def read(node, where="", headers=None, **query):
    return get(node, f"{FILTERED}{where}?{urlencode(query)}", JSON, headers)


def types(answer):
    assert answer.status == 200, answer.body
    return [entry["summary"] for entry in reversed(answer.json()["entries"])]


def append(node, stream, *kinds):
    write(node, stream, [event(event_type=kind) for kind in kinds])


@pytest.mark.parametrize("context,kind,data,shown", [
    ("streamid", "prefix", "{0}-a,,nothing", "12"), ("streamid", "set", "{0}-a,{0}-b", "13"),
    ("streamid", "regex", "{0}-a?b$", "23"), ("eventtype", "prefix", "{0}", "123"),
    ("eventtype", "regex", "^{0}[13]", "13")])
def test_each_kind_of_filter_selects(node, context, kind, data, shown):
    name = new_name()
    for n, stream in enumerate(["a", "ab", "b"], 1):
        append(node, f"{name}-{stream}", f"{name}{n}")
    assert types(read(node, context=context, type=kind, data=data.format(name))) == [
        name + n for n in shown]


def test_system_events_are_excluded_by_their_type(node, name):
    append(node, name, "shown", "$left-out")
    assert types(read(node, "/head/1", ADMIN, **{"exclude-system-events": "True"})) == ["shown"]


def test_deleted_events_are_for_those_who_may_read_all(node, name):
    append(node, name, "erased")
    assert node.request("DELETE", path(name), headers={"ES-HardDelete": "true"}).status == 204
    query = {"context": "streamid", "type": "prefix", "data": name}
    assert types(read(node, headers=ADMIN, **query)) == ["erased", "$streamDeleted"]
    assert types(read(node, **query)) == ["$streamDeleted"]
    assert "public" not in read(node, **query).headers["cache-control"]
    older = f"/streams/%24all?stream={name}"
    assert types(get(node, older, JSON, ADMIN)) == []
    assert types(get(node, older + "&type=%24streamDeleted", JSON)) == ["$streamDeleted"]


@pytest.mark.parametrize("first,relation,order", [
    ("/0/forward/1", "previous", 1), ("/head/backward/1", "next", -1)])
def test_the_links_keep_the_filter(node, name, first, relation, order):
    for kind in "abc":
        append(node, name, kind)
        append(node, new_name(), "other")
    page, seen = read(node, first, context="streamid", type="regex", data=f"^({name})+$"), []
    while relation in links(page.json()):
        seen += types(page)
        url = urlsplit(links(page.json())[relation])
        page = get(node, f"{url.path}?{url.query}", JSON)
    assert seen + types(page) == ["a", "b", "c"][::order]


@pytest.mark.parametrize("query,why", [
    ({}, "context must be"),
    ({"context": "eventtype", "type": "set", "data": "a"}, "type must be"),
    ({"context": "streamid", "type": "prefix", "data": ","}, "at least one"),
    ({"context": "streamid", "type": "regex"}, "regular expression"),
    ({"context": "streamid", "type": "regex", "data": "(a"}, "regular expression"),
    ({"exclude-system-events": "false"}, "only be true")])
def test_a_filter_that_is_incomplete_is_refused(node, query, why):
    assert_refused(read(node, **query), 400, why)
