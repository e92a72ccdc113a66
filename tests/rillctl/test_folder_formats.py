"""The reader of data folders gives the events that KurrentDB's $all would."""

import base64
import json
import random
import re
import shutil
import struct
import subprocess
import uuid

import pytest

import chunks
from chunks import COMMITTED, DATA, FIRST, LAST, Event, Folder, Recorded, Transaction
from folder_reading import READER, events, filled, place_after, read, refusal, run_reader

HIDDEN = re.compile(r"\$epoch-information|\$persistentsubscription-\$all::.*-(checkpoint|parked)")
FORMATS = [{"chunk_version": 2, "record_version": 0, "wide_map": False},
           {"chunk_version": 2, "record_version": 0}, {"chunk_version": 3}, {}]


def test_a_real_folder_has_its_servers_all_and_the_hidden_events(sample_folder, sample_records):
    found = read(sample_folder)
    assert [e for e in found if not HIDDEN.fullmatch(e.stream)] == [
        Recorded(r["commit"], r["prepare"], r["revision"], int(r["system"]["created"]),
                 r["system"]["content-type"] == "application/json", uuid.UUID(r["id"]),
                 r["stream"], r["system"]["type"], base64.b64decode(r["data"]),
                 base64.b64decode(r["metadata"])) for r in sample_records]
    assert {e.stream.rpartition("-")[2] for e in found if HIDDEN.fullmatch(e.stream)} == \
        {"information", "checkpoint", "parked"}


@pytest.mark.parametrize("formats", FORMATS)
def test_every_format_is_read(tmp_path, formats):
    with filled(tmp_path, **formats) as folder:
        folder.append("größe-" + "x" * 200, Event("T" * 128, b"\0\xff", {"a": 1}))
        folder.append("empty")
        folder.delete("order-1")
        folder.scavenge(1, 2, {e.prepare for e in folder.events[::2] if 2000 <= e.prepare < 6000})
    assert read(tmp_path) == folder.events


def test_formats_may_change_within_a_log(tmp_path):
    with filled(tmp_path, **FORMATS[0]) as folder:
        folder.record_version, folder.chunk_version, folder.wide_map = 1, 4, True
        folder.next_number["long"] = 2**31 - 2
        folder.append("long", *events(30))
    assert read(tmp_path) == folder.events


def test_a_soft_delete_of_version_3_gets_todays_marker(tmp_path):
    with Folder(tmp_path, record_version=0) as folder:
        folder.set_metadata("gone", {"$tb": 2**31 - 1})
    assert json.loads(read(tmp_path)[0].data) == {"$tb": 2**63 - 1}


def test_a_merged_chunk_may_cover_more_than_32_bits(tmp_path):
    with Folder(tmp_path, chunk_size=256 << 20) as folder:
        for _ in range(20):
            folder.append("a", Event())
            folder.complete_chunk()
        folder.scavenge(0, 19)
    assert read(tmp_path) == folder.events


def test_a_chunk_may_be_scavenged_to_nothing(tmp_path):
    folder = filled(tmp_path)
    folder.scavenge(1, 1, range(2000, 4000))
    assert read(tmp_path) == folder.events


def test_what_an_interrupted_scavenge_left_is_ignored(tmp_path):
    folder = filled(tmp_path / "db")
    folder.scavenge(1, 1)
    folder.scavenge(1, 1)
    shutil.copytree(folder.path, tmp_path / "old")
    folder.scavenge(0, 2, range(1000, 5000))
    shutil.copytree(tmp_path / "old", folder.path, dirs_exist_ok=True)
    for name in "1234.scavenge.tmp", "chunk-000003.000001.1234.tmp", "chunk-000003.1":
        (folder.path / name).write_text("unfinished")
    assert read(folder.path) == folder.events


def test_a_redacted_event_has_no_data(tmp_path):
    with Folder(tmp_path) as folder:
        folder.append("a", Event("Secret", b"\xff" * 9, {"by": 1}, chunks.REDACTED | chunks.JSON))
        folder.complete_chunk()
    folder.file(0).rename(folder.file(0, 1))
    assert read(tmp_path) == [folder.events[0]._replace(data=b"")]


def test_a_multi_stream_append_numbers_each_stream_by_itself(tmp_path):
    with Folder(tmp_path) as folder:
        folder.append_to_several([(stream, Event()) for stream in "abab"])
    assert [(e.stream, e.number) for e in read(tmp_path)] == \
        [("a", 0), ("b", 0), ("a", 1), ("b", 1)]


def test_records_of_any_size_are_read(tmp_path):
    with Folder(tmp_path, chunk_size=8 << 20) as folder:
        for size in [*range(61325, 61345), 65536, 4 << 20, 0]:
            folder.append("a", Event("Blob", random.randbytes(size), b"end"))
    assert read(tmp_path) == folder.events


# Properties

