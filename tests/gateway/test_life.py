"""Starting, stopping, and the limits that the options set."""

import pathlib
import re
import signal
import socket
import subprocess
import threading
import time

import grpc
import pytest

from http2 import DATA, GOAWAY, HEADERS, PING, Client, frame
from node import free_port, wait_until
from program import PROGRAM

FIRST_CALL_SECONDS = 3  # the age up to which a stop waits for a connection's first call


@pytest.mark.parametrize("options,why", [
    ([], "--workers"),
    (["--workers", "w", "--listen", "here"], "ADDRESS:PORT"),
    (["--workers", "w", "--max-calls", "0"], "number"),
    # No machine has this address: were it not refused, nobody would listen there.
    (["--workers", "w", "--listen", "192.0.2.1:1", "--insecure"], "loopback"),
    (["--insecure", "word", "--workers", "w"], "usage"),
])
def test_wrong_usage_is_refused_with_its_reason(options, why):
    """On a port of the test's own, never on the default one."""
    run = subprocess.run([PROGRAM, "--listen", f"127.0.0.1:{free_port()}", *options],
                         capture_output=True, text=True, timeout=60)
    assert run.returncode == 64 and why in run.stderr


def test_no_core_file_is_written_with_what_clients_have_sent(gateway):
    limits = pathlib.Path(f"/proc/{gateway.process.pid}/limits").read_text()
    assert re.search(r"^Max core file size +0 +0 ", limits, re.M)


def test_it_does_not_start_where_somebody_else_listens(gateway):
    run = subprocess.run([PROGRAM, "--listen", gateway.address, "--workers", "w"],
                         capture_output=True, text=True, timeout=60)
    assert run.returncode == 69 and "address already in use" in run.stderr


class Waiting:
    """A call that is answered when the test says so."""

    def __init__(self, worker, path="/grpc.Test/Wait"):
        self.path = path
        self.go_on = threading.Event()
        self.is_there = threading.Event()
        worker.handlers[path] = self

    def __call__(self, request):
        request.body()
        self.is_there.set()
        self.go_on.wait(60)
        request.begin_grpc()
        request.chunk(b"\0\0\0\0\0")
        request.end_grpc()


def test_calls_under_way_end_before_it_stops(worker, gateway):
    waiting = Waiting(worker)
    with grpc.insecure_channel(gateway.address) as channel:
        answer = channel.unary_unary(waiting.path).future(b"", timeout=60)
        assert waiting.is_there.wait(60)
        gateway.process.send_signal(signal.SIGTERM)
        wait_until(lambda: " info stop:" in gateway.output, 60, "it stops")
        waiting.go_on.set()
        assert answer.result() == b""
    assert gateway.stop() == 0


def test_a_client_that_has_just_connected_is_served_while_it_stops(make_gateway):
    gateway = make_gateway("--http", "http://elsewhere")
    with gateway.connect() as early:
        with gateway.connect() as later:  # its answer shows that both were accepted
            later.sendall(b"GET / HTTP/1.1\r\n\r\n")
            assert later.recv(5) == b"HTTP/"
        gateway.process.send_signal(signal.SIGTERM)
        wait_until(lambda: " info stop:" in gateway.output, 60, "it stops")
        early.sendall(b"GET / HTTP/1.1\r\n\r\n")
        assert early.recv(5) == b"HTTP/"
    assert gateway.stop() == 0


def test_calls_that_do_not_end_are_told_that_it_stops(worker, gateway):
    waiting = Waiting(worker)
    with grpc.insecure_channel(gateway.address) as channel:
        answer = channel.unary_unary(waiting.path).future(b"", timeout=60)
        assert waiting.is_there.wait(60)
        assert gateway.stop() == 0
        assert answer.exception().code() == grpc.StatusCode.UNAVAILABLE
        assert "stopping" in answer.exception().details()
    waiting.go_on.set()


