"""gRPC clients at the nodes of a cluster, which these tests share."""

import re

import grpc
import pytest

import record_calls
from batches import Batch, error_of, part
from calls import Client, event, events_of, pb, read_request, trailers
from node import START_SECONDS, wait_until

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


def test_a_client_reads_at_any_node_what_it_wrote_there(cluster):
    for node in cluster.nodes:
        with connected(node) as client:
            stream = f"at-{node.port}-{node.host}"
            for i in range(TIMES):
                client.append(stream, event(b"%d" % i), version=i - 1 if i
                              else "no_stream")
                newest = client.read(stream, 1, start="end", back=True)
                assert events_of(newest) == [b"%d" % i]


def test_a_replica_passes_on_by_which_rules_it_writes(cluster):
    twice, other = event(), event()
    with connected(cluster.followers[0]) as client:
        with pytest.raises(grpc.RpcError) as caught:
            client.delete("ruled")
        assert trailers(caught.value)["exception"] == "wrong-expected-version"
        written = client.append("ruled", twice, other, twice).appended
        assert written.number == 2
        assert client.append("ruled", other, twice).appended.number == 0
        assert client.append("ruled").appended.position.commit > written.position.commit


def test_several_streams_are_written_at_any_node(cluster):
    for i, node in enumerate(cluster.nodes):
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


def test_a_replica_forwards_the_order_of_records_and_learns_of_deletions(cluster):
    streams = ["mixed-a", "mixed-b", "mixed-a"]
    with connected(cluster.followers[0]) as client:
        record_calls.append_records(client, *(
            record_calls.record(stream, b"%d" % n) for n, stream in enumerate(streams)))
        assert events_of(client.read(prefix=["mixed-"])) == [b"0", b"1", b"2"]
        client.delete("mixed-a")
        with pytest.raises(grpc.RpcError) as caught:
            record_calls.append_records(client, record_calls.record("mixed-b"),
                                        checks=[("mixed-a", record_calls.EXISTS)])
        violation, = record_calls.details(caught.value, pb.ViolationDetails)[1].violations
        assert violation.stream.actual == record_calls.DELETED


def test_who_requires_the_leader_reads_what_others_wrote_elsewhere(cluster):
    with connected(cluster.master) as writer, connected(cluster.followers[0]) as reader:
        for i in range(TIMES):
            writer.append("told", event(b"%d" % i))
            newest = reader.read("told", 1, start="end", back=True, headers=LEADER)
            assert events_of(newest) == [b"%d" % i]


def test_a_write_that_requires_the_leader_is_refused_by_a_replica(cluster):
    writes = [
        lambda client: client.append("led", event(), headers=LEADER),
        lambda client: record_calls.append_records(
            client, record_calls.record("led"), headers=LEADER),
        lambda client: record_calls.append_session(
            client, ("led", [record_calls.record()], 1), headers=LEADER),
        lambda client: client.delete("led", version=2, headers=LEADER),
        lambda client: client.delete("led", method="Tombstone", headers=LEADER)]
    master = cluster.master
    with connected(master) as leader, connected(cluster.followers[0]) as replica:
        for write in writes:
            with pytest.raises(grpc.RpcError) as caught:
                write(replica)
            assert leader_named_by(caught.value) == (master.host, master.port)
            write(leader)  # which expects that the replica wrote nothing


def test_each_call_that_manages_something_can_require_the_leader(cluster):
    master = cluster.master
    with connected(cluster.followers[0]) as client:
        for service, methods in MANAGING.items():
            for method in methods.split():
                with pytest.raises(grpc.RpcError) as caught:
                    client.one(f"/event_store.client.{service}/{method}",
                               pb.Nothing(), pb.Nothing, LEADER)
                assert leader_named_by(caught.value) == (master.host, master.port)


def test_a_write_that_does_not_require_the_leader_is_forwarded(cluster):
    with connected(cluster.followers[0]) as client:
        client.append("forwarded", event(b"0"), headers=[("requires-leader", "false")])
        assert events_of(client.read("forwarded")) == [b"0"]


def test_gossip_tells_each_node_and_who_leads(cluster):
    def states(client):
        return {f"{each.address.host.decode()}:{each.address.port}": each.state
                for each in client.gossip().members if each.is_alive}

    leader, follower = (pb.Member(state=each).state for each in (8, 6))
    expected = {f"{node.host}:{node.port}": follower for node in cluster.followers}
    expected[f"{cluster.master.host}:{cluster.master.port}"] = leader
    for node in cluster.nodes:
        with connected(node) as client:
            wait_until(lambda client=client: states(client) == expected,
                       START_SECONDS, "all nodes are told")


def test_a_place_behind_all_events_is_refused_at_any_node(cluster):
    """As after a backup was restored: new events up to it would be missed."""
    for node in cluster.nodes:
        with connected(node) as client:
            client.append("short", event())
            with pytest.raises(grpc.RpcError) as caught:
                next(client.call_read(read_request(None, start=10**12, prefix=["short"])))
            assert caught.value.code() == grpc.StatusCode.OUT_OF_RANGE


def test_each_append_of_a_forwarded_batch_has_its_own_result(cluster):
    with connected(cluster.followers[0]) as client, Batch(client) as batch:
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


def test_the_appends_of_a_forwarded_batch_share_commits(cluster):
    master = cluster.master
    before = commits_of(master)
    with connected(cluster.followers[0]) as client, Batch(client) as batch:
        for _ in range(MANY):
            batch.send(part("shared", event()))
        assert [each.appended.number for each in batch.end()] == list(range(MANY))
    assert 0 < commits_of(master) - before < MANY


def test_a_large_append_at_a_replica_reaches_every_node(cluster):
    data = bytes(16 << 20)
    with connected(cluster.followers[0]) as client:
        events = [event(data, json=False) for _ in range(3)]
        assert client.append("large", *events).appended.number == 2
    for node in cluster.nodes:
        with connected(node) as client:
            assert events_of(client.read("large", 1, start=2, headers=LEADER)) == [data]
