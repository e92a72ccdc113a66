"""Projections that gRPC clients make, change and look at."""

import grpc
import pytest

from calls import NOTHING, Client, event, events_of, pb
from events import ADMIN, new_name
from node import wait_until
from projection_calls import call, command, computed, create, statistics, update
from projections import COUNT, SECONDS, await_fault, quote, status

CODE = grpc.StatusCode


@pytest.fixture(scope="module")
def client(projecting):
    with Client(f"{projecting.host}:{projecting.port}") as connected:
        yield connected


@pytest.fixture
def stream(projecting):
    name = new_name()
    for n in range(3):
        projecting.append(name, {"n": n})
    return name


def refused(do, *arguments, **more):
    with pytest.raises(grpc.RpcError) as caught:
        do(*arguments, **more)
    return caught.value


def told_of(client, name):
    (told,) = statistics(client, name=name)
    return told


def await_computed(client, name, wanted, **more):
    wait_until(lambda: computed(client, name, **more) == wanted, SECONDS,
               f"{name} has computed {wanted}")


def test_a_projection_computes_state_and_result(client, stream):
    name = new_name()
    create(client, name, f"fromStream('{stream}')" + COUNT + """
           .transformBy(s => ({said: ['\xe9\\n', s.n, null, true, {}, [[0.5]]]}))""")
    await_computed(client, name, {"n": 3})
    await_computed(client, name, {"said": ["\xe9\n", 3, None, True, {}, [[0.5]]]},
                   method="Result")


def test_its_position_is_the_one_that_the_append_returned(client):
    """Applications wait for it before they read their own writes."""
    name, stream = new_name(), new_name()
    written = client.append(stream, event(kind=stream)).appended.position.commit
    create(client, name, "fromAll().when({'%s': () => ({n: 1})})" % stream)
    await_computed(client, name, {"n": 1})
    assert told_of(client, name).position == f"C:{written}/P:{written}".encode()


def test_a_partition_has_a_state_of_its_own(client, stream):
    name = new_name()
    create(client, name, f"fromStream('{stream}').partitionBy(e => 'p' + e.data.n)" + COUNT)
    await_computed(client, name, {"n": 1}, partition="p2")


def test_what_has_no_state_yet_has_an_empty_one(client):
    name = new_name()
    create(client, name, f"fromStream('{new_name()}')" + COUNT)
    assert computed(client, name, partition="x") == {}


def test_one_that_may_emit_does(projecting, client, stream):
    name, target = new_name(), new_name()
    create(client, name, f"fromStream('{stream}').when({{$any(s, e) {{"
           f"emit('{target}', 'copied', e.data) }}}})", emits=True, tracks_emitted=True)
    wait_until(lambda: len(events_of(client.read(target))) == 3, SECONDS,
               "its events are there")
    config = projecting.request("GET", f"/projection/{name}/config",
                                headers=ADMIN).json()
    assert config["emitEnabled"] and config["trackEmittedStreams"]


def test_a_new_source_leaves_or_changes_whether_it_emits(projecting, client, stream):
    name = new_name()
    source = f"fromStream('{stream}')" + COUNT

    def emits():
        return projecting.request("GET", f"/projection/{name}/config",
                                  headers=ADMIN).json().get("emitEnabled")

    create(client, name, source, emits=True)
    update(client, name, source)
    assert emits()
    update(client, name, source, emits=False)
    assert not emits()


def test_a_projection_is_stopped_started_and_reset(projecting, client, stream):
    name = new_name()
    create(client, name, f"fromStream('{stream}')" + COUNT)
    await_computed(client, name, {"n": 3})
    command(client, "Disable", name, flag=True)
    assert status(projecting, name)["status"] == "Stopped"
    projecting.append(stream, {})
    command(client, "Enable", name)
    await_computed(client, name, {"n": 4})
    command(client, "Reset", name)
    await_computed(client, name, {"n": 4})


