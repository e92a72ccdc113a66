"""Appending, reading, subscribing and consuming, alike over HTTP, gRPC and TCP.

A connection is to one node.  Each of its requests has an answer that leaves no doubt,
or raises Doubt or Redirect; anything else that it raises is the node's fault.
Positions are those of HTTP, which count from 0.
"""

import collections
import contextlib
import http.client
import json
import urllib.parse
import uuid

import grpc

import calls
import tcp
from calls import pb
from events import ADMIN, ATOM, EVENTS
from group_calls import GroupClient
from groups import MESSAGES, group
from history import ANY, NO_STREAM, Event
from lab import HTTP_PORT, TCP_PORT

PAGE = 10

Reply = collections.namedtuple("Reply", "status headers body")
Appended = collections.namedtuple("Appended", "first current position")
Refused = collections.namedtuple("Refused", "current")


class Doubt(Exception):
    """No telling what came of a request."""


class Redirect(Exception):
    """The node names the master's host."""


def is_doubt(reply):
    return (reply is None or reply.status in (502, 503, 504) or
            # lighttpd's own: the worker died with the request.
            (reply.status == 500 and b"<html" in reply.body))


class Http:
    name, resumes = "HTTP", True  # the latter: a subscription, after a position

    def __init__(self, host, seconds):
        self.connection = http.client.HTTPConnection(host, HTTP_PORT, timeout=seconds)

    def close(self):
        self.connection.close()

    @staticmethod
    @contextlib.contextmanager
    def doubting():
        try:
            yield
        except (OSError, http.client.HTTPException) as e:
            raise Doubt(type(e).__name__) from None

    def request(self, statuses, method, path, body=None, headers=None):
        """The reply has one of statuses.  The body of a live feed is still to be read."""
        with self.doubting():
            self.connection.request(method, path, body, headers or {})
            response = self.connection.getresponse()
            is_live = response.getheader("Content-Type", "").startswith("text/event-stream")
            reply = Reply(response.status, response.headers,
                          response if is_live else response.read())
        if is_doubt(reply):
            raise Doubt(reply.status)
        if reply.status == 307:
            raise Redirect(urllib.parse.urlsplit(reply.headers["Location"]).hostname)
        assert reply.status in statuses, (method, path, reply.status, reply.body)
        return reply

    def append(self, stream, expected, ids, master=False, data="{}"):
        body = ",".join(f'{{"eventId":"{i}","eventType":"counted","data":{data}}}' for i in ids)
        reply = self.request((201, 400), "POST", "/streams/" + stream, f"[{body}]", {
            "Content-Type": EVENTS, "ES-ExpectedVersion": str(expected),
            "ES-RequireMaster": str(master)})
        assert "ES-CurrentVersion" in reply.headers, reply.body
        current = int(reply.headers["ES-CurrentVersion"])
        if reply.status == 400:
            return Refused(current)
        return Appended(int(reply.headers["Location"].rpartition("/")[2]), current,
                        int(reply.headers["ES-Position"]))

    def read(self, stream, master, minimum=None):
        """The newest events as (number, id), the newest first."""
        headers = {"Accept": ATOM, "ES-RequireMaster": str(master)}
        if minimum is not None:
            headers["ES-MinimumPosition"] = str(minimum)
        reply = self.request((200, 404), "GET",
                             f"/streams/{stream}/head/backward/{PAGE}?embed=rich", None, headers)
        entries = json.loads(reply.body)["entries"] if reply.status == 200 else []
        return tuple((entry["eventNumber"], entry["eventId"]) for entry in entries)

    def follow(self, after):
        """(position, Event) for all events after a position, as they are written."""
        place = {"Last-Event-ID": str(after)} if after >= 0 else {}
        feed = self.request((200,), "GET", "/streams/%24all", None, {
            "Accept": "text/event-stream", "ES-ResolveLinkTos": "False", **ADMIN, **place}).body
        with self.doubting(), feed:
            for line in feed:
                if line.startswith(b'data: {"streamId"') and line.endswith(b"\n"):
                    e = json.loads(line[len("data: "):])
                    yield e["position"], Event(e["streamId"], e["eventNumber"], e["eventId"])

    def take(self, stream, count):
        """Messages of the stream's group, as (number, id)."""
        reply = self.request((200,), "GET", group(stream, count) + "?embed=rich", None,
                             {"Accept": MESSAGES})
        return [(e["eventNumber"], e["eventId"]) for e in json.loads(reply.body)["entries"]]

    def ack(self, stream, ids):
        self.request((202,), "POST", group(stream, "ack") + "?ids=" + ",".join(ids), "")


