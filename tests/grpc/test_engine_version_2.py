"""Projections of KurrentDB's second engine, and what deployment tools read of a projection."""

import pathlib
from collections.abc import Iterator
from typing import Any

import grpc
import pytest

from calls import Client, pb
from erasing import erase, lines
from events import ADMIN, assert_refused, event, get, new_id, path, set_metadata, started, write
from node import Node, rillctl, wait_until
from patient import PatientNode
from projection_calls import call, update
from projections import COUNT, SECONDS, await_fault, await_state, command, make, state, status
from residue import MARK, files_with_mark
from users import make_user

LAST = ".when({$any: (s, e) => e.data})"


@pytest.fixture(scope="module")
def client(projecting: Node) -> Iterator[Client]:
    with Client(f"{projecting.host}:{projecting.port}") as connected:
        yield connected


@pytest.fixture
def name() -> str:
    """Of a projection, and of the category that it reads."""
    return new_id().replace("-", "")


def create(client: Client, name: str, tracks: bool = False, **options: Any) -> None:
    call(client, "Create", pb.NewProjectionRequest(options=pb.NewProjection(
        continuous=pb.NamedProjection(name=name.encode(), emits=tracks, tracks_emitted=tracks),
        source=b"fromStream('none')", **options)))


def deploy(node: Node, name: str, chain: str, kind: str = "continuous", category: str = "") -> None:
    assert make(node, name, f"fromCategory('{category or name}'){chain}", kind, engineversion=2).status == 201


def published(node: Node, subject: str, kind: str = "state") -> list[Any]:
    return [line["data"] for line in lines(node, f"$projections-{subject}-{kind}")]


def versions(node: Node, name: str) -> list[int]:
    return [line["data"]["engineVersion"] for line in lines(node, f"$projections-{name}")]


def delete(node: Node, name: str) -> None:
    assert command(node, name, "disable").status == 200
    assert node.request("DELETE", f"/projection/{name}", headers=ADMIN).status == 200


def run_locally(node: Node, *words: str) -> None:
    code, said = rillctl(node.data / "run/rill.json", *words)
    assert code == 0, said


@pytest.mark.parametrize("asked, kept", [(0, 1), (2, 2)])
def test_the_version_outlasts_every_change(projecting: Node, client: Client, name: str, asked: int, kept: int) -> None:
    create(client, name, engine=asked)
    update(client, name, "fromStream('other')")
    for word in "disable", "reset", "enable":
        command(projecting, name, word)
    assert versions(projecting, name) == [kept] * 5


def test_pythons_v2_has_both_states_and_results(projecting: Node, client: Client, name: str) -> None:
    create(client, name, engine=1)
    update(client, name, f"fromCategory('{name}'){LAST}.transformBy(s => ({{twice: 2 * s.n}})).outputState()")
    assert projecting.append(f"{name}-1", {"n": 4}).status == 201
    await_state(projecting, name, {"n": 4})
    assert (published(projecting, name), published(projecting, name, "result")) == ([{"n": 4}], [{"twice": 8}])
    assert set(versions(projecting, name)) == {2}


def test_1_from_another_client_is_version_1(projecting: Node, name: str) -> None:
    request = pb.NewProjectionRequest(options=pb.NewProjection(
        continuous=pb.NamedProjection(name=name.encode()), source=b"fromStream('none')", engine=1))
    with Client(f"{projecting.host}:{projecting.port}", user_agent="grpc-go") as other:
        call(other, "Create", request)
    assert versions(projecting, name) == [1]


def test_only_a_deployment_has_its_properties(projecting: Node, client: Client, name: str) -> None:
    def by(actor: bytes) -> list[Any]:
        return [pb.Property(name=b"actor", value=pb.Value(text=actor).SerializeToString())]

    create(client, name, properties=by(b"ann"))
    for word in "disable", "enable":
        command(projecting, name, word)
    update(client, name, "fromStream('other')", properties=by(b"bob"))
    for word in "reset", "abort":
        command(projecting, name, word)
    assert [line["metadata"] or None for line in lines(projecting, f"$projections-{name}")] == [
        {"actor": "ann"}, None, None, {"actor": "bob"}, None, None]


def test_it_cannot_track_emitted_streams(projecting: Node, client: Client, name: str) -> None:
    why = "Tracking emitted streams is not supported with engine version 2."
    with pytest.raises(grpc.RpcError) as caught:
        create(client, name, tracks=True, engine=2)
    assert caught.value.code() == grpc.StatusCode.UNKNOWN and why in caught.value.details()
    assert_refused(make(projecting, name, "fromAll()", emit="yes", trackemittedstreams="yes", engineversion=2), 400, why)


@pytest.mark.parametrize("version", ["3", "-1", "v2"])
def test_http_refuses_an_unknown_version(projecting: Node, name: str, version: str) -> None:
    assert_refused(make(projecting, name, "fromAll()", engineversion=version), 400, "must be 1 or 2")


