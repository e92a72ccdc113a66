"""The PROXY protocol: a listener's setting says who sends a header, and who may not."""

import queue
import socket
import struct
import subprocess

import pytest

import tcp
from http2 import END_HEADERS, END_STREAM, HEADERS, PREFACE, SETTINGS, fields, frame
from node import free_port
from program import PROGRAM
from test_http1 import Front, read_all
from test_tcp import ASK, relayed

BALANCER, STRANGER = "127.0.0.5", "127.0.0.9"
NAMED = ",proxy=::1,proxy=127.0.0.4/30"


def version_2(command, family, content):
    return b"\r\n\r\n\0\r\nQUIT\n" + struct.pack(">BBH", command, family, len(content)) + content


V1 = b"PROXY TCP4 192.0.2.7 192.0.2.1 5 6\r\n"
V2 = version_2(0x21, 0x11, bytes([192, 0, 2, 7, 192, 0, 2, 1, 0, 5, 0, 6]))
V2_IPV6 = version_2(0x21, 0x21, socket.inet_pton(socket.AF_INET6, "2001:db8::7") * 2
                    + bytes([0, 5, 0, 6]) + b"\4\0\3abc")  # with a field that means nothing
HEADERS_AND_CLIENTS = [(V1, "192.0.2.7"), (V2, "192.0.2.7"), (V2_IPV6, "2001:db8::7"),
                       (b"PROXY UNKNOWN\r\n", BALANCER), (version_2(0x20, 0, b""), BALANCER)]
REQUESTS = {"--tcp": tcp.package(tcp.SCAVENGE),
            "--listen": PREFACE + frame(SETTINGS)
            + frame(HEADERS, END_HEADERS | END_STREAM, 1, fields(ASK))}


@pytest.fixture
def asked(worker):
    seen = queue.Queue()

    def answer(request):
        request.body()
        seen.put(request.parameters)
        request.begin_grpc()
        request.chunk(relayed(tcp.AUTHENTICATED))
        request.end_grpc()

    worker.handlers[ASK] = answer
    return seen


@pytest.fixture
def listen(make_gateway):
    """listen(option, settings) gives a function that connects from an address."""
    def start(option, settings, *more):
        port = free_port()
        make_gateway("--insecure", option, f"127.0.0.1:{port}{settings}", *more)
        return lambda source: socket.create_connection(("127.0.0.1", port), 60, (source, 0))
    return start


@pytest.mark.parametrize("option", REQUESTS)
def test_a_named_proxy_says_who_the_client_is(listen, asked, option):
    connect = listen(option, NAMED)
    for header, client in HEADERS_AND_CLIENTS:
        with connect(BALANCER) as connection:
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for byte in header:
                connection.sendall(bytes([byte]))
            connection.sendall(REQUESTS[option])
            told = asked.get(timeout=60)
        assert told["REMOTE_ADDR"] == client
        assert "RILL_INSECURE" not in told and "HTTP_X_FORWARDED_FOR" not in told


@pytest.mark.parametrize("option", REQUESTS)
def test_others_connect_to_the_same_port_without_a_header(listen, asked, option):
    with listen(option, NAMED)(STRANGER) as connection:
        connection.sendall(REQUESTS[option])
        assert asked.get(timeout=60)["REMOTE_ADDR"] == STRANGER


@pytest.mark.parametrize("option", REQUESTS)
def test_a_named_proxy_must_send_one_valid_header(listen, worker, option):
    connect = listen(option, NAMED)
    for header in [b"", V1 + V1, b"PROXY TCP4 192.0.2.7 nowhere 5 6\r\n", b"PROXY " + b"x" * 200,
                   b"PROXY TCP4 192.0.2.7 192.0.2.1 5 65536\r\n",
                   version_2(0x11, 0x11, bytes(12)), version_2(0x21, 0x21, bytes(12))]:
        with connect(BALANCER) as connection:
            connection.sendall(header + REQUESTS[option])
            read_all(connection)
    assert not worker.asked


@pytest.mark.parametrize("option, settings, why", [
    ("--tcp", NAMED, b"takes no PROXY header"), ("--tcp", ",proxy=none", b"takes no PROXY header"),
    ("--listen", NAMED, b" 421 "), ("--listen", "", b" 421 ")])
def test_a_header_from_anybody_else_is_refused(listen, worker, option, settings, why):
    connect = listen(option, settings)
    for header in V1, V2:
        with connect(STRANGER) as connection:
            connection.sendall(header + REQUESTS[option])
            assert why in read_all(connection)
    assert not worker.asked


@pytest.mark.parametrize("header", [V1, V2])
def test_a_tcp_port_without_the_setting_takes_a_header_as_a_claim(listen, asked, header):
    with listen("--tcp", "")(STRANGER) as connection:
        connection.sendall(header + REQUESTS["--tcp"])
        told = asked.get(timeout=60)
    assert (told["REMOTE_ADDR"], told["HTTP_X_FORWARDED_FOR"]) == (STRANGER, "192.0.2.7")
    assert "RILL_INSECURE" not in told


def test_the_web_server_is_told_the_client_that_the_proxy_named(listen, tmp_path):
    front = Front(tmp_path / "front.socket")
    with front.socket, listen("--listen", NAMED, "--http", front.path)(BALANCER) as connection:
        connection.sendall(V2 + b"GET / HTTP/1.1\r\n\r\n")
        with front.accept() as server:
            expected = V1 + b"GET / HTTP/1.1\r\n\r\n"
            assert server.recv(len(expected), socket.MSG_WAITALL) == expected


@pytest.mark.parametrize("setting", ["proxy", "proxy=", "proxy=10.0.0.0/33", "proxy=10.0.0.0/",
                                     "proxy=::/129", "proxy=here", "proxi=::1"])
def test_a_setting_that_is_not_understood_is_refused(setting):
    ran = subprocess.run([PROGRAM, "--tcp", f"127.0.0.1:1,{setting}", "--workers", "none"],
                         capture_output=True, text=True, timeout=60)
    assert ran.returncode == 64 and "expected proxy=" in ran.stderr
