"""The TCP protocol as far as it is the gateway's: frames, heartbeats, workers that fail."""

import base64
import contextlib
import pathlib
import queue
import signal
import socket
import struct
import threading
import time

import pytest

import tcp
from calls import pb
from node import wait_until
from tcp import NOBODY, Connection, package
from worker import frame

ASK, WRITE, FOLLOW = (f"/rill.Tcp/{name}" for name in ("Ask", "Write", "Follow"))
MORE = 2
ID = bytes(range(16))


def relayed(command, note=0, payload=b"", flags=0):
    return frame(struct.pack(">BBQ", command, flags, note) + payload)


def note_of(message):
    return struct.unpack(">Q", message[2:10])[0]


def appended(note, number):
    return relayed(tcp.APPEND + 1, note,
                   pb.TcpAppended(result=0, first=number, last=number).SerializeToString())


@pytest.fixture
def connection(gateway):
    with Connection(gateway.tcp_port) as made:
        yield made


@pytest.fixture
def asked(worker):
    """The parameters of calls that ask; each is answered by Authenticated."""
    seen = queue.Queue()

    def answer(request):
        list(request.messages())
        seen.put(request.parameters)
        request.begin_grpc()
        request.chunk(relayed(tcp.AUTHENTICATED))
        request.end_grpc()

    worker.handlers[ASK] = answer
    return seen


def test_a_ping_comes_back_though_it_is_sent_byte_by_byte(connection):
    for byte in package(tcp.PING, b"hello", ID):
        connection.socket.sendall(bytes([byte]))
    assert connection.receive() == (tcp.PONG, ID, b"hello")


@pytest.mark.parametrize("said, correlation, sentence", [
    (struct.pack("<I", 2**26 + 1), NOBODY, "length"),
    (struct.pack("<I", 0), NOBODY, "length"),
    (struct.pack("<I", 17) + bytes(17), NOBODY, "length"),
    (b"GET / HTTP/1.1\r\n\r\n", NOBODY, "length"),
    (b"PROXY " + b"x" * 200, NOBODY, "PROXY protocol"),
    (b"\x16\x03\x01\x02\x00\x01", NOBODY, "UseSslConnection=false"),
    (struct.pack("<IBB", 20, tcp.READ, 1) + ID + b"\x09a", NOBODY, "credentials"),
    (struct.pack("<IBB", 18, tcp.APPEND, 2) + ID, ID, "trusted")], ids=range(8))
def test_nonsense_is_a_bad_request_and_the_end_for_its_sender_alone(
        gateway, connection, said, correlation, sentence):
    with Connection(gateway.tcp_port, name=None) as bad:
        bad.socket.sendall(said)
        assert sentence in bad.expect(tcp.BAD_REQUEST, correlation)
        assert bad.receive() is None
    assert sentence in gateway.output
    assert connection.ask(tcp.HEARTBEAT).command == tcp.HEARTBEAT_ANSWER


def test_half_a_package_is_a_bad_request_when_the_client_has_said_all(connection):
    connection.socket.sendall(package(tcp.PING, b"hello")[:-1])
    connection.socket.shutdown(socket.SHUT_WR)
    assert "in the middle of a package" in connection.expect(tcp.BAD_REQUEST, NOBODY)
    assert connection.receive() is None


def test_half_a_package_is_a_bad_request_when_the_time_is_up(make_gateway):
    with Connection(make_gateway("--request-timeout", "1").tcp_port) as connection:
        connection.socket.sendall(package(tcp.PING, bytes(1000))[:-900])
        *heartbeats, last = iter(connection.receive, None)
    assert {each.command for each in heartbeats} <= {tcp.HEARTBEAT}
    assert last.command == tcp.BAD_REQUEST and "Timed out" in last.message


def test_an_unknown_command_or_a_malformed_token_is_refused_and_the_connection_stays(connection):
    assert connection.refusal(0x8c) == "Unknown command 0x8C."
    assert "the limit is 65000" in connection.refusal(tcp.READ, bytes(65001))
    connection.socket.sendall(
        struct.pack("<IBB", 25, tcp.AUTHENTICATE, 1) + ID + struct.pack("<h", -5) + b"to:en")
    assert "JSON Web Token" in connection.expect(tcp.NOT_AUTHENTICATED, ID)
    assert connection.ask(tcp.PING).command == tcp.PONG


EVENTS = b"\x12\x64" + bytes(100)


@pytest.mark.parametrize("payload, transaction", [
    (b"\x08\x07" + EVENTS, 7),
    (EVENTS * 1000 + b"\x08\x07", 7),
    (b"\x08\x07" + EVENTS[:-1], 7),
    (b"\x08\x07\x08\x09", 7),
    (b"\x08" + b"\xff" * 9 + b"\x01" + EVENTS[:-1], -1),
    (b"", 0),
    (b"\x08\x87", 0),
    (b"\x0a\x01\x07", 0),
    (b"\x10\x00" * 2**20 + b"\x08\x07", 0)],
    ids=["first", "last", "before a cut", "twice", "longest", "none", "cut off", "no number",
         "behind more fields than there is memory for"])
