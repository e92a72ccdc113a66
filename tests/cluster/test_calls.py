"""gRPC clients at the nodes of a cluster."""

import json
import re
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

import record_calls
from batches import Batch, error_of, part
from calls import Client, event, events_of, pb, read_request, trailers
from events import fill
from group_calls import GroupClient
from lab import CALM
from node import START_SECONDS, wait_until
from user_calls import SIGNED_IN

LEADER = [("requires-leader", "true")]
TIMES = 50
MANY = 3000
MANAGING = {
    "persistent_subscriptions.PersistentSubscriptions":
        "Create Update Delete ReplayParked TruncateParked",
    "projections.Projections": "Create Update Delete Disable Enable Reset",
    "users.Users": "Create Update Delete Enable Disable ChangePassword ResetPassword"}


def connected(node):
    return Client(f"{node.host}:{node.port}", START_SECONDS)


def leader_named_by(error):
    told = trailers(error)
    assert (told["exception"], error.details()) == ("not-leader", "Leader info available")
    named = told["leader-endpoint-host"], int(told["leader-endpoint-port"])
    if "grpc-status-details-bin" in told:  # of a multi-stream append
        leader = record_calls.details(error, pb.NotLeaderDetails)[1].leader
        assert (leader.host.decode(), leader.port) == named
        assert error.code() == grpc.StatusCode.FAILED_PRECONDITION
    else:
        assert error.code() == grpc.StatusCode.NOT_FOUND
    return named


def test_a_client_reads_at_any_node_what_it_wrote_there(lab):
    for node in lab.nodes:
        with connected(node) as client:
            stream = f"at-{node.port}-{node.host}"
            for i in range(TIMES):
                client.append(stream, event(b"%d" % i), version=i - 1 if i
                              else "no_stream")
                newest = client.read(stream, 1, start="end", back=True)
                assert events_of(newest) == [b"%d" % i]


def test_a_replica_passes_on_by_which_rules_it_writes(lab):
    twice, other = event(), event()
    with connected(lab.followers[0]) as client:
        with pytest.raises(grpc.RpcError) as caught:
            client.delete("ruled")
        assert trailers(caught.value)["exception"] == "wrong-expected-version"
        written = client.append("ruled", twice, other, twice).appended
        assert written.number == 2
        assert client.append("ruled", other, twice).appended.number == 0
        assert client.append("ruled").appended.position.commit > written.position.commit


def test_several_streams_are_written_at_any_node(lab):
    for i, node in enumerate(lab.nodes):
        with connected(node) as client:
            told = record_calls.told(record_calls.append_records(
                client, record_calls.record("one"), record_calls.record(f"other-{i}"),
                checks=[(f"other-{i}", record_calls.NONE)]))
            assert told == [("one", i), (f"other-{i}", 0)]
            assert len(events_of(client.read("one"))) == i + 1
            with pytest.raises(grpc.RpcError) as caught:
                record_calls.append_session(
                    client, ("one", [record_calls.record()], record_calls.NONE))
            conflict = record_calls.details(caught.value, pb.ConflictDetails)[1]
            assert (conflict.stream, conflict.actual) == (b"one", i)


def test_a_replica_forwards_the_order_of_records_and_learns_of_deletions(lab):
    streams = ["mixed-a", "mixed-b", "mixed-a"]
    with connected(lab.followers[0]) as client:
        record_calls.append_records(client, *(
            record_calls.record(stream, b"%d" % n) for n, stream in enumerate(streams)))
        assert events_of(client.read(prefix=["mixed-"])) == [b"0", b"1", b"2"]
        client.delete("mixed-a")
        with pytest.raises(grpc.RpcError) as caught:
            record_calls.append_records(client, record_calls.record("mixed-b"),
                                        checks=[("mixed-a", record_calls.EXISTS)])
        violation, = record_calls.details(caught.value, pb.ViolationDetails)[1].violations
        assert violation.stream.actual == record_calls.DELETED


def test_who_requires_the_leader_reads_what_others_wrote_elsewhere(lab):
    with connected(lab.master) as writer, connected(lab.followers[0]) as reader:
        for i in range(TIMES):
            writer.append("told", event(b"%d" % i))
            newest = reader.read("told", 1, start="end", back=True, headers=LEADER)
            assert events_of(newest) == [b"%d" % i]


