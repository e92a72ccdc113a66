"""The phase of a switch stays with its store, wherever that goes, and no earlier release misreads it."""

import shutil
import subprocess
from collections.abc import Iterator

import pytest

from events import fill, started, stored_ids
from node import START_SECONDS, Node, rillctl, wait_until
from phases import PEER, Phase, config_of, set_phase
from releases import released

SENT = 987654321987


@pytest.fixture
def turned_back(tmp_path) -> Iterator[Node]:
    with started(Node(tmp_path / "node")) as node:
        fill(node, "orders", 3)
        set_phase(node, Phase.TURNED_BACK, SENT)
        yield node


def succeed(node: Node, *words: object) -> str:
    status, said = rillctl(config_of(node), *words)
    assert status == 0, said
    return said


def assert_turned_back(node: Node) -> None:
    refusal = node.append("orders", {})
    assert refusal.status == 423 and PEER.encode() in refusal.body
    assert len(stored_ids(node, "orders")) == 3
    succeed(node, "verify")
    node.stop()
    assert str(SENT).encode() in (node.data / "store/indexes.db").read_bytes()


def test_a_restored_backup_has_it(turned_back, tmp_path):
    succeed(turned_back, "backup", tmp_path / "backup")
    turned_back.stop()
    shutil.rmtree(turned_back.data / "store")
    succeed(turned_back, "restore", tmp_path / "backup")
    turned_back.start()
    assert_turned_back(turned_back)


def test_a_repaired_store_has_it(turned_back):
    turned_back.stop()
    (turned_back.data / "store/positions.db").unlink()
    said = rillctl(config_of(turned_back), "repair")[1]
    assert (turned_back.data / "store/positions.db").exists(), said
    turned_back.start()
    assert_turned_back(turned_back)


def test_an_export_has_none_of_it(turned_back, tmp_path):
    succeed(turned_back, "export", tmp_path / "export")
    text = (tmp_path / "export").read_text()
    assert "orders" in text and PEER not in text and str(SENT) not in text


def test_0_5_opens_the_store_only_after_the_switch(turned_back):
    earlier = Node(turned_back.data, build=released("0.5"))
    turned_back.stop()
    earlier.launch()
    try:
        wait_until(lambda: "created by another version of Rill" in earlier.output, START_SECONDS, "0.5 refuses")
    finally:
        earlier.stop()
    turned_back.start()
    assert turned_back.append("orders", {}).status == 423
    set_phase(turned_back, Phase.NONE, SENT)
    turned_back.stop()
    with started(earlier):
        assert earlier.append("orders", {}).status == 201
        subprocess.run([earlier.build / "store/rillctl", "--config", config_of(earlier), "verify"], check=True)
