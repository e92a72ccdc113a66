"""Old segments that only the bucket has."""

import contextlib

import pytest

import groups
from erasing import erase
from events import ADMIN, JSON, path
from node import Node, wait_until
from residue import MARK, files_with_mark
from shipping import (SECONDS, Site, await_log, await_master, await_shipped, ctl, fill, lose_disk, metric, read,
                      run_rillctl, segments, succeeded, values, write)


@pytest.fixture(autouse=True)
def segments_of_two_chunks(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "2300000")


def await_offloaded(node: Node) -> None:
    def is_offloaded() -> bool:
        with contextlib.suppress(FileNotFoundError):
            return len(files := segments(node)) > 1 and files[0].stat().st_size < 100_000
        return False

    wait_until(is_offloaded, SECONDS, "the oldest segment is offloaded")


def write_history(node: Node) -> list[dict]:
    write(node, "first", MARK)
    fill(node, "old", 6500)
    write(node, "recent", 1)
    events = read(node)
    await_offloaded(node)
    await_shipped(node)
    return events


def restart(node: Node, **settings: object) -> None:
    """So that no cache has the events."""
    node.stop()
    node.settings.update(settings)
    node.start()


def test_mending_a_damaged_stub_keeps_its_events(site: Site) -> None:
    """Without the bucket, only the node's own mending can replace the file."""
    node = site.shipper(local_segments_mb=1)
    events = write_history(node)
    node.stop()
    with open(segments(node)[0], "r+b") as stub:
        stub.seek(4 * 4096 + 200)  # the filter follows two headers, the directory and its top
        stub.write(b"damage")
    site.bucket.set_reachable(False)
    node.start()
    await_log(node, "No event is affected")
    wait_until(lambda: "cannot mend" in node.output or "mended segment" in node.output, SECONDS, "it has tried to mend the file")
    site.bucket.set_reachable(True)
    assert read(node) == events
    await_log(node, "replaced the damaged")
    succeeded(ctl(node, "verify"))


@pytest.mark.parametrize("command", ["verify", "backup"])
@pytest.mark.parametrize("keeps_size", [True, False], ids=["overwritten", "cut short"])
def test_damaged_files_of_the_cache_are_fetched_again(site: Site, keeps_size: bool, command: str) -> None:
    node = site.shipper(local_segments_mb=1)
    write_history(node)
    restart(node)
    succeeded(ctl(node, "verify"))
    cached = [file for file in (node.data / "store/cache").iterdir() if file.is_file()]
    assert cached
    for file in cached:
        file.write_bytes(bytes(file.stat().st_size if keeps_size else 10))
    succeeded(ctl(node, command, *[site.top / "folder"] * (command == "backup")))


def test_only_readers_of_old_events_need_the_bucket(site: Site) -> None:
    node = site.shipper(local_segments_mb=1)
    events = write_history(node)
    site.bucket.set_reachable(False)
    restart(node)
    write(node, "first", 2)  # the account is in the oldest segment
    assert values(node, "recent") == [1]
    answer = node.request("GET", path("old", 0), headers={"Accept": JSON, **ADMIN})
    assert answer.status == 503 and b"only in the bucket" in answer.body
    site.bucket.set_reachable(True)
    groups.make(node, "old")
    wait_until(lambda: node.request("GET", groups.group("old", 1), headers={"Accept": groups.MESSAGES})
               .status == 200, SECONDS, "the group delivers")
    assert read(node)[:len(events)] == events


def test_a_store_that_has_segments_already_is_uploaded_and_offloaded(site: Site) -> None:
    node = site.new_node()
    node.start()
    fill(node, "old", 6500)
    events = read(node)
    restart(node, backup_url=site.bucket.url, local_segments_mb=1)
    await_offloaded(node)
    await_shipped(node)
    assert read(site.restore()) == events


def test_verify_and_a_plain_backup_cover_offloaded_events(site: Site) -> None:
    node = site.shipper(local_segments_mb=1)
    events = write_history(node)
    succeeded(ctl(node, "backup", site.top / "plain"))
    node.stop()
    assert succeeded(ctl(node, "verify")).startswith(f"{len(events)} events")
    site.bucket.set_reachable(False)
    restored = succeeded(run_rillctl("restore", site.top / "plain", "--to", site.top / "restored"))
    assert restored.startswith(f"{len(events)} events")


def test_segments_come_back_when_the_limit_is_lifted(site: Site) -> None:
    node = site.shipper(local_segments_mb=1)
    events = write_history(node)
    wait_until(lambda: metric(node, "offloaded_bytes") > 0, SECONDS, "the metric shows it")
    restart(node, local_segments_mb=0)
    wait_until(lambda: metric(node, "offloaded_bytes") == 0, SECONDS, "all are recalled")
    site.bucket.set_reachable(False)
    assert read(node) == events


def test_a_purge_reaches_offloaded_events_and_a_restore_keeps_the_limit(site: Site) -> None:
    node = site.shipper(local_segments_mb=1)
    write_history(node)
    restart(node)
    erase(node, stream="first", number=0)
    succeeded(ctl(node, "purge"))
    assert site.keys_with_mark() == files_with_mark(node.data / "store") == []
    events = read(node)
    restored = site.new_node(backup_url=site.bucket.url, local_segments_mb=1)
    node.stop()
    succeeded(site.try_restore(restored, "--config", node.data / "run/rill.json"))
    await_offloaded(restored)
    restored.start()
    assert read(restored) == events


def test_a_new_member_gets_old_events_from_the_bucket(site: Site) -> None:
    nodes = site.cluster(local_segments_mb=1)
    master = await_master(nodes)
    write_history(master)
    erase(master, stream="first", number=0)
    succeeded(ctl(master, "purge"))  # after it, the Raft log cannot fill a member
    assert site.keys_with_mark() == []
    for node in nodes:
        await_offloaded(node)
    member = next(node for node in nodes if node is not master)
    lose_disk(member)
    member.start()
    wait_until(lambda: ctl(member, "verify").returncode == 0 and read(member) == read(master),
               SECONDS, "the member has all events")
    assert "restoring timeline" not in member.output and segments(member)[0].stat().st_size < 100_000


def test_one_stream_comes_back_from_an_offloaded_segment(site: Site) -> None:
    node = site.shipper(local_segments_mb=1)
    write_history(node)
    succeeded(ctl(node, "restore", site.bucket.url, "--stream", "first", "--as", "again"))
    assert values(node, "again") == [MARK]
