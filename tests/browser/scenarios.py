"""Runs the scenarios of ui.mjs in a real browser, one for each test.

Needs Chromium (its headless shell will do), Node.js and the packages playwright-core and
axe-core, which ./autogen.sh --install-deps=dev brings.  Screenshots are kept in
browser-shots/ of the build folder.
"""

import json
import os
import pathlib
import re
import select
import subprocess
from collections.abc import Callable, Iterable, Iterator

import pytest

from events import started
from installed import HERE, chromium, nodejs
from node import BUILD, START_SECONDS, Node, wait_until

SECONDS = 300  # for one scenario
COMMON = [HERE / "ui.mjs", HERE / "computing.mjs"]

Play = Callable[[str], str | None]


def names_in(files: Iterable[pathlib.Path]) -> list[str]:
    """A scenario is a method whose name is a text."""
    names = [name for file in files for name in re.findall(r'^  async "([^"]+)"\(v\)', file.read_text(), re.M)]
    assert names
    return names


@pytest.fixture(scope="module")
def play(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Play]:
    """play(NAME) returns the scenario's fault, or None.  The test's file may have SETTINGS for the node."""
    command = [nodejs("playwright-core", "axe-core"), HERE / "ui.mjs", chromium()]
    shots = BUILD / "browser-shots"
    shots.mkdir(exist_ok=True)
    with started(Node(tmp_path_factory.mktemp("ui"), projector=True, backup_log_mb=64, kurrentdb_documents=True,
                      backup_folder=str(tmp_path_factory.mktemp("copy")), **getattr(request.module, "SETTINGS", {}))) as node:
        wait_until(lambda: "rill-projector: serves" in node.output, START_SECONDS, "projections can be made")
        with subprocess.Popen([*command, node.base, shots], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              bufsize=1, text=True, cwd=HERE,
                              env={**os.environ, "HOME": str(tmp_path_factory.mktemp("home"))}) as browser:
            def play_one(name: str) -> str | None:
                print(name, file=browser.stdin)
                if not select.select([browser.stdout], [], [], SECONDS)[0]:
                    browser.kill()
                    return f"it has not ended within {SECONDS} s"
                return json.loads(browser.stdout.readline() or '"ui.mjs has ended"')

            yield play_one
