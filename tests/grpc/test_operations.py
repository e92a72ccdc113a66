"""gRPC clients look after the node, and see how it does."""

import contextlib
import itertools
import threading
import time
import uuid

import grpc
import pytest

from calls import NOTHING, Client, event, pb, trailers
from events import set_metadata, started
from node import START_SECONDS, Node, wait_until
from user_calls import SIGNED_IN
from users import make_user

CODE = grpc.StatusCode
OPERATIONS = "/event_store.client.operations.Operations/"
SCAVENGE_BEGUN, SCAVENGE_UNDER_WAY, SCAVENGE_STOPPED = range(3)


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


def refused(do, *arguments, **more):
    with pytest.raises(grpc.RpcError) as caught:
        do(*arguments, **more)
    return caught.value


def operate(client, name, response=pb.Nothing, headers=SIGNED_IN):
    return client.one(OPERATIONS + name, NOTHING, response, headers)


def ask_statistics(client, period_ms, headers=SIGNED_IN):
    """The call; its answers as dictionaries."""
    call = client.channel.unary_stream(
        "/event_store.client.monitoring.Monitoring/Stats",
        pb.StatsRequest.SerializeToString, pb.StatsResponse.FromString)
    return call(pb.StatsRequest(period_ms=period_ms), timeout=client.seconds,
                metadata=headers)


def test_scavenging_begins(tmp_path):
    """On a node of its own: the events of its record would surprise other tests."""
    with started(Node(tmp_path / "node", password_cost=1)) as node, \
            Client(f"{node.host}:{node.port}") as client:
        answer = operate(client, "StartScavenge", pb.ScavengeResponse)
    assert answer.state == SCAVENGE_BEGUN
    assert uuid.UUID(answer.id.decode())


def stop_scavenge(client, name):
    return client.one(OPERATIONS + "StopScavenge", pb.StopScavengeRequest(options={"id": name}),
                      pb.ScavengeResponse, SIGNED_IN)


@pytest.mark.parametrize("name", [b"999999", b"0", b"c0ffee00-0000-4000-8000-000000000000", b""])
def test_a_scavenge_that_is_not_running_cannot_be_stopped(client, name):
    error = refused(stop_scavenge, client, name)
    assert error.code() == CODE.NOT_FOUND
    assert trailers(error)["exception"] == "scavenge-not-found"
    assert trailers(error)["scavenge-id"] == name.decode()


@pytest.mark.parametrize("by_id", [True, False], ids=["by id", "current"])
def test_a_scavenge_is_stopped(tmp_path, by_id):
    """A pass may end by itself before the stop arrives; then there is the next one."""
    def stopped():
        client.append("hidden", *(event() for _ in range(2000)))
        begun = operate(client, "StartScavenge", pb.ScavengeResponse)
        with contextlib.suppress(grpc.RpcError):
            return begun.id, stop_scavenge(client, begun.id if by_id else b"current")
        return None

    with started(Node(tmp_path / "node", password_cost=1)) as node, \
            Client(f"{node.host}:{node.port}") as client:
        set_metadata(node, "hidden", {"$maxCount": 1})
        name, answer = wait_until(stopped, START_SECONDS, "a pass is caught running")
        assert (answer.id, answer.state) == (name, SCAVENGE_STOPPED)


def test_an_operator_shuts_the_node_down(tmp_path):
    with started(Node(tmp_path / "node", password_cost=1)) as node, \
            Client(f"{node.host}:{node.port}") as client:
        assert operate(client, "Shutdown") == pb.Nothing()
        assert node.process.wait(START_SECONDS) == 0, node.output
        assert "an operator has shut the node down" in node.output


def test_an_unknown_operation_is_unimplemented(client):
    assert refused(operate, client, "NoSuchThing").code() == CODE.UNIMPLEMENTED


def test_all_operations_are_among_the_supported_methods(client):
    methods = {each.method for each in client.features().methods
               if each.service == "event_store.client.operations.operations"}
    assert methods == {"startscavenge", "restartpersistentsubscriptions",
                       "resignnode", "setnodepriority", "stopscavenge", "mergeindexes",
                       "shutdown"}


def test_statistics_come_again_and_again(client):
    call = ask_statistics(client, 100)
    told = [{each.key: each.value for each in answer.stats}
            for answer in itertools.islice(call, 3)]
    call.cancel()
    assert {len(each) for each in told} == {len(told[0])}
    assert told[0][b"proc-id"].isdigit() and told[0][b"es-queue-writer-queueName"] == b"writer"


def test_statistics_do_not_come_before_their_time(client):
    call, told = ask_statistics(client, 3600000), []

    def listen():
        with contextlib.suppress(grpc.RpcError):
            for each in call:
                told.append(each)

    listener = threading.Thread(target=listen)
    listener.start()
    wait_until(lambda: told, client.seconds, "the first is there")
    time.sleep(0.5)
    call.cancel()
    listener.join()
    assert len(told) == 1


@pytest.mark.parametrize("name", ["StartScavenge", "RestartPersistentSubscriptions",
                                  "ResignNode", "SetNodePriority", "StopScavenge",
                                  "MergeIndexes", "Shutdown"])
def test_only_operators_may(node, client, name):
    _, ann = make_user(node)
    for headers in ((), [("authorization", ann["Authorization"])]):
        error = refused(operate, client, name, headers=headers)
        assert error.code() == CODE.PERMISSION_DENIED
        assert trailers(error)["exception"] == "access-denied"


@pytest.mark.parametrize("name", ["ResignNode", "SetNodePriority"])
def test_a_single_node_accepts_what_is_meant_for_a_cluster_and_stays_master(
        node, client, name):
    assert operate(client, name) == pb.Nothing()
    assert node.request("GET", "/info").json()["state"] == "master"


def test_there_is_nothing_to_merge(client):
    assert operate(client, "MergeIndexes") == pb.Nothing()
