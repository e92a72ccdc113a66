"""A disk that something else has filled: the node gets out by itself."""

import os
from collections.abc import Callable

import grpc
import pytest

import calls
import tcp
from batches import EMPTY, Batch
from box import BoxedNode
from events import ADMIN, await_accounts
from node import wait_until
from test_disk import (RECOVERY_SECONDS, administer, append_megabytes, append_until_refused,
                       check_whole, read_numbers, takes_appends)


def ballast_megabytes(node: BoxedNode) -> int:
    try:
        return (node.box.inside / "data/store/ballast").stat().st_blocks >> 11
    except FileNotFoundError:
        return 0


def await_ballast(node: BoxedNode) -> None:
    wait_until(lambda: ballast_megabytes(node) >= 128, RECOVERY_SECONDS, "the reserve is held")


@pytest.fixture(name="tight")
def a_node_with_ballast(boxed: Callable) -> BoxedNode:
    node = boxed(megabytes=768, tcp=True)
    node.start()
    await_accounts(node)
    assert node.append("kept", {"n": 0}).status == 201
    await_ballast(node)
    return node


@pytest.mark.parametrize("restarts", [False, True], ids=["running", "restarted"])
def test_it_deletes_and_scavenges_its_way_out(tight: BoxedNode, restarts: bool) -> None:
    assert append_megabytes(tight, "gone", 160) == 201
    administer(tight, "purge")  # leaves no upkeep that would free space later
    if restarts:
        assert tight.stop() == 0
    tight.box.fill()
    if restarts:
        tight.start()
    assert read_numbers(tight, "kept") == [0]
    assert append_megabytes(tight, "later", 1) == 503
    assert tight.request("DELETE", "/streams/gone", headers=ADMIN).status == 204
    administer(tight, "scavenge")
    wait_until(lambda: takes_appends(tight), RECOVERY_SECONDS, "appends are taken again")
    await_ballast(tight)
    check_whole(tight)


def test_system_streams_leave_room_to_scavenge(tight: BoxedNode) -> None:
    tight.box.fill(spare_bytes=5 << 20)
    _, refusal = append_until_refused(tight, "$flood")
    assert b"disk is full" in refusal.body
    assert tight.request("DELETE", "/streams/$flood", headers=ADMIN).status == 204
    administer(tight, "scavenge")


def test_there_is_ballast_only_while_the_disk_is_getting_full(tight: BoxedNode) -> None:
    tight.box.remount("size=2g")
    wait_until(lambda: ballast_megabytes(tight) == 0, RECOVERY_SECONDS, "the ballast is gone")


def test_the_log_says_if_there_can_be_no_ballast(tight: BoxedNode) -> None:
    assert tight.stop() == 0
    ballast = tight.box.inside / "data/store/ballast"
    ballast.unlink()
    ballast.mkdir()
    tight.start()
    wait_until(lambda: "cannot allocate the ballast" in tight.output, RECOVERY_SECONDS, "it warns")
    assert takes_appends(tight)


def test_a_large_append_that_does_not_fit_stops_nothing(tight: BoxedNode) -> None:
    tight.box.fill(spare_bytes=72 << 20)
    assert takes_appends(tight)
    events = [calls.event(os.urandom(1 << 20), json=False) for _ in range(100)]
    with calls.Client(f"127.0.0.1:{tight.port}") as client:
        with pytest.raises(grpc.RpcError, match="disk is full"):
            client.append("large", *events)
    assert takes_appends(tight)
    assert tight.output.count("recovered in") == 1


def test_every_client_is_told_why(tight: BoxedNode) -> None:
    tight.box.fill(spare_bytes=16 << 20)
    assert b"disk is full" in tight.append("refused", {}).body
    with calls.Client(f"127.0.0.1:{tight.port}") as client, Batch(client) as batch:
        with pytest.raises(grpc.RpcError, match="disk is full"):
            client.append("refused", calls.event())
        error = batch.append("refused", calls.event()).error
    # With details that it knows, Python's client does not show the message.
    assert "disk is full" in error.message and error.details.type_url == EMPTY
    with tcp.Connection(tight.tcp_port) as connection:
        assert "disk is full" in connection.refusal(
            tcp.APPEND, tcp.appending("refused", tcp.event()))
