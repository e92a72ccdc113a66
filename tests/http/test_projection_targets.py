"""Where a projection writes, and that it faults where it cannot."""

import json

import pytest

from events import ADMIN, event, new_name, set_metadata, write
from node import Node
from projections import as_projector, await_fault, await_state, command, data_of, make, state
from users import make_user


def writing(node: Node, name: str, statement: str, **more) -> None:
    """Make a projection that runs a statement for the second of three events."""
    write(node, name, [event({"n": n}) for n in range(3)])
    source = f"fromStream('{name}').when({{$any(s, e) {{ if (e.data.n === 1) {{ {statement} }} return e.data }} }})"
    assert make(node, name, source, emit="yes", **more).status == 201


@pytest.mark.parametrize("statement", ["linkTo('$%s', e)", "emit('$%s', 'made', e.data)"])
def test_a_system_stream_of_its_own_is_written_and_stays_closed(projecting: Node, name: str, statement: str) -> None:
    writing(projecting, name, statement % name)
    await_state(projecting, name, {"n": 2})
    assert data_of(projecting, f"${name}") == [{"n": 1}]
    assert projecting.request("GET", f"/streams/%24{name}").status == 401


@pytest.mark.parametrize("prefix", ["", "$"])
def test_it_faults_until_its_owner_may_write(projecting: Node, name: str, prefix: str) -> None:
    target = prefix + new_name()
    set_metadata(projecting, target, {"$acl": {"$w": "$admins"}}, ADMIN)
    writing(projecting, name, f"linkTo('{target}', e)", headers=make_user(projecting, "$ops")[1])
    assert await_fault(projecting, name).startswith(f'Event 1@{name}: cannot write to "{target}"')
    assert state(projecting, name) == {"n": 0}
    set_metadata(projecting, target, {"$acl": {"$w": "$ops"}}, ADMIN)
    command(projecting, name, "enable")
    await_state(projecting, name, {"n": 2})
    assert data_of(projecting, target) == [{"n": 1}]


@pytest.mark.parametrize("statement, why", [
    ("emit('$settings', 'made', {})", "not allowed"),
    ("linkTo('$ce-order', e)", "not allowed"),
    ("linkTo(e.data.missing, e)", "not a valid stream name"),
    ("emit('target', '', {})", "rejected"),
    ("emit('$$' + e.streamId, '$metadata', {$maxCount: 1})", "only the event that creates"),
])
def test_what_nobody_can_write_faults_it(projecting: Node, name: str, statement: str, why: str) -> None:
    writing(projecting, name, statement)
    assert why in await_fault(projecting, name)
    assert state(projecting, name) == {"n": 0}


def test_the_node_keeps_reserved_names_from_a_projection(projecting: Node) -> None:
    key = (projecting.data / "store/projector.key").read_text()
    streams = ["$settings", "$user-eve", "$erasures", "$$$all", "$persistentsubscription-a::b-parked"]
    body = {"append": [{"stream": stream, "expectedVersion": -1, "events": [event({})]} for stream in streams]}
    answer = projecting.request("POST", "/streams", json.dumps(body), {
        "Content-Type": "application/json", **as_projector(key, "$trusted;ann;$admins")})
    assert [each["stream"] for each in answer.json()["failed"] if each["refused"]] == streams


def test_final_results_that_cannot_be_written_fault_it(projecting: Node, name: str) -> None:
    target = new_name()
    projecting.append(name, {})
    projecting.request("DELETE", f"/streams/{target}", headers={"ES-HardDelete": "true"})
    make(projecting, name, f"fromStream('{name}').outputTo('{target}')", kind="onetime")
    assert "deleted" in await_fault(projecting, name)


def test_metadata_that_is_in_force_is_no_fault_after_a_reset(projecting: Node, name: str) -> None:
    writing(projecting, name, f"linkTo('to{name}', e); emit('$$to{name}', '$metadata', {{$maxCount: 5}})")
    await_state(projecting, name, {"n": 2})
    command(projecting, name, "reset")
    await_state(projecting, name, {"n": 2})
    assert data_of(projecting, f"$$to{name}") == [{"$maxCount": 5, "$tb": 1}]


def test_an_owner_needs_no_right_to_metadata(projecting: Node, name: str) -> None:
    write(projecting, "$settings", [event({"$categoryAcl": {"strict": {"$mw": "$admins"}}})], ADMIN)
    writing(projecting, name, "linkTo('strict-1', e)", headers=make_user(projecting, "$ops")[1])
    await_state(projecting, name, {"n": 2})
    assert data_of(projecting, "$$strict-1") == [{"$acl": {}}]
