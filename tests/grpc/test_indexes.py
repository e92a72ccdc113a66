"""What gRPC clients see of the indexes, where that is more than HTTP shows."""

import json
import uuid

import grpc
import pytest

from calls import Client, event, events_of, pb, read_request, trailers
from events import ADMIN, get, links, path, set_metadata
from group_calls import GroupClient
from node import Node, rillctl
from projection_calls import SIGNED_IN
from tcp import Connection

CODE = grpc.StatusCode
TOMB = 2**63 - 1


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def word():
    """A category, type or correlation id that is new."""
    return uuid.uuid4().hex


def entries(client, index, **more):
    """The links or names in an index."""
    return [data.decode() for data in events_of(client.read(index, **more))]


def events(messages):
    return [each.event for each in messages if each.HasField("event")]


def refusal(client, **more):
    with pytest.raises(grpc.RpcError) as caught:
        client.read(headers=SIGNED_IN, **more)
    return caught.value


def test_the_link_to_a_hidden_event_stays_unresolved(node, client, word):
    client.append(f"{word}-1", event(b"0"), event(b"1"))
    set_metadata(node, f"{word}-1", {"$maxCount": 1})
    hidden, shown = events(client.read(f"$ce-{word}", links=True))
    assert (hidden.link.data, hidden.HasField("event")) == (f"0@{word}-1".encode(), False)
    assert shown.event.data == b"1"


def test_every_index_keeps_a_stream_that_was_deleted_and_scavenged(node, client, word):
    client.append(f"{word}-1", event(
        kind=word, metadata=json.dumps({"$correlationId": word}).encode()))
    client.delete(f"{word}-1", method="Tombstone")
    assert rillctl(node.data / "run/rill.json", "scavenge")[0] == 0
    assert entries(client, f"$ce-{word}") == [f"0@{word}-1", f"{TOMB}@{word}-1"]
    assert entries(client, f"$et-{word}") == [f"0@{word}-1"]
    assert entries(client, f"$bc-{word}") == [f"0@{word}-1"]
    assert entries(client, f"$category-{word}") == [f"{word}-1"]


EXPIRED = 200 * 64  # more entries than a page passes over
LEFT = list(range(EXPIRED - 64, EXPIRED + 1))