def as_struct(members):
    return b"".join(
        b"\x0a" + chunks.prefixed(b"\x0a" + chunks.prefixed(name.encode())
                                  + b"\x12" + chunks.prefixed(as_value(value)))
        for name, value in members.items())


def as_value(value):
    if value is None:
        return b"\x08\0"
    if isinstance(value, bool):
        return bytes([0x20, value])
    if isinstance(value, str):
        return b"\x1a" + chunks.prefixed(value.encode())
    if isinstance(value, dict):
        return b"\x2a" + chunks.prefixed(as_struct(value))
    if isinstance(value, list):
        return b"\x32" + chunks.prefixed(
            b"".join(b"\x0a" + chunks.prefixed(as_value(item)) for item in value))
    return struct.pack("<Bd", 0x11, value)


def with_properties(path, stored, data):
    with Folder(path) as folder:
        folder.append("a", Event("Paid", data, stored, chunks.PROPERTIES))
    return path


@pytest.mark.parametrize("value, text", [
    ([None, True, False, [], {}, {"b": ""}], '[ null, true, false, [ ], { }, { "b": "" } ]'),
    ([0, -60, 0.1, 1 / 3, 1e-4, 1e-5, 1e16, 1.5e17, float("-inf")],
     "[ 0, -60, 0.1, 0.3333333333333333, 0.0001, 1E-05, 10000000000000000, 1.5E+17, "
     '"-Infinity" ]'),
    ('"\\/\n\0<é€\u2028😀', r'"\"\\/\n\u0000\u003cé€\u2028\ud83d\ude00"'),
    ([True] * 20000, f"[ {', '.join(['true'] * 20000)} ]"),
], ids=["kinds", "numbers", "escapes", "long"])
def test_properties_become_the_json_that_the_server_shows(tmp_path, value, text):
    found, = read(with_properties(tmp_path, as_struct({"a": value}), {}))
    assert found.metadata.decode() == \
        f'{{ "a": {text}, "$schema.name": "Paid", "$schema.format": "Json" }}'


def test_the_schemas_name_replaces_a_property_and_a_stored_format_stays(tmp_path):
    stored = as_struct({"$schema.name": 1, "$schema.format": "Avro"})
    found, = read(with_properties(tmp_path, stored, b"\1"))
    assert found.metadata == b'{ "$schema.name": "Paid", "$schema.format": "Avro" }'


@pytest.mark.parametrize("stored", [
    b"\x0a\x7f", as_struct({"a": json.loads("[" * 101 + "]" * 101)}),
    as_struct({"a": "x"}).replace(b"x", b"\xf0")], ids=["cut", "deep", "not UTF-8"])
def test_malformed_properties_are_refused(tmp_path, stored):
    assert "properties cannot be decoded" in refusal(with_properties(tmp_path, stored, {}))


# Explicit transactions

def interleaved(path, steps, **formats):
    """Transactions overlap each other, appends and chunks; some are never committed."""
    chance = random.Random(1)
    with Folder(path, **formats) as folder:
        running = [folder.begin(f"t-{i % 2}") for i in range(4)]
        for _ in range(steps):
            i = chance.randrange(4)
            folder.write(running[i], *events(chance.randrange(3)))
            folder.append("t-0", *events(chance.randrange(2)))
            if chance.random() < 0.3:
                if chance.random() < 0.8:
                    folder.commit(running[i])
                running[i] = folder.begin(f"t-{i % 2}")
    return folder


@pytest.mark.parametrize("formats", FORMATS)
def test_transactions_appear_at_their_commits(tmp_path, formats):
    folder = interleaved(tmp_path, 200, chunk_size=2000, **formats)
    assert read(tmp_path) == folder.events


@pytest.mark.parametrize("formats", FORMATS)
def test_scavenging_may_remove_any_record_of_a_transaction(tmp_path, formats):
    folder = interleaved(tmp_path, 1000, chunk_size=20000, **formats)
    for first, last in (0, 0), (1, 9), (11, 12):
        positions = [at for number in range(first, last + 1)
                     for at, _ in chunks.records_of(folder.file(number))]
        folder.scavenge(first, last, set(positions[::3]))
    assert read(tmp_path) == folder.events


def test_the_deletion_marks_of_version_3_mean_nothing_in_newer_records(tmp_path):
    with Folder(tmp_path) as folder:
        folder.set_metadata("long", {"$tb": 2**31 - 1})
        folder.next_number["long"] = 2**31 - 1
        folder.append("long", Event("$streamDeleted"))
    assert read(tmp_path) == folder.events


def test_a_tombstone_may_have_a_commit_record(tmp_path):
    with Folder(tmp_path, record_version=0) as folder:
        deletion = Transaction("gone")
        folder.prepare(deletion, chunks.TOMBSTONE | FIRST | LAST, Event("$streamDeleted", b""))
        folder.next_number["gone"] = 2**31 - 1
        tombstone, = folder.commit(deletion, with_end=False)
    assert read(tmp_path) == [tombstone._replace(number=chunks.DELETED)]


