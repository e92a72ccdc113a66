"""Consumer groups on three nodes: asked through any, kept by all."""

import concurrent.futures
import json

import grpc
import pytest

from events import ADMIN, JSON, event, fill, new_name
from group_calls import GroupClient, numbers
from groups import answer_for, command, group, info, make, take
from node import START_SECONDS, wait_until

WAITING = {"ES-LongPoll": "20"}


@pytest.fixture
def stream():
    return new_name()


def test_a_replica_serves_groups_as_the_master_does(cluster, stream):
    replica = cluster.followers[0]
    make(replica, stream, messageTimeoutMilliseconds=30000)
    ids = fill(cluster.master, stream, 5)
    assert take(replica, stream, 2) == ids[:2]
    assert take(cluster.master, stream, 2) == ids[2:4]
    assert answer_for(replica, stream, ids[:3]).status == 202
    assert info(replica, stream)["lastProcessedEventNumber"] == 2
    assert answer_for(cluster.master, stream, ids[3:4], "nack").status == 202
    assert take(replica, stream) == ids[3:]
    assert answer_for(replica, stream, ids[3:], "nack", action="park").status == 202
    replay = group(stream, "parked", 1, "replay")
    assert replica.request("POST", replay, "", ADMIN).status == 200
    left = replica.request("GET", group(stream, "parked"), headers=ADMIN).json()["parked"]
    assert [message["eventNumber"] for message in left] == [3]
    assert take(replica, stream) == ids[4:]


def test_a_replica_has_a_history_of_a_group(cluster, stream):
    fill(cluster.master, stream, 5)
    make(cluster.master, stream, messageTimeoutMilliseconds=0)
    take(cluster.master, stream, 2)

    def figures():
        answer = cluster.followers[0].request("GET", group(stream, "history"))
        return [sample[1:] for sample in answer.json()["samples"]]
    wait_until(lambda: [2, 5] in figures(), 60, "the replica has a sample")


def test_who_waits_at_a_replica_gets_what_is_given_back_elsewhere(cluster, stream):
    replica = cluster.followers[0]
    ids = fill(cluster.master, stream, 1)
    make(replica, stream, messageTimeoutMilliseconds=60000)
    assert take(replica, stream) == ids
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(take, replica, stream, headers=WAITING)
        assert answer_for(cluster.master, stream, ids, "nack").status == 202
        assert waiting.result() == ids


def test_no_failover_forgets_an_answer(healed, stream):
    make(healed.master, stream, messageTimeoutMilliseconds=1000)
    ids = fill(healed.master, stream, 20)
    assert take(healed.master, stream, 20) == ids
    assert answer_for(healed.master, stream, ids[::2]).status == 202
    old = healed.master
    left = [node for node in healed.nodes if node is not old]
    old.crash()
    wait_until(lambda: any(node.role == "master" for node in left), 30,
               "there is another master")
    again = []
    while len(again) < 10:
        some = take(left[0], stream, 20, WAITING)
        assert some, "the others come again"
        again += some
        assert answer_for(left[1], stream, some).status == 202
    assert again == ids[1::2]


def test_a_replica_takes_answers_beside_appends(cluster, stream):
    replica = cluster.followers[0]
    ids = fill(cluster.master, stream, 2)
    make(replica, stream)
    take(replica, stream)
    for expected in (201, 409):
        answer = replica.request("POST", "/streams", json.dumps({
            "append": [{"stream": "t", "events": [event()]}],
            "done": [{"subscription": f"{stream}/billing", "events": ids[1:]}]}),
            {"Content-Type": JSON})
        assert answer.status == expected, answer.body
    assert answer.json()["failed"][0]["event"] == ids[1]
    assert info(replica, stream)["totalInFlightMessages"] == 1


def test_a_change_at_a_replica_keeps_the_acl(cluster, stream):
    replica = cluster.followers[0]
    make(replica, stream, acl=["staff"])
    assert command(replica, "POST", stream, maxRetryCount=3).status == 200
    config = info(cluster.master, stream, ADMIN)["config"]
    assert (config["acl"], config["maxRetryCount"]) == (["staff"], 3)
    assert command(replica, "POST", stream, acl=None).status == 200
    assert "acl" not in info(cluster.master, stream, ADMIN)["config"]


def by_grpc(node):
    return GroupClient(f"{node.host}:{node.port}", START_SECONDS)


def test_a_consumer_at_a_replica_shares_a_group_with_others(cluster, stream):
    make(cluster.master, stream, messageTimeoutMilliseconds=60000)
    ids = fill(cluster.master, stream, 5)
    with by_grpc(cluster.followers[0]) as client:
        with client.consume(stream, buffer=3) as consumer:
            first, second, _ = consumer.take(3)
            consumer.ack(first)
            consumer.nack("RETRY", second)
            got = consumer.take(2)
            assert sorted(numbers(got)) == [1, 3]
            assert take(cluster.master, stream) == ids[4:]
        wait_until(lambda: info(cluster.master, stream)["retryBufferCount"] == 3,
                   START_SECONDS, "what it had waits for others")
        assert take(cluster.master, stream) == ids[1:4]


@pytest.mark.parametrize("method", ["POST", "DELETE"])
def test_a_consumer_hears_at_a_replica_what_becomes_of_its_group(cluster, stream, method):
    make(cluster.master, stream)
    with by_grpc(cluster.followers[0]) as client, client.consume(stream) as consumer:
        consumer.begin()
        assert command(cluster.master, method, stream).status == 200
        with pytest.raises(grpc.RpcError) as caught:
            consumer.take()
        assert caught.value.code() == grpc.StatusCode.CANCELLED


def test_every_node_has_a_group_with_a_filter(cluster, stream):
    make(cluster.followers[0], "$all", filter={"stream": stream}, startFrom=-1,
         messageTimeoutMilliseconds=60000)
    for node in cluster.nodes:
        fill(node, "unwanted", 1)
        fill(node, stream, 1)
        assert len(take(node, "$all", headers={**ADMIN, **WAITING})) == 1
