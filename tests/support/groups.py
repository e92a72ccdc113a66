"""Consumer groups for tests: how they are made, asked and answered."""

import json
import urllib.parse

from events import ADMIN, JSON, links

MESSAGES = "application/vnd.eventstore.competingatom+json"


def group(stream, *rest, name="billing"):
    parts = [urllib.parse.quote(part, safe="") for part in (stream, name)]
    return "/".join(["/subscriptions", *parts, *map(str, rest)])


def command(node, method, stream, headers=None, **settings):
    return node.request(method, group(stream), json.dumps(settings), {
        "Content-Type": JSON, **(ADMIN if headers is None else headers)})


def make(node, stream, **settings):
    answer = command(node, "PUT", stream, **settings)
    assert answer.status == 201, answer.body


def answering_ids(answer):
    """The ids that answer for messages, in the order of delivery."""
    assert answer.status == 200, answer.body
    ids = links(answer.json()).get("ackAll", "").partition("=")[2]
    return ids.split(",") if ids else []


def take(node, stream, count=10, headers=None, in_order=False):
    where = group(stream, count) + "?inOrder=true" * in_order
    return answering_ids(node.request("GET", where, headers={
        "Accept": MESSAGES, **(headers or {})}))


def answer_for(node, stream, ids, how="ack", headers=None, **query):
    where = group(stream, how) + "?" + urllib.parse.urlencode(
        {"ids": ",".join(ids), **query}, safe=",")
    return node.request("POST", where, headers=headers or {})


def info(node, stream, headers=None):
    answer = node.request("GET", group(stream, "info"), headers=headers or {})
    assert answer.status == 200, answer.body
    return answer.json()


def control(node, stream, verb, headers=ADMIN, **query):
    """Pause, resume or seek."""
    return node.request("POST", f"{group(stream, verb)}?{urllib.parse.urlencode(query)}",
                        "", headers)


def in_flight(node, stream, headers=ADMIN, query=""):
    answer = node.request("GET", group(stream, "in-flight") + query, headers=headers)
    assert answer.status == 200, answer.body
    return answer.json()
