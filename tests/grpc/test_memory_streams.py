"""$mem-node-state and $mem-gossip describe the node as it is now."""

import json

import grpc
import pytest

from calls import Client, events_of, read_request
from user_calls import SIGNED_IN


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.mark.parametrize("way", [{}, {"start": "end", "back": True}], ids=["forward", "back"])
def test_a_lone_node_is_the_leader(client, way):
    state, = events_of(client.read("$mem-node-state", headers=SIGNED_IN, **way))
    assert json.loads(state) == {"State": "Leader"}


def test_gossip_names_the_node_among_the_members(node, client):
    data, = events_of(client.read("$mem-gossip", headers=SIGNED_IN))
    gossip = json.loads(data)
    member, = gossip["Members"]
    assert (member["InstanceId"], member["State"], member["HttpEndPointPort"]) == \
        (gossip["NodeId"], "Leader", node.port)


def test_a_subscriber_gets_the_state_and_is_caught_up(client):
    call = client.call_read(read_request("$mem-node-state"), SIGNED_IN)
    assert [next(call).WhichOneof("content") for _ in range(3)] == \
        ["confirmation", "event", "caught_up"]
    call.cancel()


@pytest.mark.parametrize("stream", ["$mem-node-state", "$mem-gossip"])
def test_only_administrators_read_them(client, stream):
    with pytest.raises(grpc.RpcError) as refused:
        client.read(stream)
    assert refused.value.code() == grpc.StatusCode.PERMISSION_DENIED
