"""Workers heed what web servers make of gRPC."""

import socket
import time

import pytest

import fastcgi
from calls import STREAMS, read_request
from events import fill, new_name

LONG = 1000 * 1000  # more than a socket holds
GRPC = {"Content-Type": "application/grpc"}


@pytest.fixture(name="worker", scope="module")
def a_worker_of_its_own(node, tmp_path_factory):
    worker = fastcgi.Worker(node, tmp_path_factory.mktemp("worker") / "socket")
    worker.start()
    yield worker
    assert worker.stop() == 0


def ask(connection, stream, server):
    """Read a stream, as this web server asks a worker to."""
    message = read_request(stream, count=10000).SerializeToString()
    connection.ask("POST", STREAMS + "Read", b"\0" + len(message).to_bytes(4, "big") + message,
                   GRPC, SERVER_SOFTWARE=server)


@pytest.mark.parametrize("count", [1, 1000])  # at once, and in pieces
def test_lighttpd_reads_headers_before_it_can_read_trailers(node, worker, count):
    stream = new_name()
    fill(node, stream, count)
    with worker.connect() as connection:
        ask(connection, stream, "lighttpd/1.4.79")
        time.sleep(0.5)  # by then all is there that comes by itself
        first = connection.socket.recv(1 << 24)
        assert b"Status: 200 OK" in first and b"grpc-status" not in first
        assert b"grpc-status: 0\r\n" in b"".join(iter(lambda: connection.socket.recv(1 << 16), b""))


def test_who_sends_a_whole_request_can_send_it_to_the_end(worker):
    """lighttpd would lose a refusal that comes before."""
    with worker.connect() as connection:
        connection.send(fastcgi.begin(), fastcgi.stream(fastcgi.PARAMS, fastcgi.parameters(
            "POST", "/no.Service/Call", GRPC, CONTENT_LENGTH=LONG, SERVER_SOFTWARE="lighttpd/1.4.79")),
                        fastcgi.record(fastcgi.PARAMS))
        assert connection.socket.recv(1, socket.MSG_PEEK)  # the answer is there
        connection.send(fastcgi.stream(fastcgi.STDIN, b"x" * LONG), fastcgi.record(fastcgi.STDIN))
        assert connection.answer().headers["grpc-status"] == "12"


@pytest.mark.parametrize("server,way", [("nginx/1.22.1", "grpc_pass"),
                                        ("Apache/2.4.72", "HAProxy")])
def test_servers_that_would_spoil_an_answer_get_none(node, worker, server, way):
    stream = new_name()
    fill(node, stream, 1)
    with worker.connect() as connection:
        ask(connection, stream, server)
        headers = connection.answer().headers
    assert headers["grpc-status"] == "12" and way in headers["grpc-message"]
