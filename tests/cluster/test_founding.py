"""Empty nodes never outvote data, however late the node that has it comes."""

from pathlib import Path
from typing import Callable

from copies import await_set_aside, export_lost, ids_in, set_aside
from disk_faults import FOR_EVER, HANG, add_faults
from events import basic, get
from lab import CALM, ClusterNode, Lab
from members import await_cluster, await_log, command, form, launch, refusal, start_alone
from node import START_SECONDS, wait_until
from stores import append_each, assert_sound, await_events
from users import call

MakeLab = Callable[..., Lab]


def lone_store(lab: Lab) -> list[str]:
    """Give the last node events in "orders", and leave all down; their ids."""
    start_alone(lab.nodes[-1])
    ids = append_each(lab.nodes[-1], "orders", 3)
    lab.nodes[-1].stop()
    return ids


def last_member(lab: Lab) -> list[str]:
    """The same in a cluster whose other nodes have lost their disks."""
    ids = append_each(form(lab.nodes), "orders", 3)
    await_events(lab.nodes[-1], "orders", ids)
    for node in reversed(lab.nodes):
        node.crash()
    for node in lab.nodes[:-1]:
        node.wipe()
    return ids


def found_empty_cluster(lab: Lab) -> ClusterNode:
    launch(lab.nodes[:-1], among=lab.nodes)
    return await_cluster(lab.nodes[:-1])


def cause_conflict(lab: Lab) -> list[str]:
    """Returns the ids that the empty cluster has taken."""
    late = lab.nodes[-1]
    ids = append_each(found_empty_cluster(lab), "orders", 5)
    launch([late], among=lab.nodes)
    for node in lab.nodes:
        await_log(node, "rebuild-cluster --force")
    assert late.role is None and not any(map(set_aside, lab.nodes))
    return ids


def assert_all_serve(lab: Lab, ids: list[str]) -> None:
    ids = ids + append_each(await_cluster(lab.nodes), "orders", 1)
    for node in lab.nodes:
        await_events(node, "orders", ids)
    assert_sound(lab)


def test_empty_nodes_wait_for_a_founder_that_dies_during_their_copy(
        make_lab: MakeLab, tmp_path: Path) -> None:
    lab = make_lab(**CALM)
    *empty, founder = lab.nodes
    ids = lone_store(lab)
    faults = add_faults(lab, tmp_path)
    for node in empty:
        faults[node].arm("rill-agent", "rename", HANG, 1, times=FOR_EVER, file="complete")
    launch([founder], among=lab.nodes)
    await_log(founder, "waiting for the other nodes")
    launch(empty, among=lab.nodes)
    wait_until(lambda: all(faults[node].hits for node in empty), START_SECONDS, "both copy")
    founder.crash()
    for node in empty:
        node.crash()
        node.log.write_text("")
        faults[node].disarm()
    launch(empty, among=lab.nodes)
    for node in empty:
        await_log(node, "waiting for the node that has the events")
    founder.launch()
    assert_all_serve(lab, ids)
    assert not any("founding the cluster" in node.output for node in empty)


def test_an_unused_cluster_gives_way_to_a_lone_store(make_lab: MakeLab) -> None:
    lab = make_lab(**CALM)
    ids = lone_store(lab)
    found_empty_cluster(lab)
    launch(lab.nodes[-1:], among=lab.nodes)
    assert_all_serve(lab, ids)
    assert not any(map(set_aside, lab.nodes))


def test_an_unused_cluster_gives_way_to_the_last_member_of_another(make_lab: MakeLab) -> None:
    lab = make_lab(**CALM)
    *empty, late = lab.nodes
    ids = last_member(lab)
    found_empty_cluster(lab)
    late.launch()
    for node in empty:
        await_log(node, "run `rillctl rebuild-cluster`")
    command(late, "rebuild-cluster")
    assert_all_serve(lab, ids)


def test_a_forced_rebuild_makes_the_late_store_the_clusters(make_lab: MakeLab) -> None:
    lab = make_lab(**CALM)
    *others, late = lab.nodes
    older, newer = lone_store(lab), cause_conflict(lab)
    assert "--force" in refusal(late, "rebuild-cluster")
    command(late, "rebuild-cluster", "--force")
    for node in others:
        await_set_aside(node)
    assert_all_serve(lab, older)
    assert [ids_in(export_lost(node), with_system=False) for node in others] == [newer, newer]
    assert set_aside(late) == []


def test_workers_forget_the_passwords_of_a_store_that_was_set_aside(make_lab: MakeLab) -> None:
    """The account has the same version in both stores."""
    def add_account(node: ClusterNode, password: str) -> None:
        assert call(node, "POST", "/users", {"loginName": "ann", "fullName": "Ann", "groups": [],
                                             "password": password}).status == 201

    def accepts(node: ClusterNode, password: str) -> bool:
        return get(node, "/users/ann", headers=basic("ann", password)).status == 200

    lab = make_lab(**CALM)
    late = lab.nodes[-1]
    start_alone(late)
    add_account(late, "the real one")
    late.stop()
    cause_conflict(lab)
    add_account(node := lab.master, "made meanwhile")
    assert accepts(node, "made meanwhile")
    command(late, "rebuild-cluster", "--force")
    await_cluster(lab.nodes)
    assert not accepts(node, "made meanwhile") and accepts(node, "the real one")


def test_rejoining_sets_the_late_store_aside(make_lab: MakeLab) -> None:
    lab = make_lab(**CALM)
    *others, late = lab.nodes
    older, newer = last_member(lab), cause_conflict(lab)
    command(late, "rejoin")
    await_set_aside(late)
    assert_all_serve(lab, newer)
    assert ids_in(export_lost(late), with_system=False) == older
    assert not any(map(set_aside, others))


def test_a_member_of_a_working_cluster_refuses_to_rejoin(lab: Lab) -> None:
    for node in lab.nodes:
        refusal(node, "rejoin")
    assert_all_serve(lab, [])
    assert not any(map(set_aside, lab.nodes))
