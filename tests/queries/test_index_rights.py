"""An index reads with rights of its own."""

import json
from collections.abc import Callable

import pytest

import groups
from audit_log import await_record
from events import ADMIN, JSON, event, get, set_metadata, write
from node import Node, rillctl, wait_until
from user_indexes import SECONDS, Index, computed, field
from users import make_user

FORMS = pytest.mark.parametrize("form", [str, computed])


def source_of(index: Index) -> str:
    return f"rec => rec.position.stream.startsWith('{index.name}')"


def add(index: Index, stream: str, readers: str = "", n: int = 1) -> None:
    """The ACL comes first, so the stream has never been open."""
    if readers:
        close(index, stream, readers)
    write(index.node, f"{index.name}-{stream}", [event({"n": n})], ADMIN)


def close(index: Index, stream: str, readers: str) -> None:
    set_metadata(index.node, f"{index.name}-{stream}", {"$acl": {"$r": readers}}, ADMIN)


def streams(index: Index) -> list[str]:
    return [entry["streamId"].rpartition("-")[2] for entry in index.read()]


def seen_by(index: Index, who: dict) -> dict:
    listed = get(index.node, "/indexes/user", JSON, who).json()["indexes"]
    return next(each for each in listed if each["name"] == index.name)


def stalled(index: Index) -> bool:
    problems = get(index.node, "/problems", JSON, ADMIN).json()["problems"]
    return any((each["kind"], each.get("name")) == ("index_stalled", index.name) for each in problems)


@FORMS
def test_it_has_its_creators_rights_and_counts_what_they_never_covered(index: Index, form: Callable) -> None:
    login, operator = make_user(index.node, "$ops", "sales")
    add(index, "sales", "sales")
    add(index, "pay", "hr")
    before = index.create(form(source_of(index)), who=operator).filled().status()
    assert before["rights"] == [login, "$ops", "sales"] and before["unreadable"] > 0
    add(index, "pay")
    add(index, "open")
    assert index.filled().status()["unreadable"] == before["unreadable"] + 1
    assert streams(index) == ["sales", "open"]


def test_reads_of_a_compiled_one_are_complete_and_screened_at_once(index: Index) -> None:
    index.create(source_of(index), who=make_user(index.node, "$ops")[1])
    for n in range(1, 4):
        add(index, "pay", "hr")
        add(index, "open")
        assert streams(index) == ["open"] * n
    index.filled()
    assert rillctl(index.node.data / "run/rill.json", "verify")[0] == 0


def test_it_does_not_see_what_was_deleted_before(index: Index) -> None:
    add(index, "open")
    add(index, "open", n=2)
    set_metadata(index.node, f"{index.name}-open", {"$tb": 1})
    index.create(source_of(index) + " && rec.value.n == 1 && rec.value.no.member", who=make_user(index.node, "$ops")[1])
    assert "failures" not in index.filled().status()


@FORMS
@pytest.mark.parametrize("remedy", ["open", "accept"])
def test_it_stops_when_it_loses_a_right(index: Index, form: Callable, remedy: str) -> None:
    add(index, "sales", "sales")
    index.do("POST", "", {"filter": form(source_of(index)), "rights": ["sales"]})
    index.filled()
    close(index, "sales", "hr")
    add(index, "sales")
    add(index, "open")
    wait_until(lambda: index.status()["lostRight"] and stalled(index), SECONDS, "it has stopped")
    assert get(index.node, index.path(), headers=ADMIN).status == 404
    if remedy == "open":
        close(index, "sales", "sales")
    else:
        index.do("POST", "/rights", {"rights": ["sales"]})
    assert streams(index.filled()) == (["sales", "sales", "open"] if remedy == "open" else ["open"])
    wait_until(lambda: not stalled(index), SECONDS, "the problem has ended")


@pytest.mark.parametrize("before, has_lost", [(["hr", "hr", "board"], False), (["hr", "sales", "sales", "hr"], True)])
def test_a_scavenge_changes_no_right(index: Index, before: list[str], has_lost: bool) -> None:
    index.do("POST", "", {"filter": source_of(index), "rights": ["sales"]})
    for readers in before:
        add(index, "pay", readers)
    set_metadata(index.node, f"{index.name}-pay", {"$acl": {"$r": "hr"}, "$maxCount": 1}, ADMIN)
    assert rillctl(index.node.data / "run/rill.json", "scavenge")[0] == 0
    add(index, "pay")
    add(index, "open")
    if has_lost:
        wait_until(lambda: index.status()["lostRight"], SECONDS, "it has stopped")
    else:
        assert streams(index.filled()) == ["open"]
    index.do("DELETE")


def test_one_that_has_stopped_holds_up_no_index_that_rejects_the_stream(index: Index) -> None:
    _, operator = make_user(index.node, "$ops")
    other = Index(index.node)
    add(index, "news")
    for each in index, other:
        each.create(source_of(each), who=operator).filled()
    close(index, "news", "hr")
    add(index, "news")
    add(other, "open")
    assert streams(other.filled()) == ["open"] and index.status()["lostRight"]
    other.do("DELETE")


def test_only_an_administrator_sets_them(node: Node, index: Index, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_PASSWORD", "changeit")
    _, operator = make_user(node, "$ops")
    add(index, "pay", "hr")
    assert index.ask("POST", "", {"filter": source_of(index), "rights": ["hr"]}, operator).status == 401
    assert streams(index.create(source_of(index), who=operator)) == []
    assert index.ask("POST", "/rights", {"rights": ["hr"]}, operator).status == 401
    for rights in None, [], [1], ["$nobody"], {}, ["a,b"], ["$token:corp:ann", "$token:corp:bob"]:
        assert index.ask("POST", "/rights", {"rights": rights}).status == 400
    assert rillctl(node.data / "run/rill.json", "indexes", "rights", index.name, "hr,sales", "--user", "admin")[0] == 0
    assert index.status()["rights"] == ["hr", "sales"] and streams(index) == ["pay"]
    assert await_record(node, action="IndexRightsChanged", index=index.name)["rights"] == ["hr", "sales"]


@pytest.mark.parametrize("rights", [["$admins"], ["$token:corp:ann", "hr"]])
def test_the_rights_that_are_set_are_recorded(node: Node, index: Index, rights: list[str]) -> None:
    index.create(source_of(index)).do("POST", "/rights", {"rights": rights})
    assert await_record(node, action="IndexRightsChanged", index=index.name)["rights"] == rights


def test_having_created_it_gives_no_right_to_what_it_computes(node: Node, index: Index) -> None:
    _, operator = make_user(node, "$ops")
    add(index, "pay", "hr")
    add(index, "open")
    index.create(source_of(index), field("n"), who=operator).filled()
    settings = {"filter": {"streamRegex": f"^\\$idx-user-{index.name}"}, "startFrom": 0}

    def make_group(name: str) -> int:
        return node.request("PUT", groups.group("$all", name=f"{index.name}-{name}") + "?rules=kurrentdb",
                            json.dumps(settings), {"Content-Type": JSON, **operator}).status

    assert seen_by(index, operator)["failures"]["wrongType"] == 1 and make_group("before") == 201
    index.do("POST", "/rights", {"rights": ["hr"]})
    assert index.filled().status()["failures"]["wrongType"] == 2
    assert "failures" not in seen_by(index, operator) and make_group("after") == 401
    node.request("DELETE", groups.group("$all", name=f"{index.name}-before"), headers=ADMIN)
