"""What every suite shares: how pytest runs a file of tests, and the fixtures of nodes.

With RILL_TAP=1, which tests/pytest.sh sets, the outcome is printed as TAP in place of
pytest's own report.
"""

import os
import resource
import shutil
import signal
import tempfile
from collections.abc import Generator

import pytest

import lists
from events import new_name, started
from node import Node, wait_until
from patient import PatientNode
from tap import TapReport

MAX_FILES = 65536

# At the default cost, hashing passwords takes a tenth of the suites' time.
Node.usual_settings = {"password_cost": 1}
# Scripts that the tests start leave nothing in the source.
os.environ["PYTHONDONTWRITEBYTECODE"] = "1"
# Some tests open more connections than the 1,024 files that a login usually allows.
resource.setrlimit(resource.RLIMIT_NOFILE, (min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], MAX_FILES),) * 2)


def end_session(_signal, _frame):
    pytest.exit("ended by SIGTERM", returncode=1)


@pytest.hookimpl(hookwrapper=True)
def pytest_cmdline_main(config: pytest.Config) -> Generator:
    """pytest keeps the folders of its last three runs, but each file is a run.  So keep
    those of the files that failed."""
    if config.option.basetemp:
        yield
        return
    config.option.basetemp = tempfile.mkdtemp(prefix="rill-test.")
    if (yield).get_result() == pytest.ExitCode.OK:
        shutil.rmtree(config.option.basetemp, ignore_errors=True)


@pytest.hookimpl(trylast=True)
def pytest_configure(config):
    signal.signal(signal.SIGTERM, end_session)
    if os.environ.get("RILL_TAP") == "1":
        config.pluginmanager.unregister(name="terminalreporter")
        config.pluginmanager.register(TapReport(), "tap")


def listed(name: str, items: list[pytest.Item]) -> list[pytest.Item]:
    """By a line for tests.  Whole files are make's to leave out."""
    files = {item.nodeid.partition("::")[0] + "::" for item in items}
    lines = [line for line in lists.read(name) if line.startswith(tuple(files))]
    return [item for item in items for line in lines if lists.names(line, item.nodeid)]


@pytest.hookimpl(tryfirst=True)  # before -m chooses
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    nightly = listed("nightly.txt", items)
    for item in nightly + listed("slow.txt", items):
        item.add_marker("slow")
    if os.environ.get("RILL_NIGHTLY") == "no":
        items[:] = [item for item in items if item not in nightly]


@pytest.fixture
def node_factory(tmp_path):
    """make(**settings) starts a node of its own; all end with the test."""
    nodes = []

    def make(**options):
        node = Node(tmp_path / f"node{len(nodes)}", **options)
        nodes.append(node)
        node.start()
        return node

    yield make
    for node in nodes:
        node.stop()


@pytest.fixture(scope="session")
def node(tmp_path_factory):
    """One node that the tests of a file share; they use streams of their own.  Its
    limits are below the defaults, so that tests exceed them quickly."""
    with started(Node(tmp_path_factory.mktemp("node"), tcp=True, password_cost=1,
                      max_event_bytes=4 << 20, max_body_bytes=16 << 20)) as shared:
        yield shared


@pytest.fixture
def name():
    return new_name()


@pytest.fixture(scope="module")
def projecting(tmp_path_factory):
    if not (shutil.which("nodejs") or shutil.which("node")):
        pytest.skip("nodejs is not installed")
    with started(PatientNode(tmp_path_factory.mktemp("projecting") / "node",
                             projector=True)) as node:
        wait_until(lambda: "rill-projector: serves" in node.output, 60,
                   "rill-projector is there")
        yield node
