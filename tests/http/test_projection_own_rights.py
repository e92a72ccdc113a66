"""A projection has roles of its own: what it reads with them, and who reads what it computes."""

from typing import Any

import pytest

from events import ADMIN, JSON, event, new_name, set_metadata, write
from node import Node, rillctl, wait_until
from projections import COUNT, SECONDS, await_fault, await_state, command, data_of, make, quote, state, status
from users import call, make_user, user_path

Headers = dict[str, str]

LAST = ".when({$any: (s, e) => e.data})"
SOURCES = ["fromCategory('{0}')", "fromStreams('{0}-1', '{0}-2')", "fromStream('$et-{0}')", "fromAll()",
           "fromStream('links{0}')"]


@pytest.fixture
def pay() -> str:
    """The name of a category, of its events' type, and of a projection."""
    return new_name().replace("-", "")


def add(node: Node, pay: str, stream: int) -> None:
    """An event, and a link to it."""
    write(node, f"{pay}-{stream}", [event({}, pay)], ADMIN)
    newest = node.request("GET", f"/streams/{pay}-{stream}/head", headers={"Accept": "application/vnd.eventstore.event+json", **ADMIN})
    write(node, f"links{pay}", [event(f"{newest.json()['eventNumber']}@{pay}-{stream}", "$>")], ADMIN)


def count_as(node: Node, pay: str, source: str, who: Headers, kind: str = "continuous") -> None:
    handlers = ".when({$init: () => ({n: 0}), %s(s) { s.n++ }})" % pay
    assert make(node, pay, source.format(pay) + handlers, kind, who).status == 201


def open_to(node: Node, stream: str, role: str) -> None:
    set_metadata(node, stream, {"$acl": {"$r": role}}, ADMIN)


def configure(node: Node, name: str, who: Headers = ADMIN, **settings: Any) -> int:
    return call(node, "PUT", f"/projection/{name}/config", settings, who).status


def set_groups(node: Node, login: str, *groups: str) -> None:
    assert call(node, "PUT", user_path(login), {"fullName": "x", "groups": groups}).status == 200


def reads(node: Node, name: str, who: Headers) -> list[int]:
    results = f"/streams/{quote(f'$projections-{name}-result')}"
    wait_until(lambda: node.request("GET", results, headers={"Accept": JSON, **ADMIN}).status == 200, SECONDS, "it has results")
    return [node.request("GET", path, headers={"Accept": JSON, **who}).status for path in (f"/projection/{name}/state", results)]


def test_it_keeps_its_creators_roles_whatever_becomes_of_the_account(projecting: Node, pay: str) -> None:
    login, ann = make_user(projecting, "$ops", "staff")
    open_to(projecting, f"{pay}-1", "staff")
    count_as(projecting, pay, SOURCES[0], ann)
    assert status(projecting, pay)["rights"] == [login, "$ops", "staff"]
    assert "rights" not in projecting.request("GET", f"/projection/{pay}").json()
    set_groups(projecting, login)
    add(projecting, pay, 1)
    await_state(projecting, pay, {"n": 1})
    assert call(projecting, "DELETE", user_path(login)).status == 200
    command(projecting, pay, "disable")
    command(projecting, pay, "enable")
    add(projecting, pay, 1)
    await_state(projecting, pay, {"n": 2})
    assert status(projecting, pay)["rights"] == [login, "$ops", "staff"]


@pytest.mark.parametrize("source", SOURCES + ["fromStream('{0}-1')"])
def test_it_stops_before_an_event_that_it_has_lost_the_right_to(projecting: Node, pay: str, source: str) -> None:
    add(projecting, pay, 1)
    count_as(projecting, pay, source, make_user(projecting, "$ops")[1])
    await_state(projecting, pay, {"n": 1})
    open_to(projecting, f"{pay}-1", "staff")
    add(projecting, pay, 1)
    reason = await_fault(projecting, pay)
    assert f'lost the right to read the stream "{pay}-1"' in reason and "acceptLostRights" in reason
    assert state(projecting, pay) == {"n": 1}
    assert configure(projecting, pay, rights="$ops, staff") == 200
    await_state(projecting, pay, {"n": 2})
    command(projecting, pay, "disable")


def test_only_an_administrator_accepts_a_loss(projecting: Node, pay: str) -> None:
    _, ann = make_user(projecting, "$ops")
    add(projecting, pay, 1)
    count_as(projecting, pay, SOURCES[0], ann)
    open_to(projecting, f"{pay}-1", "staff")
    add(projecting, pay, 1)
    add(projecting, pay, 2)
    command(projecting, pay, "reset", ann)
    await_fault(projecting, pay)
    assert [configure(projecting, pay, who, acceptLostRights=True) for who in (ann, ADMIN)] == [401, 200]
    await_state(projecting, pay, {"n": 1})
    assert status(projecting, pay)["unreadable"] == 2


