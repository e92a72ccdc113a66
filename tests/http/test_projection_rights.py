"""With whose rights projections read and write, and who sees them."""

import json

import pytest

from events import ADMIN, await_accounts, basic, event, new_id, new_name, post, write
from node import wait_until
from patient import PatientNode
from projections import (
    COUNT, SECONDS, await_fault, await_state, command, data_of, make, quote, state, status, try_out)
from users import call, create, make_user, user_path

JSON = {"Content-Type": "application/json"}


def close(node, stream, **acl):
    """Give a stream an access list, such as r="staff"."""
    answer = node.request(
        "POST", f"/streams/{quote(stream)}/metadata",
        json.dumps({"$acl": {f"${right}": who for right, who in acl.items()}}),
        {**JSON, **ADMIN, "ES-EventId": new_id()})
    assert answer.status == 201


def newest(node, stream):
    answer = node.request("GET", f"/streams/{quote(stream)}/head",
                          headers={"Accept": "application/vnd.eventstore.event+json",
                                   "ES-ResolveLinkTos": "False", **ADMIN})
    return answer.json()["eventNumber"] if answer.status == 200 else answer.status


def steered(node, targets, before="", **more):
    """A projection that writes where events say; its name once it has seen all of them."""
    name, stream = new_name(), new_name()
    write(node, stream, [event({"to": to}) for to in targets])
    answer = make(node, name, f"fromStream('{stream}').when({{$init: () => ({{n: 0}}), $any(s, e) {{"
                  f"s.n++; {before} emit(e.data.to, 'led', {{n: s.n}}); emit('{name}-all', 'seen', s.n) }} }})",
                  emit="yes", **more)
    assert answer.status == 201
    await_state(node, name, {"n": len(targets)})
    return name


def test_events_do_not_lead_it_into_streams_of_the_system(projecting):
    login, _ = make_user(projecting)
    deleted, open_one = new_name(), new_name()
    projecting.append(deleted, {})
    assert projecting.request("DELETE", f"/streams/{deleted}", headers={
        **ADMIN, "ES-HardDelete": "True"}).status == 204
    targets = [f"$user-{login}", "$settings", "$$$settings", "$users", "$ce-order", "$all", "$mine",
               "$projections-other-result", deleted, "x" * 2000, "a\nb", ".", open_one]
    before = [newest(projecting, to) for to in targets[:4]]
    name = steered(projecting, targets)
    assert [newest(projecting, to) for to in targets[:4]] == before
    assert data_of(projecting, open_one) == [{"n": len(targets)}]
    assert data_of(projecting, f"{name}-all") == [*range(1, len(targets) + 1)]
    assert status(projecting, name)["writesRefused"] == len(targets) - 1
    assert status(projecting, name)["status"] == "Running"


def test_what_no_request_has_room_for_is_left_out(projecting):
    """Of one event all of it, if it is too much together, and nothing of the others."""
    name, stream = new_name(), new_name()
    make(projecting, name, f"fromStream('{stream}').when({{$any(s, e) {{"
         f"for (let i = 0; i < e.data.copies; i++) emit('{name}-' + i, e.data.type, e.data);"
         "return {at: e.sequenceNumber} } })", emit="yes")
    for data in ({"copies": 1, "type": "a"}, {"copies": 6, "type": "b", "text": "x" * 3_500_000},
                 {"copies": 1, "type": "x" * 1001}, {"copies": 1, "type": "c"}):
        projecting.append(stream, data)
    await_state(projecting, name, {"at": 3})
    assert [data["type"] for data in data_of(projecting, f"{name}-0")] == ["a", "c"]
    assert status(projecting, name)["writesRefused"] == 7


