"""A data folder that cannot be read is refused, with the cause and its place."""

import fcntl
import os
import struct
import subprocess

import pytest

from chunks import FOOTER, HEADER, Event, Folder, records_of
from folder_reading import READER, events, filled, overwrite, read, refusal


@pytest.fixture
def folder(tmp_path):
    return filled(tmp_path / "db")


def test_the_parent_of_a_data_folder_points_to_it(folder):
    assert f"not a KurrentDB data folder; try {folder.path}" in refusal(f"{folder.path.parent}/")


def test_an_empty_folder_is_no_data_folder(tmp_path):
    assert "it has no writer.chk and no chunk files" in refusal(tmp_path)


@pytest.mark.parametrize("number", [0, 2, 4])
def test_a_missing_chunk_is_named(folder, number):
    folder.file(number).unlink()
    assert f"chunk-00000{number}.* is missing; restore it, or, if it was archived" in \
        refusal(folder.path)


def test_a_fifo_in_place_of_a_chunk_does_not_block(folder):
    os.mkfifo(folder.file(1, 1))
    assert f"{folder.file(1, 1)} is not a regular file" in refusal(folder.path)


@pytest.mark.parametrize("offset, data, cause", [
    (0, b"\1", ", offset 0: the file does not start with a chunk header"),
    (1, b"\5", " has chunk format 5"),
    (1, b"\1", " has chunk format 1"),
    (2, bytes(4), ", offset 2: the header is damaged"),
    (2, b"\xff", " has a different chunk size"),
    (6, b"\2", ", offset 6: the header's chunk number"),
    (10, b"\2", ", offset 10: the header is damaged"),
    (35, b"\1", " is encrypted"),
    (35, b"\2", " is encoded by an unknown transform"),
    (4096 - FOOTER, b"\0", ", offset 3968: the footer is damaged"),
    (4096 - FOOTER + 3, b"\1", ", offset 3968: the footer is damaged"),
])
def test_an_unusable_header_or_footer_is_named(folder, offset, data, cause):
    overwrite(folder.file(1), offset, data)
    assert f"{folder.file(1)}{cause}" in refusal(folder.path)


def test_a_newer_chunk_that_declares_itself_compatible_is_read(tmp_path):
    folder = filled(tmp_path, chunk_version=5)
    assert read(tmp_path) == folder.events


def test_the_format_log_v3_is_named(folder):
    overwrite(folder.file(0), HEADER + 5, b"\1")  # the version of its first epoch
    assert "LogV3" in refusal(folder.path)


@pytest.mark.parametrize("offset, data, cause", [
    (0, bytes(4), "length is out of range"),
    (3, b"\x7f", "length is out of range"),
    (0, b"\x20", "lengths before and after it differ"),
    (4, b"\x40", "newer than KurrentDB 26"),
    (5, b"\2", "newer than KurrentDB 26"),
    (6, b"\xff\xff", "position does not match"),
    (15, b"\x08", "newer than KurrentDB 26"),
    (20, b"\1", "transaction starts after it"),
    (35, b"\x80", "event number is out of range"),
    (28, struct.pack("<q", 2**63 - 1), "event number is out of range"),
    (36, b"\xff" * 5, "names no stream"),
    (83, b"\x7f", "timestamp is out of range"),
    (92, b"\xff" * 4, "fields do not match its length"),
])
def test_a_damaged_record_is_named_by_file_and_offset(folder, offset, data, cause):
    start = HEADER + folder.events[-2].prepare % folder.chunk_size
    overwrite(folder.file(4), start + offset, data)
    said = refusal(folder.path)
    assert said.startswith(f"{folder.file(4)}, offset {start}: ") and cause in said


@pytest.mark.parametrize("number", range(4))
def test_the_checksum_finds_changed_data(folder, number):
    path = folder.file(number)
    overwrite(path, path.read_bytes().index(b'"n"'), b'"m"')
    assert f"{path}, offset 4080: the checksum does not match" in refusal(folder.path)
    assert len(read(folder.path, "-n")) == len(folder.events)


def test_a_wrong_checksum_is_traced_to_a_malformed_record(folder):
    start = HEADER + folder.events[3].prepare
    overwrite(folder.file(0), start, bytes(512))
    assert f"{folder.file(0)}, offset {start}: the record is damaged" in refusal(folder.path)


@pytest.mark.parametrize("offset, data", [(0, bytes(4)), (3, b"\1"), (4, bytes(8)), (9, b"\1")])
def test_a_damaged_position_map_is_named(folder, offset, data):
    path = folder.scavenge(1, 2)
    entry = HEADER + sum(len(record) for _, record in records_of(path)) + 3 * 12
    overwrite(path, entry + offset, data)
    assert f"{path}, offset {entry}: the position map is damaged" in refusal(folder.path)


@pytest.mark.parametrize("name, size", [
    ("chunk-000001.000000", 0), ("chunk-000001.000000", 3000), ("chunk-000004.000000", 300),
    ("writer.chk", 4), ("truncate.chk", 0)])
def test_a_file_that_is_cut_short_is_named(folder, name, size):
    os.truncate(folder.path / name, size)
    said = refusal(folder.path)
    assert f"{name}, offset " in said and "cut short" in said


def test_only_the_writer_checkpoint_is_required(folder):
    for name in "chaser.chk", "truncate.chk", "epoch.chk":
        (folder.path / name).unlink()
    assert read(folder.path) == folder.events
    (folder.path / "writer.chk").unlink()
    assert "writer.chk: No such file" in refusal(folder.path)


@pytest.mark.parametrize("writer, chaser", [(8000, 8500), (4000, 4000), (0, 0)])
def test_an_outdated_writer_checkpoint_does_not_lose_events_silently(folder, writer, chaser):
    folder.checkpoint("writer", writer)
    folder.checkpoint("chaser", chaser)
    assert "writer.chk is damaged or out of date" in refusal(folder.path)


def test_records_that_the_server_has_read_must_exist(folder):
    folder.checkpoint("chaser", folder.position + 200)
    folder.checkpoint("writer", folder.position + 200)
    assert f"{folder.file(4)}, offset {HEADER + len(folder.records)}: " in refusal(folder.path)


def test_a_folder_that_ends_before_the_last_runs_place_is_refused(folder):
    assert "an older copy" in refusal(folder.path, f"{folder.position + 1:016X}" * 2)


def test_a_server_that_holds_its_lock_is_noticed(folder):
    with open(folder.path / "writer.chk", "rb") as held:
        fcntl.flock(held, fcntl.LOCK_SH)
        assert "is locked, so its server is still running" in refusal(folder.path)


def test_a_server_that_writes_meanwhile_is_noticed(tmp_path):
    with Folder(tmp_path) as folder:
        folder.append("a", *events(9000))
    # It blocks on the pipe within its first page.
    with subprocess.Popen([READER, tmp_path], stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as reader:
        assert reader.stdout.read(1)
        folder.append("a", Event())
        folder.flush()
        assert b"has changed, so its server is still running" in reader.communicate()[1]