@pytest.mark.parametrize("source", SOURCES)
def test_what_it_never_could_read_is_counted_once_for_administrators(projecting: Node, pay: str, source: str) -> None:
    _, ann = make_user(projecting, "$ops")
    open_to(projecting, f"{pay}-1", "staff")
    for stream in (1, 2):
        add(projecting, pay, stream)
    count_as(projecting, pay, source, ann)
    await_state(projecting, pay, {"n": 1})
    command(projecting, pay, "disable")
    add(projecting, pay, 1)
    before = projecting.request("GET", f"/projection/{pay}", headers=ann).json()
    command(projecting, pay, "enable")
    wait_until(lambda: status(projecting, pay).get("unreadable") == 2, SECONDS, "both are counted")
    after = projecting.request("GET", f"/projection/{pay}", headers=ann).json()
    assert "unreadable" not in after and after["position"] == before["position"]
    assert state(projecting, pay) == {"n": 1}
    command(projecting, pay, "disable")


def test_a_one_time_projection_counts_its_last_events(projecting: Node, pay: str) -> None:
    open_to(projecting, f"{pay}-1", "staff")
    for stream in (2, 1):
        add(projecting, pay, stream)
    count_as(projecting, pay, SOURCES[0], make_user(projecting, "$ops")[1], "onetime")
    wait_until(lambda: status(projecting, pay)["status"].startswith("Completed"), SECONDS, "it is completed")
    assert (state(projecting, pay), status(projecting, pay)["unreadable"]) == ({"n": 1}, 1)


def test_it_is_not_told_the_names_of_closed_streams(projecting: Node, pay: str) -> None:
    open_to(projecting, f"{pay}-1", "staff")
    for stream in (1, 2):
        add(projecting, pay, stream)
    source = f"fromStream('$category-{pay}').when({{$init: () => [], $any: (s, e) => [...s, e.bodyRaw]}})"
    make(projecting, pay, source, headers=make_user(projecting, "$ops")[1])
    await_state(projecting, pay, [f"{pay}-2"])


def test_a_former_administrator_gets_nothing_from_her_projections(projecting: Node, pay: str) -> None:
    login, ann = make_user(projecting, "$admins")
    open_to(projecting, f"{pay}-1", "staff")
    add(projecting, pay, 1)
    source = f"fromCategory('{pay}'){COUNT}.outputState()"
    make(projecting, pay, source, headers=ann)
    make(projecting, f"query{pay}", source, "transient", ann)
    await_state(projecting, f"query{pay}", {"n": 1})
    set_groups(projecting, login, "$ops")
    for name in (pay, f"query{pay}"):
        assert [command(projecting, name, word, ann).status for word in ("disable", "enable", "disable")] == [200] * 3
        assert projecting.request("PUT", f"/projection/{name}/query", source + ";", {"Content-Type": "text/plain", **ann}).status == 401
    assert [configure(projecting, pay, ann, **each) for each in ({"rights": "$ops"}, {"emitEnabled": True})] == [401, 401]
    command(projecting, pay, "enable", ann)
    assert reads(projecting, pay, ann) == [401, 401]
    assert projecting.request("GET", f"/projection/query{pay}/state", headers=ann).status == 401


def test_results_are_for_holders_of_all_roles_that_it_has_had(projecting: Node, pay: str) -> None:
    login, ann = make_user(projecting, "$ops")
    open_to(projecting, f"{pay}-1", "staff")
    add(projecting, pay, 2)
    make(projecting, pay, f"fromCategory('{pay}'){LAST}.outputState()", headers=ann)
    assert [reads(projecting, pay, who) for who in (ann, make_user(projecting, "$ops")[1])] == [[200, 200], [401, 401]]
    for rights in ("staff", f"{login},$ops"):
        assert configure(projecting, pay, rights=rights) == 200
        assert reads(projecting, pay, ann) == [401, 401]


@pytest.mark.parametrize("settings", [{"rights": ""}, {"rights": "$admin"}, {"rights": 7}, {"acceptLostRights": False}])
def test_rights_that_are_no_roles_are_refused(projecting: Node, pay: str, settings: dict[str, Any]) -> None:
    make(projecting, pay, "fromStream('none')", enabled="no")
    assert configure(projecting, pay, **settings) == 400
    assert status(projecting, pay)["rights"] == ["$admins"]


