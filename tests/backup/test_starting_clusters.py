"""Founding, rebuilding and restoring a cluster take the most advanced of its members and its backup."""

import re
import shutil

import pytest

from node import Node, wait_until
from shipping import (SECONDS, Site, await_line, await_log, await_master, await_serving, await_shipped, crash, ctl, fill,
                      lose_disk, metric, patient_forks, serves, succeeded, values, write)
from starting import find_wait, has_set_aside, roll_back_disk, snapshot_disk


def launch(nodes: list[Node]) -> None:
    for node in nodes:
        node.launch()


def ship(nodes: list[Node], *data: object) -> int:
    position = write(master := await_master(nodes), "paid", *data)
    await_shipped(master)
    return position


def await_values(nodes: list[Node], expected: list) -> None:
    """No node serves anything else first."""
    for node in nodes:
        await_serving(node)
        assert values(node, "paid") == expected
    await_master(nodes)


def rebuild(node: Node, *options: str) -> None:
    wait_until(lambda: ctl(node, "rebuild-cluster", *options).returncode == 0, SECONDS, "it takes the command")


def rolled_back_cluster(site: Site) -> list[Node]:
    """Stopped nodes that have the first of two events."""
    nodes = site.cluster()
    ship(nodes, 1)
    await_values(nodes, [1])
    for node in nodes:
        crash(node)
        snapshot_disk(node)
    launch(nodes)
    ship(nodes, 2)
    for node in nodes:
        crash(node)
    for node in nodes:
        roll_back_disk(node)
    return nodes


def test_disks_that_are_lost_in_turn_come_back(site: Site) -> None:
    nodes = site.cluster()
    ship(nodes, 1)
    await_values(nodes, [1])
    for node in nodes[:2]:
        lose_disk(node)
    launch(nodes[:2])
    for node in nodes[:2]:
        wait_until(lambda node=node: node.output.count("waiting for the cluster to elect"), SECONDS, "it hears of data")
    lose_disk(nodes[2])
    nodes[2].launch()
    await_values(nodes, [1])


def test_a_rebuild_of_empty_nodes_restores_the_backup(site: Site) -> None:
    nodes = site.cluster()
    ship(nodes, 1)
    for node in nodes:
        lose_disk(node)
    launch(nodes[:2])
    rebuild(nodes[0])
    await_values(nodes[:2], [1])


def test_a_survivor_that_lags_does_not_serve_and_catches_up_when_it_is_rebuilt(site: Site) -> None:
    survivor = rolled_back_cluster(site)[0]
    survivor.launch()
    await_log(survivor, "serves only once there is a master")
    assert not serves(survivor)
    rebuild(survivor)
    await_values([survivor], [1, 2])
    assert not has_set_aside(survivor)


def test_a_cluster_that_is_rolled_back_catches_up(site: Site) -> None:
    nodes = rolled_back_cluster(site)
    launch(nodes)
    await_values(nodes, [1, 2])
    assert not any(map(has_set_aside, nodes))
    ship(nodes, 3)
    assert values(site.restore(), "paid") == [1, 2, 3]


def test_a_purge_names_the_hold_that_a_rolled_back_replica_waits_for(site: Site) -> None:
    nodes = site.cluster(local_segments_mb=1)
    replica = next(node for node in nodes if node is not await_master(nodes))
    fill(await_master(nodes), "old", 2000)
    wait_until(lambda: metric(replica, "offloaded_bytes"), SECONDS, "the replica has offloaded")
    replica.stop()
    snapshot_disk(replica)
    replica.launch()
    await_serving(replica)
    succeeded(ctl(await_master(nodes), "purge"))  # by its end, the replica's hold is that of this run
    roll_back_disk(replica)
    replica.launch()
    await_serving(replica)
    done = ctl(await_master(nodes), "purge")
    assert done.returncode == 75 and "release-hold" in done.stdout + done.stderr, done.stdout + done.stderr
    succeeded(ctl(replica, *re.search("`rillctl (backup release-hold .*?)`", done.stdout + done.stderr)[1].split()))
    wait_until(lambda: ctl(await_master(nodes), "purge").returncode == 0, SECONDS, "a purge completes")


