"""Large appends, backups, imports and scavenging at the nodes of a cluster."""

import json
import uuid

import pytest

from events import (ADMIN, JSON, event, fill, get, new_name, path,
                    set_metadata, started, write)
from node import START_SECONDS, Node, wait_until
from recorder import read_all
from stores import MIB, append_each, assert_sound, await_events, rillctl

LARGEST_BODY = 16 * MIB  # max_body_bytes


@pytest.fixture(scope="module")
def cluster(cluster):
    """Its nodes keep their transaction logs for incremental backups."""
    for node in cluster.nodes:
        node.stop()
        node.configure([n.member for n in cluster.nodes], backup_log_mb=1024)
    cluster.start()
    return cluster


def done(node, *arguments):
    """What rillctl prints when it succeeds."""
    status, output, errors = rillctl(node, *arguments)
    assert status == 0, output + errors
    return output


def line(stream, number, data):
    """Of an export."""
    return {"stream": stream, "number": number, "id": str(uuid.uuid4()),
            "type": "t", "created": "2026-01-01T00:00:00.0000000Z",
            "dataIsJson": True, "metadataIsJson": False, "data": data}


def test_only_the_master_takes_an_import_and_every_node_exports_it(cluster, tmp_path):
    lines = [line("taken", n, "x" * 1000) for n in range(3000)]
    file = tmp_path / "events.ndjson"
    file.write_text("".join(json.dumps(each) + "\n" for each in lines))
    master = cluster.master
    status, _, errors = rillctl(cluster.followers[0], "import", file)
    assert status == 69 and f"import on the master, {master.base}." in errors
    assert done(master, "import", file) == "3000 events written, 0 lines skipped\n"
    assert_sound(cluster)
    for node in cluster.nodes:
        found = list(map(json.loads, done(node, "export", "--stream", "taken").splitlines()))
        assert all(each.pop("position") >= 0 for each in found)
        assert found == lines


def test_scavenging_removes_hidden_events_from_every_node(healed):
    """Also from one that is down meanwhile."""
    master, away = healed.master, healed.followers[0]
    for stream in ("whole", "cut", "gone"):
        fill(master, stream, 500)
    set_metadata(master, "cut", {"$maxCount": 3})
    assert master.request("DELETE", path("gone"),
                          headers={"ES-HardDelete": "true"}).status == 204
    away.stop()
    done(master, "scavenge")
    away.launch()
    assert_sound(healed)
    for node in healed.nodes:
        left = read_all(node)
        assert [e.number for e in left if e.stream == "cut"] == [497, 498, 499]
        assert sum(e.stream == "whole" for e in left) == 500
        assert sum(e.stream == "gone" for e in left) == 1  # $streamDeleted


@pytest.mark.parametrize("role", ["master", "replica"])
def test_a_backup_and_its_increment_are_restored_as_a_lone_node(cluster, tmp_path, role):
    node = cluster.master if role == "master" else cluster.followers[0]
    stream, ids = new_name(), []
    for is_increment in (False, True):
        ids += append_each(cluster.master, stream, 10)
        await_events(node, stream, ids)
        assert ("incremental" in done(node, "backup", tmp_path / "backup")) == is_increment
    lone = Node(tmp_path / "lone", scavenge_hours=0)
    lone.data.mkdir()
    assert "no faults" in done(node, "restore", tmp_path / "backup", "--to",
                               lone.data / "store")
    assert not (lone.data / "store/raft").exists()
    with started(lone):
        await_events(lone, stream, ids + append_each(lone, stream, 1))
        assert lone.stop() == 0


def has_ended(node):
    """What the agent says of backups, once it makes none."""
    state = node.request("GET", "/admin/backup", headers=ADMIN).json()
    return None if state["running"] else state


def test_each_agent_makes_a_backup_of_its_own_node(cluster):
    for node in (cluster.master, cluster.followers[0]):
        answer = node.request("POST", "/admin/backup", headers=ADMIN)
        assert answer.status == 202, answer.body
        state = wait_until(lambda: has_ended(node), START_SECONDS, "the backup ends")
        assert state["last"]["error"] is None, state
        assert (node.data / "backup/backup.json").is_file()


def test_a_restored_backup_becomes_a_new_cluster(healed, tmp_path):
    """On any of its nodes; what was written after the backup is gone."""
    stream, replica = new_name(), healed.followers[0]
    ids = append_each(replica, stream, 5)
    await_events(replica, stream, ids)
    done(replica, "backup", tmp_path / "backup")
    append_each(replica, stream, 5)
    for node in healed.nodes:
        node.stop()
        node.wipe()
    assert "no faults" in done(healed.nodes[-1], "restore", tmp_path / "backup")
    healed.start()
    ids += append_each(healed.nodes[0], stream, 1)
    for node in healed.nodes:
        await_events(node, stream, ids)
    assert_sound(healed)


@pytest.mark.parametrize("role", ["master", "replica"])
def test_the_largest_append_reaches_every_node_and_deposes_no_master(cluster, role):
    master, stream = cluster.master, new_name()
    texts = [str(n) * (LARGEST_BODY // 4 - 200) for n in range(4)]
    at = master if role == "master" else cluster.followers[0]
    answer = write(at.once, stream, [event({"text": text}) for text in texts])
    for node in cluster.nodes:
        for n, text in enumerate(texts):
            found = get(node, path(stream, n), JSON,
                        {"ES-MinimumPosition": answer.headers["es-position"]})
            assert found.json() == {"text": text}
    assert cluster.master is master
    assert_sound(cluster)
