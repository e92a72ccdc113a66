"""Clients follow a scavenge in the streams $scavenges and $scavenges-ID."""

import contextlib
import json
import re

import grpc
import pytest

import tcp
from calls import NOTHING, Client, event, pb, read_request
from events import ADMIN, new_id, set_metadata, started
from node import START_SECONDS, Node, wait_until
from user_calls import SIGNED_IN
from users import make_user

OPERATIONS = "/event_store.client.operations.Operations/"
STARTED, COMPLETED = b"$scavengeStarted", b"$scavengeCompleted"


@pytest.fixture
def node(tmp_path):
    with started(Node(tmp_path / "node", tcp=True, password_cost=1)) as fresh:
        set_metadata(fresh, "hidden", {"$maxCount": 1})
        yield fresh


@pytest.fixture
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


def start(client):
    return client.one(OPERATIONS + "StartScavenge", NOTHING, pb.ScavengeResponse, SIGNED_IN).id.decode()


def follow(client, stream, headers=SIGNED_IN):
    """The data of its first two events, which must be a start and an end."""
    call = client.call_read(read_request(stream, links=True), headers)
    events = (each.event.event for each in call if each.HasField("event"))
    both = [next(events), next(events)]
    call.cancel()
    assert [pair.value for each in both for pair in each.system_metadata
            if pair.key == b"type"] == [STARTED, COMPLETED]
    return [json.loads(each.data) for each in both]


def test_a_subscriber_learns_the_result(node, client):
    client.append("hidden", event(bytes(5000), json=False), event())
    name = start(client)
    begun, ended = follow(client, f"$scavenges-{name}")
    assert follow(client, "$scavenges") == [begun, ended]
    assert begun == {"scavengeId": name, "nodeEndpoint": f"{node.host}:{node.port}"}
    assert re.fullmatch(r"\d\d:\d\d:\d\d\.\d{7}", ended.pop("timeTaken"))
    assert ended.pop("spaceSaved") >= 5000
    assert ended == {**begun, "result": "Success", "error": None, "maxChunkScavenged": 0}


def test_a_tcp_client_gets_the_id_too(node, client):
    with tcp.Connection(node.tcp_port, tcp.ADMIN) as connection:
        answer = connection.call(tcp.SCAVENGE)
    assert answer.result == pb.TcpScavenged.BEGUN
    assert follow(client, "$scavenges")[1]["scavengeId"] == answer.text.decode()


def test_http_records_one_only_when_asked_to(node, client):
    assert node.request("POST", "/admin/scavenge", headers=ADMIN).body == b""
    wait_until(lambda: node.request("GET", "/admin/scavenge", headers=ADMIN).json()["last"],
               START_SECONDS, "the first is over")
    name = node.request("POST", "/admin/scavenge?rules=kurrentdb", headers=ADMIN).json()["scavengeId"]
    assert follow(client, "$scavenges")[1]["scavengeId"] == name


def test_one_that_was_already_running_can_be_followed(node, client):
    client.append("hidden", *(event() for _ in range(5000)))
    assert node.request("POST", "/admin/scavenge", headers=ADMIN).status == 200
    assert follow(client, f"$scavenges-{start(client)}")[1]["result"] == "Success"


def test_one_that_is_stopped_says_so(client):
    """A pass may end by itself before the stop arrives."""
    def result():
        client.append("hidden", *(event() for _ in range(2000)))
        name = start(client)
        with contextlib.suppress(grpc.RpcError):
            client.one(OPERATIONS + "StopScavenge", pb.StopScavengeRequest(options={"id": name.encode()}),
                       pb.ScavengeResponse, SIGNED_IN)
        return follow(client, f"$scavenges-{name}")[1]["result"]

    wait_until(lambda: result() == "Stopped", START_SECONDS, "a pass is caught running")


@pytest.mark.parametrize("more, result", [
    ([], "Interrupted"), ([event(b'{"result": "Success"}', COMPLETED.decode())], "Success")],
                         ids=["during the pass", "before the last link"])
def test_the_record_that_a_crash_leaves_is_completed(client, more, result):
    stream = f"$scavenges-{new_id()}"
    client.append(stream, event(b"{}", STARTED.decode()), *more, headers=SIGNED_IN)
    client.append("$scavenges", event(f"0@{stream}".encode(), "$>", json=False), headers=SIGNED_IN)
    assert follow(client, "$scavenges")[1]["result"] == result


def test_only_operators_read_the_history(node, client):
    operator, other = ([("authorization", make_user(node, *groups)[1]["Authorization"])]
                       for groups in (["$ops"], []))
    name = start(client)
    wanted = follow(client, "$scavenges")
    for stream in "$scavenges", f"$scavenges-{name}":
        assert follow(client, stream, operator) == wanted
        with pytest.raises(grpc.RpcError) as caught:
            follow(client, stream, other)
        assert caught.value.code() == grpc.StatusCode.PERMISSION_DENIED
