"""User-defined indexes through failovers, and on replicas.  Reads RILL_SEED and RILL_KILLS."""

import os
import signal
from collections.abc import Iterator

import pytest

from events import ADMIN
from index_model import Model, await_projector
from lab import Lab
from node import wait_until
from sse import Feed
from test_projections import run_projector
from user_indexes import SECONDS, Index, computed


@pytest.fixture(scope="module")
def projecting(cluster: Lab) -> Iterator[Lab]:
    kept = [run_projector(node) for node in cluster.nodes]
    yield cluster
    for program in kept:
        program.stop(signal.SIGTERM)


def test_every_node_agrees_with_the_model_after_a_failover(projecting: Lab) -> None:
    lab, model = projecting, Model(os.environ.get("RILL_SEED", "1"))
    for _ in range(int(os.environ.get("RILL_KILLS", "1"))):
        await_projector(old := lab.master)
        model.change(old)
        old.crash()
        await_projector(lab.master)
        model.change(lab.master)
        old.launch()
        lab.await_whole()
        end = Index(lab.master, model.indexes[0][1][0]).filled().status()["position"]
        for node in lab.nodes:
            wait_until(lambda n=node, e=end: Index(n, model.indexes[0][1][0]).status().get("position", 0) >= e,
                       SECONDS, "it has caught up")
            model.check(node)
    assert model.compared > 0


def test_a_replica_wakes_its_subscribers_when_the_projector_advances(projecting: Lab) -> None:
    await_projector(replica := projecting.followers[0])
    index = Index(replica).create(computed("rec => rec.value.woken === true")).filled()
    with Feed(replica, index.path(), ADMIN) as feed:
        feed.caught_up()
        projecting.master.store_event("woken", {"woken": True})
        assert feed.events(1)[0].data["streamId"] == "woken"
