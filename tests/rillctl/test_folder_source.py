"""rillctl migrate FOLDER: what the reader finds reaches the store and the user."""

import json

import pytest

from chunks import Event, Folder
from events import started
from folder_reading import events, filled, overwrite
from node import Node, rillctl


@pytest.fixture
def node(tmp_path):
    with started(Node(tmp_path / "new", password_cost=1, scavenge_hours=0,
                      max_event_bytes=8 << 20)) as node:
        yield node


def move(node, folder, status=0):
    found, said = rillctl(node.data / "run/rill.json", "migrate", folder.path)
    assert found == status, said
    return said


def stored_ids(node):
    lines = map(json.loads, rillctl(node.data / "run/rill.json", "export")[1].splitlines())
    return [e["id"] for e in lines if "id" in e and not e["stream"].startswith("$")]


def ids(recorded):
    return [str(e.id) for e in recorded]


def test_a_read_only_folder_moves_in_unchanged(node, tmp_path):
    def snapshot():
        return {p: p.stat().st_ctime_ns for p in [folder.path, *folder.path.iterdir()]}

    folder = filled(tmp_path / "db")
    for path in snapshot():
        path.chmod(0o555)
    before = snapshot()
    move(node, folder)
    assert stored_ids(node) == ids(folder.events)
    assert snapshot() == before


def test_an_unfinished_last_record_is_reported(node, tmp_path):
    folder = filled(tmp_path / "db")
    folder.checkpoint("writer", folder.position + 200)
    said = move(node, folder)
    assert "unfinished record" in said and "200 bytes" in said and "truncate.chk" not in said
    assert stored_ids(node) == ids(folder.events)


def test_reading_goes_on_after_events_too_large_to_prefetch(node, tmp_path):
    with Folder(tmp_path / "db", chunk_size=16 << 20) as folder:
        folder.append("a", *[Event("Blob", b"x" * size) for size in (1, 5 << 20, 5 << 20, 1)])
    move(node, folder)
    assert stored_ids(node) == ids(folder.events)


def test_damage_is_reported_once_and_nothing_is_copied(node, tmp_path):
    folder = filled(tmp_path / "db")
    overwrite(folder.file(3), 3000, b"\1")
    assert move(node, folder, 65).count(f"{folder.file(3)}, offset 4080") == 1
    assert stored_ids(node) == []


def test_what_is_skipped_at_the_end_of_the_log_is_reported_once(node, tmp_path):
    folder = filled(tmp_path / "db")
    cut = folder.events[-1].commit
    folder.checkpoint("truncate", cut)
    said = move(node, folder)
    assert said.count(f"the last {folder.position - cut} bytes of the log are skipped") == 1
    assert said.count("ends within an append, which is skipped (2 of its events") == 1
    assert stored_ids(node) == ids(folder.events[:-3])


def test_of_two_events_with_one_number_the_first_stays(node, tmp_path):
    with Folder(tmp_path / "db") as folder:
        first = folder.append("twice", *events(2))
        folder.next_number["twice"] = 1
        _, last = folder.append("twice", *events(2))
    assert any("not copied" in line and "twice" in line
               for line in move(node, folder, 65).splitlines())
    assert stored_ids(node) == ids([*first, last])


def test_a_transaction_with_more_events_than_its_commit_has_bytes_stays_in_order(node, tmp_path):
    with Folder(tmp_path / "db") as folder:
        transaction = folder.begin("a")
        folder.write(transaction, *events(300))
        folder.append("b", Event())
        folder.commit(transaction)
        folder.append("b", *events(5))
    move(node, folder)
    assert stored_ids(node) == ids(folder.events)


@pytest.mark.parametrize("is_version_5", [False, True])
def test_names_are_case_sensitive_from_version_20_on(node, tmp_path, is_version_5):
    with Folder(tmp_path / "db") as folder:
        if is_version_5:
            folder.epoch(b'{"epochNumber":1}')
        folder.append("order-1", Event())
    assert ("now case-sensitive" in move(node, folder)) != is_version_5
