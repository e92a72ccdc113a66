"""KurrentDB's settings that show when a member of a cluster is down."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

import pytest

from calls import Client
from node import START_SECONDS, Node, free_port, wait_until

DEFAULT_WRITE_SECONDS = 3


@pytest.fixture
def cluster(launch: Callable, tmp_path: Path) -> Callable:
    def start(size: int, *flags: str) -> list[Node]:
        ports = [free_port() for _ in range(size)]
        seeds = ",".join(f"127.0.0.1:{port}" for port in ports)
        nodes = [launch(f"--db={tmp_path}/{port}", "--insecure", f"--cluster-size={size}", f"--node-port={port}",
                        f"--replication-port={free_port()}", f"--gossip-seed={seeds}", *flags, until="")
                 for port in ports]
        for node, port in zip(nodes, ports):
            node.port = port
            node.await_line("master: http")
            wait_until(node.answers, START_SECONDS, "it answers")
        return nodes
    return start


def test_a_dead_member_leaves_gossip_until_it_is_back(cluster: Callable) -> None:
    node, _, dead = cluster(3, "--dead-member-removal-period-sec=1", "--disable-gossip-on-http")
    with Client(f"{node.host}:{node.port}") as client:
        def await_members(n: int) -> None:
            wait_until(lambda: [m.is_alive for m in client.gossip().members] == [True] * n, START_SECONDS,
                       f"gossip has {n} members")

        await_members(3)
        dead.stop()
        await_members(2)
        dead.launch()
        await_members(3)


def test_a_longer_write_timeout_outlasts_the_loss_of_a_majority(cluster: Callable) -> None:
    node, other = cluster(2, "--commit-timeout-ms=20000")
    assert node.append("s", {}).status == 201
    other.stop()
    with ThreadPoolExecutor() as pool:
        append = pool.submit(node.append, "s", {})
        assert not wait([append], DEFAULT_WRITE_SECONDS + 1).done
        other.launch()
        assert append.result().status == 201
