"""A node that follows, or turns back, changes nothing: not for clients, and not by itself."""

import threading
from collections.abc import Callable, Iterator

import grpc
import pytest

import audit_log
import calls
import erasing
import groups
import projection_calls
import projections
import tcp
from batches import Batch
from calls import NOTHING, pb
from connectors import Connector, Receiver, ask
from events import ADMIN, basic, event, fill, get, new_id, new_name, path, post, started, stored_ids
from group_calls import GroupClient
from node import Answer, Node, rillctl, wait_until
from phases import PEER, Phase, config_of, end_of, in_phase, set_phase
from record_calls import append_records, append_session, record
from user_calls import SIGNED_IN, account_call, change_password
from user_indexes import Index, computed

SECONDS = 60
STREAM = "orders"
SOURCE = f"fromStream('{STREAM}')" + projections.COUNT


@pytest.fixture(scope="module")
def receiver() -> Iterator[Receiver]:
    with Receiver() as made:
        yield made


@pytest.fixture(scope="module")
def node(tmp_path_factory, receiver) -> Iterator[Node]:
    """It has one of everything that can be changed."""
    with started(Node(tmp_path_factory.mktemp("read-only") / "node", tcp=True, projector=True, connector=True,
                      audit=True, stats_stream_seconds=1, auto_scavenge=True)) as made:
        wait_until(lambda: "rill-projector: serves" in made.output, SECONDS, "rill-projector is there")
        fill(made, STREAM, 3)
        groups.make(made, STREAM, messageTimeoutMilliseconds=600_000)
        assert groups.answer_for(made, STREAM, groups.take(made, STREAM, 1), "nack", action="park").status == 202
        assert ask(made, "POST", "/users/", {"loginName": "ann", "password": "secret"}).status == 201
        assert projections.make(made, "count", SOURCE).status == 201
        assert projections.make(made, "idle", SOURCE, enabled="no").status == 201
        projections.await_state(made, "count", {"n": 3})
        Index(made, "all").create("rec => true")
        Connector(made, "idle").create(receiver.settings)
        yield made


def http_writes(node: Node, receiver: Receiver) -> dict[str, Callable[[], Answer]]:
    def send(method: str, where: str, body: object = None) -> tuple[str, Callable[[], Answer]]:
        return f"{method} {where}", lambda: ask(node, method, where, body)

    group, two = groups.group(STREAM), [{"stream": each, "events": [event()]} for each in ("a", "b")]
    return dict([
        send("POST", "/streams", {"append": two}),
        send("DELETE", path(STREAM)),
        send("POST", "/admin/erase", {"stream": STREAM}),
        send("POST", "/admin/scavenge"),
        send("POST", "/auto-scavenge/configure", {"schedule": "0 3 * * *"}),
        send("POST", "/users/", {"loginName": "bob", "password": "secret"}),
        send("PUT", "/users/ann", {"fullName": "Ann"}),
        send("POST", "/users/ann/command/disable"),
        send("POST", "/users/ann/command/reset-password", {"newPassword": "other"}),
        send("POST", "/users/ann/command/change-password", {"currentPassword": "secret", "newPassword": "other"}),
        send("DELETE", "/users/ann"),
        send("PUT", groups.group(STREAM, name="other"), {}),
        send("POST", group, {}),
        send("DELETE", group),
        send("DELETE", group + "/parked"),
        *(send("POST", f"{group}/{word}") for word in ("pause", "seek?to=start", "replayParked", "parked/0/replay", f"ack/{new_id()}", f"nack/{new_id()}")),
        *(send("POST", f"/projection/{each}") for each in (
            "count/command/disable", "count/command/reset", "idle/command/enable", "$by_category/command/disable")),
        send("PUT", "/projection/idle/config", {"checkpointHandledThreshold": 10}),
        send("DELETE", "/projection/idle"),
        send("POST", "/v2/indexes/other", {"filter": "rec => true"}),
        send("POST", "/v2/indexes/all/stop"),
        send("DELETE", "/v2/indexes/all"),
        send("POST", "/connectors/other", {"settings": receiver.settings}),
        send("PUT", "/connectors/idle/settings", receiver.settings),
        send("PUT", "/connectors/idle/rename", {"name": "other"}),
        send("POST", "/connectors/idle/start"),
        send("POST", "/connectors/idle/reset"),
        send("DELETE", "/connectors/idle"),
    ]) | {
        "append": lambda: node.append(STREAM, {}),
        "batch": lambda: post(node, path(STREAM), [event(), event()]),
        "metadata": lambda: post(node, path(STREAM, "metadata"), [event({"$maxCount": 1}, "$metadata")]),
        "tombstone": lambda: node.request("DELETE", path(STREAM), headers={"ES-HardDelete": "true"}),
        "messages": lambda: get(node, group + "/10", groups.MESSAGES),
        "projection": lambda: projections.make(node, "other", SOURCE),
        "query": lambda: projections.make(node, "brief", SOURCE, "transient"),
    }