def test_it_may_lead_into_its_own_streams_but_not_among_those_that_it_deletes(projecting):
    name, stream = new_name(), new_name()
    write(projecting, stream, [event({"to": to}) for to in ("notes", "emittedstreams")])
    make(projecting, name, f"fromStream('{stream}').when({{$any(s, e) {{"
         f"emit('$projections-{name}-' + e.data.to, 'led', 1); return e.data }} }})", emit="yes")
    await_state(projecting, name, {"to": "emittedstreams"})
    assert data_of(projecting, f"$projections-{name}-notes") == [1]
    assert newest(projecting, f"$projections-{name}-emittedstreams") == 404


def test_metadata_are_given_by_the_event_that_makes_a_stream_alone(projecting):
    fresh, old = new_name(), new_name()
    projecting.append(old, {})
    close(projecting, old, r="staff")
    steered(projecting, [fresh, old], before="emit('$$' + e.data.to, '$metadata', {$maxCount: 7});")
    assert projecting.request(
        "GET", f"/streams/{fresh}/metadata", headers={**ADMIN, "Accept": "application/json"}).json() == {"$maxCount": 7}
    assert projecting.request("GET", f"/streams/{old}").status == 401


def change_groups(node, login, *groups):
    answer = call(node, "PUT", user_path(login), {"fullName": "x", "groups": list(groups)})
    assert answer.status == 200


def test_it_writes_where_its_maker_may_write_now(projecting):
    login, maker = make_user(projecting, "$admins")
    closed, name, stream = new_name(), new_name(), new_name()
    projecting.append(closed, {"n": 0})
    close(projecting, closed, w="staff")
    make(projecting, name, f"fromStream('{stream}').when({{$any(s, e) {{"
         f"emit('{closed}', 'made', e.data); emit('{name}-all', 'made', e.data); return e.data }} }})",
         headers=maker, emit="yes")
    for n, groups in enumerate((["$admins"], [], ["staff"]), 1):
        change_groups(projecting, login, *groups)
        projecting.append(stream, {"n": n})
        await_state(projecting, name, {"n": n})
    assert data_of(projecting, closed) == [{"n": 0}, {"n": 1}, {"n": 3}]
    assert data_of(projecting, f"{name}-all") == [{"n": 1}, {"n": 2}, {"n": 3}]
    assert status(projecting, name)["writesRefused"] == 1


def test_it_reads_what_its_maker_may_read_now(projecting):
    login, maker = make_user(projecting, "staff")
    closed, name = new_name(), new_name()
    projecting.append(closed, {"n": 1})
    close(projecting, closed, r="staff")
    source = f"fromStream('{closed}').when({{$any: (s, e) => e.data}})"
    assert make(projecting, name, source, kind="transient", headers=maker).status == 201
    await_state(projecting, name, {"n": 1})
    change_groups(projecting, login)
    projecting.append(closed, {"n": 2})
    assert command(projecting, name, "reset", maker).status == 200
    assert "does not have permission" in await_fault(projecting, name)
    assert state(projecting, name) is None


def gone(node, login, how):
    if how == "disabled":
        assert call(node, "POST", user_path(login, "command", "disable")).status == 200
        return
    assert call(node, "DELETE", user_path(login)).status == 200
    if how == "another":
        create(node, login, groups=["$admins"], fullName="Somebody Else")


@pytest.mark.parametrize("how", ["disabled", "deleted", "another"])
def test_it_stops_with_its_makers_account_until_an_administrator_takes_it_over(projecting, how):
    login, maker = make_user(projecting, "$admins")
    name, stream = new_name(), new_name()
    projecting.append(stream, {})
    make(projecting, name, f"fromStream('{stream}')" + COUNT, headers=maker)
    await_state(projecting, name, {"n": 1})
    gone(projecting, login, how)
    projecting.append(stream, {})
    assert "The account that created the projection" in await_fault(projecting, name)
    assert state(projecting, name) == {"n": 1}
    assert command(projecting, name, "enable").status == 200
    await_state(projecting, name, {"n": 2})


