"""A data folder whose last write did not reach the disk, as when that was full."""

import os
import pathlib
import re

import pytest

from chunks import HEADER, Event, Folder
from folder_reading import events, filled, overwrite, read, refusal


@pytest.fixture
def folder(tmp_path: pathlib.Path) -> Folder:
    return filled(tmp_path)


def tear(folder: Folder, position: int, chaser: int, how: str = "zeros") -> None:
    """Save the folder without the bytes from this position on."""
    folder.flush()
    folder.checkpoint("chaser", chaser)
    file, offset = folder.file(folder.chunk), HEADER + position % folder.chunk_size
    if how == "short file":
        os.truncate(file, offset)
    elif how == "checkpoint":
        folder.checkpoint("writer", position)
    else:
        overwrite(file, offset, (b"\0" if how == "zeros" else b"\xa7") * (folder.position - position))


@pytest.mark.parametrize("how", ["zeros", "garbage", "short file", "checkpoint"])
@pytest.mark.parametrize("written", [0, 2, 14, 60])
def test_the_log_ends_before_an_unfinished_record(folder: Folder, how: str, written: int) -> None:
    last, = folder.append("a", Event())
    tear(folder, last.prepare + written, last.prepare, how)
    assert read(folder.path) == folder.events[:-1]


@pytest.mark.parametrize("chased", [0, -2])
def test_whole_records_beyond_the_chaser_are_kept(folder: Folder, chased: int) -> None:
    last, = folder.append("a", Event())
    tear(folder, last.prepare + 60, folder.events[chased].prepare)
    assert read(folder.path) == folder.events[:-1]


def test_an_append_is_dropped_whole_also_across_chunks(folder: Folder) -> None:
    appended = folder.append("a", *events(20))
    tear(folder, folder.chunk * folder.chunk_size + 60, appended[0].prepare)
    assert read(folder.path) == folder.events[:-20]


def test_a_transaction_with_half_a_commit_is_dropped(folder: Folder) -> None:
    transaction = folder.begin("a")
    folder.write(transaction, *events(2))
    commit = folder.commit(transaction)[0].commit
    tear(folder, commit + 30, commit)
    assert read(folder.path) == folder.events[:-2]


def test_damage_before_a_whole_record_is_refused(folder: Folder) -> None:
    damaged = folder.events[-2].prepare
    folder.checkpoint("chaser", damaged)
    overwrite(folder.file(folder.chunk), HEADER + damaged % folder.chunk_size, bytes(60))
    assert "the record is damaged" in refusal(folder.path)


def test_a_record_that_the_server_has_read_is_dropped_only_on_request(folder: Folder) -> None:
    last, = folder.append("a", Event())
    tear(folder, last.prepare + 60, folder.position)
    advised = re.search(r"write (\d+) to truncate.chk", refusal(folder.path))
    folder.checkpoint("truncate", int(advised[1]))
    assert read(folder.path) == folder.events[:-1]


def test_an_empty_chaser_checkpoint_does_no_harm(folder: Folder) -> None:
    os.truncate(folder.path / "chaser.chk", 0)
    assert read(folder.path) == folder.events
