"""gRPC through each web server that carries it, with TLS and without."""

import itertools
import os
import signal
import subprocess
import time

import grpc
import pytest

import carriers
from batches import Batch, part
from calls import FEATURES, STREAMS, event, events_of, read_request
from events import ADMIN, basic, new_name
from front import Apache, Nginx, name_of
from group_calls import GroupClient
from node import START_SECONDS, rillctl, wait_until

MANY = 20000  # events
CURL = os.environ.get("RILL_CURL", "curl")
PING_MS = 1000 * carriers.SHORT // 3  # official clients have 10 s, and servers 60
SIGNED_IN = [("authorization", ADMIN["Authorization"])]
EMPTY = b"\0\0\0\0\0"  # a message

# Of clients that nothing else knows: all of 127.0.0.0/8 is this machine.
addresses = (f"127.{a}.{b}.{c}" for a, b, c in itertools.product(
    range(1, 255), range(1, 255), range(1, 255)))


class Way:
    """To a front: over TLS, or not."""

    def __init__(self, server, is_secure):
        self.server = server
        port = server.tls_port if is_secure else server.grpc_port
        self.address = f"127.0.0.1:{port}"
        self.certificate = server.backend.folder / "certificate.pem" if is_secure else None

    def client(self, seconds=START_SECONDS):
        return GroupClient(
            self.address, seconds,
            self.certificate and self.certificate.read_bytes(), PING_MS)

    def ask(self, path, message=EMPTY, headers=(), source="127.0.0.1"):
        """Headers and trailers of one call, by a client with an address of its own."""
        how = ["--cacert", self.certificate, "--http2"] if self.certificate else \
            ["--http2-prior-knowledge"]
        scheme = "https" if self.certificate else "http"
        told = ["Content-Type: application/grpc", "TE: trailers",
                *(f"{name}: {value}" for name, value in headers)]
        done = subprocess.run(
            [CURL, "--silent", "--show-error", "--max-time", "60", *how, "--interface", source,
             "--dump-header", "/dev/stderr", "--output", "/dev/null", "--data-binary", "@-",
             *itertools.chain(*(("--header", each) for each in told)),
             f"{scheme}://{self.address}{path}"],
            input=message, stderr=subprocess.PIPE, check=True)
        return done.stderr.decode()


@pytest.fixture(scope="module", params=[
    (kind, is_secure) for kind in carriers.KINDS
    for is_secure in getattr(kind, "ways", [False, True])],
                ids=lambda each: name_of(each[0]) + ("-tls" if each[1] else ""))
def way(request, fronts):
    kind, is_secure = request.param
    server = fronts(kind)
    if is_secure:
        server.check_tls()
    found = Way(server, is_secure)
    with found.client(600) as connected:
        wait_until(lambda: answers(connected), START_SECONDS, "gRPC is answered")
        found.quiet = Quiet(connected)
        yield found


class Quiet:
    """A subscription that hears nothing while other tests run."""

    def __init__(self, client):
        self.since = time.monotonic()
        self.stream = new_name("quiet")
        self.call = subscribe(client, self.stream)


@pytest.fixture
def client(way):
    with way.client() as connected:
        yield connected


def answers(client):
    try:
        return client.features()
    except grpc.RpcError:
        return False


@pytest.fixture(scope="module")
def long_stream(backend):
    """Its name; there are some 12 MB in it."""
    name = new_name("long")
    with GroupClient(backend.gateway_address) as direct:
        wait_until(lambda: answers(direct), START_SECONDS, "the gateway answers")
        for n in range(0, MANY, 1000):
            direct.append(name, *(event(b"%06d" % i + b"x" * 500) for i in range(n, n + 1000)))
    return name


def subscribe(client, stream):
    call = client.call_read(read_request(stream))
    assert next(call).WhichOneof("content") == "confirmation"
    return call


def next_event(call):
    return next(each.event.event.data for each in call
                if each.WhichOneof("content") == "event")


def test_rillctl_migrate_reads_all_through_it(way, backend, long_stream, tmp_path):
    """libcurl is another client than the official ones, and needs the trailers."""
    (tmp_path / "password").write_text("changeit\n")
    how = f"tlsCaFile={way.certificate}" if way.certificate else "tls=false"
    status, said = rillctl(
        backend.config, "migrate", f"esdb://admin@{way.address}?{how}", "--dry-run",
        "--stream", long_stream, "--passfile", tmp_path / "password")
    assert status == 0 and f"{MANY} events would be written" in said, said


def test_events_are_written_and_read(client):
    stream = new_name()
    assert client.append(stream, event(b"0"), event(b"1")).WhichOneof("result") == "appended"
    assert events_of(client.read(stream)) == [b"0", b"1"]


def test_an_error_comes_with_its_trailers(client):
    stream = new_name()
    client.append(stream, event())
    client.delete(stream, method="Tombstone")
    with pytest.raises(grpc.RpcError) as caught:
        client.read(stream)
    assert caught.value.code() == grpc.StatusCode.FAILED_PRECONDITION
    trailers = dict(caught.value.trailing_metadata())
    assert trailers["exception"] == "stream-deleted" and trailers["stream-name"] == stream


