"""What a drill, a restore, expiry and a purge do about an object that the backup has lost."""

import json
import pathlib
import shutil
from collections.abc import Callable

import pytest

from erasing import erase
from events import ADMIN
from node import Node, wait_until
from residue import MARK
from shipping import (SECONDS, Site, await_line, await_log, await_shipped, ctl, fill, metric, read, run_rillctl,
                      segments, succeeded, values, write)
from test_drill import is_purged, record_drill
from test_offloading import restart, write_history
from test_scrub import HARMS, await_loss, first_key, flip_a_bit, losses, set_clock

Harm = Callable[[pathlib.Path], None]


def last_drill(node: Node) -> dict:
    file = node.data / "store/drilled"
    return json.loads(file.read_text()) if file.exists() else {}


@HARMS
def test_a_failed_drill_has_the_node_mend_its_backup(site: Site, harm: Harm) -> None:
    node = site.shipper()
    for number in range(2):
        write(node, "cart-1", number)
        await_shipped(node)
    batch = sorted(site.bucket.folder.glob("commits/*/*"))[1]
    harm(batch)
    assert ctl(node, "backup", "drill").returncode != 0
    assert last_drill(node)["object"] == str(batch.relative_to(site.bucket.folder))
    wait_until(lambda: node.output.count("snapshot: ") == 2, SECONDS, "a new snapshot makes up for it")
    succeeded(ctl(node, "backup", "drill"))


def test_a_scheduled_drill_that_fails_has_the_node_mend_its_backup(site: Site) -> None:
    node = site.new_node(backup_url=site.bucket.url, backup_drill_hours=24)
    node.start()
    await_log(node, "the drill has restored")
    restart(node)
    await_shipped(node)
    flip_a_bit(site.bucket.folder / first_key(site, "snapshots"))
    record_drill(node, passed_hours_ago=25, ended_hours_ago=25)
    wait_until(lambda: node.output.count("snapshot: ") == 2, SECONDS, "a new snapshot makes up for it")


def test_the_node_reads_the_object_that_failed_whatever_the_days_share(site: Site, monkeypatch) -> None:
    monkeypatch.setenv("RILL_WATCH_MS", "200")
    node = site.shipper()
    while len(site.catalog()["segments"]) < 70:
        fill(node, "old", 250)
    succeeded(ctl(node, "purge"))  # for a snapshot that needs the segments
    await_shipped(node)
    for index in 0, 35:  # no share has both
        segment = sorted(site.catalog()["segments"], key=lambda each: each["blob"])[index]
        flip_a_bit(site.bucket.folder / f"blobs/{segment['blob']}/0")
        assert ctl(node, "backup", "drill").returncode != 0
        await_log(node, f"uploaded {segment['name']} again")


def test_a_drill_that_fails_for_its_own_reasons_is_not_recorded(site: Site) -> None:
    node = site.shipper()
    (site.top / "key").write_text("A" * 43 + "=")
    (site.top / "other/blobs" / ("0" * 24)).mkdir(parents=True)
    (site.top / "other/catalog").write_text("damaged")
    for words in (["--key", site.top / "key"], ["--key", site.top / "none"], ["--until", "2001-01-01T00:00:00Z"],
                  ["--timeline", 9], [site.top / "other"], ["--to", "/dev/null/folder"]):
        assert ctl(node, "backup", "drill", *words).returncode != 0
    assert last_drill(node) == {}


def lose_list_of_erasures(site: Site, harm: Harm) -> int:
    """Returns a position from before the erasure."""
    node = site.shipper()
    write(node, "cart-1", 1)
    before = write(node, "cart-1", 2)
    write(node, "cart-1", 3)
    erase(node, stream="cart-1", number=0)
    await_shipped(node)
    node.stop()
    harm(site.bucket.folder / first_key(site, "erasures"))
    return before


@HARMS
def test_a_moment_that_has_the_erasures_does_without_their_list(site: Site, harm: Harm) -> None:
    lose_list_of_erasures(site, harm)
    succeeded(site.try_restore(site.new_node(), "--dry-run"))
    assert values(site.restore(), "cart-1") == [None, 2, 3]


@HARMS
def test_an_earlier_moment_needs_force_without_the_list(site: Site, harm: Harm) -> None:
    before = lose_list_of_erasures(site, harm)
    node = site.new_node()
    refused = site.try_restore(node, "--until", before)
    assert refused.returncode != 0 and "lists erased events" in refused.stderr and "--force" in refused.stderr
    forced = site.try_restore(node, "--until", before, "--force")
    assert forced.returncode == 0 and "erased data may come back" in forced.stderr
    node.start()
    assert values(node, "cart-1") == [1, 2]


def test_a_dry_run_tells_that_the_list_is_needed(site: Site) -> None:
    before = lose_list_of_erasures(site, pathlib.Path.unlink)
    done = site.try_restore(site.new_node(), "--until", before, "--dry-run")
    assert done.returncode != 0 and "--force" in done.stderr


def repair_without_stub(site: Site, node: Node) -> None:
    node.stop()
    segments(node)[0].rename(site.top / "stub")
    succeeded(ctl(node, "repair"))
    node.start()
    await_shipped(node)


