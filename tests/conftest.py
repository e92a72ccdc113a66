"""What every suite shares: TAP for automake, and the fixtures of nodes.

With RILL_TAP=1 (tests/pytest.sh sets it) the outcome is printed as TAP in
place of pytest's own report.  A skipped test counts as failed, since everything
the tests need is installed by ./autogen.sh --install-deps; but for those that
say what the machine cannot do, see support/skips.py.
"""

import os
import shutil
import signal
import sys

import pytest

import skips
from events import new_name, started
from node import SOURCE, Node, wait_until
from patient import PatientNode

TAP = os.environ.get("RILL_TAP") == "1"
SLOW_SECONDS = 5  # who takes longer is told of, since make check is to be quick
SLOW_TESTS = set((SOURCE / "tests/slow.txt").read_text().splitlines())
NO_RETRY = "no second try"  # .ci/twice looks for this comment

# At the default cost, hashing passwords takes a tenth of the suites' time.
Node.usual_settings = {"password_cost": 1}


class TapReport:
    """Prints one TAP line a test, and the plan at the end."""

    def __init__(self):
        self.count = 0
        self.failed = None  # the last test that did

    def line(self, ok, name, detail=""):
        self.count += 1
        print(f"{'ok' if ok else 'not ok'} {self.count} - {name}")
        self.comment(detail)

    def comment(self, text):
        for line in text.splitlines():
            print("# " + line)
        sys.stdout.flush()

    def pytest_collectreport(self, report):
        if not report.passed:
            self.line(False, report.nodeid + " loads", str(report.longrepr))

    def pytest_runtest_logreport(self, report):
        name = report.nodeid.replace("#", "%23")
        if report.duration > SLOW_SECONDS:
            print(f"# {report.duration:.0f} s: {report.when} of {name}")
        cannot = skips.reason(report)
        if report.passed and report.when == "call":
            self.line(True, name)
        elif cannot:
            self.line(True, f"{name} # SKIP {cannot}")
        elif not report.passed:
            if report.when != "call":
                name += f" ({report.when})"
            detail = report.longreprtext
            for title, text in report.sections:
                detail += f"\n--- {title}\n{text}"
            self.line(False, name, detail)
            if NO_RETRY in dict(report.user_properties):
                self.comment(NO_RETRY)
            self.failed = report.nodeid
        elif report.when == "teardown" and report.nodeid == self.failed:
            self.comment(report.capstdout)

    def pytest_internalerror(self, excrepr):
        self.line(False, "pytest itself", str(excrepr))

    def pytest_sessionfinish(self):
        if self.count:
            print(f"1..{self.count}", flush=True)
        else:
            print("Bail out! this suite holds no tests", flush=True)


def end_session(_signal, _frame):
    pytest.exit("ended by SIGTERM", returncode=1)


@pytest.hookimpl(trylast=True)
def pytest_configure(config):
    if hasattr(config, "workerinput"):
        return  # one of xdist's processes, which tell the first one
    signal.signal(signal.SIGTERM, end_session)
    if TAP:
        config.pluginmanager.unregister(name="terminalreporter")
        config.pluginmanager.register(TapReport(), "tap")


def pytest_itemcollected(item: pytest.Item) -> None:
    if SLOW_TESTS & {item.nodeid.partition("::")[0], item.nodeid.partition("[")[0]}:
        item.add_marker("slow")
    if item.get_closest_marker("cluster") or item.get_closest_marker("fault_run"):
        item.user_properties.append((NO_RETRY, True))


def pytest_collectstart(collector):
    """Files of two suites may have one name, and pytest imports a file by its name."""
    imported = sys.modules.get(collector.path.stem)
    if isinstance(collector, pytest.Module) and imported and (
            imported.__file__ != str(collector.path)):
        del sys.modules[collector.path.stem]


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
    """One node that the tests of a suite share; they use streams of their own.  Its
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
