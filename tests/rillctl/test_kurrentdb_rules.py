"""What only KurrentDB's rules let into a store is verified, exported and scavenged."""

import pytest

from calls import Client, event, events_of
from events import started
from node import Node, rillctl

TWICE, OTHER = event(b"1"), event(b"2")
INVALID = b'{"$maxCount": 1, "$maxAge": "7d"}'


def run(node, *arguments):
    status, output = rillctl(node.data / "run/rill.json", *arguments)
    assert status == 0, output


def connected(node):
    return Client(f"{node.host}:{node.port}")


@pytest.fixture
def source(tmp_path):
    with started(Node(tmp_path / "source", password_cost=1, scavenge_hours=0)) as node, \
            connected(node) as client:
        for stream in "doubled", "deleted", "gone":
            client.append(stream, TWICE, TWICE, OTHER)
            client.append(stream)
            client.append(stream, OTHER, version=2)
        client.append("$$doubled", event(INVALID, "$metadata"))
        client.delete("deleted")
        client.append("deleted", TWICE, version=3)
        client.delete("gone")
        client.delete("gone", method="Tombstone")
        client.append("$$gone", event(b"{}", "$metadata"))
        client.append("last")
        yield node


def assert_whole(node):
    run(node, "verify")
    with connected(node) as client:
        assert client.append("doubled", TWICE, OTHER, OTHER, version=0).appended.number == 3
        assert client.append("deleted", TWICE, version=3).appended.number == 4
        assert events_of(client.read("doubled")) == [b"1", b"1", b"2", b"2"]
        assert events_of(client.read("$$doubled")) == [INVALID]
        assert events_of(client.read("deleted")) == [b"1"]


def test_a_store_stays_whole_when_it_is_scavenged(source):
    assert_whole(source)
    run(source, "scavenge")
    assert_whole(source)


def test_an_export_can_be_imported(source, tmp_path):
    run(source, "export", str(tmp_path / "lines"))
    with started(Node(tmp_path / "target", password_cost=1, scavenge_hours=0)) as target:
        run(target, "import", str(tmp_path / "lines"))
        assert_whole(target)
