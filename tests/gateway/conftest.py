"""A gateway for each test, and the worker behind it."""

import grpc
import pytest

from authority import Authority
from program import Gateway
from secured import SecureGateway
from worker import Worker


@pytest.fixture
def worker(tmp_path):
    running = Worker(tmp_path / "worker.socket")
    running.start()
    yield running
    running.stop()


@pytest.fixture
def make_gateway(tmp_path, worker):
    """make_gateway(option, ...) starts one; it must end well, too."""
    started = []

    def make(*options, workers=(worker,)):
        gateway = Gateway(tmp_path, workers, *options)
        gateway.start()
        started.append(gateway)
        return gateway

    yield make
    assert [gateway.stop() for gateway in started] == [0] * len(started)


@pytest.fixture(scope="session")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("authority"))


@pytest.fixture
def make_secure(worker, authority):
    """make_secure(option, ..., tls=section) starts one that has a certificate."""
    started = []

    def make(*options, tls=None):
        gateway = SecureGateway(worker, authority, tls or authority.section(), *options)
        gateway.start()
        started.append(gateway)
        return gateway

    yield make
    assert [gateway.stop() for gateway in started] == [0] * len(started)


@pytest.fixture
def gateway(make_gateway):
    return make_gateway()


@pytest.fixture
def channel(gateway):
    with grpc.insecure_channel(gateway.address) as channel:
        yield channel
