"""What a member of 0.4 would not understand is refused, until it is upgraded or removed."""

import json
import signal
from collections.abc import Callable

import pytest

import calls
from batches import Batch, error_of, part
from events import ADMIN, JSON, assert_refused, event, get, path, post, write
from lab import CALM, ClusterNode, Lab
from members import address, await_log, command, refusal
from node import START_SECONDS, Answer, wait_until
from releases import released
from stores import await_master_among
from test_calls import connected
from test_disagreements import await_cause, causes
from test_health import is_healthy
from test_mixed_versions import make_master, upgrade
from test_projections import make, run_projector
from test_upgrade import start_fresh

MODE = "$authorization-policy-settings"


def mode(name: str) -> list[dict]:
    return [event({"streamAccessPolicyType": name}, "$authorization-policy-changed")]


def ask(node: ClusterNode, method: str, where: str, body: object) -> Answer:
    text = body if isinstance(body, str) else json.dumps(body)
    return node.request(method, where, text, {"Content-Type": JSON, **ADMIN})


NEW_IN_0_5: dict[str, Callable[[ClusterNode], Answer]] = {
    "use stream policies": lambda node: post(node, path(MODE), mode("streampolicy"), ADMIN),
    "set $tagAcl": lambda node: post(node, path("$settings"), [event({"$tagAcl": {"k": {"$r": "ann"}}})], ADMIN),
    "erase events": lambda node: ask(node, "POST", "/admin/erase", {"stream": "s"}),
    "create an index": lambda node: ask(node, "POST", "/v2/indexes/orders", {"filter": "rec => true"}),
    "create a connector": lambda node: ask(node, "POST", "/connectors/hook", {
        "settings": {"instanceTypeName": "http-sink", "url": "http://127.0.0.1:9/"}}),
    "restart the groups": lambda node: ask(node, "POST", "/subscriptions/restart", ""),
    "schedule scavenges": lambda node: ask(node, "POST", "/auto-scavenge/configure", {"schedule": "0 6 * * 6"}),
    "purge": lambda node: ask(node, "POST", "/admin/purge", ""),
}


def start_mixed(lab: Lab, version: str) -> ClusterNode:
    """The master and a replica are upgraded; returns the third node."""
    start_fresh(lab, released(version))
    oldest, upgraded = lab.master, lab.followers
    oldest.store_event("s", {})
    for node in upgraded:
        upgrade(node)
    make_master(upgraded[0])
    return oldest


def restart_without(lab: Lab, absent: ClusterNode) -> ClusterNode:
    """No agent that is running has heard it.  Returns the master."""
    others = [node for node in lab.nodes if node is not absent]
    for node in absent, *others:
        node.stop()
    for node in others:
        node.launch()
    return await_master_among(others)


def test_what_0_4_lacks_is_refused_at_every_node_until_the_last_is_upgraded(make_lab: Callable[..., Lab]) -> None:
    oldest = start_mixed(lab := make_lab(**CALM), "0.4")
    named = f"The member at {oldest.listen} runs 0.4"
    for node in set(lab.nodes) - {oldest}:
        await_cause(node, f"The node at {oldest.listen} runs Rill 0.4.")  # one has just started, and may not have heard it
        for action, attempt in NEW_IN_0_5.items():
            assert_refused(attempt(node), 409, f"before you can {action}.", named)
            await_log(node, f"before you can {action}. {named}")
        assert named in refusal(node, "purge")
        with connected(node) as client, Batch(client) as batch:
            batch.send(part("$policies", calls.event()))
            assert named in error_of(batch.end()[0])
    assert get(lab.master, path(MODE), headers=ADMIN).status == 404
    write(lab.master, MODE, mode("acl"), ADMIN)
    write(lab.master, "$settings", [event({"$userStreamAcl": {"$r": "$all"}})], ADMIN)
    upgrade(oldest)
    for action, attempt in NEW_IN_0_5.items():
        assert attempt(lab.master).status < 300, action


