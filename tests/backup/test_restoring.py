"""What a restore gets, and what the restored store does."""

import json
import os
import shutil
import subprocess

import grpc
import pytest

import calls
import groups
import projections
from events import ADMIN, path
from node import BUILD, SOURCE, wait_until
from residue import MARK
from shipping import (SECONDS, Site, await_log, await_master, await_shipped, ctl, fill, lose_disk, read,
                      run_rillctl, segments, succeeded, values, write)

COUNTER = "fromAll().when({tested: (s) => ({n: (s.n || 0) + 1})})"


def test_a_restore_ends_with_the_event_of_a_time_or_a_position(site: Site) -> None:
    node = site.shipper()
    fill(node, "old", 100)
    write(node, "cart-1", 1)
    last = write(node, "cart-1", 2, 3, 4)
    await_shipped(node)
    assert read(site.restore()) == read(node)
    assert values(site.restore("--until", read(node, "cart-1")[0]["updated"]), "cart-1") == [1]
    assert values(site.restore("--until", last - 1), "cart-1") == [1, 2, 3]


@pytest.mark.parametrize("is_cluster", [False, True])
def test_large_commits_are_packed_in_the_journal_and_restored_exactly(site: Site, is_cluster: bool) -> None:
    nodes = site.cluster() if is_cluster else [site.shipper()]
    master, texts = await_master(nodes), [f"{n:04}" * 250 for n in range(300)]
    site.bucket.set_reachable(False)
    write(master, "cart-1", "in the first block, but of another commit")
    last = write(master, "cart-1", *texts)
    for node in nodes:
        wait_until(lambda node=node: len(read(node, "cart-1")) == 301, SECONDS, "the member has them")
        assert 0 < sum(file.stat().st_size for file in (node.data / "store/journal").iterdir()) < 150_000
    if is_cluster:
        lose_disk(master)
        master = await_master(nodes)
    site.bucket.set_reachable(True)
    await_shipped(master)
    assert read(site.restore()) == read(master)
    assert values(site.restore("--until", last - 150), "cart-1")[1:] == texts[:150]


def test_a_dry_run_says_what_it_would_get_and_a_drill_leaves_nothing(site: Site) -> None:
    node = site.shipper()
    last = write(node, "cart-1", 1)
    node.stop()  # ships the rest
    before, scratch = site.bucket.objects(), site.top / "scratch"
    scratch.mkdir()
    assert f"up to position {last}," in succeeded(ctl(node, "restore", site.bucket.url, "--dry-run", "--to", scratch))
    assert "no faults" in succeeded(ctl(node, "backup", "drill", "--to", scratch))
    assert [row["position"] for row in site.timelines()] == [last]
    assert (list(scratch.iterdir()), site.bucket.objects()) == ([], before)
    for until, why in (("2001-01-01T00:00:00Z", "too early"), (last + 1, "too late"), ("noon", "--until"),
                       ("2999-01-01T00:00:00Z", "in the future")):
        done = run_rillctl("restore", site.bucket.url, "--dry-run", "--until", until)
        assert done.returncode == 65 and why in done.stderr


def test_a_time_after_the_last_commit_gets_all_and_says_so(site: Site) -> None:
    node = site.shipper()
    last = write(node, "cart-1", 1)
    node.stop()
    done = site.try_restore(site.new_node(), "--until", "0s")
    assert json.loads(succeeded(done))["position"] == last and "ends before that time" in done.stderr


def test_a_checkpoint_in_the_lost_part_is_refused_after_new_appends(site: Site) -> None:
    node = site.shipper()
    kept, lost = write(node, "cart-1", 1), write(node, "cart-1", 2)
    await_shipped(node)
    restored = site.restore("--until", kept)
    assert write(restored, "cart-1", 3) > lost
    assert values(restored, "cart-1") == [1, 3]
    statuses = [restored.request("GET", path("$all", after + 1, "forward", 9), headers={
        "Accept": "application/x-ndjson", **ADMIN}).status for after in (kept, lost, lost + 10**6)]
    assert statuses == [200, 400, 400]
    with calls.Client(f"127.0.0.1:{restored.port}") as client, pytest.raises(grpc.RpcError) as refusal:
        list(client.call_read(calls.read_request(start=lost + 1), [("authorization", ADMIN["Authorization"])]))
    assert refusal.value.code() == grpc.StatusCode.OUT_OF_RANGE


def test_projections_and_groups_go_on_when_a_lost_node_restores_itself(site: Site) -> None:
    node = site.shipper(projector=True)
    await_log(node, "rill-projector: serves")
    write(node, "cart-1", 1, 2, 3)
    assert projections.make(node, "count", COUNTER).status == 201
    projections.await_state(node, "count", {"n": 3})
    groups.make(node, "cart-1")
    groups.answer_for(node, "cart-1", groups.take(node, "cart-1", 2))
    await_shipped(node)
    lose_disk(node)
    node.start()
    write(node, "cart-1", 4)
    projections.await_state(node, "count", {"n": 4})
    assert groups.take(node, "cart-1") == [line["eventId"] for line in read(node, "cart-1")[2:]]


