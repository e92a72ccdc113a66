"""The programs tell systemd when they are ready, and it keeps the gateway's ports open.

tests/package/clean_root.sh checks the same under a real systemd.
"""

import contextlib
import fcntl
import http.client
import json
import shutil
import signal
import socket

import pytest

from node import BUILD, SOURCE, STOP_SECONDS, free_port
from notify_socket import NotifySocket

AGENT = BUILD / "cluster-agent/rill-agent"


@pytest.fixture
def systemd():
    with contextlib.closing(NotifySocket()) as mock:
        yield mock


@pytest.fixture
def config(tmp_path):
    (tmp_path / "data").mkdir()
    path = tmp_path / "rill.json"
    path.write_text(json.dumps({"data": "data", "url": f"http://127.0.0.1:{free_port()}"}))
    return path


@pytest.fixture
def start_gateway(systemd, tmp_path):
    return lambda port, tcp="off": systemd.start(
        BUILD / "gateway/rill-gateway", "--listen", f"127.0.0.1:{port}", "--tcp", tcp,
        "--workers", tmp_path / "worker.socket")


def send_request(port):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=60)
    connection.request("GET", "/gateway/metrics")
    return contextlib.closing(connection)


def stored_ports(systemd):
    return {each.getsockname()[1] for each in systemd.store.values()}


def test_the_agent_is_ready_when_the_store_is_open(systemd, config):
    systemd.start(AGENT, "--config", config)
    while systemd.await_ready()["STATUS"] != "The store is open":
        continue
    assert (config.parent / "data/streams.db").exists()


def test_a_recovery_that_goes_on_does_not_hold_up_the_start(systemd, config):
    with open(config.parent / "data/env.lock", "w+") as lock:
        fcntl.lockf(lock, fcntl.LOCK_SH)
        systemd.start(AGENT, "--config", config)
        assert systemd.await_ready()["STATUS"] == "Recovering the store"
    assert systemd.receive()["STATUS"] == "The store is open"


def test_an_agent_with_invalid_settings_is_never_ready(systemd, config):
    config.write_text("{")
    assert systemd.start(AGENT, "--config", config).wait(STOP_SECONDS) == 78
    assert systemd.pending() == []


def test_a_worker_is_ready_without_an_agent(systemd, config):
    path = config.parent / "w"
    systemd.start(BUILD / "fcgi/rill.fcgi", "--config", config, "--listen", path)
    systemd.await_ready()
    assert path.is_socket()


def test_the_projector_is_ready_without_a_node(systemd, config):
    projector = systemd.start(shutil.which("nodejs") or "node",
                              SOURCE / "projector/rill-projector.mjs", "--config", config)
    systemd.await_ready()
    assert projector.poll() is None


def test_the_gateway_stores_all_its_ports_before_it_is_ready(systemd, start_gateway):
    port, tcp_port = free_port(), free_port()
    start_gateway(port, f"127.0.0.1:{tcp_port}")
    systemd.await_ready()
    assert stored_ports(systemd) == {port, tcp_port}


def test_a_gateway_whose_port_is_taken_is_never_ready(systemd, start_gateway):
    port = free_port()
    with socket.create_server(("127.0.0.1", port)):
        assert start_gateway(port).wait(STOP_SECONDS) == 69
    assert systemd.pending() == []


@pytest.mark.parametrize("how", [signal.SIGTERM, signal.SIGKILL])
def test_a_request_between_two_gateways_is_answered(systemd, start_gateway, how):
    port = free_port()
    first = start_gateway(port)
    systemd.await_ready()
    first.send_signal(how)
    first.wait(STOP_SECONDS)
    with send_request(port) as connection:
        start_gateway(port)
        assert connection.getresponse().status == 200


def test_a_port_that_the_options_no_longer_name_is_closed(systemd, start_gateway):
    old, new = free_port(), free_port()
    first = start_gateway(old)
    systemd.await_ready()
    first.terminate()
    first.wait(STOP_SECONDS)
    start_gateway(new)
    systemd.await_ready()
    assert stored_ports(systemd) == {new}
    with pytest.raises(ConnectionRefusedError):
        send_request(old)


def test_the_gateway_serves_the_socket_of_a_socket_unit(systemd, start_gateway):
    port = free_port()
    systemd.store["unusable"] = socket.socket(type=socket.SOCK_DGRAM)
    systemd.store["rill-gateway.socket"] = socket.create_server(("127.0.0.1", port))
    start_gateway(port)
    with send_request(port) as connection:
        assert connection.getresponse().status == 200
