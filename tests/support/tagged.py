"""Tagged events, queries and conditions, by HTTP."""

import json

from events import ADMIN, JSON, event, get, path, write
from node import wait_until

LINES = "application/x-ndjson"


def tagged(*tags, event_type="tested", data=None):
    return event(data, event_type, metadata={"$tags": list(tags)})


def item(*tags, types=()):
    return {"tags": list(tags), "types": list(types)}


def post_json(node, where, document, headers=None):
    return node.request("POST", where, json.dumps(document),
                        {"Content-Type": JSON, **(headers or {})})


def query(node, *items, headers=None, **options):
    """One response of POST /query."""
    answer = post_json(node, "/query", {"query": {"items": items}, **options}, headers)
    assert answer.status == 200, answer.body
    return answer.json()


def append_unless(node, stream, events, *items, headers=None, **more):
    return post_json(node, "/streams", {
        "append": [{"stream": stream, "events": events}],
        "failIfEventsMatch": {"items": items}, **more}, headers)


def names(lines):
    return [f"{line['eventNumber']}@{line['streamId']}" for line in lines]


def read_feed(node, stream, parameters="", headers=None):
    """The lines of all pages, oldest first."""
    lines, where = [], path(stream, 0, "forward", 500) + "?" + parameters
    while where:
        answer = get(node, where, LINES, headers)
        if answer.status == 404:
            break
        assert answer.status == 200, answer.body
        lines += map(json.loads, answer.body.splitlines())
        where = answer.headers.get("link", "")[1:].partition(">")[0].removeprefix(node.base)
    return lines


def set_rules(node, *rules, settings=None):
    """Replace $settings, and wait until the rules are filled."""
    write(node, "$settings", [event({"$tagRules": rules, **(settings or {})})], ADMIN)
    wait_until(lambda: all(rule["complete"] for rule in get(
        node, "/indexes/tags", JSON, ADMIN).json()["rules"]), 60, "the rules are filled")
