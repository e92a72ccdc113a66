"""rillctl on a node that has all of KurrentDB's switches for HTTP turned off."""

import os
from collections.abc import Callable
from pathlib import Path

import pytest

from calls import Client, event
from events import new_id
from node import Node
from rillctl_client import assert_refused, rillctl, said


@pytest.fixture
def node(launch: Callable, tmp_path: Path) -> Node:
    node = launch(f"--db={tmp_path}/db", "--insecure", "--enable-atom-pub-over-http=false",
                  "--disable-admin-ui", "--disable-stats-on-http", "--disable-gossip-on-http",
                  "--set", f'backup_folder="{tmp_path}/backup"')
    with Client(f"{node.host}:{node.port}") as client:
        client.append("s", event(b'{"name":"Ann"}'))
    return node


def test_a_command_that_needs_a_route_names_the_setting(node: Node) -> None:
    for setting, commands in {
            "EnableAtomPubOverHttp=true": ["find s", f"find {new_id()}", "find --contains Ann", "read s",
                                           "tail -f s", "streams", "metadata set s a=1"],
            "DisableGossipOnHttp=false": ["cluster"], "DisableAdminUi=false": ["scavenge"]}.items():
        for command in commands:
            assert_refused(rillctl(node, *command.split(), "--url", node.base), os.EX_UNAVAILABLE, setting)


def test_an_operator_can_do_the_rest(node: Node) -> None:
    assert node.request("GET", "/health/live").status == 204
    assert said(rillctl(node, "find", "--everywhere", "Ann"))
    for command in ("status", "clients", "user list", "groups create s g", "groups show s g", "groups seek s g end",
                    "parked list s g", "backup", "erase s 0", "purge"):
        done = rillctl(node, *command.split(), "--url", node.base)
        assert done.returncode == 0, (command, done.stderr)
