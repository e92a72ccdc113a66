"""gRPC clients whose master steps down or dies, and nodes with strict_leader."""

import contextlib
import json
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

from batches import Batch, error_of, part
from calls import event, events_of, pb, read_request
from events import fill
from group_calls import GroupClient
from lab import CALM, Lab
from links import Links
from members import await_log
from node import START_SECONDS, wait_until
from test_calls import LEADER, TIMES, commits_of, connected, leader_named_by
from test_pipelining import await_in_log
from user_calls import SIGNED_IN


@pytest.fixture
def strict_lab(make_lab):
    lab = make_lab(**CALM)
    for node in lab.nodes:
        node.configure([each.member for each in lab.nodes], strict_leader=True)
    lab.start()
    return lab


def test_with_strict_leader_a_consumer_stays_when_its_node_steps_down(strict_lab):
    old = strict_lab.master
    with GroupClient(f"{old.host}:{old.port}", START_SECONDS) as client:
        client.create("led", headers=SIGNED_IN)
        client.append("led", event(b"0"))
        with client.consume("led") as consumer:
            consumer.ack(*consumer.take())
            old.rillctl("step-down")
            wait_until(lambda: old.state() == "slave", START_SECONDS, "it is a replica")
            client.append("led", event(b"1"))
            wait_until(lambda: consumer.take()[0].event.data == b"1", START_SECONDS, "the next one comes")


def test_with_strict_leader_a_replica_reads_a_consumers_options_first(strict_lab):
    node = strict_lab.followers[0]
    with GroupClient(f"{node.host}:{node.port}") as client, \
            pytest.raises(grpc.RpcError, match="buffer size"):
        client.consume("led", buffer=0).begin()


def test_with_strict_leader_a_replica_refuses_what_kurrentdbs_would(strict_lab):
    def consume(client):
        with client.consume("led") as consumer:
            consumer.take()

    master, node = strict_lab.master, strict_lab.followers[0]
    with GroupClient(f"{master.host}:{master.port}") as leader, \
            GroupClient(f"{node.host}:{node.port}") as replica:
        replica.append("led", event(b"0"))
        assert events_of(replica.read("led")) == [b"0"]
        assert next(replica.call_read(read_request("led", "end"), LEADER)).HasField("confirmation")
        for call in (lambda client: client.read("led", headers=LEADER),
                     lambda client: next(client.call_read(read_request("led"), LEADER)),
                     lambda client: client.create("led", headers=SIGNED_IN), consume):
            with pytest.raises(grpc.RpcError) as caught:
                call(replica)
            assert leader_named_by(caught.value) == (master.host, master.port)
            call(leader)
        for query in GroupClient.info, GroupClient.list:
            with pytest.raises(grpc.RpcError) as caught:
                query(replica, "led")
            assert (caught.value.code(), caught.value.details()) == (
                grpc.StatusCode.UNAVAILABLE, "Server Is Not Ready")
            assert query(leader, "led")


@pytest.mark.fault_run
def test_the_next_master_reports_an_interrupted_scavenge(lab):
    with connected(lab.master) as leader, connected(lab.followers[0]) as replica:
        fill(lab.master, "hidden", 100000)
        leader.delete("hidden")
        call = replica.call_read(read_request("$scavenges", links=True), SIGNED_IN)
        data = (json.loads(each.event.event.data) for each in call if each.HasField("event"))
        leader.one("/event_store.client.operations.Operations/StartScavenge",
                   pb.Nothing(), pb.ScavengeResponse, SIGNED_IN)
        begun = next(data)
        lab.master.crash()
        assert next(data).items() >= {**begun, "result": "Interrupted"}.items()


def test_a_batch_that_requires_the_leader_ends_when_that_steps_down(lab):
    old = lab.master
    with connected(old) as client, Batch(client, LEADER) as batch:
        assert batch.append("led", event(b"0")).appended.number == 0
        old.rillctl("step-down")
        wait_until(lambda: old.state() == "slave", START_SECONDS, "it is a replica")
        batch.send(part("led", event(b"1")))
        assert leader_named_by(batch.refusal()) == (lab.master.host, lab.master.port)
        assert events_of(client.read("led", headers=LEADER)) == [b"0"]


def test_a_subscriber_at_a_replica_outlives_the_master(lab):
    node = lab.followers[0]
    with connected(node) as client:
        client.append("followed", event(b"0"))
        call = client.call_read(read_request("followed"))
        data = (each.event.event.data for each in call if each.HasField("event"))
        assert next(data) == b"0"
        lab.master.crash()
        node.store_event("followed", 1)
        assert next(data) == b"1"


