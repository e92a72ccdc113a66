"""The UI's pages for connectors."""

import pathlib
import subprocess

from connectors import Receiver
from events import started
from installed import HERE, chromium, nodejs
from node import BUILD, Node


def test_a_webhook_is_created_tested_and_its_parked_message_replayed(tmp_path: pathlib.Path) -> None:
    command = [nodejs("playwright-core", "axe-core"), HERE / "connectors.mjs", chromium()]
    with started(Node(tmp_path / "data", connector=True)) as node, Receiver() as receiver:
        receiver.decide = lambda _: 422 if len(receiver.requests) == 2 else 200
        run = subprocess.run([*command, node.base, BUILD / "browser-shots", receiver.url],
                             capture_output=True, text=True, timeout=400, check=False)
        assert run.returncode == 0, run.stderr
        assert receiver.data(2) == [{"test": True}, {"total": 5}]
