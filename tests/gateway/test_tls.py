"""Connections with TLS: protocols, their ends, refusals, and the limits on handshakes."""

import contextlib
import random
import socket
import ssl
import struct
import threading

import grpc
import pytest

import http2
import tcp
from node import free_port, wait_until
from secured import secure
from test_http1 import Front, read_all

VERSIONS = [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3]
FAILED = 'tls_handshakes_ended_total{outcome="failed"}'
GET = b"GET / HTTP/1.1\r\n\r\n"


@pytest.fixture
def front(tmp_path):
    with (front := Front(tmp_path / "front.socket")).socket:
        front.socket.settimeout(60)
        yield front


@pytest.fixture
def gateway(make_secure, front):
    return make_secure("--http", front.path)


def read_proxy_header(server):
    """What follows the fixed part."""
    head = server.recv(16, socket.MSG_WAITALL)
    assert head[:14] == b"\r\n\r\n\0\r\nQUIT\n\x21\x11"
    return server.recv(struct.unpack(">H", head[14:])[0], socket.MSG_WAITALL)


class Manual:
    """A client that decides how its records are sent.  Its Finished is not sent yet."""

    def __init__(self, connection, context, before=b""):
        self.socket, self.incoming, self.outgoing = connection, ssl.MemoryBIO(), ssl.MemoryBIO()
        self.tls = context.wrap_bio(self.incoming, self.outgoing, server_hostname="localhost")
        self.outgoing.write(before)
        self.complete(self.tls.do_handshake)

    def complete(self, step):
        while True:
            try:
                return step()
            except ssl.SSLWantReadError:
                self.socket.sendall(self.outgoing.read())
                assert self.incoming.write(self.socket.recv(65536)), "no close_notify"

    def records(self, text, closes=False):
        self.tls.write(text)
        if closes:
            with contextlib.suppress(ssl.SSLWantReadError):
                self.tls.unwrap()
        return self.outgoing.read()

    def read(self):
        try:
            return self.complete(self.tls.read)
        except ssl.SSLZeroReturnError:
            return b""


def test_grpc_messages_of_any_size_come_back(gateway, authority):
    trust = grpc.ssl_channel_credentials(authority.root.read_bytes())
    messages = [random.randbytes(size) for size in (1, 16383, 16384, 65536, 3_000_000)]
    with grpc.secure_channel(f"127.0.0.1:{gateway.tls_port}", trust) as channel:
        echo = channel.stream_stream("/grpc.Test/Echo")
        assert list(echo(iter(messages), timeout=60)) == messages


@pytest.mark.parametrize("offered, chosen", [
    (["http/1.1", "h2"], "h2"), (["grpc-exp", "h2"], "h2"), (["http/1.1"], "http/1.1")])
def test_alpn_prefers_http2(gateway, offered, chosen):
    with gateway.connect(alpn=offered) as client:
        assert client.selected_alpn_protocol() == chosen


def test_a_client_of_another_protocol_is_refused(gateway):
    with pytest.raises(ssl.SSLError, match="no application protocol"):
        gateway.connect(alpn=["imap"])


@pytest.mark.filterwarnings("ignore::DeprecationWarning")
def test_tls_1_1_is_refused(gateway, authority):
    context = authority.context(version=ssl.TLSVersion.TLSv1_1)
    context.set_ciphers("ALL:@SECLEVEL=0")
    with pytest.raises(ssl.SSLError, match="alert protocol version"):
        secure(gateway.connect_plain(), context)


def test_http2_needs_no_alpn(gateway):
    with http2.Client(gateway) as client:
        client.send(http2.frame(http2.PING, content=b"12345678"))
        assert client.await_frame(http2.PING) == b"12345678"


@pytest.mark.parametrize("version", VERSIONS)
def test_http1_is_handed_on_as_secure_and_ends_with_close_notify(gateway, front, version):
    with gateway.connect(version=version) as client:
        client.sendall(GET)
        with front.accept() as server:
            assert read_proxy_header(server)[12:16] == b"\x20\0\5\1"
            assert server.recv(len(GET), socket.MSG_WAITALL) == GET
            server.sendall(b"answer")
        assert read_all(client) == b"answer"


@pytest.mark.parametrize("version", VERSIONS)
@pytest.mark.parametrize("port, alpn", [("tcp_port", []), ("tls_port", ["eventstore-tcp"])])
def test_the_tcp_protocol_is_served(gateway, port, alpn, version):
    context = gateway.authority.context(alpn=alpn, version=version)
    much = random.randbytes(8_000_000)
    with tcp.Connection(getattr(gateway, port), tls=context) as connection:
        assert connection.ask(tcp.PING, much).message == much


def test_records_may_come_byte_by_byte(gateway, authority):
    with gateway.connect_plain(gateway.tcp_port) as plain:
        plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        client = Manual(plain, authority.context())
        for byte in client.records(tcp.package(tcp.PING, b"hello")):
            plain.sendall(bytes([byte]))
        assert client.read() == tcp.package(tcp.PONG, b"hello")


def test_a_request_between_finished_and_close_notify_is_answered(gateway, authority):
    with gateway.connect_plain(gateway.tcp_port) as plain:
        client = Manual(plain, authority.context())
        plain.sendall(client.records(tcp.package(tcp.PING), closes=True))
        assert [client.read(), client.read()] == [tcp.package(tcp.PONG), b""]