@pytest.fixture(scope="module")
def trimmed(node: Node, client: Client) -> str:
    """The index of a category whose events are scavenged, but for the last."""
    category = uuid.uuid4().hex
    set_metadata(node, f"{category}-1", {"$maxCount": 1})
    for count in [EXPIRED // 10] * 10 + [1]:
        client.append(f"{category}-1", *(event() for _ in range(count)))
    assert rillctl(node.data / "run/rill.json", "scavenge")[0] == 0
    return f"$ce-{category}"


def test_a_trimmed_index_has_its_newest_links_in_both_directions(
        client: Client, trimmed: str) -> None:
    forward = events(client.read(trimmed, count=100))
    back = events(client.read(trimmed, back=True, start="end", count=100))
    assert [each.event.number for each in forward] == LEFT
    assert [each.event.number for each in back] == LEFT[::-1]


def test_a_subscriber_resumes_from_an_entry_that_was_trimmed(client: Client, trimmed: str) -> None:
    call = client.call_read(read_request(trimmed, start=100))
    assert next(each.event.event.number for each in call if each.HasField("event")) == LEFT[0]
    call.cancel()


def test_a_group_passes_over_the_trimmed_entries(node: Node, trimmed: str) -> None:
    with GroupClient(f"{node.host}:{node.port}") as groups:
        groups.create(trimmed, headers=SIGNED_IN)
        with groups.consume(trimmed, headers=SIGNED_IN) as consumer:
            assert consumer.take()[0].event.number == LEFT[0]


def test_the_first_tcp_page_of_a_trimmed_index_has_links(node: Node, trimmed: str) -> None:
    with Connection(node.tcp_port) as connection:
        assert connection.read(trimmed).events[0].event.data.startswith(b"%d@" % LEFT[0])


@pytest.mark.parametrize("method,link", [("Delete", "0@$${}"), ("Tombstone", f"{TOMB}@{{}}")])
def test_a_subscriber_of_a_category_is_told_of_a_deletion(client, word, method, link):
    stream = f"{word}-1"
    client.append(stream, event())
    call = client.call_read(read_request(f"$ce-{word}", start="end", links=True))
    assert next(call).HasField("confirmation")
    client.delete(stream, method=method)
    told = next(each.event for each in call if each.HasField("event"))
    call.cancel()
    assert (told.link.number, told.link.data.decode()) == (1, link.format(stream))
    assert json.loads(told.link.metadata) == {"$o": stream, "$deleted": -1}


def test_metadata_and_deletions_stand_under_their_types(node, client, word):
    client.append(word, event())
    set_metadata(node, word, {"owner": "ann"})
    client.delete(word)
    assert entries(client, "$streams", back=True, start="end", count=2) == [
        f"0@$${word}", f"0@{word}"]
    assert entries(client, "$et-$metadata", back=True, start="end", count=1) == [f"0@{word}"]
    (deleted,) = events(client.read("$et-$deleted", back=True, start="end", count=1))
    assert (deleted.event.data, json.loads(deleted.event.metadata)) == (
        f"1@{word}".encode(), {"$deleted": -1})


def test_nothing_is_told_of_a_stream_that_the_reader_may_not_read(node, client, word):
    client.append(f"{word}-open", event())
    client.append(f"{word}-closed", event())
    set_metadata(node, f"{word}-closed", {"$acl": {"$r": "$admins"}})
    client.delete(f"{word}-closed")
    assert entries(client, f"$ce-{word}") == [f"0@{word}-open"]
    assert entries(client, f"$category-{word}") == [f"{word}-open"]
    assert len(entries(client, f"$ce-{word}", headers=SIGNED_IN)) == 3


def test_tcp_clients_see_the_same(node, client, word):
    client.append(f"{word}-1", event())
    client.delete(f"{word}-1")
    with Connection(node.tcp_port) as connection:
        page = connection.read(f"$ce-{word}")
    assert [each.event.data.decode() for each in page.events] == [
        f"0@{word}-1", f"0@$${word}-1"]


def test_http_shows_these_links_only_if_asked_to(node, client, word):
    def page(where):
        return get(node, where, headers={**ADMIN, "ES-ResolveLinkTos": "False"}).json()

    client.append(f"{word}-1", event())
    client.delete(f"{word}-1")
    first = path(f"$ce-{word}", 0, "forward", 1)
    assert page(first)["entries"] == []
    feed = page(first + "?rules=kurrentdb")
    assert [entry["title"] for entry in feed["entries"]] == [f"0@$ce-{word}"]
    feed = page(links(feed)["previous"].removeprefix(node.base))
    assert [entry["title"] for entry in feed["entries"]] == [f"1@$ce-{word}"]
    assert get(node, path(f"$ce-{word}", 1)).status == 404
    assert get(node, path(f"$ce-{word}", 1) + "?rules=kurrentdb").status == 200
    assert get(node, first + "?rules=other").status == 400


def secondary(client, index, **more):
    return events_of(client.read(prefix=[index], headers=SIGNED_IN, **more))


def test_a_secondary_index_has_the_users_events_of_a_category_or_type(client, word):
    client.append(f"{word}-1", event(b"0", word), event(b"1", "$own"))
    client.append(f"{word}x-1", event(b"2", word))
    client.append(f"{word}-2-b", event(f"0@{word}-1".encode(), "$>"), event(b"3", word + "x"))
    client.append(f"${word}", event(b"4", word), headers=SIGNED_IN)
    client.delete(f"{word}-1", method="Tombstone")
    assert secondary(client, f"$idx-ce-{word}") == [b"0", b"3"]
    assert secondary(client, f"$idx-et-{word}") == [b"0", b"2"]
    assert secondary(client, f"$idx-et-{word}", back=True, start="end") == [b"2", b"0"]
    assert secondary(client, "$idx-all", back=True, start="end", count=3) == [b"3", b"2", b"0"]
    assert secondary(client, f"$idx-ce-{word}y") == []


def test_a_name_without_a_dash_is_its_own_category_there(client, word):
    client.append(word, event(b"0"))
    client.append(f"{word}-1", event(b"1"))
    assert secondary(client, f"$idx-ce-{word}") == [b"0", b"1"]


def test_a_secondary_index_can_be_subscribed_to(client, word):
    client.append(word, event(b"0", word))
    call = client.call_read(read_request(prefix=[f"$idx-et-{word}"]), SIGNED_IN)
    arrivals = (each.event.event.data for each in call if each.HasField("event"))
    assert next(arrivals) == b"0"
    client.append(word, event(b"1"), event(b"2", word))
    assert next(arrivals) == b"2"
    call.cancel()


def test_an_unknown_secondary_index_is_not_found(client):
    error = refusal(client, prefix=["$idx-user-sales"])
    assert error.code() == CODE.NOT_FOUND
    assert trailers(error)["exception"] == "index-not-found"
    assert trailers(error)["index-name"] == "$idx-user-sales"


def test_a_secondary_index_among_other_prefixes_is_refused(client):
    error = refusal(client, prefix=["$idx-ce-a", "b"])
    assert error.code() == CODE.INVALID_ARGUMENT and "the only prefix" in error.details()


def test_no_group_is_made_on_an_unknown_one(node, word):
    wanted = pb.FilterOptions(stream=pb.Expression(prefixes=[b"$idx-user-sales"]))
    with GroupClient(f"{node.host}:{node.port}") as client, \
            pytest.raises(grpc.RpcError) as caught:
        client.create(None, word, SIGNED_IN, wanted=wanted)
    assert "no index with this name" in caught.value.details()
