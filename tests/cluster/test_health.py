"""A node is healthy only when the next one may be stopped, or must be started."""

import pathlib
import signal
from collections.abc import Callable

import pytest

from disk_faults import FOR_EVER, HANG, start_with_faults
from lab import CALM, ClusterNode, Lab
from members import has, listed, update_settings
from node import START_SECONDS, wait_until


def is_healthy(node: ClusterNode) -> bool:
    return bool(node.state()) and node.request_once("GET", "/health/live").status == 204


def start_healthy(node: ClusterNode) -> None:
    node.launch()
    wait_until(lambda: is_healthy(node), START_SECONDS, f"{node.base} is healthy")


@pytest.fixture
def insecure(make_lab: Callable) -> Lab:
    """Not started yet."""
    lab = make_lab(**CALM)
    for node in lab.nodes:
        update_settings(node, sign_in="off")
    return lab


@pytest.mark.parametrize("sign_in", ["off", "optional"])
def test_replacing_each_disk_in_turn_loses_nothing(make_lab: Callable, sign_in: str) -> None:
    lab = make_lab(**CALM)
    for node in lab.nodes:
        update_settings(node, sign_in=sign_in)
    lab.start()
    lab.master.store_event("kept", {})
    for node in lab.nodes:
        node.crash()
        node.wipe()
        start_healthy(node)
        assert node.request_once("GET", "/streams/kept/0").status == 200
        assert listed(node)[node.listen]["isVoter"]
    lab.master.store_event("kept", {})


def test_an_empty_node_is_unhealthy_however_long_it_waits_for_the_store(insecure: Lab) -> None:
    insecure.start()
    insecure.master.store_event("kept", {})
    empty, down, survivor = *insecure.followers, insecure.master
    empty.crash()
    down.crash()
    empty.wipe()
    wait_until(lambda: survivor.role is None, START_SECONDS, "the quorum is lost")
    empty.start()
    survivor.stop()
    start_healthy(survivor)  # so the empty one has waited longer than any timer
    assert not is_healthy(empty)
    down.launch()
    start_healthy(empty)
    assert has(empty, "kept")


def test_nodes_start_one_after_the_other_new_and_with_their_data(insecure: Lab) -> None:
    for node in insecure.nodes:
        start_healthy(node)
    insecure.await_whole()
    insecure.master.store_event("kept", {})
    for node in insecure.nodes:
        node.stop()
    for node in insecure.nodes:
        start_healthy(node)
    assert has(insecure.master, "kept")


def test_a_waiting_node_is_unhealthy_without_its_agent(insecure: Lab) -> None:
    node = insecure.nodes[0]
    start_healthy(node)
    node.agent.stop(signal.SIGKILL)
    wait_until(lambda: not is_healthy(node), START_SECONDS, "the node is unhealthy")


def test_a_node_is_unhealthy_while_it_recovers(insecure: Lab, tmp_path: pathlib.Path) -> None:
    faults = start_with_faults(insecure, tmp_path, sign_in="off")
    node = insecure.followers[0]
    node.agent.stop(signal.SIGKILL)
    node.agent = None
    with faults[node].armed("rill-agent", "fdatasync", HANG, 1, times=FOR_EVER):
        node.launch()
        wait_until(lambda: faults[node].hits, START_SECONDS, "the recovery hangs")
        assert not is_healthy(node)
    start_healthy(node)
