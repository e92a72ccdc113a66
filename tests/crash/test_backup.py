"""Backups of a running node, and what is restored from them."""

import json
import os
import pathlib
import resource
import stat
import subprocess
import uuid

import pytest

from backups import MAX_BATCH, Load, backup, batch, config, count, restore
from node import BUILD, START_SECONDS, Node, noise, rillctl, wait_until


def contents(folder):
    return {path.relative_to(folder): path.read_bytes()
            for path in sorted(folder.rglob("*")) if path.is_file()}


def segments(folder: pathlib.Path) -> dict[str, pathlib.Path]:
    return {path.name: path for path in sorted(folder.rglob("segment-*.db"))}


def first_segment(folder: pathlib.Path) -> pathlib.Path:
    return next(iter(segments(folder).values()))


def await_segments(node: Node, more_than: int = 0) -> None:
    wait_until(lambda: len(segments(node.data)) > more_than, START_SECONDS,
               "a segment is closed")


def test_under_load_all_that_was_acknowledged_is_there(node_factory, tmp_path):
    node = node_factory(scavenge_hours=0, backup_log_mb=1024)
    folder = tmp_path / "backup"
    with Load(node) as load:
        at_least = load.acknowledged
        assert "a full backup" in backup(node, folder)
        first = restore(node, folder, tmp_path / "first")
        for name in ("second", "third"):
            batch(node, name)
            at_least = load.acknowledged
            assert "an incremental backup" in backup(node, folder)
    before = contents(folder)
    copy = restore(node, folder, tmp_path / "copy")
    assert contents(folder) == before and first.data.is_dir()
    copy.start()
    assert count(copy, load.stream) >= at_least
    assert count(copy, "second") == count(copy, "third") == MAX_BATCH
    assert count(node, load.stream) >= count(copy, load.stream)
    assert batch(copy, load.stream).status == 201
    assert rillctl(config(copy), "verify")[0] == 0
    copy.stop()
    check_other_stores(node, copy, folder)


def check_other_stores(node, copy, folder):
    """The copy went another way than the store since."""
    batch(node, "fourth")
    backup(node, folder)
    copy.start()
    output = backup(copy, folder, status=73)
    assert "--full" in output
    assert "a full backup" in backup(copy, folder, "--full")
    copy.stop()
    assert "--full" in backup(node, folder, status=73)
    files = {path.name for path in folder.iterdir()}
    assert files == {"backup.json", "store-2", "kept-1"}
    for path in folder.rglob("*"):
        assert stat.S_IMODE(path.stat().st_mode) == (
            0o700 if path.is_dir() else 0o600)


@pytest.fixture(scope="module")
def kept(tmp_path_factory):
    """A node with some events, and without logs of before."""
    node = Node(tmp_path_factory.mktemp("kept"), scavenge_hours=0)
    node.start()
    for _ in range(10):
        assert batch(node, "s").status == 201
    await_segments(node)
    yield node
    node.stop()


def run_out_of(limit):
    def limit_files():
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        resource.setrlimit(resource.RLIMIT_FSIZE, (limit, limit))
    return limit_files


