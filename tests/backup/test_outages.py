"""A bucket that is away, and stores that do not fit it."""

import glob
import shutil

import pytest

from erasing import erase
from events import ADMIN, path
from node import wait_until
from residue import MARK
from shipping import (SECONDS, Site, await_log, await_shipped, crash, ctl, fill, lose_disk, metric, read, report,
                      segments, succeeded, values, write)


def test_commits_wait_for_the_bucket_through_a_crash(site: Site) -> None:
    node = site.shipper()
    site.bucket.set_reachable(False)
    write(node, "cart-1", 1)
    wait_until(lambda: report(node)["error"] and metric(node, "backup_failing"), SECONDS, "it shows")
    wait_until(lambda: metric(node, "backup_commit_age_seconds") >= metric(node, "backup_lag_seconds") > 1,
               SECONDS, "the lag grows")
    crash(node)
    node.start()
    write(node, "cart-1", 2)
    site.bucket.set_reachable(True)
    await_shipped(node)
    assert metric(node, "backup_restarts_total") == 0
    assert values(site.restore(), "cart-1") == [1, 2]


def test_a_journal_that_overflows_loses_neither_a_moment_nor_an_erasure(site: Site, monkeypatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", str(1 << 20))
    node = site.shipper(backup_journal_mb=1)
    before = write(node, "cart-1", 1, 2)
    await_shipped(node)
    site.bucket.set_reachable(False)
    erase(node, stream="cart-1", number=0)
    during = write(node, "cart-1", 3)
    fill(node, "bulk", 8000)  # packed, it takes two files
    await_log(node, "unshipped commits")
    assert len(list((node.data / "store/journal").iterdir())) == 1
    site.bucket.set_reachable(True)
    await_shipped(node)
    assert "starting anew" in node.output and metric(node, "backup_restarts_total") >= 1
    assert read(site.restore()) == read(node)
    assert values(site.restore("--until", before), "cart-1") == [None, 2] and not site.result["rewinds"]
    assert read(site.restore("--until", during))[-1]["position"] == during and site.result["rewinds"]


def test_what_was_written_while_the_backup_was_off_is_not_missed(site: Site) -> None:
    node = site.shipper()
    for number, settings in enumerate(({}, {"backup_url": site.bucket.url})):
        node.stop()
        node.settings = settings
        node.start()
        write(node, "cart-1", number)
    await_shipped(node)
    assert values(site.restore(), "cart-1") == [0, 1]


def test_a_backup_that_is_turned_on_again_is_not_called_safe_before_its_snapshot(site: Site) -> None:
    node = site.shipper()
    node.stop()
    del node.settings["backup_url"]
    node.start()
    write(node, "cart-1", "in the gap")
    node.stop()
    node.settings["backup_url"] = site.bucket.url
    node.start()
    wait_until(lambda: report(node).get("safeUntil"), SECONDS, "the backup is called safe")
    crash(node)
    assert values(site.restore(), "cart-1") == ["in the gap"]


def test_a_disk_that_goes_back_in_time_gets_a_new_timeline(site: Site) -> None:
    node = site.shipper()
    node.stop()
    shutil.copytree(node.data / "store", site.top / "old", symlinks=True)
    node.start()
    write(node, "cart-1", "first")
    await_shipped(node)
    lose_disk(node)
    shutil.copytree(site.top / "old", node.data / "store", symlinks=True)
    site.bucket.set_reachable(False)
    node.start()
    for _ in range(3):
        write(node, "cart-1", "second")
    site.bucket.set_reachable(True)
    await_shipped(node)
    assert values(site.restore("--timeline", 1), "cart-1") == ["first"]
    assert values(site.restore(), "cart-1") == ["second"] * 3


def test_history_older_than_the_window_leaves_the_bucket(site: Site, monkeypatch) -> None:
    node = site.shipper(backup_days=3)
    moments = [write(node, "cart-0", MARK)]
    assert node.request("DELETE", path("cart-0"), headers=ADMIN).status == 204
    succeeded(ctl(node, "scavenge"))
    monkeypatch.setenv("LD_PRELOAD", glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0])
    monkeypatch.setenv("FAKETIME_DONT_FAKE_MONOTONIC", "1")
    monkeypatch.setenv("FAKETIME_FORCE_MONOTONIC_FIX", "0")
    for day in (2, 4, 6):
        node.stop()
        assert site.keys_with_mark() != []
        monkeypatch.setenv("FAKETIME", f"+{day}d")
        node.start()
        moments.append(write(node, "cart-1", day))
        wait_until(lambda: node.output.count("snapshot: ") == len(moments), SECONDS, "the day's snapshot")
    wait_until(lambda: site.keys_with_mark() == [], SECONDS, "the first day has expired")
    assert "too early" in site.try_restore(site.new_node(), "--until", moments[0]).stderr
    assert values(site.restore("--until", moments[2]), "cart-1") == [2, 4]


def test_another_store_leaves_the_backup_alone(site: Site) -> None:
    site.shipper().stop()
    before = site.bucket.objects()
    other = site.new_node(backup_url=site.bucket.url, backup_restore=False)
    other.start()
    await_log(other, "holds the backup of another store")
    other.stop()
    assert site.bucket.objects() == before


def test_an_empty_node_waits_until_it_can_read_its_backup(site: Site) -> None:
    node = site.shipper()
    write(node, "cart-1", 1)
    await_shipped(node)
    lose_disk(node)
    site.bucket.set_reachable(False)
    node.launch()
    await_log(node, "does not start until it can read its backup")
    assert node.stop() == 0 and not (node.data / "store/streams.db").exists()
    site.bucket.set_reachable(True)
    node.start()
    assert values(node, "cart-1") == [1]


@pytest.mark.parametrize("command", ["verify", "backup"])
def test_the_segments_that_a_command_finds_damaged_are_replaced(site: Site, command: str) -> None:
    node = site.shipper()
    for count in 1, 2:
        fill(node, "old", 100)
        wait_until(lambda count=count: len(site.catalog()["segments"]) >= count, SECONDS, "a segment is uploaded")
    for damaged in segments(node)[:2]:
        with open(damaged, "r+b") as file:
            file.seek(9000)
            file.write(bytes(100))
    assert ctl(node, command, *[site.top / "folder"] * (command == "backup")).returncode == 65
    for damaged in segments(node)[:2]:
        await_log(node, f"replaced the damaged {damaged.name}")
    succeeded(ctl(node, "verify"))


def test_more_damaged_segments_than_can_wait_are_replaced_too(site: Site) -> None:
    node = site.shipper()
    while len(segments(node)) < 71:
        fill(node, "old", 100)
    wait_until(lambda: len(site.catalog()["segments"]) >= 70, SECONDS, "they are uploaded")
    lost = segments(node)[1:70]  # the first has the account
    for file in lost:
        file.unlink()
    assert ctl(node, "verify").returncode == 65
    wait_until(lambda: all(file.exists() for file in lost), SECONDS, "all are back")


def test_a_damaged_segment_is_replaced_from_the_backup(site: Site) -> None:
    node = site.shipper()
    fill(node, "old", 100)
    wait_until(lambda: site.catalog()["segments"], SECONDS, "a segment is uploaded")
    events = read(node)
    node.stop()
    with open(segments(node)[0], "r+b") as file:
        file.seek(9000)
        file.write(bytes(100))
    node.start()
    await_log(node, "replaced the damaged")
    assert read(node) == events
