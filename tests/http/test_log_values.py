"""Values from events reach the log only with log_event_data."""

import pathlib

import pytest

import projections
from events import ADMIN, event, get, path, started, write
from node import START_SECONDS, Node, wait_until

SOURCE = """fromStream('order').when({$any(s, e) {
  log('a fixed text'); log('logged-' + e.body.mail);
  if (e.sequenceNumber == 1) throw new Error('thrown-' + e.body.mail) }})"""


@pytest.mark.parametrize("settings", [{}, {"log_event_data": True}], ids=["default", "asked"])
def test_values_are_logged_only_if_asked_for(tmp_path: pathlib.Path, settings: dict[str, bool]) -> None:
    with started(Node(tmp_path, projector=True, **settings)) as node:
        wait_until(lambda: "rill-projector: serves" in node.output, START_SECONDS, "it serves")
        write(node, "order", [event({"mail": "lindqvist"}) for _ in range(2)])
        assert projections.make(node, "mailer", SOURCE).status == 201
        ahead = {**ADMIN, "ES-MinimumPosition": str(10**9)}
        assert get(node, path("$tag-read-lindqvist"), headers=ahead).status == 503
        for line in '"mailer" stopped', "a fixed text", 'path="/streams/':
            wait_until(lambda line=line: line in node.output, START_SECONDS, f"{line} is logged")
        assert "thrown-lindqvist" in projections.status(node, "mailer")["stateReason"]
        for kind in "logged-", "thrown-", "read-", "":
            assert (f"{kind}lindqvist" in node.output) == bool(settings)
