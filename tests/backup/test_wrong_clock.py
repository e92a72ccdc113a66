"""The backup of a node whose clock was once a year off."""

import datetime
import glob
import json
import re
import shutil

import pytest

from events import ADMIN
from node import Node, wait_until
from shipping import SECONDS, Site, await_log, await_serving, await_shipped, ctl, read, succeeded, values, write
from starting import choose
from test_scrub import set_clock


def restart(node: Node, offset: str | None = None) -> None:
    if node.process is not None:
        node.stop()
    with pytest.MonkeyPatch.context() as patch:
        if offset:
            patch.setenv("LD_PRELOAD", glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0])
            patch.setenv("FAKETIME", offset)
            patch.setenv("FAKETIME_DONT_FAKE_MONOTONIC", "1")
            patch.setenv("FAKETIME_FORCE_MONOTONIC_FIX", "0")
        node.start()


def now() -> str:
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


def write_and_lose_journal(node: Node, offset: str | None) -> None:
    """Write while the bucket is away, and then start with it."""
    url, node.settings["backup_url"] = node.settings["backup_url"], "file:///dev/null/not-mounted"
    restart(node, offset)
    for n in range(20):
        write(node, "other", n)
    node.stop()
    shutil.rmtree(node.data / "store/journal")
    node.settings["backup_url"] = url
    node.launch()


def test_daily_snapshots_go_on(site: Site) -> None:
    node = site.shipper()
    for snapshots, offset in (2, "+365d"), (3, None):
        restart(node, offset)
        write(node, "cart", 1)
        wait_until(lambda n=snapshots: node.output.count("snapshot: ") == n, SECONDS, "a snapshot")


def test_history_expires_only_a_day_after_the_clock_has_leapt_a_year(
        site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    def reach_day(day: int) -> None:
        taken = node.output.count("snapshot: ")
        write(node, "cart", day)
        await_shipped(node)
        set_clock(monkeypatch, site.top / "clock", f"{day:+}d")
        wait_until(lambda: node.output.count("snapshot: ") > taken, SECONDS, "the day's snapshot")

    set_clock(monkeypatch, site.top / "clock", "+0")
    node = site.shipper()
    moment = write(node, "cart", 0)
    await_log(node, "snapshot: ")
    reach_day(2)
    reach_day(365)
    assert len(site.catalog()["snapshots"]) == 3
    reach_day(367)
    assert "too early" in site.try_restore(site.new_node(), "--until", moment).stderr


def test_a_restore_by_time_does_not_start_from_a_backdated_snapshot(site: Site) -> None:
    node = site.shipper()
    write(node, "cart", "right")
    moment = now()
    write(node, "cart", "wrong")
    restart(node, "-365d")
    write(node, "cart", "wrong")
    wait_until(lambda: node.output.count("snapshot: ") == 2, SECONDS, "a snapshot")
    restart(node)
    write(node, "cart", "wrong")
    await_shipped(node)
    assert values(site.restore("--until", moment), "cart") == ["right"]


@pytest.mark.parametrize("offset", ["+365d", "+2h", "-2h", "-365d"])
def test_a_time_is_found_before_and_after_the_clock_was_wrong(site: Site, offset: str) -> None:
    node = site.shipper()
    write(node, "cart", 1)
    before = now()
    write(node, "cart", 2)
    restart(node, offset)
    write(node, "cart", 3)
    restart(node)
    write(node, "cart", 4)
    after = now()
    write(node, "cart", "mistake")
    await_shipped(node)
    for rewinds in False, True:
        if rewinds:
            succeeded(ctl(node, "purge"))
        assert values(site.restore("--until", before), "cart") == [1]
        assert values(site.restore("--until", after), "cart") == [1, 2, 3, 4]
        assert site.result["rewinds"] == rewinds


def test_a_time_that_the_clock_showed_twice_is_refused_with_both_positions(site: Site) -> None:
    node = site.new_node(backup_url=site.bucket.url)
    offsets = ["-200m", "-150m", "-190m", "-140m"]
    for starts, offset in enumerate(offsets, 1):
        restart(node, offset)
        write(node, "cart", offset)
        await_log(node, "snapshot: ")
        # A node ships its last commits as it stops, but only once it has attached.
        wait_until(lambda: node.output.count("shipping timeline") == starts, SECONDS, "it has attached")
    node.stop()
    done = site.try_restore(site.new_node(), "--until", "170m")
    assert done.returncode == 65 and "ambiguous" in done.stderr
    named = re.findall(r"position (\d+)", done.stderr)
    assert [values(site.restore("--until", position), "cart") for position in named] == [offsets[:1], offsets[:3]]


def test_a_rolled_back_disk_is_noticed_although_its_clock_is_behind(site: Site) -> None:
    node = site.shipper()
    node.stop()
    snapshot = shutil.copytree(node.data / "store", site.top / "snapshot")
    node.start()
    write(node, "paid", 1, 2, 3)
    await_shipped(node)
    node.stop()
    shutil.rmtree(node.data / "store")
    snapshot.rename(node.data / "store")
    write_and_lose_journal(node, "-365d")
    choose(node, "keep-store")
    await_shipped(node)
    assert len(site.timelines()) == 2
    assert values(site.restore("--timeline", 1), "paid") == [1, 2, 3]


def test_a_lost_journal_is_no_rollback_although_the_last_event_is_dated_ahead(site: Site) -> None:
    node = site.shipper()
    restart(node, "+365d")
    write(node, "cart", 1)
    assert node.request("PUT", "/subscriptions/cart/billing", '{"startFrom": 0}',
                        {**ADMIN, "Content-Type": "application/json"}).status == 201
    restart(node)
    assert node.request("GET", "/subscriptions/cart/billing/1", headers={
        **ADMIN, "Accept": "application/vnd.eventstore.competingatom+json"}).json()["entries"]
    await_shipped(node)
    write_and_lose_journal(node, None)
    await_serving(node)
    await_shipped(node)
    await_log(node, "the journal lacks commit")
    assert len(site.timelines()) == 1


def test_a_restore_has_the_gap_that_expired_events_left_and_can_rewind_it(site: Site) -> None:
    node = site.shipper()
    moment = write(node, "session", "first")
    restart(node, "-365d")
    write(node, "session", *range(200))
    restart(node)
    write(node, "session", "last")
    assert node.request("POST", "/streams/session/metadata", json.dumps({"$maxAge": 86400}), {
        **ADMIN, "Content-Type": "application/json",
        "ES-EventId": "3b0c7a52-5c1e-4d0a-9a57-0f6d1c2e8b41"}).status == 201
    succeeded(ctl(node, "scavenge"))
    await_shipped(node)
    assert [line["eventNumber"] for line in read(site.restore()) if line["streamId"] == "session"] == [0, 201]
    succeeded(ctl(node, "purge"))
    assert values(site.restore("--until", moment), "session") == ["first"]
