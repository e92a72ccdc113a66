"""What open calls hear when their node, or one of its programs, is stopped."""

import os
import pathlib
import signal
from collections.abc import Callable

import grpc
import pytest

from batches import Batch
from calls import event, read_request, trailers
from events import started
from group_calls import GroupClient
from node import Node

STOPS: dict[str, Callable[[Node], object]] = {
    "node": lambda node: node.process.terminate(),
    "gateway": lambda node: os.kill(node.pid_of("rill-gateway"), signal.SIGTERM),
    "worker": lambda node: os.kill(node.worker_pids()[0], signal.SIGTERM),
    "operator": lambda node: node.request("POST", "/admin/shutdown", b"")}


def connect(node: Node) -> GroupClient:
    return GroupClient(f"{node.host}:{node.port}", 120)


def end_of(call: grpc.Call) -> grpc.RpcError:
    with pytest.raises(grpc.RpcError) as caught:
        list(call)
    return caught.value


@pytest.mark.parametrize("stop", STOPS)
def test_a_consumer_is_dropped_and_its_message_loses_no_try(
        tmp_path: pathlib.Path, stop: str) -> None:
    with started(Node(tmp_path / "node", sign_in="off")) as node:
        with connect(node) as client:
            client.append("jobs", event())
            client.create("jobs", retries=0, timeout_ms=0)
            with client.consume("jobs") as consumer:
                consumer.take()
                STOPS[stop](node)
                assert trailers(end_of(consumer.call)).items() >= {
                    "exception": "persistent-subscription-dropped",
                    "stream-name": "jobs", "group-name": "billing"}.items()
        node.stop()
        node.start()
        with connect(node) as client, client.consume("jobs") as consumer:
            assert consumer.take()


def test_other_streaming_calls_are_told_to_try_again(tmp_path: pathlib.Path) -> None:
    with started(Node(tmp_path / "node")) as node, connect(node) as client, Batch(client) as batch:
        batch.append("jobs", event())
        subscription = client.call_read(read_request("jobs"))
        next(subscription)
        node.process.terminate()
        for call in batch.call, subscription:
            assert end_of(call).code() == grpc.StatusCode.UNAVAILABLE
