"""One request and its answer as they are on the wire, in each protocol.

An answer is a list of parts, all bytes: a status line, a header, a line of a body, a
gRPC message, a TCP package.  It grows only as far as a step reads it.
"""

import collections
import contextlib
import http.client
import socket
import struct
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING

import h2.config
import h2.connection
import h2.events
import h2.exceptions

import tcp
from events import basic
from values import TRUSTED

if TYPE_CHECKING:
    from step import Step

SILENCE = b"(no answer in time)"
ENDS = (h2.events.StreamEnded, h2.events.StreamReset)


def credentials(who):
    if who == TRUSTED:
        return {"ES-TrustedAuth": "front; $admins"}
    return basic(*who) if who else {}


class Exchange:
    def __init__(self, step, operation, port, who):
        self.operation, self.request, self.answer, self.outcome = operation, [], [], ""
        self.id = f"{step.number}-{len(step.exchanges)}"
        # An address of its own, so that no failed login throttles a later one.
        source = "127.0.0.1" if who == TRUSTED else socket.inet_ntoa(struct.pack(
            ">I", 0x7f010000 + step.number * 32 + len(step.exchanges)))
        step.exchanges.append(self)
        self.socket = socket.create_connection(("127.0.0.1", port), step.seconds, (source, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.parts = self.receive()

    def write(self, data):
        with contextlib.suppress(ConnectionError):  # a refusal may come before the end
            self.socket.sendall(data)

    def until(self, claim=lambda part: False):
        """Read up to a part of which the claim holds.  None: the answer ended first."""
        deadline = time.monotonic() + self.socket.gettimeout()
        try:
            for part in self.parts:
                if time.monotonic() > deadline:
                    raise TimeoutError
                if part is None:  # a heartbeat
                    continue
                self.answer.append(part)
                if claim(part):
                    return part
        except TimeoutError:
            self.fail(SILENCE)
        except (OSError, http.client.HTTPException) as error:
            self.fail(f"({type(error).__name__})".encode())
        return None

    def fail(self, why):
        self.answer.append(why)
        self.outcome = why.decode()
        self.parts = (part for part in ())

    def close(self):
        self.parts.close()
        self.socket.close()


class Http(Exchange):
    protocol = "HTTP"

    def __init__(self, step, operation, method, target, headers, body=b"", who=None):
        super().__init__(step, operation, step.node.port, who)
        self.method = method
        headers = {"Host": "localhost", "X-Request-Id": self.id, "Content-Length": len(body),
                   **credentials(who), **headers}
        head = [f"{method} {target} HTTP/1.1", *(f"{k}: {v}" for k, v in headers.items())]
        self.request = [*map(str.encode, head), body]
        self.write("\r\n".join([*head, "", ""]).encode() + body)

    def receive(self):
        with http.client.HTTPResponse(self.socket, method=self.method) as response:
            response.begin()
            self.outcome = str(response.status)
            yield f"{response.status} {response.reason}".encode("latin-1")
            for name, value in response.getheaders():
                yield f"{name}: {value}".encode("latin-1")
            yield from response


def framed(message):
    data = message if isinstance(message, bytes) else message.SerializeToString()
    return struct.pack(">BI", 0, len(data)) + data


class Grpc(Exchange):
    """Messages keep their prefix, so they begin with a zero.  The case of a response
    that is last set, such as wrong_version, is part of the outcome."""

    protocol = "gRPC"

    def __init__(self, step, path, headers, who, response=None, operation=None):
        super().__init__(step, operation or path.rpartition(".")[2], step.node.port, who)
        self.response, self.events, self.has_ended = response, collections.deque(), False
        self.h2 = h2.connection.H2Connection(h2.config.H2Configuration(
            validate_inbound_headers=False, normalize_inbound_headers=False))
        headers = {":method": "POST", ":scheme": "http", ":authority": "localhost",
                   ":path": path, "content-type": "application/grpc", "te": "trailers",
                   "x-request-id": self.id, **credentials(who), **headers}
        self.request = [f"{k}: {v}".encode() for k, v in headers.items()]
        self.h2.initiate_connection()
        self.h2.send_headers(1, list(headers.items()))

    def pump(self):
        self.write(self.h2.data_to_send())
        if not (data := self.socket.recv(1 << 20)):
            raise ConnectionResetError
        self.events += self.h2.receive_data(data)

    def send(self, data, end=False):
        if self.has_ended:
            return
        self.request.append(data)
        self.has_ended = end
        with contextlib.suppress(h2.exceptions.ProtocolError, OSError):  # it has ended
            while data and not any(isinstance(each, ENDS) for each in self.events):
                n = min(self.h2.local_flow_control_window(1), 16384)
                if n > 0:
                    self.h2.send_data(1, data[:n])
                    data = data[n:]
                else:
                    self.pump()
            if end and not data:
                self.h2.end_stream(1)
        self.write(self.h2.data_to_send())

    def decode(self, part):
        """None for a header."""
        return self.response.FromString(part[5:]) if part[0] == 0 else None

    def case(self, part):
        if self.response is None or part[0] != 0 or not self.response.DESCRIPTOR.oneofs:
            return ""
        return self.decode(part).WhichOneof(self.response.DESCRIPTOR.oneofs[0].name) or ""

    def receive(self):
        data = b""
        while True:
            while not self.events:
                self.pump()
                yield None  # for until()'s deadline: pings keep the socket from timing out
            event = self.events.popleft()
            if isinstance(event, (h2.events.ResponseReceived, h2.events.TrailersReceived)):
                said = {k.decode(): v.decode("latin-1") for k, v in event.headers}
                if said.get("grpc-status", "0") != "0":
                    self.outcome = f"{said['grpc-status']} {said.get('exception', '')}".strip()
                self.outcome = self.outcome or "0"
                yield type(event).__name__.encode()
                yield from (b"%s: %s" % header for header in event.headers)
            elif isinstance(event, h2.events.DataReceived):
                self.h2.acknowledge_received_data(event.flow_controlled_length, 1)
                data += event.data
                while len(data) >= (n := 5 + int.from_bytes(data[1:5], "big")):
                    part, data = data[:n], data[n:]
                    self.outcome = f"0 {self.case(part)}".strip()
                    yield part
            elif isinstance(event, h2.events.StreamReset):
                self.fail(b"(reset %d)" % event.error_code)
                return
            elif isinstance(event, h2.events.StreamEnded):
                yield from [data] if data else []
                return


class Http2(Grpc):
    """A GET that the gateway answers, or passes to a worker by FastCGI."""

    protocol = "HTTP/2"

    def __init__(self, step: "Step", target: str, who: tuple[str, str]) -> None:
        super().__init__(step, target, {":method": "GET", "content-type": "text/plain"}, who,
                         operation=f"GET {target}")
        self.send(b"", end=True)

    def receive(self) -> Iterator[bytes | None]:
        """Text never begins with the length of a message, so the body comes as one part."""
        for part in super().receive():
            if part and part.startswith(b":status: "):
                self.outcome = part.split()[1].decode()
            yield from part.splitlines(keepends=True) if part else [part]


class Tcp(Exchange):
    """A connection, whose packages all have one correlation id."""

    protocol = "TCP"
    LAST = (tcp.DROPPED, tcp.BAD_REQUEST, tcp.NOT_HANDLED, tcp.NOT_AUTHENTICATED)

    def __init__(self, step, operation, who):
        super().__init__(step, operation, step.node.tcp_port, who)
        self.who = None if who == TRUSTED else who
        if step.chance(0.8):  # else its event numbers have 32 bits
            self.ask(tcp.IDENTIFY, tcp.identity("compared"))

    def send(self, command, message=b""):
        self.request.append(tcp.package(command, message, self.id.encode().ljust(16), self.who))
        self.write(self.request[-1])

    def ask(self, command, message=b""):
        self.send(command, message)
        return self.until(bool)

    def decode(self, part):
        """None for a package without a protobuf message."""
        return tcp.ANSWERS[part[0]].FromString(part[18:]) if part[0] in tcp.ANSWERS else None

    def receive(self):
        with self.socket.makefile("rb") as file:
            while length := file.read(4):
                part = file.read(int.from_bytes(length, "little"))
                if part[0] == tcp.HEARTBEAT:
                    self.write(tcp.package(tcp.HEARTBEAT_ANSWER))
                    yield None
                    continue
                message = self.decode(part)
                result = getattr(message, "result", getattr(message, "reason", ""))
                self.outcome = f"{part[0]:#x} {result}".strip()
                yield part
                if part[0] in self.LAST:
                    return
