"""A purge of a lone node names the stores that it has set aside, and removes them on request."""

import json
import os
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from events import ADMIN, assert_refused, get, started
from node import Node
from rillctl_client import rillctl
from test_set_aside import request_set_aside, restart, run
from users import make_user

ROUTE = "/admin/purge"
OLD, OLDER = "20200202T000000Z", "20200101T000000Z"


@pytest.fixture
def own(tmp_path: Path) -> Iterator[Node]:
    with started(Node(tmp_path / "node", password_cost=1, scavenge_hours=0, cache_mb=16)) as node:
        yield node


def set_aside(node: Node, name: str) -> Path:
    (folder := node.data / "store/set-aside" / name).mkdir(parents=True)
    (folder / "reason").write_text("a test\n")
    (folder / "events.db").write_text("events")
    return folder


def status(node: Node) -> dict:
    return get(node, ROUTE, headers=ADMIN).json()["nodes"][0]


def test_each_store_is_named(own: Node) -> None:
    for name in OLD, OLDER:
        set_aside(own, name)
    rows = f"{own.base}\t{OLDER}\n{own.base}\t{OLD}\n"
    assert rows in run(own, "purge-status")
    assert rows in run(own, "purge", status=75)
    assert status(own) == {"url": own.base, "state": "set-aside", "setAside": [OLDER, OLD]}


def test_stores_that_cannot_be_named_are_counted(own: Node) -> None:
    names = [f"{OLD}-{n:02}" for n in range(40)]
    for name in *names, "0" * 100, "0\n":
        set_aside(own, name)
    assert (status(own)["setAside"], status(own)["moreSetAside"]) == (names[:32], 10)
    assert "(10 more)" in run(own, "purge-status")


def test_the_option_removes_a_store_and_completes_the_purge(own: Node) -> None:
    restart(own, lambda: request_set_aside(own))
    folder, = (own.data / "store/set-aside").iterdir()
    assert json.loads(run(own, "purge", "--remove-set-aside", "--json"))["isComplete"]
    assert not folder.exists()
    assert f'removed "{folder.name}"' in own.output
    assert "no faults" in run(own, "verify")


def test_a_client_can_give_the_option(own: Node) -> None:
    folder = set_aside(own, OLD)
    done = rillctl(own, "purge", "--remove-set-aside", "--url", own.base, RILL_USER="admin", RILL_PASSWORD="changeit")
    assert (done.returncode, folder.exists()) == (0, False), done.stderr


def test_later_purges_and_scavenges_do_not_inherit_the_option(own: Node) -> None:
    run(own, "purge", "--remove-set-aside")
    os.utime((folder := set_aside(own, OLD)) / "reason", (0, 0))
    run(own, "scavenge")
    run(own, "purge", status=75)
    assert (folder / "events.db").exists()


def test_stores_of_a_later_time_stay(own: Node) -> None:
    tomorrow = time.time() + 86400
    os.utime(set_aside(own, OLD) / "reason", (tomorrow, tomorrow))
    later = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(tomorrow))
    for name in OLDER, later:
        set_aside(own, name)
    assert "after the request" in run(own, "purge", "--remove-set-aside", status=75)
    assert status(own)["setAside"] == [OLD, later]


def test_a_link_is_not_followed_and_the_log_says_so(own: Node, tmp_path: Path) -> None:
    folder = set_aside(own, OLD)
    folder.symlink_to(folder.rename(tmp_path / "elsewhere"))
    run(own, "purge", "--remove-set-aside", status=75)
    assert (folder / "events.db").exists()
    assert f'cannot remove "{OLD}"' in own.output


def test_an_operator_cannot_give_the_option(own: Node) -> None:
    _, operator = make_user(own, "$ops")
    assert_refused(own.request("POST", f"{ROUTE}?removeSetAside=true", "", operator), 401, "$admins")


@pytest.mark.parametrize("value", ["1", "yes"])
def test_another_value_is_refused(own: Node, value: str) -> None:
    assert_refused(own.request("POST", f"{ROUTE}?removeSetAside={value}", "", ADMIN), 400,
                   "removeSetAside must be true or false")
