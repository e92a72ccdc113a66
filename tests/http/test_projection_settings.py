"""Definitions and settings of projections, and what a node says of itself."""

import json

import pytest

from events import ADMIN, basic, event, new_name, post
from projections import COUNT, as_projector, await_state, command, make, quote, status

JSON = {"Content-Type": "application/json"}


def config(node, name):
    return node.request("GET", f"/projection/{name}/config", headers=ADMIN).json()


def configure(node, name, **settings):
    return node.request("PUT", f"/projection/{name}/config", json.dumps(settings), {**JSON, **ADMIN})


def events_of(node, stream):
    answer = node.request("GET", f"/streams/{quote(stream)}/0/forward/100",
                          headers={"Accept": "application/x-ndjson", **ADMIN})
    return [json.loads(line) for line in answer.body.splitlines()]


def test_settings_that_are_not_named_stay(projecting):
    name = new_name()
    make(projecting, name, "fromStream('nothing')", enabled="no", emit="yes", trackemittedstreams="yes")
    before = config(projecting, name)
    assert configure(projecting, name, checkpointHandledThreshold=17).status == 200
    assert config(projecting, name) == {**before, "checkpointHandledThreshold": 17}
    assert configure(projecting, name, emitEnabled=False).status == 200
    assert config(projecting, name) == {
        **{key: value for key, value in before.items() if key != "emitEnabled"}, "checkpointHandledThreshold": 17}


@pytest.mark.parametrize("given,meant", [
    ("EmitEnabled", "emitEnabled"), ("emit_enabled", "emitEnabled"),
    ("trackEmitedStreams", "trackEmittedStreams"), ("checkpointHandledTreshold", "checkpointHandledThreshold")])
def test_a_setting_that_is_misspelt_is_refused_with_the_one_that_was_meant(projecting, given, meant):
    name = new_name()
    make(projecting, name, "fromStream('nothing')", enabled="no")
    before = config(projecting, name)
    answer = configure(projecting, name, **{given: 1})
    assert answer.status == 400
    assert f'"{meant}"'.encode() in answer.body
    assert config(projecting, name) == before


def test_a_definition_stands_in_a_stream_of_the_projections_name_as_well(projecting):
    name, source = new_name(), "fromStream('nothing')"
    make(projecting, name, source, emit="yes")
    command(projecting, name, "disable")
    first, second = events_of(projecting, f"$projections-{name}")
    assert first["eventType"] == "$ProjectionUpdated"
    assert first["data"]["query"] == source
    assert first["data"]["emitEnabled"] is True
    assert first["data"]["runAs"] == {"name": "admin"}
    assert (first["data"]["enabled"], second["data"]["enabled"]) == (True, False)


def test_it_can_be_changed_though_nobody_can_write_that_copy(projecting):
    name = new_name()
    make(projecting, name, "fromStream('nothing')")
    assert projecting.request("DELETE", f"/streams/{quote('$projections-' + name)}",
                              headers={**ADMIN, "ES-HardDelete": "True"}).status == 204
    assert command(projecting, name, "disable").status == 200
    assert status(projecting, name)["status"] == "Stopped"


def bring(node, source):
    """A definition as it comes from another server: nobody has looked at its source."""
    name = new_name()
    definition = {"mode": "Continuous", "query": source, "enabled": False, "config": {"emitEnabled": True},
                  "definition": None, "run": "9c1b8a52-4c39-4f0e-9d7b-0a3e6f1d2c11"}
    answer = post(node, f"/streams/{quote('$projection-' + name)}", [event(definition, "$ProjectionUpdated")], ADMIN)
    assert answer.status == 201
    return name


def test_one_that_was_brought_along_runs_once_it_is_enabled(projecting):
    stream = new_name()
    projecting.append(stream, {})
    name = bring(projecting, f"fromStream('{stream}')" + COUNT)
    assert status(projecting, name)["status"] == "Stopped"
    assert command(projecting, name, "enable").status == 200
    await_state(projecting, name, {"n": 1})


def test_what_is_wrong_with_one_that_was_brought_along_is_said_when_it_is_enabled(projecting):
    name = bring(projecting, "fromAll()\n.when({ a: 1 + })")
    answer = command(projecting, name, "enable")
    assert answer.status == 400
    assert b"Line 2: SyntaxError" in answer.body
    assert status(projecting, name)["status"] == "Stopped"


def test_links_say_which_projection_wrote_them(projecting):
    name, stream, target = new_name(), new_name(), new_name()
    projecting.append(stream, {})
    make(projecting, name, f"fromStream('{stream}').when({{$any(s, e) {{ linkTo('{target}', e, {{a: 1}}); return 1 }} }})",
         emit="yes")
    await_state(projecting, name, 1)
    link = projecting.request("GET", f"/streams/{target}/0", headers={
        "Accept": "application/vnd.eventstore.event+json", "ES-ResolveLinkTos": "False"}).json()
    metadata = json.loads(link["metadata"])
    assert (metadata["$projection"], metadata["a"]) == (name, 1)


def test_a_node_says_whether_it_runs_projections(projecting, node):
    for one, mode, parts in ((projecting, "All", ["Projections"]), (node, "System", [])):
        assert one.request("GET", "/info").json()["projectionsMode"] == mode
        assert one.request("GET", "/sys/subsystems").json() == parts


def test_where_the_program_has_ended_it_is_said_how_to_look(node):
    answer = make(node, new_name(), "fromAll()")
    assert b"systemctl status rill-projector" in answer.body
    assert b"--run-projections=All" in answer.body


@pytest.mark.parametrize("given,expected", [
    ("$trusted;ann", 200), ("$anybody", 200), ("$account;0;nobody", 403), ("$trusted;$admins", 401),
    ("$account;x;admin", 401), ("$trusted;a%4", 401), ("$other", 401), ("ann; $admins", 401), ("", 401)])
def test_who_the_program_acts_for_is_named_exactly(projecting, given, expected):
    projecting.append("open", {})
    key = (projecting.data / "store/projector.key").read_text()
    headers = as_projector(key, given)
    once = projecting.once
    assert once.request("GET", "/streams/open", headers=headers).status == expected
    if expected == 200:
        assert once.request("GET", "/streams/$users", headers=headers).status == 401


def test_an_older_program_gets_no_rights(projecting):
    """It names the owner in a header of its own, which a proxy may have removed."""
    older = basic("$projector", (projecting.data / "store/projector.key").read_text())
    for owner, expected in (({}, 401), ({"ES-TrustedAuth": "$trusted;ann;$admins"}, 503)):
        assert projecting.once.request("GET", "/streams/$users", headers={**older, **owner}).status == expected


def test_the_program_writes_by_itself_to_streams_of_projections_alone(projecting):
    """Else it is an older one, which would write wherever an event says."""
    key = (projecting.data / "store/projector.key").read_text()
    for stream, expected in (("$projected-x", 201), (new_name(), 503), ("$settings", 503)):
        answer = projecting.once.request(
            "POST", "/streams", json.dumps({"append": [{"stream": stream, "events": [event()]}]}),
            {**JSON, **as_projector(key)})
        assert answer.status == expected, stream
