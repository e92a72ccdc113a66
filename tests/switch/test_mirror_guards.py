"""The mirror shows nobody on the other server what Rill keeps from them."""

import json

import pytest

from calls import event
from node import wait_until
from old_server import LaunchedNode
from switching import SECONDS, await_event
from test_mirror import REFUSED, Pair, may_read, put, records
from user_calls import change_password


def test_a_rollback_that_loses_only_settings_stops_it(old, new):
    both = Pair(old, new)
    new.switch("mirror", old.url)
    both.settle()
    old.snapshot()
    put(new, "$settings", {"$userStreamAcl": {"$r": "$admins"}}, "set")
    wait_until(lambda: not may_read(old, "salary-1"), SECONDS, "the settings arrive")
    new.switch("mirror")  # it has seen them there, and stored that
    old.roll_back()
    new.client.append("salary-1", event())
    assert "rolled back" in both.await_stop()
    assert not records(old, "salary-1")
    new.switch("mirror", "--force")
    await_event(old, "salary-1")
    assert not may_read(old, "salary-1")


def test_force_accepts_only_what_was_named(old, new):
    put(new, "$$members-1", {"$acl": {"$r": "$accounts"}})
    assert "$accounts" in new.switch("back", old.url, "--force")
    new.switch("mirror", "--force")
    put(new, "$settings", {"$categoryAcl": {"salary": {"$r": "hr"}}}, "set")
    assert "$categoryAcl" in Pair(old, new).await_stop()


@pytest.fixture
def insecure(start_server) -> LaunchedNode:
    return start_server(LaunchedNode, "--insecure")


def test_a_server_without_access_control_waits_for_a_decision(insecure, new):
    new.client.append("salary-1", event())
    put(new, "$$salary-1", {"$acl": {"$r": "hr"}})
    assert "no access control" in new.switch("back", insecure.url, "--dry-run", status=REFUSED)
    assert "no access control" in new.switch("mirror", insecure.url, status=REFUSED)
    assert not records(insecure, "salary-1")
    new.switch("mirror", "--force")
    await_event(insecure, "salary-1")


def test_a_source_may_stay_as_open_as_it_was(insecure, new):
    new.switch("over", insecure.url)
    put(new, "$$salary-1", {"$acl": {"$r": "hr"}})
    new.client.append("salary-1", event())
    await_event(insecure, "salary-1")


def test_a_fill_brings_back_neither_expired_events_nor_the_first_password(old, new):
    change_password(new.client, "ops", "changeit", "long secret")
    new.client.append("code-1", event(), event())
    put(new, "$$code-1", {"$maxAge": 1})
    new.client.append("code-2", event())
    new.client.delete("code-2")
    new.client.append("code-2", event())
    put(new, "$$code-2", {"$maxAge": 1})
    wait_until(lambda: not records(new, "code-2"), SECONDS, "they expire")
    new.switch("back", old.url)
    assert [json.loads(records(old, name)[-1].data).get("$tb") for name in ("$$code-1", "$$code-2")] == [2, 2]
    assert not may_read(old, "any-1", "ops", "changeit")