def test_reading_resumes_after_any_event(tmp_path):
    folder = interleaved(tmp_path, 40, chunk_size=2000)
    folder.scavenge(1, 2, range(3000, 3500))
    for i, event in enumerate(folder.events, 1):
        assert read(tmp_path, place_after(event)) == folder.events[i:]


def test_reading_may_start_between_records(tmp_path):
    folder = filled(tmp_path)
    for at in 1, 1999, 2000, 2001, folder.position:
        assert read(tmp_path, f"{at:016X}{0:016X}") == \
            [e for e in folder.events if e.commit >= at]


def test_a_transaction_may_be_longer_than_a_page(tmp_path):
    with Folder(tmp_path) as folder:
        transaction = folder.begin("a")
        folder.write(transaction, *events(9000))
        folder.commit(transaction)
    assert read(tmp_path) == folder.events
    assert run_reader(tmp_path, "-q").stdout.split()[2] == place_after(folder.events[-1])


def test_a_large_transaction_is_not_held_in_memory(tmp_path):
    with Folder(tmp_path, chunk_size=8 << 20) as folder:
        transaction = folder.begin("a")
        folder.write(transaction, *[Event("Blob", bytes(50000))] * 2000)
        folder.commit(transaction)
    # By its first output it has passed all 100 MB; it then blocks on the pipe.
    with subprocess.Popen([READER, "-n", tmp_path], stdout=subprocess.PIPE) as reader:
        assert reader.stdout.read(1)
        with open(f"/proc/{reader.pid}/status", encoding="ascii") as status:
            peak = int(re.search(r"VmHWM:\s*(\d+)", status.read())[1])
        reader.kill()
    shutil.rmtree(tmp_path)
    assert peak < 70000  # kB, with room for sanitizers


# The end of the log

def start_append(folder, count):
    transaction = Transaction("torn")
    for i, event in enumerate(events(count)):
        folder.prepare(transaction, DATA | COMMITTED | FIRST * (i == 0), event, i - 1)


@pytest.mark.parametrize("count", [1, 40])
@pytest.mark.parametrize("at_chunk_end", [False, True])
def test_an_incomplete_last_append_is_left_out(tmp_path, count, at_chunk_end):
    with filled(tmp_path) as folder:
        start_append(folder, count)
        if at_chunk_end:
            folder.complete_chunk()
    assert read(tmp_path) == folder.events
    assert run_reader(tmp_path, "-q").stdout.split()[1] == str(count)


def test_an_incomplete_append_that_the_server_kept_is_read(tmp_path):
    with Folder(tmp_path) as folder:
        start_append(folder, 2)
        folder.epoch()
    assert [e.number for e in read(tmp_path)] == [0, 1]


def test_an_append_whose_end_was_scavenged_is_read(tmp_path):
    with Folder(tmp_path) as folder:
        kept, gone = folder.append_to_several([("a", Event()), ("b", Event())])
        folder.complete_chunk()
        folder.scavenge(0, 0, {gone.prepare})
    assert read(tmp_path) == [kept]


def test_events_that_the_chaser_had_not_reached_are_read(tmp_path):
    folder = filled(tmp_path)
    folder.checkpoint("chaser", folder.events[3].commit)
    assert read(tmp_path) == folder.events


@pytest.mark.parametrize("unflushed", [1, 15], ids=["same chunk", "next chunk"])
def test_records_beyond_the_writer_checkpoint_are_ignored(tmp_path, unflushed):
    with filled(tmp_path) as folder:
        end = folder.position
        folder.append("late", *events(unflushed))
    folder.checkpoint("writer", end)
    folder.checkpoint("chaser", end)
    assert read(tmp_path) == folder.events[:-unflushed]


@pytest.mark.parametrize("scavenged", [False, True])
def test_a_pending_truncation_ends_the_log(tmp_path, scavenged):
    folder = filled(tmp_path)
    if scavenged:
        folder.scavenge(0, 2)
    folder.checkpoint("truncate", folder.events[21].commit)
    assert read(tmp_path) == folder.events[:21]


def test_a_full_last_chunk_may_lack_its_footer(tmp_path):
    with Folder(tmp_path) as folder:
        folder.append("a", Event())
        folder.chunk_size = folder.position
    assert read(tmp_path) == folder.events


def test_the_next_chunk_need_not_exist_yet(tmp_path):
    with filled(tmp_path) as folder:
        folder.complete_chunk()
    folder.file(5).unlink()
    assert read(tmp_path) == folder.events


def test_a_scavenged_chunk_that_a_follower_has_just_received_is_read(tmp_path):
    with filled(tmp_path) as folder:
        folder.complete_chunk()
        folder.scavenge(3, 4)
    folder.checkpoint("writer", 6000)
    folder.checkpoint("chaser", 6000)
    assert read(tmp_path) == folder.events