@pytest.mark.parametrize("missing", [(), ("maker",)], ids=["0.5", "0.2"])
def test_an_older_one_gets_its_owners_roles_before_the_account_changes(projecting: Node, pay: str, missing: tuple[str, ...]) -> None:
    login, ann = make_user(projecting, "$ops", "staff")
    open_to(projecting, f"{pay}-1", "staff")
    count_as(projecting, pay, SOURCES[0], ann)

    def stored() -> dict[str, Any]:
        return projecting.request("GET", f"/streams/%24projection-{pay}/head", headers={"Accept": JSON, **ADMIN}).json()

    older = {name: value for name, value in stored().items() if name not in ("rights", "rightsSince", *missing)}
    write(projecting, f"$projection-{pay}", [event(older, "$ProjectionUpdated")], ADMIN)
    add(projecting, pay, 1)
    await_state(projecting, pay, {"n": 1})
    assert stored() == older
    set_groups(projecting, login)
    assert stored()["rights"] == [login, "$ops", "staff"]
    add(projecting, pay, 1)
    await_state(projecting, pay, {"n": 2})


def as_of_0_5(node: Node, name: str) -> None:
    """Store the newest version, and its copy, again without what 0.5 did not have."""
    for stream, missing in ((f"$projection-{name}", ("rights", "rightsSince")), (f"$projections-{name}", ("rights", "run"))):
        stored = node.request("GET", f"/streams/{quote(stream)}/head", headers={"Accept": JSON, **ADMIN}).json()
        write(node, stream, [event({key: value for key, value in stored.items() if key not in missing}, "$ProjectionUpdated")], ADMIN)


def test_results_of_0_5_are_for_an_owner_who_has_kept_her_roles(projecting: Node, pay: str) -> None:
    login, ann = make_user(projecting, "$ops", "sales")
    open_to(projecting, f"{pay}-1", "staff")
    make(projecting, pay, f"fromCategory('{pay}'){LAST}.outputState()", headers=ann)
    as_of_0_5(projecting, pay)
    add(projecting, pay, 2)
    assert reads(projecting, pay, ann) == [200, 200]
    assert reads(projecting, pay, make_user(projecting, "$ops", "sales")[1]) == [401, 401]
    command(projecting, pay, "reset", ann)
    assert reads(projecting, pay, ann) == [200, 200]
    set_groups(projecting, login, "$ops")
    assert reads(projecting, pay, ann) == [401, 401]


def test_she_keeps_them_when_only_the_copy_of_a_version_is_left(projecting: Node, pay: str) -> None:
    login, ann = make_user(projecting, "$ops", "sales")
    open_to(projecting, f"{pay}-1", "staff")
    make(projecting, pay, f"fromCategory('{pay}'){LAST}.outputState()", headers=ann)
    as_of_0_5(projecting, pay)
    add(projecting, pay, 2)
    assert reads(projecting, pay, ann) == [200, 200]
    command(projecting, pay, "disable", ann)
    assert call(projecting, "DELETE", f"/projection/{pay}", who=ann).status == 200
    wait_until(lambda: call(projecting, "GET", f"/streams/%24projection-{pay}").status == 404, SECONDS, "it is removed")
    make(projecting, pay, f"fromCategory('{pay}'){LAST}.outputState()", headers=ann)
    assert rillctl(projecting.data / "run/rill.json", "scavenge")[0] == 0
    assert reads(projecting, pay, ann) == [200, 200]
    set_groups(projecting, login, "$ops")
    assert reads(projecting, pay, ann) == [401, 401]


def test_a_copy_of_0_5_gets_the_run_that_has_followed_links(projecting: Node, pay: str) -> None:
    make(projecting, pay, f"fromStream('links{pay}'){COUNT}.outputState()")
    as_of_0_5(projecting, pay)
    add(projecting, pay, 1)
    await_state(projecting, pay, {"n": 1})
    assert data_of(projecting, f"$projections-{pay}")[-1]["run"] == data_of(projecting, f"$projection-{pay}")[-1]["run"]


@pytest.mark.parametrize("source, advice", [
    ("fromStream('{0}-1').when({{$any() {{}} }})", "rights=ROLES"),
    ("fromStream('{0}-2').when({{$any() {{ emit('$closed', 't', {{}}) }} }})", "rights=ROLES"),
    ("fromStream('{0}-2').when({{$any() {{ throw 1 }} }})", "correct that file")])
def test_the_advice_fits_the_fault(projecting: Node, pay: str, source: str, advice: str) -> None:
    def advised() -> list[str]:
        return [each["advice"] for each in call(projecting, "GET", "/problems").json()["problems"] if each.get("name") == pay]

    open_to(projecting, f"{pay}-1", "staff")
    add(projecting, pay, 2)
    make(projecting, pay, source.format(pay), headers=make_user(projecting, "$ops")[1], emit="yes")
    wait_until(advised, SECONDS, "it is a problem")
    assert advice in advised()[0]


def test_only_the_projector_asks_for_verdicts(projecting: Node) -> None:
    assert call(projecting, "POST", "/projection-runtime/screen", {"streams": []}).status == 401
