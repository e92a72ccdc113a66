"""When a new master may speak, and an old one may not."""

import signal

import pytest

from disk_faults import FOR_EVER, HANG, start_with_faults
from netns import PRIVATE
from node import START_SECONDS, wait_until

REQUIRED = {"ES-RequireMaster": "True"}
LONG_HEARTBEAT_MS = 10000
ELECTION_SECONDS = 2 * LONG_HEARTBEAT_MS / 1000  # no replica stands sooner


def answers_as_master(node):
    return node.request_once("GET", "/streams/seen/0",
                             headers=REQUIRED).status == 200


def lead(make_lab, heartbeat_ms):
    """A lab, its master, which has an event, and the others."""
    lab = make_lab(heartbeat_ms=heartbeat_ms)
    lab.start()
    lab.master.store_event("seen", {})
    wait_until(lambda: answers_as_master(lab.master), START_SECONDS,
               "the master answers")
    return lab, lab.master, lab.followers


def test_a_node_that_cannot_be_reached_may_still_be_master(make_lab):
    """Refused connections, as a firewall may answer them, prove nothing."""
    lab, old, others = lead(make_lab, heartbeat_ms=500)
    lab.networks.wall_off(old.machine, PRIVATE)
    wait_until(lambda: any(map(answers_as_master, others)), START_SECONDS,
               "there is another master")
    assert not answers_as_master(old)


def test_nobody_waits_for_a_master_that_is_stopped(make_lab):
    _, old, others = lead(make_lab, heartbeat_ms=LONG_HEARTBEAT_MS)
    old.stop()
    wait_until(lambda: any(map(answers_as_master, others)), ELECTION_SECONDS / 2,
               "another is master before the old one is missed")


@pytest.mark.parametrize("program", ["custodian", "all"])
def test_a_master_that_is_killed_has_a_successor_with_its_events(make_lab, program):
    lab, old, others = lead(make_lab, heartbeat_ms=100)
    last = old.store_event("seen", {}).headers["es-currentversion"]
    if program == "all":
        old.crash()
    else:
        old.signal(program, signal.SIGKILL)
    answer = others[0].store_event("seen", {})
    assert int(answer.headers["es-currentversion"]) == int(last) + 1
    lab.start()


def test_a_master_that_stands_still_is_replaced(make_lab):
    """What the others go on saying to each other is no sign of its life."""
    lab = make_lab()
    lab.start()
    old, others = lab.master, lab.followers
    old.machine.signal_all(signal.SIGSTOP)
    wait_until(lambda: "master" in [node.role for node in others],
               START_SECONDS, "another node is master")
    old.machine.signal_all(signal.SIGCONT)
    lab.await_whole()


def test_a_master_whose_disk_is_full_is_replaced(make_lab, tmp_path):
    """And takes part again when its disk has room."""
    lab = make_lab()
    faults = start_with_faults(lab, tmp_path)
    old, others = lab.master, lab.followers
    with faults[old].armed("", "statvfs", "ENOSPC", 1, times=FOR_EVER):
        wait_until(lambda: lab.find_master() in others, START_SECONDS,
                   "another node is master")
        others[0].store_event("kept", {})
    lab.await_whole()


def test_where_all_disks_are_full_the_master_stays(make_lab, tmp_path):
    """Nobody could do better, and reads go on."""
    lab = make_lab()
    faults = start_with_faults(lab, tmp_path)
    old = lab.master
    for fault in faults.values():
        fault.arm("", "statvfs", "ENOSPC", 1, times=FOR_EVER)
    wait_until(lambda: old.once.append("some", {}).status == 503, START_SECONDS,
               "the disk is full")
    before = faults[old].hits
    wait_until(lambda: faults[old].hits > before + 20, START_SECONDS,
               "it has looked for room again and again")
    assert lab.master is old


def test_the_node_that_has_room_for_appends_becomes_master(make_lab, tmp_path):
    """Those that have only their reserve left still store what it writes."""
    lab = make_lab()
    faults = start_with_faults(lab, tmp_path)
    old, (tight, roomy) = lab.master, lab.followers
    for node in tight, old:
        faults[node].arm("", "statvfs", "EDQUOT", 1, times=FOR_EVER)
    wait_until(lambda: lab.find_master() is roomy, START_SECONDS,
               "the node with room is master")
    roomy.store_event("kept", {})


def test_a_master_whose_disk_hangs_is_replaced(make_lab, tmp_path):
    lab = make_lab()
    faults = start_with_faults(lab, tmp_path)
    old, others = lab.master, lab.followers
    old.store_event("kept", {})
    with faults[old].armed("", "fdatasync", HANG, 1, times=FOR_EVER):
        others[0].store_event("kept", {})
        assert faults[old].hits > 0
        wait_until(lambda: lab.find_master() in others, START_SECONDS,
                   "another node is master")


@pytest.mark.fault_run
def test_a_replica_whose_store_hangs_begins_anew(make_lab, tmp_path):
    """It would elect nobody, should the master be lost."""
    lab = make_lab()
    faults = start_with_faults(lab, tmp_path)
    hung = lab.followers[0]
    wait_until(lambda: hung.append("before", {}).status == 201, START_SECONDS,
               "it is through with its start, which nobody watches")
    before = hung.pids_of("custodian")
    # Every call: a single one may be that of the thread that records statistics.
    with faults[hung].armed("rill-agent", "statvfs", HANG, 1, times=FOR_EVER):
        wait_until(lambda: hung.pids_of("custodian") not in ([], before),
                   START_SECONDS, "it has another agent")
    lab.await_whole()