def test_who_gets_a_login_later_inherits_no_projection(projecting):
    login, maker = make_user(projecting)
    name = new_name()
    make(projecting, name, "fromStream('nothing')", kind="transient", headers=maker)
    assert projecting.request("GET", f"/projection/{name}", headers=maker).status == 200
    gone(projecting, login, "another")
    change_groups(projecting, login)
    for method, path in (("GET", ""), ("GET", "/query"), ("POST", "/command/reset"), ("DELETE", "")):
        answer = projecting.request(method, f"/projection/{name}{path}", "" if method == "POST" else None, maker)
        assert answer.status in (401, 404), path


@pytest.mark.parametrize("login,group", [
    ("jürgen", "büro"), ("łukasz", "два слова"), ("a b", "x,y"), ("x;y", "g;h"), ("o'neil%41", " blank ")])
def test_logins_and_groups_are_the_same_to_the_last_byte(projecting, login, group):
    login += new_name()
    create(projecting, login, groups=[group], fullName="x")
    maker = basic(login, "pass")
    for role in (login, group):
        closed = new_name()
        projecting.append(closed, {"n": 1})
        close(projecting, closed, r=[role])
        outcome = try_out(projecting, f"fromStream('{closed}').when({{$any: (s, e) => e.data}})", maker)
        assert outcome.status == 200, outcome.body
        assert outcome.json()["states"] == [{"partition": "", "state": {"n": 1}}]


def test_a_group_that_resembles_administrators_gives_no_rights(projecting):
    _, user = make_user(projecting, "$admins ")
    assert try_out(projecting, "fromStream('$user-admin')", user).status == 400


def test_a_transient_one_is_for_its_maker_and_administrators(projecting):
    name, (_, maker), (_, other) = new_name(), make_user(projecting), make_user(projecting)
    make(projecting, name, "fromStream('nothing')", kind="transient", headers=maker)
    for headers, sees in ((maker, True), (ADMIN, True), (other, False), ({}, False)):
        for kind in ("any", "transient"):
            listed = projecting.request("GET", f"/projections/{kind}", headers=headers).json()["projections"]
            assert (name in [p["name"] for p in listed]) == sees
        for what in ("", "/state", "/result", "/query", "/query?config=yes", "/config", "/partitions", "/statistics"):
            answer = projecting.request("GET", f"/projection/{name}{what}", headers=headers)
            assert answer.status == (200 if sees else 404), what


def track(node, name, target, **more):
    """Have a projection make a stream, and know that; then it is disabled."""
    stream = new_name()
    node.append(stream, {})
    make(node, name, f"fromStream('{stream}').when({{$any(s, e) {{ emit('{target}', 'made', 1); return 1 }} }})",
         emit="yes", trackemittedstreams="yes", **more)
    await_state(node, name, 1)
    command(node, name, "disable")


def delete(node, name, headers=ADMIN, **query):
    wanted = "&".join(f"{key}={value}" for key, value in query.items())
    answer = node.request("DELETE", f"/projection/{name}?{wanted}", headers=headers)
    assert answer.status == 200
    wait_until(lambda: newest(node, f"$projection-{name}") == 404, SECONDS, f"{name} is removed")


def test_the_streams_that_it_made_are_deleted_with_it_if_that_is_asked_for(projecting):
    name, made, there = new_name(), new_name(), new_name()
    projecting.append(there, {})
    for target, left in ((made, 404), (there, 1)):
        track(projecting, name, target)
        delete(projecting, name, deleteEmittedStreams="yes")
        assert newest(projecting, target) == left


def test_a_namesake_does_not_delete_what_a_deleted_one_has_made(projecting):
    name, first, second = new_name(), new_name(), new_name()
    track(projecting, name, first)
    delete(projecting, name)
    track(projecting, name, second)
    delete(projecting, name, deleteEmittedStreams="yes")
    assert (newest(projecting, first), newest(projecting, second)) == (0, 404)
    _, user = make_user(projecting)
    make(projecting, name, "fromStream('nothing')", kind="transient", headers=user)
    command(projecting, name, "disable", user)
    delete(projecting, name, user, deleteEmittedStreams="yes")
    assert newest(projecting, first) == 0


