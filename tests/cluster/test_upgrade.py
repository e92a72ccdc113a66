"""Clusters of earlier releases get today's programs, and lose nothing.

releases.py says where their programs come from.
"""

import contextlib
import json
import signal
import time
from collections.abc import Iterator

import pytest

from events import (ADMIN, ATOM, JSON, basic, event, fill, get, link, path, post,
                    stored_ids)
from groups import answer_for, make, take
from lab import CALM, ClusterNode
from netns import PRIVATE
from node import BUILD, START_SECONDS, wait_until
from releases import put_old_files_back, released, version_of
from rolling import Clients, restart_agent, restart_workers
from stores import (append_each, assert_sound, await_agent, await_events,
                    await_master_among, rillctl)

ANN = "ann", "battery staple"
KNOCKING_SECONDS = 2  # long enough for a node to call the others many times
ASKING_SECONDS = 1  # for which an old master heeds a replica's request for commits
# A worker of a release that stops may cut off requests that are coming in.
CUT_OFF = (400, 500)
BEFORE_RAFT = ("0.1", "0.2", "0.3")


def start_fresh(lab, build, kept=None):
    """Under load, a release from before Raft now and then never forms its cluster.  Its code
    cannot be fixed any more, and is not what is tested, so it gets empty disks and starts again."""
    for node in lab.nodes:
        node.use(build)
    try:
        lab.start()
    except AssertionError:
        if version_of(build) not in BEFORE_RAFT:
            raise
        for node in lab.nodes:
            node.crash()
            if node is not kept:
                node.wipe()
        lab.start()


def category(node):
    page = get(node, path("$ce-order", 0, "forward", 100), ATOM)
    assert page.status == 200, page.body
    return [entry["title"] for entry in reversed(page.json()["entries"])]


class Belongings:
    """What users had in the cluster before the upgrade."""

    def __init__(self, lab):
        self.lab, master = lab, lab.master
        answer = master.request(
            "POST", "/users/", json.dumps({"loginName": ANN[0], "password": ANN[1]}),
            {"Content-Type": JSON, **ADMIN})
        assert answer.status == 201, answer.body
        make(master, "order-1", messageTimeoutMilliseconds=1000)
        self.ids = fill(master, "order-1", 6)
        assert take(master, "order-1", 6) == self.ids
        assert answer_for(master, "order-1", self.ids[::2]).status == 202
        link(master, "order-all", "0@order-1")
        self.category = category(master)
        last = fill(master, "last", 1)
        for node in lab.nodes:
            await_events(node, "last", last)

    def assert_kept(self):
        """At every node; and each takes new events."""
        assert_sound(self.lab)
        for node in self.lab.nodes:
            assert stored_ids(node, "order-1") == self.ids
            assert category(node) == self.category
            assert get(node, "/users/%24current", headers=basic(*ANN)).status == 200
        again = []
        while len(again) < len(self.ids[1::2]):
            some = take(self.lab.followers[0], "order-1",
                        headers={"ES-LongPoll": "20"})
            assert some, "messages that nobody acknowledged come again"
            assert answer_for(self.lab.master, "order-1", some).status == 202
            again += some
        assert again == self.ids[1::2]
        for n, node in enumerate(self.lab.nodes):
            fill(node, "order-2", 1)
            assert category(self.lab.master)[-1] == f"{n}@order-2"


@pytest.fixture(params=["0.2", "0.3"])
def release(request):
    return released(request.param)


@pytest.fixture
def old(release, make_lab):
    """Three nodes of the release, up and with a master."""
    lab = make_lab(**CALM)
    start_fresh(lab, release)
    return lab


@pytest.fixture
def belongings(old):
    return Belongings(old)


def stop_all(lab):
    """The master last, so that no other is elected."""
    for node in [*lab.followers, lab.master]:
        node.stop()


def await_quiet_log(master):
    """An old master commits every 50 ms for a replica that has just joined.  Replicas
    that stop between two of those commits have different stores."""
    def log_stands_still():
        log = max(master.store.rglob("log.0*"))
        before = log.read_bytes()
        time.sleep(ASKING_SECONDS)
        return log.read_bytes() == before
    wait_until(log_stands_still, START_SECONDS, "the old master commits nothing more")


def launch_upgraded(*nodes):
    for node in nodes:
        node.use(BUILD)
        node.launch()


@contextlib.contextmanager
def without_copies(*nodes: ClusterNode) -> Iterator[None]:
    """A conversion replaces the files too, so only the log tells of a copy."""
    def copies() -> list[int]:
        return [node.output.count("copied the store") for node in nodes]

    before = copies()
    yield
    assert copies() == before


def upgrade_in_place(node):
    """The workers end first, as with systemd.  One of 0.3 that has no master goes on
    taking requests while it stops."""
    restart_workers(node)
    restart_agent(node)
    await_agent(node)


def test_all_nodes_are_upgraded_at_once_and_none_copies_the_store(old, belongings):
    await_quiet_log(old.master)
    stop_all(old)
    with without_copies(*old.nodes):
        launch_upgraded(*old.nodes)
        belongings.assert_kept()


@pytest.mark.parametrize("master", ["first", "last"])
def test_nodes_are_upgraded_one_at_a_time_under_appends(old, belongings, master):
    """Appends go on after each: first at the old nodes, then at the new ones."""
    order = old.followers
    order.insert(0 if master == "first" else len(order), old.master)
    with Clients(old, count=3, forgives=CUT_OFF, stay=True) as clients:
        for node in order:
            clients.await_progress(of=any)
            upgrade_in_place(node)
        old.await_whole()
        clients.await_progress()
    belongings.assert_kept()
    clients.assert_stored_once(old.master)


