"""What a fault run checks of real nodes can fail."""

import time

import pytest

from fault_lab import ask_agent, read_tables, seconds_until, verify, voters, why_not_whole
from history import compare_tables
from node import START_SECONDS, wait_until


def test_a_cluster_with_a_node_down_is_not_whole(lab):
    wait_until(lambda: why_not_whole(lab) is None, START_SECONDS, "it is whole")
    lab.followers[0].crash()
    with pytest.raises(AssertionError, match="not whole within 0.1 s: the roles are"):
        seconds_until(lambda: why_not_whole(lab), 0.1, "whole", time.monotonic())


def test_a_cluster_with_a_node_that_does_not_vote_is_not_whole(lab):
    wait_until(lambda: why_not_whole(lab) is None, START_SECONDS, "it is whole")
    master, address = lab.master, lab.followers[0].member["listen"]
    ask_agent(master, START_SECONDS, command="add", address=address, votes=False)
    wait_until(lambda: address not in voters(master), START_SECONDS, "it has no vote")
    wait_until(lambda: "has the voters" in why_not_whole(lab), START_SECONDS, "that is found")


def test_the_tables_of_a_node_that_missed_an_event_differ(lab):
    master, behind = lab.master, lab.followers[0]
    behind.stop()
    master.store_event("missed", {})
    master.stop()
    assert [verify(master), verify(behind)] == [None, None]
    found = compare_tables({"master": read_tables(master), "behind": read_tables(behind)})
    assert {"counters.db", "indexes.db", "streams.db"} <= {text.split(":")[0] for text in found}
