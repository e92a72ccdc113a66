"""What --verify finds among the events of earlier runs."""

import pathlib
import types

import chunks
from events import started
from migration import migrate
from node import Node


def test_a_missing_tombstone_is_a_difference(tmp_path: pathlib.Path) -> None:
    folder = types.SimpleNamespace(url=tmp_path / "db")
    with started(Node(tmp_path / "node", password_cost=1)) as node:
        with chunks.Folder(folder.url) as log:
            log.delete("order-1")
        migrate(node, folder)
        with chunks.Folder(folder.url) as log:
            log.delete("order-2")
        assert f"event {chunks.DELETED} is missing" in migrate(node, folder, "--verify", status=65)