def test_an_older_definition_acts_for_who_was_called_so_then(projecting):
    """As version 0.2 wrote them: "login; group, group"."""
    login, _ = make_user(projecting, "staff")
    name, closed = new_name(), new_name()
    projecting.append(closed, {})
    close(projecting, closed, r="staff")
    source = f"fromStream('{closed}')" + COUNT
    make(projecting, name, source, enabled="no")
    answer = projecting.request(
        "GET", f"/streams/{quote('$projection-' + name)}/0", headers={**ADMIN, "Accept": "application/json"})
    older = {key: value for key, value in answer.json().items() if key not in ("maker", "login", "first")}
    older |= {"enabled": True, "runAs": f"{login}; $admins"}
    name = new_name()
    post(projecting, f"/streams/{quote('$projection-' + name)}", [event(older, "$ProjectionUpdated")], ADMIN)
    await_state(projecting, name, {"n": 1})
    change_groups(projecting, login)
    projecting.append(closed, {})
    assert "does not have permission" in await_fault(projecting, name)
    gone(projecting, login, "another")
    post(projecting, f"/streams/{quote('$projection-' + name)}", [event(older, "$ProjectionUpdated")], ADMIN)
    wait_until(lambda: "The account that created the projection" in status(projecting, name)["stateReason"],
               SECONDS, "it is nobody's")


def test_partitions_do_not_lead_results_into_streams_of_the_system(projecting):
    name, stream, open_one = new_name(), new_name(), new_name()
    targets = ["$settings", "$$" + open_one, "$mine", "x" * 990, open_one]
    before = newest(projecting, "$settings")
    write(projecting, stream, [event({"to": to}) for to in targets])
    make(projecting, name, f"fromStream('{stream}').partitionBy(e => e.data.to).when({{$any: (s, e) => 1}})"
         f".outputTo('{name}-all', '{{0}}')", emit="yes")
    await_state(projecting, name, 1, partition=open_one)
    assert newest(projecting, "$settings") == before
    assert newest(projecting, "$mine") == 404
    assert data_of(projecting, open_one) == [1]
    assert status(projecting, name)["status"] == "Running"


def test_who_comes_through_a_front_has_the_groups_that_it_named_last(tmp_path):
    """There is no account that would tell which are theirs now."""
    node = PatientNode(tmp_path / "node", projector=True, trusted_auth=["127.0.0.1"])
    node.start()
    try:
        await_accounts(node)
        name, closed = new_name(), new_name()
        node.append(closed, {})
        close(node, closed, r="staff")
        before, now = ({"ES-TrustedAuth": f"ann; {group}"} for group in ("staff", "guests"))
        wait_until(lambda: make(node, name, f"fromStream('{closed}')" + COUNT, "transient", before).status == 201,
                   SECONDS, "it is made")
        await_state(node, name, {"n": 1})
        assert command(node, name, "reset", now).status == 200
        assert "does not have permission" in await_fault(node, name)
        assert command(node, name, "reset", before).status == 200
        await_state(node, name, {"n": 1})
    finally:
        node.stop()


def test_it_is_logged_which_of_its_streams_are_closed_to_its_maker(projecting):
    name, opened, closed = new_name(), new_name(), new_name()
    for stream in (opened, closed):
        projecting.append(stream, {})
    close(projecting, closed, r="staff")
    _, ann = make_user(projecting)
    make(projecting, name, f"fromStreams('{opened}', '{closed}')" + COUNT, "transient", ann)
    await_state(projecting, name, {"n": 1})
    wait_until(lambda: f"{name} continues without /streams/{closed}: " in projecting.output,
               SECONDS, "that is logged")