def test_states_and_checkpoints_are_published(projecting: Node, name: str) -> None:
    write(projecting, f"{name}-1", [event(), event()])
    write(projecting, f"{name}-2", [event()])
    deploy(projecting, name, ".foreachStream()" + COUNT)
    deploy(projecting, f"all{name}", COUNT, category=name)
    await_state(projecting, name, {"n": 1}, partition=f"{name}-2")
    await_state(projecting, f"all{name}", {"n": 3})
    assert [published(projecting, subject)[-1] for subject in (f"{name}-{name}-1", f"{name}-{name}-2", f"all{name}")] == [
        {"n": 2}, {"n": 1}, {"n": 3}]
    position = lines(projecting, f"{name}-2")[0]["position"] + 1
    assert published(projecting, name, "checkpoint")[-1] == {"commitPosition": position, "preparePosition": position}
    assert [lines(projecting, f"$projections-all{name}-{kind}")[0]["eventType"] for kind in ("state", "checkpoint")] == [
        "$ProjectionState.V2", "$ProjectionCheckpoint.V2"]


@pytest.mark.parametrize("kind", ["continuous", "onetime"])
def test_the_result_is_the_state_and_goes_to_no_stream(projecting: Node, name: str, kind: str) -> None:
    write(projecting, f"{name}-1", [event()])
    deploy(projecting, name, ".foreachStream()" + COUNT + ".transformBy(s => { throw 'called' }).outputState()", kind)
    await_state(projecting, name, {"n": 1}, partition=f"{name}-1", what="result")
    wait_until(lambda: kind == "continuous" or "Completed" in status(projecting, name)["status"], SECONDS, "it has ended")
    assert [published(projecting, name, other) for other in ("result", "partitions", f"{name}-1-result")] == [[]] * 3


def test_types_of_the_system_are_skipped(projecting: Node, name: str) -> None:
    write(projecting, f"{name}-1", [event(event_type=kind) for kind in ("$odd", "usual")])
    deploy(projecting, name, ".when({$init: () => [], $any(s, e) { s.push([e.eventType, e.category]) }})")
    await_state(projecting, name, [["usual", None]])


def test_null_stays_the_state_also_after_a_stop(projecting: Node, name: str) -> None:
    write(projecting, f"{name}-1", [event(event_type=kind) for kind in ("clear", "look", "clear")])
    deploy(projecting, name, ".when({$init: () => 'new', clear: () => null, look(s) { if (s !== null) throw s }, last: s => [s]})")
    wait_until(lambda: status(projecting, name)["eventsProcessedAfterRestart"] == 3, SECONDS, "it has handled them")
    for word in "disable", "enable":
        command(projecting, name, word)
    write(projecting, f"{name}-1", [event(event_type="last")])
    await_state(projecting, name, [None])
    assert published(projecting, name) == [[None]]


@pytest.mark.parametrize("size", [9 << 20, (16 << 20) - 2])
def test_a_state_that_does_not_fit_twice_faults_with_the_limit(projecting: Node, name: str, size: int) -> None:
    write(projecting, f"{name}-1", [event()])
    deploy(projecting, name, f".when({{$any: () => 'x'.repeat({size})}})")
    await_fault(projecting, name)
    reason = status(projecting, name)["stateReason"]
    assert "half of max_body_bytes" in reason and "<" not in reason


def test_version_1_publishes_no_states(projecting: Node, name: str) -> None:
    write(projecting, f"{name}-1", [event()])
    make(projecting, name, f"fromCategory('{name}')" + COUNT)
    await_state(projecting, name, {"n": 1})
    assert published(projecting, name) == published(projecting, name, "checkpoint") == []


def test_states_are_for_those_who_may_read_the_sources_also_after_a_reset(projecting: Node, name: str) -> None:
    def answers() -> list[int]:
        streams = [f"$projections-{name}-{name}-1-state", f"$projections-{name}-checkpoint"]
        return [get(projecting, path(stream), headers=who).status for stream in streams for who in ({}, stranger, staff)]

    staff, stranger = make_user(projecting, "staff")[1], make_user(projecting, "other")[1]
    set_metadata(projecting, f"{name}-1", {"$acl": {"$r": "staff"}}, ADMIN)
    write(projecting, f"{name}-1", [event({"pay": 1})])
    deploy(projecting, name, ".foreachStream()" + LAST)
    for _ in range(2):
        await_state(projecting, name, {"pay": 1}, partition=f"{name}-1")
        assert answers() == [401, 401, 200] * 2
        command(projecting, name, "reset")


