"""The web UI in a real browser; ui.mjs says what is done there.

Needs Chromium (its headless shell will do), Node.js and the packages playwright-core and axe-core, which
./autogen.sh --install-deps=dev brings.  Where one is absent the tests are
skipped, with the reason.  Screenshots are kept in browser-shots/ of the build
folder.
"""

import json
import os
import re
import subprocess

import pytest

from installed import HERE, chromium, nodejs
from node import BUILD, START_SECONDS, Node, wait_until

SCRIPT = HERE / "ui.mjs"
SECONDS = 1200  # for all scenarios together

# A scenario is a method whose name is a text.
SCENARIOS = [name for file in sorted(HERE.glob("*.mjs"))
             for name in re.findall(r'^  async "([^"]+)"\(v\)',
                                    file.read_text(), re.M)]


@pytest.fixture(scope="session")
def outcomes(tmp_path_factory):
    """The fault of each scenario by its name, None where there was none."""
    command = [nodejs("playwright-core", "axe-core"), SCRIPT, chromium()]
    shots = BUILD / "browser-shots"
    shots.mkdir(exist_ok=True)
    ui_node = Node(tmp_path_factory.mktemp("ui"), projector=True, backup_log_mb=64,
                   backup_folder=str(tmp_path_factory.mktemp("copy")))
    ui_node.start()
    try:
        wait_until(lambda: "default password" in ui_node.output, START_SECONDS,
                   "the account admin is there")
        wait_until(lambda: "rill-projector: serves" in ui_node.output,
                   START_SECONDS, "projections can be made")
        run = subprocess.run(
            [*command, ui_node.base, shots], text=True,
            capture_output=True, timeout=SECONDS, cwd=HERE,
            env={**os.environ, "HOME": str(tmp_path_factory.mktemp("home"))})
        assert run.returncode == 0, run.stderr
        lines = map(json.loads, run.stdout.splitlines())
        return {line["name"]: line["fault"] for line in lines}
    finally:
        ui_node.stop()


def test_there_are_scenarios():
    assert len(SCENARIOS) > 15


@pytest.mark.parametrize("name", SCENARIOS)
def test_in_a_browser(outcomes, name):
    assert outcomes[name] is None, outcomes[name]