def test_a_purge_says_that_a_replica_cannot_reach_the_backup(site: Site) -> None:
    nodes = site.cluster()
    ship(nodes, 1)
    replica = next(node for node in nodes if node is not await_master(nodes))
    replica.stop()
    replica.settings["backup_url"] = str(site.top / "unmounted/objects")
    replica.launch()
    await_serving(replica)
    done = ctl(await_master(nodes), "purge")
    assert done.returncode == 75 and f"{replica.base}\tblocked" in done.stdout, done.stdout + done.stderr


def test_a_purge_says_that_a_running_replica_has_lost_the_backups_volume(site: Site) -> None:
    nodes = site.cluster()
    ship(nodes, 1)
    replica, volume = next(node for node in nodes if node is not await_master(nodes)), site.top / "volume"
    volume.symlink_to(site.bucket.folder)
    replica.stop()
    replica.settings["backup_url"] = str(volume)
    replica.launch()
    await_serving(replica)
    succeeded(ctl(await_master(nodes), "purge"))  # so it has read the catalog
    volume.unlink()
    volume.mkdir()
    done = ctl(await_master(nodes), "purge")
    assert done.returncode == 75 and f"{replica.base}\tblocked" in done.stdout, done.stdout + done.stderr


def test_members_with_events_that_the_backup_lacks_set_their_stores_aside(site: Site) -> None:
    nodes = rolled_back_cluster(site)
    site.bucket.set_reachable(False)
    launch(nodes)
    write(await_master(nodes), "paid", "other")
    for node in nodes:
        await_serving(node)
        wait_until(lambda node=node: values(node, "paid") == [1, "other"], SECONDS, "it has the event")
    for node in nodes:
        crash(node)
    site.bucket.set_reachable(True)
    launch(nodes)
    leader = wait_until(lambda: next((node for node in nodes if "other commits in their place" in node.output), None),
                        SECONDS, "the leader waits")
    succeeded(ctl(leader, "backup", "catch-up"))
    await_values(nodes, [1, 2])
    assert all(map(has_set_aside, nodes))


def test_a_majority_that_is_rolled_back_waits_for_the_last_node_or_a_command(site: Site) -> None:
    nodes = rolled_back_cluster(site)[:2]
    launch(nodes)
    leader = wait_until(lambda: next((node for node in nodes if "waits for all nodes" in node.output), None),
                        SECONDS, "the leader waits")
    assert find_wait(leader) and not any(serves(node) for node in nodes)
    succeeded(ctl(leader, "backup", "keep-store"))
    await_values(nodes, [1])
    assert ship(nodes, 3) > 2 ** 32
    wait_until(lambda: [timeline["line"] for timeline in site.timelines()] == ["side", "main"], SECONDS, "it takes over")


def test_a_cluster_that_was_formed_before_the_setting_is_empty(site: Site) -> None:
    live = site.shipper()
    write(live, "paid", 1)
    live.stop()
    nodes = site.launch_cluster(backup_restore=False)
    await_values(nodes, [])
    for node in nodes:
        crash(node)
        del node.settings["backup_restore"]
    launch(nodes)
    await_values(nodes, [1])
    assert not any(map(has_set_aside, nodes))


def restore_on_one_node(site: Site) -> list[Node]:
    """Stopped nodes.  The first has a store from before the second event."""
    nodes = site.cluster()
    moment = ship(nodes, "right")
    ship(nodes, "wrong")
    for node in nodes:
        crash(node)
    shutil.rmtree(nodes[0].data / "store")
    succeeded(site.try_restore(nodes[0], "--until", moment))
    nodes[0].launch()
    wait_until(lambda: ctl(nodes[0], "cluster").returncode == 0, SECONDS, "it listens")
    return nodes