@pytest.mark.parametrize("notifies", [True, False])
def test_a_half_closed_connection_gets_its_answer(gateway, front, authority, notifies):
    with gateway.connect_plain() as plain:
        client = Manual(plain, authority.context())
        plain.sendall(client.records(GET, closes=notifies))
        if not notifies:
            plain.shutdown(socket.SHUT_WR)
        with front.accept() as server:
            server.sendall(b"first, ")
            assert read_all(server).endswith(GET)
            server.sendall(b"last")
        client.incoming.write(read_all(plain))
        assert b"".join(iter(client.read, b"")) == b"first, last"


def test_a_damaged_record_ends_only_its_own_connection(gateway, authority):
    with (tcp.Connection(gateway.tcp_port, tls=authority.context()) as other,
          gateway.connect_plain(gateway.tcp_port) as plain):
        client = Manual(plain, authority.context())
        plain.sendall(client.records(tcp.package(tcp.PING)))
        client.read()
        plain.sendall(client.records(tcp.package(tcp.PING))[:-8] + bytes(8))
        with pytest.raises(ssl.SSLError, match="bad record mac"):
            client.read()
        assert other.ask(tcp.PING, bytes(100_000)).command == tcp.PONG


@pytest.mark.parametrize("sender", ["client", "server"])
def test_a_sender_is_held_up_until_the_other_side_reads(gateway, front, sender):
    piece, sent = random.randbytes(16384), 0
    with gateway.connect() as client:
        client.sendall(b"X")
        with front.accept() as server:
            read_proxy_header(server)
            server.recv(1)
            source, sink = (client, server) if sender == "client" else (server, client)
            source.settimeout(0.3)
            with pytest.raises(TimeoutError):
                while sent < 4096:
                    source.sendall(piece)
                    sent += 1
            with sink.makefile("rb") as file:
                assert file.read(sent * len(piece)) == sent * piece


def test_a_proxy_header_precedes_the_handshake(make_secure, front, authority):
    port = free_port()
    gateway = make_secure("--http", front.path, "--listen", f"127.0.0.1:{port},proxy=127.0.0.1")
    with gateway.connect_plain(port) as plain:
        client = Manual(plain, authority.context(), b"PROXY TCP4 192.0.2.7 192.0.2.1 7 443\r\n")
        plain.sendall(client.records(GET))
        with front.accept() as server:
            assert read_proxy_header(server)[:4] == socket.inet_aton("192.0.2.7")
    with pytest.raises(OSError):
        secure(gateway.connect_plain(port), authority.context())
    assert "no valid PROXY header" in gateway.output


@pytest.mark.parametrize("port, said, advice", [
    ("tls_port", GET, b"use https://"),
    ("tls_port", http2.PREFACE, b"connect with tls=true"),
    ("tcp_port", tcp.package(tcp.PING), b"connect with UseSslConnection=true")],
    ids=["http1", "http2", "tcp"])
def test_a_client_without_tls_is_told_what_to_do(gateway, port, said, advice):
    with gateway.connect_plain(getattr(gateway, port)) as client:
        client.sendall(said)
        assert b"This port requires TLS: " + advice in read_all(client)
    assert "this port requires TLS" in gateway.output


def test_failed_handshakes_are_all_counted_but_not_all_logged(gateway):
    for _ in range(50):
        with gateway.connect_plain() as client:
            client.sendall(b"\x16\x03\x01\0\x08nonsense")
            read_all(client)
    assert gateway.metrics()[FAILED] == 50
    assert 0 < gateway.output.count("handshake failed") < 50


def test_a_probe_of_the_port_is_no_failure(gateway):
    with gateway.connect_plain():
        gateway.await_metric("tls_handshakes", 1)
    gateway.await_metric("tls_handshakes", 0)
    assert gateway.metrics()[FAILED] == 0


def test_a_slow_handshake_is_ended(make_secure):
    gateway = make_secure("--handshake-timeout", "1")
    with gateway.connect_plain() as client:
        client.sendall(b"\x16\x03\x01\x02\0")
        assert read_all(client) == b""
    assert gateway.metrics()['limited_total{limit="handshake_time"}'] == 1


def test_idle_handshakes_make_way_for_others(make_secure):
    gateway = make_secure("--max-handshakes", "2", "--handshake-timeout", "3600")
    with gateway.connect_plain() as first, gateway.connect_plain():
        assert gateway.common_name() == "node"
        assert read_all(first) == b""
    assert gateway.metrics()['limited_total{limit="handshakes"}'] == 1


def test_clients_beyond_the_limit_wait_their_turn(make_secure):
    gateway, names = make_secure("--max-handshakes", "2"), []
    for _ in range(20):
        threading.Thread(target=lambda: names.append(gateway.common_name())).start()
    wait_until(lambda: len(names) == 20, 60, "all have connected")


def test_a_handshake_does_not_delay_the_stop(make_secure):
    gateway = make_secure("--handshake-timeout", "3600")
    with gateway.connect_plain():
        gateway.await_metric("tls_handshakes", 1)
        assert gateway.stop() == 0