def test_a_long_stream_comes_whole(client, long_stream):
    found = events_of(client.read(long_stream))
    assert [int(each[:6]) for each in found] == list(range(MANY))


def test_a_connection_has_many_subscriptions(way, client):
    streams = [new_name() for _ in range(way.server.can_subscribe)]
    calls = [subscribe(client, each) for each in streams]
    for each in streams:
        client.append(each, event(each.encode()))
    assert [next_event(call).decode() for call in calls] == streams
    for call in calls:
        call.cancel()


def test_both_sides_talk_at_once(way, client):
    """Or clients are not told that they might."""
    carries = getattr(way.server, "carries_both_ways", True)
    assert carries == ("batchappend" in [each.method for each in client.features().methods])
    if not carries:
        return
    stream = new_name()
    client.create(stream, headers=SIGNED_IN)
    with Batch(client) as batch, client.consume(stream) as consumer:
        for number in range(3):
            assert batch.append(stream, event(b"%d" % number)).appended.number == number
            message, = consumer.take()
            assert message.event.data == b"%d" % number
            consumer.ack(message)


def test_an_error_reaches_a_client_that_is_still_sending(way, client):
    invalid = [("requires-leader", "perhaps")]
    with pytest.raises(grpc.RpcError) as caught:
        client.append(new_name(), event(), headers=invalid)
    assert caught.value.code() == grpc.StatusCode.INVALID_ARGUMENT
    if not getattr(way.server, "carries_both_ways", True):
        return
    for _ in range(50):
        with Batch(client, invalid) as batch:
            batch.send(part(new_name(), event()))
            assert batch.refusal().code() == grpc.StatusCode.INVALID_ARGUMENT
        with pytest.raises(grpc.RpcError) as caught, client.consume(new_name()) as consumer:
            consumer.take()
        assert caught.value.code() == grpc.StatusCode.NOT_FOUND


def test_a_read_that_stands_still_holds_up_no_other_call(client, long_stream):
    reading = client.call_read(read_request(long_stream, count=MANY))
    first = next_event(reading)
    stream = new_name()
    for n in range(20):
        client.append(stream, event(b"%d" % n))
        assert events_of(client.read(stream, back=True, start="end", count=1)) == [b"%d" % n]
    rest = [each.event.event.data for each in reading if each.WhichOneof("content") == "event"]
    assert [int(each[:6]) for each in [first, *rest]] == list(range(MANY))


def test_a_subscription_may_hear_nothing_for_long(way, client):
    time.sleep(max(0, way.quiet.since + 2 * carriers.SHORT - time.monotonic()))
    client.append(way.quiet.stream, event(b"late"))
    assert next_event(way.quiet.call) == b"late"


def test_a_worker_that_dies_is_never_the_end_of_a_read(way, client, long_stream):
    reading = client.call_read(read_request(long_stream, count=MANY))
    subscribed = subscribe(client, new_name())
    next_event(reading)
    os.kill(way.server.backend.worker(), signal.SIGKILL)
    for call in reading, subscribed:
        with pytest.raises(grpc.RpcError):
            for _ in call:
                pass
    wait_until(lambda: answers(client), START_SECONDS, "another worker answers")


def guess(way, sources, headers=lambda n: []):
    """Guesses at a password; whether one was refused unchecked."""
    login = new_name("nobody")
    said = [way.ask(FEATURES, headers=[*basic(login, f"guess{n}").items(), *headers(n)],
                    source=source) for n, source in enumerate(sources)]
    return any("Too many failed logins" in each or "sent more than once" in each for each in said)


def test_the_clients_address_is_known(way):
    assert not guess(way, itertools.islice(addresses, 15))
    assert guess(way, [next(addresses)] * 15)


@pytest.mark.parametrize("name", ["X-Forwarded-For", "X_Forwarded_For", "X.Forwarded.For"])
def test_nobody_hides_behind_another_address(way, name):
    assert guess(way, [next(addresses)] * 15, lambda n: [(name, f"192.0.2.{n}")])


@pytest.mark.parametrize("name", ["ES-TrustedAuth", "ES_TrustedAuth", "ES.TrustedAuth"])
def test_nobody_makes_himself_an_administrator(way, name):
    """The backend believes it of the address that the web server has."""
    message = read_request(count=1).SerializeToString()
    said = way.ask(STREAMS + "Read", b"\0" + len(message).to_bytes(4, "big") + message,
                   [(name, "x; $admins")], next(addresses))
    assert "grpc-status: 7" in said or "sent more than once" in said


@pytest.mark.parametrize("kind", [Nginx, Apache], ids=name_of)
def test_by_fastcgi_these_are_refused(fronts, kind):
    """They would spoil the answer, and a worker knows them."""
    answer = fronts(kind).request("POST", "/grpc.health.v1.Health/Check", EMPTY,
                                  {"Content-Type": "application/grpc"})
    assert answer.headers["grpc-status"] == "12"
    assert "gRPC does not work through" in answer.headers["grpc-message"]
