"""Three nodes, each on its own volume of a KurrentDB cluster."""

import json
from collections.abc import Callable
from pathlib import Path

import pytest

from chunks import Volume
from node import START_SECONDS, free_port, rillctl, wait_until
from volumes import MOVING, await_ready, history_of, is_ready, kill, move_ahead

TOO_FEW = "a move needs a majority"


@pytest.fixture
def dbs(tmp_path):
    return [tmp_path / f"db{n}" for n in range(3)]


@pytest.fixture
def start(launch, dbs):
    ports, replication = ([free_port() for _ in dbs] for _ in range(2))

    def start_node(n, until=""):
        node = launch(
            "--insecure", f"--db={dbs[n]}", "--cluster-size=3", "--discover-via-dns=false",
            f"--node-port={ports[n]}", f"--replication-port={replication[n]}",
            "--gossip-seed=" + ",".join(f"127.0.0.1:{port}" for port in ports), until=until)
        node.port = ports[n]
        return node

    return start_node


def await_history(nodes, history):
    for node in nodes:
        wait_until(lambda node=node: "master: http" in node.output, START_SECONDS, "it serves")
        assert history_of(await_ready(node)) == history


def test_the_longest_log_of_the_last_epoch_is_the_source(start, dbs):
    for db, history in zip(dbs, ("abXXXXXXXXXX", "ab|c", "ab|cd")):
        Volume(db).live(history)
    nodes = [start(n) for n in (2, 0, 1)]
    await_history(nodes, "abcd")
    assert [MOVING in node.output for node in nodes] == [True, False, False]
    assert "never reached a majority" in nodes[1].output
    assert nodes[1].append("log", "e").status == 201


def test_what_a_deposed_leader_has_copied_ahead_is_not_served(start: Callable,
                                                              dbs: list[Path]) -> None:
    for db, tail in zip(dbs, ("X" * 100, "|b", "|bc")):
        move_ahead(Volume(db, chunk_size=4096).live("a" * 100 + tail))
    nodes = [start(n) for n in range(3)]
    await_history(nodes, "a" * 100 + "bc")
    assert "resuming the move" in nodes[2].output
    assert not any((db / "rill/moving").exists() for db in dbs)


def test_a_short_log_and_an_empty_volume_wait_for_the_third_node(start, dbs):
    Volume(dbs[0]).live("a")
    Volume(dbs[2]).live("abc")
    nodes = [start(0), start(1, until=TOO_FEW)]
    for node in nodes:
        wait_until(node.answers, START_SECONDS, "it answers /ping")
    status, said = rillctl(dbs[0] / "rill/run/rill.json", "rebuild-cluster")
    assert status != 0 and "still moving in" in said
    assert not any(map(is_ready, nodes))
    await_history([*nodes, start(2)], "abc")


def test_a_majority_moves_in_and_a_late_node_gets_its_store(start, dbs):
    for db, history in zip(dbs, ("ab", "abc", "abcX")):
        Volume(db).live(history)
    nodes = [start(0), start(1)]
    # An insecure node that waits for nothing but a quorum is ready by now.
    nodes[1].await_line(MOVING)
    assert not is_ready(nodes[0]) or "copied the store" in nodes[0].output
    await_history(nodes, "abc")
    assert nodes[1].append("log", "d").status == 201
    late = start(2)
    await_history([late], "abcd")
    assert MOVING not in late.output


@pytest.mark.parametrize("checkpoints, epochs", [
    (lambda v: {}, 3),
    (lambda v: {"epoch": -1}, 3),
    (lambda v: {"epoch": v.epochs[1], "chaser": v.epochs[2]}, 3),
    (lambda v: {"truncate": v.epochs[2]}, 2),
], ids=["clean", "reset", "behind", "truncated"])
def test_the_last_epoch_is_found_whatever_the_checkpoints_say(start, dbs, checkpoints, epochs):
    volume = Volume(dbs[0], chunk_size=4096).live("|".join(["a" * 50] * 3))
    for name, position in checkpoints(volume).items():
        volume.checkpoint(name, position)
    kill(start(0, until="recovered"))
    assert json.loads((dbs[0] / "rill/move.json").read_text())["epochs"] == epochs
