"""The examples, and the code of docs/libraries.md and docs/workers.md, run as printed."""

import importlib.util
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable

import pytest
import rill

from node import SOURCE, Node, wait_until
from skips import machine_cannot

SECONDS = 60
INSTALL_SECONDS = 300  # as in test_installing.py: pip and npm compute all the while, beside other tests
LANGUAGES = [(".venv/bin/python3", "python", "py"), ("node", "javascript", "mjs")]
TOUR = """\
opened with 100
already open
opened with 0
3 of 5 transfers went through
Ann has 10, Bob has 90
3 receipts, the last for event 3
wallet-debited -30
wallet-credited 30
wallet-debited -5
wallet-credited 5
"""


def run(command, folder, seconds=SECONDS, **options):
    return subprocess.run(command, cwd=folder, text=True, stdout=subprocess.PIPE, timeout=seconds,
                          check=True, **options).stdout


def blocks(page, node):
    """block(text) is the first block of code that contains the text."""
    text = (SOURCE / "docs" / page).read_text().replace("127.0.0.1:2113", f"127.0.0.1:{node.port}")
    found = re.findall(r"^```\w+\n(.*?)^```$", text, re.M | re.S)
    return lambda part: next(block for block in found if part in block)


@pytest.fixture(scope="module")
def project(node: Node, program: Callable[[str], str], tmp_path_factory: pytest.TempPathFactory) -> "Shop":
    """After step 1 of workers.md, which installs both clients."""
    program("npm")
    if not importlib.util.find_spec("ensurepip"):
        machine_cannot("make a virtual environment without python3-venv")
    reader = Shop(node, tmp_path_factory.mktemp("home"))
    reader.type("mkdir", INSTALL_SECONDS)
    return reader


@pytest.mark.parametrize("runner, language, suffix", LANGUAGES)
def test_the_example_runs(node, project, runner, language, suffix):
    example = shutil.copy(SOURCE / "clients" / language / f"example.{suffix}", project.folder)
    assert run([runner, example, node.base], project.folder, env=project.environment) == TOUR


@pytest.mark.parametrize("stem, output", [("basket", "0 tea"), ("seats", "cy: full")])
@pytest.mark.parametrize("runner, language, suffix", LANGUAGES)
def test_a_program_runs_as_printed(node, project, runner, language, suffix, stem, output):
    block, name = blocks("libraries.md", node), f"{stem}.{suffix}"
    (project.folder / name).write_text(block(name))
    assert run([runner, name], project.folder, env=project.environment) == block(output)


class Shop:
    """The reader of workers.md, with a home folder."""

    def __init__(self, node, home):
        self.block, self.folder = blocks("workers.md", node), home / "shop"
        self.environment = {**os.environ, "HOME": str(home), "PYTHONPATH": "",
                            "PIP_NO_INDEX": "1", "npm_config_offline": "true",
                            "PATH": f"{pathlib.Path(sys.executable).parent}:{os.environ['PATH']}"}
        self.workers, self.purchases = {}, 0

    def type(self, part, seconds=SECONDS):
        return run(["bash", "-ec", self.block(part)], SOURCE, seconds, env=self.environment)

    def start(self, runner, name):
        (self.folder / name).write_text(self.block(f" {name}\nimport"))
        command = self.block(f"{runner} {name}").replace("&& ", "&& exec ")
        with open(self.folder / f"{name}.log", "w") as log:
            self.workers[name] = subprocess.Popen(
                ["bash", "-c", command], env=self.environment, stdout=log, stderr=log)

    def purchase(self):
        """Step 4.  Returns whether each worker has shipped something by now."""
        self.type("for n in")
        self.purchases += 6
        wait_until(lambda: sum(self.printed("shipped")) == self.purchases, SECONDS, "all is shipped")
        return all(self.printed("shipped"))

    def printed(self, text):
        """How often each worker has printed it."""
        return [(self.folder / f"{name}.log").read_text().count(text) for name in self.workers]


@pytest.fixture(scope="module")
def shop(project):
    """After step 4, with every purchase shipped."""
    try:
        assert '"result": "Success"' in project.type("-X PUT")
        for runner, _, suffix in LANGUAGES:
            project.start(runner, f"worker.{suffix}")
        wait_until(lambda: all(project.printed("is waiting")), SECONDS, "the workers run")
        wait_until(project.purchase, SECONDS, "the workers share the purchases")
        yield project
    finally:
        for worker in project.workers.values():
            worker.kill()
            worker.wait()


def test_each_purchase_is_shipped_once(shop, node):
    shipments = [event.stream for event in rill.Client(node.base).read("$ce-shipment")]
    assert sorted(shipments) == sorted(f"shipment-{n % 6 + 1}" for n in range(shop.purchases))


def test_the_page_shows_old_and_new_shipments(shop, node, program):
    if not (SOURCE / "tests/browser/node_modules/playwright-core").is_dir():
        machine_cannot("import playwright-core, which is not installed")
    page = shop.folder / "index.html"
    page.write_text(shop.block("<!doctype"))
    chromium = shutil.which("chromium-headless-shell") or program("chromium")
    rows = json.loads(run([program("node"), "page.mjs", chromium, page.as_uri(), node.base],
                          pathlib.Path(__file__).parent))
    assert len(rows) == min(shop.purchases + 1, 20)
    assert re.fullmatch(r"shipment-0: teapot no. \d, sent by <browser>", rows[0])


def test_a_bad_purchase_is_retried_parked_and_replayed(shop):
    failure = "Error: the purchase has no item"
    shop.type("purchase-7")
    wait_until(lambda: "purchase-7" in shop.type("/parked"), SECONDS, "it is parked")
    assert sum(shop.printed(failure)) == 3
    shop.type("/replayParked")
    wait_until(lambda: sum(shop.printed(failure)) > 3, SECONDS, "it is redelivered")


def test_ctrl_c_stops_the_workers_cleanly(shop):
    for worker in shop.workers.values():
        worker.send_signal(signal.SIGINT)
    assert [worker.wait(SECONDS) for worker in shop.workers.values()] == [0, 0]
    assert shop.printed("stopped") == [1, 1]
