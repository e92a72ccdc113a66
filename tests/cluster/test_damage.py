"""Flipped bits, torn writes and old snapshots lose no acknowledged event."""

from collections.abc import Callable

import damage
from events import stored_ids
from fault_lab import why_not_whole
from faults import watch
from lab import ClusterNode, Lab
from node import START_SECONDS, wait_until
from stores import append_each, assert_sound, await_events

STREAM = "precious"
ELECTION_SECONDS = 2  # in which two voters would have elected a master
DATA_BIT = -20


def await_voters(lab: Lab) -> None:
    wait_until(lambda: not why_not_whole(lab), START_SECONDS, "all nodes serve and vote")


def append_everywhere(lab: Lab, count: int) -> list[str]:
    await_voters(lab)
    ids = append_each(lab.master, STREAM, count)
    for node in lab.nodes:
        await_events(node, STREAM, ids)
    return ids


def records_of_events(node: ClusterNode) -> list[damage.Extent]:
    return [each for each in damage.log_records(node.store) if STREAM.encode() in each.read()]


def test_a_node_with_a_damaged_entry_elects_nobody_who_lacks_it(make_lab: Callable[..., Lab]) -> None:
    """It is the last one, which could be taken for a torn write.  The simulation damages the others."""
    lab = make_lab()
    lab.start()
    await_voters(lab)
    damaged, behind = lab.followers
    old, = set(lab.nodes) - {damaged, behind}
    snapshot = damaged.data / "snapshot"
    damaged.stop()
    damage.take_snapshot(damaged.store, snapshot)
    damaged.launch()
    await_voters(lab)
    behind.crash()
    ids = append_each(old, STREAM, 1)
    old.crash()
    damaged.crash()
    # As after a power cut: only the Raft log and the vote were flushed.
    damage.swap_with_snapshot(damaged.store, snapshot)
    damage.swap_with_snapshot(damaged.store / "raft", snapshot / "raft")
    (damaged.store / "raft/progress").unlink(missing_ok=True)
    records_of_events(damaged)[0].flip(DATA_BIT)

    behind.launch()
    damaged.launch()
    wait_until(lambda: "is damaged at entry" in damaged.log.read_text(), START_SECONDS,
               "the damage is found")
    assert not watch(lab.find_master, ELECTION_SECONDS)
    old.launch()
    await_voters(lab)
    assert stored_ids(lab.master, STREAM) == ids
    assert_sound(lab)


def flip_in_vote(node: ClusterNode) -> None:
    damage.vote_slots(node.store)[node.machine.number % 2].flip(DATA_BIT)


def flip_in_applied_entry(node: ClusterNode) -> None:
    records_of_events(node)[-node.machine.number].flip(DATA_BIT)


def tear_tail(node: ClusterNode) -> None:
    damage.add_torn_record(node.store)


def test_all_nodes_come_back_as_the_same_members(lab: Lab) -> None:
    ids = append_everywhere(lab, 5)
    members = [damage.node_id(node.store) for node in lab.nodes]
    for node, harm in zip([*lab.followers, lab.master], [flip_in_vote, flip_in_applied_entry, tear_tail]):
        node.stop()
        harm(node)
    lab.start()
    ids += append_each(lab.master, STREAM, 1)
    assert stored_ids(lab.master, STREAM) == ids
    assert [damage.node_id(node.store) for node in lab.nodes] == members
    assert_sound(lab)


def test_a_replica_that_went_back_catches_up_without_the_other(lab: Lab) -> None:
    ids = append_everywhere(lab, 2)
    master, (replica, other) = lab.master, lab.followers
    snapshot = replica.data / "snapshot"
    replica.crash()
    damage.take_snapshot(replica.store, snapshot)
    replica.start()
    ids += append_each(master, STREAM, 10)
    await_events(replica, STREAM, ids)
    replica.crash()
    damage.swap_with_snapshot(replica.store, snapshot)
    replica.start()
    other.crash()
    await_events(replica, STREAM, ids)
    await_events(replica, STREAM, ids + append_each(lab.master, STREAM, 1))