def test_a_projection_is_deleted_once_it_has_stopped(client, stream):
    name = new_name()
    create(client, name, f"fromStream('{stream}')" + COUNT)
    error = refused(command, client, "Delete", name)
    assert (error.code(), error.details()) == (
        CODE.UNKNOWN, "Envelope callback expected Updated, received OperationFailed instead. "
        "The projection is running: disable it first. It must be stopped or faulted for this.")
    command(client, "Disable", name)
    command(client, "Delete", name)
    wait_until(lambda: name not in {each.name.decode() for each in statistics(client, all=1)},
               SECONDS, "it is gone")


def test_statistics_tell_how_a_projection_is(client, stream):
    name = new_name()
    create(client, name, f"fromStream('{stream}')" + COUNT)
    await_computed(client, name, {"n": 3})
    (told,) = statistics(client, name=name)
    assert (told.name, told.status, told.mode) == (name.encode(), b"Running", b"Continuous")
    assert (told.progress, told.handled) == (100, 3)


@pytest.mark.parametrize("which,own", [("all", True), ("continuous", True), ("one_time", False)])
def test_statistics_are_there_for_each_kind(client, which, own):
    names = {each.name for each in statistics(client, **{which: 1})}
    assert (b"$by_category" in names) is own


def test_a_one_time_projection_gets_a_name(client, stream):
    before = {each.name for each in statistics(client, one_time=1)}
    create(client, "", f"fromStream('{stream}')" + COUNT, kind="one_time")
    assert len({each.name for each in statistics(client, one_time=1)} - before) == 1


def test_a_name_is_taken_once(client):
    name = new_name()
    create(client, name, "fromAll()" + COUNT)
    error = refused(create, client, name, "fromAll()")
    assert (error.code(), "Conflict" in error.details()) == (CODE.ALREADY_EXISTS, True)
    assert name in error.details()


@pytest.mark.parametrize("do", [
    lambda client, name: update(client, name, "fromAll()"),
    lambda client, name: command(client, "Delete", name),
    lambda client, name: command(client, "Enable", name),
    lambda client, name: command(client, "Disable", name),
    lambda client, name: command(client, "Reset", name),
    computed,
    lambda client, name: statistics(client, name=name)])
def test_a_projection_that_is_not_there_is_not_found(client, do):
    error = refused(do, client, "absent")
    assert (error.code(), error.details()) == (CODE.NOT_FOUND, "Projection 'absent' not found")


@pytest.mark.parametrize("source,why", [
    ("fromAll()\n.when({ a: 1 + })", b"Line 2: SyntaxError"), ("", b"reads no events")])
def test_a_source_that_cannot_be_run_is_faulted_until_it_is_replaced(client, stream, source, why):
    name = new_name()
    create(client, name, source)
    for method in ("Disable", "Enable", "Reset"):
        command(client, method, name)
        told = told_of(client, name)
        assert (told.status, why in told.reason) == (b"Faulted", True)
    assert refused(computed, client, name).code() == CODE.DEADLINE_EXCEEDED
    update(client, name, f"fromStream('{stream}')" + COUNT)
    await_computed(client, name, {"n": 3})


def test_a_faulty_update_keeps_the_state_and_allows_a_deletion(client, stream):
    name = new_name()
    create(client, name, f"fromStream('{stream}')" + COUNT)
    await_computed(client, name, {"n": 3})
    update(client, name, "(")
    assert (told_of(client, name).status, computed(client, name)) == (b"Faulted", {"n": 3})
    command(client, "Delete", name)


def test_only_administrators_change_projections(client):
    for error in (refused(create, client, new_name(), "fromAll()", headers=()),
                  refused(command, client, "Disable", "$by_category", headers=()),
                  refused(call, client, "RestartSubsystem", NOTHING, headers=())):
        assert error.code() == CODE.PERMISSION_DENIED


def test_the_servers_own_can_be_enabled_and_not_deleted(client):
    command(client, "Enable", "$by_category")
    assert refused(command, client, "Delete", "$by_category").code() == CODE.UNKNOWN


