"""Links that are not written as number@stream, and links into an index."""

import pytest

from calls import Client, event
from events import get, new_name, path
from test_filtered_all import describe
from test_read import write

ORDINARY, BROKEN = "an ordinary event", "a link to nothing"


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


def follow(client, text):
    """The data of the event that a link with this text leads to."""
    stream = new_name()
    client.append(stream, event(text.encode(), "$>", json=False))
    found = client.read(stream, links=True)[0].event
    if not found.HasField("link"):
        return ORDINARY
    return found.event.data if found.HasField("event") else BROKEN


@pytest.mark.parametrize("text,outcome", [
    ("-1@{}", b"2"), (" 1 @{}", b"1"), ("+1@{}", b"1"), ("-0@{}", b"0"),
    ("0" * 30 + "1@{}", b"1"), ("-2@{}", BROKEN), ("+3@{}", BROKEN),
    ("0@", BROKEN), ("0", BROKEN), ("+0@$all", BROKEN), ("+0@\x01", BROKEN),
    ("", ORDINARY), ("@{}", ORDINARY), ("x@{}", ORDINARY), ("1.0@{}", ORDINARY),
    ("9" * 19 + "@{}", ORDINARY)])
def test_the_number_is_read_as_kurrentdb_reads_it(client, text, outcome):
    target = new_name()
    write(client, target, 3)
    assert follow(client, text.format(target)) == outcome


def test_an_odd_link_opens_no_closed_stream(client):
    target = new_name()
    write(client, target, 1)
    describe(client, target, {"$acl": {"$r": "$admins"}})
    assert follow(client, f"-1@{target}") == BROKEN


def test_a_link_leads_to_an_entry_of_an_index(client):
    kind, target = new_name(), new_name()
    client.append(target, event(kind=kind))
    assert follow(client, f"0@$et-{kind}") == f"0@{target}".encode()


def test_http_shows_an_odd_link_as_an_event(node, client):
    stream, target = new_name(), new_name()
    write(client, target, 1)
    client.append(stream, event(f"-1@{target}".encode(), "$>", json=False))
    assert get(node, path(stream), "application/json").json()["entries"][0]["title"] == \
        f"0@{stream}"
