"""Probes of a cluster, and what marcinbudny/eventstore_exporter reads from each of its nodes."""

import json
import re

import pytest

from calls import Client, events_of
from events import ADMIN, fill, get
from groups import answer_for, group, make, take
from lab import CALM
from metrics import Scrape
from node import START_SECONDS, wait_until

SIGNED_IN = [("authorization", ADMIN["Authorization"])]


@pytest.fixture(name="configured")
def make_configured_lab(make_lab):
    def configured(**settings):
        lab = make_lab(**CALM)
        for node in lab.nodes:
            node.configure([each.member for each in lab.nodes], state_names="leader", **settings)
        return lab
    return configured


def probe(node):
    return node.request_once("GET", "/health/live").status


def await_live(node):
    wait_until(lambda: node.state() and probe(node) == 204, START_SECONDS, "the node is live")


def await_copies(lab):
    end = Scrape(lab.master).value("rill_next_position")
    wait_until(lambda: all(Scrape(node).value("rill_next_position") >= end for node in lab.nodes),
               START_SECONDS, "all nodes have all events")


def test_a_node_is_live_once_it_has_had_a_quorum(configured):
    lab = configured()
    first, *others = lab.nodes
    first.launch()
    wait_until(first.state, START_SECONDS, "the node answers")
    assert probe(first) == 503
    assert get(first, "/info").json()["replication"] == first.member["listen"]
    lab.start()
    await_live(first)
    for node in others:
        node.crash()
    wait_until(lambda: first.state() == "unknown", START_SECONDS, "the quorum is lost")
    assert probe(first) == 204


def test_an_insecure_node_becomes_live_before_the_others_start(configured):
    first = configured(sign_in="off").nodes[0]
    first.launch()
    await_live(first)
    assert first.state() == "unknown"


def test_the_exporter_finds_the_leader_and_the_members(configured):
    def members():
        return {f"http://{m['httpEndPointIp']}:{m['httpEndPointPort']}": (m["state"], m["isAlive"])
                for m in get(follower, "/gossip").json()["members"]}

    lab = configured()
    lab.start()
    leader, (follower, lost) = lab.master, lab.followers
    assert (leader.state(), follower.state()) == ("leader", "follower")
    lost.crash()
    wait_until(lambda: members() == {leader.base: ("Leader", True), lost.base: ("Unknown", False),
                                     follower.base: ("Follower", True)}, START_SECONDS, "gossip")


def test_the_exporter_finds_the_lag_on_every_node(configured):
    def lags(node):
        listed = {g["eventStreamId"]: g for g in get(node, "/subscriptions", headers=ADMIN).json()}
        done, known = (int(re.fullmatch(r"C:(\d+)/P:\1", listed["$all"].get(
            f"last{which}EventPosition", "C:0/P:0"))[1]) for which in ("Checkpointed", "Known"))
        return (listed["s"]["lastKnownEventNumber"] - listed["s"]["lastProcessedEventNumber"],
                known - done)

    lab = configured()
    lab.start()
    for stream in ("s", "$all"):
        make(lab.master, stream, startFrom=-1)
    fill(lab.master, "s", 9)
    for stream, count in (("s", 2), ("$all", 4)):
        answer_for(lab.master, stream, take(lab.master, stream, count, ADMIN), headers=ADMIN)
    wait_until(lambda: [lags(node) for node in lab.nodes] == [(7, 5)] * 3, START_SECONDS, "the lag")


def test_the_exporter_counts_parked_messages_from_their_stream(configured):
    """It subtracts the $tb of the first metadata event that it can read."""
    lab, parked = configured(), "$persistentsubscription-s::billing-parked"
    lab.start()
    fill(lab.master, "s", 5)
    make(lab.master, "s")
    answer_for(lab.master, "s", take(lab.master, "s"), "nack", action="park")
    for stop in (1, 2):
        lab.master.request("POST", group("s", f"replayParked?stopAt={stop}"), headers=ADMIN)
    await_copies(lab)
    for node in lab.nodes:
        with Client(f"{node.host}:{node.port}") as client:
            last, = [m.event.event for m in client.read(parked, 1, SIGNED_IN, start="end", back=True)
                     if m.HasField("event")]
            metadata, = events_of(client.read("$$" + parked, 1, SIGNED_IN))
        assert last.number + 1 - json.loads(metadata)["$tb"] == 3
        assert Scrape(node).value("rill_group_parked_messages", stream="s") == 3