@pytest.mark.parametrize("name", ["$streams", "$by_event_type"])
def test_a_built_in_one_shows_whether_it_is_disabled_and_its_index_goes_on(projecting, client, name):
    kind = new_name()
    command(client, "Disable", name, flag=name == "$streams")
    assert told_of(client, name).status == (b"Stopped" if name == "$streams" else b"Aborted/Stopped")
    projecting.append(new_name(), {}, event_type=kind)
    assert len(events_of(client.read(f"$et-{kind}"))) == 1
    command(client, "Enable", name)
    command(client, "Reset", name)
    assert told_of(client, name).status == b"Running"


def test_a_restart_has_a_faulted_one_try_again(projecting, client, stream):
    name = new_name()
    create(client, name, f"fromStream('{stream}').when({{$any() {{ throw Math.random() }} }})")
    first = await_fault(projecting, name)
    call(client, "RestartSubsystem", NOTHING)
    assert await_fault(projecting, name) != first


def test_an_abort_shows_in_the_status_until_the_next_command(client):
    name = new_name()
    create(client, name, f"fromStream('{new_name()}').when()")
    seen = []
    for method, flag in (("Disable", False), ("Disable", True), ("Disable", False), ("Enable", False)):
        command(client, method, name, flag)
        seen.append(told_of(client, name).status)
    assert seen == [b"Aborted/Stopped", b"Stopped", b"Stopped", b"Running"]


def test_version_and_epoch_count_the_changes(client):
    name, source = new_name(), f"fromStream('{new_name()}')"
    seen = []
    for change in (lambda: create(client, name, source), lambda: update(client, name, source),
                   lambda: command(client, "Disable", name, True), lambda: command(client, "Enable", name),
                   lambda: command(client, "Reset", name), lambda: update(client, name, source)):
        change()
        told = told_of(client, name)
        seen.append((told.version, told.epoch))
    assert seen == [(0, -1), (1, -1), (1, -1), (3, -1), (4, 4), (5, 4)]


def test_statistics_count_from_the_last_start(projecting, client, stream):
    name = new_name()
    create(client, name, f"fromStream('{stream}').partitionBy(e => e.data.n)" + COUNT)
    await_computed(client, name, {"n": 1}, partition="2")
    told = told_of(client, name)
    assert (told.handled, told.cached, told.busy_ms > 0) == (3, 3, True)
    command(client, "Disable", name, True)
    command(client, "Enable", name)
    assert told_of(client, name).handled == 0
    projecting.append(stream, {"n": 2})
    await_computed(client, name, {"n": 2}, partition="2")
    assert told_of(client, name).handled == 1


def test_a_completed_one_runs_again_with_a_new_source(projecting, client, stream):
    name = new_name()
    create(client, name, f"fromStream('{stream}')" + COUNT, kind="transient")
    wait_until(lambda: told_of(client, name).status.startswith(b"Completed"), SECONDS, "it has ended")
    update(client, name, f"fromStream('{stream}').when({{$any: (s, e) => e.sequenceNumber}})")
    await_computed(client, name, 2)


def test_only_one_that_may_emit_tracks_its_streams(client):
    error = refused(create, client, new_name(), "fromAll()", tracks_emitted=True)
    assert error.code() == CODE.UNKNOWN
    assert error.details().startswith("Exception was thrown by handler. Emitted streams")


def create_with(client, name, **options):
    call(client, "Create", pb.NewProjectionRequest(options=pb.NewProjection(
        continuous=pb.NamedProjection(name=name.encode()), source=b"fromStream('none')", **options)))


def test_both_engine_versions_are_taken_and_no_other(client):
    create_with(client, new_name(), engine=2)
    assert refused(create_with, client, new_name(), engine=3).code() == CODE.INVALID_ARGUMENT


def test_properties_are_the_metadata_of_the_definition(projecting, client):
    name = new_name()
    create_with(client, name, properties=[
        pb.Property(name=b"team", value=pb.Value(text=b"billing").SerializeToString())])
    copy = projecting.request("GET", f"/streams/{quote('$projections-' + name)}/0", headers={
        "Accept": "application/vnd.eventstore.event+json", **ADMIN}).json()
    assert copy["metadata"] == {"team": "billing"}
