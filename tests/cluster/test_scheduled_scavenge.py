"""Scheduled scavenges, and what a purge does to the names of partitions, in a cluster."""

from auto_scavenge import await_state, logs_held, make_due, results, send, status
from erasing import erase
from events import ADMIN, event, get, path, write
from lab import Lab
from node import START_SECONDS, wait_until
from residue import MARK, files_with_mark
from stores import assert_sound, rillctl


def test_a_replica_takes_the_schedule_for_all_nodes(healed: Lab) -> None:
    assert send(healed.followers[0], "configure", {"schedule": "0 0 29 2 *"}) == 200
    assert {status(node)["schedule"] for node in healed.nodes} == {"0 0 29 2 *"}


def test_a_replica_takes_a_scavenge_that_only_syncs(healed: Lab) -> None:
    replica = healed.followers[0]
    assert replica.request("POST", "/admin/scavenge?syncOnly=true", "", ADMIN).status == 200
    wait_until(lambda: get(replica, "/admin/scavenge/last", headers=ADMIN).json()["scavengeResult"] == "Success",
               START_SECONDS, "it has ended")


def test_the_next_master_completes_the_cycle(healed: Lab) -> None:
    master, other = healed.master, healed.followers[0]
    with logs_held(master.store):
        make_due(master)
        wait_until(lambda: get(other, path("$scavenges"), headers=ADMIN).status == 200, START_SECONDS, "it has begun")
        master.stop()
    await_state(other, "Waiting")
    wait_until(lambda: results(other) == ["Interrupted", "Success"], START_SECONDS, "both are recorded")


def test_no_node_keeps_the_names_of_deleted_partitions(healed: Lab) -> None:
    master = healed.master
    for n in range(40):
        stream = f"$projections-p-{MARK}{n}{'x' * 900}-result"
        write(master, stream, [event()], ADMIN)
        assert master.request("DELETE", path(stream), headers=ADMIN).status == 204
    write(master, "$projections-p-result", [event({"by": MARK})], ADMIN)
    assert erase(healed.followers[0], stream="$projections-p-result")["events"] == 1
    assert rillctl(master, "purge")[0] == 0
    assert [files_with_mark(node.store) for node in healed.nodes] == [[]] * len(healed.nodes)
    assert_sound(healed)
