"""A frozen client is dropped whatever is sent to it, and a slow one is not."""

import contextlib
import socket
import time

import pytest

import tcp
from http2 import ACK, DATA, PING, Client, frame
from test_tcp import FOLLOW, MORE, relayed

DROPPED = 'limited_total{limit="silence"}'
TRICKLE, FLOOD = (10, 0.05), (16_000, 0)  # bytes of a message, and seconds between two


@pytest.fixture
def gateway(make_gateway):
    return make_gateway("--ping-timeout", "2", "--silence-timeout", "4")


def feed(size, pause):
    def serve(request):
        request.body()
        request.begin_grpc()
        while True:
            request.chunk(relayed(tcp.PONG, 1, bytes(size), MORE))
            time.sleep(pause)
    return serve


def limit_buffer(client):
    client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 128 * 1024)


@contextlib.contextmanager
def by_http2(worker, gateway, pace):
    """Subscribes, and yields a function that reads one frame and sends nothing."""
    worker.handlers["/feed"] = feed(*pace)
    with Client(gateway) as client:
        limit_buffer(client)
        client.call(1, "/feed")
        client.give_room(1, 2**30)
        client.await_frame(DATA, 1)
        yield client.read


@contextlib.contextmanager
def by_tcp(worker, gateway, pace):
    worker.handlers[FOLLOW] = feed(*pace)
    with tcp.Connection(gateway.tcp_port) as client:
        limit_buffer(client)
        client.ask(tcp.SUBSCRIBE)
        yield client.receive


@pytest.mark.parametrize("subscribed", [by_http2, by_tcp])
@pytest.mark.parametrize("pace", [TRICKLE, FLOOD], ids=["trickle", "flood"])
def test_a_frozen_subscriber_is_dropped(worker, gateway, subscribed, pace):
    with subscribed(worker, gateway, pace):
        gateway.await_metric(DROPPED, 1)
        gateway.await_metric("calls", 0)


@pytest.mark.parametrize("subscribed", [by_http2, by_tcp])
def test_a_slow_reader_outlasts_silent_clients_that_came_later(worker, gateway, subscribed):
    deadline = time.monotonic() + 60
    with subscribed(worker, gateway, FLOOD) as read:
        for dropped in 1, 2:
            with Client(gateway):
                while gateway.metrics()[DROPPED] < dropped:
                    assert read() and time.monotonic() < deadline
                    time.sleep(0.03)
        assert gateway.metrics()["calls"] == 1


def test_a_subscriber_that_replies_to_pings_is_kept(worker, gateway):
    worker.handlers["/feed"] = feed(*TRICKLE)
    with Client(gateway) as client:
        client.call(1, "/feed")
        for _ in range(3):
            client.send(frame(PING, ACK, 0, client.await_frame(PING)))
        assert client.await_frame(DATA, 1)


def test_pings_come_at_the_interval_however_long_the_timeout_is(make_gateway) -> None:
    with Client(make_gateway("--ping-interval", "0.5", "--ping-timeout", "3600")) as client:
        for _ in range(2):
            client.send(frame(PING, ACK, 0, client.await_frame(PING)))


def test_heartbeats_go_on_while_a_client_has_time_to_reply(make_gateway) -> None:
    gateway = make_gateway("--heartbeat-interval", "0.2", "--heartbeat-timeout", "3600",
                           "--silence-timeout", "1")
    with tcp.Connection(gateway.tcp_port) as client:
        assert [client.receive().command for _ in range(8)] == [tcp.HEARTBEAT] * 8
