"""A master hands over its role, and priorities say to whom."""

import json

import pytest

from calls import NOTHING, Client, pb, read_request
from lab import CALM
from members import Appender, await_cluster, command, form, gossip, launch, refusal
from node import START_SECONDS, wait_until
from recorder import ADMIN
from user_calls import SIGNED_IN

OPERATIONS = "/event_store.client.operations.Operations/"


class Grpc:
    @staticmethod
    def call(node, name, request):
        with Client(f"{node.host}:{node.port}") as client:
            client.one(OPERATIONS + name, request, pb.Nothing, SIGNED_IN)

    def resign(self, node):
        self.call(node, "ResignNode", NOTHING)

    def set_priority(self, node, priority):
        self.call(node, "SetNodePriority", pb.PriorityRequest(priority=priority))


class Http:
    @staticmethod
    def post(node, path):
        answer = node.request_once("POST", f"/admin/node/{path}", headers=ADMIN)
        assert answer.status == 200, answer.body

    def resign(self, node):
        self.post(node, "resign")

    def set_priority(self, node, priority):
        self.post(node, f"priority/{priority}")


def await_priority(observer, node, priority):
    wait_until(lambda: gossip(observer)[node.base]["nodePriority"] == priority, START_SECONDS,
               f"{observer.base} knows the priority of {node.base}")


def await_successor(master, nodes):
    wait_until(lambda: any(node.role == "master" for node in nodes if node is not master),
               START_SECONDS, "another node is master")
    return await_cluster(nodes)


@pytest.mark.parametrize("api", [Grpc(), Http()], ids=["grpc", "http"])
def test_a_master_that_resigns_is_followed_by_the_highest_priority(make_lab, api):
    nodes = make_lab(**CALM).nodes
    master = form(nodes)
    with Appender(nodes) as appender:
        for priority, place in enumerate((0, 1, 1), start=1):
            wanted = [node for node in nodes if node is not master][place]
            api.set_priority(wanted, priority)
            await_priority(master, wanted, priority)
            api.resign(master)
            master = await_successor(master, nodes)
            assert master is wanted
    appender.check(nodes)


def test_a_subscriber_of_the_nodes_state_hears_that_it_has_resigned(make_lab):
    master = form(make_lab(**CALM).nodes)
    with Client(f"{master.host}:{master.port}", START_SECONDS) as client:
        call = client.call_read(read_request("$mem-node-state"), SIGNED_IN)
        states = (json.loads(each.event.event.data)["State"]
                  for each in call if each.HasField("event"))
        assert next(states) == "Leader"
        Grpc().resign(master)
        assert "Follower" in states


def test_a_replica_ignores_a_resignation_but_rillctl_says_so(make_lab):
    nodes = make_lab(**CALM).nodes
    master = form(nodes)
    replica = next(node for node in nodes if node is not master)
    Grpc().resign(replica)
    Http().resign(replica)
    assert "not the master" in refusal(replica, "step-down")
    assert await_cluster(nodes) is master


def test_the_configured_priority_counts_when_the_master_steps_down(make_lab):
    nodes = make_lab(**CALM).nodes
    for priority, node in enumerate(nodes, start=-1):
        launch([node], among=nodes, priority=priority)
    master = await_cluster(nodes)
    assert [each["nodePriority"] for each in gossip(master).values()] == [-1, 0, 1]
    command(master, "step-down")
    assert await_successor(master, nodes) is [node for node in nodes if node is not master][-1]


def test_a_dead_node_is_passed_over_whatever_its_priority(make_lab):
    nodes = make_lab(**CALM).nodes
    master = form(nodes)
    dead, living = [node for node in nodes if node is not master]
    Http().set_priority(dead, 9)
    await_priority(master, dead, 9)
    dead.crash()
    wait_until(lambda: not gossip(master)[dead.base]["isAlive"], START_SECONDS, "it is missed")
    command(master, "step-down")
    wait_until(lambda: living.role == "master", START_SECONDS, "the living one is master")


def test_a_master_file_that_could_not_be_written_is_written_later(make_lab):
    nodes = make_lab(**CALM).nodes
    master = form(nodes)
    hindered = next(node for node in nodes if node is not master)
    (hindered.store / "master.draft").mkdir()
    command(master, "step-down")
    await_successor(master, nodes)
    wait_until(lambda: "master: Is a directory" in hindered.output, START_SECONDS,
               "it could not")
    (hindered.store / "master.draft").rmdir()
    for node in nodes:
        wait_until(node.says_who_is_master, START_SECONDS, "the file names the new master")
