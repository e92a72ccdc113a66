"""Projections go on with the next master, and each event counts once."""

import json
import pathlib
import shutil
import signal
import uuid

import pytest

from node import SOURCE, START_SECONDS, wait_until
from projections import as_projector

NODEJS = shutil.which("nodejs") or shutil.which("node")
ADMIN = {"Authorization": "Basic YWRtaW46Y2hhbmdlaXQ="}
SOURCE_TEXT = """fromStreams('$ce-order', 'order-1', 'x').when({$init: () => ({n: 0}),
  $any(s, e) { s.n++; emit('answers', 'answered', {to: e.data.n}) } })"""
EVENTS = 30  # with each master

pytestmark = pytest.mark.skipif(NODEJS is None, reason="nodejs is not installed")


def run_projector(node):
    """Beside the node, as its unit has it."""
    return node.keep(NODEJS, SOURCE / "projector/rill-projector.mjs",
                     "--config", node.config)


def ask(node, path):
    answer = node.request("GET", path, headers={
        "Accept": "application/json", **ADMIN})
    return json.loads(answer.body) if answer.status == 200 and answer.body else None


def make(node):
    """Again while accounts, or the program, are not there yet."""
    def made():
        answer = node.request(
            "POST", "/projections/continuous?name=orders&emit=yes", SOURCE_TEXT,
            {"Content-Type": "application/javascript", **ADMIN})
        return answer.status in (201, 409)
    wait_until(made, START_SECONDS, "the projection is made")


def append(node, first):
    for n in range(first, first + EVENTS):
        node.store_event(f"order-{n % 7}", {"n": n})


def test_the_next_master_goes_on_where_it_was(lab):
    kept = [run_projector(node) for node in lab.nodes]
    try:
        old = lab.master
        make(old)
        append(old, 0)
        wait_until(lambda: ask(old, "/projection/orders/state"),
                   START_SECONDS, "it has begun")
        old.crash()
        new = lab.master
        append(new, EVENTS)
        wait_until(lambda: ask(new, "/projection/orders/state") ==
                   {"n": 2 * EVENTS}, START_SECONDS, "all are counted")
        answers = new.request("GET", "/streams/answers/0/forward/1000", headers={
            "Accept": "application/x-ndjson"}).body.splitlines()
        assert [json.loads(line)["data"]["to"] for line in answers] == list(
            range(2 * EVENTS))
    finally:
        for program in kept:
            program.stop(signal.SIGTERM)


def test_a_replica_sends_nothing_on_with_more_rights_than_a_projections_owner(lab):
    """A message to the master has one identity, and its own streams are not the owner's."""
    node = lab.followers[0]
    program = run_projector(node)
    path = pathlib.Path(json.loads(pathlib.Path(node.config).read_text())["data"]) / "projector.key"
    try:
        key = wait_until(lambda: path.exists() and path.read_text(), START_SECONDS, "there is a key")
    finally:
        program.stop(signal.SIGTERM)

    def post(owner, *streams, asked=node):
        append = [{"stream": stream, "events": [
            {"eventId": str(uuid.uuid4()), "eventType": "t", "data": 1}]} for stream in streams]
        return asked.request("POST", "/streams", json.dumps({"append": append}), {
            "Content-Type": "application/json", **as_projector(key, owner)})

    assert post("$trusted;ann", "$projected-x").status == 201
    assert post("$trusted;ann", "open").status == 201
    assert post("$trusted;ann", "$projected-x", "open", asked=node.once).status == 503
    assert post("$trusted;ann;$admins", "$projected-x", "open").status == 201
    refused = post("$trusted;ann;$admins", "open", "$settings")
    assert refused.status == 409
    assert [each["stream"] for each in json.loads(refused.body)["failed"]] == ["$settings"]
