"""A store that compares logins and groups exactly, while the stream $case-sensitive exists."""

import pytest

from events import ADMIN, basic, event, fill, path, set_metadata, started, write
from node import Node
from users import call, create, make_user

SETTING = "$case-sensitive"


@pytest.fixture(name="node", scope="module")
def own_node(tmp_path_factory):
    with started(Node(tmp_path_factory.mktemp("case") / "data", password_cost=1)) as node:
        yield node


@pytest.fixture(autouse=True)
def turned_on(node):
    write(node, SETTING, [event()], ADMIN)


def restrict(node, stream, readers):
    fill(node, stream, 1)
    set_metadata(node, stream, {"$acl": {"$r": readers}}, ADMIN)


def read(node, stream, who):
    return node.request("GET", path(stream, 0), headers=who).status


def test_a_group_in_another_case_is_another_group(node, name):
    restrict(node, name, "BILLING")
    assert [read(node, name, make_user(node, each)[1]) for each in ("billing", "BILLING")] == [401, 200]


def test_logins_may_differ_in_case_alone(node, name):
    restrict(node, name, "Anna")
    for login in ("anna", "Anna"):
        create(node, login)
    assert [read(node, name, basic(each, "pass")) for each in ("anna", "Anna")] == [401, 200]


def test_the_built_in_groups_are_compared_exactly_too(node):
    _, who = make_user(node, "$Admins", "$OPS")
    assert call(node, "GET", "/users/", who=who).status == 401
    assert call(node, "GET", "/clients", who=who).status == 401


def test_only_an_administrator_turns_it_off(node, name):
    _, who = make_user(node, "billing")
    restrict(node, name, "BILLING")
    write(node, "$settings", [event({"$systemStreamAcl": {"$w": "$all", "$d": "$all"}})], ADMIN)
    assert node.request("DELETE", path(SETTING), headers=who).status == 401
    assert read(node, name, who) == 401
    assert node.request("DELETE", path(SETTING), headers=ADMIN).status == 204
    assert read(node, name, who) == 200
