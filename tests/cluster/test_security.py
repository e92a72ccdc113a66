"""Only members get in, and with a secret or certificates nobody else can read along."""

import contextlib
import random
import secrets
import socket
import struct
import threading

import pytest

from lab import AGENT_PORT, CALM
from members import (Appender, address, await_cluster, await_log, await_stream, form, launch,
                     listed, write_alone)
from netns import CLIENT, NETWORKS, PRIVATE, ip, run
from node import START_SECONDS, wait_until

WARNING = "secret_file"
REJECTED = "is not accepted as a node"
ALL_PROTOCOLS = 3  # ETH_P_ALL


def no_protection(_folder):
    return {}


def secret(folder):
    """The settings for a new one."""
    folder.mkdir()
    path = folder / "secret"
    path.touch(mode=0o600)
    path.write_text(secrets.token_hex(16) + "\n")
    return {"secret_file": str(path)}


def certificates(folder):
    """The settings for a new authority, and a certificate of it for all nodes."""
    folder.mkdir()
    request = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
               "ec_paramgen_curve:prime256v1", "-nodes", "-days", "2"]
    run(*request, "-subj", "/CN=authority", "-keyout", folder / "ca.key",
        "-out", folder / "ca.pem")
    names = ",".join(f"IP:{NETWORKS[PRIVATE]}.{n}" for n in range(1, 5))
    run(*request, "-subj", "/CN=node", "-CA", folder / "ca.pem", "-CAkey", folder / "ca.key",
        "-addext", "basicConstraints=CA:FALSE", "-addext", f"subjectAltName={names}",
        "-keyout", folder / "node.key", "-out", folder / "node.pem")
    return {"certificate_file": str(folder / "node.pem"), "key_file": str(folder / "node.key"),
            "ca_file": str(folder / "ca.pem")}


@contextlib.contextmanager
def recording(node):
    """The packets that pass its private interface meanwhile, as a list."""
    packets, stopping = [], threading.Event()

    def record():
        while True:
            try:
                packets.append(tap.recv(1 << 17))
            except TimeoutError:
                if stopping.is_set():
                    return

    with socket.socket(socket.AF_PACKET, socket.SOCK_RAW) as tap:
        tap.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 24)
        tap.bind((node.machine.port(PRIVATE), ALL_PROTOCOLS))
        tap.settimeout(0.01)
        thread = threading.Thread(target=record, daemon=True)
        thread.start()
        try:
            yield packets
        finally:
            stopping.set()
            thread.join()


@pytest.mark.parametrize("protection", [no_protection, secret, certificates])
def test_events_can_be_read_on_the_wire_only_after_a_warning(make_lab, tmp_path, protection):
    """Neither as they are replicated or forwarded, nor in a copy of the store."""
    holder, replica, _ = nodes = make_lab(**CALM).nodes
    copied, appended = secrets.token_hex(8), secrets.token_hex(8)
    write_alone(holder, copied)
    with recording(replica) as packets:
        section = protection(tmp_path / "keys")
        launch([holder], among=nodes, **section)
        await_log(holder, "waiting for the other nodes")
        launch(nodes[1:], among=nodes, **section)
        await_cluster(nodes)
        replica.store_event("private", {"text": appended * 20})
        await_stream([replica], copied)
    is_open = protection is no_protection
    for text in (copied, appended):
        assert any(text.encode() in packet for packet in packets) == is_open
    assert [WARNING in node.output for node in nodes] == [is_open] * len(nodes)


@pytest.mark.parametrize("protection", [secret, certificates])
def test_listed_nodes_with_other_keys_or_none_stay_out(make_lab, tmp_path, protection):
    *three, wrong, missing = nodes = make_lab(count=5).nodes
    right, other = protection(tmp_path / "right"), protection(tmp_path / "other")
    if "ca_file" in other:
        other["ca_file"] = right["ca_file"]  # it trusts the members, but they must not trust it
    launch([wrong], among=nodes, **other)
    launch([missing], among=nodes)
    launch(three, among=nodes, **right)
    master = await_cluster(three)
    await_log(wrong, REJECTED)
    with Appender(three):
        pass
    for stranger in (wrong, missing):
        assert "role" not in listed(master)[address(stranger)]
        assert "role" not in listed(stranger)[address(master)]

    for stranger in (wrong, missing):
        stranger.crash()
    launch([wrong, missing], among=nodes, **right)
    await_cluster(nodes)


def garbage():
    chance = random.Random(1)
    yield b"GET / HTTP/1.1\r\nHost: rill\r\n\r\n"
    yield b"\x16\x03\x01\x02\x00" + chance.randbytes(512)  # begins like TLS
    for size in (1, 8, 100, 100_000):
        yield from (bytes(size), b"\xff" * size, chance.randbytes(size))
    for order in "<>":
        for length in (0, 1, 64, 2**31 - 1):
            yield struct.pack(order + "I", length) + chance.randbytes(64)


def send_and_await_end(to, data):
    with socket.create_connection(to, START_SECONDS) as connection:
        with contextlib.suppress(ConnectionError):
            connection.sendall(data)
            with contextlib.suppress(OSError):  # the node may have hung up already
                connection.shutdown(socket.SHUT_WR)
            while connection.recv(65536):
                continue


@pytest.mark.parametrize("protection", [no_protection, secret])
def test_garbage_and_idle_connections_at_the_port_do_no_harm(make_lab, tmp_path, protection):
    nodes = make_lab(**CALM).nodes
    master = form(nodes, **protection(tmp_path / "keys"))
    ip([f"address add {NETWORKS[PRIVATE]}.{CLIENT}/24 dev {PRIVATE}"])
    custodians = [node.pids_of("custodian") for node in nodes]
    ports = [(node.machine.address(PRIVATE), AGENT_PORT) for node in nodes]
    with Appender(nodes) as appender, contextlib.ExitStack() as idle:
        for port in ports:
            for data in garbage():
                send_and_await_end(port, data)
            for _ in range(100):
                idle.enter_context(socket.create_connection(port, START_SECONDS))
        appender.await_more()
        assert [node.pids_of("custodian") for node in nodes] == custodians

        replica = next(node for node in nodes if node is not master)
        replica.crash()
        replica.launch()
        await_cluster(nodes)
    appender.check(nodes)


@pytest.mark.parametrize("content", [None, "short\n"], ids=["missing", "short"])
def test_a_node_does_not_start_with_a_secret_that_is_of_no_use(make_lab, tmp_path, content):
    node, = make_lab(count=1).nodes
    path = tmp_path / "secret"
    if content is not None:
        path.write_text(content)
    launch([node], secret_file=str(path))
    wait_until(lambda: str(path) in node.output, START_SECONDS, "the log names the file")
    assert node.role is None
