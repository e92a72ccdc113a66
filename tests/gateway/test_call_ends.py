"""When a streaming call's end is sent: never before the client can take it."""

import signal
import threading

import pytest

from http2 import ACK, DATA, END_STREAM, HEADERS, PING, RST_STREAM, Client, frame
from program import Gateway
from worker import Request, Worker
from worker import frame as message

CONSUME = "/event_store.client.persistent_subscriptions.PersistentSubscriptions/Read"
BATCH = "/event_store.client.streams.Streams/BatchAppend"
APPEND = "/event_store.client.streams.Streams/Append"
ABORT_REQUEST = 2


def open_call(client: Client, path: str, **headers: str) -> None:
    client.call(1, path, flags=0, content_type="application/grpc", **headers)


def open_refused(client: Client, worker: Worker, path: str) -> None:
    """Returns when the gateway has the worker's refusal."""
    is_taken = threading.Event()

    def refuse(request: Request) -> None:
        request.answer(b"Content-Type: application/grpc\r\ngrpc-status: 7\r\n\r\n")
        request.closes()
        is_taken.set()
    worker.handlers[path] = refuse
    open_call(client, path)
    assert is_taken.wait(60)


def has_ended(client: Client) -> bool:
    """The answer to a PING overtakes other frames, but not those before the last one."""
    kinds = set()
    for _ in range(2):
        client.send(frame(PING, content=bytes(8)))
        while (got := client.read())[:2] != (PING, ACK):
            kinds.add(got[0])
    return bool(kinds & {HEADERS, RST_STREAM})


@pytest.mark.parametrize("path", [CONSUME, BATCH])
def test_a_refusal_waits_for_the_whole_first_message(
        worker: Worker, gateway: Gateway, path: str) -> None:
    with Client(gateway) as client:
        open_refused(client, worker, path)
        for byte in message(b"ab"):
            assert not has_ended(client)
            client.send(frame(DATA, 0, 1, bytes([byte])))
        client.await_frame(HEADERS, 1, END_STREAM)


def test_the_gateways_own_refusal_waits_too(gateway: Gateway) -> None:
    with Client(gateway) as client:
        open_call(client, APPEND, **{f"name-{n}": "x" for n in range(130)})
        assert not has_ended(client)
        client.send(frame(DATA, END_STREAM, 1))
        client.await_frame(HEADERS, 1, END_STREAM)


def test_a_client_that_sends_nothing_is_refused_in_the_end(
        worker: Worker, gateway: Gateway) -> None:
    with Client(gateway) as client:
        open_refused(client, worker, BATCH)
        client.await_frame(HEADERS, 1, END_STREAM)


def test_at_a_stop_a_consumers_call_ends_before_its_connection(
        worker: Worker, gateway: Gateway) -> None:
    def drop_when_asked(request: Request) -> None:
        request.begin_grpc()
        if request.read_record()[0] == ABORT_REQUEST:
            request.chunk(message(b"dropped"))
            request.end_grpc(1)
    worker.handlers[CONSUME] = drop_when_asked
    with Client(gateway) as client:
        open_call(client, CONSUME)
        client.await_frame(HEADERS, 1)
        gateway.process.send_signal(signal.SIGTERM)
        contents = []
        while (got := client.read())[0] != RST_STREAM:
            contents.append(got[3])
        assert message(b"dropped") in contents
        assert client.is_closed()
