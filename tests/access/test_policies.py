"""Stream policies: when they apply, and that they hold wherever ACLs do."""

import json
from collections.abc import Callable, Iterator

import pytest

import groups
import projections
from events import ADMIN, basic, event, get, path, post, set_metadata, started, write
from node import Node, wait_until
from stream_policies import OFF, ON, PAYROLL, Definition, mode, policy
from user_indexes import Index
from users import call, make_user

EVE, OTTO, HANNA = (basic(login, "secret") for login in ("eve", "otto", "hanna"))


@pytest.fixture(scope="module")
def own_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with started(Node(tmp_path_factory.mktemp("policies") / "node", projector=True)) as node:
        for login, roles in ("eve", []), ("otto", ["$ops"]), ("hanna", ["hr"]):
            account = {"loginName": login, "fullName": login, "groups": roles, "password": "secret"}
            assert node.request("POST", "/users/", json.dumps(account),
                                {**ADMIN, "Content-Type": "application/json"}).status == 201
        for stream in "payroll-1", "payroll-public-1", "news-1", "order-1":
            write(node, stream, [event({}, "listed")])
        set_metadata(node, "payroll-1", {"$acl": {"$r": "$all"}})
        set_metadata(node, "news-1", {"$acl": {"$r": "otto"}})
        define(node, PAYROLL)  # so that no default policy is ever written
        yield node


@pytest.fixture
def node(own_node: Node) -> Node:
    for stream, _, _ in ON, PAYROLL:
        own_node.request("DELETE", path(stream), headers=ADMIN)
    return own_node


def define(node: Node, *definitions: Definition) -> None:
    for stream, kind, data in definitions:
        assert post(node, path(stream) + "?rules=kurrentdb", [event(data, kind)], ADMIN).status == 201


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
    assert get(node, path("$tag-payroll:1"), headers=HANNA).status != 401
    define(node, policy({"payroll-secret": "hr", "$tag-payroll:": "readable"}))
    assert get(node, path("$tag-payroll:1"), headers=EVE).status != 401


def test_all_means_neither_anonymous_clients_nor_operators(node: Node) -> None:
    for _ in range(3):  # so that the response is cached
        assert may_read(node, "order-1", None)
    define(node, ON, PAYROLL)
    assert not may_read(node, "order-1", None) and not may_read(node, "order-1", OTTO)
    assert "private" in get(node, path("order-1", 0), headers=EVE).headers["cache-control"]


def test_a_policy_opens_no_account(node: Node) -> None:
    define(node, ON, policy({"$user": "open"}))
    assert not may_read(node, "$user-admin")


def test_acls_count_until_policies_are_turned_on(node: Node) -> None:
    define(node, PAYROLL)
    assert not may_read(node, "news-1")
    wait_until(lambda: "turned neither on nor off" in node.output, 10, "it is logged")
    define(node, ON)
    assert may_read(node, "news-1")


def test_an_invalid_policy_is_refused_by_http_and_logged_otherwise(node: Node) -> None:
    stream, kind, data = invalid = policy({"a": "missing"})
    answer = post(node, path(stream), [event(data, kind)], ADMIN)
    assert answer.status == 400 and b'a "policy" that is in "streamPolicies"' in answer.body
    define(node, ON, PAYROLL, invalid)
    assert may_read(node, "order-1")
    wait_until(lambda: "of $policies is ignored: each rule needs" in node.output, 10, "it is logged")


def ignored(node: Node) -> dict[str, str]:
    problems = get(node, "/problems", "application/json", ADMIN).json()["problems"]
    return {each["name"]: each["cause"] for each in problems if each["kind"] == "policy_ignored"}


@pytest.mark.parametrize("wrong, right, cause", [
    pytest.param((PAYROLL[0], "-updated", PAYROLL[2]), PAYROLL, "the type must be $policy-updated", id="type"),
    pytest.param(policy({"a": "missing"}), PAYROLL, "each rule needs", id="content"),
    pytest.param((*PAYROLL[:2], {**PAYROLL[2], "StreamRules": []}), PAYROLL, "is there twice", id="spelling"),
    pytest.param(policy({"hr-*": "hr"}), PAYROLL, "no wildcard", id="wildcard"),
    pytest.param(policy({"p": "open", "pay-": "hr"}), PAYROLL, "an earlier one", id="order"),
    pytest.param(("policies", *PAYROLL[1:]), PAYROLL, "only in the stream $policies", id="stream"),
    pytest.param((ON[0], *PAYROLL[1:]), ON, "only in the stream $policies", id="the other stream"),
    pytest.param(mode("StreamPolicy"), ON, "streamAccessPolicyType", id="the switch's value"),
    pytest.param(("-policy-settings", *ON[1:]), ON, "only in the stream $authorization", id="the switch's stream"),
])
def test_what_would_be_ignored_is_refused_or_else_a_problem(node: Node, wrong: Definition, right: Definition, cause: str) -> None:
    define(node, PAYROLL, ON)
    stream, kind, data = wrong
    answer = post(node, path(stream), [event(data, kind)], ADMIN)
    assert answer.status == 400 and cause.encode() in answer.body
    define(node, wrong)
    wait_until(lambda: cause in ignored(node).get(stream, ""), 60, "it is a problem")
    define(node, right)
    wait_until(lambda: not ignored(node), 60, "the problem has ended")


