"""Answers that clients have not read take only their own room, and end between messages."""

import concurrent.futures
import contextlib
import struct

import grpc
import pytest

import tcp
from fastcgi import END_REQUEST, record
from http2 import CANCEL, DATA, END_STREAM, HEADERS, Client
from http2 import frame as http2_frame
from node import wait_until
from test_tcp import ASK, FOLLOW, MORE, relayed
from worker import frame

PATH = "/grpc.Test/Call"
INTERNAL_ERROR, ENHANCE_YOUR_CALM = 2, 11
OVERLOADED = record(END_REQUEST, struct.pack(">IB3x", 0, 2))
LARGE = 12_000_000  # more than the sockets hold


def die(request):
    request.die()


def give_up(request):
    request.connection.sendall(OVERLOADED)
    request.closes()


def wait(request):
    request.closes()


@pytest.mark.parametrize("end, code, why", [
    (die, grpc.StatusCode.UNAVAILABLE, "worker exited"),
    (give_up, grpc.StatusCode.RESOURCE_EXHAUSTED, "has read nothing")])
def test_half_a_short_message_is_not_sent_so_a_status_can_be(worker, gateway, end, code, why):
    def answer(request):
        request.body()
        request.begin_grpc()
        request.chunk(frame(b"whole") + frame(bytes(1000))[:500])
        end(request)

    worker.handlers[PATH] = answer
    with Client(gateway) as client:
        client.call(1, PATH, content_type="application/grpc")
        sent = b""
        while not (got := client.read())[1] & END_STREAM or got[2] != 1:
            sent += got[3] if got[0] == DATA else b""
        assert (got[0], sent) == (HEADERS, frame(b"whole"))
    with grpc.insecure_channel(gateway.address) as channel, \
            pytest.raises(grpc.RpcError) as failed:
        list(channel.unary_stream(PATH)(b"", timeout=60))
    assert failed.value.code() == code and why in failed.value.details()


@pytest.mark.parametrize("end, timeout, code", [
    (die, "1H", INTERNAL_ERROR), (give_up, "1H", ENHANCE_YOUR_CALM), (wait, "2S", CANCEL)])
def test_a_call_that_ends_within_a_long_message_is_reset(worker, gateway, end, timeout, code):
    has_part = concurrent.futures.Future()

    def answer(request):
        request.body()
        request.begin_grpc()
        request.chunk(frame(bytes(1_000_000))[:1000])
        has_part.result(60)
        end(request)

    worker.handlers[PATH] = answer
    with Client(gateway) as client:
        client.call(1, PATH, content_type="application/grpc", grpc_timeout=timeout)
        has_part.set_result(client.await_frame(DATA, 1))
        assert client.reset_code(1) == code
    gateway.await_metric("unread_bytes", 0)


def test_unread_answers_leave_room_for_requests(worker, make_gateway):
    def answer(request):
        request.body()
        request.answer(b"Status: 200 OK\r\n\r\n" + bytes(1_000_000))

    gateway = make_gateway("--max-unread", "1")
    worker.handlers["/page"] = answer
    with Client(gateway) as stalled, Client(gateway) as client:
        for stream in range(1, 200, 2):
            stalled.call(stream, "/page")
        wait_until(lambda: gateway.metrics()["unread_bytes"] > 1 << 20, 60, "it is full")
        client.call(1, "/echo", flags=0)
        client.send(http2_frame(DATA, END_STREAM, 1, b"heard"))
        assert client.await_frame(DATA, 1) == b"heard"


@pytest.fixture
def large_answers(worker):
    """Each TCP subscription and each question gets one."""
    def serve(request):
        follows = request.parameters["REQUEST_URI"] == FOLLOW
        request.body()
        request.begin_grpc()
        request.chunk(relayed(tcp.PONG, 1, bytes(LARGE), MORE if follows else 0))
        request.closes() if follows else request.end_grpc()

    worker.handlers[FOLLOW] = worker.handlers[ASK] = serve


@pytest.mark.usefixtures("large_answers")
@pytest.mark.parametrize("command", [tcp.SUBSCRIBE, tcp.READ])
def test_tcp_clients_take_turns_for_large_answers(make_gateway, command):
    gateway = make_gateway("--max-unread", "1", "--stall-timeout", "3600")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(tcp.Connection(gateway.tcp_port)) for _ in range(5)]
        asked = [each.send(command) for each in clients]
        wait_until(lambda: gateway.metrics()["unread_bytes"] >= LARGE, 60, "one is held")
        assert gateway.metrics()["unread_bytes"] < 2 * LARGE
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as pool:
            got = pool.map(lambda each, id: len(each.expect(tcp.PONG, id)), clients, asked)
            assert list(got) == [LARGE] * len(clients)
    gateway.await_metric("unread_bytes", 0)


@pytest.mark.usefixtures("large_answers")
def test_a_tcp_client_that_keeps_another_waiting_is_closed(make_gateway):
    gateway = make_gateway("--max-unread", "1", "--stall-timeout", "1")
    with tcp.Connection(gateway.tcp_port) as stalled, tcp.Connection(gateway.tcp_port) as other:
        stalled.send(tcp.SUBSCRIBE)
        wait_until(lambda: gateway.metrics()["unread_bytes"] >= LARGE, 60, "it is held")
        assert len(other.ask(tcp.SUBSCRIBE).message) == LARGE
        assert "has read nothing for too long" in gateway.output
        assert gateway.metrics()['limited_total{limit="stall"}'] == 1
