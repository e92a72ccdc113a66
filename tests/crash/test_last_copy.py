"""After damage or a mistake, a node keeps what is left, and does not serve as if it were whole."""

import json
import os
import pathlib
import shutil
import subprocess
from collections.abc import Callable, Iterator

import pytest

from erasing import erase
from events import ADMIN, set_metadata
from fault import FOR_EVER, HANG, Fault, started_with
from node import Node, wait_until
from releases import released
from residue import MARK, files_with_mark
from shipping import SECONDS, await_log, crash, ctl, fill, run_rillctl, segments, succeeded, values, write

PAGE = 4096


@pytest.fixture
def node(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Node]:
    """It has one closed segment, and closes another only when it purges."""
    monkeypatch.delenv("RILL_SEGMENT_BYTES", raising=False)
    node = Node(tmp_path / "node", cache_mb=16, password_cost=1)
    node.start()
    write(node, "customer", MARK, "kept")
    succeeded(ctl(node, "purge"))
    yield node
    if node.process.poll() is None:
        crash(node)
    print(node.output[-3000:])


def stored_files(store: pathlib.Path) -> dict[str, bytes]:
    return {file.name: file.read_bytes() for pattern in ("*.db", "log.*") for file in store.glob(pattern)}


def assert_refuses(node: Node, cause: str) -> None:
    node.log.write_text("")
    node.launch()
    await_log(node, "the store cannot be recovered")
    crash(node)
    assert cause in node.output and "master at" not in node.output
    assert ctl(node, "verify").returncode == os.EX_DATAERR


def delete_and_purge(node: Node, stream: str, is_hard: bool) -> None:
    assert node.request("DELETE", f"/streams/{stream}", headers={"ES-HardDelete": str(is_hard), **ADMIN}).status == 204
    succeeded(ctl(node, "purge"))


def take_snapshot(node: Node) -> pathlib.Path:
    node.stop()
    snapshot = shutil.copytree(node.data / "store", node.data.with_name("snapshot"))
    node.start()
    return snapshot


def test_a_folder_with_only_segments_is_no_new_store(node: Node) -> None:
    store = node.data / "store"
    node.stop()
    away = store.rename(node.data.with_name("away"))
    store.mkdir()
    for file in away.glob("segment-*"):
        file.rename(store / file.name)
    assert_refuses(node, "streams.db is missing")
    assert set(stored_files(store)) == {file.name for file in segments(node)}
    shutil.copytree(away, store, dirs_exist_ok=True)
    node.start()
    assert values(node, "customer") == [MARK, "kept"]


def test_a_folder_with_only_a_log_is_no_new_store(tmp_path: pathlib.Path) -> None:
    """Neither 0.5 nor a restore leaves a flush mark."""
    node = Node(tmp_path / "small", cache_mb=16, password_cost=1)
    node.start()
    write(node, "paid", 1)
    node.stop()
    for file in (node.data / "store").iterdir():
        if file.is_file() and not file.name.startswith("log."):
            file.unlink()
    node.log.write_text("")
    node.launch()
    try:
        await_log(node, "streams.db is missing, and this folder has held a store")
    finally:
        crash(node)
    assert not list(node.data.glob("store/*.db"))


def test_a_purge_removes_a_log_file_that_an_earlier_copy_has_left(node: Node) -> None:
    write(node, "again", MARK)
    log = max(node.data.glob("store/log.*"))
    old = log.read_bytes()
    for stream in "customer", "again":
        delete_and_purge(node, stream, is_hard=True)
    log.write_bytes(old)
    succeeded(ctl(node, "purge"))
    assert files_with_mark(node.data / "store") == []


@pytest.mark.parametrize("change", ["append", "erase"])
def test_tables_that_are_older_than_the_segments_are_not_served(node: Node, change: str) -> None:
    snapshot = take_snapshot(node)
    if change == "append":
        write(node, "paid", 1)
    else:
        erase(node, stream="customer", number=0)
    succeeded(ctl(node, "purge"))
    node.stop()
    newer = segments(node)
    for log in node.data.glob("store/log.*"):
        log.unlink()
    shutil.copytree(snapshot, node.data / "store", dirs_exist_ok=True, ignore=shutil.ignore_patterns("segment-*"))
    assert_refuses(node, "newer than its tables")
    assert segments(node) == newer


@pytest.mark.parametrize("tables", ["*.db", "streams.db", "positions.db", "open_segment.db"])
def test_tables_from_before_the_last_checkpoint_are_not_served(node: Node, tables: str) -> None:
    snapshot = take_snapshot(node)
    write(node, "paid", 1)
    node.stop()
    for file in snapshot.glob(tables):
        shutil.copy(file, node.data / "store")
    assert_refuses(node, "is older than the store")


def lose_page(log: pathlib.Path, at: int) -> None:
    """In a power failure, which also takes the flush mark."""
    with open(log, "r+b") as file:
        os.pwrite(file.fileno(), bytes(PAGE), at)
    log.with_name("flushed").unlink()


@pytest.mark.parametrize("damage", [lose_page, os.truncate, lambda log, _: log.unlink()],
                         ids=["hole", "cut", "removed"])