class Grpc:
    name, resumes = "gRPC", True
    DOUBTS = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED,
              grpc.StatusCode.ABORTED, grpc.StatusCode.CANCELLED)
    SIGNED_IN = [("authorization", ADMIN["Authorization"])]

    def __init__(self, host, seconds):
        self.client = GroupClient(f"{host}:{HTTP_PORT}", seconds)

    def close(self):
        self.client.channel.close()

    @contextlib.contextmanager
    def doubting(self, has_long_messages=False):
        """If a worker ends within a long message, no status can follow, only a reset."""
        try:
            yield
        except grpc.RpcError as e:
            said = dict(e.trailing_metadata() or ())
            if said.get("exception") == "not-leader":
                raise Redirect(said["leader-endpoint-host"]) from None
            is_reset = e.code() == grpc.StatusCode.INTERNAL and "RST_STREAM" in e.details()
            if e.code() in self.DOUBTS or has_long_messages and is_reset:
                raise Doubt(e.code().name) from None
            raise AssertionError((e.code(), e.details(), said)) from None

    @staticmethod
    def requires(master):
        return [("requires-leader", str(master).lower())]

    def append(self, stream, expected, ids, master=False):
        with self.doubting():
            answer = self.client.append(
                stream, *(calls.event(event_id=i) for i in ids), headers=self.requires(master),
                version={ANY: "any", NO_STREAM: "no_stream"}.get(expected, expected))
        if answer.HasField("wrong_version"):
            told = answer.wrong_version
            return Refused(told.number if told.HasField("number") else NO_STREAM)
        last = answer.appended.number
        return Appended(last - len(ids) + 1, last, answer.appended.position.commit - 1)

    def read(self, stream, master):
        with self.doubting():
            messages = self.client.read(stream, PAGE, self.requires(master), start="end",
                                        back=True)
        return tuple((m.event.event.number, m.event.event.id.text.decode())
                     for m in messages if m.HasField("event"))

    def follow(self, after):
        with self.doubting(has_long_messages=True):  # the ballast of faults.py
            for m in self.client.call_read(
                    calls.read_request(start=after + 1 if after >= 0 else "start"),
                    self.SIGNED_IN):
                if m.HasField("event"):
                    e = m.event.event
                    yield e.commit - 1, Event(e.stream.name.decode(), e.number,
                                              e.id.text.decode())

    def consume(self, stream):
        """Messages as (number, id); each is acknowledged when the next is asked for."""
        with self.doubting(), self.client.consume(stream) as consumer:
            for m in consumer.call:
                if m.HasField("event"):
                    yield m.event.event.number, m.event.event.id.text.decode()
                    consumer.ack(m.event)


def text_of(event_id):
    return str(uuid.UUID(bytes_le=event_id))


class Exact:
    """A socket's file, for which an end amid a package is an error."""

    def __init__(self, file):
        self.file, self.close = file, file.close

    def read(self, n):
        if len(data := self.file.read(n)) < n:
            raise ConnectionResetError
        return data


class Tcp:
    name, resumes = "TCP", False

    def __init__(self, host, seconds):
        with self.doubting():
            self.connection = tcp.Connection(TCP_PORT, name=None, host=host)
        self.connection.socket.settimeout(seconds)
        self.connection.file = Exact(self.connection.file)
        with self.doubting():
            self.connection.send(tcp.IDENTIFY, tcp.identity("faults"))

    def close(self):
        self.connection.close()

    @staticmethod
    @contextlib.contextmanager
    def doubting():
        try:
            yield
        except OSError as e:
            raise Doubt(type(e).__name__) from None

    def hear(self, correlation, *commands):
        """The next package that has this id, which is one of these."""
        with self.doubting():
            while (came := self.connection.receive()).id != correlation:
                if came.command == tcp.HEARTBEAT:
                    self.connection.send(tcp.HEARTBEAT_ANSWER, correlation=came.id)
        if came.command == tcp.DROPPED and came.message.reason == came.message.UNSUBSCRIBED:
            raise Doubt("dropped")
        if came.command == tcp.NOT_HANDLED and came.message.HasField("master"):
            raise Redirect(came.message.master.host.decode())
        if came.command == tcp.NOT_HANDLED:
            raise Doubt("not ready")
        if came.command == tcp.BAD_REQUEST and "disk is full" in came.message:
            raise Doubt("disk full")
        assert came.command in commands, came
        return came.message

    def send(self, *request):
        with self.doubting():
            return self.connection.send(*request)

    def call(self, command, *request):
        return self.hear(self.send(command, *request), command + 1)

    def append(self, stream, expected, ids, master=False):
        answer = self.call(tcp.APPEND, tcp.appending(
            stream, *(tcp.event(event_id=uuid.UUID(i)) for i in ids), version=expected,
            needs_master=master))
        if answer.result == tcp.TIMED_OUT:
            raise Doubt("commit timeout")
        if answer.result == tcp.WRONG_VERSION:
            return Refused(answer.current)
        assert answer.result == tcp.DONE, answer
        return Appended(answer.first, answer.last, answer.commit - 1)

    def read(self, stream, master):
        page = self.call(tcp.READ_BACK, pb.TcpReadStream(
            stream=stream.encode(), count=PAGE, needs_master=master, **{"from": -1}))
        assert page.result in (page.FOUND, page.NO_STREAM), page
        return tuple((e.event.number, text_of(e.event.id)) for e in page.events)

    def follow(self, _after):
        correlation = self.send(tcp.SUBSCRIBE, pb.TcpSubscribe(), tcp.ADMIN)
        self.hear(correlation, tcp.SUBSCRIBED)
        while True:
            came = self.hear(correlation, tcp.EVENT).event
            e = came.event
            yield came.commit - 1, Event(e.stream.decode(), e.number, text_of(e.id))

    def consume(self, stream):
        with self.doubting():
            correlation = self.connection.consume(stream)
            self.hear(correlation, tcp.CONSUMING)
            while True:
                message = self.hear(correlation, tcp.MESSAGE)
                yield message.event.event.number, text_of(message.event.event.id)
                self.connection.answer_for(correlation, message)


PROTOCOLS = [Http, Grpc, Tcp]
