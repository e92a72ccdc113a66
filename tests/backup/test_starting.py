"""A lone node serves no store that it can know to be older than its backup."""

import os
import signal

import pytest

from erasing import erase
from node import Node, wait_until
from shipping import (SECONDS, Site, await_line, await_log, await_serving, await_shipped, crash, ctl, lose_disk,
                      patient_forks, read, run_rillctl, serves, succeeded, values, write)
from starting import await_wait, choose, has_set_aside, roll_back_disk, snapshot_disk


def fall_behind(site: Site, keeps_run: bool, **settings) -> tuple[Node, int]:
    """A stopped node that lacks the stream "paid" and an erasure; and the last position that it lacks."""
    node = site.shipper(**settings)
    write(node, "customer", "private")
    node.stop()
    snapshot_disk(node)
    node.start()
    erase(node, stream="customer", number=0)
    last = write(node, "paid", 1, 2)
    await_shipped(node)
    roll_back_disk(node, keeps_run)
    return node, last


def assert_caught_up(node: Node, last: int) -> None:
    await_serving(node)
    assert (values(node, "paid"), values(node, "customer")) == ([1, 2], [None])
    assert write(node, "new", 1) > last
    await_line(node, "main")


def test_it_catches_up_on_its_own_last_run_and_needs_nobody(site: Site) -> None:
    node, last = fall_behind(site, keeps_run=True)
    node.start()
    assert_caught_up(node, last)
    assert not has_set_aside(node)
    succeeded(ctl(node, "purge"))


def test_after_another_run_it_waits_and_names_both_commands(site: Site) -> None:
    node, last = fall_behind(site, keeps_run=False)
    before = site.bucket.objects()
    node.launch()
    problem = await_wait(node)
    assert "Another run" in problem["cause"] and "`rillctl backup keep-store`" in problem["advice"]
    assert not serves(node) and site.bucket.objects() == before
    choose(node, "catch-up")
    assert_caught_up(node, last)


def test_it_does_not_catch_up_by_itself_without_backup_restore(site: Site) -> None:
    node, _ = fall_behind(site, keeps_run=True, backup_restore=False)
    node.launch()
    await_log(node, '"backup_restore" is false')
    assert node.stop() == 0


def test_a_store_that_is_kept_takes_over_and_is_not_asked_again(site: Site) -> None:
    node, last = fall_behind(site, keeps_run=False)
    node.launch()
    choose(node, "keep-store")
    assert write(node, "new", 1) > last
    await_line(node, "main")
    node.stop()
    node.start()
    assert values(node, "paid") == [] and values(site.restore("--timeline", 1), "paid") == [1, 2]
    assert "not waiting" in ctl(node, "backup", "catch-up").stderr


def test_without_the_bucket_it_serves_and_its_new_events_are_never_deleted(site: Site) -> None:
    node, last = fall_behind(site, keeps_run=True)
    site.bucket.set_reachable(False)
    node.start()
    write(node, "meanwhile", 1)
    crash(node)
    site.bucket.set_reachable(True)
    node.launch()
    await_log(node, "other commits in their place")
    choose(node, "catch-up")
    assert_caught_up(node, last)
    assert "meanwhile" in succeeded(ctl(node, "set-aside", next((node.data / "store/set-aside").iterdir()).name))


def test_a_bucket_that_hangs_holds_up_only_the_first_start_and_not_for_ever(site: Site) -> None:
    node = site.shipper()
    write(node, "paid", 1)
    crash(node)
    (site.bucket.folder / "catalog").unlink()
    os.mkfifo(site.bucket.folder / "catalog")
    node.launch()
    await_serving(node)
    os.kill(node.worker_pids()[0], signal.SIGKILL)
    wait_until(lambda: node.output.count("master at") == 3, SECONDS, "the agent has restarted")
    assert node.output.count("cannot be compared with its backup") == 1


def test_a_store_that_was_made_before_the_setting_is_empty(site: Site) -> None:
    live = site.shipper()
    write(live, "paid", 1)
    live.stop()
    node = site.new_node()
    node.start()
    node.stop()
    node.settings["backup_url"] = site.bucket.url
    node.launch()
    await_serving(node)
    assert values(node, "paid") == [1] and not has_set_aside(node)


@pytest.mark.parametrize("kind", ["continuous", "folder"])
def test_a_restored_store_is_behind_what_was_shipped_since(site: Site, kind: str) -> None:
    live, node = site.shipper(), site.new_node(backup_url=site.bucket.url)
    write(live, "paid", 1)
    await_shipped(live)
    if kind == "folder":
        succeeded(ctl(live, "backup", site.top / "folder"))
    node.data.mkdir(exist_ok=True)
    succeeded(run_rillctl("restore", site.top / "folder" if kind == "folder" else site.bucket.url,
                          "--to", node.data / "store"))
    write(live, "paid", 2)
    live.stop()
    node.launch()
    choose(node, "catch-up")
    assert values(node, "paid") == [1, 2]


