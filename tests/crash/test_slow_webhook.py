"""A webhook on a node whose disk is slow."""

import pathlib
import time

from connectors import Connector, Receiver
from events import ADMIN, fill, get, started
from fault import Fault, started_with
from node import Node

EVENTS = 90
INTERVAL_MS = 200


def test_a_webhook_does_not_stop_to_store_its_progress_after_every_event(tmp_path: pathlib.Path) -> None:
    fault = Fault(tmp_path, tmp_path)
    with (started_with(fault.environment()), started(Node(tmp_path / "node", connector=True)) as node,
          Receiver() as receiver):
        connector = Connector(node).create({**receiver.settings, "concurrency": 1, "autocommit:interval": INTERVAL_MS})
        fill(node, f"{connector.id}-a", EVENTS)
        receiver.decide = lambda _: time.sleep(0.01) or 200  # so that the events outlast an interval
        fault.delay_flushes(INTERVAL_MS)
        connector.start("/start/0")
        assert len(receiver.accepted(EVENTS)) == EVENTS
        fault.delay_flushes(0)
        newest = get(node, f"/streams/%24connectors-progress%2F{connector.id}/head",
                     "application/vnd.eventstore.atom+json", ADMIN)
        assert newest.json()["content"]["eventNumber"] < EVENTS / 2
