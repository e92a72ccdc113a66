"""Narrowing a feed by what its events hold, and finding an event by its id."""

import urllib.parse

import pytest

from events import ADMIN, JSON, assert_refused, event, get, new_id, new_name, path, set_metadata, write
from tagged import LINES, post_json, read_feed, tagged


@pytest.fixture(params=["stream", "index", "all"])
def narrow(request, node, name):
    """narrow(**parameters): the numbers of the stream's events that a feed then shows."""
    feed = {"stream": name, "index": "$ce-stream", "all": "$all"}[request.param]
    return lambda **parameters: [line["eventNumber"] for line in read_feed(
        node, feed, urllib.parse.urlencode({"stream": name, **parameters}, doseq=True))]


def test_by_a_text_in_the_data(node, name, narrow):
    write(node, name, [event({"by": 'Zoë "Z"'}), event({"by": "Ann"}), event("Zoë")])
    assert narrow(contains="Zoë") == [0, 2]
    assert narrow(contains='"Z"') == [0]


def test_by_the_value_of_a_field(node, name, narrow):
    write(node, name, [event({"id": 17}), event({"id": 170}), event({"id": "17"}), event({"n": 17})])
    assert narrow(where="/id=17") == [0, 2]


def test_by_tags(node, name, narrow):
    write(node, name, [tagged(name), tagged(name, "a,b"), tagged("a,b")])
    assert narrow(tag=[name, "a,b"]) == [1]


def test_by_a_window_of_time(node, name, narrow):
    write(node, name, [event() for _ in range(5)])
    times = [line["updated"] for line in read_feed(node, name)]
    assert narrow(since=times[1], until=times[3]) == [1, 2]
    assert narrow(until="1970-01-01") == []


def test_until_skips_newer_events_without_a_scan(node, name):
    write(node, name, [event()])
    write(node, name, [event() for _ in range(6000)])
    until = get(node, path(name, 1, "forward", 1), LINES).json()["updated"]
    for feed in name, "$ce-stream", "$all":
        page = get(node, path(feed, "head", "backward", 1) + "?until=" + until, LINES).json()
        assert (page["streamId"], page["eventNumber"]) == (name, 0)


def test_a_scan_goes_on_through_empty_pages(node, name):
    write(node, name, [*(event() for _ in range(6000)), event({"find": "me"})])
    assert [line["eventNumber"] for line in read_feed(node, name, "contains=me")] == [6000]


@pytest.mark.parametrize("parameters, sentence", [
    ("where=id=1", "JSON Pointer"), ("where=/id", "JSON Pointer"), ("until=soon", "until must"),
    ("query=x", "of the form"), ("tag=a&query=x", "not both"), ("withTags=1", "true or false")])
def test_an_invalid_filter_is_refused(node, parameters, sentence):
    assert_refused(get(node, path("$all") + "?" + parameters, LINES), 400, sentence)


def find_streams(node, event_id, headers=None):
    found, rest = [], ""
    while rest is not None:
        page = get(node, f"/events/{event_id}{rest}", JSON, headers).json()
        found += [line["streamId"] for line in page["events"]]
        rest = f"?from={page['from']}" if "from" in page else None
    return found


def test_an_id_is_found_in_every_stream_that_has_it(node):
    streams, same = [new_name() for _ in range(6)], event()
    assert post_json(node, "/streams", {
        "append": [{"stream": each, "events": [same]} for each in streams]}).status == 201
    assert find_streams(node, same["eventId"]) == streams[::-1]
    assert find_streams(node, new_id()) == []


def test_an_id_is_not_found_where_the_caller_may_not_read(node, name):
    hidden = event()
    set_metadata(node, name, {"$acl": {"$r": "$admins"}})
    write(node, name, [hidden])
    assert find_streams(node, hidden["eventId"]) == []
    assert find_streams(node, hidden["eventId"], ADMIN) == [name]
