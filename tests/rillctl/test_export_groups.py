"""A group has the same messages after an export and an import."""

import json
import pathlib

import pytest

from events import ADMIN, fill, get, path, started
from groups import answer_for, group, make
from node import Node
from rillctl_client import rillctl


def run(node: Node, *words: object) -> str:
    done = rillctl(node, *words, "--data", node.data)
    assert done.returncode == 0, done.stderr
    return done.stdout


def fetch(node: Node, source: str, count: int) -> list[str]:
    where = group(source, count) + "?format=ndjson&rules=kurrentdb"
    return [json.loads(line)["messageId"]
            for line in get(node, where, headers=ADMIN).body.splitlines()]


@pytest.mark.parametrize("source", ["$ce-user", "$et-$deleted", "$category-user"])
def test_entries_of_deleted_streams_stay_pending(tmp_path: pathlib.Path, source: str) -> None:
    export = tmp_path / "export.ndjson"
    with started(Node(tmp_path / "old", password_cost=1)) as old:
        for n, is_hard in enumerate(["false", "true", "false"]):
            fill(old, f"user-{n}", 1)
            old.request("DELETE", path(f"user-{n}"), headers={"ES-HardDelete": is_hard})
        make(old, source, messageTimeoutMilliseconds=0)
        done, held = fetch(old, source, 2)
        answer_for(old, source, [done])
        export.write_text(run(old, "export"))
        pending = [held, *fetch(old, source, 9)]
    with started(Node(tmp_path / "new", password_cost=1)) as new:
        run(new, "import", export)
        assert fetch(new, source, 9) == pending


def test_a_tombstone_stays_pending(tmp_path: pathlib.Path) -> None:
    export = tmp_path / "export.ndjson"
    with started(Node(tmp_path / "old", password_cost=1)) as old:
        fill(old, "user", 3)
        make(old, "user")
        old.request("DELETE", path("user"), headers={"ES-HardDelete": "true"})
        held, = fetch(old, "user", 9)
        export.write_text(run(old, "export"))
    with started(Node(tmp_path / "new", password_cost=1)) as new:
        run(new, "import", export)
        assert fetch(new, "user", 9) == [held]