def test_a_restore_to_an_earlier_moment_is_never_behind(site: Site) -> None:
    live = site.shipper()
    moment = write(live, "cart", "right")
    write(live, "cart", "wrong")
    live.stop()
    assert values(site.restore("--until", moment, backup_url=site.bucket.url), "cart") == ["right"]


def test_a_node_that_restores_itself_beside_a_busy_original_does_so_once(site: Site) -> None:
    live, staging = site.shipper(), site.new_node(backup_url=site.bucket.url)
    with patient_forks():
        staging.launch()
    wait_until(lambda: write(live, "paid", 1) and serves(staging), SECONDS, "it serves")
    await_line(staging, "side")
    assert staging.output.count("restoring timeline") == 1


def test_a_side_line_catches_up_on_itself_and_not_on_the_original(site: Site) -> None:
    live = site.shipper()
    with patient_forks():
        staging = site.shipper()
        await_line(staging, "side")
        staging.stop()
        snapshot_disk(staging)
        staging.start()
        for node in live, staging:
            write(node, "paid", node.base)
            await_shipped(node)
        roll_back_disk(staging, keeps_run=True)
        staging.launch()
    await_serving(staging)
    assert values(staging, "paid") == [staging.base]


def test_an_old_disk_catches_up_on_the_store_that_has_taken_over(site: Site) -> None:
    node, _ = fall_behind(site, keeps_run=True)
    successor = site.shipper()
    await_line(successor, "main")
    write(successor, "paid", 3)
    await_shipped(successor)
    events = read(successor)
    lose_disk(successor)
    node.launch()
    await_log(node, "Another store has continued")
    choose(node, "catch-up")
    assert read(node)[:len(events)] == events


def test_a_copy_of_any_age_serves(site: Site) -> None:
    node, _ = fall_behind(site, keeps_run=True)
    node.settings["copy"] = True
    node.launch()
    await_serving(node)
    assert values(node, "paid") == []


def test_an_empty_node_says_what_keeps_it_from_restoring(site: Site) -> None:
    live = site.shipper()
    write(live, "paid", 1)
    await_shipped(live)
    lose_disk(live)
    site.bucket.set_reachable(False)
    live.launch()
    await_log(live, "does not start until it can read its backup")
    cause = live.output.rpartition("is false: ")[2].splitlines()[0]
    wait_until(lambda: cause in " ".join(ctl(live, "status").stdout.split()), SECONDS, "its status has the cause")
    refusal = ctl(live, "backup", "catch-up")
    assert refusal.returncode != 0 and cause in " ".join(refusal.stderr.split())
    site.bucket.set_reachable(True)
    await_serving(live)
    assert values(live, "paid") == [1]


def test_a_missing_folder_above_a_restore_or_a_backup_is_named_as_the_cause(site: Site) -> None:
    node, missing = site.shipper(), site.top / "missing/below"
    for done in run_rillctl("restore", site.bucket.url, "--to", missing), ctl(node, "backup", missing):
        assert done.returncode != 0 and "the folder above it does not exist" in " ".join(done.stderr.split())


def restore_folder(site: Site, node: Node) -> None:
    lose_disk(node)
    node.data.mkdir()
    succeeded(run_rillctl("restore", site.top / "folder", "--to", node.data / "store"))


def test_a_folder_backup_waits_if_a_later_timeline_has_events(site: Site) -> None:
    node = site.shipper()
    write(node, "paid", 1)
    succeeded(ctl(node, "backup", site.top / "folder"))
    node.stop()
    restore_folder(site, node)
    node.start()
    write(node, "paid", 2)
    await_shipped(node)
    restore_folder(site, node)
    node.launch()
    assert "restored from an older state" in await_wait(node)["cause"]
    choose(node, "catch-up")
    assert values(node, "paid") == [1, 2]


@pytest.mark.parametrize("command,expected", [("catch-up", [1, 2]), ("keep-store", [1])])
def test_a_store_from_before_its_backup_waits(site: Site, command: str, expected: list) -> None:
    (node := site.new_node()).start()
    write(node, "paid", 1)
    succeeded(ctl(node, "backup", site.top / "folder"))
    (site.top / "first").mkdir()
    for url in str(site.top / "first"), site.bucket.url:
        node.stop()
        node.settings["backup_url"] = url
        node.start()
        await_shipped(node)
    write(node, "paid", 2)
    await_shipped(node)
    restore_folder(site, node)
    node.launch()
    assert "before that backup began" in await_wait(node)["cause"]
    choose(node, command)
    await_line(node, "main")
    await_shipped(node)
    assert values(node, "paid") == values(site.restore(), "paid") == expected


def test_a_disk_that_is_rolled_back_to_a_deleted_timeline_waits(site: Site) -> None:
    node = site.shipper()
    node.stop()
    old = snapshot_disk(node).rename(site.top / "old")
    node.start()
    write(node, "paid", 1)
    await_shipped(node)
    lose_disk(node)
    node.start()
    succeeded(ctl(node, "purge"))
    assert len(site.timelines()) == 1
    old.rename(node.data / "snapshot")
    roll_back_disk(node)
    node.launch()
    assert "has taken over" in await_wait(node)["cause"]
    choose(node, "catch-up")
    assert values(node, "paid") == [1]