def kill_in_the_midst(node, folder):
    """Whether it was early enough."""
    process = subprocess.Popen(
        [BUILD / "store/rillctl", "--config", config(node), "backup", folder],
        stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    while process.poll() is None and not list(folder.rglob("*.db")):
        pass
    process.kill()
    process.wait()
    return not (folder / "backup.json").exists()


def back_up_after_a_kill(node, folder):
    """The agent takes a moment to notice that the last backup has ended."""
    wait_until(lambda: rillctl(config(node), "backup", folder)[0] == 0, 60,
               "another backup is made")


def test_killed_in_the_midst_it_is_no_backup_and_the_node_goes_on(
        kept, tmp_path):
    folder = next(folder for folder in map(tmp_path.joinpath, map(str, range(50)))
                  if kill_in_the_midst(kept, folder))
    assert list(folder.rglob("*.db"))
    wait_until(lambda: batch(kept, "s").status == 201, 60, "it goes on")
    status, output = rillctl(
        config(kept), "restore", folder, "--to", tmp_path / "x")
    assert status == 66 and "an unfinished one" in output
    back_up_after_a_kill(kept, folder)
    assert restore(kept, folder, tmp_path / "y").data.is_dir()


def test_what_is_broken_off_leaves_the_backup_as_it_was(kept, tmp_path):
    folder = tmp_path / "backup"
    backup(kept, folder)
    before = (folder / "backup.json").read_bytes()
    batch(kept, "since")
    size = max(path.stat().st_size for path in folder.rglob("log.*"))
    subprocess.run(
        [BUILD / "store/rillctl", "--config", config(kept), "backup", folder],
        preexec_fn=run_out_of(size + 100), capture_output=True, timeout=60)
    assert (folder / "backup.json").read_bytes() == before
    assert restore(kept, folder, tmp_path / "x").data.is_dir()
    wait_until(lambda: batch(kept, "since").status == 201, 60, "it goes on")
    back_up_after_a_kill(kept, folder)
    assert (folder / "backup.json").read_bytes() != before
    assert restore(kept, folder, tmp_path / "y").data.is_dir()


def flip(path, part):
    """Change a bit there, of so much of the file."""
    data = bytearray(path.read_bytes())
    data[int(len(data) * part)] ^= 1
    path.write_bytes(data)


def flip_at(path: pathlib.Path, at: int) -> None:
    """In place, as a disk would: the file may be in use."""
    with open(path, "r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, at)[0] ^ 1]), at)


def logs(folder):
    return sorted(folder.rglob("log.*"))


def forget_sums(folder):
    """As the first Rill left its backups."""
    path = folder / "backup.json"
    manifest = json.loads(path.read_text())
    del manifest["sha256"], manifest["sha256OfThis"]
    path.write_text(json.dumps(manifest))


def forget_segment(folder: pathlib.Path) -> None:
    forget_sums(folder)
    manifest = json.loads((folder / "backup.json").read_text())
    del manifest["segments"]
    (folder / "backup.json").write_text(json.dumps(manifest))


def name_outsider(folder: pathlib.Path) -> None:
    forget_sums(folder)
    manifest = json.loads((folder / "backup.json").read_text())
    manifest["segments"]["../backup.json"] = 1
    (folder / "backup.json").write_text(json.dumps(manifest))


def change_manifest(folder):
    path = folder / "backup.json"
    manifest = json.loads(path.read_text())
    manifest["firstLog"] += 1
    path.write_text(json.dumps(manifest))


# What is done to a backup, and what is said of it.
DAMAGE = {
    "a table is gone": (lambda b: (b / "store-1/streams.db").unlink(),
                        "streams.db is missing"),
    "a table is short": (lambda b: os.truncate(b / "store-1/streams.db", 4096),
                         "streams.db is too short"),
    "a bit of a table": (lambda b: flip(b / "store-1/streams.db", .7),
                         "streams.db has changed"),
    "a segment is gone": (lambda b: first_segment(b).unlink(), ".db is missing"),
    "a bit of a segment": (lambda b: flip(first_segment(b), .5), ".db has changed"),
    "a file from elsewhere": (name_outsider, "backup.json is damaged"),
    "a huge manifest": (lambda b: os.truncate(b / "backup.json", 1 << 30), "larger than"),
    "a log is gone": (lambda b: logs(b)[-1].unlink(), "is missing"),
    "a log is empty": (lambda b: logs(b)[0].write_bytes(b""), "too short"),
    # What is said of a log depends on which part of a record the bit is in.
    "a bit of a log": (lambda b: flip(logs(b)[0], .3), "store-1/log."),
    "a bit of a log, without sums": (
        lambda b: (forget_sums(b), flip(logs(b)[0], .3)), "store-1/log."),
    "a number of the manifest": (change_manifest, "backup.json is damaged"),
    "an empty manifest": (lambda b: (b / "backup.json").write_text("{}\n"),
                          "backup.json is damaged"),
    "no manifest": (lambda b: (b / "backup.json").write_text("{"),
                    "backup.json is damaged"),
}


@pytest.mark.parametrize("what", DAMAGE)
def test_a_damaged_backup_is_not_restored(kept, tmp_path, what):
    folder, to = tmp_path / "backup", tmp_path / "to"
    damage, named = DAMAGE[what]
    backup(kept, folder)
    damage(folder)
    status, output = rillctl(config(kept), "restore", folder, "--to", to)
    assert status == 65 and "damaged" in output and named in output, output
    assert not to.exists() or (to / "restoring").exists()


def test_a_restore_misses_a_segment_that_the_manifest_left_out(
        kept: Node, tmp_path: pathlib.Path) -> None:
    backup(kept, tmp_path / "backup")
    forget_segment(tmp_path / "backup")
    status, output = rillctl(config(kept), "restore", tmp_path / "backup", "--to", tmp_path / "to")
    assert status == 65 and "to/segment-" in output, output


@pytest.fixture
def settled(node_factory) -> Node:
    """A node whose first segment stays as it is: it is full, and has no garbage."""
    node = node_factory(scavenge_hours=0, backup_log_mb=256)
    for stream in "first", "first", "first", "second", "second", "second", "second":
        assert batch(node, stream).status == 201
    await_segments(node, more_than=2)
    return node


@pytest.mark.parametrize("options", [(), ("--full",)])
def test_a_segment_is_copied_only_once(
        settled: Node, tmp_path: pathlib.Path, options: tuple[str, ...]) -> None:
    folder = tmp_path / "backup"
    backup(settled, folder)
    before, known = first_segment(folder).stat(), len(segments(folder))
    for _ in range(3):
        batch(settled, "since")
    await_segments(settled, more_than=known)
    backup(settled, folder, *options)
    after = first_segment(folder).stat()
    assert (after.st_ino, after.st_mtime_ns) == (before.st_ino, before.st_mtime_ns)
    assert len(segments(folder)) > known
    restore(settled, folder, tmp_path / "x")


@pytest.mark.parametrize("damage,options", [
    (pathlib.Path.unlink, ()), (lambda path: flip(path, .5), ()),
    (lambda path: flip(path, .5), ("--full",))])
def test_a_segment_that_a_backup_has_lost_is_copied_again(
        settled: Node, tmp_path: pathlib.Path, damage, options: tuple[str, ...]) -> None:
    backup(settled, tmp_path / "backup")
    damage(first_segment(tmp_path / "backup"))
    backup(settled, tmp_path / "backup", *options)
    restore(settled, tmp_path / "backup", tmp_path / "x")


def test_an_increment_drops_the_segments_that_the_store_no_longer_has(
        settled: Node, tmp_path: pathlib.Path) -> None:
    folder = tmp_path / "backup"
    backup(settled, folder)
    old = first_segment(folder).name
    erased = settled.request("POST", "/admin/erase", '{"stream": "first"}', {
        "Authorization": "Basic YWRtaW46Y2hhbmdlaXQ=", "Content-Type": "application/json"})
    assert erased.status == 200, erased.body
    # A purge would make the next backup a full one.  The agent also rewrites when it starts.
    settled.stop()
    settled.start()
    wait_until(lambda: old not in segments(settled.data), START_SECONDS, "it is rewritten")
    assert "an incremental backup" in backup(settled, folder)
    assert old not in segments(folder)
    restore(settled, folder, tmp_path / "x")


@pytest.mark.parametrize("damage", [
    pathlib.Path.unlink, lambda path: flip_at(path, 2 * 4096 + 100),
    lambda path: os.truncate(path, path.stat().st_size // 2)], ids=["gone", "flipped", "cut"])
def test_a_backup_goes_past_a_bad_segment_and_fails(
        settled: Node, tmp_path: pathlib.Path, damage) -> None:
    path, to = first_segment(settled.data), tmp_path / "restored"
    damage(path)
    output = backup(settled, tmp_path / "backup", status=65)
    assert path.name in output and "rillctl repair" in output
    to.mkdir()
    status, output = rillctl(config(settled), "restore", tmp_path / "backup", "--to", to / "store")
    assert status == 65 and path.name in output and "rillctl repair" in output
    assert not path.exists() or (to / "store" / path.name).read_bytes() == path.read_bytes()
    copy = Node(to, scavenge_hours=0)
    copy.start()
    try:
        assert count(copy, "second") == 4 * MAX_BATCH
    finally:
        copy.stop()


def test_new_damage_keeps_the_previous_backup_once(settled: Node, tmp_path: pathlib.Path) -> None:
    folder = tmp_path / "backup"
    backup(settled, folder)
    known = segments(folder)
    for _ in range(3):
        batch(settled, "since")
    await_segments(settled, more_than=len(known))
    path = next(path for name, path in segments(settled.data).items() if name not in known)
    flip_at(path, 2 * 4096 + 100)
    assert "kept-1" in backup(settled, folder, status=65)
    assert path.name in backup(settled, folder, status=65)
    assert [kept.name for kept in folder.glob("kept-*")] == ["kept-1"]
    restore(settled, folder / "kept-1", tmp_path / "before")
    flip_at(path, 2 * 4096 + 100)  # mends it
    assert "a full backup" in backup(settled, folder)
    restore(settled, folder, tmp_path / "after")


def test_a_backup_keeps_its_good_copy_of_a_segment(settled: Node, tmp_path: pathlib.Path) -> None:
    backup(settled, tmp_path / "backup")
    flip_at(first_segment(settled.data), 2 * 4096 + 100)
    backup(settled, tmp_path / "backup", "--full")
    restore(settled, tmp_path / "backup", tmp_path / "x")


def test_a_damaged_page_fails_the_backup_and_not_the_node(
        settled: Node, tmp_path: pathlib.Path) -> None:
    flip_at(settled.data / "store/subscriptions.db", 4096 + 100)
    output = backup(settled, tmp_path / "backup", status=65)
    assert "subscriptions.db is damaged: page 1 " in output
    assert batch(settled, "since").status == 201


def test_a_backup_without_sums_is_restored_and_goes_on(kept, tmp_path):
    folder = tmp_path / "backup"
    backup(kept, folder)
    forget_sums(folder)
    assert restore(kept, folder, tmp_path / "x").data.is_dir()
    batch(kept, "since")
    assert "an incremental backup" in backup(kept, folder)
    assert restore(kept, folder, tmp_path / "y").data.is_dir()


@pytest.mark.parametrize("damage,named", [
    (lambda b: (b / "store-1/positions.db").unlink(), "positions.db"),
    (lambda b: flip(b / "store-1/streams.db", .7), "streams.db"),
    (lambda b: flip(logs(b)[-1], .1), "was modified")])
def test_what_somebody_has_touched_is_replaced(kept, tmp_path, damage, named):
    folder = tmp_path / "backup"
    backup(kept, folder)
    damage(folder)
    output = backup(kept, folder)
    assert "a full backup" in output and named in output
    assert restore(kept, folder, tmp_path / "x").data.is_dir()


def test_a_store_is_not_restored_over(kept, tmp_path):
    folder = tmp_path / "backup"
    backup(kept, folder)
    status, output = rillctl(config(kept), "restore", folder)
    assert status == 65 and "holds a store" in output
    half = tmp_path / "half"
    half.mkdir()
    (half / "restoring").touch()
    status, output = rillctl(config(kept), "restore", folder, "--to", half)
    assert status == 65 and "holds a store" in output
    (tmp_path / "rill.json").write_text(json.dumps({"data": str(half)}))
    with subprocess.Popen(
            [BUILD / "cluster-agent/rill-agent", "--config",
             tmp_path / "rill.json"], stderr=subprocess.PIPE, text=True,
            ) as agent:
        assert any("a restore did not finish" in line
                   for line in agent.stderr)
        agent.terminate()
        agent.communicate(timeout=60)
    assert not (half / "streams.db").exists()


def test_a_folder_with_something_else_is_left_alone(kept, tmp_path):
    other = tmp_path / "2026"
    other.mkdir()
    output = backup(kept, tmp_path, status=65)
    assert "contains other files and no backup" in output
    assert list(tmp_path.iterdir()) == [other]
    other.rename(tmp_path / "store-1")
    (tmp_path / "store-1/note").write_text("mine")
    assert "not empty" in backup(kept, tmp_path, status=74)
    assert (tmp_path / "store-1/note").read_text() == "mine"


@pytest.mark.fault_run
def test_once_the_log_has_moved_on_it_is_a_full_one(kept, tmp_path):
    folder = tmp_path / "backup"
    backup(kept, folder)
    manifest = json.loads((folder / "backup.json").read_text())
    log = kept.data / "store" / f"log.{manifest['lastLog']:010}"
    big = json.dumps({"text": noise(3000000)})
    for _ in range(200):
        if not log.exists():
            break
        assert kept.request(
            "POST", "/streams/big", big,
            {"Content-Type": "application/json", "ES-EventType": "t",
             "ES-EventId": str(uuid.uuid4())}).status == 201
    wait_until(lambda: not log.exists(), 60, "the agent removes the log file")
    output = backup(kept, folder)
    assert "a full backup" in output and "backup_log_mb" in output
    assert restore(kept, folder, tmp_path / "x").data.is_dir()
