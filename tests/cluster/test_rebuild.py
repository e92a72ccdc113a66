"""rillctl rebuild-cluster, after a majority of the nodes is lost for good."""

import json

from events import ADMIN
from lab import AGENT_PORT
from members import (address, await_cluster, await_heard, await_stream, command, configure,
                     form, has, launch, listed, refusal)
from node import START_SECONDS, wait_until


def await_no_master(node):
    def has_none():
        rows = listed(node).values()
        return rows and not any(row.get("role") in ("master", "replica") for row in rows)
    wait_until(has_none, START_SECONDS, f"{node.base} knows no master")


def test_it_is_refused_while_there_is_a_master(make_lab):
    nodes = make_lab().nodes
    form(nodes)
    for node in nodes:
        assert "master" in refusal(node, "rebuild-cluster")
    await_cluster(nodes)


def test_the_only_survivor_serves_at_once_and_new_nodes_join_it(make_lab):
    *lost, survivor = nodes = make_lab().nodes
    form(nodes).store_event("before", {})
    await_stream([survivor], "before")
    for node in lost:
        node.crash()
        node.wipe()
    await_no_master(survivor)
    said = command(survivor, "rebuild-cluster")
    assert said.startswith(f"the cluster was rebuilt from {address(survivor)} ({survivor.base})")
    survivor.store_event("after", {})

    for node in lost:
        node.launch()
    await_cluster(nodes)
    await_stream(nodes, "after")
    assert all(has(node, "before") for node in nodes)


def test_a_checkpoint_among_the_lost_events_is_refused_by_every_member(make_lab):
    *survivors, first, second, third = nodes = make_lab(count=5).nodes
    kept = form(nodes).store_event("before", {})
    await_stream(survivors, "before")
    for node in survivors:
        node.crash()
    lost = await_cluster([first, second, third], dead=survivors).store_event("lost", {})
    for node in first, second, third:
        node.crash()
    for node in survivors:
        node.launch()
    await_heard(*survivors)
    await_no_master(survivors[0])
    command(survivors[0], "rebuild-cluster")
    await_cluster(survivors).store_event("after", {})
    await_stream(survivors, "after")
    for node in survivors:
        assert [node.request("GET", f"/streams/%24all/{int(seen.headers['es-position']) + 1}/forward/9",
                             headers={"Accept": "application/x-ndjson", **ADMIN}).status
                for seen in (kept, lost)] == [200, 400]
        assert "no faults" in command(node, "verify")


def test_the_most_advanced_survivor_is_chosen_and_it_says_why(make_lab):
    behind, ahead, *lost = nodes = make_lab(count=4).nodes
    form(nodes)
    behind.crash()
    ahead.store_event("late", {})
    for node in [*lost, ahead]:  # as master it would bring the other up to date
        node.crash()
    ahead.launch()
    behind.launch()
    await_heard(behind, ahead)
    await_no_master(behind)
    result = json.loads(command(behind, "rebuild-cluster", "--json"))
    assert (result["listen"], result["url"]) == (address(ahead), ahead.base)
    assert result["why"].endswith(".")
    await_cluster([behind, ahead]).store_event("after", {})
    await_stream([behind, ahead], "after")
    assert has(behind, "late")


def test_a_lost_node_that_comes_back_follows_the_rebuilt_cluster(make_lab):
    survivor, returning, lost = nodes = make_lab().nodes
    form(nodes)
    returning.crash()
    lost.crash()
    await_no_master(survivor)
    command(survivor, "rebuild-cluster")
    survivor.store_event("after", {})
    returning.launch()
    await_cluster([survivor, returning])
    await_stream([returning], "after")


def test_a_survivor_is_rebuilt_among_new_addresses(make_lab):
    survivor, *lost = nodes = make_lab().nodes
    form(nodes).store_event("before", {})
    await_stream([survivor], "before")
    for node in nodes:
        node.crash()
    members = [{**node.member, "listen": address(node).replace(
        str(AGENT_PORT), str(AGENT_PORT + 1))} for node in nodes]
    for node, member in zip(nodes, members):
        configure(node, listen=member["listen"], nodes=members)
    survivor.launch()
    await_no_master(survivor)
    command(survivor, "rebuild-cluster")
    for node in lost:
        node.wipe()
        node.launch()
    await_cluster(nodes)
    await_stream(nodes, "before")


def test_empty_nodes_do_not_outvote_the_survivor(make_lab):
    survivor, *lost = nodes = make_lab().nodes
    form(nodes).store_event("before", {})
    await_stream([survivor], "before")
    for node in lost:
        node.crash()
        node.wipe()
    launch(lost, among=nodes)
    await_heard(lost[0], survivor)
    await_no_master(survivor)
    result = json.loads(command(lost[0], "rebuild-cluster", "--json"))
    assert result["listen"] == address(survivor)
    await_cluster(nodes)
    await_stream(nodes, "before")
