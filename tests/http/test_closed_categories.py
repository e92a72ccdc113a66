"""What $settings closes is closed by whatever name it is asked for."""

import json

import pytest

from events import (ADMIN, ATOM, JSON, await_accounts, event, fill, get, path,
                    set_metadata, write)
from sse import LIVE
from users import make_user

INDEXES = ["$ce-pay", "$category-pay"]
SETTINGS = {"$categoryAcl": {"pay": {"$r": "billing", "$mr": "billing"}},
            "$systemStreamAcl": {"$r": ["$admins", "$ops", "$accounts"]}}


@pytest.fixture(scope="module")
def closed(tmp_path_factory):
    """A node of its own: $settings are for all streams."""
    from node import Node
    node = Node(tmp_path_factory.mktemp("closed") / "node")
    node.start()
    await_accounts(node)
    write(node, "$settings", [event(SETTINGS)], ADMIN)
    for n in range(3):
        write(node, f"pay-{n}", [event({"x": "SECRET"})], ADMIN)
        fill(node, f"open-{n}", 1)
    yield node
    node.stop()


@pytest.fixture(scope="module")
def eve(closed):
    return make_user(closed, "others", "$ops")[1]


@pytest.fixture(scope="module")
def bob(closed):
    return make_user(closed, "billing")[1]


@pytest.mark.parametrize("name", INDEXES + ["pay-1", "pay-99"])
@pytest.mark.parametrize("rest", [
    [], [0], ["head"], [0, "forward", 5], ["metadata"], ["access"]])
def test_a_closed_category_is_closed_as_an_index(closed, eve, bob, name, rest):
    for who in {}, eve:
        assert get(closed, path(name, *rest), headers=who).status == 401
    assert get(closed, path(name, *rest), headers=bob).status in (200, 404)


@pytest.mark.parametrize("name", INDEXES)
def test_neither_feeds_nor_conditions_nor_lists_tell_of_it(closed, eve, name):
    assert get(closed, path(name), headers={**LIVE, **eve}).status == 401
    body = json.dumps({"append": [
        {"stream": name, "expectedVersion": 99},
        {"stream": "mine", "events": [event()]}]})
    answer = closed.request("POST", "/streams", body,
                            {"Content-Type": JSON, **eve})
    assert answer.status == 401 and b"number" not in answer.body
    for where in "/indexes/categories", "/streams":
        assert b"pay" not in get(closed, where, headers=eve).body
    _, outside_ops = make_user(closed, "others")
    assert get(closed, f"/subscriptions/{name}", headers=outside_ops).status == 401


def test_its_own_list_comes_first(closed, eve):
    set_metadata(closed, "$category-pay", {"$acl": {"$r": "others"}}, ADMIN)
    assert get(closed, path("$category-pay"), headers=eve).status == 404
    set_metadata(closed, "$category-pay", {}, ADMIN)
    assert get(closed, path("$category-pay"), headers=eve).status == 401


def test_its_metadata_does_not_say_that_it_is_open(closed, bob):
    """Who writes it back with a limit would open it."""
    for name, acl in ("$ce-pay", False), ("$ce-open", True):
        told = get(closed, path(name, "metadata"), JSON, bob)
        assert told.status == 200
        assert ("$acl" in told.json()) == acl


def test_a_default_for_system_streams_does_not_open_all_events(closed, eve):
    assert get(closed, path("$streams"), headers=eve).status == 200
    for rest in [], ["0", "forward", 20], ["head", "backward", 20]:
        answer = get(closed, path("$all", *rest), ATOM, eve)
        assert answer.status == 401
    assert get(closed, path("$all"), headers={**LIVE, **eve}).status == 401
    assert get(closed, path("$all", "metadata"), headers=eve).status == 401
    chosen = get(closed, path("$all") + "?stream=*&embed=body", headers=eve)
    assert chosen.status == 200 and b"SECRET" not in chosen.body
    set_metadata(closed, "$all", {"$acl": {"$r": "$ops"}}, ADMIN)
    assert get(closed, path("$all"), headers=eve).status == 200
    set_metadata(closed, "$all", {}, ADMIN)
    assert get(closed, path("$all"), headers=eve).status == 401
