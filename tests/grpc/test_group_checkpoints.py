"""A checkpoint that a client appends moves its group, or is refused."""

import json
from collections.abc import Iterator
from typing import Any

import grpc
import pytest

import calls
from events import ADMIN, assert_refused, event, fill, get, new_name, path, post, set_metadata, write
from group_calls import GroupClient, numbers, pb
from groups import answer_for, info, make, take
from node import Node
from test_write import signed_in

KIND = "$SubscriptionCheckpoint"


@pytest.fixture(scope="module")
def client(node: Node) -> Iterator[GroupClient]:
    with GroupClient(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def stream(node: Node) -> str:
    """It has five events, and a group."""
    name = new_name("a::b")
    fill(node, name, 5)
    make(node, name)
    return name


def checkpoints(stream: str, group: str = "billing") -> str:
    return f"$persistentsubscription-{stream}::{group}-checkpoint"


def append(client: GroupClient, name: str, value: Any, kind: str = KIND, **more: Any) -> Any:
    return client.append(name, calls.event(json.dumps(value).encode(), kind, **more), headers=signed_in())


@pytest.mark.parametrize("kind, value, first", [
    (KIND, "2", 3), ("SubscriptionCheckpoint", 2, 3), (KIND, "-1", 0)])
def test_the_group_goes_on_after_it(client: GroupClient, stream: str, kind: str, value: Any, first: int) -> None:
    assert append(client, checkpoints(stream), value, kind).appended.number == 0
    client.update(stream, headers=signed_in())
    with client.consume(stream) as consumer:
        assert numbers(consumer.take()) == [first]


def test_a_waiting_consumer_is_rewound(node: Node, client: GroupClient, stream: str) -> None:
    answer_for(node, stream, take(node, stream))
    with client.consume(stream).begin() as consumer:
        append(client, checkpoints(stream), "3")
        assert numbers(consumer.take()) == [4]


def test_a_group_on_all_takes_a_position(client: GroupClient) -> None:
    name = new_name()
    client.create(None, name, signed_in(), start="end",
                  wanted=pb.FilterOptions(usual={}, stream=pb.Expression(prefixes=[name.encode()])))
    done = client.append(name, calls.event()).appended.position
    client.append(name, calls.event(b'{"n": 1}'))
    append(client, checkpoints("$all", name), f"C:{done.commit}/P:{done.prepare}")
    with client.consume(None, name, headers=signed_in()) as consumer:
        assert numbers(consumer.take()) == [1]


def test_a_retry_does_not_move_it_again(node: Node, client: GroupClient, stream: str) -> None:
    same = event()["eventId"]
    append(client, checkpoints(stream), "2", event_id=same)
    answer_for(node, stream, take(node, stream))
    append(client, checkpoints(stream), "2", event_id=same)
    assert take(node, stream) == []


@pytest.mark.parametrize("group, kind, value, why", [
    ("other", KIND, "2", "does not exist"), ("billing", KIND, "5", "beyond the last event"),
    ("billing", "noted", "2", "has the type"), ("billing", KIND, "C:2/P:2", "has the type"),
    ("billing", KIND, "-2", "has the type"), ("billing", KIND, {"n": 2}, "has the type")])
def test_one_without_effect_is_refused(
        node: Node, client: GroupClient, stream: str, group: str, kind: str, value: Any, why: str) -> None:
    with pytest.raises(grpc.RpcError) as caught:
        append(client, checkpoints(stream, group), value, kind)
    assert why in caught.value.details()
    assert get(node, path(checkpoints(stream, group)), headers=ADMIN).status == 404
    assert info(node, stream)["unansweredMessageCount"] == 5


def test_a_refused_request_moves_no_group(node: Node, stream: str) -> None:
    body = {"append": [{"stream": checkpoints(stream, group), "events": [event(2, KIND)]}
                       for group in ("billing", "other")]}
    answer = post(node, "/streams", body, {"Content-Type": "application/json", **ADMIN})
    assert_refused(answer, 400, "does not exist")
    assert info(node, stream)["unansweredMessageCount"] == 5


def test_only_a_manager_moves_a_group(node: Node, stream: str) -> None:
    set_metadata(node, checkpoints(stream), {"$acl": {"$w": "$all"}}, ADMIN)
    assert post(node, path(checkpoints(stream)), [event(2, KIND)]).status == 401
    write(node, checkpoints(stream), [event(2, KIND)], ADMIN)
    assert info(node, stream)["unansweredMessageCount"] == 2
