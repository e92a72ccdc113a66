"""The links of indexes in $all, for a filter that names them by a prefix."""

import grpc
import pytest

from calls import event, events_of
from events import new_name
from group_calls import GroupClient
from test_filtered_all import describe
from test_groups import wanted
from test_subscribe import SIGNED_IN, Subscription


@pytest.fixture(scope="module")
def client(node):
    with GroupClient(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def word():
    return new_name().replace("-", "")


def shown(messages):
    return [f"{each.event.event.number}@{each.event.event.stream.name.decode()}"
            for each in messages]


def test_links_are_those_of_the_indexes_that_the_prefix_names(client, word):
    client.append(f"{word}-1", *(event(kind=word + end) for end in "aba"), event(kind="other"))
    links = [f"0@$et-{word}a", f"0@$et-{word}b", f"1@$et-{word}a"]
    found = client.read(prefix=[f"$et-{word}"])
    assert shown(found) == links
    assert events_of(found) == [f"{n}@{word}-1".encode() for n in range(3)]
    assert found[1] == client.read(f"$et-{word}b")[0]
    assert shown(client.read(prefix=[f"$et-{word}"], start="end", back=True)) == links[::-1]


def test_a_subscriber_gets_resolved_links_and_resumes_behind_one(client, word):
    client.append(f"{word}-1", event(b"1"))
    how = {"prefix": [f"$ce-{word}"], "links": True}
    with Subscription(client, None, **how) as s:
        first = s.next()
        assert (first.link.stream.name, first.event.data) == (f"$ce-{word}".encode(), b"1")
        client.append(f"{word}-2", event(b"2"))
        assert s.data() == b"2"
    with Subscription(client, None, start=first.position, **how) as s:
        assert s.data() == b"2"


def test_an_event_that_matches_twice_comes_once(client, word):
    client.append(f"{word}-1", event(kind=word))
    client.append(f"{word}-2", event(kind=word))
    assert shown(client.read(prefix=[f"{word}-1", f"$et-{word}", f"$ce-{word}"])) == [
        f"0@{word}-1", f"1@$ce-{word}"]


def test_no_link_names_a_closed_stream(client, word):
    describe(client, f"{word}-1", {"$acl": {"$r": "$admins"}})
    client.append(f"{word}-1", event(), headers=SIGNED_IN)
    assert shown(client.read(prefix=[f"$ce-{word}"])) == []
    assert shown(client.read(prefix=[f"$ce-{word}"], headers=SIGNED_IN)) == [f"0@$ce-{word}"]


def test_a_group_of_links_is_for_those_who_may_read_all(client, word):
    client.create(None, word, SIGNED_IN, wanted=wanted(prefixes=[f"$ce-{word}"]))
    client.append(f"{word}-1", event())
    with pytest.raises(grpc.RpcError) as caught, client.consume(None, word) as consumer:
        consumer.take()
    assert caught.value.code() == grpc.StatusCode.PERMISSION_DENIED
    with client.consume(None, word, headers=SIGNED_IN) as consumer:
        assert consumer.take()[0].event.data == f"0@{word}-1".encode()
