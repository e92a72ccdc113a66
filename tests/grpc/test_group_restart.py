"""Restarting all groups, on a node with several workers."""

from collections.abc import Iterator

import grpc
import pytest

from calls import NOTHING, pb
from events import ADMIN, fill, get, new_name, started
from group_calls import GROUPS, GroupClient, numbers
from groups import answer_for, control, info, make, take
from node import Node
from test_consumers import DROPPED
from test_write import refused, signed_in

ROUTE = "/subscriptions/restart"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with started(Node(tmp_path_factory.mktemp("restart") / "node", workers=3,
                      password_cost=1)) as own:
        yield own


@pytest.fixture
def stream(node: Node) -> str:
    """It has three events, and a group whose messages never time out."""
    name = new_name("work")
    fill(node, name, 3)
    make(node, name, messageTimeoutMilliseconds=0)
    return name


def restart(node: Node) -> None:
    answer = node.request("POST", ROUTE, "", ADMIN)
    assert (answer.status, answer.json()) == (200, "Restarting")


@pytest.mark.parametrize("call", [
    ROUTE, GROUPS + "RestartSubsystem",
    "/event_store.client.operations.Operations/RestartPersistentSubscriptions"])
def test_consumers_are_dropped_and_their_messages_start_over(
        node: Node, stream: str, call: str) -> None:
    make(node, stream + "-idle")
    with GroupClient(f"{node.host}:{node.port}") as client:
        with client.consume(stream) as stuck, client.consume(stream + "-idle").begin() as idle:
            done, failed, _ = stuck.take(3)
            stuck.ack(done)
            stuck.nack("RETRY", failed)
            assert stuck.take()[0].retries == 1
            if call == ROUTE:
                restart(node)
            else:
                client.one(call, NOTHING, pb.Nothing, signed_in())
            for consumer in stuck, idle:
                status, told, _ = refused(consumer.take)
                assert (status, told["exception"]) == (grpc.StatusCode.CANCELLED, DROPPED)
        with client.consume(stream) as consumer:
            got = consumer.take(2)
            assert (numbers(got), [each.retries for each in got]) == ([1, 2], [0, 0])


def test_fetched_messages_come_again_but_not_parked_or_delayed_ones(
        node: Node, stream: str) -> None:
    parked, delayed, held = take(node, stream)
    answer_for(node, stream, [parked], "nack", action="park")
    answer_for(node, stream, [delayed], "nack", after=3600)
    restart(node)
    assert take(node, stream) == [held]


def test_a_paused_group_stays_paused(node: Node, stream: str) -> None:
    take(node, stream)
    control(node, stream, "pause")
    restart(node)
    told = info(node, stream)
    assert (told["status"], told["totalInFlightMessages"]) == ("Paused", 0)


def test_only_operators_may(node: Node, stream: str) -> None:
    take(node, stream)
    assert node.request("POST", ROUTE, "").status == 401
    assert info(node, stream)["totalInFlightMessages"] == 3


def test_a_stream_can_be_named_restart(node: Node, stream: str) -> None:
    make(node, "restart")
    assert [each["eventStreamId"] for each in get(node, ROUTE).json()] == ["restart"]
