"""What a worker believes of whoever connects to its socket."""

import contextlib
import json
import os
import pathlib
import pwd
import socket
import struct
import subprocess
import uuid
from collections.abc import Iterator

import pytest

import fastcgi
from authority import Authority
from calls import STREAMS, read_request
from fastcgi import END_REQUEST, MUX_HELLO, PARAMS, STDIN, read_record, record
from node import BUILD, STOP_SECONDS
from secure_node import SecureNode
from skips import machine_cannot

PROXY = "192.0.2.7"
# Each makes its sender an administrator, if it is believed.
CLAIMS = {
    "address": {"REMOTE_ADDR": PROXY, "HTTP_ES_TRUSTEDAUTH": "anna; $admins"},
    "certificate": {"SSL_CIPHER": "verified-by-rill-gateway", "SSL_CLIENT_S_DN_CN": "admin"},
    "insecure": {"RILL_INSECURE": "1"}}
NOBODY = pwd.getpwnam("nobody").pw_uid

Address = str | tuple[str, int]


@pytest.fixture(name="node", scope="module")
def secure_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SecureNode]:
    folder = tmp_path_factory.mktemp("trust")
    node = SecureNode(folder / "node", Authority(folder), sign_in="required",
                      trusted_auth=[PROXY])
    node.start()
    yield node
    node.stop()


def new_socket(address: Address) -> socket.socket:
    return socket.socket(socket.AF_UNIX if isinstance(address, str) else socket.AF_INET)


@contextlib.contextmanager
def own_worker(node: SecureNode, folder: pathlib.Path, settings: dict,
               address: Address = "") -> Iterator[Address]:
    """On the node's store, but started as systemd does it."""
    config = folder / "rill.json"
    config.write_text(json.dumps(json.loads((node.data / "run/rill.json").read_text()) | settings))
    address = address or f"\0rill-tests-{uuid.uuid4()}"
    with new_socket(address) as listener, open(folder / "log", "w") as log:
        listener.bind(address)
        listener.listen()
        worker = subprocess.Popen([BUILD / "fcgi/rill.fcgi", "--config", config],
                                  stdin=listener, stderr=log)
        try:
            yield address if isinstance(address, str) else listener.getsockname()
        finally:
            worker.terminate()
            worker.wait(STOP_SECONDS)


def connect(address: Address, user: int, label: str = "") -> socket.socket:
    own, link = os.geteuid(), new_socket(address)
    if own not in (0, user):
        machine_cannot("only root can connect as another user")
    link.settimeout(60)
    if label:
        link.bind(f"\0{label}/{uuid.uuid4()}")
    os.seteuid(user)
    try:
        link.connect(address)
    finally:
        os.seteuid(own)
    return link


def reads_an_account(link: socket.socket, claim: dict[str, str]) -> bool:
    message = read_request("$user-admin", count=1).SerializeToString()
    said = fastcgi.parameters("POST", STREAMS + "Read", {"Content-Type": "application/grpc"},
                              SERVER_SOFTWARE="rill-gateway", **claim)
    link.sendall(fastcgi.begin(keep=True) + record(PARAMS, said) + record(PARAMS) +
                 record(STDIN, struct.pack(">BI", 0, len(message)) + message) + record(STDIN))
    answer = b""
    while (got := read_record(link))[0] != END_REQUEST:
        answer += got[2]
    assert b"grpc-status: 0" in answer or b"access-denied" in answer, answer
    return b"grpc-status: 0" in answer


def believed(address: Address, user: int = os.geteuid(), label: str = "") -> set[str]:
    """The claims that work, on a plain connection and on a multiplexed one alike."""
    with connect(address, user, label) as plain, connect(address, user, label) as mux:
        mux.sendall(record(MUX_HELLO, request=0))
        assert read_record(mux)[0] == MUX_HELLO
        first, second = ({name for name, claim in CLAIMS.items() if reads_an_account(link, claim)}
                         for link in (plain, mux))
    assert first == second
    return first


@pytest.mark.parametrize("settings, claims", [
    ({}, set()),
    ({"trusted_gateways": ["daemon", "no-such-user", "127.0.0.1"]}, set()),
    ({"trusted_web_servers": ["nobody"]}, {"address"}),
    ({"trusted_gateways": [str(NOBODY)]}, set(CLAIMS))])
def test_another_user_is_believed_as_far_as_the_settings_say(
        node: SecureNode, tmp_path: pathlib.Path, settings: dict, claims: set[str]) -> None:
    with own_worker(node, tmp_path, settings) as address:
        assert believed(address, NOBODY) == claims


@pytest.mark.parametrize("settings, claims", [
    ({"trusted_gateways": ["root", PROXY]}, set()),
    ({"trusted_web_servers": ["127.0.0.1"]}, {"address"})])
def test_on_a_tcp_port_senders_are_named_by_address(
        node: SecureNode, tmp_path: pathlib.Path, settings: dict, claims: set[str]) -> None:
    with own_worker(node, tmp_path, settings, ("127.0.0.1", 0)) as address:
        assert believed(address) == claims


def test_a_program_of_the_workers_user_counts_as_a_web_server(
        node: SecureNode, tmp_path: pathlib.Path) -> None:
    with own_worker(node, tmp_path, {}) as address:
        assert believed(address) == {"address"}
    assert (tmp_path / "log").read_text().count("is not in trusted_gateways") == 1


def test_a_process_name_makes_no_gateway(node: SecureNode, tmp_path: pathlib.Path) -> None:
    name = pathlib.Path("/proc/self/comm")
    before = name.read_text().strip()
    name.write_text("rill-gateway")
    try:
        with own_worker(node, tmp_path, {}) as address:
            assert believed(address) == {"address"}
    finally:
        name.write_text(before)


@pytest.mark.parametrize("user, claims", [(os.geteuid(), set(CLAIMS)), (NOBODY, set())])
def test_the_gateways_label_counts_only_for_the_workers_user(
        node: SecureNode, tmp_path: pathlib.Path, user: int, claims: set[str]) -> None:
    with own_worker(node, tmp_path, {}) as address:
        assert believed(address, user, label="rill-gateway") == claims


def test_a_node_of_the_launcher_believes_only_its_own_programs(node: SecureNode) -> None:
    arguments = pathlib.Path(f"/proc/{node.pid_of('rill-gateway')}/cmdline").read_text()
    assert believed(arguments.rstrip("\0").rpartition("\0")[2]) == set()
