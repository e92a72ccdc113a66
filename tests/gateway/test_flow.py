"""Who reads slowly makes others wait, and nobody else; and what one connection may say."""

import socket
import threading
import time

import grpc
import pytest

from http2 import (ACK, CANCEL, DATA, END_STREAM, HEADERS, NO_ERROR, PING, REFUSED_STREAM,
                   RST_STREAM, WINDOW_UPDATE, Client, fields, frame)
from node import wait_until

MUCH = 50_000_000
PAUSE_SECONDS = 5

# Which is passed on from its beginning; others are collected first.
TWO_WAY = "/event_store.client.streams.Streams/BatchAppend"


class Endless:
    """Answers for as long as somebody takes it, and knows when nobody does."""

    def __init__(self):
        self.said = 0
        self.stands_still = threading.Event()
        self.may_end = threading.Event()

    def __call__(self, request):
        request.body()
        request.say(b"Status: 200 OK\r\n\r\n")
        request.connection.settimeout(1)
        while not self.may_end.is_set():
            try:
                self.said += request.connection.send(
                    b"\1\6\0\1\xff\xf8\0\0" + bytes(65528))
                assert self.said < MUCH
            except socket.timeout:
                self.stands_still.set()


def test_a_client_that_reads_nothing_makes_its_worker_wait(worker, gateway):
    endless = worker.handlers["/endless"] = Endless()
    with Client(gateway) as client:
        client.call(1, "/endless")
        assert endless.stands_still.wait(60)
        # What the worker has said beyond that is in the sockets between them.
        assert gateway.metrics()["unread_bytes"] < 200_000
        client.call(3, "/echo")
        client.await_frame(HEADERS, 3)
        said = endless.said
        client.give_room(1, 10_000_000)
        got = 0
        while got < 1_000_000:
            got += len(client.await_frame(DATA, 1))
        assert endless.said > said
    endless.may_end.set()