def test_who_requires_a_leader_that_cannot_be_asked_is_told(lab):
    node = lab.followers[0]
    for each in lab.nodes:
        if each is not node:
            each.crash()
    with connected(node) as client:
        with pytest.raises(grpc.RpcError) as caught:
            client.read("any", 1, headers=LEADER)
        assert caught.value.code() in (
            grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.NOT_FOUND)


def test_batches_are_written_at_any_node_also_when_the_master_changes(lab):
    requests = [part("batched", event(b"%d" % i), version=i - 1 if i else "no_stream")
                for i in range(TIMES)]
    for node in lab.nodes:  # what is there already is answered again
        with connected(node) as client, Batch(client) as batch:
            for request in requests:
                batch.send(request)
            assert [batch.answer().appended.number for _ in requests] == list(
                range(TIMES))
    node = lab.followers[0]
    lab.master.crash()
    with connected(node) as client, Batch(client) as batch:
        wait_until(lambda: batch.append("batched", event(b"last"), version=TIMES - 1)
                   .appended.number == TIMES, START_SECONDS, "there is a master")
        assert events_of(client.read("batched")) == [
            b"%d" % i for i in range(TIMES)] + [b"last"]


@pytest.mark.parametrize("at", ["master", "replica"])
def test_a_batch_keeps_its_order_when_the_master_steps_down(lab, at):
    old = lab.master
    with connected(old if at == "master" else lab.followers[0]) as client, \
            Batch(client) as batch, ThreadPoolExecutor() as pool:
        numbers, sent = [], 0
        stepping = pool.submit(old.rillctl, "step-down")
        while not stepping.done() or old.state() != "slave":
            for sent in range(sent + 1, sent + 1 + TIMES):
                batch.send(part("ordered", event(b"%d" % (sent - 1))))
            while len(numbers) < sent - TIMES:
                numbers.append(batch.answer().appended.number)
        numbers += [each.appended.number for each in batch.end()]
        assert numbers == list(range(sent))
        assert events_of(client.read("ordered")) == [b"%d" % i for i in range(sent)]


def test_all_appends_that_wait_for_a_commit_share_the_next(make_lab: Callable[..., Lab]) -> None:
    lab, waiting = make_lab(heartbeat_ms=2000), 200  # the lease outlasts the cut
    lab.start()
    master = lab.master
    await_log(master, "recorded the members' releases: 0.6, 0.6, 0.6")  # or the cut could hold up that write
    before = commits_of(master)
    with connected(master) as client, Batch(client) as batch, \
            contextlib.closing(Links(lab.networks.machines)) as links:
        with links.cut([(master.machine, node.machine) for node in lab.followers]):
            batch.send(part("s", event(b"too large to be pipelined" * 80_000, json=False)))
            await_in_log(master, "too large")
            for _ in range(waiting):
                batch.send(part("s", event()))
            wait_until(lambda: b"\nrill_queued_appends %d\n" % waiting in master.request("GET", "/metrics").body,
                       START_SECONDS, "they wait for the writer")
        assert [each.appended.number for each in batch.end()] == list(range(1 + waiting))
    assert commits_of(master) - before == 2


@pytest.mark.parametrize("left", ["master", "replica"])
def test_all_of_a_batch_is_answered_when_no_quorum_is_left(lab, left):
    """If each append waited for a master by itself, this would take an hour."""
    node = lab.master if left == "master" else lab.followers[0]
    with connected(node) as client, Batch(client) as batch:
        assert batch.append("before", event()).appended.number == 0
        for each in lab.nodes:
            if each is not node:
                each.crash()
        sent = [batch.send(part("after", event())) for _ in range(1000)]
        answers = batch.end()
    assert {each.correlation.text for each in answers} == {each.text for each in sent}
    assert {error_of(each) for each in answers} <= {"Timeout", "Server Is Not Ready"}
    wait_until(lambda: "an append failed" in node.output, START_SECONDS,
               "the log says why")


def test_a_batch_without_a_master_keeps_its_deadlines(lab):
    """The append with the deadline is answered before the one that was sent first."""
    node = lab.followers[0]
    with connected(node) as client, Batch(client) as batch:
        for each in lab.nodes:
            if each is not node:
                each.crash()
        wait_until(lambda: error_of(batch.append("s", event())) == "Server Is Not Ready",
                   START_SECONDS, "the node knows that there is no master")
        batch.send(part("s", event()))
        batch.send(part("s", event(), within=pb.Time(nanos=100_000_000)))
        assert [error_of(each) for each in batch.end()] == ["Timeout", "Server Is Not Ready"]
