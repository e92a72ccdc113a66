"""Readers who have seen events that a restore of a folder backup has lost."""

import pathlib

import grpc
import pytest

import calls
import tcp
from connectors import Connector, ask
from events import ADMIN, path
from node import Node
from shipping import Site, await_shipped, ctl, run_rillctl, succeeded, values, write

SIGNED_IN = [("authorization", ADMIN["Authorization"])]


def restore(site: Site, backup: pathlib.Path, **settings) -> Node:
    node = site.new_node(tcp=True, **settings)
    node.data.mkdir()
    succeeded(run_rillctl("restore", backup, "--to", node.data / "store"))
    node.start()
    return node


def started(site: Site, **settings) -> Node:
    node = site.new_node(**settings)
    node.start()
    return node


def page_status(node: Node, stream: str, after: int) -> int:
    return node.request("GET", path(stream, after + 1, "forward", 9),
                        headers={"Accept": "application/x-ndjson", **ADMIN}).status


def grpc_code(node: Node, **request) -> grpc.StatusCode:
    with calls.Client(f"127.0.0.1:{node.port}") as client:
        try:
            next(client.call_read(calls.read_request(**request), SIGNED_IN), None)
        except grpc.RpcError as refusal:
            return refusal.code()
    return grpc.StatusCode.OK


@pytest.mark.parametrize("is_increment", [False, True])
def test_a_lost_position_is_refused_by_every_protocol(site: Site, is_increment: bool) -> None:
    node, backup = started(site, backup_log_mb=64), site.top / "backup"
    if is_increment:
        succeeded(ctl(node, "backup", backup))
    kept = write(node, "cart-1", 1)
    assert ('"isIncrement":true' in succeeded(ctl(node, "backup", backup, "--json")).replace(" ", "")) == is_increment
    lost = write(node, "cart-1", 2)
    restored = restore(site, backup)
    write(restored, "cart-1", 3, 4, 5)
    assert [page_status(restored, "$all", after) for after in (kept, lost)] == [200, 400]
    assert restored.request("GET", f"{path('$all')}?after={lost}",
                            headers={"Accept": "text/event-stream", **ADMIN}).status == 400
    assert [grpc_code(restored, start=after + 1) for after in (kept, lost)] == [
        grpc.StatusCode.OK, grpc.StatusCode.OUT_OF_RANGE]
    with tcp.Connection(restored.tcp_port) as connection:
        assert [b"was lost" in connection.read_all((after + 2, after + 2)).why
                for after in (kept, lost)] == [False, True]


def test_a_second_restore_of_one_backup_refuses_the_positions_of_the_first(site: Site) -> None:
    node, backup = started(site), site.top / "backup"
    write(node, "cart-1", 1)
    succeeded(ctl(node, "backup", backup))
    lost = write(restore(site, backup), "cart-1", 2)
    again = restore(site, backup)
    kept = write(again, "cart-1", 3)
    write(again, "cart-1", 4)
    assert [page_status(again, "$all", after) for after in (kept, lost)] == [200, 400]


@pytest.mark.parametrize("stream", ["cart-1", "$ce-cart", "gone-1", "$ce-gone"])
def test_a_number_beyond_the_end_is_refused_only_after_a_loss(site: Site, stream: str) -> None:
    node, backup = started(site, tcp=True), site.top / "backup"
    write(node, "cart-1", 1)
    succeeded(ctl(node, "backup", backup))
    restored = restore(site, backup)
    last = 0 if "cart" in stream else -1
    for each, after, is_refused in (node, last + 1, False), (restored, last, False), (restored, last + 1, True):
        assert (grpc_code(each, stream=stream, start=after if after >= 0 else "start") ==
                grpc.StatusCode.OUT_OF_RANGE) == is_refused
        with tcp.Connection(each.tcp_port, who=tcp.ADMIN) as connection:
            assert (b"were lost" in connection.read(stream, after + 1).why) == is_refused
        is_page_refused = is_refused and stream.startswith("$ce-")
        assert (page_status(each, stream, after) == 400) == is_page_refused
        assert (grpc_code(each, stream=stream, start=after + 1, count=9) ==
                grpc.StatusCode.OUT_OF_RANGE) == is_page_refused


def test_the_restored_store_ships_a_timeline_of_its_own(site: Site) -> None:
    node, backup = site.shipper(), site.top / "backup"
    write(node, "cart-1", 1)
    succeeded(ctl(node, "backup", backup))
    node.stop()
    restored = restore(site, backup, backup_url=site.bucket.url)
    write(restored, "cart-1", 2)
    await_shipped(restored)
    assert [row["parent"] for row in site.timelines()] == [None, 1]
    assert values(site.restore("--timeline", 2), "cart-1") == [1, 2]


def test_no_group_or_connector_starts_at_a_lost_position(site: Site) -> None:
    node, backup = started(site), site.top / "backup"
    write(node, "cart-1", 1)
    kept = write(node, "cart-1", 2)
    succeeded(ctl(node, "backup", backup))
    write(node, "cart-1", 3, 4)
    lost = write(node, "cart-1", 5)
    restored = restore(site, backup, connector=True)
    write(restored, "cart-1", 6)
    hook = Connector(restored).create({"instanceTypeName": "http-sink", "url": f"{restored.base}/none"})
    for start, is_refused in (lost, True), (kept, False):
        answers = [ask(restored, "PUT", "/subscriptions/%24all/billing", {"startFrom": start}),
                   hook.ask("POST", f"/start/{start}")]
        assert [answer.status == 400 and b"lost" in answer.body for answer in answers] == [is_refused] * 2
    assert ask(restored, "POST", f"/subscriptions/%24all/billing/seek?position={lost}").status == 400
    assert ask(restored, "POST", f"/subscriptions/%24all/billing/seek?position={kept}").status == 200
