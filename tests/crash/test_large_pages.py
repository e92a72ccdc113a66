"""A node on a machine with pages of 64 KiB, which tests/fault/large_pages.c plays."""

import os
import pathlib
import signal
from collections.abc import Iterator

import pytest

from backups import batch, config
from fault import started_with
from node import BUILD, Node, rillctl, wait_until

LIBRARY = BUILD / "tests/fault/large_pages.so"
PAGE_BYTES = 65536
RECOVERY_SECONDS = 30


@pytest.fixture(name="node", params=["memory", "files"])
def a_node_with_its_regions_in(request: pytest.FixtureRequest, tmp_path: pathlib.Path) -> Iterator[Node]:
    assert LIBRARY.is_file(), f"{LIBRARY} is missing: make check builds it"
    node = Node(tmp_path / "node", workers=2)
    if request.param == "files":
        (node.data / "store").mkdir(parents=True)
        (node.data / "store/regions-in-files").touch()
    with started_with({"LD_PRELOAD": str(LIBRARY)}):
        try:
            node.start()
            yield node
        finally:
            node.stop()


def list_shared_lengths(pid: int) -> list[int]:
    lines = pathlib.Path(f"/proc/{pid}/maps").read_text().splitlines()
    ranges = [line.split()[0].split("-") for line in lines if " rw-s " in line]
    return [int(end, 16) - int(start, 16) for start, end in ranges]


def test_processes_share_the_store_before_and_after_a_recovery(node: Node) -> None:
    assert batch(node, "before").status == 201, node.output
    worker = node.worker_pids()[0]
    assert {length % PAGE_BYTES for length in list_shared_lengths(worker)} == {0}

    os.kill(worker, signal.SIGKILL)
    wait_until(lambda: worker not in node.worker_pids() and node.has_workers(), RECOVERY_SECONDS, "a new worker")
    wait_until(lambda: batch(node, "after").status == 201, RECOVERY_SECONDS, "an append succeeds")
    assert node.request("GET", "/streams/before/99", headers={"Accept": "application/json"}).status == 200
    status, said = rillctl(config(node), "verify")
    assert status == 0, said
