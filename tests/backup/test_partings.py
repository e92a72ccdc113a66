"""What a clone has shipped on the original's timeline is no part of the original's past."""

import datetime
import shutil

import pytest

from erasing import erase
from node import Node
from shipping import (FolderBucket, Site, await_line, await_log, await_shipped, crash, ctl, lose_disk, patient_forks,
                      read, succeeded, values, write)
from starting import choose


def now() -> str:
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


def clone(site: Site, original: Node) -> Node:
    original.stop()
    copy = site.new_node(backup_url=site.bucket.url)
    shutil.copytree(original.data / "store", copy.data / "store", ignore=shutil.ignore_patterns("*.socket", "cache"))
    return copy


def rehearse(copy: Node) -> str:
    """Erase the first customer, and place two orders.  Returns a moment between those."""
    copy.start()
    erase(copy, stream="customer", number=0)
    write(copy, "order", "rehearsed")
    moment = now()
    write(copy, "order", "rehearsed")
    await_shipped(copy)
    copy.stop()
    return moment


def keep_store(node: Node) -> None:
    node.launch()
    choose(node, "keep-store")
    await_shipped(node)


class Story:
    """A stopped original that has erased its second customer, and whose clone has rehearsed since."""

    def __init__(self, site: Site) -> None:
        self.live = site.shipper()
        self.before = write(self.live, "customer", "first", "second")
        await_shipped(self.live)
        erase(self.live, stream="customer", number=1)
        await_shipped(self.live)
        write(self.live, "order", "real")
        await_shipped(self.live)
        self.during = rehearse(clone(site, self.live))


@pytest.fixture
def story(site: Site) -> Story:
    return Story(site)


def test_a_disk_that_is_lost_before_the_takeover_comes_back_without_the_clones_erasure(
        site: Site, story: Story) -> None:
    with patient_forks():
        keep_store(story.live)
    lose_disk(story.live)
    story.live.start()
    assert values(story.live, "customer") == ["first", None]
    await_line(story.live, "main")
    assert [timeline["line"] for timeline in site.timelines()] == ["side", "superseded", "main"]


def test_a_moment_before_the_clone_has_only_the_originals_erasure(site: Site, story: Story) -> None:
    keep_store(story.live)
    assert values(site.restore("--until", story.before), "customer") == ["first", None]
    assert values(site.restore("--timeline", 1), "customer") == [None, None]


def test_a_moment_of_the_rehearsal_has_only_the_originals_events(site: Site, story: Story) -> None:
    keep_store(story.live)
    assert values(site.restore("--until", story.during), "order") == ["real"]
    assert values(site.restore("--until", story.during, "--timeline", 1), "order") == ["real", "rehearsed"]


def test_a_moment_before_the_clone_is_not_rewound_from_the_snapshot_of_its_purge(site: Site) -> None:
    live = site.shipper()
    before = write(live, "customer", "first")
    await_shipped(live)
    write(live, "order", "real")
    await_shipped(live)
    copy = clone(site, live)
    copy.start()
    erase(copy, stream="customer", number=0)
    succeeded(ctl(copy, "purge"))
    copy.stop()
    keep_store(live)
    assert values(site.restore("--until", before), "customer") == ["first"]


def test_the_clones_erasure_spares_a_superseded_timeline_also_once_its_own_is_forgotten(
        site: Site, story: Story) -> None:
    keep_store(story.live)
    lose_disk(story.live)
    story.live.start()
    await_line(story.live, "main")
    assert values(site.restore("--timeline", 2), "customer") == ["first", None]
    succeeded(ctl(story.live, "backup", "forget", 1, "--force"))
    assert values(site.restore("--timeline", 2), "customer") == ["first", None]


