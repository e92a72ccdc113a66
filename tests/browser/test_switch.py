"""What the UI shows of a node that follows another server."""

import pathlib
import subprocess

from events import started
from installed import HERE, chromium, nodejs
from node import BUILD, Node
from shipping import ctl, succeeded, write


def shows(node: Node, *texts: str) -> None:
    run = subprocess.run(
        [nodejs("playwright-core", "axe-core"), HERE / "shipping.mjs", chromium(), node.base, BUILD / "browser-shots",
         *(f"={text}" for text in texts)], capture_output=True, text=True, timeout=240, check=False)
    assert run.returncode == 0, run.stderr


def test_the_overview_shows_the_lag_and_that_the_source_is_gone(tmp_path: pathlib.Path) -> None:
    with started(Node(tmp_path / "new")) as new:
        with started(Node(tmp_path / "old")) as old:
            write(old, "order-1", 1)
            succeeded(ctl(new, "switch", "follow", f"esdb://admin:changeit@{old.host}:{old.port}?tls=false"))
            shows(new, f"Following esdb://{old.host}", "Lag: 0 events.* 0 differences", "This node refuses writes")
        shows(new, "The lag is not known", "^Waiting$")