def test_an_upgraded_node_waits_and_leaves_the_old_majority_in_peace(old):
    master, (upgraded, replica) = old.master, old.followers
    await_events(replica, "s", fill(replica, "s", 1))
    upgrade_in_place(upgraded)

    def processes():
        return [node.pids_of(program) for node in (master, replica)
                for program in ("custodian", "worker")]

    before, end = processes(), time.monotonic() + KNOCKING_SECONDS
    while time.monotonic() < end:
        assert master.once.append("s", {}).status == 201
        assert upgraded.role is None
    assert upgraded.once.append("s", {}).status == 503
    assert processes() == before
    await_events(replica, "s", stored_ids(master, "s"))
    for node in (master, replica):
        status, output, errors = rillctl(node, "verify")
        assert status == 0, output + errors


@pytest.mark.parametrize("end", ["stop", "crash"])
def test_a_node_that_was_behind_gets_the_store_of_one_that_was_not(
        old, belongings, end):
    """Although it was started last, which made its log the longer one."""
    master, (behind, ahead) = old.master, old.followers
    behind.stop()
    ids = fill(master, "missed", 1)
    getattr(ahead, end)()
    master.stop()
    behind.launch()
    await_agent(behind)
    behind.stop()

    launch_upgraded(behind, ahead)
    assert stored_ids(await_master_among([behind, ahead]), "missed") == ids
    await_events(behind, "missed", ids)
    launch_upgraded(master)
    belongings.assert_kept()


@pytest.mark.parametrize("unacknowledged", [1, 50], ids=["as_many", "more"])
def test_what_a_deposed_master_wrote_alone_gives_way_to_its_successors_events(
        old, belongings, unacknowledged):
    deposed, others = old.master, old.followers
    old.networks.cut_off([deposed.machine], PRIVATE)
    events = [event() for _ in range(unacknowledged)]
    assert post(deposed.once, path("contested"), events).status == 503
    assert len(stored_ids(deposed, "contested")) == unacknowledged
    deposed.crash()
    successor = await_master_among(others)
    witness, = (node for node in others if node is not successor)
    ids = append_each(successor, "contested", 1)
    # Not earlier: the dead master's kernel still retransmits what it had sent.
    old.networks.heal()
    witness.stop()
    successor.stop()

    launch_upgraded(deposed, witness)
    assert stored_ids(await_master_among([deposed, witness]), "contested") == ids
    await_events(deposed, "contested", ids)
    kept = map(json.loads, rillctl(deposed, "set-aside", "--json")[1].splitlines())
    assert [store["onlyHere"] for store in kept if store["name"] != "layout-2"] == [unacknowledged]
    launch_upgraded(successor)
    belongings.assert_kept()


@pytest.mark.parametrize("release", ["0.2", "0.3", "0.4"], indirect=True)
def test_an_upgraded_cluster_can_go_back_with_its_new_events(
        old, belongings, release, tmp_path):
    stop_all(old)
    launch_upgraded(*old.nodes)
    old.await_whole()
    first, *others = old.nodes
    ids = append_each(old.master, "since", 3)
    await_events(first, "since", ids)
    stop_all(old)

    first.configure([])
    first.launch()
    await_master_among([first])
    assert rillctl(first, "export", export := tmp_path / "events.ndjson")[0] == 0
    first.stop()
    put_old_files_back(first.store)
    first.use(release)
    first.start()
    wait_until(lambda: first.request("GET", "/streams/none", headers=ADMIN).status == 404,
               START_SECONDS, "its store is open")
    status, output, errors = rillctl(first, "import", export)
    assert status == 0, output + errors
    first.stop()
    first.configure([node.member for node in old.nodes])
    for node in others:
        node.wipe()
    start_fresh(old, release, kept=first)
    belongings.assert_kept()
    for node in old.nodes:
        assert stored_ids(node, "since") == ids


def test_an_old_worker_of_a_lone_node_writes_nothing_once_that_is_in_a_cluster(
        make_lab):
    """Only its agent was restarted.  The worker would not replicate its writes."""
    build = released("0.3")
    lab = make_lab(alone=True, **CALM)
    node, *others = lab.nodes
    node.use(build)
    node.start()
    ids = fill(node, "s", 1)
    workers = node.worker_pids()
    node.agent.stop(signal.SIGTERM)
    node.agent = None
    for each in lab.nodes:
        each.configure([n.member for n in lab.nodes])
    # While it converts its store, the empty nodes would found a cluster without it.
    launch_upgraded(node)
    await_agent(node)
    launch_upgraded(*others)
    wait_until(lambda: others[0].role, START_SECONDS, "the cluster serves")
    ids += fill(others[0], "s", 1)
    assert node.once.append("s", {}).status == 503
    assert node.worker_pids() == workers
    node.signal("worker", signal.SIGTERM)
    assert_sound(lab)
    assert stored_ids(node, "s") == ids


def test_a_cluster_of_the_first_release_gets_indexes_and_groups(make_lab):
    build = released("0.1")
    lab = make_lab(**CALM)
    start_fresh(lab, build)
    ids = append_each(lab.master, "order-1", 5)
    stop_all(lab)
    launch_upgraded(*lab.nodes)
    lab.await_whole()
    for node in lab.nodes:
        assert category(node) == [f"{n}@order-1" for n in range(5)]
    make(lab.followers[0], "order-1")
    assert take(lab.followers[1], "order-1") == ids
    assert_sound(lab)
