"""A cluster follows another server through a failover, and every member says how that goes."""

import json
import pathlib
from collections.abc import Iterator

import pytest

from calls import event
from node import Node, free_port, wait_until
from old_server import OldServer
from shipping import crash, ctl, succeeded
from switching import SECONDS, await_event

EVENT_ID = "7f0c1f0e-52d4-4b6a-9d53-3a1b8c2e6f10"


@pytest.fixture
def members(tmp_path: pathlib.Path) -> Iterator[list[Node]]:
    secret = tmp_path / "secret"
    secret.write_text("what the members of this cluster share")
    secret.chmod(0o600)
    nodes = [Node(tmp_path / f"node{n}", cache_mb=16, password_cost=1) for n in range(3)]
    listed = [{"listen": f"127.0.0.1:{free_port()}", "url": node.base} for node in nodes]
    for node, member in zip(nodes, listed):
        node.settings["cluster"] = {"listen": member["listen"], "nodes": listed, "secret_file": str(secret)}
        node.launch()
    yield nodes
    for node in nodes:
        if node.process.poll() is None:
            crash(node)


def await_master(nodes: list[Node]) -> Node:
    def find() -> Node | None:
        states = {node: node.answers() and node.request("GET", "/info") for node in nodes}
        roles = {answer.json()["state"]: node for node, answer in states.items() if answer and answer.status == 200}
        return roles.get("master") if set(roles) == {"master", "slave"} else None

    return wait_until(find, SECONDS, "there is a master")


def await_everywhere(nodes: list[Node], number: int) -> None:
    for node in nodes:
        wait_until(lambda node=node: node.request("GET", f"/streams/order-1/{number}").status == 200
                   and json.loads(ctl(node, "switch", "--json").stdout)["isWell"], SECONDS, "it keeps up")


def test_the_next_master_goes_on_following(old: OldServer, members: list[Node]) -> None:
    old.client.append("$settings", event(json.dumps({"$userStreamAcl": {"$r": "$all"}}).encode()))
    old.client.append("order-1", event())
    master = await_master(members)
    others = [node for node in members if node is not master]
    refused = ctl(others[0], "switch", "follow", old.url)
    assert refused.returncode != 0 and master.base in refused.stderr
    wait_until(lambda: ctl(master, "switch", "follow", old.url).returncode == 0, SECONDS, "all members are known")
    await_everywhere(members, 0)

    crash(master)
    old.client.append("order-1", event())
    await_everywhere(others, 1)

    master.launch()
    leader = await_master(members)
    wait_until(lambda: ctl(leader, "step-down").returncode == 0, SECONDS, "it steps down")
    old.client.append("order-1", event())
    await_everywhere(members, 2)
    assert "following" in succeeded(ctl(master, "status"))

    succeeded(ctl(await_master(members), "switch", "over"))
    for node in members:
        wait_until(lambda node=node: list(node.data.rglob("switch.home")), SECONDS, "it knows its home")
    wait_until(lambda: ctl(await_master(members), "step-down").returncode == 0, SECONDS, "it steps down")
    wait_until(lambda: await_master(members).request("POST", "/streams/order-1", "{}", {
        "Content-Type": "application/json", "ES-EventType": "placed", "ES-EventId": EVENT_ID}).status == 201,
        SECONDS, "it takes a write")
    await_event(old, "order-1", 3)
