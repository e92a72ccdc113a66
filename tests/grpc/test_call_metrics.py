"""How gRPC calls show in /metrics.  A call is counted just after its client has the answer."""

import grpc
import pytest

from batches import Batch
from calls import NOTHING, Client, event, pb, read_request
from events import started
from metrics import Scrape
from node import Node, wait_until

CALLS = "kurrentdb_incoming_grpc_calls_total"
OPEN = "kurrentdb_current_incoming_grpc_calls"
TIMED = "kurrentdb_grpc_method_duration_seconds_count"


@pytest.fixture(name="fresh")
def a_new_node_and_its_client(tmp_path):
    with started(Node(tmp_path / "node", password_cost=1)) as node, \
            Client(f"{node.host}:{node.port}") as client:
        yield node, client


def scrape_after(node, calls):
    wait_until(lambda: Scrape(node).value(CALLS, kind="total") == calls, 60, "the calls are over")
    return Scrape(node)


def test_calls_are_counted_by_how_they_end(fresh):
    node, client = fresh
    client.append("open", event())
    client.read("open")
    with pytest.raises(grpc.RpcError):
        client.append("$closed", event())
    with pytest.raises(grpc.RpcError):
        client.one("/no.such.Service/Call", NOTHING, pb.Nothing)
    now = scrape_after(node, 4)
    assert now.value(CALLS, kind="failed") == now.value(CALLS, kind="unimplemented") == 1
    assert {(labels["activity"], labels["status"]): n for labels, n in now.select(TIMED)} == {
        ("append", "successful"): 1, ("append", "failed"): 1,
        ("read", "successful"): 1, ("read", "failed"): 0}


def test_each_append_of_a_batch_call_is_timed(fresh):
    node, client = fresh
    with Batch(client) as batch:
        for _ in range(3):
            batch.append("open", event())
    assert scrape_after(node, 1).value(TIMED, activity="append", status="successful") == 3


def test_a_subscription_is_an_open_call_and_is_not_timed(fresh):
    node, client = fresh
    call = client.call_read(read_request("open"))
    next(call)
    assert Scrape(node).value(OPEN) == 1
    call.cancel()
    now = scrape_after(node, 1)
    assert now.value(OPEN) == 0
    assert sum(n for _, n in now.select(TIMED)) == 0
