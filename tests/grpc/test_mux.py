"""A worker's side of a multiplexed connection, with the test in the gateway's place."""

import contextlib
import fcntl
import struct
import termios

import pytest

import fastcgi
from calls import STREAMS, Client, event, events_of, pb, read_request
from events import new_name
from fastcgi import (BEGIN_REQUEST, CANT_MPX_CONN, END_REQUEST, MUX_GOODBYE, MUX_HELLO,
                     MUX_MOST_CALLS, PARAMS, STDIN, read_record, record)
from metrics import Scrape
from node import START_SECONDS, wait_until

CALLS = "kurrentdb_incoming_grpc_calls_total"
SENT_BACK = "sent back"


def request(number, method, *messages):
    said = fastcgi.parameters("POST", STREAMS + method, {"Content-Type": "application/grpc"},
                              SERVER_SOFTWARE="rill-gateway")
    body = b"".join(struct.pack(">BI", 0, each.ByteSize()) + each.SerializeToString()
                    for each in messages)
    return b"".join(record(kind, content, number) for kind, content in (
        (BEGIN_REQUEST, struct.pack(">HB5x", fastcgi.RESPONDER, 1)), (PARAMS, said),
        (PARAMS, b""), (STDIN, body), (STDIN, b"")))


def append(number, stream):
    return request(number, "Append", Client.write_options(stream), pb.AppendRequest(event=event()))


def read(number, stream, **more):
    return request(number, "Read", read_request(stream, **more))


def answers(mux, count):
    """By id: whether the call has succeeded, or SENT_BACK."""
    texts, found = {}, {}
    while len(found) < count:
        kind, number, content = read_record(mux)
        if kind != END_REQUEST:
            texts[number] = texts.get(number, b"") + content
        elif content[4] == CANT_MPX_CONN:
            assert number not in texts
            found[number] = SENT_BACK
        else:
            found[number] = texts[number].endswith(b"grpc-status: 0\r\n\r\n")
    return found


def is_goodbye(mux):
    return read_record(mux) == (MUX_GOODBYE, 0, b"")


def send_until_read(mux, requests):
    mux.sendall(requests)
    wait_until(lambda: fcntl.ioctl(mux, termios.TIOCOUTQ, bytes(4)) == bytes(4), START_SECONDS,
               "the worker has read them")


@pytest.fixture(name="worker")
def own_worker(node, tmp_path):
    worker = fastcgi.Worker(node, tmp_path / "worker.socket")
    worker.start()
    yield worker
    assert worker.stop() == 0


@contextlib.contextmanager
def greeted(worker):
    with worker.connect() as connection:
        connection.send(record(MUX_HELLO, request=0))
        assert read_record(connection.socket) == (MUX_HELLO, 0, b"")
        yield connection.socket


@pytest.fixture(name="mux")
def greeted_mux(worker):
    with greeted(worker) as mux:
        yield mux


@pytest.fixture(name="client")
def a_client(node):
    with Client(f"{node.host}:{node.port}") as client:
        yield client


def test_many_appends_at_once_are_each_written_and_answered(mux, client):
    stream, numbers = new_name("shared"), range(1, MUX_MOST_CALLS + 1)
    mux.sendall(b"".join(append(n, stream) for n in numbers))
    assert answers(mux, len(numbers)) == dict.fromkeys(numbers, True)
    assert len(events_of(client.read(stream))) == len(numbers)


def test_a_request_may_come_in_pieces(mux):
    second = append(2, new_name("pieces"))
    mux.sendall(append(1, new_name("pieces")) + second[:50])
    assert answers(mux, 1) == {1: True}
    mux.sendall(second[50:])
    assert answers(mux, 1) == {2: True}


def test_subscriptions_and_long_reads_are_sent_back(mux, client):
    stream = new_name("long")
    client.append(stream, *(event(bytes(50_000), json=False) for _ in range(10)))
    mux.sendall(read(1, stream) + read(2, stream, count=10) + read(3, stream, count=1))
    assert answers(mux, 3) == {1: SENT_BACK, 2: SENT_BACK, 3: True}


def test_a_call_that_is_sent_back_counts_once(node_factory):
    node = node_factory()
    with Client(f"{node.host}:{node.port}") as client:
        client.append("long", *(event(bytes(50_000), json=False) for _ in range(10)))
        for _ in range(5):
            client.read("long", count=1)
            client.read("long")
    wait_until(lambda: Scrape(node).value(CALLS, kind="total") == 11, START_SECONDS,
               "each call has counted once")


def test_unread_answers_hold_no_thread_and_come_later(worker, mux, client):
    stream, numbers = new_name("unread"), range(1, 301)
    client.append(stream, event(bytes(50_000), json=False))
    send_until_read(mux, b"".join(read(n, stream, count=1) for n in numbers[:-1]))
    send_until_read(mux, read(numbers[-1], stream, count=1))  # the others are in the queue
    with greeted(worker) as other:  # all connections share that queue, so this call comes after them
        other.sendall(read(1, stream, count=1))
        assert answers(other, 1) == {1: True}
    assert set(answers(mux, len(numbers)).values()) == {True, SENT_BACK}


def test_a_worker_that_stops_answers_what_was_sent_and_says_goodbye(worker, mux):
    stream, numbers = new_name("last"), range(1, 101)
    mux.sendall(b"".join(append(n, stream) for n in numbers))
    worker.process.terminate()
    assert answers(mux, len(numbers)) == dict.fromkeys(numbers, True)
    assert is_goodbye(mux)


@pytest.mark.parametrize("malformed", [
    record(STDIN, request=1),
    record(BEGIN_REQUEST, bytes(8)) + record(PARAMS, b"\x7f\x7fshort") + record(STDIN),
    record(BEGIN_REQUEST, bytes(8)) + record(STDIN, bytes(9000)) + record(STDIN),
    record(BEGIN_REQUEST, bytes(8)) + record(STDIN, bytes(9000)),
], ids=["no beginning", "cut parameter", "too long", "endless"])
def test_a_malformed_request_ends_the_connection_alone(worker, mux, malformed):
    mux.sendall(malformed)
    assert is_goodbye(mux)
    assert worker.request("GET", "/ping").status == 200