def grpc_writes(client: GroupClient) -> dict[str, Callable[[], object]]:
    def consume() -> None:
        with client.consume(STREAM) as consumer:
            consumer.take()

    return {
        "append": lambda: client.append(STREAM, calls.event()),
        "empty append": lambda: client.append(STREAM),
        "records": lambda: append_records(client, record("a"), record("b")),
        "session": lambda: append_session(client, ("a", [record()]), ("b", [record()])),
        "metadata": lambda: client.append("$$" + STREAM, calls.event(b"{}", "$metadata")),
        "delete": lambda: client.delete(STREAM),
        "tombstone": lambda: client.delete(STREAM, method="Tombstone"),
        "create group": lambda: client.create(STREAM, "other", SIGNED_IN),
        "update group": lambda: client.update(STREAM, headers=SIGNED_IN),
        "delete group": lambda: client.remove(STREAM, headers=SIGNED_IN),
        "replay": lambda: client.empty_parked("ReplayParked", STREAM, headers=SIGNED_IN),
        "consume": consume,
        "create account": lambda: account_call(client, "Create", "bob", password="secret", full_name="Bob"),
        "disable account": lambda: account_call(client, "Disable", "ann"),
        "password": lambda: change_password(client, "ann", "secret", "other", SIGNED_IN),
        "create projection": lambda: projection_calls.create(client, "other", SOURCE),
        "update projection": lambda: projection_calls.update(client, "count", SOURCE + ";"),
        "disable projection": lambda: projection_calls.command(client, "Disable", "count"),
        "scavenge": lambda: client.one("/event_store.client.operations.Operations/StartScavenge", NOTHING,
                                       pb.ScavengeResponse, SIGNED_IN),
    }


def grpc_outcome(write: Callable[[], object]) -> tuple[grpc.StatusCode, str]:
    try:
        write()
    except grpc.RpcError as error:
        assert "exception" not in calls.trailers(error)  # a client might follow "not-leader"
        return error.code(), error.details()
    return grpc.StatusCode.OK, ""


def check_http(node: Node, receiver: Receiver) -> None:
    answers = {name: write() for name, write in http_writes(node, receiver).items()}
    assert not {name: (each.status, each.body) for name, each in answers.items()
                if each.status != 423 or PEER.encode() not in each.body or "retry-after" in each.headers}


def check_grpc(node: Node) -> None:
    with GroupClient(f"{node.host}:{node.port}") as client:
        outcomes = {name: grpc_outcome(write) for name, write in grpc_writes(client).items()}
        assert not {name: (code, text) for name, (code, text) in outcomes.items()
                    if code != grpc.StatusCode.FAILED_PRECONDITION or PEER not in text}
        with Batch(client) as batch:
            error = batch.append(STREAM, calls.event()).error
        assert error.code == grpc.StatusCode.FAILED_PRECONDITION.value[0] and PEER in error.message


