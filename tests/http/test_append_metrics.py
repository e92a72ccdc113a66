"""Metrics count appends, not the calls that carry them; and one scrape has the gateway's too."""

import time
from collections.abc import Callable

import pytest

import calls
import tcp
from batches import Batch
from events import ADMIN, await_accounts, fill, get
from groups import answer_for, make, take
from metrics import Scrape
from node import Node


@pytest.fixture(name="node")
def a_new_node(node_factory: Callable) -> Node:
    node = node_factory(tcp=True, password_cost=1)
    await_accounts(node)
    return node


def assert_counted(node: Node, protocol: str, **results: int) -> None:
    now = Scrape(node)
    found = {(labels["protocol"], labels["result"]): n for labels, n in now.select("rill_append_seconds_count") if n}
    assert found == {(protocol, result): n for result, n in results.items()}
    assert now.value("rill_request_seconds_count", what="append") == results["written"]


def test_by_http(node: Node) -> None:
    for version in "-1", "0", "7", "x":
        node.append("a", {}, headers={"ES-ExpectedVersion": version})
    assert node.request("POST", "/streams/a", "{}", {"Content-Type": "application/json", "ES-EventType": "t"}).status == 307
    assert_counted(node, "http", written=2, conflict=1, rejected=1)


def test_by_grpc(node: Node) -> None:
    with calls.Client(f"{node.host}:{node.port}") as client, Batch(client) as batch:
        for version in "any", "any", 77:
            client.append("a", calls.event(), version=version)
            batch.append("a", calls.event(), version=version)
        batch.append("$closed", calls.event())
    assert_counted(node, "grpc", written=4, conflict=2, rejected=1)


def test_by_tcp(node: Node) -> None:
    with tcp.Connection(node.tcp_port) as connection:
        for version in -1, 0, 7:
            connection.append("a", tcp.event(), version=version)
    assert_counted(node, "tcp", written=2, conflict=1)


def test_stats_have_the_bytes_of_tcp_and_of_the_last_commit(node: Node) -> None:
    with tcp.Connection(node.tcp_port) as connection:
        connection.append("a", tcp.event(b" " * 50_000 + b"{}"))
        connection.read_event("a", 0)
        connection.read_event("a", 0)
    stats = get(node, "/stats", "application/json").json()
    assert [stats["proc"]["tcp"][name] // 1000 for name in ("receivedBytesTotal", "sentBytesTotal")] == [50, 100]
    assert stats["es"]["writer"]["lastFlushSize"] // 1000 == 50


def test_a_scrape_has_the_gateways_series(node: Node) -> None:
    own = {line.rpartition(" ")[0] for line in get(node, "/gateway/metrics").body.decode().splitlines()}
    assert own < {line.rpartition(" ")[0] for line in get(node, "/metrics").body.decode().splitlines()}


@pytest.mark.parametrize("source", ["order-1", "$ce-order"])
def test_a_groups_lag_is_the_age_of_its_oldest_pending_event(node: Node, source: str) -> None:
    make(node, source, messageTimeoutMilliseconds=600_000)
    moments = [time.time()]
    for _ in range(2):
        fill(node, "order-1", 1)
        moments.append(time.time())
    for n, message in enumerate(take(node, source, headers=ADMIN)):
        before, lag = time.time(), Scrape(node).value("rill_group_lag_seconds")
        assert before - moments[n + 1] <= lag <= time.time() - moments[n]
        answer_for(node, source, [message], headers=ADMIN)
    assert Scrape(node).value("rill_group_lag_seconds") == 0
