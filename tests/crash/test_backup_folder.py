"""Folders that a backup cannot be made in, or that belong to somebody else."""

import os
import shutil

import pytest

from backups import backup, batch, config
from box import Box
from node import BUILD, Node, rillctl
from skips import machine_cannot

SOMEBODY = 65534


@pytest.fixture(name="node", scope="module")
def a_node_with_some_events(tmp_path_factory):
    made = Node(tmp_path_factory.mktemp("kept"), scavenge_hours=0)
    # The disk's processes cannot reach the agent's memory.
    (made.data / "store").mkdir()
    (made.data / "store/regions-in-files").touch()
    made.start()
    for _ in range(10):
        assert batch(made, "s").status == 201
    yield made
    made.stop()


@pytest.fixture(name="disk")
def a_small_disk(tmp_path):
    made = Box(tmp_path / "disk", 64)
    yield made
    made.close()


def back_up_to(disk, node):
    """What rillctl says of a folder on this disk."""
    return disk.run(BUILD / "store/rillctl", "--config", config(node),
                    "backup", disk.folder / "copy")


def test_a_full_disk_is_named(node, disk):
    status, said = back_up_to(disk, node)
    assert status == 0, said
    before = (disk.inside / "copy/backup.json").read_bytes()
    batch(node, "since")
    disk.fill()
    status, said = back_up_to(disk, node)
    assert status == 74 and f"{disk.folder}/copy" in said
    assert "disk is full" in said
    assert (disk.inside / "copy/backup.json").read_bytes() == before
    disk.make_room()
    status, said = back_up_to(disk, node)
    assert status == 0 and "an incremental backup" in said


def test_a_disk_that_can_only_be_read_is_named(node, disk):
    disk.remount("ro")
    status, said = back_up_to(disk, node)
    assert status == 74 and "is read-only" in said
    assert f"{disk.folder}/copy" in said


def test_a_folder_that_is_not_there_is_named(node, tmp_path):
    folder = tmp_path / "no/copy"
    said = backup(node, folder, status=74)
    assert str(folder) in said and "the folder above it does not exist" in said


def owners(folder):
    return {path.lstat().st_uid for path in (folder, *folder.rglob("*"))}


def test_what_root_makes_belongs_to_the_folders_owner(node, tmp_path):
    if os.geteuid() != 0:
        machine_cannot("give files to another user: the tests are not root's")
    for name in "copies", "data":
        (tmp_path / name).mkdir()
        os.chown(tmp_path / name, SOMEBODY, SOMEBODY)
    copy = tmp_path / "copies/copy"
    backup(node, copy)
    batch(node, "since")
    backup(node, copy)
    assert owners(copy) == {SOMEBODY}
    for store in tmp_path / "data/new", tmp_path / "data":
        status, said = rillctl(config(node), "restore", copy, "--to", store)
        assert status == 0, said
        assert owners(store) == {SOMEBODY}
        shutil.rmtree(store)
