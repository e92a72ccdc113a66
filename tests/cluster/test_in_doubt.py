"""After a power failure, a member keeps the last events of its Raft log until it knows their fate."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest

import damage
from copies import export_lost, ids_in, install, set_aside, snapshot
from disk_faults import FOR_EVER, HANG, add_faults
from events import event, stored_ids, write
from lab import CALM, ClusterNode, Lab
from members import await_log, command, refusal
from node import START_SECONDS, noise, wait_until
from stores import MIB, append_each, append_mib, await_events, await_master_among

LOG_KEEP_MB = 4


@pytest.fixture
def lab(make_lab: Callable[..., Lab]) -> Lab:
    """Each node has a snapshot from before "orders", whose one event all have now."""
    lab = make_lab(log_keep_mb=LOG_KEEP_MB, **CALM)
    lab.start()
    for node in lab.nodes:
        node.stop()
    lab.snapshots = {node: snapshot(node) for node in lab.nodes}
    lab.start()
    lab.first = append_each(lab.master, "orders", 1)
    for node in lab.nodes:
        await_events(node, "orders", lab.first)
    return lab


def forget_unflushed(node: ClusterNode) -> None:
    """Only the Raft log and the vote were flushed."""
    old = node.lab.snapshots[node]
    damage.swap_with_snapshot(node.store, old)
    damage.swap_with_snapshot(node.store / "raft", old / "raft")
    for name in "progress", "witness":
        (node.store / "raft" / name).unlink(missing_ok=True)


def append_and_lose_power(lab: Lab, events: list[dict], rolls_back: bool) -> tuple[ClusterNode, ClusterNode]:
    """One replica is away, and the other may go back to its snapshot.  Returns the master,
    which is still down, and its successor."""
    old, (replica, away) = lab.master, lab.followers
    away.crash()
    write(old, "orders", events)
    old.crash()
    replica.crash()
    forget_unflushed(old)
    if rolls_back:
        install(replica, lab.snapshots[replica])
    replica.launch()
    away.launch()
    return old, await_master_among([replica, away])


def trim_logs(master: ClusterNode) -> None:
    segments = [file for node in master.lab.nodes if node.is_up for file in node.store.glob("raft/*.log")]
    append_mib(master, "large", 2 * LOG_KEEP_MB)
    wait_until(lambda: not any(map(Path.exists, segments)), START_SECONDS, "the logs are trimmed")


def return_and_settle(node: ClusterNode) -> None:
    node.launch()
    node.lab.await_whole()
    wait_until(lambda: not [*node.store.glob("raft/in-doubt*"), *node.store.glob("set-aside/pending-*")],
               START_SECONDS, "nothing is in doubt")


@pytest.mark.parametrize("size, copies", [(10, False), (MIB, False), (10, True)],
                         ids=["overwritten", "in several entries", "replaced by a copy"])
def test_the_last_copy_of_an_acknowledged_append_is_set_aside(lab: Lab, size: int, copies: bool) -> None:
    last = [event(noise(size)), event()]
    old, master = append_and_lose_power(lab, last, rolls_back=True)
    if copies:
        trim_logs(master)
    return_and_settle(old)
    await_log(old, "events were set aside")
    assert ("copied the store" in old.output) == copies
    assert ids_in(export_lost(old)) == [each["eventId"] for each in last]


def test_it_holds_up_a_purge_until_it_is_put_back(lab: Lab) -> None:
    last = event({"paid": 100})
    old, master = append_and_lose_power(lab, [last], rolls_back=True)
    return_and_settle(old)
    assert f"{old.base}\tset-aside" in refusal(master, "purge")
    assert "1 event(s) that the node lacks" in refusal(old, "set-aside", *set_aside(old), "--remove")

    command(master, "import", "--append", export_lost(old))
    command(old, "set-aside", *set_aside(old), "--remove")
    assert stored_ids(old, "orders") == [*lab.first, last["eventId"]]
    wait_until(lambda: json.loads(command(master, "purge-status", "--json"))["isComplete"],
               START_SECONDS, "the purge is complete")


def test_kills_amid_setting_it_aside_leave_one_folder(lab: Lab, tmp_path: Path) -> None:
    last = event()
    old, _ = append_and_lose_power(lab, [last], rolls_back=True)
    fault = add_faults(lab, tmp_path)[old]
    for file in "reason", "in-doubt.ndjson":
        fault.forget()
        with fault.armed("rill-agent", "rename", HANG, 1, times=FOR_EVER, file=file):
            old.launch()
            wait_until(lambda: fault.hits, START_SECONDS, f"it hangs in renaming {file}")
            old.crash()
    return_and_settle(old)
    assert ids_in(export_lost(old)) == [last["eventId"]]


@pytest.mark.parametrize("is_resent", [False, True], ids=["committed", "overwritten, and sent again"])
def test_events_that_the_cluster_has_leave_nothing_to_do(lab: Lab, is_resent: bool) -> None:
    last = event()
    old, master = append_and_lose_power(lab, [last], rolls_back=is_resent)
    if is_resent:
        append_mib(master, "meanwhile", 2)  # so that the node catches up in several steps
        write(master, "orders", [last])
    return_and_settle(old)
    await_events(old, "orders", [*lab.first, last["eventId"]])
    assert set_aside(old) == []