def test_the_answer_to_a_transaction_write_names_its_transaction(connection, payload, transaction):
    answer = connection.ask(tcp.WRITE, payload).message
    assert (answer.transaction, answer.result) == (transaction, tcp.NO_TRANSACTION)


def test_a_silent_client_is_asked_and_then_closed(make_gateway):
    with Connection(make_gateway("--silence-timeout", "3").tcp_port, name=None) as connection:
        assert [each.command for each in iter(connection.receive, None)] == [tcp.HEARTBEAT]


def test_a_worker_is_told_who_asks(gateway, asked):
    with Connection(gateway.tcp_port, name="billing") as connection:
        connection.call(tcp.AUTHENTICATE, who=("anna", "se:cret"))
        told = asked.get()
        assert told["REMOTE_PORT"] == str(connection.socket.getsockname()[1])
    assert told["HTTP_AUTHORIZATION"] == "Basic " + base64.b64encode(b"anna:se:cret").decode()
    assert told["HTTP_CONNECTION_NAME"] == "billing" and "RILL_INSECURE" not in told


def test_a_proxy_names_the_client_who_then_may_not_do_everything(make_gateway, asked):
    gateway = make_gateway("--insecure")
    for line, address, insecure in [
            (b"", None, "1"), (b"PROXY TCP4 192.0.2.7 192.0.2.1 5 6\r\n", "192.0.2.7", None)]:
        with Connection(gateway.tcp_port, name=None) as connection:
            connection.socket.sendall(line)
            connection.ask(tcp.SCAVENGE)
        told = asked.get()
        assert (told.get("HTTP_X_FORWARDED_FOR"), told.get("RILL_INSECURE")) == (address, insecure)


@pytest.mark.usefixtures("asked")
def test_who_has_said_all_still_gets_his_answers(connection):
    sent = [connection.send(tcp.SCAVENGE) for _ in range(20)]
    connection.socket.shutdown(socket.SHUT_WR)
    assert sorted(each.id for each in iter(connection.receive, None)) == sorted(sent)


def test_a_client_that_closes_its_half_as_the_gateway_stops_is_answered(gateway, connection):
    """The gateway is suspended, so that it learns of both in one turn of its loop."""
    stat = pathlib.Path(f"/proc/{gateway.process.pid}/stat")
    connection.socket.sendall(package(tcp.PING)[:-1])
    wait_until(lambda: gateway.metrics()["unread_bytes"] > 0, 60, "the gateway has the part")
    gateway.await_metric("connections", 2)
    gateway.process.send_signal(signal.SIGSTOP)
    wait_until(lambda: stat.read_text().split()[2] == "T", 60, "the gateway is suspended")
    connection.socket.shutdown(socket.SHUT_WR)
    gateway.process.send_signal(signal.SIGTERM)
    gateway.process.send_signal(signal.SIGCONT)
    assert "in the middle of a package" in connection.expect(tcp.BAD_REQUEST, NOBODY)


def test_heartbeats_are_answered_while_a_worker_says_nothing(worker, connection):
    worker.handlers[WRITE] = lambda request: request.closes()
    connection.send(tcp.APPEND)
    wait_until(lambda: worker.asked[WRITE], 60, "the worker is asked")
    assert connection.ask(tcp.HEARTBEAT).command == tcp.HEARTBEAT_ANSWER


def test_who_says_more_than_workers_take_is_not_read_but_hears_heartbeats(
        worker, gateway, connection):
    def flood():
        with contextlib.suppress(OSError):
            while True:
                connection.send(tcp.APPEND, bytes(2**20))

    worker.handlers[WRITE] = lambda request: request.closes()
    threading.Thread(target=flood, daemon=True).start()
    assert [connection.receive().command for _ in range(2)] == [tcp.HEARTBEAT] * 2
    assert gateway.metrics()["unread_bytes"] < 8 * 2**20
    connection.socket.shutdown(socket.SHUT_RDWR)


def test_writes_that_a_dead_worker_had_go_to_the_next_with_the_same_tickets(worker, connection):
    heard = []

    def serve(request):
        request.begin_grpc()
        messages = request.messages()
        if not heard:
            heard.extend(next(messages) for _ in range(3))
            request.chunk(appended(note_of(heard[0]), 0))
            request.die()
        for n, message in enumerate(messages, 1):
            request.chunk(appended(note_of(message), n if message[2:] == heard[n][2:] else -1))

    worker.handlers[WRITE] = serve
    sent = [connection.send(tcp.APPEND, b"%d" % n) for n in range(3)]
    assert [connection.expect(tcp.APPEND + 1, each).last for each in sent] == [0, 1, 2]


def test_a_request_of_which_every_worker_dies_is_given_back(worker, connection):
    worker.handlers[ASK] = lambda request: (request.body(), request.die())
    answer = connection.expect(tcp.NOT_HANDLED, connection.send(tcp.READ))
    assert (answer.reason, worker.asked[ASK]) == (pb.TcpNotHandled.NOT_READY, 6)