def check_tcp(node: Node) -> None:
    change = pb.TcpStreamChange(stream=STREAM.encode(), expected=tcp.ANY)
    with tcp.Connection(node.tcp_port, tcp.ADMIN) as connection:
        for command, message in ((tcp.APPEND, tcp.appending(STREAM, tcp.event())), (tcp.APPEND, tcp.appending(STREAM)),
                                 (tcp.DELETE, change), (tcp.START, change), (tcp.SCAVENGE, b"")):
            assert PEER in connection.refusal(command, message)
        for command in (tcp.CREATE_GROUP, tcp.UPDATE_GROUP, tcp.DELETE_GROUP):
            done = connection.group(command, STREAM)
            assert done.result == pb.TcpGroupDone.FAILED and PEER.encode() in done.why
        assert PEER in connection.expect(tcp.BAD_REQUEST, connection.consume(STREAM))


def check_rillctl(node: Node, export: str) -> None:
    for words in (["append", STREAM, config_of(node), "--type", "tested"], ["scavenge"], ["import", "--append", export],
                  ["user", "stop", "ann"]):
        status, said = rillctl(config_of(node), *words)
        assert status != 0 and "takes no writes" in said, (words, said)


def progress_of_group(node: Node) -> dict:
    return {key: value for key, value in groups.info(node, STREAM).items()
            if key not in ("averageItemsPerSecond", "countSinceLastMeasurement")}


def test_every_kind_of_write_is_refused_with_the_other_address(node, receiver, tmp_path):
    export = tmp_path / "export"
    assert rillctl(config_of(node), "export", export)[0] == 0
    export.write_text(export.read_text().replace(f'"{STREAM}"', '"imported"'))
    for phase in (Phase.FOLLOWING, Phase.TURNING_BACK, Phase.TURNED_BACK):
        end, group = set_phase(node, phase), progress_of_group(node)
        check_http(node, receiver)
        check_grpc(node)
        check_tcp(node)
        check_rillctl(node, str(export))
        assert progress_of_group(node) == group
        assert set_phase(node, Phase.NONE) == end
    assert f"has turned back to {PEER}" in node.output and "status=423" in node.output


def test_the_log_counts_a_flood_of_refusals(node):
    with in_phase(node, Phase.TURNING_BACK):
        before = node.output.count("status=423")
        assert {node.append(STREAM, {}).status for _ in range(200)} == {423}
    assert node.output.count("status=423") - before < 100


def test_readers_sign_in_and_subscribe(node):
    with in_phase(node, Phase.TURNED_BACK), GroupClient(f"{node.host}:{node.port}") as client:
        assert get(node, path(STREAM), headers=basic("ann", "secret")).status == 200
        subscription = client.call_read(calls.read_request(STREAM))
        assert [next(subscription).WhichOneof("content") for _ in range(2)] == ["confirmation", "event"]
        subscription.cancel()
        assert projections.state(node, "count") == {"n": 3}


def test_a_transaction_that_began_earlier_does_not_commit(node, name):
    with tcp.Connection(node.tcp_port) as connection:
        begun = connection.call(tcp.START, pb.TcpStreamChange(stream=name.encode(), expected=tcp.ANY))
        commit = pb.TcpCommit(transaction=begun.transaction)
        connection.call(tcp.WRITE, commit.SerializeToString() + pb.TcpTransactionWrite(
            events=[tcp.event()]).SerializeToString())
        with in_phase(node, Phase.TURNING_BACK):
            assert PEER in connection.refusal(tcp.COMMIT, commit)
    assert stored_ids(node, name) == []


