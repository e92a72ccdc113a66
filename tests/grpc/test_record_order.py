"""The records of a multi-stream append stand in $all as they were sent."""

import pytest

from calls import Client, events_of
from events import ADMIN, new_name
from node import rillctl
from record_calls import append_records, append_session, record

SIGNED_IN = [("authorization", ADMIN["Authorization"])]


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


def in_all(client, position, count):
    """The stream and number of the last events up to a position."""
    found = client.read(None, count, SIGNED_IN, start=position + 1, back=True)
    return [(each.event.event.stream.name.decode(), each.event.event.number)
            for each in reversed(found) if each.WhichOneof("content") == "event"]


def test_records_of_several_streams_alternate(node, client):
    a, b, c = (new_name() for _ in range(3))
    append_records(client, record(b))
    answer = append_records(client, *map(record, [a, b, a, a, c, b, a]))
    assert in_all(client, answer.position, 7) == [
        (a, 0), (b, 1), (a, 1), (a, 2), (c, 0), (b, 2), (a, 3)]
    assert rillctl(node.data / "run/rill.json", "verify")[0] == 0


def test_the_category_has_the_same_order(client):
    category = new_name().replace("-", "")
    append_records(client, *(record(f"{category}-{n % 2}", b"%d" % n) for n in range(4)))
    assert events_of(client.read(f"$ce-{category}", links=True)) == [b"0", b"1", b"2", b"3"]


def test_metadata_keeps_its_place_too(client, name):
    answer = append_session(client, (name, [record()]), (f"$${name}", [record()]))
    assert in_all(client, answer.position, 2) == [(name, 0), (f"$${name}", 0)]


def test_a_deleted_stream_is_recreated_with_all_its_records_and_no_older(client, name):
    append_records(client, record(name, b"0"))
    client.delete(name)
    append_records(client, record(name, b"1"), record(f"$${name}"), record(new_name()),
                   record(name, b"2"), record(f"$${name}"))
    assert events_of(client.read(name)) == [b"1", b"2"]
