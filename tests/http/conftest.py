"""The suites of this folder share a node that knows its administrator."""

import shutil

import pytest

import tcp
from events import await_accounts, new_name, started
from node import wait_until
from patient import PatientNode


@pytest.fixture(scope="session")
def node(node):
    await_accounts(node)
    return node


@pytest.fixture
def connection(node):
    """Of the TCP protocol; nobody is signed in."""
    with tcp.Connection(node.tcp_port) as made:
        yield made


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