def test_a_log_that_has_lost_commits_is_not_recovered(node: Node, damage: Callable) -> None:
    for _ in range(10):
        fill(node, "paid", 20)
    crash(node)
    log = max(node.data.glob("store/log.*"))
    damage(log, (len(log.read_bytes().rstrip(b"\0")) - 150_000) // PAGE * PAGE)
    before = stored_files(log.parent)
    assert_refuses(node, log.name)
    assert [name for name, data in stored_files(log.parent).items() if before.get(name) != data] == []


def test_an_unknown_segment_is_set_aside_and_holds_up_a_purge(node: Node) -> None:
    file, = segments(node)
    old = file.read_bytes()
    erase(node, stream="customer", number=0)
    succeeded(ctl(node, "purge"))
    file.write_bytes(old)
    assert ctl(node, "purge").returncode == os.EX_TEMPFAIL
    kept = json.loads(succeeded(ctl(node, "set-aside", "--json")))
    assert kept["segments"] == [file.name] and pathlib.Path(kept["folder"], file.name).read_bytes() == old
    assert "--force" in ctl(node, "set-aside", kept["name"], "--remove").stderr
    succeeded(ctl(node, "purge", "--remove-set-aside"))
    assert files_with_mark(node.data / "store") == []


@pytest.mark.parametrize("call, nth", [("rename", 1), *(("unlink", n) for n in (1, 2, 3))])
def test_a_kill_amid_a_rewrite_leaves_nothing_to_do(node: Node, tmp_path: pathlib.Path, call: str, nth: int) -> None:
    store = node.data / "store"
    fault = Fault(tmp_path, store)
    node.stop()
    with started_with(fault.environment()):
        node.start()
    with fault.armed("rill-agent", call, HANG, nth, times=FOR_EVER, file="segment-"):
        erase(node, stream="customer", number=0)
        assert node.request("POST", "/admin/purge", "", ADMIN).status < 300
        wait_until(lambda: fault.hits, SECONDS, f"the agent hangs in {call}")
        crash(node)
    node.start()
    assert values(node, "customer") == [None, "kept"]
    succeeded(ctl(node, "purge"))
    assert files_with_mark(store) == []
    assert sorted(store.glob("segment-*")) == segments(node)


@pytest.mark.parametrize("mistake", ["rolled back", "rolled back and scavenged", "emptied"])
def test_a_full_backup_keeps_one_with_events_that_the_store_lacks(
        node: Node, tmp_path: pathlib.Path, mistake: str) -> None:
    # A stream that begins with a later number has forgotten ids, like one that is deleted for good.
    (tmp_path / "export").write_text('{"stream": "paid", "nextNumber": 10}\n')
    succeeded(ctl(node, "import", tmp_path / "export"))
    snapshot, store, backup = take_snapshot(node), node.data / "store", tmp_path / "backup"
    write(node, "paid", 1)
    succeeded(ctl(node, "backup", backup))
    node.stop()
    shutil.rmtree(store)
    if mistake != "emptied":
        snapshot.rename(store)
    node.start()
    write(node, "other", *range(20))
    if "scavenged" in mistake:
        delete_and_purge(node, "other", is_hard=True)
    assert "kept-1" in succeeded(ctl(node, "backup", backup, "--full"))
    succeeded(ctl(node, "backup", backup, "--full"))
    assert sorted(os.listdir(backup)) == ["backup.json", "kept-1", "store-3"]
    node.stop()
    shutil.rmtree(store)
    succeeded(run_rillctl("restore", backup / "kept-1", "--to", store))
    node.start()
    assert values(node, "paid") == [1]


def test_a_backup_of_an_older_release_is_kept_if_no_log_proves_its_history(node: Node, tmp_path: pathlib.Path) -> None:
    backup = tmp_path / "backup"
    old = Node(tmp_path / "old", build=released("0.5"), cache_mb=16, password_cost=1)
    old.start()
    try:
        write(old, "paid", 1)
        subprocess.run([old.build / "store/rillctl", "--data", old.data / "store", "backup", backup], check=True)
    finally:
        old.stop()
    node.stop()
    shutil.rmtree(node.data / "store")
    (old.data / "store").rename(node.data / "store")
    node.start()
    write(node, "paid", 2)
    succeeded(ctl(node, "purge"))
    assert "kept-1" in succeeded(ctl(node, "backup", backup))


@pytest.mark.parametrize("last, is_hard", [("event", False), ("event", True), ("metadata", True)])
def test_a_backup_whose_last_event_was_scavenged_is_replaced(
        node: Node, tmp_path: pathlib.Path, last: str, is_hard: bool) -> None:
    write(node, "customer", "last")
    if last == "metadata":
        set_metadata(node, "customer", {"$maxCount": 10})
    succeeded(ctl(node, "backup", tmp_path / "backup"))
    delete_and_purge(node, "customer", is_hard)
    succeeded(ctl(node, "backup", tmp_path / "backup"))
    assert sorted(os.listdir(tmp_path / "backup")) == ["backup.json", "store-2"]


def test_a_backup_that_has_lost_its_manifest_is_kept(node: Node, tmp_path: pathlib.Path) -> None:
    backup = tmp_path / "backup"
    succeeded(ctl(node, "backup", backup))
    (backup / "backup.json").unlink()
    assert "store-1 is not part of this backup" in succeeded(ctl(node, "backup", backup))
    assert sorted(os.listdir(backup)) == ["backup.json", "store-1", "store-2"]