def test_a_projection_keeps_its_source_beside_a_member_of_0_4(make_lab: Callable[..., Lab]) -> None:
    oldest = start_mixed(lab := make_lab(**CALM), "0.4")
    projector = run_projector(master := lab.master)
    try:
        make(master)
        answer = master.request("PUT", "/projection/orders/query", "fromStream('x').when({})",
                                {"Content-Type": "application/javascript", **ADMIN})
        assert_refused(answer, 409, "change a projection's source", oldest.listen)
    finally:
        projector.stop(signal.SIGTERM)


def test_a_member_of_0_5_holds_none_of_that_back(make_lab: Callable[..., Lab]) -> None:
    start_mixed(lab := make_lab(**CALM), "0.5")
    for action, attempt in NEW_IN_0_5.items():
        assert attempt(lab.master).status < 300, action
    assert causes(lab.master) == []
    assert all(map(is_healthy, lab.nodes))


def test_engine_version_2_waits_for_a_member_of_0_5(make_lab: Callable[..., Lab]) -> None:
    oldest = start_mixed(lab := make_lab(**CALM), "0.5")
    assert_refused(ask(lab.master, "POST", "/projections/continuous?name=sums&engineversion=2", "fromAll()"), 409,
                   "create a projection of engine version 2", oldest.listen)


def test_erasing_fields_waits_for_a_member_of_0_5(make_lab: Callable[..., Lab]) -> None:
    oldest = start_mixed(lab := make_lab(**CALM), "0.5")
    assert_refused(ask(lab.master, "POST", "/admin/erase", {"stream": "s", "fields": ["/a"]}), 409, "erase fields", oldest.listen)


def test_skips_and_forced_resets_wait_for_a_member_of_0_5(make_lab: Callable[..., Lab], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_CONNECTOR_KEY", 32 * "k")
    oldest = start_mixed(lab := make_lab(**CALM), "0.5")
    assert ask(lab.master, "POST", "/connectors/model", {
        "instanceTypeName": "sql-sink", "connectionString": "postgresql://127.0.0.1:9/shop"}).status == 200
    assert ask(lab.master, "POST", "/connectors/model/start/0", "").status == 200
    for action, rest in {"skip an event": "skip/1", "force a reset": "reset?force=true", "rebuild a read model": "rebuild"}.items():
        assert_refused(ask(lab.master, "POST", f"/connectors/model/{rest}", ""), 409, f"before you can {action}.", oldest.listen)


def test_a_member_of_0_4_that_is_down_holds_it_back_until_it_is_removed(make_lab: Callable[..., Lab]) -> None:
    oldest = start_mixed(lab := make_lab(**CALM), "0.4")
    master = restart_without(lab, oldest)
    turn_on = NEW_IN_0_5["use stream policies"]
    assert_refused(turn_on(master), 409, f"The member at {oldest.listen}")
    command(master, "remove-node", address(oldest))
    wait_until(lambda: turn_on(master).status == 201, START_SECONDS, "the policies are accepted")


def test_an_upgraded_member_that_is_down_holds_nothing_back_after_a_restart(lab: Lab) -> None:
    await_log(lab.master, "recorded the members' releases: 0.6, 0.6, 0.6")
    assert NEW_IN_0_5["use stream policies"](restart_without(lab, lab.followers[0])).status == 201


def test_a_replica_is_not_healthy_while_its_master_runs_0_4(make_lab: Callable[..., Lab]) -> None:
    start_fresh(lab := make_lab(**CALM), released("0.4"))
    master, replica = lab.master, lab.followers[0]
    upgrade(replica)
    await_cause(replica, f"The node at {master.listen} runs Rill 0.4.")
    assert not is_healthy(replica)
    assert_refused(replica.once.append("s", {}), 503, "cannot pass writes on to the master")
    make_master(replica)
    wait_until(lambda: is_healthy(replica), START_SECONDS, "it is healthy as master")
