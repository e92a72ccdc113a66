"""What tests of erasing share: the request, and what a stream shows afterwards."""

import json

from events import ADMIN, JSON, get, path

ERASED = {"$erased": True}
ERASED_BYTES = b'{"$erased":true}'


def ask(node, body, headers=ADMIN, where="/admin/erase"):
    text = body if isinstance(body, str) else json.dumps(body)
    return node.request("POST", where, text, {"Content-Type": JSON, **headers})


def erase(node, **body):
    answer = ask(node, body)
    assert answer.status == 200, answer.body
    return answer.json()


def lines(node, stream, headers=None):
    answer = get(node, path(stream, 0, "forward", 4096), "application/x-ndjson",
                 {**ADMIN, **(headers or {})})
    if answer.status == 404:
        return []
    assert answer.status == 200, answer.body
    return [json.loads(line) for line in answer.body.splitlines()]


def redacted(node, stream):
    """The numbers of its erased events."""
    return [line["eventNumber"] for line in lines(node, stream) if line.get("isRedacted")]
