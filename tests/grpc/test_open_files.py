"""A node that may open few files serves every kind of call, and names that limit."""

import contextlib
import pathlib
from collections.abc import Callable, Iterator

import grpc
import pytest

import tcp
from batches import Batch
from calls import event, events_of, pb, read_request
from events import started
from group_calls import GroupClient
from node import Node

FILES = 400


class CrampedNode(Node):
    def command(self) -> list[str]:
        return ["prlimit", f"--nofile={FILES}:{FILES}", *super().command()]


def connect(node: Node) -> GroupClient:
    return GroupClient(f"{node.host}:{node.port}", 120)


def subscribe(client: GroupClient, stack: contextlib.ExitStack) -> None:
    call = client.call_read(read_request("jobs", start="end"))
    stack.callback(call.cancel)
    next(call)


def open_batch(client: GroupClient, stack: contextlib.ExitStack) -> None:
    assert stack.enter_context(Batch(client)).append("batched", event()).HasField("appended")


def refusal_when_full(open_one: Callable[[], None]) -> str:
    with pytest.raises(grpc.RpcError) as caught:
        for _ in range(FILES):
            open_one()
    assert caught.value.code() == grpc.StatusCode.RESOURCE_EXHAUSTED
    return caught.value.details()


@contextlib.contextmanager
def cramped(folder: pathlib.Path, **settings: int) -> Iterator[tuple]:
    with started(CrampedNode(folder / "node", tcp=True, threads=4, sign_in="off", **settings)) \
            as node, connect(node) as client, contextlib.ExitStack() as stack:
        client.append("jobs", *(event(bytes(100_000), json=False) for _ in range(10)))
        yield node, client, stack


# Together, several workers allow more than the gateway has files for.
@pytest.mark.parametrize("workers, program", [(1, "worker"), (4, "gateway")])
def test_subscribers_leave_files_for_all_other_calls(
        tmp_path: pathlib.Path, workers: int, program: str) -> None:
    named = f"The {program}'s limit of {FILES} open files"
    with cramped(tmp_path, workers=workers) as (node, client, stack):
        subscribe(client, stack)
        assert named in refusal_when_full(lambda: subscribe(client, stack))
        with tcp.Connection(node.tcp_port) as connection:
            assert named in connection.refusal(tcp.SUBSCRIBE, pb.TcpSubscribe(stream=b"jobs"))
        other = stack.enter_context(connect(node))
        other.create("jobs")
        assert stack.enter_context(other.consume("jobs")).take()
        open_batch(other, stack)
        assert len(events_of(other.read("jobs"))) == 10
        assert node.append("more", {}).status == 201


def test_batches_leave_files_for_subscribers(tmp_path: pathlib.Path) -> None:
    with cramped(tmp_path) as (_, client, stack):
        assert f"{FILES} open files" in refusal_when_full(lambda: open_batch(client, stack))
        subscribe(client, stack)


def test_a_setting_is_named_if_it_is_the_lower_limit(tmp_path: pathlib.Path) -> None:
    with cramped(tmp_path, max_feeds=3) as (_, client, stack):
        told = refusal_when_full(lambda: subscribe(client, stack))
    assert "max_feeds" in told and "open files" not in told
