"""Reading a node's audit log."""

import json

from events import ADMIN, get, path
from node import Node, wait_until

STREAM = "$audit-log"


def records(node: Node, /, **wanted: object) -> list[dict]:
    """Those that have these members, oldest first."""
    answer = get(node, path(STREAM, 0, "forward", 4096), "application/x-ndjson", ADMIN)
    assert answer.status in (200, 404), answer.body
    found = [json.loads(line)["data"] for line in answer.body.splitlines()] if answer.status == 200 else []
    return [each for each in found if all(each.get(name) == value for name, value in wanted.items())]


def await_record(node: Node, /, **wanted: object) -> dict:
    return wait_until(lambda: records(node, **wanted), 60, f"the audit log has {wanted}")[0]