def test_nothing_expires_while_only_old_commits_have_a_segments_events(site: Site, monkeypatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "2300000")
    monkeypatch.setenv("RILL_WATCH_MS", "200")
    node = site.shipper(local_segments_mb=1, backup_days=1)
    write_history(node)
    events = read(node, "old")
    (site.bucket.folder / first_key(site, "segments")).unlink()
    for snapshots, day in (2, "+2d"), (3, "+4d"), (4, "+6d"):
        node.stop()
        set_clock(monkeypatch, site.top / "clock", day)
        node.start()
        write(node, "recent", day)
        wait_until(lambda: node.output.count("snapshot: ") >= snapshots, SECONDS, "the day's snapshot")
        assert "rillctl repair" in await_loss(node)
    assert "last copy" in (done := ctl(node, "purge")).stdout + done.stderr
    assert len(site.catalog()["snapshots"]) >= 4
    repair_without_stub(site, node)
    assert read(node, "old") == events


def test_a_purge_waits_while_it_would_delete_the_last_copy(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "2300000")
    monkeypatch.setenv("RILL_WATCH_MS", "200")
    node = site.shipper(local_segments_mb=1)
    write_history(node)
    events = read(node, "old")
    (site.bucket.folder / first_key(site, "segments")).unlink()
    done = ctl(node, "purge")
    assert done.returncode == 75 and "last copy" in done.stdout + done.stderr
    repair_without_stub(site, node)
    await_line(node, "main")
    succeeded(ctl(node, "backup", "forget", 1, "--force"))
    ctl(node, "purge", "--remove-set-aside")
    wait_until(lambda: is_purged(node), SECONDS, "the purge completes")
    await_shipped(node)
    assert losses(node) == [] and read(site.restore(), "old") == events


def test_commits_that_are_lost_while_the_node_is_stopped_spoil_no_later_ones(site: Site) -> None:
    node = site.shipper()
    write(node, "cart-1", 1)
    succeeded(ctl(node, "purge"))
    node.stop()
    shutil.rmtree(site.bucket.folder / "commits")
    node.start()
    write(node, "cart-1", 2)
    await_shipped(node)
    assert values(site.restore(), "cart-1") == [1, 2]


def test_an_older_catalog_gets_the_erasures_that_it_lacks(site: Site) -> None:
    node = site.shipper()
    before = write(node, "customer", "private")
    await_shipped(node)
    older = shutil.copy(site.bucket.folder / "catalog", site.top)
    erase(node, stream="customer", number=0)
    await_shipped(node)
    pathlib.Path(older).replace(site.bucket.folder / "catalog")
    wait_until(lambda: site.catalog()["erasures"], SECONDS, "the erasure is shipped again")
    assert values(site.restore("--until", before), "customer") == [None]


def test_offloaded_segments_are_recalled_without_the_catalog(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "2300000")
    node = site.shipper(local_segments_mb=1)
    events = write_history(node)
    node.stop()
    (site.bucket.folder / "catalog").unlink()
    restart(node, local_segments_mb=0)
    wait_until(lambda: "remove local_segments_mb" in " ".join(ctl(node, "status").stdout.split()), SECONDS, "it advises")
    wait_until(lambda: min(file.stat().st_size for file in segments(node)) > 1_000_000, SECONDS, "all are recalled")
    site.bucket.set_reachable(False)
    assert read(node) == events


@HARMS
def test_a_forced_restore_and_a_repair_save_all_but_a_lost_segment(site: Site, harm: Harm) -> None:
    node = site.shipper()
    fill(node, "old", 100)
    write(node, "recent", 1)
    wait_until(lambda: site.catalog()["segments"], SECONDS, "a segment is uploaded")
    succeeded(ctl(node, "purge"))  # for a snapshot that needs it
    write(node, "recent", 2)
    await_shipped(node)
    node.stop()
    harm(site.bucket.folder / f"blobs/{site.catalog()['segments'][1]['blob']}/0")  # the first has the accounts
    restored = site.new_node()
    assert "restore --force" in site.try_restore(restored).stderr
    forced = site.try_restore(restored, "--force")
    assert forced.returncode == 65 and "rillctl repair" in forced.stderr
    assert " of old" in succeeded(run_rillctl("repair", "--force", "--data", restored.data / "store"))
    restored.start()
    assert values(restored, "recent") == [1, 2]
    assert {line["eventType"] for line in read(restored, "old")} == {"tested", "$lost"}


def test_a_lost_list_of_erasures_keeps_no_later_stream_from_coming_back(site: Site) -> None:
    lose_list_of_erasures(site, pathlib.Path.unlink)
    (node := site.nodes[0]).start()
    moment = write(node, "order", 1)
    assert node.request("DELETE", "/streams/order", headers=ADMIN).status == 204
    succeeded(ctl(node, "restore", site.bucket.url, "--stream", "order", "--until", moment))
    assert values(node, "order") == [1]


def test_a_node_that_reports_a_loss_still_ships_before_a_stream_is_restored(site: Site) -> None:
    lose_list_of_erasures(site, pathlib.Path.unlink)
    (node := site.nodes[0]).settings["backup_interval_s"] = 300
    node.start()
    wait_until(lambda: losses(node) and metric(node, "backup_failing"), SECONDS, "the loss is reported")
    moment = write(node, "order", 1)
    succeeded(ctl(node, "restore", site.bucket.url, "--stream", "order", "--until", moment, "--as", "again"))
    assert values(node, "again") == [1]


def test_a_backup_that_is_put_back_from_before_a_purge_is_purged_again(site: Site) -> None:
    node = site.shipper()
    write(node, "customer", MARK)
    await_shipped(node)
    node.stop()
    older = shutil.copytree(site.bucket.folder, site.top / "older")
    node.start()
    erase(node, stream="customer", number=0)
    succeeded(ctl(node, "purge"))
    node.stop()
    shutil.rmtree(site.bucket.folder)
    older.rename(site.bucket.folder)
    assert site.keys_with_mark() != []
    node.start()
    wait_until(lambda: site.keys_with_mark() == [], SECONDS, "it is purged")