def test_a_store_that_has_diverged_keeps_its_own_erasures_and_events_apart(site: Site) -> None:
    """It lists its erasure on the common timeline, after the clone's, before it notices that one."""
    (site.top / "own").mkdir()
    route = FolderBucket(site.top / "own")
    route.folder = site.bucket.folder
    route.set_reachable(True)
    live = site.new_node(backup_url=route.url)
    live.start()
    await_shipped(live)
    before = write(live, "customer", "first", "second")
    await_shipped(live)
    write(live, "order", "shipped")
    await_shipped(live)
    copy = clone(site, live)
    live.start()
    await_shipped(live)
    shutil.copy(live.data / "store/run-ids", copy.data / "store")
    route.set_reachable(False)
    write(live, "order", "cut off")
    during = rehearse(copy)
    erase(live, stream="customer", number=1)
    write(live, "order", "later")
    route.set_reachable(True)
    await_line(live, "disputing")
    await_shipped(live)
    assert values(site.restore("--timeline", 2), "customer") == ["first", None]
    succeeded(ctl(live, "backup", "choose", 2))
    assert values(site.restore("--until", before), "customer") == ["first", None]
    assert values(site.restore("--until", during), "order") == ["shipped", "cut off"]


def test_a_rolled_back_disk_that_takes_over_by_itself_is_restored_with_the_later_erasures(site: Site) -> None:
    live = site.shipper()
    write(live, "customer", "first", "second")
    await_shipped(live)
    old = clone(site, live)
    live.start()
    erase(live, stream="customer", number=0)
    await_shipped(live)
    crash(live)
    site.bucket.set_reachable(False)
    old.start()
    write(old, "order", "cut off")
    site.bucket.set_reachable(True)
    await_line(old, "main")
    await_shipped(old)
    assert values(site.restore(), "customer") == [None, "second"]


def test_a_restored_store_that_takes_over_erases_what_was_erased_since_its_restore(site: Site) -> None:
    live = site.shipper()
    moment = write(live, "customer", *range(40))
    write(live, "order", "mistake")
    await_shipped(live)
    restored = site.new_node(backup_url=site.bucket.url)
    succeeded(site.try_restore(restored, "--until", moment))
    for number in range(1, 40):
        erase(live, stream="customer", number=number)
    await_shipped(live)
    live.stop()
    restored.start()
    await_log(restored, "since the restore: events=39")
    assert values(restored, "customer") == [0, *[None] * 39]
    assert sum(line["data"]["events"] for line in read(restored, "$erasures")) == 39


def test_a_restored_store_that_takes_over_loses_the_same_fields_and_no_more(site: Site) -> None:
    live = site.shipper()
    moment = write(live, "customer", *[{"a": 1, "b": 2, "c": 3}] * 3)
    await_shipped(live)
    restored = site.new_node(backup_url=site.bucket.url)
    succeeded(site.try_restore(restored, "--until", moment))
    for more in {"fields": ["/v/a"]}, {"number": 1, "fields": [{"field": "/v/b", "value": 0}]}, {"number": 2}:
        erase(live, stream="customer", **more)
    await_shipped(live)
    live.stop()
    restored.start()
    await_log(restored, "since the restore: events=")
    assert values(restored, "customer") == [{"a": None, "b": 2, "c": 3}, {"a": None, "b": 0, "c": 3}, None]


def test_an_original_that_returns_and_is_chosen_inherits_no_erasure_of_a_copy(site: Site) -> None:
    live = site.shipper()
    write(live, "customer", "first")
    await_shipped(live)
    lose_disk(live)
    live.start()
    await_line(live, "main")
    await_shipped(live)
    live.stop()
    for is_erasing in True, False:
        staging = site.shipper()
        await_line(staging, "main")
        if is_erasing:
            erase(staging, stream="customer", number=0)
        await_shipped(staging)
        staging.stop()
    live.start()
    await_line(live, "disputing")
    assert "what timeline 3 has erased is not erased" in ctl(live, "backup", "choose", 2).stderr
    await_line(live, "main")
    assert [timeline["line"] for timeline in site.timelines()] == ["superseded", "main", "side", "side"]
    assert values(site.restore(), "customer") == ["first"]
    for number in 3, 4:
        succeeded(ctl(live, "backup", "forget", number, "--force"))
    succeeded(ctl(live, "purge"))
    assert values(live, "customer") == values(site.restore(), "customer") == ["first"]