def test_the_web_server_has_longer_to_answer_than_calls_have(worker, make_gateway, tmp_path):
    """As long as it takes to stop, too."""
    waiting = Waiting(worker)
    with socket.socket(socket.AF_UNIX) as front:
        front.bind(str(tmp_path / "front.socket"))
        front.listen()
        gateway = make_gateway("--http", tmp_path / "front.socket")
        with grpc.insecure_channel(gateway.address) as channel, gateway.connect() as client:
            client.sendall(b"GET / HTTP/1.1\r\n\r\n")
            server, _ = front.accept()
            answer = channel.unary_unary(waiting.path).future(b"", timeout=60)
            assert waiting.is_there.wait(60)
            gateway.process.send_signal(signal.SIGTERM)
            assert answer.exception().code() == grpc.StatusCode.UNAVAILABLE
            with server:
                server.sendall(b"answer")
            assert client.recv(100) == b"answer"
    waiting.go_on.set()


@pytest.mark.parametrize("has_called", [False, True])
def test_a_client_is_told_to_make_no_more_calls(gateway, has_called):
    with Client(gateway) as client:
        if has_called:
            client.call(1, "/echo")
            client.await_frame(HEADERS, 1)
        gateway.process.send_signal(signal.SIGTERM)
        client.await_frame(GOAWAY)
        assert client.is_closed()


def test_the_first_call_of_a_connection_is_served_although_the_stop_overtakes_it(gateway):
    with Client(gateway) as client:
        gateway.process.send_signal(signal.SIGTERM)
        wait_until(lambda: " stop: " in gateway.output, 60, "the gateway stops")
        client.call(1, "/echo")
        client.await_frame(HEADERS, 1)
    assert gateway.process.wait(60) == 0


def test_a_stop_does_not_wait_for_the_first_call_of_an_idle_connection(gateway):
    with Client(gateway) as client:
        time.sleep(FIRST_CALL_SECONDS + 0.1)
        gateway.process.send_signal(signal.SIGTERM)
        wait_until(lambda: " stop: " in gateway.output, 60, "the gateway stops")
        client.call(1, "/echo")
        last_accepted = client.await_frame(GOAWAY)[:4]
    assert last_accepted == bytes(4)


def test_connections_beyond_the_limit_wait_until_others_end(make_gateway):
    gateway = make_gateway("--max-connections", "2")
    with Client(gateway), Client(gateway) as second:
        waiting = [gateway.connect() for _ in range(3)]
        for client in waiting:
            client.sendall(b"GET /gateway/metrics HTTP/1.1\r\n\r\n")
        wait_until(lambda: "limit: reached: connections" in gateway.output, 60, "it is logged")
        second.close()
        for client in waiting:
            with client:
                assert client.recv(12) == b"HTTP/1.1 200"


def test_a_connection_that_says_nothing_is_closed(make_gateway):
    gateway = make_gateway("--silence-timeout", "1")
    with gateway.connect() as silent, Client(gateway) as client:
        assert silent.recv(1) == b""
        client.call(1, "/echo")
        client.await_frame(HEADERS, 1)
    assert gateway.metrics()['limited_total{limit="silence"}'] == 1


def test_a_request_that_does_not_come_whole_is_ended(make_gateway):
    gateway = make_gateway("--request-timeout", "1")
    with Client(gateway) as client:
        client.call(1, "/echo", flags=0)
        client.send(frame(DATA, 0, 1, b"half"))
        assert b"Timed out" in client.await_frame(DATA, 1)


def test_what_nobody_reads_is_bounded_in_all(make_gateway):
    gateway = make_gateway("--max-unread", "1")
    with Client(gateway) as client:
        for stream in range(1, 81, 2):
            client.call(stream, "/echo", flags=0)
            client.send(*[frame(DATA, 0, stream, bytes(10_000)) for _ in range(6)],
                        frame(PING, content=bytes(8)))
            got = {}
            while got.get(PING) is None:
                kind, _, _, content = client.read()
                got[kind] = content
            if DATA in got:
                break
        assert b"too much unread data" in got[DATA]
        assert gateway.metrics()["unread_bytes"] <= 1 << 20


def test_headers_that_are_too_large_are_refused(gateway):
    many = {f"name-{n}": "x" * 100 for n in range(130)}
    with Client(gateway) as client:
        client.call(1, "/echo", **many)
        assert b"too large" in client.await_frame(DATA, 1)
