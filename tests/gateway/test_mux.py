"""Short calls share one connection to a worker that offers it."""

import queue
import socket
import struct

import grpc
import pytest

from fastcgi import (CANT_MPX_CONN, END_REQUEST, MUX_GOODBYE, MUX_HELLO, MUX_MOST_CALLS,
                     MUX_OFFER, STDIN, STDOUT, UNKNOWN_TYPE, read_record, record)
from node import wait_until
from worker import Worker, frame, unframe

APPEND = "/event_store.client.streams.Streams/Append"
READ = "/event_store.client.streams.Streams/Read"
HELLO = record(MUX_HELLO, request=0)
SECONDS = 60


def answer(number, message, status=0):
    body = frame(message)
    return record(STDOUT, b"Content-Type: application/grpc\r\nTransfer-Encoding: chunked\r\n\r\n"
                  b"%x\r\n%s\r\n0\r\ngrpc-status: 0\r\n\r\n" % (len(body), body), number) + record(
                      END_REQUEST, struct.pack(">I4x", status), number)


class OfferingWorker(Worker):
    """Leaves multiplexed connections to the test, and answers "alone" on others."""

    def __init__(self, path):
        super().__init__(path)
        self.muxes = queue.Queue()
        self.handlers = dict.fromkeys((APPEND, READ), self.answer_alone)

    @staticmethod
    def answer_alone(request):
        request.body()
        request.connection.sendall(answer(1, b"alone", MUX_OFFER))

    def serve(self, connection):
        if connection.recv(len(HELLO), socket.MSG_PEEK) != HELLO:
            super().serve(connection)
            return
        connection.settimeout(SECONDS)
        connection.recv(len(HELLO))
        self.muxes.put(connection)


@pytest.fixture(name="worker")
def offering_worker(tmp_path):
    running = OfferingWorker(tmp_path / "worker.socket")
    running.start()
    yield running
    running.stop()


def call(channel, message=b"some", path=APPEND):
    return channel.unary_unary(path).future(message, timeout=SECONDS)


def take(mux):
    """The id and the message of the next call."""
    body = b""
    while (found := read_record(mux))[::2] != (STDIN, b""):
        body += found[2] if found[0] == STDIN else b""
    return found[1], unframe(body)[0]


@pytest.fixture(name="mux")
def greeted_mux(worker, gateway, channel):
    assert call(channel).result() == b"alone"
    connection = worker.muxes.get(timeout=SECONDS)
    connection.sendall(HELLO)
    gateway.metrics()  # the gateway has read the greeting by then
    worker.asked.clear()
    return connection


def test_answers_find_their_calls_in_any_order(channel, mux):
    calls = [call(channel, b"%d" % n) for n in range(50)]
    taken = [take(mux) for _ in calls]
    mux.sendall(b"".join(answer(*each) for each in reversed(taken)))
    assert [each.result() for each in calls] == [b"%d" % n for n in range(50)]


def test_a_multi_stream_append_shares_it_too(channel, mux):
    asked = call(channel, path="/kurrentdb.protocol.v2.streams.StreamsService/AppendSession")
    mux.sendall(answer(*take(mux)))
    assert asked.result() == b"some"


def test_an_answer_may_come_byte_by_byte(channel, mux):
    asked = call(channel)
    for byte in answer(*take(mux)):
        mux.sendall(bytes([byte]))
    assert asked.result() == b"some"


def test_a_long_request_has_a_connection_of_its_own(channel, mux):
    assert call(channel, bytes(9000)).result() == b"alone"


def test_a_call_that_is_sent_back_gets_a_connection_of_its_own(channel, mux):
    asked = call(channel, path=READ)
    mux.sendall(record(END_REQUEST, struct.pack(">IB3x", 0, CANT_MPX_CONN), take(mux)[0]))
    assert asked.result() == b"alone"


def test_the_answer_to_a_cancelled_call_reaches_no_other(gateway, channel, mux):
    cancelled = call(channel, b"first")
    first = take(mux)
    cancelled.cancel()
    gateway.await_metric("calls", 0)
    asked = call(channel, b"second")
    mux.sendall(answer(*first) + answer(*take(mux)))
    assert asked.result() == b"second"


def test_calls_beyond_the_last_id_get_connections_of_their_own(make_gateway, worker):
    gateway = make_gateway("--max-calls", "1000")
    with grpc.insecure_channel(gateway.address) as channel:
        call(channel).result()
        mux = worker.muxes.get(timeout=SECONDS)
        mux.sendall(HELLO)
        gateway.metrics()
        calls = [call(channel) for _ in range(MUX_MOST_CALLS)]
        taken = [take(mux) for _ in calls]
        assert call(channel).result() == b"alone"
        mux.sendall(b"".join(answer(*each) for each in taken))
        assert {each.result() for each in calls} == {b"some"}


def test_calls_that_a_dying_worker_has_read_fail_and_are_not_repeated(worker, channel, mux):
    calls = [call(channel) for _ in range(5)]
    for _ in calls:
        take(mux)
    mux.close()
    assert [each.code() for each in calls] == [grpc.StatusCode.UNAVAILABLE] * 5
    assert not worker.asked


def test_a_call_that_a_dying_worker_has_not_read_is_repeated(channel, mux):
    asked = call(channel)
    mux.recv(1, socket.MSG_PEEK)
    mux.close()
    assert asked.result() == b"alone"


def test_calls_that_are_unanswered_at_the_goodbye_are_repeated(channel, mux):
    calls = [call(channel) for _ in range(5)]
    for _ in calls:
        take(mux)
    mux.sendall(record(MUX_GOODBYE, request=0))
    assert [each.result() for each in calls] == [b"alone"] * 5


def test_a_worker_that_reads_no_more_still_answers_what_it_has(channel, mux):
    earlier = call(channel)
    taken = take(mux)
    mux.shutdown(socket.SHUT_RD)
    assert call(channel).result() == b"alone"
    mux.sendall(answer(*taken))
    assert earlier.result() == b"some"


def test_an_answer_to_nothing_ends_the_connection(channel, mux):
    asked = call(channel)
    mux.sendall(answer(take(mux)[0] + 1, b"stray"))
    assert asked.code() == grpc.StatusCode.UNAVAILABLE
    assert read_record(mux) is None


def test_an_older_worker_that_does_not_know_the_greeting_gets_no_call_on_it(worker, channel):
    call(channel).result()
    mux = worker.muxes.get(timeout=SECONDS)
    assert call(channel).result() == b"alone"
    mux.sendall(record(UNKNOWN_TYPE, bytes([MUX_HELLO]) + bytes(7), request=0))
    assert read_record(mux) is None


def test_a_connection_that_has_ended_is_replaced(worker, channel, mux):
    mux.close()
    wait_until(lambda: call(channel).result() and not worker.muxes.empty(), SECONDS,
               "the gateway greets again")