def test_a_write_that_requires_the_leader_is_refused_by_a_replica(lab):
    writes = [
        lambda client: client.append("led", event(), headers=LEADER),
        lambda client: record_calls.append_records(
            client, record_calls.record("led"), headers=LEADER),
        lambda client: record_calls.append_session(
            client, ("led", [record_calls.record()], 1), headers=LEADER),
        lambda client: client.delete("led", version=2, headers=LEADER),
        lambda client: client.delete("led", method="Tombstone", headers=LEADER)]
    master = lab.master
    with connected(master) as leader, connected(lab.followers[0]) as replica:
        for write in writes:
            with pytest.raises(grpc.RpcError) as caught:
                write(replica)
            assert leader_named_by(caught.value) == (master.host, master.port)
            write(leader)  # which expects that the replica wrote nothing


def test_each_call_that_manages_something_can_require_the_leader(lab):
    master = lab.master
    with connected(lab.followers[0]) as client:
        for service, methods in MANAGING.items():
            for method in methods.split():
                with pytest.raises(grpc.RpcError) as caught:
                    client.one(f"/event_store.client.{service}/{method}",
                               pb.Nothing(), pb.Nothing, LEADER)
                assert leader_named_by(caught.value) == (master.host, master.port)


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


def test_a_write_that_does_not_require_the_leader_is_forwarded(lab):
    with connected(lab.followers[0]) as client:
        client.append("forwarded", event(b"0"), headers=[("requires-leader", "false")])
        assert events_of(client.read("forwarded")) == [b"0"]


def test_a_batch_that_requires_the_leader_ends_when_that_steps_down(lab):
    old = lab.master
    with connected(old) as client, Batch(client, LEADER) as batch:
        assert batch.append("led", event(b"0")).appended.number == 0
        old.rillctl("step-down")
        wait_until(lambda: old.state() == "slave", START_SECONDS, "it is a replica")
        batch.send(part("led", event(b"1")))
        assert leader_named_by(batch.refusal()) == (lab.master.host, lab.master.port)
        assert events_of(client.read("led", headers=LEADER)) == [b"0"]


def test_gossip_tells_each_node_and_who_leads(lab):
    def states(client):
        return {f"{each.address.host.decode()}:{each.address.port}": each.state
                for each in client.gossip().members if each.is_alive}

    leader, follower = (pb.Member(state=each).state for each in (8, 6))
    expected = {f"{node.host}:{node.port}": follower for node in lab.followers}
    expected[f"{lab.master.host}:{lab.master.port}"] = leader
    for node in lab.nodes:
        with connected(node) as client:
            wait_until(lambda client=client: states(client) == expected,
                       START_SECONDS, "all nodes are told")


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


def test_a_place_behind_all_events_is_refused_at_any_node(lab):
    """As after a backup was restored: new events up to it would be missed."""
    for node in lab.nodes:
        with connected(node) as client:
            client.append("short", event())
            with pytest.raises(grpc.RpcError) as caught:
                next(client.call_read(read_request(None, start=10**12, prefix=["short"])))
            assert caught.value.code() == grpc.StatusCode.OUT_OF_RANGE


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


def test_each_append_of_a_forwarded_batch_has_its_own_result(lab):
    with connected(lab.followers[0]) as client, Batch(client) as batch:
        for i in range(TIMES):
            batch.send(part("mixed", event(b"%d" % i), version=i - 1 if i else "no_stream"))
            batch.send(part("mixed", event(), version=TIMES))
            batch.send(part("$settings", event()))
        answers = batch.end()
        assert [each.appended.number for each in answers[::3]] == list(range(TIMES))
        assert {error_of(each) for each in answers[1::3]} == {"WrongExpectedVersion"}
        assert {error_of(each) for each in answers[2::3]} == {"AccessDenied"}
        assert events_of(client.read("mixed")) == [b"%d" % i for i in range(TIMES)]


def commits_of(node):
    return int(re.search(r"^rill_commits_total (\d+)", node.request(
        "GET", "/metrics").body.decode(), re.M)[1])


def test_the_appends_of_a_forwarded_batch_share_commits(lab):
    master = lab.master
    before = commits_of(master)
    with connected(lab.followers[0]) as client, Batch(client) as batch:
        for _ in range(MANY):
            batch.send(part("shared", event()))
        assert [each.appended.number for each in batch.end()] == list(range(MANY))
    assert 0 < commits_of(master) - before < MANY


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


def test_a_large_append_at_a_replica_reaches_every_node(lab):
    data = bytes(16 << 20)
    with connected(lab.followers[0]) as client:
        events = [event(data, json=False) for _ in range(3)]
        assert client.append("large", *events).appended.number == 2
    for node in lab.nodes:
        with connected(node) as client:
            assert events_of(client.read("large", 1, start=2, headers=LEADER)) == [data]