def test_no_append_commits_behind_the_change_of_phase(node):
    acknowledged = {new_name(): [] for _ in range(4)}

    def append_until_refused(stream: str) -> None:
        while node.append(stream, {}, event_id=(event_id := new_id())).status == 201:
            acknowledged[stream].append(event_id)

    writers = [threading.Thread(target=append_until_refused, args=(each,)) for each in acknowledged]
    for writer in writers:
        writer.start()
    wait_until(lambda: all(acknowledged.values()), SECONDS, "all are writing")
    with in_phase(node, Phase.TURNING_BACK) as end:
        for writer in writers:
            writer.join()
        assert end_of(node) == end
    assert {stream: stored_ids(node, stream) for stream in acknowledged} == acknowledged


def test_a_group_stands_still_for_a_consumer_that_was_connected(node, name):
    fill(node, name, 2)
    groups.make(node, name, messageTimeoutMilliseconds=600_000)
    with GroupClient(f"{node.host}:{node.port}") as client, client.consume(name) as consumer:
        messages = consumer.take(2)
        with in_phase(node, Phase.TURNING_BACK):
            consumer.ack(*messages)
            assert PEER in grpc_outcome(consumer.take)[1]
            assert groups.info(node, name)["totalInFlightMessages"] == 2
    assert len(wait_until(lambda: groups.take(node, name), SECONDS, "the messages come again")) == 2


def test_what_a_node_does_by_itself_waits_until_it_takes_writes(node, receiver, name):
    """All but the filling of an index, which takes no position."""
    index = Index(node).create(computed(f"rec => rec.position.stream == '{name}'"))
    node.stop()
    node.projector = node.connector = False
    node.start()
    connector = Connector(node).create(receiver.settings).start()
    connector.append({"n": 1})
    fill(node, STREAM, 1)
    fill(node, name, 2)
    end = set_phase(node, Phase.TURNED_BACK)
    node.stop()
    node.projector = node.connector = True
    earlier = len(node.output)
    node.start()
    assert get(node, "/users", headers=basic(name, "wrong")).status == 401
    wait_until(lambda: "records are waiting" in node.output[earlier:] and "rill-projector: serves" in node.output[earlier:],
               SECONDS, "the audit log and the projector have had their chance")
    assert not [line for line in node.output[earlier:].splitlines() if "takes no writes" in line and " info " not in line]
    assert index.filled().numbers() == [0, 1]
    assert not receiver.requests
    assert set_phase(node, Phase.NONE) == end

    projections.await_state(node, "count", {"n": 4})
    assert receiver.data(1) == [{"n": 1}]
    audit_log.await_record(node, action="SignInFailed")
    wait_until(lambda: any(line["position"] >= end for line in erasing.lines(
        node, f"$stats-{node.host}:{node.port}", ADMIN)), SECONDS, "statistics are written again")


def test_a_connector_that_runs_stops_and_goes_on(node):
    with Receiver() as receiver:
        connector = Connector(node).create(receiver.settings).start()
        connector.append(1)
        receiver.data(1)
        with in_phase(node, Phase.TURNING_BACK):
            wait_until(lambda: not connector.pids(), SECONDS, "its process ends")
        connector.append(2)
        wait_until(lambda: 2 in receiver.data(1), SECONDS, "it delivers again")
        connector.stop()


def test_a_projection_that_runs_loses_nothing(node, name):
    assert projections.make(node, name, f"fromStream('{name}')" + projections.COUNT).status == 201
    for count in (100, 200):
        fill(node, name, 100)
        with in_phase(node, Phase.TURNING_BACK):
            assert projections.status(node, name)["status"] != "Faulted"
        projections.await_state(node, name, {"n": count})


def test_a_stream_is_not_restored(node, name, tmp_path):
    fill(node, name, 1)
    assert rillctl(config_of(node), "backup", tmp_path / "backup")[0] == 0
    with in_phase(node, Phase.TURNED_BACK) as end:
        status, said = rillctl(config_of(node), "restore", tmp_path / "backup", "--stream", name, "--as", name + "-2")
        assert status != 0 and "takes no writes" in said, said
        assert end_of(node) == end
