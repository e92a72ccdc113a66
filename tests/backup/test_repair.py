"""rillctl repair of a store that has a continuous backup."""

import json
import os

import pytest

from node import Node, wait_until
from shipping import (SECONDS, Site, await_master, await_shipped, crash, ctl, fill, read, segments, succeeded,
                      values, write)
from test_offloading import write_history


def repair(node: Node, *words: str) -> dict:
    return json.loads(succeeded(ctl(node, "repair", "--json", *words)))


def remove_tables(node: Node) -> None:
    for file in [*node.data.glob("store/*.db"), *node.data.glob("store/log.*")]:
        if not file.name.startswith("segment-"):
            file.unlink()


def test_what_the_store_lacks_comes_from_its_backup(site: Site) -> None:
    node = site.shipper()
    fill(node, "old", 300)
    wait_until(lambda: segments(node), SECONDS, "a segment is closed")
    write(node, "recent", 1)
    await_shipped(node)
    before = read(node, "old"), read(node, "recent")
    node.stop()
    remove_tables(node)
    segments(node)[0].unlink()
    assert repair(node, "--force")["lostEvents"] == []
    node.start()
    assert (read(node, "old"), read(node, "recent")) == before
    write(node, "recent", 2)
    await_shipped(node)
    node.stop()
    assert values(site.restore(), "recent") == [1, 2]


def test_a_backup_that_is_away_is_named(site: Site) -> None:
    node = site.shipper()
    write(node, "recent", 1)
    node.stop()
    (node.data / "store/open_segment.db").unlink()
    site.bucket.set_reachable(False)
    assert "was not used" in " ".join(repair(node)["notes"])


def test_no_purge_removes_a_timeline_that_the_repair_could_not_read(site: Site) -> None:
    node = site.shipper()
    fill(node, "old", 300)
    wait_until(lambda: len(segments(node)) > 2, SECONDS, "segments are closed")
    await_shipped(node)
    before = read(node, "old")
    node.stop()
    for file in segments(node)[1], *node.data.glob("store/log.*"):
        file.unlink()
    site.bucket.set_reachable(False)
    assert repair(node, "--force")["losses"] != []
    site.bucket.set_reachable(True)
    node.start()
    await_shipped(node)
    assert ctl(node, "purge", "--remove-set-aside").returncode == os.EX_TEMPFAIL
    node.stop()
    assert read(site.restore("--timeline", "1"), "old") == before


def test_offloaded_segments_stay_offloaded(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "2300000")
    node = site.shipper(local_segments_mb=1)
    write_history(node)
    before = read(node, "old")
    node.stop()
    (node.data / "store/positions.db").unlink()
    assert repair(node)["outcome"] == "repaired"
    assert segments(node)[0].stat().st_size < 100_000
    node.start()
    assert read(node, "old") == before


def test_a_repaired_member_can_found_its_cluster_again(site: Site) -> None:
    nodes = site.cluster()
    master = await_master(nodes)
    write(master, "order", 1)
    for node in nodes:
        crash(node)
    for node in nodes:
        if node is not master:
            (node.data / "store").rename(node.data / "failed")
    (master.data / "store/streams.db").unlink()
    refused = ctl(master, "repair")
    assert refused.returncode == os.EX_DATAERR and "leaves its cluster" in refused.stdout
    repair(master, "--force")
    for node in nodes:
        node.launch()
    write(await_master(nodes), "order", 2)
    for node in nodes:
        wait_until(lambda node=node: node.answers() and node.request("GET", "/streams/order/1").status == 200,
                   SECONDS, "the member has caught up")
        assert values(node, "order") == [1, 2]
