"""gRPC clients look after the node, and see how it does."""

import contextlib
import itertools
import threading
import time

import grpc
import pytest

from calls import NOTHING, Client, pb, trailers
from node import wait_until
from user_calls import SIGNED_IN
from users import make_user

CODE = grpc.StatusCode
OPERATIONS = "/event_store.client.operations.Operations/"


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


def test_scavenging_begins_or_is_under_way(client):
    answer = operate(client, "StartScavenge", pb.ScavengeResponse)
    assert (answer.state, answer.id.isdigit()) in {(0, True), (1, False)}


@pytest.mark.parametrize("name,instead", [
    ("MergeIndexes", "nothing to merge"), ("Shutdown", "on its machine"),
    ("StopScavenge", "continue while it runs"), ("NoSuchThing", "no such operation")])
def test_what_rill_does_not_do_is_refused_with_what_to_do_instead(client, name, instead):
    error = refused(operate, client, name)
    assert error.code() == CODE.UNIMPLEMENTED
    assert instead in error.details()


def test_what_is_not_there_is_not_among_the_supported_methods(client):
    methods = {each.method for each in client.features().methods
               if each.service == "event_store.client.operations.operations"}
    assert methods == {"startscavenge", "restartpersistentsubscriptions",
                       "resignnode", "setnodepriority"}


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
                                  "ResignNode", "SetNodePriority"])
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


def test_there_is_nothing_to_restart(client):
    assert operate(client, "RestartPersistentSubscriptions") == pb.Nothing()