def test_a_write_is_given_back_when_its_worker_has_waited_for_the_store_in_vain(
        worker, connection):
    def wait_in_vain(request):
        request.begin_grpc()
        next(request.messages())
        time.sleep(3.1)  # as long as a worker waits
        request.end_grpc(14, **{"grpc-message": "not ready"})

    worker.handlers[WRITE] = wait_in_vain
    assert connection.ask(tcp.APPEND).command == tcp.NOT_HANDLED
    assert worker.asked[WRITE] == 1


def test_a_subscription_goes_on_behind_the_last_whole_answer(worker, connection):
    def serve(request):
        resume_point = note_of(*request.messages())
        request.begin_grpc()
        request.chunk(relayed(tcp.PONG, resume_point + 1, b"%d" % resume_point, MORE) +
                      relayed(tcp.PONG, 99, b"cut off", MORE)[:-1])
        request.die()

    worker.handlers[FOLLOW] = serve
    subscription = connection.send(tcp.SUBSCRIBE)
    assert [connection.hear(subscription).message for _ in range(10)] == [
        b"%d" % n for n in range(10)]


def test_a_subscription_goes_on_whose_worker_ends_it_while_the_client_has_no_room(
        worker, connection):
    def serve(request):
        said = relayed(tcp.PONG, note_of(*request.messages()) + 1, bytes(70_000), MORE)
        request.begin_grpc()
        request.answer(b"%x\r\n%s\r\n0\r\ngrpc-status: 14\r\n\r\n" % (len(said), said))

    worker.handlers[FOLLOW] = serve
    subscription = connection.send(tcp.SUBSCRIBE)
    assert [connection.hear(subscription).command for _ in range(10)] == [tcp.PONG] * 10


def test_a_subscription_without_any_worker_ends_its_connection(worker, make_gateway):
    def serve(request):
        request.body()
        request.begin_grpc()
        request.chunk(relayed(tcp.PONG, 1, flags=MORE))
        request.closes()

    worker.handlers[FOLLOW] = serve
    with Connection(make_gateway("--silence-timeout", "3").tcp_port) as connection:
        connection.ask(tcp.SUBSCRIBE)
        worker.stop()
        with pytest.raises((AssertionError, ConnectionError), match="has ended|reset|pipe"):
            connection.hear(NOBODY)


def test_a_subscriber_who_does_not_read_holds_up_its_worker_and_nobody_else(
        worker, gateway, connection):
    count, is_stuck = 1000, threading.Event()

    def serve(request):
        request.body()
        request.begin_grpc()
        for n in range(1, count + 1):
            watch = threading.Timer(0.5, is_stuck.set)
            watch.start()
            request.chunk(relayed(tcp.PONG, n, bytes(50_000), MORE))
            watch.cancel()
        request.closes()

    worker.handlers[FOLLOW] = serve
    subscription = connection.send(tcp.SUBSCRIBE)
    assert is_stuck.wait(60)
    assert gateway.metrics()["unread_bytes"] < 2**20
    with Connection(gateway.tcp_port) as other:
        assert other.ask(tcp.PING).command == tcp.PONG
    for _ in range(count):
        connection.expect(tcp.PONG, subscription)


def test_packages_beyond_the_room_of_the_gateway_end_their_connection(make_gateway):
    gateway = make_gateway("--max-unread", "4")
    with Connection(gateway.tcp_port) as connection, pytest.raises(ConnectionError):
        connection.send(tcp.PING, bytes(60 * 2**20))
    gateway.await_metric("unread_bytes", 0)
    assert gateway.metrics()['limited_total{limit="bytes"}'] == 1


def test_who_holds_little_is_served_though_others_have_taken_all_room(make_gateway):
    gateway = make_gateway("--max-unread", "1")
    with contextlib.ExitStack() as open_ones:
        for _ in range(17):
            other = open_ones.enter_context(Connection(gateway.tcp_port, name=None))
            other.socket.sendall(package(tcp.PING, bytes(70_000))[:61_000])
        wait_until(lambda: gateway.metrics()["unread_bytes"] >= 17 * 61_000, 60, "all is read")
        with Connection(gateway.tcp_port) as connection:
            assert connection.ask(tcp.PING, bytes(15_000)).command == tcp.PONG


def test_nothing_is_left_of_a_connection_that_ends(worker, gateway):
    worker.handlers.update({path: lambda request: threading.Event().wait(60)
                            for path in (ASK, WRITE, FOLLOW)})
    with Connection(gateway.tcp_port) as connection:
        for command in [tcp.READ] * 20 + [tcp.APPEND, tcp.SUBSCRIBE]:
            connection.send(command, b"asked")
        gateway.await_metric("calls", 8 + 2)
        connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    for name in "tcp_connections", "calls", "unread_bytes":
        gateway.await_metric(name, 0)