def test_a_majority_with_its_old_stores_does_not_override_a_restore(site: Site) -> None:
    nodes = restore_on_one_node(site)
    launch(nodes[1:])
    for node in nodes[1:]:
        await_log(node, "restored to an earlier moment")
    assert not any(serves(node) for node in nodes)
    rebuild(nodes[0], "--force")
    await_values(nodes, ["right"])


def test_a_rebuild_prefers_a_restore_to_the_store_that_has_the_mistake(site: Site) -> None:
    nodes = restore_on_one_node(site)[:2]
    nodes[1].launch()
    await_log(nodes[1], "restored to an earlier moment")
    rebuild(nodes[1])
    await_values(nodes, ["right"])


def test_the_founder_is_a_node_that_knows_of_the_backup(site: Site) -> None:
    nodes = site.cluster()
    ship(nodes, 1)
    for node in nodes:
        lose_disk(node)
    del nodes[0].settings["backup_url"]
    launch(nodes)
    await_serving(nodes[0])
    assert values(nodes[0], "paid") == [1]


def test_a_rebuild_that_waits_for_the_backup_ends_when_the_cluster_returns(site: Site) -> None:
    nodes = site.cluster()
    ship(nodes, 1)
    for node in nodes:
        crash(node)
    lose_disk(nodes[0])
    site.bucket.set_reachable(False)
    nodes[0].launch()
    rebuild(nodes[0])
    await_log(nodes[0], "does not start until it can read its backup")
    launch(nodes[1:])
    await_values(nodes, [1])


def stop_cluster(site: Site, role: str) -> tuple[list[Node], Node]:
    """Stopped nodes that have one event, and the one that had that role."""
    nodes = site.cluster()
    ship(nodes, 1)
    await_values(nodes, [1])
    master = await_master(nodes)
    for node in nodes:
        crash(node)
    return nodes, next(node for node in nodes if (node is master) == (role == "master"))


@pytest.mark.parametrize("role", ["master", "replica"])
def test_a_members_clone_that_runs_alone_leaves_the_timeline_to_the_cluster(site: Site, role: str) -> None:
    nodes, original = stop_cluster(site, role)
    clone = site.new_node(backup_url=site.bucket.url)
    clone.data.mkdir(exist_ok=True)
    snapshot_disk(original).rename(clone.data / "store")
    with patient_forks():
        clone.launch()
    await_log(clone, "starting anew on a new timeline")
    launch(nodes)
    await_serving(clone)
    await_line(clone, "side")
    ship(nodes, 2)
    assert [timeline["line"] for timeline in site.timelines()] == ["main", "side"]
    assert values(site.restore(), "paid") == [1, 2]


@pytest.mark.parametrize("role", ["master", "replica"])
def test_a_cluster_that_shrinks_to_a_lone_node_needs_no_command(site: Site, role: str) -> None:
    _, last = stop_cluster(site, role)
    del last.settings["cluster"]
    last.launch()
    await_serving(last)
    write(last, "paid", 2)
    await_line(last, "main")
    await_shipped(last)
    assert values(site.restore(), "paid") == [1, 2]


def test_a_rebuild_from_a_member_that_missed_a_restore_waits_for_the_main_line(site: Site) -> None:
    nodes = site.cluster()
    moment = ship(nodes, "right")
    ship(nodes, "wrong")
    await_values(nodes, ["right", "wrong"])
    for node in nodes:
        crash(node)
    restored = site.restore("--until", moment, backup_url=site.bucket.url)
    await_line(restored, "main")
    crash(restored)
    nodes[0].launch()
    rebuild(nodes[0])
    wait_until(lambda: find_wait(nodes[0]), SECONDS, "it waits for a command")
    succeeded(ctl(nodes[0], "backup", "catch-up"))
    await_values(nodes[:1], ["right"])


def test_a_member_that_goes_on_alone_skips_the_positions_of_the_others(site: Site) -> None:
    _, last = stop_cluster(site, "replica")
    del last.settings["cluster"], last.settings["backup_url"]
    last.start()
    assert write(last, "paid", 2) > 2 ** 33
