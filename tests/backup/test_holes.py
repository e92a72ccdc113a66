"""Restoring from a backup of which an object is missing or damaged."""

import contextlib
import json
import pathlib
import re
import shutil
from collections.abc import Iterator

import pytest

from node import Node, wait_until
from shipping import SECONDS, Site, await_log, await_shipped, ctl, fill, lose_disk, read, succeeded, values, write
from test_wrong_clock import restart

each_harm = pytest.mark.parametrize("harm", ["missing", "damaged"])


@contextlib.contextmanager
def harmed(file: pathlib.Path, harm: str) -> Iterator[None]:
    data = file.read_bytes()
    file.unlink()
    if harm == "damaged":
        file.write_bytes(data[:-1])
    yield
    file.write_bytes(data)


def ship(site: Site, node: Node, value: object) -> tuple[int, pathlib.Path]:
    """Append, and return the position and the batch."""
    position = write(node, "cart", value)
    await_shipped(node)
    return position, min(site.bucket.folder.glob("commits/*/" + "?" * 16))


def take_snapshot(site: Site, node: Node) -> pathlib.Path:
    """Returns its first chunk.  The daily one is due a day later."""
    restart(node, "+25h")
    wait_until(lambda: len(site.catalog()["snapshots"]) == 2, SECONDS, "a second snapshot")
    return site.bucket.folder / "blobs" / site.catalog()["snapshots"][1]["blob"] / "0"


def restored_position(site: Site, *options: object) -> int:
    return json.loads(succeeded(site.try_restore(site.new_node(), *options)))["position"]


def advice(site: Site, *options: object) -> list[str]:
    done = site.try_restore(site.new_node(), *options)
    assert done.returncode == 65, done.stdout + done.stderr
    return re.search(r"--timeline \d+ --until \d+", done.stderr)[0].split()


@each_harm
def test_a_lost_batch_costs_only_later_moments_and_the_error_names_the_last_one(site: Site, harm: str) -> None:
    node = site.shipper()
    (first, _), (second, lost), (third, newest) = (ship(site, node, n) for n in range(3))
    times = [line["updated"] for line in read(node, "cart")]
    node.stop()
    with harmed(lost, harm):
        assert restored_position(site, "--until", times[0]) == first
        for options in [], ["--dry-run"], ["--until", third], ["--until", times[1]], ["--until", times[2]]:
            assert advice(site, *options) == ["--timeline", "1", "--until", str(first)], options
        assert values(site.restore(*advice(site)), "cart") == [0]
        row, = site.timelines()
        assert row["position"] == first and lost.name in row["damage"]
    with harmed(newest, "damaged"):
        assert restored_position(site, "--until", second) == second
        assert advice(site)[-1] == advice(site, "--until", "0s")[-1] == str(second)


@each_harm
def test_a_moment_past_a_lost_batch_comes_from_the_next_snapshot(site: Site, harm: str) -> None:
    node = site.shipper()
    (_, lost), (second, _), _ = (ship(site, node, n) for n in range(3))
    time = read(node, "cart")[0]["updated"]
    take_snapshot(site, node)
    node.stop()
    with harmed(lost, harm):
        assert values(site.restore("--until", second), "cart") == [0, 1] and site.result["rewinds"]
        assert values(site.restore("--until", time), "cart") == [0]


@each_harm
@pytest.mark.parametrize("part", ["snapshot", "segment"])
def test_a_lost_chunk_is_made_up_for_by_an_older_snapshot(site: Site, part: str, harm: str) -> None:
    node = site.shipper()
    fill(node, "old", 100)
    succeeded(ctl(node, "scavenge"))  # closes the open segment
    before, batch = ship(site, node, 1)
    ship(site, node, 2)
    chunk = take_snapshot(site, node)
    if part == "segment":
        chunk = site.bucket.folder / "blobs" / site.catalog()["segments"][0]["blob"] / "0"
    write(node, "cart", 3)
    events = read(node)
    node.stop()
    with harmed(chunk, harm):
        assert read(site.restore()) == events and chunk.parent.name in site.result["damage"]
        with harmed(batch, harm):
            assert advice(site)[-1] == str(before - 1)
            if harm == "missing":
                assert site.timelines()[0]["position"] == before - 1


def test_an_empty_node_waits_at_a_hole_and_names_a_restore_that_goes_on(site: Site) -> None:
    node = site.shipper()
    (first, _), (_, newest) = (ship(site, node, n) for n in range(2))
    lose_disk(node)
    newest.write_bytes(b"")
    node.launch()
    await_log(node, f"--timeline 1 --until {first}")
    restored = site.restore(*advice(site), backup_url=site.bucket.url)
    ship(site, restored, "new")
    assert values(site.restore(), "cart") == [0, "new"]


def test_without_a_whole_snapshot_the_list_promises_nothing(site: Site) -> None:
    node = site.shipper()
    node.stop()
    shutil.rmtree(site.bucket.folder / "blobs" / site.catalog()["snapshots"][0]["blob"])
    assert "No snapshot of timeline 1 is whole" in site.try_restore(site.new_node()).stderr
    row, = site.timelines()
    assert "until" not in row and "missing" in row["damage"]
