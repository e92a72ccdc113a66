"""Objects that vanish from the bucket or rot there: what is mended, and what is reported as lost."""

import glob
import pathlib

import pytest

from erasing import erase
from events import ADMIN
from node import Node, wait_until
from shipping import (SECONDS, Site, await_log, await_master, await_shipped, ctl, fill, lose_disk, metric, read,
                      report, segments, succeeded, values, write)
from test_offloading import await_offloaded, restart, write_history


def first_key(site: Site, entries: str, chunk: int = 0) -> str:
    return f"blobs/{site.catalog()[entries][0]['blob']}/{chunk}"


def ship_a_segment(site: Site) -> tuple[Node, str]:
    node = site.shipper()
    fill(node, "old", 100)
    wait_until(lambda: site.catalog()["segments"], SECONDS, "a segment is uploaded")
    await_shipped(node)
    return node, first_key(site, "segments")


def flip_a_bit(file: pathlib.Path) -> None:
    data = bytearray(file.read_bytes())
    data[len(data) // 2] ^= 1
    file.write_bytes(data)


def losses(node: Node) -> list[str]:
    listed = node.request("GET", "/problems", headers=ADMIN).json()["problems"]
    return [problem["cause"] for problem in listed if problem["kind"] == "backup_incomplete"]


def await_loss(node: Node) -> str:
    wait_until(lambda: losses(node) and metric(node, "backup_failing"), SECONDS, "the loss is reported")
    assert report(node)["safeUntil"] is None
    return losses(node)[0]


def set_clock(monkeypatch: pytest.MonkeyPatch, file: pathlib.Path, offset: str) -> None:
    file.with_suffix(".new").write_text(offset)
    file.with_suffix(".new").replace(file)
    monkeypatch.setenv("LD_PRELOAD", glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0])
    for name, value in {"TIMESTAMP_FILE": str(file), "CACHE_DURATION": "1", "DONT_FAKE_MONOTONIC": "1",
                        "FORCE_MONOTONIC_FIX": "0"}.items():
        monkeypatch.setenv(f"FAKETIME_{name}", value)


HARMS = pytest.mark.parametrize("harm", [pathlib.Path.unlink, flip_a_bit], ids=["missing", "damaged"])


@HARMS
def test_a_segment_is_uploaded_again_before_the_backup_is_called_safe(site: Site, harm) -> None:
    node, key = ship_a_segment(site)
    node.stop()
    harm(site.bucket.folder / key)
    node.start()
    await_shipped(node)
    node.stop()
    assert key in node.output and first_key(site, "segments") == key
    assert len(read(site.restore(), "old")) == 100


