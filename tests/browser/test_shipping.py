"""What the UI shows of a continuous backup."""

import pathlib
import subprocess
from collections.abc import Iterator

import pytest

from installed import HERE, chromium, nodejs
from node import BUILD, Node
from shipping import FolderBucket, await_log, await_shipped, write


@pytest.fixture
def shipper(tmp_path: pathlib.Path) -> Iterator[tuple[Node, FolderBucket]]:
    bucket = FolderBucket(tmp_path)
    node = Node(tmp_path / "data", backup_url=bucket.url)
    node.start()
    yield node, bucket
    node.stop()


def test_the_pages_show_the_backups_age_and_that_it_fails(shipper: tuple[Node, FolderBucket]) -> None:
    node, bucket = shipper
    await_shipped(node)
    bucket.set_reachable(False)
    write(node, "cart-1", 1)
    await_log(node, "shipping commits fails")
    run = subprocess.run(
        [nodejs("playwright-core", "axe-core"), HERE / "shipping.mjs", chromium(), node.base, BUILD / "browser-shots",
         "node=Any moment since", r"=Backup \d+ s behind, newest commit \d+ s old",
         "=A backup is failing"],
        capture_output=True, text=True, timeout=240, check=False)
    assert run.returncode == 0, run.stderr
