"""What KurrentDB's stream policies restrict is closed to all but administrators."""

import json
from collections.abc import Iterator

import pytest

from events import ADMIN, basic, event, get, path, post, set_metadata, started, write
from node import Node, wait_until
from stream_policies import OFF, ON, PAYROLL, Definition, mode, policy

EVE, OTTO = basic("eve", "secret"), basic("otto", "secret")


@pytest.fixture(scope="module")
def own_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with started(Node(tmp_path_factory.mktemp("policies") / "node", password_cost=1)) as node:
        for login, groups in ("eve", []), ("otto", ["$ops"]):
            account = {"loginName": login, "fullName": login, "groups": groups, "password": "secret"}
            assert node.request("POST", "/users/", json.dumps(account),
                                {**ADMIN, "Content-Type": "application/json"}).status == 201
        for stream in "payroll-1", "payroll-public-1", "news-1", "order-1":
            write(node, stream, [event({}, "listed")])
        set_metadata(node, "payroll-1", {"$acl": {"$r": "$all"}})
        yield node


@pytest.fixture
def node(own_node: Node) -> Node:
    for stream, _, _ in ON, PAYROLL:
        own_node.request("DELETE", path(stream), headers=ADMIN)
    return own_node


def define(node: Node, *definitions: Definition) -> None:
    for stream, kind, data in definitions:
        write(node, stream, [event(data, kind)], ADMIN)


def may_read(node: Node, stream: str, who: dict | None = EVE) -> bool:
    return {200: True, 401: False}[get(node, path(stream, 0), headers=who).status]


@pytest.mark.parametrize("definitions, readable", [
    pytest.param([ON, PAYROLL], ["order-1"], id="on by an event"),
    pytest.param([PAYROLL], ["order-1"], id="perhaps on by a setting"),
    pytest.param([ON, PAYROLL, OFF], ["order-1", "payroll-1"], id="off again"),
    pytest.param([ON, PAYROLL, policy({})], ["order-1", "payroll-1"], id="replaced"),
    pytest.param([ON, PAYROLL, mode("ACL"), policy({"a": "missing"})], ["order-1"], id="invalid changes"),
    pytest.param([ON], [], id="no policy"),
    pytest.param([mode("unknown"), PAYROLL], [], id="no valid mode"),
    pytest.param([("$policies", "insured", {})], ["order-1", "payroll-1"], id="an application's stream"),
])
def test_the_newest_valid_events_decide(node: Node, definitions: list, readable: list) -> None:
    define(node, *definitions)
    assert [stream for stream in ("order-1", "payroll-1") if may_read(node, stream)] == readable
    assert may_read(node, "payroll-1", ADMIN)


def test_each_right_is_closed_by_itself(node: Node) -> None:
    define(node, ON, PAYROLL)
    assert post(node, path("order-2"), [event()], EVE).status == 201
    assert post(node, path("news-1"), [event()], EVE).status == 401
    rights = get(node, path("news-1", "access"), "application/json", EVE).json()["rights"]
    assert {r["right"]: r["from"] for r in rights if not r["isYours"]} == dict.fromkeys(
        ["$w", "$d", "$mw"], "$policies")


def test_an_index_shows_only_what_the_first_matching_rule_leaves_open(node: Node) -> None:
    define(node, ON, PAYROLL)
    entries = get(node, path("$et-listed"), headers=EVE).json()["entries"]
    assert {e["title"] for e in entries} == {"0@payroll-public-1", "0@news-1", "0@order-1"}


def test_a_tag_is_closed_with_any_stream_that_fills_it(node: Node) -> None:
    write(node, "$settings", [event({"$tagRules": [
        {"tag": key, "category": key, "from": "/id"} for key in ("payroll", "order")]})], ADMIN)
    define(node, ON, policy({"payroll-secret": "hr", "$tag-": "readable"}))
    assert get(node, path("$tag-payroll:1"), headers=EVE).status == 401
    assert get(node, path("$tag-order:1"), headers=EVE).status != 401


def test_all_means_neither_anonymous_clients_nor_operators(node: Node) -> None:
    for _ in range(3):  # so that the response is cached
        assert may_read(node, "order-1", None)
    define(node, ON, PAYROLL)
    assert not may_read(node, "order-1", None) and not may_read(node, "order-1", OTTO)
    assert "private" in get(node, path("order-1", 0), headers=EVE).headers["cache-control"]


def test_a_policy_opens_nothing_that_an_acl_closes(node: Node) -> None:
    define(node, ON, policy({"$user": "open"}))
    assert not may_read(node, "$user-admin")


def test_the_log_says_how_to_open_the_streams(node: Node) -> None:
    define(node, ON, PAYROLL)
    assert not may_read(node, "payroll-1")
    wait_until(lambda: "$authorization-policy-changed" in node.output, 10, "it is logged")
