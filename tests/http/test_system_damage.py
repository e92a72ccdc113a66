"""A damaged event that the server acts on opens nothing, and an administrator can replace it."""

import contextlib
import pathlib
import shutil
import subprocess
from collections.abc import Iterator
from typing import NamedTuple

import pytest

import groups
import projections
import users
from connectors import Connector, ask
from events import ADMIN, basic, event, get, path, post, set_metadata, started, write
from node import BUILD, Node, noise, rillctl, wait_until
from stream_policies import ON, PAYROLL
from user_indexes import Index

ANN, BOB = basic("ann", "pass"), basic("bob", "pass")
SETTINGS = {"$categoryAcl": {"secret": {"$r": "hr", "$w": "hr"}},
            "$categoryRetention": {"sensor": {"$maxCount": 1}}}
SINK = {"instanceTypeName": "http-sink", "url": "http://127.0.0.1:9/"}
COUNTING = "fromCategory('order').when({$init: () => ({n: 0}), $any: s => { s.n++; }})"
SECONDS = 60


class Template(NamedTuple):
    store: pathlib.Path
    segments: dict[str, str]  # a file's name, by what it holds


def define(node: Node, definition: tuple[str, str, dict]) -> None:
    stream, kind, data = definition
    write(node, stream, [event(data, kind)], ADMIN)


def run(node: Node, *words: str, text: str = "") -> subprocess.CompletedProcess:
    return subprocess.run([BUILD / "store/rillctl", "--config", node.data / "run/rill.json", *words],
                          input=text, capture_output=True, text=True, timeout=SECONDS, check=False)


def read(node: Node, stream: str, who: dict) -> int:
    return get(node, path(stream), headers=who).status


@pytest.fixture(scope="module")
def template(tmp_path_factory: pytest.TempPathFactory) -> Template:
    made = Template(tmp_path_factory.mktemp("template") / "node/store", {})

    def close_segment(holds: str) -> None:
        assert run(node, "scavenge").returncode == 0
        made.segments[holds], = {f.name for f in made.store.glob("segment-*.db")} - set(made.segments.values())

    with started(Node(made.store.parent, scavenge_hours=0, projector=True)) as node:
        users.create(node, "bob", groups=["hr"])
        close_segment("accounts")
        write(node, "$settings", [event(SETTINGS)], ADMIN)
        close_segment("settings")
        Index(node, "old").create("r => true")
        Connector(node, "old").create(SINK)
        assert projections.make(node, "old", COUNTING, enabled="no").status == 201
        set_metadata(node, "closed-1", {"$acl": {"$r": "hr"}}, ADMIN)
        assert node.request("PUT", "/projection/$by_category/query", "last\n-",
                            {"Content-Type": "application/javascript", **ADMIN}).status == 200
        close_segment("definitions")
        users.create(node, "ann")
        Connector(node, "sound").create(SINK)
        assert projections.make(node, "sound", COUNTING, enabled="no").status == 201
        for stream in ("order-1", "secret-1", "closed-1", "sensor-1", "sensor-1"):
            write(node, stream, [event()], ADMIN)
    return made


def destroy(segment: pathlib.Path) -> None:
    with open(segment, "r+b") as file:
        file.seek(2 * 4096 + 45)  # in the first block
        file.write(b"damage")


@contextlib.contextmanager
def damaged(template: Template, folder: pathlib.Path, holds: str, **settings: object) -> Iterator[Node]:
    shutil.copytree(template.store, folder / "node/store", ignore=shutil.ignore_patterns("__db.0*", "*.sock*"))
    destroy(folder / "node/store" / template.segments[holds])
    node = Node(folder / "node", scavenge_hours=0, **settings)
    try:
        node.start()
        yield node
    finally:
        node.stop()


@pytest.mark.parametrize("sign_in", ["optional", "required"])
def test_settings_open_nothing_until_they_are_written_again(
        template: Template, tmp_path: pathlib.Path, sign_in: str) -> None:
    with damaged(template, tmp_path, "settings", sign_in=sign_in) as node:
        assert [read(node, stream, ANN) for stream in ("secret-1", "$ce-secret", "sensor-1")] == [500] * 3
        assert [post(node, path(s), [event()], ANN).status for s in ("secret-1", "$settings")] == [500] * 2
        assert "`rillctl append '$settings' FILE" in node.output
        write(node, "order-1", [event()], ADMIN)

        write(node, "$settings", [event(SETTINGS)], ADMIN)
        assert [read(node, "secret-1", who) for who in (ANN, BOB)] == [401, 200]
        assert len(get(node, path("sensor-1"), headers=ANN).json()["entries"]) == 1
        wait_until(lambda: read(node, "$ce-order", ANN) == 200, SECONDS, "the indexes have caught up")
        assert len(get(node, path("$ce-order"), headers=ANN).json()["entries"]) == 2


