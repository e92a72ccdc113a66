"""Nodes that are not set up to match each other say how, as a problem and in the log."""

import json
import pathlib
import secrets
from collections.abc import Callable

import pytest

from lab import AGENT_PORT, CALM, ClusterNode, Lab
from members import await_log, configure, launch, share_hosts_file, update_settings
from netns import PRIVATE, ip
from node import START_SECONDS, wait_until
from test_health import is_healthy


def causes(node: ClusterNode) -> list[str] | None:
    """Each as `rillctl status` prints it.  None while the agent does not report."""
    if not node.state():
        return None
    problems = node.request_once("GET", "/problems").json()["problems"]
    if any(each["kind"] == "agent_silent" for each in problems):
        return None
    said = node.rillctl("status")[1]
    return said.split("member_differs: ")[1:]


def await_cause(node: ClusterNode, text: str) -> None:
    wait_until(lambda: any(text in " ".join(cause.split()) for cause in causes(node) or []), START_SECONDS,
               f"{node.base} reports: {text}")
    await_log(node, text)


def await_agreement(lab: Lab) -> None:
    lab.await_whole()
    for node in lab.nodes:
        wait_until(lambda node=node: causes(node) == [], START_SECONDS, f"{node.base} reports no difference")


def key_file(path: pathlib.Path, text: str) -> str:
    path.touch(mode=0o600)
    path.write_text(text)
    return str(path)


def restart_with(node: ClusterNode, **settings: object) -> None:
    node.stop()
    update_settings(node, **settings)
    node.launch()
    node.lab.await_whole()


def test_a_setting_is_reported_while_it_is_changed_node_by_node(lab: Lab) -> None:
    first, *others = *lab.followers, lab.master
    restart_with(first, backup_days=3, permissions="kurrentdb", threads=5)
    for node in others:
        await_cause(node, f'{first.listen} differs from this one in "backup_days", "permissions".')
        await_cause(first, f'{node.listen} differs from this one in "backup_days", "permissions".')
    first.store_event("s", {})
    for node in others:
        restart_with(node, backup_days=3, permissions="kurrentdb")
    await_agreement(lab)


def test_keys_are_compared_by_their_contents(make_lab: Callable[..., Lab], tmp_path: pathlib.Path) -> None:
    lab = make_lab(**CALM)
    first, second, odd = lab.nodes
    key = secrets.token_hex(16)
    update_settings(first, connector_key_file=key_file(tmp_path / "first", key + "\n"))
    second.more_environment["RILL_CONNECTOR_KEY"] = key
    update_settings(odd, connector_key_file=key_file(tmp_path / "odd", secrets.token_hex(16)))
    lab.start()
    await_cause(first, f'{odd.listen} differs from this one in "connector_key_file".')
    key_file(tmp_path / "odd", key)
    restart_with(odd)
    await_agreement(lab)


def test_issuers_are_compared_in_any_order(make_lab: Callable[..., Lab], tmp_path: pathlib.Path) -> None:
    def issuer(name: str, audience: str = "rill") -> dict:
        return {"name": name, "issuer": name, "audience": audience, "keys_file": str(keys)}

    (keys := tmp_path / "keys").write_text(json.dumps({"keys": []}))
    lab = make_lab(**CALM)
    first, second, odd = lab.nodes
    update_settings(first, issuers=[issuer("a"), issuer("b")])
    update_settings(second, issuers=[issuer("b"), issuer("a")])
    update_settings(odd, issuers=[issuer("a"), issuer("b", "other")])
    lab.start()
    await_cause(first, f'{odd.listen} differs from this one in "issuers".')
    assert len(causes(first)) == 1


def test_a_node_with_another_secret_is_named_on_both_sides(
        make_lab: Callable[..., Lab], tmp_path: pathlib.Path) -> None:
    lab = make_lab(**CALM)
    *others, odd = lab.nodes
    secret = key_file(tmp_path / "secret", secrets.token_hex(16))
    launch(others, lab.nodes, secret_file=secret)
    launch([odd], lab.nodes, secret_file=key_file(tmp_path / "other", secrets.token_hex(16)))
    await_cause(others[0], f"{odd.listen}, but every handshake fails")
    await_cause(odd, f"{others[0].listen}, but every handshake fails")
    odd.stop()
    launch([odd], lab.nodes, secret_file=secret)
    await_agreement(lab)


@pytest.mark.parametrize("misspelled", [1, 3])
def test_an_address_that_the_others_spell_otherwise_is_named(
        make_lab: Callable[..., Lab], tmp_path: pathlib.Path, misspelled: int) -> None:
    """With one such node the others form a cluster; with three, none forms."""
    lab = make_lab(**CALM)
    names = {node: f"n{node.machine.number}.example" for node in lab.nodes[-misspelled:]}
    share_hosts_file(lab.nodes, tmp_path).write_text(
        "".join(f"{node.machine.address(PRIVATE)} {name}\n" for node, name in names.items()))
    for node in lab.nodes:
        configure(node, nodes=[each.member | {"listen": f"{names[each]}:{AGENT_PORT}"}
                               if each in names and each is not node else each.member for each in lab.nodes])
        node.launch()
    first, _, odd = lab.nodes
    await_cause(first, f'calls itself {odd.listen}, but this node\'s "nodes" has it as {names[odd]}:{AGENT_PORT}')
    await_cause(odd, f'This node calls itself {odd.listen}, which is not in "nodes" of the node at')


def test_a_replica_that_hears_its_master_but_cannot_connect_is_not_healthy(lab: Lab) -> None:
    master, replica = lab.master, lab.followers[0]
    rule = f"to {master.machine.address(PRIVATE)} ipproto tcp dport {AGENT_PORT} prohibit"
    ip([f"rule add {rule}"], replica.machine.enter())
    await_cause(replica, f"{master.listen} is heard, but this node cannot connect")
    wait_until(lambda: not is_healthy(replica), START_SECONDS, "the replica is not healthy")
    ip([f"rule del {rule}"], replica.machine.enter())
    wait_until(lambda: is_healthy(replica), START_SECONDS, "the replica is healthy")
    replica.store_event("s", {})