def test_a_running_node_looks_again_the_next_day(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    set_clock(monkeypatch, site.top / "clock", "+0")
    node, key = ship_a_segment(site)
    (site.bucket.folder / key).unlink()
    set_clock(monkeypatch, site.top / "clock", "+25h")
    wait_until((site.bucket.folder / key).exists, SECONDS, "the segment is uploaded again")


@HARMS
@pytest.mark.parametrize("kind", ["snapshot", "batch"])
def test_a_new_snapshot_makes_up_for(site: Site, kind: str, harm) -> None:
    node = site.shipper()
    batches = []
    for number in range(3):
        write(node, "cart-1", number)
        await_shipped(node)
        batches.append(min(site.bucket.folder.glob("commits/*/*")))
    node.stop()
    harm(batches[0] if kind == "batch" else site.bucket.folder / first_key(site, "snapshots"))
    for _ in range(2):
        node.start()
        await_shipped(node)
        assert losses(node) == []
        node.stop()
    assert node.output.count("snapshot: ") == 2
    assert values(site.restore(), "cart-1") == [0, 1, 2]


def test_a_lost_list_of_erasures_is_a_problem_until_a_purge(site: Site) -> None:
    node = site.shipper()
    write(node, "cart-1", 1, 2)
    erase(node, stream="cart-1", number=0)
    await_shipped(node)
    node.stop()
    (site.bucket.folder / first_key(site, "erasures")).unlink()
    node.start()
    assert "rillctl purge" in await_loss(node)
    succeeded(ctl(node, "purge"))
    await_shipped(node)
    assert losses(node) == [] and values(site.restore(), "cart-1") == [None, 2]


def test_a_side_lines_lost_erasures_do_not_concern_the_main_line(site: Site, monkeypatch) -> None:
    monkeypatch.setenv("RILL_WATCH_MS", "200")
    node = site.shipper()
    write(node, "cart-1", 1)
    await_shipped(node)
    staging = site.restore(backup_url=site.bucket.url)
    await_shipped(staging)
    write(node, "cart-1", 2)
    wait_until(lambda: report(staging)["line"] == "side", SECONDS, "the fork is answered")
    erase(staging, stream="cart-1", number=0)
    await_shipped(staging)
    (site.bucket.folder / first_key(site, "erasures")).unlink()
    restart(node)
    await_shipped(node)
    assert losses(node) == []


def test_a_backup_without_its_catalog_is_not_called_safe(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_WATCH_MS", "200")
    node = site.shipper()
    (site.bucket.folder / "catalog").rename(site.top / "away")
    wait_until(lambda: (said := report(node))["error"] and said["safeUntil"] is None, SECONDS, "it is noticed")
    (site.top / "away").rename(site.bucket.folder / "catalog")
    await_shipped(node)


def test_an_offloaded_segment_is_reported_as_lost_until_it_is_back(site: Site, monkeypatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "2300000")
    node = site.shipper(local_segments_mb=1)
    write_history(node)
    file = site.bucket.folder / first_key(site, "segments", 1)
    whole = file.read_bytes()
    flip_a_bit(file)
    restart(node)
    assert f"{segments(node)[0].name}: the events at positions 0 to " in await_loss(node)
    file.write_bytes(whole)
    await_shipped(node)
    assert losses(node) == []


def test_damage_is_remembered_on_days_whose_share_lacks_it(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    node = site.shipper(backup_days=60)  # or the list would expire
    write(node, "cart-1", 1)
    erase(node, stream="cart-1", number=0)
    while len(site.catalog()["segments"]) < 100:
        fill(node, "old", 250)
    await_shipped(node)
    flip_a_bit(site.bucket.folder / first_key(site, "erasures"))
    days = iter(range(30))

    def is_found_after_a_start() -> bool:
        set_clock(monkeypatch, site.top / "clock", f"+{next(days)}d")
        node.stop()
        (node.data / "store/shipping.1").unlink()
        node.start()
        wait_until(lambda: losses(node) or report(node).get("safeUntil"), SECONDS, "the bucket is compared")
        return losses(node) != []

    while not is_found_after_a_start():
        pass
    assert is_found_after_a_start() and is_found_after_a_start()


def test_a_member_with_the_whole_segment_mends_what_the_others_have_offloaded(site: Site, monkeypatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "2300000")
    nodes = site.cluster()
    master = await_master(nodes)
    whole, offloading = [node for node in nodes if node is not master]
    fill(master, "old", 6500)
    wait_until(lambda: len(site.catalog()["segments"]) == 2, SECONDS, "the segments are uploaded")
    offloading.settings["local_segments_mb"] = 1
    for node in whole, offloading:  # a copy is cut into the same segments as the master's store
        votes = master.output.count("giving a vote")
        lose_disk(node)
        node.log.unlink()
        node.start()
        await_log(node, "cluster: replica")
        wait_until(lambda: master.output.count("giving a vote") > votes, SECONDS, "the member votes again")
    await_offloaded(offloading)
    events = read(master, "old")
    (site.bucket.folder / first_key(site, "segments")).unlink()
    restart(offloading)
    wait_until(lambda: losses(offloading), SECONDS, "the member reports its loss")
    restart(whole)
    await_log(whole, "db again")
    wait_until(lambda: not losses(offloading), SECONDS, "the loss is mended")
    assert read(offloading, "old") == events


def test_a_member_mends_its_stub_from_the_masters_other_segments(site: Site, monkeypatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "2300000")
    nodes = site.cluster()
    master = await_master(nodes)
    member = next(node for node in nodes if node is not master)
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "1500000")
    restart(member, local_segments_mb=1)
    fill(master, "old", 6500)
    await_offloaded(member)
    wait_until(lambda: len(segments(master)) == 2 and {file.name for file in segments(master)} <=
               {entry["name"] for entry in site.catalog()["segments"]}, SECONDS, "the master's are uploaded")
    member.stop()
    stub = segments(member)[0].name
    (blob,) = [entry["blob"] for entry in site.catalog()["segments"] if entry["name"] == stub]
    (site.bucket.folder / f"blobs/{blob}/0").unlink()
    member.start()
    await_log(member, "missing or damaged in 1 place")
    wait_until(lambda: not (member.data / "store/backup_flaws").exists(), SECONDS, "the flaw is mended")
    assert "no whole copy" not in member.output and read(member, "old") == read(master, "old")
