"""rillctl migrate, from an EventStore of event_store.py or kurrent.py, or another node."""

import base64
import json
import re
import uuid

from events import basic
from node import rillctl

OWN = ("$projections-", "$persistent", "$stats-", "$scavenges", "$migration-",
       "$case-sensitive")
MADE = ("$users", "$user-admin", "$users-password-notifications")


def command(node, old, *arguments):
    """What rillctl is called with."""
    login = node.data / "login"
    login.write_text("changeit\n")
    return ["--config", node.data / "run/rill.json", "migrate", old.url,
            "--user", "admin", "--passfile", login, *arguments]


def migrate(node, old, *arguments, status=0):
    """Returns all that it said."""
    found, output = rillctl(*command(node, old, *arguments)[1:])
    assert found == status, output
    return output


def event(stream, number, kind, data, **more):
    """data is bytes, or what is sent as JSON."""
    given = {"bytes": base64.b64encode(data).decode()} \
        if isinstance(data, bytes) else {"data": json.dumps(data)}
    return {"streamId": stream, "eventNumber": number, "eventType": kind,
            "eventId": str(uuid.uuid4()), "updated": "2026-12-20T00:00:00Z",
            "isJson": "data" in given, **given, **more}


def base_of(stream):
    return stream[2:] if stream.startswith("$$") else stream


def is_copied(stream):
    return not base_of(stream).startswith(OWN) and \
        base_of(stream) not in MADE


def here(node):
    """What the node has, as the old server would tell it."""
    status, lines = rillctl(node.data / "run/rill.json", "export")
    assert status == 0, lines
    events = []
    for line in map(json.loads, lines.splitlines()):
        if "group" in line or not is_copied(line["stream"]):
            continue
        if "dataText" in line:
            data = line["dataText"].encode()
        elif "data" in line:  # JSON that stands as it is
            data = json.dumps(line["data"]).encode()
        else:
            data = base64.b64decode(line.get("dataBase64", ""))
        events.append((line["stream"], line["number"], line["id"],
                       line["type"], line["created"], line["dataIsJson"],
                       data))
    return events


def there(old):
    events = []
    for _, e in old.events:
        if not is_copied(e["streamId"]):
            continue
        data = base64.b64decode(e["bytes"]) if "bytes" in e else \
            e.get("data", "").encode()
        if e["isJson"] and b"\n" not in data:
            data = json.dumps(json.loads(data)).encode()
        seconds, _, rest = e["updated"].rstrip("Z").partition(".")
        events.append((e["streamId"], e["eventNumber"], e["eventId"],
                       e["eventType"], f"{seconds}.{rest:0<7}Z", e["isJson"],
                       data))
    return events


def assert_same(node, old):
    assert here(node) == there(old)
    status, output = rillctl(node.data / "run/rill.json", "verify")
    assert status == 0, output


def status_of(node, where, login="admin:changeit"):
    return node.request(
        "GET", where, headers=basic(*login.split(":"))).status


def lines(node):
    """Of an export, but for what each store has of its own."""
    status, output = rillctl(node.data / "run/rill.json", "export")
    assert status == 0, output
    return [re.sub(r'"position":\d+,', "", line)
            for line in output.splitlines()
            if not re.match(r'{"stream":"(\$\$)?\$(user|migration)', line)]
