"""A stub whose objects a clone has replaced.

The original mostly runs without backup_url, so that only its stubs tie it to the bucket.
"""

import shutil
import uuid

import pytest

from erasing import erase
from events import ADMIN, JSON, path
from node import Node, wait_until
from residue import MARK, files_with_mark
from shipping import SECONDS, Site, await_log, await_shipped, ctl, fill, metric, read, segments, succeeded, values, write


@pytest.fixture(autouse=True)
def small_segments(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "400000")


def await_first_stub(node: Node) -> None:
    wait_until(lambda: metric(node, "offloaded_bytes"), SECONDS, "a segment is offloaded")
    await_shipped(node)


def copy_aside(site: Site, node: Node) -> Node:
    """The stopped node and its bucket, as they are now."""
    node.stop()
    copy = site.new_node(**{key: node.settings[key] for key in ("backup_url", "local_segments_mb")})
    shutil.copytree(node.data / "store", copy.data / "store", ignore=shutil.ignore_patterns("__db.*", "*.socket"))
    shutil.copytree(site.bucket.folder, site.top / "earlier")
    return copy


def put_bucket_back(site: Site) -> None:
    shutil.rmtree(site.bucket.folder)
    (site.top / "earlier").rename(site.bucket.folder)


def start_without_backup(node: Node) -> None:
    del node.settings["backup_url"], node.settings["local_segments_mb"]
    node.start()


def write_history(site: Site) -> Node:
    node = site.shipper(local_segments_mb=1)
    write(node, "kept", 1, 2)
    write(node, "person", MARK, "other")
    write(node, "dropped", *range(40))
    fill(node, "old", 2500)
    await_first_stub(node)
    return node


def test_only_what_the_clone_has_removed_is_missing(site: Site) -> None:
    node = write_history(site)
    before = {stream: read(node, stream) for stream in ("kept", "old", "dropped")}
    clone = copy_aside(site, node)
    clone.start()
    erase(clone, stream="person", number=0)
    assert clone.request("DELETE", path("dropped"), headers=ADMIN).status == 204
    succeeded(ctl(clone, "purge"))
    clone.stop()
    start_without_backup(node)
    assert (read(node, "kept"), read(node, "old")) == (before["kept"], before["old"])
    assert values(node, "person") == [None, "other"]
    assert [(each["eventId"], each["eventType"]) for each in read(node, "dropped")] == [
        (each["eventId"], "$lost") for each in before["dropped"]]
    assert "41 of its" in node.output
    node.stop()
    succeeded(ctl(node, "verify"))


@pytest.mark.parametrize("has_url, more", [(False, {}), (True, {}), (False, {"fields": ["/v"]})])
def test_what_the_original_has_erased_does_not_come_back(site: Site, has_url: bool, more: dict) -> None:
    node = write_history(site)
    copy_aside(site, node)
    node.start()
    erase(node, stream="person", number=0, **more)
    succeeded(ctl(node, "purge"))
    wait_until(lambda: segments(node)[0].stat().st_size < 100_000, SECONDS, "it is offloaded again")
    node.stop()
    put_bucket_back(site)
    assert site.keys_with_mark()
    if has_url:  # then it does not wait for a reader
        node.start()
        await_log(node, "was made anew")
    else:
        start_without_backup(node)
    assert values(node, "kept") == [1, 2] and "was made anew" in node.output
    assert values(node, "person") == [None, "other"]
    assert files_with_mark(node.data / "store") == []


def test_events_of_another_history_are_never_taken(site: Site) -> None:
    node = site.shipper(local_segments_mb=1)
    clone = copy_aside(site, node)
    for each in node, clone:  # the same streams, numbers and positions
        each.start()
        write(each, "order", str(uuid.uuid4()))
        fill(each, "old", 2500)
        await_first_stub(each)
        each.stop()
        if each is node:
            put_bucket_back(site)
    start_without_backup(node)
    assert node.request("GET", path("order", 0), headers={"Accept": JSON, **ADMIN}).status == 503
    await_log(node, "is of another history")


def test_a_stream_that_was_refilled_with_the_same_id_is_no_other_history(site: Site) -> None:
    node, same = site.shipper(local_segments_mb=1), str(uuid.uuid4())
    assert node.append("order", {"v": 1}, event_id=same).status == 201
    assert node.request("DELETE", path("order"), headers=ADMIN).status == 204
    assert node.append("order", {"v": 2}, event_id=same).status == 201
    write(node, "kept", 1)
    await_shipped(node)
    older = shutil.copy(site.bucket.folder / "catalog", site.top)
    fill(node, "old", 2500)
    await_first_stub(node)
    node.stop()
    shutil.copy(older, site.bucket.folder)
    node.start()
    await_log(node, "was made anew")
    assert (values(node, "order"), values(node, "kept")) == ([2], [1])
