"""When a new master may speak, and an old one may not."""

import contextlib
import os
import pathlib
import signal
import sys
import time

from netns import PRIVATE
from node import START_SECONDS, wait_until

sys.path.append(os.path.join(os.path.dirname(__file__), "../crash"))
from fault import FOR_EVER, HANG, Fault  # noqa: E402

REQUIRED = {"ES-RequireMaster": "True"}
HEARTBEAT_MS = 3000
LEASE_SECONDS = 3 * HEARTBEAT_MS / 1000  # of a master that nobody follows


def answers_as_master(node):
    return node.request_once("GET", "/streams/seen/0",
                             headers=REQUIRED).status == 200


def watches_lifeline(node):
    """Its agent then has two descriptors of one connection."""
    custodian, = node.pids_of("custodian")
    files = []
    for fd in pathlib.Path(f"/proc/{custodian}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            files.append(os.readlink(fd) if int(fd.name) > 2 else "")
    return any(files.count(name) > 1 for name in files if name.startswith("socket:"))


def lead(make_lab, heartbeat_ms=HEARTBEAT_MS):
    """A lab, its master, which has an event, and the others."""
    lab = make_lab(heartbeat_ms=heartbeat_ms)
    lab.start()
    lab.master.store_event("seen", {})
    wait_until(lambda: answers_as_master(lab.master), START_SECONDS,
               "the master answers")
    return lab, lab.master, lab.followers


def test_a_node_that_cannot_be_reached_may_still_be_master(make_lab):
    """Refused connections, as a firewall may answer them, prove nothing."""
    lab, old, others = lead(make_lab, heartbeat_ms=1000)
    lab.networks.wall_off(old.machine, PRIVATE)
    wait_until(lambda: any(map(answers_as_master, others)), START_SECONDS,
               "there is another master")
    assert not answers_as_master(old)


def test_nobody_waits_for_a_master_whose_agent_says_that_it_is_none(make_lab):
    """Its processes have died, and others have been started."""
    _, old, others = lead(make_lab)
    old.signal("custodian", signal.SIGKILL)
    wait_until(lambda: any(map(answers_as_master, others)), LEASE_SECONDS,
               "another is master before the old one's time has passed")


def test_nobody_waits_for_a_master_whose_processes_are_all_dead(make_lab):
    """Nothing is started again there: only its kernel speaks."""
    heartbeat = 2
    _, old, others = lead(make_lab, heartbeat_ms=1000 * heartbeat)
    for node in others:
        wait_until(lambda node=node: watches_lifeline(node), START_SECONDS,
                   "the replica watches the master's lifeline")
    # An agent that has restarted does not know to whom the last one was bound.
    if any(node.output.count("recovered in") > 1 for node in others):
        time.sleep(3 * heartbeat)
    old.crash()
    wait_until(lambda: any(map(answers_as_master, others)), 2 * heartbeat,
               "another is master before the old one's time has passed")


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


def start_with_faults(lab, tmp_path):
    """What can fail at each node."""
    faults = {}
    for node in lab.nodes:
        folder = tmp_path / f"fault{node.data.name}"
        folder.mkdir()
        faults[node] = Fault(folder, node.store)
        node.more_environment = faults[node].environment()
        node.configure([n.member for n in lab.nodes])
    lab.start()
    return faults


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


def test_a_master_whose_disk_hangs_is_replaced(make_lab, tmp_path):
    lab = make_lab()
    faults = start_with_faults(lab, tmp_path)
    old, others = lab.master, lab.followers
    old.store_event("kept", {})
    with faults[old].armed("", "fdatasync", HANG, 1, times=FOR_EVER,
                           file="log."):
        others[0].store_event("kept", {})
        assert faults[old].hits > 0
        wait_until(lambda: lab.find_master() in others, START_SECONDS,
                   "another node is master")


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