def test_a_projector_that_outlives_its_store_exits_to_be_restarted(site: Site) -> None:
    node = site.shipper()
    with subprocess.Popen(["nodejs", SOURCE / "projector/rill-projector.mjs", "--config", node.data / "run/rill.json"],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as projector:
        try:
            wait_until((node.data / "store/projector.socket").exists, SECONDS, "the projector serves")
            lose_disk(node)
            node.start()
            assert "was replaced, as by a restore" in projector.communicate(timeout=SECONDS)[0]
        finally:
            projector.kill()


def test_a_restored_store_ships_its_own_timeline_and_shares_the_segments(site: Site) -> None:
    node = site.new_node()
    node.start()
    fill(node, "old", 100)
    succeeded(ctl(node, "scavenge"))  # closes the open segment
    node.stop()
    node.settings["backup_url"] = site.bucket.url
    node.start()
    await_shipped(node)
    kept, lost = write(node, "cart-1", 1), write(node, "cart-1", 2)
    node.stop()
    before, uploaded = site.bucket.objects(), [s["blob"] for s in site.catalog()["segments"]]
    restored = site.restore("--until", kept, backup_url=site.bucket.url)
    write(restored, "cart-1", 3)
    await_shipped(restored)
    after = site.bucket.objects()
    assert [key for key in before if before[key] != after.get(key)] == ["catalog"]
    assert [s["blob"] for s in site.catalog()["segments"]][:len(uploaded)] == uploaded != []
    assert values(site.restore(), "cart-1") == [1, 3]
    assert values(site.restore("--until", lost), "cart-1") == [1, 2]


def test_a_restore_goes_on_after_each_kill(site: Site) -> None:
    node = site.shipper()
    fill(node, "old", 300)
    until = write(node, "cart-1", 1)
    fill(node, "late", 300)
    succeeded(ctl(node, "purge"))
    restored = site.new_node()
    store = restored.data / "store"
    store.mkdir(parents=True)

    def progress() -> dict:
        return json.loads((store / "restoring").read_text() or "{}") if (store / "restoring").exists() else {}

    for has_begun in (lambda: progress().get("chunks"), lambda: segments(restored)):
        # Opening a pipe blocks, so the restore cannot get past this object.
        blob = site.catalog()["segments"][-1]["blob"]
        chunk = site.bucket.folder / f"blobs/{blob}/0"
        chunk.rename(site.top / "chunk")
        os.mkfifo(chunk)
        with subprocess.Popen([BUILD / "store/rillctl", "restore", site.bucket.url, "--to", store,
                               "--until", str(until)]) as restore:
            try:
                wait_until(has_begun, SECONDS, "the restore is under way")
            finally:
                restore.kill()
        (site.top / "chunk").replace(chunk)
    shutil.rmtree(site.bucket.folder / "blobs" / site.catalog()["snapshots"][0]["blob"])
    assert json.loads(succeeded(site.try_restore(restored, "--until", until)))["wasResumed"]
    restored.start()
    assert read(restored) == [line for line in read(node) if line["position"] <= until]


def test_an_encrypted_backup_shows_nothing_and_needs_its_key(site: Site) -> None:
    key, other = site.top / "key", site.top / "other"
    key.write_text("k" * 44 + "\n")
    other.write_text("o" * 44)
    node = site.shipper(backup_key_file=str(key))
    write(node, "cart-1", MARK)
    succeeded(ctl(node, "scavenge"))
    await_shipped(node)
    assert site.keys_with_mark() == []
    assert "no key was given" in site.try_restore(site.new_node()).stderr
    assert "another key" in site.try_restore(site.new_node(), "--key", other).stderr
    assert values(site.restore("--key", key), "cart-1") == [MARK]


def test_an_object_that_is_changed_swapped_or_missing_fails_the_restore(site: Site) -> None:
    node = site.shipper()
    for number in range(2):
        write(node, "cart-1", number)
        await_shipped(node)
    node.stop()
    objects = site.bucket.objects()
    newest, batch, *_ = sorted(key for key in objects if key.startswith("commits/"))
    chunk = min(key for key in objects if key.startswith("blobs/"))

    def flipped(key: str) -> bytes:
        return objects[key][:40] + bytes([objects[key][40] ^ 1]) + objects[key][41:]

    for key, data in (("catalog", flipped("catalog")), (chunk, flipped(chunk)), (batch, flipped(batch)),
                      (batch, objects[newest]), (batch, None)):
        file = site.bucket.folder / key
        file.unlink()
        if data is not None:
            file.write_bytes(data)
        done = site.try_restore(site.new_node())
        assert done.returncode == 65 and key in done.stderr, done.stderr
        file.write_bytes(objects[key])
