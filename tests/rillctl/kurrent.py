"""A small server that answers by gRPC as Event Store does from version 20 on.

Its events are those of event_store.py.  Its answers are made up, from what the
sources of each version say; VERSIONS has how they differ.  The same port speaks
HTTP/1.1, with AtomPub only if `has_atom`.  Each item of `faults` is how the next
forward read of $all ends, after half of its events: a status, or "cut".
"""

import base64
import datetime
import json
import socket
import urllib.parse
import uuid

import h2.config
import h2.connection
import h2.events

from calls import GOSSIP, STREAMS, pb, stream_name
from event_store import LOGIN, PLACE, TOMB, EventStore, Handler, bytes_of

GROUPS = "/event_store.client.persistent_subscriptions.PersistentSubscriptions/"
PROJECTIONS = "/event_store.client.projections.Projections/"
PASSWORDS = {"admin": "changeit", "bob": "pass phrase", "a@b": "p:@/?% ä"}
NOWHERE = 2**64 - 1

# anonymous: who has no account may read streams.  refusal: of a password, and of a
# service that is not there, by HTTP or by gRPC.  lists: groups, by gRPC.  lost: the
# status for a position at which no event begins.  places: events of a stream come
# with their positions.  more: fields that Rill has never heard of, in each message.
VERSIONS = {
    "20.10": {"anonymous": True, "refusal": "HTTP", "lists": False, "lost": 2,
              "places": False},
    "22.10": {"anonymous": True, "refusal": "HTTP", "lists": True, "lost": 2,
              "places": True},
    "24.10": {"anonymous": False, "refusal": "gRPC", "lists": True, "lost": 3,
              "places": True},
    "26": {"anonymous": False, "refusal": "gRPC", "lists": True, "lost": 3,
           "places": True, "more": b"\xfa\x01\x03new"},
}


class Refusal(Exception):
    """How a call ends: with a status of gRPC, or from 100 on of HTTP."""

    def __init__(self, status, message="", trailers=()):
        super().__init__(message)
        self.status, self.trailers = status, list(trailers)


def ticks(text):
    seconds, _, fraction = text.rstrip("Z").partition(".")
    moment = datetime.datetime.fromisoformat(seconds + "+00:00")
    return int(moment.timestamp()) * 10**7 + int(f"{fraction:0<7}")


def recorded(event, commit, prepare):
    number = uuid.UUID(event["eventId"]).bytes
    pairs = {"type": event["eventType"], "created": str(ticks(event["updated"])),
             "content-type": "application/json" if event["isJson"]
             else "application/octet-stream"}
    return pb.RecordedEvent(
        id=pb.Uuid(bits=pb.UuidBits(
            high=int.from_bytes(number[:8], "big", signed=True),
            low=int.from_bytes(number[8:], "big", signed=True))),
        stream=stream_name(event["streamId"]), number=event["eventNumber"],
        commit=commit, prepare=prepare, data=bytes_of(event),
        metadata=event.get("metaData", "").encode(errors="surrogateescape"),
        system_metadata=[pb.Pair(key=key.encode(), value=value.encode())
                         for key, value in pairs.items()])


def framed(message, more):
    raw = message if isinstance(message, bytes) else message.SerializeToString() + more
    return b"\0" + len(raw).to_bytes(4, "big") + raw