def test_a_worker_that_reads_nothing_makes_its_client_wait(worker, gateway):
    go_on = threading.Event()

    def read_late(request):
        request.begin_grpc()
        go_on.wait(60)
        request.chunk(b"%d" % len(request.body()))
        request.end_grpc()

    worker.handlers[TWO_WAY] = read_late
    answers = []
    with Client(gateway) as client:
        client.call(1, TWO_WAY, flags=0)

        def send():
            """As much as the gateway has given room for."""
            left = 131072  # by its settings
            for _ in range(MUCH // 10000):
                while left < 10000:
                    left += int.from_bytes(client.await_frame(8, 1), "big")
                client.send(frame(DATA, 0, 1, bytes(10000)))
                left -= 10000
            client.send(frame(DATA, END_STREAM, 1))
            answers.append(client.await_frame(DATA, 1))

        sender = threading.Thread(target=send)
        sender.start()
        wait_until(lambda: worker.asked[TWO_WAY], 60, "the worker is asked")
        assert gateway.metrics()["unread_bytes"] < 200_000
        go_on.set()
        sender.join(60)
        assert answers == [b"%d" % MUCH]


def test_pings_are_answered_however_many_come(gateway):
    many = 50_000
    with Client(gateway) as client:
        pings = b"".join(frame(PING, 0, 0, n.to_bytes(8, "big")) for n in range(many))
        sender = threading.Thread(target=client.send, args=[pings])
        sender.start()
        for n in range(many):
            assert client.await_frame(PING, 0, ACK) == n.to_bytes(8, "big")
        sender.join()


@pytest.mark.parametrize("headers", [{}, {"x_forwarded_for": "127.0.0.9"}], ids=["direct", "proxied"])
def test_a_worker_may_answer_before_it_has_read_the_request(worker, gateway, headers):
    def refuse(request):
        request.answer(b"Status: 413 Too Large\r\n\r\ntoo large")

    worker.handlers[TWO_WAY] = refuse
    with Client(gateway) as client:
        client.call(1, TWO_WAY, flags=0, **headers)
        client.send(*[frame(DATA, 0, 1, bytes(16000)) for _ in range(5)])
        assert client.await_frame(DATA, 1) == b"too large"
        assert client.reset_code(1) == NO_ERROR


@pytest.mark.parametrize("headers", [{}, {"x_forwarded_for": "127.0.0.9", "x_forwarded_server": "a"}],
                         ids=["direct", "apache"])
def test_the_reset_follows_an_early_answer_before_any_other_frame(gateway, headers):
    with Client(gateway) as client:
        client.call(1, "/gateway/metrics", flags=0, **headers)
        client.await_frame(DATA, 1, END_STREAM)
        client.call(3, "/gateway/metrics")
        assert client.read() == (RST_STREAM, 0, 1, NO_ERROR.to_bytes(4, "big"))


def test_what_comes_after_a_call_was_cancelled_ends_no_other(gateway):
    with Client(gateway) as client:
        client.call(1, "/echo", flags=0)
        client.send(frame(RST_STREAM, 0, 1, CANCEL.to_bytes(4, "big")),
                    frame(DATA, END_STREAM, 1, b"too late"),
                    frame(PING, 0, 0, b"8 bytes."))
        assert client.await_frame(PING, 0, ACK) == b"8 bytes."


def test_a_call_too_many_is_refused_so_that_it_can_be_made_again(worker, make_gateway):
    gateway = make_gateway("--max-calls", "2")
    endless = worker.handlers["/endless"] = Endless()
    # Who knows the limit and breaks it all the same would lose the connection.
    with Client(gateway, heeds_settings=False) as client:
        for stream in (1, 3, 5):
            client.call(stream, "/endless")
        assert client.reset_code(5) == REFUSED_STREAM
    endless.may_end.set()


def test_a_worker_learns_that_a_client_is_gone(worker, gateway):
    learnt = threading.Event()

    def wait(request):
        request.body()
        if request.closes():
            learnt.set()

    worker.handlers["/wait"] = wait
    with Client(gateway) as client:
        client.call(1, "/wait")
        wait_until(lambda: worker.asked["/wait"], 60, "the worker is asked")
    assert learnt.wait(60)


def test_a_request_that_a_kept_connection_did_not_take_goes_to_another(worker, gateway):
    """The worker ends it after an answer, while the next request may be on its way."""
    def answer_and_end(request):
        request.body()
        request.begin_grpc()
        request.end_grpc()
        request.die()

    worker.handlers["/grpc.Test/Last"] = answer_and_end
    with grpc.insecure_channel(gateway.address) as channel:
        call = channel.unary_stream("/grpc.Test/Last")
        for _ in range(300):
            assert list(call(b"", timeout=60)) == []
    assert worker.asked["/grpc.Test/Last"] == 300


def test_a_request_reaches_a_worker_when_it_is_whole(worker, gateway):
    """Until then it takes nobody's time, however long its client needs."""
    with Client(gateway) as client:
        client.call(1, "/slow", flags=0)
        for _ in range(3):
            client.send(*[frame(DATA, 0, 1, bytes(10000)) for _ in range(7)])
            client.await_frame(WINDOW_UPDATE, 1)
        client.call(3, "/echo")
        client.await_frame(HEADERS, 3)
        assert not worker.asked["/slow"]
        worker.handlers["/slow"] = lambda request: request.answer(
            b"Status: 200 OK\r\n\r\n%d" % len(request.body()))
        client.send(frame(DATA, END_STREAM, 1, b"."))
        assert client.await_frame(DATA, 1) == b"210001"


def test_a_message_that_will_be_too_long_is_refused_from_its_first_bytes_on(
        worker, gateway):
    worker.handlers["/huge"] = lambda request: request.answer(
        b"Content-Type: application/grpc\r\ngrpc-status: 3\r\n\r\n")
    with Client(gateway) as client:
        client.call(1, "/huge", flags=0, content_type="application/grpc")
        client.send(frame(DATA, 0, 1, b"\0" + (100 << 20).to_bytes(4, "big")))
        client.await_frame(HEADERS, 1)
        assert client.reset_code(1) == NO_ERROR


def test_a_worker_is_rid_of_an_answer_whose_client_does_not_read(worker, gateway):
    is_rid = threading.Event()

    def answer(request):
        request.body()
        request.answer(b"Content-Length: 5000000\r\n\r\n" + bytes(5_000_000))
        is_rid.set()

    worker.handlers["/page"] = answer
    with Client(gateway) as client:
        client.call(1, "/page")
        assert is_rid.wait(60)
        client.give_room(1, 10_000_000)
        got = 0
        while got < 5_000_000:
            got += len(client.await_frame(DATA, 1))


def test_headers_that_never_end_harm_nobody_else(worker, make_gateway):
    gateway = make_gateway("--request-timeout", "1")
    with Client(gateway) as client, Client(gateway) as other:
        client.send(frame(HEADERS, 0, 1, fields("/echo", x_more="v" * 100)))
        wait_until(lambda: "Timed out waiting for the rest" in gateway.output, 60,
                   "it is given up")
        assert gateway.metrics()["unread_bytes"] < 10_000
        other.call(1, "/echo")
        other.await_frame(HEADERS, 1)


def test_who_pauses_for_seconds_gets_the_rest(worker, gateway):
    """The nodes of a cluster give up a connection sooner, and share its code."""
    size = 30_000_000
    worker.handlers["/feed"] = lambda request: request.answer(
        b"Content-Length: %d\r\n\r\n" % size + bytes(size))
    with Client(gateway) as client:
        client.call(1, "/feed")
        client.give_room(1, 2**31 - 1 - 65535)
        client.await_frame(HEADERS, 1)
        time.sleep(PAUSE_SECONDS)
        got = 0
        while got < size:
            got += len(client.await_frame(DATA, 1))


def test_any_number_of_cancellations_leaves_the_connection_open(gateway):
    with Client(gateway) as client:
        client.call(1, "/echo")
        client.await_frame(HEADERS, 1)
        client.send(*[frame(RST_STREAM, 0, 1, CANCEL.to_bytes(4, "big"))] * 30_000)
        for stream in range(3, 5003, 2):
            client.call(stream, "/echo", flags=0)
            client.send(frame(RST_STREAM, 0, stream, CANCEL.to_bytes(4, "big")))
        client.call(5003, "/echo")
        client.await_frame(HEADERS, 5003)
