"""Requests that take long to send, and many large ones on one connection."""

import time

import grpc

import tcp
from http2 import DATA, END_STREAM, Client, frame

MIB = 1 << 20
STEPS, STEP_SECONDS = 20, 0.25  # together well beyond the timeout, and each far below it
HEAD = b"Content-Type: application/grpc\r\nTransfer-Encoding: chunked\r\n\r\n"


def tell_size(request):
    """Answers a call with one message: how many bytes it had."""
    size = b"%d" % len(request.body())
    message = b"\0" + len(size).to_bytes(4, "big") + size
    request.answer(HEAD + b"%x\r\n%s\r\n0\r\ngrpc-status: 0\r\n\r\n" % (len(message), message))


def test_a_call_is_not_cut_off_while_it_gets_further(worker, make_gateway):
    worker.handlers["/size"] = tell_size
    with Client(make_gateway("--request-timeout", "3")) as client:
        client.call(1, "/size", flags=0, content_type="application/grpc")
        for _ in range(STEPS):
            client.send(frame(DATA, 0, 1, bytes(5)))
            time.sleep(STEP_SECONDS)
        client.send(frame(DATA, END_STREAM, 1, b""))
        assert client.await_frame(DATA, 1)[5:] == b"%d" % (5 * STEPS)


def test_a_package_is_not_cut_off_while_it_gets_further(make_gateway):
    ping = tcp.package(tcp.PING, bytes(100))
    with tcp.Connection(make_gateway("--request-timeout", "3").tcp_port) as connection:
        for at in range(STEPS):
            connection.socket.sendall(ping[at:at + 1])
            time.sleep(STEP_SECONDS)
        connection.socket.sendall(ping[STEPS:])
        answer = next(each for each in iter(connection.receive, None)
                      if each.command != tcp.HEARTBEAT)
    assert answer.command == tcp.PING + 1


def test_large_calls_of_one_connection_take_turns(worker, make_gateway):
    """Together they are three times what the gateway may hold."""
    worker.handlers["/size"] = tell_size
    gateway = make_gateway("--max-unread", "32")
    with grpc.insecure_channel(f"127.0.0.1:{gateway.port}") as channel:
        calls = [channel.unary_unary("/size").future(bytes(4 * MIB), timeout=60)
                 for _ in range(24)]
        assert {each.result() for each in calls} == {b"%d" % (4 * MIB + 5)}
