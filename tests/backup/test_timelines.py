"""A timeline goes only when its events are elsewhere, or somebody has given them up."""

import glob
import os
import shutil

import pytest

from events import ADMIN
from node import Node, wait_until
from shipping import (SECONDS, Site, await_line, await_log, await_shipped, ctl, fill, lose_disk, metric, read,
                      succeeded, values, write)
from starting import choose

JSON = {"Content-Type": "application/json"}
MESSAGES = {"Accept": "application/vnd.eventstore.competingatom+json"}


def numbers(site: Site) -> list[int]:
    return [timeline["number"] for timeline in site.catalog()["timelines"]]


def roll_back(site: Site) -> Node:
    """A stopped node that lacks the stream "paid", which timeline 1 has."""
    node = site.shipper()
    node.stop()
    snapshot = shutil.copytree(node.data / "store", site.top / "snapshot")
    node.start()
    write(node, "paid", 1, 2, 3)
    await_shipped(node)
    node.stop()
    shutil.rmtree(node.data / "store")
    snapshot.rename(node.data / "store")
    return node


def start_shipping(node: Node) -> Node:
    node.start()
    await_shipped(node)
    return node


def keep_store(node: Node) -> Node:
    """Start a node that is behind its backup, and have it take over as it is."""
    node.launch()
    choose(node, "keep-store")
    await_shipped(node)
    await_line(node, "main")
    return node


def restart_a_month_later(node: Node) -> None:
    node.stop()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LD_PRELOAD", glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0])
        patch.setenv("FAKETIME", "+30d")
        patch.setenv("FAKETIME_DONT_FAKE_MONOTONIC", "1")
        node.start()


def assert_purge_waits_for_timeline_1(node: Node) -> None:
    done = ctl(node, "purge")
    assert done.returncode == os.EX_TEMPFAIL and "backup forget 1 --force" in done.stderr


def test_commits_that_a_rolled_back_disk_lacks_go_only_by_force(site: Site) -> None:
    node = keep_store(roll_back(site))
    assert_purge_waits_for_timeline_1(node)
    assert "no other timeline has" in ctl(node, "backup", "forget", 1).stderr
    assert values(site.restore("--timeline", 1), "paid") == [1, 2, 3]
    succeeded(ctl(node, "backup", "forget", 1, "--force"))
    succeeded(ctl(node, "purge"))


def test_they_stay_although_the_disk_went_on_without_its_backup(site: Site) -> None:
    node = roll_back(site)
    url = node.settings.pop("backup_url")
    node.start()
    for n in range(20):
        write(node, "other", n)
    assert node.request("DELETE", "/streams/other").status == 204
    succeeded(ctl(node, "scavenge"))
    for _ in range(5):  # each start counts as a commit
        node.stop()
        node.start()
    node.stop()
    node.settings["backup_url"] = url
    assert_purge_waits_for_timeline_1(keep_store(node))


def test_they_stay_although_the_disk_lost_its_journal_before_it_reached_the_backup(site: Site) -> None:
    node = roll_back(site)
    url, node.settings["backup_url"] = node.settings["backup_url"], "file:///dev/null/not-mounted"
    node.start()
    for n in range(20):
        write(node, "other", n)
    node.stop()
    shutil.rmtree(node.data / "store/journal")
    node.settings["backup_url"] = url
    assert_purge_waits_for_timeline_1(keep_store(node))


def test_they_outlast_the_window_and_a_lost_disk(site: Site) -> None:
    node = keep_store(roll_back(site))
    lose_disk(node)
    await_line(start_shipping(node), "main")
    restart_a_month_later(node)
    wait_until(lambda: numbers(site) == [1, 3], SECONDS, "the lost disk's timeline expires")
    await_log(node, "keeping a timeline beyond backup_days")
    node.stop()
    assert_purge_waits_for_timeline_1(start_shipping(node))
    assert values(site.restore("--timeline", 1), "paid") == [1, 2, 3]


def test_a_clock_that_was_once_ahead_is_no_sign_of_a_rollback(site: Site) -> None:
    """The last commit that is shipped has no event, and so is older than the last event."""
    node = site.shipper()
    restart_a_month_later(node)
    write(node, "cart", 1)
    assert node.request("PUT", "/subscriptions/cart/billing", '{"startFrom": 0}', {**ADMIN, **JSON}).status == 201
    node.stop()
    node.start()
    assert node.request("GET", "/subscriptions/cart/billing/1", headers={**ADMIN, **MESSAGES}).json()["entries"]
    await_shipped(node)
    node.stop()
    url = node.settings.pop("backup_url")
    node.start()
    write(node, "cart", 2)
    node.stop()
    node.settings["backup_url"] = url
    start_shipping(node)
    assert numbers(site) == [1]


@pytest.mark.parametrize("tries", [1, 2])
def test_a_restore_to_an_earlier_moment_gives_later_commits_up(site: Site, tries: int) -> None:
    node = site.shipper()
    moment = write(node, "cart", "right")
    write(node, "cart", "wrong")
    await_shipped(node)
    for _ in range(tries):
        node.stop()
        node = site.restore("--until", moment, "--timeline", 1, backup_url=site.bucket.url)
        await_shipped(node)
    assert len(numbers(site)) == tries + 1
    succeeded(ctl(node, "purge"))
    assert numbers(site) == [tries + 1]


def test_a_restore_gives_up_nothing_that_is_shipped_after_it(site: Site) -> None:
    node, restored = site.shipper(), site.new_node(backup_url=site.bucket.url)
    succeeded(site.try_restore(restored))
    write(node, "paid", 1)
    await_shipped(node)
    node.stop()
    assert_purge_waits_for_timeline_1(keep_store(restored))


def test_a_store_that_is_switched_off_keeps_what_it_has_offloaded(
        site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "500000")
    live = site.shipper(local_segments_mb=1)
    fill(live, "old", 2000)
    wait_until(lambda: metric(live, "offloaded_bytes"), SECONDS, "it offloads")
    await_shipped(live)
    live.stop()
    staging = site.shipper()
    assert staging.request("DELETE", "/streams/old").status == 204
    assert_purge_waits_for_timeline_1(staging)
    assert "has offloaded events" in ctl(staging, "backup", "forget", 1).stderr
    staging.stop()
    live.start()
    assert numbers(site) == [1, 2] and len(read(live, "old")) == 2000
