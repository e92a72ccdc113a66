"""rillctl migrate, from each version of Event Store that answers differently."""

import json

import pytest

from event_store import VERSIONS, EventStore
from events import ADMIN, basic, started
from migration import event, migrate
from node import Node, rillctl, wait_until
from projections import command, status

BIGS = """fromCategory('invoice').when({
  placed: (s, e) => { if (e.data.total > 900) emit('bigs', 'big', e.data); }
})"""


def fill(old):
    """With what the recorded store has too little of."""
    cause = event("invoice-1", 0, "placed", {"total": 999})
    mark = {"$v": "6:-1:0:3", "$s": {"$ce-invoice": 0},
            "$causedBy": cause["eventId"]}
    for each in (
            event("$$narrow", 0, "$metadata", {"$maxCount": 1}),
            event("narrow", 0, "blob", b"\xff\0hidden"),
            event("narrow", 1, "note", b"hidden text"),
            event("narrow", 2, "blob", b"\xfe\0shown"),
            event("$ce-order", 0, "$>", b"1@order-1"),
            event("$$$ce-order", 0, "$metadata",
                  {"$acl": {"$r": "$all", "$mr": "$all"}}),
            event("$$$ce-shut", 0, "$metadata", {"$acl": {"$r": ["clerks"]}}),
            cause,
            event("bigs", 0, "big", {"total": 999}, metaData=json.dumps(mark)),
            event("$projections-bigs", 0, "$ProjectionUpdated", {
                "handlerType": "JS", "query": BIGS, "mode": "Continuous",
                "enabled": True, "emitEnabled": True,
                "checkpointHandledThreshold": 4000,
                "runAs": {"name": "admin", "roles": ["$admins", "admin"]}}),
            event("$projections-$by_category", 0, "$ProjectionUpdated", {
                "handlerType": "native:X", "query": "", "mode": "Continuous"})):
        old.append(**each)
    old.groups += [("order-2", "new")]


@pytest.fixture(params=VERSIONS)
def old(request):
    with EventStore(version=request.param) as store:
        store.version = request.param
        fill(store)
        yield store


@pytest.fixture
def node(tmp_path):
    with started(Node(tmp_path / "new", password_cost=1, scavenge_hours=0,
                      projector=True)) as node:
        yield node


def exported(node, stream):
    found, lines = rillctl(
        node.data / "run/rill.json", "export", "--stream", stream)
    assert found == 0, lines
    return [json.loads(line) for line in lines.splitlines()]


def status_of(node, where, headers=ADMIN):
    return node.request("GET", where, headers=headers).status


def test_all_comes_over_as_it_was_there(node, old):
    said = migrate(node, old, "--groups", "--verify")
    assert ", 0 differ" in said
    assert ("source server requires an account" in said) == \
        (not old.does["anonymous"])
    assert rillctl(node.data / "run/rill.json", "verify")[0] == 0

    assert [e.get("dataText") for e in exported(node, "links")] == \
        ["0@order-1", "7@nowhere"]
    narrow = [e for e in exported(node, "narrow") if e["stream"] == "narrow"]
    assert [e.get("dataText", e.get("dataBase64")) for e in narrow] == \
        [None, "hidden text", "/gBzaG93bg=="]
    assert "1 events were copied without their data" in said

    assert status_of(node, "/streams/gone-for-good") == 410
    assert status_of(node, "/streams/gone-softly") == 404
    assert node.append("gone-softly", {"n": "new"}).status == 201
    assert status_of(node, "/streams/gone-softly") == 200

    assert status_of(node, "/streams/%24ce-order", {}) == 200
    assert status_of(node, "/streams/%24ce-shut", {}) == 401
    assert 'group "new" of "order-2" resumes at event 0' in said

    assert 'copied, but disabled: "bigs"\n' in said
    assert status(node, "bigs")["status"] == "Stopped"


def test_nothing_is_emitted_twice(node, old):
    migrate(node, old)
    wait_until(lambda: command(node, "bigs", "enable").status == 200, 30,
               "rill-projector has begun")
    node.append("invoice-2", {"total": 1000}, event_type="placed")
    wait_until(lambda: totals(node)[-1] == 1000, 30, "the projection emits")
    assert totals(node) == [999, 1000]


def totals(node):
    return [e["data"]["total"] for e in exported(node, "bigs")
            if e["stream"] == "bigs"]


@pytest.mark.parametrize("settings", [
    {"$d": "$admins"}, {"$r": "$all", "$w": ["$all"], "$d": "$admins"}])
@pytest.mark.parametrize("old", ["5.0"], indirect=True)
def test_who_has_no_account_stays_outside(node, old, settings):
    """Also if $settings comes over, from the first event on; $all are there
    those who have one."""
    old.append(**event("$settings", 1, "settings", {
        "$userStreamAcl": settings}))
    for _ in range(2):
        assert "requires an account" not in migrate(node, old, "--closed")
    assert status_of(node, "/streams/order-1", {}) == 401
    assert status_of(node, "/streams/order-1", basic("bob", "pass phrase")) \
        == 200
    rights = node.request("GET", "/streams/order-1/access",
                          headers=ADMIN).json()["rights"]
    assert {r["right"]: r["roles"] for r in rights} == {
        "$r": "$accounts", "$w": ["$accounts"] if "$w" in settings else
        "$accounts", "$d": "$admins",
        "$mr": "$accounts", "$mw": "$accounts"}


@pytest.mark.parametrize("old", ["5.0"], indirect=True)
def test_settings_that_close_more_than_that_come_over(node, old):
    """Though --closed has written its own first."""
    old.scavenge(lambda e: e["streamId"] == "$settings")
    old.append(**event("$settings", 0, "settings", {"$userStreamAcl": dict.fromkeys(
        ("$r", "$w", "$d", "$mr", "$mw"), "$admins")}))
    migrate(node, old, "--closed")
    assert status_of(node, "/streams/order-1", basic("bob", "pass phrase")) == 401


@pytest.mark.parametrize("old,strangers", [("4.1.1", 200), ("5.0", 401)],
                         indirect=["old"])
def test_a_list_that_names_everybody_means_who_was_let_in(
        node, old, strangers):
    old.append(**event("$$order-1", 0, "$metadata", {
        "ratio": 0.1, "$acl": {"$r": ["$all"]}}))
    migrate(node, old, "--closed")
    assert status_of(node, "/streams/order-1", {}) == strangers
    assert status_of(node, "/streams/order-1", basic("bob", "pass phrase")) \
        == 200
    assert ", 0 differ" in migrate(node, old, "--verify")


@pytest.mark.parametrize("old", ["4.1.1"], indirect=True)
def test_a_projection_that_was_changed_here_stays_so(node, old):
    migrate(node, old)
    changed = BIGS.replace("900", "9000")
    (definition,) = [e["data"] for e in exported(node, "$projection-bigs")
                     if "data" in e]
    assert definition["definition"] is None and not definition["enabled"]
    there = json.loads(old.of_stream("$projections-bigs")[0]["data"])

    old.append(**event("$projections-bigs", 1, "$ProjectionUpdated",
                       {**there, "query": changed}))
    migrate(node, old)
    assert newest(node)["query"] == changed

    assert node.request("DELETE", "/projection/bigs", headers=ADMIN).status \
        == 200
    old.append(**event("$projections-bigs", 2, "$ProjectionUpdated", there))
    assert "bigs" not in migrate(node, old)
    assert status_of(node, "/projection/bigs") == 404


def newest(node):
    return exported(node, "$projection-bigs")[-1]["data"]