class Kurrent(EventStore):
    """One node; `members` are those of its cluster, the leader first."""

    def __init__(self, version="24.10", **more):
        super().__init__(version="20.10", **more)
        self.version, self.does = version, {**self.does, **VERSIONS[version]}
        self.handler, self.has_atom, self.members = Connection, False, [self]
        self.advertised = b"127.0.0.1"
        self.commits = {}  # of events in transactions, by their places
        self.infos = {}    # of groups: what differs from the usual
        self.logins = []   # of each call

    @property
    def node(self):
        return f"127.0.0.1:{self.port}"

    @property
    def url(self):
        return f"esdb://{self.node}" + ("" if self.certificate else "?tls=false")

    def append_transaction(self, events):
        """As clients of TCP could write them: one commit stands behind them all."""
        with self.lock:
            commit = self.end + PLACE * len(events)
            for event in events:
                self.commits[self.end] = commit
                self.append(**event)
            self.end += PLACE

    def position(self, stream, number):
        """As clients print it."""
        place = next(p for p, e in self.events
                     if (e["streamId"], e["eventNumber"]) == (stream, number))
        return f"C:{self.commits.get(place, place)}/P:{place}"

    def store_checkpoint(self, stream, group, place):
        name = f"$persistentsubscription-{stream}::{group}-checkpoint"
        self.append(streamId=name, eventNumber=len(self.of_stream(name)), isJson=True,
                    eventId=str(uuid.uuid4()), eventType="SubscriptionCheckpoint",
                    data=json.dumps(place if self.version == "20.10" else str(place)),
                    updated="2026-12-20T00:00:00Z")

    def sign_in(self, headers):
        """The login; None: nobody's."""
        if "authorization" not in headers:
            return None
        said = base64.b64decode(headers["authorization"].split()[1]).decode()
        login, _, password = said.partition(":")
        if PASSWORDS.get(login) != password:
            raise Refusal(401 if self.does["refusal"] == "HTTP" else 16)
        return login

    def call(self, headers, request):
        """Gives the messages of the answer."""
        path, login = headers[":path"], self.sign_in(headers)
        self.asked.append(path)
        self.logins.append(login)
        if path == GOSSIP:
            yield self.gossip()
        elif path == STREAMS + "Read":
            yield from self.read(pb.ReadRequest.FromString(request).options, login,
                                 headers.get("requires-leader") == "true")
        elif path == GROUPS + "List" and self.does["lists"]:
            yield self.list_groups()
        elif path == PROJECTIONS + "Statistics":
            for name, mode in ((b"$by_category", b"Continuous"), (b"totals", b"OneTime"),
                               (b"query", b"Transient")):
                yield pb.StandingResponse(standing=pb.Standing(name=name, mode=mode))
        else:
            known = path.startswith(GROUPS) or self.does["refusal"] == "gRPC"
            raise Refusal(12 if known else 404)

    def gossip(self):
        return pb.ClusterInfo(members=[pb.Member(
            state=8 if member is self.members[0] else 6, is_alive=True,
            address=pb.Address(host=member.advertised, port=member.port))
            for member in reversed(self.members)])

    def list_groups(self):
        if self is not self.members[0]:
            raise Refusal(14, "Server Is Not Ready")
        usual = {"start": "0", "timeout_ms": 700, "retries": 3, "live_buffer": 500,
                 "buffer": 500, "batch": 20, "strategy": "Pinned"}
        return pb.GroupsAnswer(groups=[pb.GroupInfo(
            stream=stream.encode(), group=name.encode(),
            **{**usual, **self.infos.get(name, {})}) for stream, name in self.groups])

    def read(self, options, login, requires_leader):
        is_all = options.WhichOneof("feed") == "all"
        if not all(map(options.WhichOneof, ("feed", "extent", "choice"))) or \
                not options.HasField("uuid_form"):
            raise Refusal(3, "Options are missing.")
        if login not in ("admin", "a@b") and (
                is_all or not (login or self.does["anonymous"])):
            raise Refusal(7, "Access Denied", [("exception", "access-denied")])
        if requires_leader and self is not self.members[0]:
            raise Refusal(5, "Leader info available", [
                ("exception", "not-leader"), ("leader-endpoint-host", "127.0.0.1"),
                ("leader-endpoint-port", str(self.members[0].port))])
        return self.read_all(options) if is_all else self.read_stream(options)

    def read_all(self, options):
        kind, given = options.all.WhichOneof("from"), options.all.position
        at = {"start": (0, 0), "end": (NOWHERE, NOWHERE)}.get(
            kind, (given.commit, given.prepare))
        if at[1] > at[0]:
            raise Refusal(2, "Exception was thrown by handler.")
        if kind == "position" and (at[0] - self.events[0][0]) % PLACE:
            raise Refusal(self.does["lost"], "Trying to read from an invalid position.")
        with self.lock:
            found = [((self.commits.get(p, p), p), e) for p, e in self.events]
        found = [each for each in found[::-1 if options.is_back else 1]
                 if (each[0] < at) == options.is_back][:min(options.count, self.max_page)]
        fault = self.faults.pop(0) if self.faults and not options.is_back else None
        for (commit, prepare), event in found[:len(found) // 2 if fault else None]:
            yield pb.ReadResponse(event=pb.ReadEvent(
                event=recorded(event, commit, prepare), position=commit))
        if isinstance(fault, bytes):
            yield fault
        elif fault:
            raise Refusal(fault, "Server Is Too Busy")

    def read_stream(self, options):
        name, given = options.stream.stream.name.decode(), options.stream
        at = TOMB if given.WhichOneof("from") == "end" else given.number
        found = [(p, e) for p, e in self.events[::-1 if options.is_back else 1]
                 if e["streamId"] == name and self.shows(e) and
                 (e["eventNumber"] <= at if options.is_back else e["eventNumber"] >= at)]
        if self.is_deleted(name):
            raise Refusal(9, f"Event stream '{name}' is deleted.", [("exception", "stream-deleted")])
        if not self.of_stream(name):
            yield pb.ReadResponse(not_found=pb.StreamNotFound(stream=given.stream))
        for place, event in found[:options.count]:
            place = place if self.does["places"] else NOWHERE
            parts = {"event": recorded(event, place, place)}
            if options.resolve_links and event["eventType"] == "$>":
                number, _, stream = bytes_of(event).decode().partition("@")
                target = self.find(stream, number)
                parts = {"link": parts["event"],
                         "event": target and recorded(target, NOWHERE, NOWHERE)}
            yield pb.ReadResponse(event=pb.ReadEvent(**parts))


class Connection(Handler):
    """HTTP/2 if the client begins with that, else as event_store.py."""

    def handle(self):
        if self.rfile.peek(3)[:3] != b"PRI":
            super().handle()
            return
        self.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.h2 = h2.connection.H2Connection(h2.config.H2Configuration(
            client_side=False, header_encoding="utf-8"))
        self.h2.initiate_connection()
        self.calls, self.complete = {}, []
        try:
            while True:
                self.exchange()
                while self.complete:
                    self.serve_call(self.complete.pop(0))
        except (EOFError, OSError):
            pass

    def do_GET(self):  # pylint: disable=invalid-name
        if self.path.startswith("/streams") and not self.store.has_atom:
            self.answer(404)
        elif self.path == "/info":
            self.answer(200, {"esVersion": self.store.version}, "application/json")
        else:
            super().do_GET()

    def exchange(self):
        """Send what there is, and wait for the client."""
        self.wfile.write(self.h2.data_to_send())
        if not (came := self.rfile.read1()):
            raise EOFError
        for each in self.h2.receive_data(came):
            if isinstance(each, h2.events.RequestReceived):
                self.calls[each.stream_id] = dict(each.headers), bytearray()
            elif isinstance(each, h2.events.DataReceived):
                self.calls[each.stream_id][1].extend(each.data)
            elif isinstance(each, h2.events.StreamEnded):
                self.complete.append(each.stream_id)

    def send(self, stream, body):
        while body:
            n = min(self.h2.local_flow_control_window(stream),
                    self.h2.max_outbound_frame_size)
            if n == 0:
                self.exchange()
            self.h2.send_data(stream, body[:n])
            body = body[n:]

    def serve_call(self, stream):
        (headers, request), body, end = self.calls.pop(stream), b"", Refusal(0)
        if self.store.certificate and self.connection.getpeercert():
            headers.setdefault("authorization", LOGIN)  # its own certificate is the administrator's
        head = [(":status", "200"), ("content-type", "application/grpc")]
        try:
            if headers[":method"] != "POST":
                self.h2.reset_stream(stream, 13)  # HTTP_1_1_REQUIRED
                return
            for message in self.store.call(headers, bytes(request[5:])):
                body += framed(message, self.store.does.get("more", b""))
        except Refusal as refusal:
            end = refusal
        trailers = [("grpc-status", str(end.status)), *end.trailers,
                    ("grpc-message", urllib.parse.quote(str(end)))]
        if end.status != "cut" and end.status >= 100:
            self.h2.send_headers(stream, [(":status", str(end.status))], True)
        elif end.status != "cut" and not body:
            self.h2.send_headers(stream, head + trailers, True)
        else:
            self.h2.send_headers(stream, head)
            self.send(stream, body[:-3] if end.status == "cut" else body)
            if end.status == "cut":
                self.wfile.write(self.h2.data_to_send())
                raise EOFError
            self.h2.send_headers(stream, trailers, True)
