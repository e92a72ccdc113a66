"""A restored store that has never served joins a cluster that has all of its events."""

import shutil

import pytest

from node import Node
from shipping import (Site, await_log, await_master, await_serving, await_shipped, crash, ctl, serves, succeeded,
                      values, write)
from starting import has_set_aside


def await_replica(site: Site) -> tuple[Node, Node, int]:
    """The master, a replica, and the position of the first of their two events."""
    master = await_master(nodes := site.cluster())
    first = write(master, "paid", 1)
    write(master, "paid", 2)
    await_shipped(master)
    await_serving(replica := next(node for node in nodes if node is not master))
    return master, replica, first


def empty(node: Node) -> None:
    crash(node)
    shutil.rmtree(node.data / "store")


@pytest.mark.parametrize("kind", ["folder", "continuous"])
def test_a_member_that_is_restored_rejoins(site: Site, kind: str) -> None:
    master, replica, _ = await_replica(site)
    source = site.top / "folder" if kind == "folder" else site.bucket.url
    if kind == "folder":
        succeeded(ctl(replica, "backup", source))
    empty(replica)
    succeeded(ctl(replica, "restore", source, "--to", replica.data / "store"))
    write(master, "paid", 3)
    replica.launch()
    await_serving(replica)
    assert values(replica, "paid") == [1, 2, 3]
    assert not has_set_aside(replica)
    assert write(master, "paid", 4) < 2 ** 32


def test_a_restore_to_an_earlier_moment_stays_out(site: Site) -> None:
    _, replica, first = await_replica(site)
    empty(replica)
    succeeded(site.try_restore(replica, "--until", first))
    replica.launch()
    await_log(replica, "nothing changes until you choose")
    assert not serves(replica)


def test_a_restored_store_that_has_served_stays_out(site: Site) -> None:
    _, replica, _ = await_replica(site)
    empty(replica)
    alone = site.restore()
    alone.stop()
    (alone.data / "store").rename(replica.data / "store")
    replica.launch()
    await_log(replica, "nothing changes until you choose")
    assert not serves(replica)


def test_the_backup_of_another_store_stays_out(site: Site) -> None:
    _, replica, _ = await_replica(site)
    (other := site.new_node()).start()
    write(other, "paid", "other")
    succeeded(ctl(other, "backup", site.top / "folder"))
    empty(replica)
    succeeded(ctl(replica, "restore", site.top / "folder", "--to", replica.data / "store"))
    replica.launch()
    await_log(replica, "nothing changes until you choose")
    assert not serves(replica)