def test_a_reset_leaves_only_the_states_of_the_new_run(projecting: Node, name: str) -> None:
    for n in 1, 2:
        write(projecting, f"{name}-{n}", [event()])
    deploy(projecting, name, ".foreachStream()" + COUNT)
    await_state(projecting, name, {"n": 1}, partition=f"{name}-2")
    assert projecting.request("DELETE", path(f"{name}-1")).status == 204
    command(projecting, name, "reset")
    await_state(projecting, name, {"n": 1}, partition=f"{name}-2")
    assert [published(projecting, f"{name}-{name}-{n}") for n in (1, 2)] == [[], [{"n": 1}]]


def test_a_deletion_takes_its_states_and_leaves_those_of_a_longer_name(projecting: Node, name: str) -> None:
    write(projecting, f"{name}-1", [event()])
    for one in name, f"{name}-b":
        deploy(projecting, one, COUNT, category=name)
        await_state(projecting, one, {"n": 1})
    delete(projecting, name)
    wait_until(lambda: not published(projecting, name, "checkpoint"), SECONDS, "it is removed")
    assert [published(projecting, one) for one in (name, f"{name}-b")] == [[], [{"n": 1}]]


@pytest.mark.parametrize("end", ["reset", "delete"])
def test_states_are_deleted_also_without_a_checkpoint(projecting: Node, name: str, end: str) -> None:
    write(projecting, f"{name}-1", [event()])
    deploy(projecting, name, COUNT)
    await_state(projecting, name, {"n": 1})
    for stream in f"{name}-1", f"$projections-{name}-checkpoint":
        assert projecting.request("DELETE", path(stream), headers=ADMIN).status == 204
    if end == "delete":
        delete(projecting, name)
    else:
        command(projecting, name, end)
    wait_until(lambda: not published(projecting, name), SECONDS, "the state is deleted")


@pytest.mark.parametrize("version, kind", [(2, "state"), (2, "checkpoint"), (1, "result")])
def test_a_hard_deleted_stream_of_its_own_faults_it(projecting: Node, name: str, version: int, kind: str) -> None:
    stream = f"$projections-{name}-{kind}"
    write(projecting, f"{name}-1", [event()])
    make(projecting, name, f"fromCategory('{name}'){COUNT}.outputState()", emit="yes", engineversion=version)
    await_state(projecting, name, {"n": 1})
    assert projecting.request("DELETE", path(stream), headers={**ADMIN, "ES-HardDelete": "true"}).status == 204
    write(projecting, f"{name}-1", [event()])
    await_fault(projecting, name)
    assert f'"{stream}": The stream was deleted.' in status(projecting, name)["stateReason"]


def test_a_successor_of_version_1_inherits_no_states(projecting: Node, name: str) -> None:
    write(projecting, f"{name}-1", [event({"a": 1})])
    deploy(projecting, name, COUNT)
    await_state(projecting, name, {"n": 1})
    delete(projecting, name)
    make(projecting, name, f"fromCategory('{name}')" + LAST)
    await_state(projecting, name, {"a": 1})
    assert (published(projecting, name), versions(projecting, name)[-1]) == ([], 1)


def test_an_erasure_reaches_states_and_the_names_of_their_streams(projecting: Node, name: str) -> None:
    write(projecting, f"{name}-1", [event({"mail": MARK})])
    write(projecting, f"{name}-2", [event({"mail": "bob"})])
    deploy(projecting, name, ".partitionBy(e => e.data.mail)" + LAST)
    await_state(projecting, name, {"mail": "bob"}, partition="bob")
    copies = erase(projecting, stream=f"{name}-1", includingCopies=True)["copies"]
    assert [copy["stream"] for copy in copies] == [f"$projections-{name}-{MARK}-state"]
    assert [published(projecting, f"{name}-{mail}") for mail in (MARK, "bob")] == [[], [{"mail": "bob"}]]
    before = lines(projecting, f"$projections-{name}-checkpoint")[-1]["metadata"]["$run"]
    command(projecting, name, "reset")
    wait_until(lambda: not lines(projecting, f"$projected-{before}/{MARK}"), SECONDS, "the old states are deleted")
    run_locally(projecting, "purge")
    assert files_with_mark(projecting.data / "store") == []
    run_locally(projecting, "verify")


def test_it_goes_on_as_version_2_after_an_export(name: str, tmp_path: pathlib.Path) -> None:
    with started(PatientNode(tmp_path / "old", projector=True)) as old:
        write(old, f"{name}-1", [event()])
        deploy(old, name, COUNT)
        await_state(old, name, {"n": 1})
        run_locally(old, "export", f"{tmp_path}/lines")
    with started(PatientNode(tmp_path / "new", projector=True)) as new:
        run_locally(new, "import", f"{tmp_path}/lines")
        write(new, f"{name}-1", [event()])
        wait_until(lambda: state(new, name) == {"n": 2}, SECONDS, "it goes on")
        assert (published(new, name), versions(new, name)) == ([{"n": 1}, {"n": 2}], [2])
