"""A link in an ordinary stream counts for that stream's category."""

import pytest

from events import (ADMIN, ATOM, EVENT, JSON, event, fill, get, link, new_name,
                    path, set_metadata, write)
from sse import Feed, live_path
from test_long_poll import Poll
from test_ndjson import NDJSON, lines

RAW = {"ES-ResolveLinkTos": "False"}


@pytest.fixture
def kind():
    return new_name("kind").replace("-", "")


@pytest.fixture
def target(node):
    """A stream whose event 0 is {"n": 0}."""
    stream = new_name("all").replace("-", "")
    fill(node, stream, 1)
    return stream


def titles(node, index, headers=None, query=""):
    answer = get(node, path(index) + query, ATOM, headers)
    assert answer.status == 200, answer.body
    return [entry["title"] for entry in answer.json()["entries"]]


def test_a_page_shows_what_it_leads_to(node, kind, target):
    link(node, f"{kind}-x", f"0@{target}")
    fill(node, f"{kind}-y", 1)
    assert titles(node, f"$ce-{kind}") == [f"0@{kind}-y", f"0@{target}"]
    assert titles(node, f"$category-{kind}") == [f"1@$category-{kind}",
                                                 f"0@$category-{kind}"]


def test_it_does_not_count_for_the_type(node, kind, target):
    write(node, target, [event(event_type=kind)])
    link(node, f"{kind}-x", f"1@{target}")
    assert titles(node, f"$et-{kind}") == [f"1@{target}"]


def test_the_event_itself_and_the_reference_to_it(node, kind, target):
    link(node, f"{kind}-x", f"0@{target}")
    where = path(f"$ce-{kind}", 0)
    assert get(node, where, JSON).json() == {"n": 0}
    assert get(node, where, EVENT).json()["eventStreamId"] == target
    found = get(node, where, EVENT, RAW).json()
    assert (found["eventType"], found["data"]) == ("$>", f"0@{target}")


def test_who_waits_for_the_category_is_told(node, kind, target):
    poll = Poll(node, path(f"$ce-{kind}", 0, "forward", 20))
    with Feed(node, live_path(f"$ce-{kind}")) as feed:
        feed.caught_up()
        link(node, f"{kind}-x", f"0@{target}")
        came, = feed.events(1)
    assert (came.id, came.data["streamId"], came.data["data"]) == (
        0, target, {"n": 0})
    entry, = poll.result().json()["entries"]
    assert entry["title"] == f"0@{target}"


def test_a_filter_looks_at_the_event(node, kind, target):
    write(node, target, [event(event_type="wanted")])
    fill(node, f"{kind}-x", 1)
    link(node, f"{kind}-x", f"1@{target}")
    for query in "?type=wanted", f"?stream={target}":
        assert titles(node, f"$ce-{kind}", query=query) == [f"1@{target}"]


def test_the_list_of_categories_counts_what_is_shown(node, kind, target):
    link(node, f"{kind}-x", f"0@{target}")
    link(node, f"{kind}-x", f"9@{target}")
    found, = get(node, f"/indexes/categories?prefix={kind}").json()["indexes"]
    assert (found["events"], found["streams"]) == (1, 1)


def test_a_category_with_a_long_name_that_has_links_alone(node, kind, target):
    """It does not stand in the index, but in the name of the links' stream."""
    kind += "x" * 40
    link(node, f"{kind}-1", f"0@{target}")
    found, = get(node, f"/indexes/categories?prefix={kind}").json()["indexes"]
    assert found["name"] == kind


def test_one_that_leads_nowhere_makes_no_category(node, kind, target):
    link(node, f"{kind}-x", f"9@{target}")
    assert get(node, path(f"$ce-{kind}")).status == 404


@pytest.mark.parametrize("guarded", ["x", "target"])
def test_who_reads_it_needs_both_rights(node, kind, target, guarded):
    fill(node, f"{kind}-y", 1)
    link(node, f"{kind}-x", f"0@{target}")
    set_metadata(node, target if guarded == "target" else f"{kind}-x",
                 {"$acl": {"$r": "$admins"}})
    assert titles(node, f"$ce-{kind}") == [f"0@{kind}-y"]
    assert titles(node, f"$ce-{kind}", ADMIN) == [f"0@{target}", f"0@{kind}-y"]


def test_a_line_tells_by_which_link_its_event_came(node, kind, target):
    write(node, f"{kind}-x", [
        event(f"0@{target}", "$>", metadata={"by": "me", "data": 1})])
    raw, = lines(get(node, path(f"{kind}-x"), NDJSON, RAW))
    for stream in f"{kind}-x", f"$ce-{kind}":
        found, = lines(get(node, path(stream), NDJSON))
        said = found["link"]
        assert said.pop("position") > found["position"]
        assert said.pop("updated") == raw["updated"]
        assert said == {"streamId": f"{kind}-x", "eventNumber": 0,
                        "metadata": {"by": "me", "data": 1}}


def test_a_line_tells_of_no_link_where_there_is_none(node, kind, target):
    link(node, f"{kind}-x", f"0@{target}")
    fill(node, f"{kind}-y", 1)
    linked, plain = lines(get(node, path(f"$ce-{kind}", 0, "forward", 9),
                              NDJSON))
    assert linked["link"]["metadata"] is None
    assert "link" not in plain
    raw, = lines(get(node, path(f"{kind}-x"), NDJSON, RAW))
    assert "link" not in raw
