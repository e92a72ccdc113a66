"""The suites of this folder run in a network namespace of their own."""

import signal

import pytest

from lab import CALM, Lab
from netns import Client
from node import use_tiny_segments

use_tiny_segments()


@pytest.fixture(scope="session")
def client_namespace():
    """Where the bridges are, and from now on this process."""
    client = Client()
    client.enter()
    yield client
    client.leave()


@pytest.fixture
def make_lab(client_namespace, tmp_path):
    """make(count=3, ...) gives a lab; the test starts it."""
    made = []

    def make(**options):
        made.append(Lab(tmp_path / f"lab{len(made)}", **options))
        return made[-1]

    yield make
    for lab in made:
        lab.tell()
        lab.close()


@pytest.fixture
def lab(make_lab):
    """Three nodes, up and with a master."""
    three = make_lab(**CALM)
    three.start()
    return three


@pytest.fixture(scope="module")
def cluster(client_namespace, tmp_path_factory):
    """Like lab, but all tests of a file share it, and can have no other."""
    three = Lab(tmp_path_factory.mktemp("lab"), **CALM)
    try:
        three.start()
        yield three
    finally:
        three.tell()
        three.close()


@pytest.fixture
def healed(cluster):
    """The same, for a test that cuts networks or stops nodes."""
    yield cluster
    cluster.tell()
    cluster.networks.heal()
    for node in cluster.nodes:
        node.machine.signal_all(signal.SIGCONT)
        node.launch()
    cluster.await_whole()
