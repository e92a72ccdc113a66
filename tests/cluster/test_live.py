"""Live feeds at each node, and through a failover."""

import concurrent.futures
import itertools
import threading

import pytest

from events import ADMIN, get, new_name
from netns import PRIVATE
from node import START_SECONDS
from sse import Feed, follow, live_path

COUNT = 150


@pytest.fixture
def stream():
    return new_name("followed")


def feeds_with(stream):
    return [live_path("$all"), live_path("$all", stream=stream),
            live_path(stream, type="*")]


def test_each_node_tells_of_an_event(cluster, stream):
    feeds = [Feed(node, live_path(stream)) for node in cluster.nodes]
    for n in range(5):
        cluster.master.store_event("other", {})
        cluster.master.store_event(stream, {"n": n})
        assert [feed.events(1)[0].id for feed in feeds] == [n] * 3
    for feed in feeds:
        feed.close()


def test_a_place_that_no_node_has_is_lost(cluster, stream):
    assert cluster.master.append(stream, {"n": 0}, "sought").status == 201

    def by_feed(node, where):
        with Feed(node, where, {"Last-Event-ID": str(10**6)}) as feed:
            assert feed.events(1)[0].data["data"] == {"n": 0}

    def by_batch(node):
        batch = get(node, f"/streams/{stream}?after=99",
                    "application/cloudevents-batch+json")
        assert [each["data"] for each in batch.json()] == [{"n": 0}]

    def by_page(node):
        page = get(node, f"/streams/{stream}/99/forward/20",
                   headers={"ES-LongPoll": "1"})
        assert page.status == 307

    # All at once: a replica first waits for the place to come.
    with concurrent.futures.ThreadPoolExecutor(9) as pool:
        list(itertools.chain(
            pool.map(by_feed, cluster.nodes,
                     [*feeds_with(stream)[1:], "/streams/$et-sought"]),
            pool.map(by_batch, cluster.nodes), pool.map(by_page, cluster.nodes)))


def test_a_place_that_a_node_has_not_come_to_is_waited_for(healed, stream):
    node = healed.followers[0]
    healed.master.store_event(stream, {"n": 0})
    with Feed(node, live_path(stream)) as feed:
        feed.events(1)
    healed.networks.cut_off([node.machine], PRIVATE)
    for n in range(1, 4):
        healed.master.store_event(stream, {"n": n})
    with Feed(node, live_path(stream), {"Last-Event-ID": "3"}) as feed:
        feed.caught_up()
        healed.networks.heal()
        healed.master.store_event(stream, {"n": 4})
        assert "starts-over" not in [
            m.event for m in feed.until(lambda m: m.id == 4)]


def test_who_comes_back_after_a_failover_misses_nothing(healed, stream):
    """Each follows another feed, begins at another node and goes on to the
    next."""
    found, failed = [[] for _ in healed.nodes], []

    def read(first):
        nodes = healed.nodes[first:] + healed.nodes[:first]
        try:
            found[first] = follow(nodes, feeds_with(stream)[first], lambda m: m.data[
                "data"] == {"n": COUNT - 1}, ADMIN)
        except Exception as e:  # told by the test's own thread
            failed.append(e)

    readers = [threading.Thread(target=read, args=[n], daemon=True)
               for n in range(3)]
    healed.master.store_event(stream, {"n": 0})
    for reader in readers:
        reader.start()
    old = healed.master
    for n in range(1, COUNT):
        if n == COUNT // 2:
            old.crash()
        living = next(node for node in healed.nodes
                      if node is not old or n < COUNT // 2)
        living.store_event(stream, {"n": n})
    for reader in readers:
        reader.join(START_SECONDS)
    if failed:
        raise failed[0]
    for messages in found:
        told = [m.data["data"]["n"] for m in messages
                if m.data["streamId"] == stream]
        assert told == list(range(COUNT))
        ids = [m.id for m in messages]
        assert ids == sorted(set(ids))