@pytest.mark.parametrize("switch", [ON, OFF])
def test_a_policy_written_while_they_are_off_is_a_problem_until_the_next_switch(node: Node, switch: Definition) -> None:
    define(node, OFF, PAYROLL)
    wait_until(lambda: "policies are off" in ignored(node).get("$policies", ""), 60, "it is a problem")
    define(node, switch)
    wait_until(lambda: not ignored(node), 60, "the problem has ended")


def test_an_operators_index_is_no_more_among_all_than_she_is(node: Node) -> None:
    define(node, ON, PAYROLL)
    assert not may_read(node, "order-1", OTTO)
    index = Index(node).create("rec => rec.position.stream == 'order-1'", who=OTTO).filled()
    assert index.read() == []
    index.do("DELETE")


def test_default_acls_let_nobody_set_policies(node: Node) -> None:
    write(node, "$settings", [event({"$systemStreamAcl": {"$w": "eve"}})], ADMIN)
    for stream, kind, data in ON, PAYROLL:
        assert post(node, path(stream), [event(data, kind)], EVE).status == 401


def test_a_query_finds_what_the_caller_may_read(node: Node) -> None:
    define(node, ON, PAYROLL)
    for who, count in (EVE, 3), (HANNA, 4):
        assert len(call(node, "POST", "/query", {"query": {"items": [{"types": ["listed"]}]}}, who).json()["events"]) == count


def test_a_groups_acl_opens_nothing_that_a_policy_closes(node: Node) -> None:
    define(node, ON, PAYROLL)
    groups.make(node, "payroll-1", acl=["eve", "hanna"])
    assert get(node, groups.group("payroll-1", 1), groups.MESSAGES, EVE).status == 401
    assert len(groups.take(node, "payroll-1", headers=HANNA)) == 1


def test_a_projections_state_is_for_the_readers_of_its_whole_category(node: Node) -> None:
    wait_until(lambda: "rill-projector: serves" in node.output, 60, "the projector runs")
    source = "fromCategory('payroll').when({$init: () => ({n: 0}), listed: (s) => { s.n++; }}).outputState()"
    assert projections.make(node, "paid", source, emit="yes").status == 201
    results = "$projections-paid-result"
    wait_until(lambda: get(node, path(results, 0), headers=ADMIN).status == 200, 60, "it has a result")
    for rules, readers in [({"payroll-": "hr", "p": "closed"}, [HANNA]), ({"payroll-9": "closed"}, []),
                           ({"payroll-9": "hr", "payroll-99": "closed"}, [HANNA]),
                           ({"payrolls": "closed"}, [EVE, HANNA])]:
        define(node, ON, policy({**rules, "$projections-": "readable"}))
        for where in "/projection/paid/state", path(results, 0):
            assert [who for who in (EVE, HANNA) if get(node, where, headers=who).status == 200] == readers
    define(node, policy({"payroll": "closed", "$projections-paid-": "hr"}))
    assert may_read(node, results, HANNA)


def test_turning_them_on_writes_the_default_policy_once(node_factory: Callable) -> None:
    node = node_factory(default_policy_type="acl")
    _, user = make_user(node)
    define(node, ON, OFF, ON)
    assert len(get(node, path("$policies"), headers=ADMIN).json()["entries"]) == 1
    write(node, "order-1", [event()], user)
    assert may_read(node, "$ce-order", user) and not may_read(node, "order-1", None)


@pytest.mark.parametrize("default, is_open", [("acl", True), ("streampolicy", False)])
def test_the_setting_decides_until_an_event_does(node_factory: Callable, default: str, is_open: bool) -> None:
    node = node_factory(default_policy_type=default)
    _, user = make_user(node)
    write(node, "payroll-1", [event()], user)
    assert may_read(node, "payroll-1", None) == is_open
    define(node, PAYROLL)
    assert may_read(node, "payroll-1", user) == is_open
    define(node, ON if is_open else OFF)
    assert may_read(node, "payroll-1", user) != is_open
