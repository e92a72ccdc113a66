"""By which rules a projection computes, and what its streams show after a reset."""

import json
import shutil

import pytest

from calls import Client, event as proposed
from events import ADMIN, event, new_id, new_name, post, set_metadata, write
from node import Node, wait_until
from projection_calls import create, update
from projections import (
    COUNT, SECONDS, await_state, command, data_of, make, quote, state, status, try_out)

NEXT = ".when({$any: (s, e) => e.sequenceNumber + 1})"
SCRIPT = {"Content-Type": "application/javascript", **ADMIN}


@pytest.fixture(scope="module")
def client(projecting):
    with Client(f"{projecting.host}:{projecting.port}") as connected:
        yield connected


@pytest.fixture
def stream(projecting):
    name = new_name()
    write(projecting, name, [event({"n": n}) for n in range(2)])
    return name


def events_of(node, stream):
    answer = node.request("GET", f"/streams/{quote(stream)}/0/forward/100", headers={
        "Accept": "application/x-ndjson", "ES-ResolveLinkTos": "False", **ADMIN})
    return [json.loads(line) for line in answer.body.splitlines()] if answer.status == 200 else []


def await_numbers(node, stream, wanted):
    wait_until(lambda: [each["number"] for each in events_of(node, stream)] == wanted,
               SECONDS, f"{stream} shows {wanted}")


def store_as_before_dialects(node, source, stream):
    name = new_name()
    definition = {"mode": "Continuous", "query": source, "enabled": True, "config": {}, "run": new_id(),
                  "runAs": "admin; $admins", "definition": {
                      "streams": [stream], "categories": [], "events": [], "allEvents": True, "options": {}}}
    assert post(node, f"/streams/{quote('$projection-' + name)}",
                [event(definition, "$ProjectionUpdated")], ADMIN).status == 201
    return name


def test_each_protocol_gives_kurrentdbs_dialect_unless_another_is_asked_for(projecting, client, stream):
    by_grpc, by_http, older = new_name(), new_name(), new_name()
    source = f"fromStream('{stream}')" + NEXT
    create(client, by_grpc, source)
    make(projecting, by_http, source)
    make(projecting, older, source, dialect="eventstore4")
    for name, wanted in ((by_grpc, 2), (by_http, 2), (older, "11")):
        await_state(projecting, name, wanted)
    assert try_out(projecting, source).json()["states"][0]["state"] == 2
    assert make(projecting, new_name(), source, dialect="other").status == 400


def test_a_stored_projection_keeps_its_dialect_until_grpc_changes_its_source(projecting, client, stream):
    source = f"fromStream('{stream}')" + NEXT
    name = store_as_before_dialects(projecting, source, stream)
    await_state(projecting, name, "11")
    for change, wanted in (
            (lambda: command(projecting, name, "reset"), "21"),
            (lambda: update(client, name, source), "31"),
            (lambda: projecting.request("PUT", f"/projection/{name}/query", source + ";", SCRIPT), "41"),
            (lambda: update(client, name, source), 6),
            (lambda: projecting.request("PUT", f"/projection/{name}/query?dialect=eventstore4", source, SCRIPT), "61")):
        change()
        projecting.append(stream, {})
        await_state(projecting, name, wanted)


def test_the_content_type_decides_what_a_handler_gets(projecting, client):
    name, stream = new_name(), new_name()
    client.append(stream, proposed(b""), proposed(b"{no"), proposed(b"{}", json=False), proposed(b"", json=False),
                  proposed(b"1"))
    create(client, name, f"fromStream('{stream}').when({{$init: () => [],"
           "$any(s, e) { s.push([e.sequenceNumber, typeof e.data, e.bodyRaw]) } })")
    await_state(projecting, name, [[2, "undefined", "{}"], [3, "undefined", None], [4, "number", "1"]])


@pytest.mark.parametrize("dialect", ["kurrentdb", "eventstore4"])
def test_the_dialect_decides_whose_time_a_linked_event_has(projecting, stream, dialect):
    name, links = new_name(), new_name()
    write(projecting, links, [event(f"0@{stream}", "$>")])
    make(projecting, name, f"fromStream('{links}').when({{$any: (s, e) => [e.created.replace(/[0.Z]+$/, '')]}})",
         dialect=dialect)
    wanted = events_of(projecting, links if dialect == "kurrentdb" else stream)[0]
    await_state(projecting, name, [wanted["updated"].rstrip("0.Z")])


def test_from_all_gets_hidden_events_metadata_and_tombstones(projecting, client, stream):
    name = new_name()
    set_metadata(projecting, stream, {"$maxCount": 1})
    projecting.request("DELETE", f"/streams/{stream}", headers={"ES-HardDelete": "True"})
    create(client, name, "fromAll().when({$init: () => [],"
           f"$any(s, e) {{ if (e.streamId.endsWith('{stream}')) s.push(e.eventType) }} }})")
    await_state(projecting, name, ["tested", "tested", "$metadata", "$streamDeleted"])
    command(projecting, name, "disable")