def test_accounts_are_replaced_from_the_node(template: Template, tmp_path: pathlib.Path) -> None:
    with damaged(template, tmp_path, "accounts", sign_in="required") as node:
        assert [read(node, "order-1", who) for who in (ADMIN, BOB, ANN)] == [500, 500, 200]
        assert "`rillctl user passwd admin`" in node.output
        refused = run(node, "user", "passwd", "bob", text="other\n")
        assert refused.returncode != 0 and "`rillctl user add LOGIN" in refused.stderr

        assert run(node, "user", "passwd", "admin", text="new phrase\n").returncode == 0
        assert run(node, "user", "add", "bob", "--group", "hr", text="other\n").returncode == 0
        assert [read(node, "secret-1", who) for who in (ADMIN, basic("bob", "other"))] == [401, 200]
        listed = users.call(node, "GET", "/users/", who=basic("admin", "new phrase")).json()["data"]
        assert {a["loginName"]: a.get("groups") for a in listed} == {
            "admin": ["$admins"], "ann": None, "bob": ["hr"]}
        assert run(node, "user", "delete", "bob").returncode == 0


def test_definitions_cost_only_what_they_define(template: Template, tmp_path: pathlib.Path) -> None:
    with damaged(template, tmp_path, "definitions", projector=True) as node:
        assert [read(node, "closed-1", who) for who in (ANN, BOB)] == [401, 200]
        set_metadata(node, "closed-1", {"$acl": {"$r": "$all"}}, ADMIN)
        write(node, "order-1", [event()], ANN)
        assert [c["connectorId"] for c in ask(node, "GET", "/connectors").json()["items"]] == ["sound"]
        listed = get(node, "/projections/any", headers=ADMIN).json()["projections"]
        assert {p["name"]: p["status"] for p in listed}["$by_category"] == "Faulted"
        assert [p["name"] for p in listed if p["name"][0] != "$"] == ["sound"]
        assert get(node, "/metrics", headers=ADMIN).status == 200
        assert Index(node, "new").ask("POST", "", {"filter": "r => true"}).status == 500
        assert "an event of \"$all-indexes\" is damaged" in node.output

        for stream in ("$all-indexes", "$projection-old", "$connectors-definition/old", "$projections-$by_category"):
            assert node.request("DELETE", path(stream), headers=ADMIN).status == 204
        Connector(node, "old").create(SINK)
        Index(node, "old").create("r => true")
        assert projections.make(node, "old", COUNTING, enabled="no").status == 201
        wait_until(lambda: read(node, "$ce-order", ANN) == 200, SECONDS, "the indexes have caught up")


@contextlib.contextmanager
def damaging(node: Node) -> Iterator[None]:
    """Damage what is written meanwhile, and restart the node."""
    def segments() -> set[pathlib.Path]:
        assert rillctl(node.data / "run/rill.json", "scavenge")[0] == 0
        return set((node.data / "store").glob("segment-*.db"))

    segments()
    yield
    segment = max(segments())
    node.stop()
    destroy(segment)
    node.start()


def test_an_older_policy_does_not_stand_in_for_a_damaged_one(tmp_path: pathlib.Path) -> None:
    with started(Node(tmp_path / "node", scavenge_hours=0)) as node:
        users.create(node, "ann")
        write(node, "payroll-1", [event()])
        define(node, ON)
        with damaging(node):
            define(node, ON)
            define(node, PAYROLL)
        assert [read(node, "payroll-1", who) for who in (ANN, ADMIN)] == [500, 200]
        define(node, ON)
        assert read(node, "payroll-1", ANN) == 500
        define(node, PAYROLL)
        assert read(node, "payroll-1", ANN) == 401


def test_a_group_with_damaged_parked_messages_can_be_listed_and_replaced(tmp_path: pathlib.Path) -> None:
    with started(Node(tmp_path / "node", scavenge_hours=0)) as node:
        write(node, "order-1", [event(), event()])
        groups.make(node, "order-1", startFrom=0)
        with damaging(node):
            groups.answer_for(node, "order-1", groups.take(node, "order-1"), "nack", action="Park")
            set_metadata(node, "$persistentsubscription-order-1::billing-parked", {"$maxCount": 9}, ADMIN)
        assert [g["groupName"] for g in get(node, "/subscriptions", headers=ADMIN).json()] == ["billing"]
        assert node.request("DELETE", groups.group("order-1"), headers=ADMIN).status == 200
        groups.make(node, "order-1", startFrom=0)
        groups.answer_for(node, "order-1", groups.take(node, "order-1"), "nack", action="Park")
        assert groups.info(node, "order-1", ADMIN)["parkedMessageCount"] == 2


def test_a_projection_with_damaged_progress_can_be_reset(
        tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "20000")  # so that a scavenge joins no segments
    with started(Node(tmp_path / "node", scavenge_hours=0, projector=True)) as node:
        write(node, "order-1", [event(), event()])
        assert projections.make(node, "count", COUNTING, enabled="yes").status == 201
        projections.await_state(node, "count", {"n": 2})
        write(node, "filler", [event({"text": noise(60000)})])
        with damaging(node):
            write(node, "order-2", [event()])
            projections.await_state(node, "count", {"n": 3})
        listed = get(node, "/projections/any", headers=ADMIN).json()["projections"]
        assert [p["name"] for p in listed if p["status"] == "Faulted"] == ["count"]
        assert projections.command(node, "count", "reset").status == 200
        wait_until(lambda: projections.status(node, "count")["status"] == "Running", SECONDS, "it runs")
