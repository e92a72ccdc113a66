"""SIGKILL at random while projections count, tell results and write events.

In the end each event has been counted, told and answered once, in order, and
each deletion of a stream.

RILL_PROJECTION_KILLS sets how many; each comes with 1,000 events.  RILL_SEED
repeats the choices of an earlier run.
"""

import json
import os
import random
import shutil
import signal
import urllib.parse
import uuid

import pytest

from clients import ADMIN
from events import await_accounts
from node import Node, children, wait_until

KILLS = int(os.environ.get("RILL_PROJECTION_KILLS", "5"))
SEED = int(os.environ.get("RILL_SEED", "1"))
EVENTS = 1000  # for each kill
BATCH = 50
STREAMS = 20
SECONDS = 300
PAGE = 4096

SOURCES = {
    "counted": "fromCategory('killed').foreachStream().when({"
               "$init: () => ({n: 0, sum: 0}),"
               "$any(s, e) { s.n++; s.sum += e.data.n } }).outputState()",
    "answered": "fromCategory('killed').when({$init: () => ({n: 0}),"
                "$any(s, e) { s.n++; emit('answers-' + s.n % 3, 'answered',"
                "{to: e.data.n}); linkTo('links', e) } })",
    "merged": "fromStreams('killed-0', 'killed-1', '$ce-dying', '$et-none').when({"
              "$init: () => ({n: 0}),"
              "$any(s, e) { if (e.data.n >= 0) { s.n++; linkTo('both', e) } } })",
    "deleted": "fromCategory('dying').foreachStream().when({"
               "$init: () => ({n: 0, deletions: []}), $any(s) { s.n++ },"
               "$deleted(s) { s.deletions.push(s.n) } })",
}
DYING = 4  # streams that are written to and deleted by turns


@pytest.fixture
def node(tmp_path):
    if not (shutil.which("nodejs") or shutil.which("node")):
        pytest.skip("nodejs is not installed")
    node = Node(tmp_path / "node", projector=True)
    node.start()
    await_accounts(node)
    yield node
    node.stop()


def quote(name):
    return urllib.parse.quote(name, safe="")


def insist(node, method, path, body, headers):
    """Repeat a request, whose ids are in it, until it is done."""
    def done():
        try:
            answer = node.request(method, path, body, {**headers, **ADMIN})
        except OSError:
            return None
        return answer if answer.status < 500 else None

    answer = wait_until(done, 60, f"{method} {path} is answered")
    assert answer.status in (200, 201, 204), answer.body
    return answer


def append(node, first):
    """A batch, to the stream whose turn it is."""
    events = [{"eventId": str(uuid.uuid4()), "eventType": "happened",
               "data": {"n": n}} for n in range(first, first + BATCH)]
    stream = f"killed-{first // BATCH % STREAMS}"
    insist(node, "POST", f"/streams/{stream}", json.dumps(events),
           {"Content-Type": "application/vnd.eventstore.events+json"})


def write_and_delete(node, turn):
    """Either may be done twice, which is to count once."""
    stream = f"/streams/dying-{turn % DYING}"
    insist(node, "POST", stream, "{}", {
        "Content-Type": "application/json", "ES-EventType": "happened",
        "ES-EventId": str(uuid.uuid4())})
    insist(node, "DELETE", stream, None, {})


VICTIMS = {
    "projector": lambda node: [node.pid_of("rill-projector")],
    "engine": lambda node: children(node.pid_of("rill-projector")),
    "worker": Node.worker_pids,
}


def try_to_kill(node, kind, choice):
    try:
        os.kill(choice.choice(VICTIMS[kind](node)), signal.SIGKILL)
    except (IndexError, ProcessLookupError, ValueError):
        return False  # it is not back yet
    return True


def kill_one(node, choice):
    kind = choice.choice(["projector", "projector", "engine", "worker"])
    wait_until(lambda: try_to_kill(node, kind, choice), 60,
               f"there is a {kind} to kill")


def events_of(node, stream):
    """All events of a stream, the oldest first."""
    found = []
    while True:
        answer = insist(node, "GET", f"/streams/{quote(stream)}/{len(found)}/"
                        f"forward/{PAGE}", None, {"Accept": "application/x-ndjson"})
        page = [json.loads(line) for line in answer.body.splitlines()]
        if not page:
            return found
        found += page


def expected_numbers(total, stream):
    return [n for n in range(total) if n // BATCH % STREAMS == stream]


def has_handled(node, name, total):
    status = insist(node, "GET", f"/projection/{name}", None, {}).json()
    assert "Faulted" not in status["status"], status["stateReason"]
    return status["eventsProcessedAfterRestart"] == total


def has_seen(node, name, turns):
    last = (turns - 1) % DYING
    state = insist(node, "GET",
                   f"/projection/{name}/state?partition=dying-{last}", None, {})
    deletions = json.loads(state.body or "{}").get("deletions", [])
    return len(deletions) >= len(range(last, turns, DYING))


def check_counts(node, total):
    for stream in range(STREAMS):
        name = f"killed-{stream}"
        numbers = expected_numbers(total, stream)
        sums = [{"n": i + 1, "sum": sum(numbers[:i + 1])}
                for i in range(len(numbers))]
        state = insist(node, "GET",
                       f"/projection/counted/state?partition={name}", None, {})
        assert state.json() == sums[-1]
        told = events_of(node, f"$projections-counted-{name}-result")
        assert [event["data"] for event in told] == sums


def check_answers(node, total):
    for rest in range(3):
        answers = events_of(node, f"answers-{rest}")
        assert [event["data"]["to"] for event in answers] == [
            n for n in range(total) if (n + 1) % 3 == rest]
    both = events_of(node, "both")
    assert [event["data"]["n"] for event in both] == sorted(
        expected_numbers(total, 0) + expected_numbers(total, 1))
    links = events_of(node, "links")
    assert [event["data"]["n"] for event in links] == list(range(total))


def check_deletions(node, turns):
    for stream in range(DYING):
        n = len(range(stream, turns, DYING))
        state = insist(node, "GET",
                       f"/projection/deleted/state?partition=dying-{stream}", None, {})
        assert state.json() == {"n": n, "deletions": list(range(1, n + 1))}


@pytest.mark.fault_run
def test_each_event_counts_once_whatever_is_killed(node):
    choice = random.Random(SEED)
    total = KILLS * EVENTS
    wait_until(lambda: "rill-projector: serves" in node.output, 60,
               "rill-projector is there")
    for name, source in SOURCES.items():
        insist(node, "POST", f"/projections/continuous?name={name}&emit=yes",
               source, {"Content-Type": "application/javascript"})
    for first in range(0, total, BATCH):
        append(node, first)
        write_and_delete(node, first // BATCH)
        if first % EVENTS == EVENTS // 2:
            kill_one(node, choice)
    for name in ("counted", "answered"):
        wait_until(lambda: has_handled(node, name, total), SECONDS,
                   f"{name} has handled {total} events")
    merged = sum(len(expected_numbers(total, n)) for n in (0, 1))
    wait_until(lambda: json.loads(insist(
        node, "GET", "/projection/merged/state", None, {}).body or "{}").get("n") == merged,
        SECONDS, "the last event of two streams is linked")
    wait_until(lambda: has_seen(node, "deleted", total // BATCH), SECONDS,
               "the last deletion is handled")
    check_counts(node, total)
    check_answers(node, total)
    check_deletions(node, total // BATCH)