@pytest.mark.parametrize("selector", ["fromStream('{0}')", "fromStreams('{0}', 'none')", "fromAll()"])
def test_one_that_has_caught_up_gets_what_is_hidden_at_once(projecting, client, selector):
    name, stream = new_name(), new_name()
    set_metadata(projecting, stream, {"$maxCount": 1})
    create(client, name, selector.format(stream) + f".when({{$init: () => 0, '{stream}': (n) => n + 1}})")
    wait_until(lambda: status(projecting, name)["progress"] == 100, SECONDS, "it has caught up")
    write(projecting, stream, [event({}, stream) for _ in range(5)])
    await_state(projecting, name, 5)


def test_a_stream_that_was_deleted_for_good_is_one_without_events(projecting, client, stream):
    name = new_name()
    projecting.request("DELETE", f"/streams/{stream}", headers={"ES-HardDelete": "True"})
    create(client, name, f"fromStream('{stream}')" + COUNT, kind="transient")
    wait_until(lambda: status(projecting, name)["status"] != "Running", SECONDS, "it has ended")
    assert status(projecting, name)["status"].startswith("Completed")


def test_a_removed_result_is_an_empty_event(projecting, client, stream):
    name = new_name()
    create(client, name, f"fromStream('{stream}')" + COUNT + ".filterBy(s => s.n == 1)")
    await_state(projecting, name, {"n": 2})
    assert [(each["eventType"], each["data"]) for each in events_of(projecting, f"$projections-{name}-result")] == [
        ("Result", {"n": 1}), ("ResultRemoved", "")]


def test_an_emitted_event_and_a_state_can_be_nearly_as_large_as_any_event(projecting, client, stream):
    name, target, size = new_name(), new_name(), 15 << 20
    create(client, name, f"fromStream('{stream}').when({{$any(s, e) {{ const text = 'x'.repeat({size - 2});"
           f"return e.data.n === 0 ? emit('{target}', 'large', {{text}}) : text }} }})", emits=True)
    wait_until(lambda: status(projecting, name)["eventsProcessedAfterRestart"] == 2, SECONDS, "both are handled")
    assert [len(state(projecting, name)), *(len(each["text"]) for each in data_of(projecting, target))] == [size - 2] * 2


def emitting(stream, target):
    return (f"fromStream('{stream}').partitionBy(() => 'p').when({{$any(s, e) {{"
            f"emit('{target}', 'made', e.data); return e.data }} }}).outputState()")


def test_after_a_reset_streams_show_the_new_run_and_keep_their_metadata(projecting, client, stream):
    name, target = new_name(), new_name()
    create(client, name, emitting(stream, target), emits=True)
    await_numbers(projecting, target, [0, 1])
    set_metadata(projecting, target, {"$acl": {"$d": "$admins"}})
    command(projecting, name, "reset")
    await_numbers(projecting, target, [2, 3])
    for own, wanted in (("result", [2, 3]), ("p-result", [2, 3]), ("partitions", [1])):
        await_numbers(projecting, f"$projections-{name}-{own}", wanted)
    assert data_of(projecting, f"$projections-{name}-result") == [{"n": 0}, {"n": 1}]
    assert events_of(projecting, f"$${target}")[-1]["data"] == {"$acl": {"$d": "$admins"}, "$tb": 2}


def test_a_restart_after_a_reset_hides_nothing(projecting, client, stream):
    name, target = new_name(), new_name()
    create(client, name, emitting(stream, target), emits=True)
    await_numbers(projecting, target, [0, 1])
    command(projecting, name, "reset")
    await_numbers(projecting, target, [2, 3])
    for word in ("disable", "enable"):
        command(projecting, name, word)
    projecting.append(stream, {})
    await_numbers(projecting, target, [2, 3, 4])


def test_a_reset_hides_nothing_where_somebody_else_has_written(projecting, client, stream):
    name, target = new_name(), new_name()
    projecting.append(target, {})
    create(client, name, emitting(stream, target), emits=True)
    await_numbers(projecting, target, [0, 1, 2])
    command(projecting, name, "reset")
    await_numbers(projecting, target, [0, 1, 2, 3, 4])
    wait_until(lambda: "keeps its events from before the reset" in projecting.output, SECONDS, "it is logged")


def test_a_reset_in_event_store_4s_dialect_hides_nothing(projecting, stream):
    name, target = new_name(), new_name()
    make(projecting, name, emitting(stream, target), emit="yes", dialect="eventstore4")
    await_numbers(projecting, target, [0, 1])
    command(projecting, name, "reset")
    await_numbers(projecting, target, [0, 1, 2, 3])


def test_http_takes_an_empty_source(projecting):
    name = new_name()
    assert make(projecting, name, "").status == 201
    assert (status(projecting, name)["status"], state(projecting, name)) == ("Faulted", None)


@pytest.mark.skipif(not (shutil.which("nodejs") or shutil.which("node")), reason="nodejs is not installed")
def test_one_that_is_made_right_after_the_start_waits_for_a_slow_projector(tmp_path, monkeypatch):
    slow = tmp_path / "slow.cjs"
    slow.write_text("Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000)")
    monkeypatch.setenv("NODE_OPTIONS", f"--require {slow}")
    node = Node(tmp_path / "node", projector=True)
    node.start()
    try:
        wait_until(lambda: node.request("GET", "/users/admin", headers=ADMIN).status == 200, SECONDS, "admin is there")
        assert make(node, "early", "fromAll().when()").status == 201
    finally:
        node.stop()
