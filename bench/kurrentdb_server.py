"""A running server that a connection string names, and what to say if it cannot be used.

Its calls go through h2, because grpcio cannot accept a certificate without checking it.
"""

import dataclasses
import json
import os
import socket
import ssl
import struct
import urllib.parse

import h2.connection
import h2.events
import h2.exceptions

from calls import FEATURES, NOTHING, STREAMS, Client, event, pb, read_request
from events import basic
from load import run
from parts import calls

EXAMPLE = "'kurrentdb://admin:PASSWORD@localhost:2113?tls=false'"
SCHEMES = ("kurrentdb", "kurrent", "kdb", "esdb")
CONNECT_SECONDS, CALL_SECONDS = 10, 3600  # a search of $all may read the whole store
MESSAGE_HEAD = struct.Struct(">BI")
PERMISSION_DENIED, UNAUTHENTICATED = "7", "16"


class Refusal(Exception):
    """Its text is for the user, and has no password."""


@dataclasses.dataclass
class Server:
    host: str
    port: int
    has_tls: bool = False
    is_verified: bool = True
    ca_file: str | None = None
    authorization: str = dataclasses.field(default="", repr=False)  # empty: no call signs in
    pid: int | None = None

    @property
    def address(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"

    def load(self, *what: object, options: tuple = ()) -> str:
        """Run clients/calls.c, and return what it prints."""
        tls = "" if not self.has_tls else ",verify" if self.is_verified else ",tls"
        trusted = {"SSL_CERT_FILE": self.ca_file} if self.ca_file else {}
        try:
            return run(*calls.command(self.address + tls, *what, options=options),
                       env={**os.environ, **trusted, "RILL_AUTHORIZATION": self.authorization})
        except RuntimeError as error:
            raise Refusal(f"the load failed at {self.address}: {str(error).splitlines()[-1]}") from None

    def make(self, *what: object, options: tuple = ()) -> dict:
        return json.loads(self.load(*what, options=options))

    def version(self) -> str:
        features = pb.SupportedMethods.FromString(self.call(FEATURES, NOTHING)[0])
        if not any(each.method == "batchappend" for each in features.methods):
            raise Refusal(f"{self.address} has no BatchAppend, which came with Event Store 21.10")
        return features.server_version

    def first_record(self, stream: str | None = None, **how: object) -> object | None:
        """Of a read with the options of read_request()."""
        messages = map(pb.ReadResponse.FromString,
                       self.call(STREAMS + "Read", read_request(stream, count=1, **how)))
        return next((each.event.event for each in messages if each.HasField("event")), None)

    def mark(self, stream: str) -> int:
        """Append an event, and return its position."""
        response, = self.call(STREAMS + "Append", Client.write_options(stream),
                              pb.AppendRequest(event=event(kind="benched")))
        return pb.AppendResponse.FromString(response).appended.position.commit

    def call(self, path: str, *requests: object) -> list[bytes]:
        """The messages of the response."""
        sent = b"".join(MESSAGE_HEAD.pack(0, each.ByteSize()) + each.SerializeToString() for each in requests)
        with self.connect() as connection:
            try:
                headers, body = self.exchange(connection, path, sent)
            except (OSError, h2.exceptions.H2Error):
                headers, body = {}, b""
        self.check_status(headers)
        messages = []
        while body:
            end = MESSAGE_HEAD.size + MESSAGE_HEAD.unpack_from(body)[1]
            messages.append(body[MESSAGE_HEAD.size:end])
            body = body[end:]
        return messages

    def check_status(self, headers: dict[str, str]) -> None:
        status = headers.get("grpc-status")
        if status == UNAUTHENTICATED or headers.get(":status") == "401":
            raise Refusal(f"{self.address} does not accept that login and password" if self.authorization
                          else f"{self.address} wants a sign-in.  Put an administrator's into the URL: {EXAMPLE}")
        if status == PERMISSION_DENIED:
            raise Refusal(f"{self.address} denies access.  The URL needs an account of $admins, to read $all")
        if status is None:
            raise Refusal(f"{self.address} does not answer as a gRPC server does.  Name its HTTP port, usually 2113"
                          + ("" if self.has_tls else ", and leave out tls=false if it has TLS"))
        if status != "0":
            raise Refusal(f"{self.address} answers with gRPC status {status}: "
                          + urllib.parse.unquote(headers.get("grpc-message", "")))

    def exchange(self, connection: socket.socket, path: str, sent: bytes) -> tuple[dict[str, str], bytes]:
        """The response's headers with its trailers, and its body."""
        session, headers, body = h2.connection.H2Connection(), {}, b""
        session.initiate_connection()
        session.send_headers(1, [
            (":method", "POST"), (":scheme", "https" if self.has_tls else "http"), (":path", path),
            (":authority", self.address), ("content-type", "application/grpc"), ("te", "trailers"),
            *[("authorization", self.authorization)] * bool(self.authorization)])
        session.send_data(1, sent, end_stream=True)
        while "grpc-status" not in headers:
            connection.sendall(session.data_to_send())
            if not (received := connection.recv(1 << 16)):
                break
            connection.settimeout(CALL_SECONDS)
            for each in session.receive_data(received):
                if isinstance(each, (h2.events.ResponseReceived, h2.events.TrailersReceived)):
                    headers |= {name.decode(): value.decode() for name, value in each.headers}
                elif isinstance(each, h2.events.DataReceived):
                    body += each.data
                    session.acknowledge_received_data(each.flow_controlled_length, 1)
                elif isinstance(each, (h2.events.StreamEnded, h2.events.StreamReset)):
                    return headers, body
        return headers, body

    def connect(self) -> socket.socket:
        context = self.tls_context() if self.has_tls else None
        try:
            plain = socket.create_connection((self.host, self.port), CONNECT_SECONDS)
        except OSError as error:
            raise Refusal(f"cannot connect to {self.address}: {error.strerror or error}.  "
                          "Is the server running, and is that its HTTP port?") from None
        try:
            return context.wrap_socket(plain, server_hostname=self.host) if context else plain
        except ssl.SSLCertVerificationError as error:
            raise Refusal(f"the certificate of {self.address} is not trusted: {error.verify_message.rstrip('.')}.  "
                          "Add tlsCaFile=FILE to the URL, or tlsVerifyCert=false") from None
        except OSError:
            raise Refusal(f"{self.address} does not speak TLS.  Add tls=false to the URL") from None

    def tls_context(self) -> ssl.SSLContext:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.set_alpn_protocols(["h2"])
        if not self.is_verified:
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        elif self.ca_file is None:
            context.load_default_certs()
        else:
            try:
                context.load_verify_locations(self.ca_file)
            except OSError:
                raise Refusal(f"tlsCaFile: cannot read a PEM certificate from {self.ca_file}") from None
        return context


def parse_switch(options: dict[str, str], name: str) -> bool:
    value = options.get(name.lower(), "true").lower()
    if value not in ("true", "false"):
        raise Refusal(f"{name} in the URL is true or false")
    return value == "true"


def parse(url: str) -> Server:
    """Options that only tune a client are ignored."""
    if "," in url.rpartition("@")[2].partition("?")[0]:
        raise Refusal("the URL names several nodes.  Name only the leader")
    try:
        parts = urllib.parse.urlsplit(url)
        port = parts.port or 2113
    except ValueError:
        parts = None
    if not parts or parts.scheme.removesuffix("+discover") not in SCHEMES or not parts.hostname \
            or "@" in parts.path + parts.query + parts.fragment:
        raise Refusal(f"the URL must look like {EXAMPLE}.  In a password, write / ? # as %2F %3F %23")
    options = {name.lower(): value for name, value in urllib.parse.parse_qsl(parts.query)}
    if "usercertfile" in options:
        raise Refusal("the benchmark cannot sign in with a certificate.  Put a login and password into the URL")
    account = [urllib.parse.unquote(each or "") for each in (parts.username, parts.password)]
    return Server(parts.hostname, port, parse_switch(options, "tls"), parse_switch(options, "tlsVerifyCert"),
                  options.get("tlscafile"), basic(*account)["Authorization"] if parts.username else "")
