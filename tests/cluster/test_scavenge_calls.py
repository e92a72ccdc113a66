"""Every node takes the calls that start, stop and show a scavenge, and the master does the work."""

import contextlib
import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

import tcp
from auto_scavenge import logs_held
from calls import Client, pb, trailers
from events import ADMIN, assert_refused, fill, get, new_name, set_metadata
from lab import TCP_PORT, ClusterNode, Lab
from members import command
from node import START_SECONDS, wait_until
from rillctl_client import rillctl, said
from user_calls import SIGNED_IN

ROUTE = "/admin/scavenge"
OPERATIONS = "/event_store.client.operations.Operations/"
BEGUN, UNDER_WAY, STOPPED = range(3)


def status(node: ClusterNode, part: str = "") -> dict:
    return get(node, ROUTE + part, headers=ADMIN).json()


def start(node: ClusterNode, query: str = "") -> str:
    answer = node.once.request("POST", f"{ROUTE}?rules=kurrentdb{query}", "", ADMIN)
    assert answer.status == 200, answer.body
    return answer.json()["scavengeId"]


def await_end(node: ClusterNode) -> dict:
    wait_until(lambda: status(node)["running"] is None, START_SECONDS, "the scavenge has ended")
    return status(node)["last"]


def hide(lab: Lab, count: int) -> None:
    fill(lab.master, stream := new_name(), count + 1)
    set_metadata(lab.master, stream, {"$maxCount": 1})


def call(node: ClusterNode, method: str, request: object) -> pb.ScavengeResponse:
    with Client(f"{node.host}:{node.port}", START_SECONDS) as client:
        return client.one(OPERATIONS + method, request, pb.ScavengeResponse, SIGNED_IN)


def operate(node: ClusterNode, how: str) -> dict:
    """What `rillctl scavenge` reports, run on the node or as a client."""
    if how == "local":
        return json.loads(command(node, "scavenge", "--json"))
    return json.loads("".join(said(rillctl(
        node, "scavenge", "--json", "--url", node.base, RILL_USER="admin", RILL_PASSWORD="changeit"))))


@contextlib.contextmanager
def held_up(lab: Lab, node: ClusterNode) -> Iterator[str]:
    """Ask the node for a scavenge that removes its events, but cannot end yet.  Gives its id."""
    with logs_held(lab.master.store):
        name = start(node)
        wait_until(lambda: status(lab.master)["running"]["phase"] == "purging", START_SECONDS,
                   "it waits for the logs")
        yield name


@pytest.fixture
def idle(cluster: Lab) -> Iterator[Lab]:
    yield cluster
    await_end(cluster.master)


def test_a_replica_has_the_master_scavenge(idle: Lab) -> None:
    hide(idle, 5)
    assert idle.followers[0].once.request("POST", ROUTE, "", ADMIN).status == 200
    last = await_end(idle.master)
    assert (last["events"], last["error"]) == (5, None)


def test_a_replica_shows_the_masters_scavenge(idle: Lab) -> None:
    replica = idle.followers[0]
    with held_up(idle, idle.master) as name:
        assert status(replica, "/current")["scavengeId"] == name
    assert await_end(replica) == status(idle.master)["last"]
    assert status(replica, "/last")["scavengeResult"] == "Success"


def test_a_replica_shows_its_own_compaction_until_the_master_scavenges(idle: Lab) -> None:
    replica = idle.followers[0]
    for node, query in (idle.master, ""), (replica, "&syncOnly=true"), (idle.master, ""):
        name = start(node, query)
        assert await_end(replica)["id"] == name


def test_a_replica_stops_the_masters_scavenge(idle: Lab) -> None:
    with held_up(idle, idle.master) as name:
        start(idle.followers[1])
        answer = call(idle.followers[0], "StopScavenge",
                      pb.StopScavengeRequest(options={"id": name.encode()}))
        assert (answer.state, answer.id.decode()) == (STOPPED, name)
        assert await_end(idle.master)["id"] == name
    assert status(idle.followers[0], "/last")["scavengeResult"] == "Stopped"


def test_a_replica_stops_only_the_scavenge_that_is_named(idle: Lab) -> None:
    other = pb.StopScavengeRequest(options={"id": b"c0ffee00-0000-4000-8000-000000000000"})
    with held_up(idle, idle.followers[0]), pytest.raises(grpc.RpcError) as caught:
        call(idle.followers[0], "StopScavenge", other)
    assert trailers(caught.value)["exception"] == "scavenge-not-found"


def test_by_grpc_each_node_starts_once_and_is_then_in_progress(idle: Lab) -> None:
    first, second = idle.followers
    with held_up(idle, first) as name:
        answers = [call(node, "StartScavenge", pb.Nothing())
                   for node in (second, idle.master, first, second, idle.master)]
    assert [each.state for each in answers] == [BEGUN] * 2 + [UNDER_WAY] * 3
    assert {each.id.decode() for each in answers} == {name}


def test_by_tcp_a_replica_starts_once_and_is_then_in_progress(idle: Lab) -> None:
    with held_up(idle, idle.master) as name, \
            tcp.Connection(TCP_PORT, host=idle.followers[0].host) as connection:
        answers = [connection.call(tcp.SCAVENGE, who=tcp.ADMIN) for _ in range(2)]
    assert [(each.result, each.text.decode()) for each in answers] == [
        (BEGUN, name), (UNDER_WAY, name)]


def test_a_scavenge_that_a_node_joins_removes_what_was_hidden_meanwhile(idle: Lab) -> None:
    hide(idle, 3)
    with held_up(idle, idle.followers[0]) as name:
        hide(idle, 4)
        assert start(idle.followers[1]) == name
    last = await_end(idle.master)
    assert (last["id"], last["events"], last["error"]) == (name, 7, None)


@pytest.mark.parametrize("how", ["local", "remote"])
def test_rillctl_at_a_replica_reports_what_the_master_removed(idle: Lab, how: str) -> None:
    hide(idle, 6)
    assert operate(idle.followers[0], how)["events"] == 6


@pytest.mark.parametrize("how", ["local", "remote"])
def test_rillctl_joins_the_scavenge_of_another_node(idle: Lab, how: str) -> None:
    first, second = idle.followers
    with ThreadPoolExecutor() as pool, held_up(idle, first):
        hide(idle, 2)
        report = pool.submit(operate, second, how)
        wait_until(lambda: "isJoinable" not in status(second)["running"], START_SECONDS,
                   "it has joined")
    assert report.result()["events"] == 2


def test_a_replica_without_a_master_says_so(healed: Lab) -> None:
    left, other = healed.followers
    for node in healed.master, other:
        node.crash()
    wait_until(lambda: "knows of none" in status(left).get("masterError", ""), START_SECONDS,
               "it knows that there is no master")
    assert_refused(left.once.request("POST", ROUTE, "", ADMIN), 503, "knows of none")
    assert "knows of none" in left.output
