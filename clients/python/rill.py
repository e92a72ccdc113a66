"""A client for the Rill event store: one file, Python 3.9 or later, no dependencies.

    import rill

    client = rill.Client("http://127.0.0.1:2113")
    client.append("basket-7", rill.NewEvent("item-added", {"item": "tea"}))
    for event in client.read("basket-7"):
        print(event.number, event.type, event.data)

Every request is safe to send twice, so the client retries after a lost connection or
a 5xx response. Threads can share a Client. Durations are in seconds.

Copy this file into your project, or install it as docs/libraries.md describes.
BSD 2-clause licence; see LICENSE in Rill's repository.
"""

from __future__ import annotations

import base64
import contextlib
import decimal
import http.client
import json
import logging
import math
import os
import random
import re
import socket
import ssl
import threading
import time
import uuid
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime, timezone
from typing import Any, Literal, TypeVar
from urllib.parse import quote, urlsplit

__version__ = "0.6.0"

# Expected versions, in addition to the number of a stream's last event.
ANY = -2
NO_STREAM = -1
STREAM_EXISTS = -4

_LINES = {"Accept": "application/x-ndjson"}
_GIVE_BACK = "nack?action=retry&after=0&"  # With "after", it does not count as a retry.
_MAX_REASON = 500  # bytes; it is sent in a URL
_CONNECTION_ERRORS = (OSError, http.client.HTTPException)
_E = TypeVar("_E", bound="Event")
_log = logging.getLogger("rill")


class RillError(Exception):
    """A request failed. The message is the server's; `status` is the HTTP status, if any."""

    def __init__(self, message: str, status: int | None = None) -> None:
        super().__init__(message)
        self.status = status


class WrongVersionError(RillError):
    """`stream` is at `current_version`, not at the one you expected. Nothing was written."""

    stream: str
    current_version: int


class ConditionFailedError(RillError):
    """The event at `position` matches `fail_if_events_match`. Nothing was written.

    The event's other facts are None if you may not read its stream.
    """

    position: int
    stream: str | None
    number: int | None
    type: str | None
    id: str | None


class AlreadyDoneError(RillError):
    """A message in `done` is no longer yours to acknowledge. Nothing was written."""


class AccessDeniedError(RillError):
    """The credentials are wrong, or the account lacks the permission."""


class NotFoundError(RillError):
    """The consumer group does not exist."""


class StreamDeletedError(RillError):
    """The stream was hard-deleted, or soft-deleted and you expected STREAM_EXISTS."""


class UnavailableError(RillError):
    """The retries ran out. A write may or may not have happened."""


@dataclass(frozen=True)
class NewEvent:
    """An event to append. `data` is bytes, or anything that json.dumps() accepts.

    Without an `id`, each call to append() generates one. Supply a UUID to make the
    append idempotent across calls and restarts too. `tags` are added to "$tags" in the
    metadata, which then cannot be bytes.
    """

    type: str
    data: Any = field(default_factory=dict)
    metadata: Mapping[str, Any] | bytes | None = None
    id: uuid.UUID | str | None = None
    tags: str | Sequence[str] = ()


@dataclass(frozen=True)
class Match:
    """The events that have one of the `types`, if any are given, and all of the `tags`.

    A query is one Match or a list, and selects the events that fit any of them.
    An empty list selects every event.
    """

    types: str | Sequence[str] = ()
    tags: str | Sequence[str] = ()


@dataclass(frozen=True)
class Write:
    """One stream's part of append_many(). Without events it is only a condition."""

    stream: str
    events: NewEvent | Sequence[NewEvent] = ()
    expected_version: int = ANY


@dataclass(frozen=True)
class Appended:
    """The result of an append to one stream."""

    version: int  # the number of the last event you appended: expect it next time
    position: int | None  # of the request's last event in $all; None if since scavenged
    duplicate: bool  # the events were already there, perhaps from an automatic retry


@dataclass
class Event:
    """A stored event. `data` and `metadata` are parsed if they are JSON, else bytes."""

    stream: str
    number: int  # in its own stream
    position: int  # in $all
    offset: int  # in the stream or index you are reading: the value for `start` and `after`
    type: str
    id: str
    time: datetime
    data: Any
    metadata: Any  # {} if there is none
    # Sorted. Those that come from the server's rules are only included if you used a query.
    tags: list[str] = field(default_factory=list, init=False)


class Events(list[Event]):
    """The result of Client.query(). Pass its `after` to an append with the same query."""

    after: int = -1


@dataclass
class Message(Event):
    """An event delivered by a consumer group."""

    message_id: str
    group: Group = field(repr=False)
    settled: bool = False  # you have acknowledged, retried or parked it

    def __post_init__(self) -> None:
        self._order_key: str | None = None  # shared by messages that must stay in order
        self._retried = False


class Client:
    """A connection pool for one node, or for the nodes of a cluster.

    `timeout` limits how long the client waits for a silent node, and `retry_for` how
    long it retries a request. With `require_master`, the master serves every request.
    The client only ever connects to the `urls` you list, even when it is redirected.

    `token` is a bearer token, or a function that returns one. The function is called
    again shortly before its token expires, and if the server refuses it.
    """

    def __init__(self, urls: str | Sequence[str] = "http://127.0.0.1:2113", *,
                 user: str | None = None, password: str = "", require_master: bool = False,
                 timeout: float = 10, retry_for: float = 30,
                 ssl_context: ssl.SSLContext | None = None,
                 token: str | Callable[[], str] | None = None) -> None:
        if user is not None and token is not None:
            raise ValueError("Pass either user or token, not both.")
        headers = {"ES-RequireMaster": "True"} if require_master else {}
        if user is not None:
            headers["Authorization"] = "Basic " + _base64(f"{user}:{password}".encode())
        self._nodes = _Nodes(_names(urls), headers, timeout, retry_for, ssl_context)
        if token is not None:
            self._nodes.token = _Token(token)

    def __enter__(self) -> Client:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Close the idle connections."""
        self._nodes.close()

    def append(self, stream: str, events: NewEvent | Sequence[NewEvent], *,
               expected_version: int = ANY, done: Message | Sequence[Message] = (),
               fail_if_events_match: Match | Sequence[Match] | None = None,
               after: int | None = None) -> Appended:
        """Append events and acknowledge the messages in `done`, all or nothing.

        Raises ConditionFailedError if the query `fail_if_events_match` selects an event.
        With `after`, only events after that position count.
        """
        return self.append_many([Write(stream, events, expected_version)], done=done,
                                fail_if_events_match=fail_if_events_match, after=after)[stream]

    def append_many(self, writes: Iterable[Write], *, done: Message | Sequence[Message] = (),
                    fail_if_events_match: Match | Sequence[Match] | None = None,
                    after: int | None = None) -> dict[str, Appended]:
        """Like append(), for several streams. Returns a result for each one with events."""
        messages = [done] if isinstance(done, Message) else list(done)
        groups: dict[str, list[str]] = {}
        for message in messages:
            name = f"{message.group.stream}/{message.group.name}"
            groups.setdefault(name, []).append(message.message_id)
        body = _json({
            "append": [_encode_write(write) for write in writes],
            "done": [{"subscription": name, "events": ids} for name, ids in groups.items()],
            **_encode_condition(fail_if_events_match, after)})
        try:
            result = json.loads(self._nodes.request(_Request("POST", "/streams", body=body)).body)
        except ConditionFailedError as error:
            self._nodes.saw(error.position)  # The next query must include that event.
            raise
        self._nodes.saw(result.get("position", -1))
        for message in messages:
            message.settled = True
        return {each["stream"]: Appended(each["currentVersion"], result.get("position"),
                                         result["repeated"])
                for each in result["streams"]}

    def query(self, query: Match | Sequence[Match] = (), *, after: int | None = None,
              before: int | None = None, backwards: bool = False,
              limit: int | None = None) -> Events:
        """Return the events that a query selects, from all streams, in the order of "$all".

        `after` and `before` are positions, and are not included.
        """
        body: dict[str, Any] = {"query": _encode_query(query), "backwards": backwards,
                                "after": -1 if after is None else after}
        if before is not None:
            body["before"] = before
        events, reached = Events(), -1
        events.after = body["after"]
        left = math.inf if limit is None else limit
        while left > 0:
            # If another node serves the next page, it must not be behind this one.
            page = _parse(self._nodes.request(_Request(
                "POST", "/query", body=_json({**body, "limit": min(left, 1000)}),
                minimum_position=reached)).body)
            events.extend(_decode_event(Event, line) for line in page["events"])
            left -= len(page["events"])
            if reached < 0 or not backwards:  # Backwards, later pages skip what is new.
                events.after = reached = page["after"]
            if not page["more"]:
                break
            bound = "before" if backwards else "after"
            body[bound] = page[bound]
        return events

    def decide(self, query: Match | Sequence[Match],
               decision: Callable[[Events], Write | Iterable[Write] | None], *,
               max_attempts: int = 30) -> dict[str, Appended]:
        """Append what `decision` returns for a query's events, unless they are out of date.

        If another matching event gets in first, this runs the query and calls `decision`
        again, and after `max_attempts` raises ConditionFailedError. Returns what
        append_many() does, or {} if `decision` returns nothing to write.
        """
        attempts = 0
        while True:
            events = self.query(query)  # All of them, as earlier ones may have been deleted.
            decided = decision(events)
            writes = [decided] if isinstance(decided, Write) else list(decided or ())
            if not writes:
                return {}
            try:
                return self.append_many(writes, fail_if_events_match=query, after=events.after)
            except ConditionFailedError:
                attempts += 1
                if attempts >= max_attempts:
                    raise
            _back_off(attempts - 2)  # The first retry is immediate.

    def read(self, stream: str, *, start: int | None = None, backwards: bool = False,
             limit: int | None = None, types: str | Sequence[str] = (),
             streams: str | Sequence[str] = (), since: datetime | None = None,
             page_size: int = 500) -> Iterator[Event]:
        """Iterate over a stream, an index or "$all", fetching pages as they are needed.

        `start` is the offset of the first event to return. A stream that does not exist
        has no events. In `types` and `streams`, a final * matches any suffix.
        """
        path, query = "/streams/" + _segment(stream), "&".join(_filter(types, streams, since))
        direction = "backward" if backwards else "forward"
        if start is None:
            page = "head" if backwards else "0"
        else:  # A backward page of $all starts below its position, not at it.
            page = str(start + 1 if backwards and stream == "$all" else start)
        left = math.inf if limit is None else limit
        while left > 0:
            count = int(min(page_size, left))
            try:
                response = self._nodes.request(
                    _Request("GET", f"{path}/{page}/{direction}/{count}?{query}", _LINES))
            except NotFoundError:
                return
            except RillError as error:
                if error.status != 413 or count == 1:
                    raise
                page_size = math.ceil(count / 4)  # The events are too large for one page.
                continue
            for line in response.body.splitlines():
                left -= 1
                yield _decode_event(Event, _parse(line))
            link = re.search(rf"/(\w+)/{direction}/\d+[?>]", response.headers.get("Link", ""))
            if not link:
                return
            page = link[1]

    def follow(self, stream: str, *, after: int | Literal["end"] | None = None,
               last: int | None = None, types: str | Sequence[str] = (),
               streams: str | Sequence[str] = (), since: datetime | None = None,
               query: Match | Sequence[Match] | None = None,
               on_caught_up: Callable[[], object] | None = None,
               on_start_over: Callable[[], object] | None = None,
               idle_timeout: float = 45) -> Feed:
        """Iterate over the existing events, then over each new one as it is written.

        The feed starts at the first event, `after` an offset or "end", or with the `last`
        so many events. It reconnects for as long as it takes, without gaps or duplicates,
        also when the server's heartbeat has been missing for `idle_timeout`.
        With a `query`, it has only the events that the query selects.

        `on_caught_up` is called once, after the existing events. If a restored backup has
        fewer events than you have seen, `on_start_over` is called and the feed restarts
        from the first event; without that callback, the feed raises RillError.
        """
        if after is not None and last is not None:
            raise ValueError("Pass either after or last, not both.")
        start = f"after={-1 if after is None else after}" if last is None else f"last={last}"
        filters = _filter(types, streams, since)
        if query is not None:
            filters += ["query=" + quote(_json(_encode_query(query)), safe=""), "withTags=true"]
        path = f"/streams/{_segment(stream)}?" + "&".join([*filters, ""])
        return Feed(self._nodes, path, start, idle_timeout, on_caught_up, on_start_over)

    def group(self, stream: str, name: str) -> Group:
        """Refer to a consumer group of a stream, an index or "$all". Sends no request."""
        return Group(self._nodes, stream, name)

    def get_metadata(self, stream: str) -> dict[str, Any]:
        """Return a stream's metadata, or {} if it has none."""
        try:
            response = self._nodes.request(
                _Request("GET", f"/streams/{_segment(stream)}/metadata"))
        except NotFoundError:
            return {}
        return dict(json.loads(response.body or "{}"))

    def set_metadata(self, stream: str, metadata: Mapping[str, Any], *,
                     expected_version: int = ANY) -> Appended:
        """Replace a stream's metadata. The version is that of the stream "$$" + stream."""
        return self.append("$$" + stream, NewEvent("$metadata", dict(metadata)),
                           expected_version=expected_version)

    def delete(self, stream: str, *, expected_version: int = ANY, hard: bool = False) -> None:
        """Delete a stream's events. After a `hard` delete its name can never be used again."""
        headers = {"ES-ExpectedVersion": str(expected_version), "ES-HardDelete": str(hard)}
        try:
            self._nodes.request(_Request("DELETE", "/streams/" + _segment(stream), headers))
        except StreamDeletedError:  # Possibly by an earlier attempt whose response was lost.
            if expected_version == STREAM_EXISTS:
                raise
        except WrongVersionError as error:
            error.stream = stream
            raise


class Feed:
    """The result of Client.follow(): iterate over it. A second loop resumes the first."""

    def __init__(self, nodes: _Nodes, path: str, start: str, idle_timeout: float,
                 on_caught_up: Callable[[], object] | None,
                 on_start_over: Callable[[], object] | None) -> None:
        self._nodes, self._path, self._start = nodes, path, start
        self._idle_timeout = idle_timeout
        self._on_caught_up, self._on_start_over = on_caught_up, on_start_over
        self._caught_up = self._closed = False
        self._socket: socket.socket | None = None

    def close(self) -> None:
        """End the loop. You can call this from a callback, a signal handler or any thread."""
        self._closed = True
        if self._socket:
            with contextlib.suppress(OSError):
                # Not SSLSocket.shutdown(), which is unsafe while another thread reads.
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)

    def __iter__(self) -> Iterator[Event]:
        failures = 0
        while not self._closed:
            failures += 1
            for fields in self._connect():
                if self._closed:
                    return
                kind = fields.get(b"event")
                if kind == b"starts-over":
                    self._start_over()
                if b"id" in fields:
                    self._start = f"after={int(fields[b'id'])}"
                if kind == b"caught-up" and not self._caught_up:
                    self._caught_up = True
                    if self._on_caught_up:
                        self._on_caught_up()
                elif kind is None and b"data" in fields:
                    failures = 0
                    yield _decode_event(Event, _parse(fields[b"data"]))
            if not self._closed:
                _back_off(failures)

    def _start_over(self) -> None:
        if not self._on_start_over:
            raise RillError("The feed has fewer events than you have seen, probably because a "
                            "backup was restored. Pass on_start_over to read it from the start.")
        self._caught_up = False
        self._on_start_over()

    def _connect(self) -> Iterator[dict[bytes, bytes]]:
        """Yield the complete server-sent events of one connection, however it ends."""
        try:
            response = self._nodes.request(_Request(
                "GET", self._path + self._start, {"Accept": "text/event-stream"},
                cancelled=lambda: self._closed, streaming=True))
        except UnavailableError as error:
            if not self._closed:
                _log.warning("The feed is disconnected and keeps trying: %s", error)
            return
        assert response.stream
        self._socket, lines = response.stream
        fields: dict[bytes, bytes] = {}
        served = False
        with contextlib.closing(self._socket), lines, contextlib.suppress(*_CONNECTION_ERRORS):
            self._socket.settimeout(self._idle_timeout)
            while not self._closed and (line := lines.readline()):
                if line.rstrip(b"\r\n"):
                    name, _, value = line.partition(b":")
                    fields[name] = value.strip()
                elif line.endswith(b"\n"):
                    served = served or b"id" in fields
                    yield fields
                    fields = {}
        if not served:  # A node that is not ready sends feeds a comment instead of a 503.
            self._nodes.avoid(response.url)


class Group:
    """A consumer group, from Client.group(). Each message goes to one of its consumers."""

    def __init__(self, nodes: _Nodes, stream: str, name: str) -> None:
        if "/" in name:
            raise ValueError("The name of a consumer group cannot contain a slash.")
        self.stream, self.name = stream, name
        self._nodes, self._path = nodes, f"/subscriptions/{_segment(stream)}/{_segment(name)}"

    def create(self, *, start: int | Literal["end"] = 0, message_timeout: float = 10,
               max_retries: int = 10, pinned: bool = False, types: str | Sequence[str] = (),
               streams: str | Sequence[str] = (), acl: str | Sequence[str] = (),
               retry_delay: float | None = None, max_retry_delay: float | None = None) -> bool:
        """Create the group, as an administrator. If it exists, change nothing and return False.

        A message that is not acknowledged within `message_timeout` is redelivered, and
        parked after `max_retries`. A `pinned` group delivers the events of each stream one
        at a time, in order. `types` and `streams` filter a group of "$all". `acl` lists the
        accounts and account groups that are allowed to consume. The first retry of a
        message waits for `retry_delay` (default 0), and each later one for twice as long
        as the last, up to `max_retry_delay` (default 60).
        """
        settings: dict[str, Any] = {
            "startFrom": -1 if start == "end" else start,
            "messageTimeoutMilliseconds": math.ceil(message_timeout * 1000),
            "maxRetryCount": max_retries,
            "namedConsumerStrategy": "Pinned" if pinned else "RoundRobin"}
        if types or streams:
            settings["filter"] = {key: _names(names) for key, names in
                                  (("type", types), ("stream", streams)) if names}
        if acl:
            settings["acl"] = _names(acl)
        if retry_delay is not None:
            settings["retryDelayMilliseconds"] = math.ceil(retry_delay * 1000)
        if max_retry_delay is not None:
            settings["maxRetryDelayMilliseconds"] = math.ceil(max_retry_delay * 1000)
        try:
            self._nodes.request(_Request("PUT", self._path, body=_json(settings)))
        except RillError as error:
            if error.status != 409:
                raise
            return False
        return True

    def delete(self) -> None:
        """Delete the group and its parked messages, if it exists, as an administrator."""
        with contextlib.suppress(NotFoundError):
            self._nodes.request(_Request("DELETE", self._path))

    def info(self) -> dict[str, Any]:
        """Return the settings and counters that /openapi.json describes."""
        return dict(json.loads(self._nodes.request(_Request("GET", self._path + "/info")).body))

    def receive(self, count: int = 1, *, wait: float = 0) -> list[Message]:
        """Fetch up to `count` messages (at most 100). If there are none, `wait` for one."""
        return self._receive(count, math.ceil(wait))

    def ack(self, messages: Message | Sequence[Message]) -> None:
        """Acknowledge messages, so that they are never redelivered."""
        self._settle("ack?", messages)

    def retry(self, messages: Message | Sequence[Message], *, after: float | None = None,
              reason: str | BaseException = "") -> None:
        """Reject messages, to be redelivered after the group's back-off or `after` a delay.

        Only a retry without a delay counts towards the group's `max_retries`. A message
        that has no retry left is parked, with the first 500 bytes of `reason`.
        """
        messages = [messages] if isinstance(messages, Message) else list(messages)
        for each in messages:
            each._retried = True
        delay = "" if after is None else f"after={math.ceil(after)}&"
        self._reject("nack?action=retry&" + delay, messages, reason)

    def park(self, messages: Message | Sequence[Message], *,
             reason: str | BaseException = "") -> None:
        """Reject messages, and do not redeliver them until they are replayed.

        The list of parked messages shows the first 500 bytes of `reason`.
        """
        messages = [messages] if isinstance(messages, Message) else list(messages)
        self._reject("nack?action=park&", messages, reason)

    def replay_parked(self) -> None:
        """Redeliver all parked messages, as an administrator."""
        self._nodes.request(_Request("POST", self._path + "/replayParked"))

    def consume(self, handler: Callable[[Message], object], *, count: int = 1,
                stop: threading.Event | None = None) -> None:
        """Call `handler` for each message until `stop` is set, also across outages.

        When the handler returns, its message is acknowledged, unless the handler has
        settled it. When it raises, the exception is logged and the message is retried;
        after the last retry, it is parked with the exception as the reason.
        Messages are fetched `count` at a time, and all must be handled within the group's
        `message_timeout`. Those left over when the loop ends go back to the group.
        In a pinned group, so do those that must wait for a message that is retried.
        """
        stopped = (stop or threading.Event()).is_set
        while not stopped():
            messages: list[Message] = []
            try:
                # A short poll, because abandoning a long one could strand its messages.
                earliest = time.monotonic() + 0.25
                messages = self._receive(count, 1, stopped, "?inOrder=true")
                if not messages:  # A busy server ends long polls early.
                    time.sleep(max(0, earliest - time.monotonic()))
                while messages and not stopped():
                    self._handle(handler, messages[0])
                    self._return_successors(messages.pop(0), messages, stopped)
                    messages = [each for each in messages if not each.settled]
            except UnavailableError as error:
                if not stopped():
                    _log.warning("The consumer is disconnected and keeps trying: %s", error)
            finally:
                with contextlib.suppress(RillError):  # Otherwise they time out.
                    self._settle(_GIVE_BACK,
                                 [each for each in messages if not each.settled], lambda: True)

    def _handle(self, handler: Callable[[Message], object], message: Message) -> None:
        try:
            handler(message)
        except AlreadyDoneError:
            return
        except Exception as error:
            _log.exception("The handler failed on event %d of %r", message.number, message.stream)
            if not message.settled:
                self.retry(message, reason=error)
        if not message.settled:
            self.ack(message)

    def _return_successors(self, message: Message, rest: list[Message],
                           cancelled: Callable[[], bool]) -> None:
        """If `message` will come again, give back those that must not overtake it."""
        if message._retried and (key := message._order_key) is not None:
            self._settle(_GIVE_BACK, [each for each in rest if each._order_key == key], cancelled)

    def _receive(self, count: int, wait: int, cancelled: Callable[[], bool] | None = None,
                 query: str = "") -> list[Message]:
        headers = {**_LINES, "ES-LongPoll": str(wait)} if wait else _LINES
        response = self._nodes.request(_Request(
            "GET", f"{self._path}/{count}{query}", headers, wait=wait, cancelled=cancelled))
        return [self._decode(_parse(line)) for line in response.body.splitlines()]

    def _decode(self, line: dict[str, Any]) -> Message:
        message = _decode_event(Message, line, line["messageId"], self)
        message._order_key = line.get("orderKey")
        return message

    def _reject(self, action: str, messages: list[Message], reason: str | BaseException) -> None:
        if text := _encode_reason(reason):
            try:
                return self._settle(f"{action}reason={text}&", messages)
            except RillError as error:
                if error.status not in (400, 403, 414):  # A proxy may dislike the text.
                    raise
            messages = [each for each in messages if not each.settled]
        self._settle(action, messages)

    def _settle(self, action: str, messages: Message | Sequence[Message],
                cancelled: Callable[[], bool] | None = None) -> None:
        messages = [messages] if isinstance(messages, Message) else list(messages)
        if any(each.group._path != self._path for each in messages):
            raise ValueError("A message can only be settled in the group that delivered it.")
        for first in range(0, len(messages), 100):  # Web servers limit the length of a URL.
            batch = messages[first:first + 100]
            ids = ",".join(each.message_id for each in batch)
            self._nodes.request(
                _Request("POST", f"{self._path}/{action}ids={ids}", cancelled=cancelled))
            for each in batch:
                each.settled = True


@dataclass
class _Request:
    method: str
    path: str
    headers: Mapping[str, str] = field(default_factory=dict)
    body: bytes | None = None
    wait: float = 0  # how long the server may hold it
    cancelled: Callable[[], bool] | None = None  # once true, there are no more retries
    streaming: bool = False  # leave the body of a 200 response unread
    minimum_position: int = -1  # that the node must have reached


@dataclass
class _Response:
    url: str  # of the node
    status: int
    headers: http.client.HTTPMessage
    body: bytes = b""
    stream: tuple[socket.socket, http.client.HTTPResponse] | None = None


class _Token:
    """The current bearer token. Threads share it, and only one fetches the next."""

    def __init__(self, source: str | Callable[[], str]) -> None:
        self.source, self.value, self.renew_at = source, "", -math.inf
        self.lock = threading.Lock()

    def get(self, refused: str | None) -> str:
        with self.lock:
            if self.value == refused or time.time() >= self.renew_at:
                value = self.source() if callable(self.source) else self.source
                if not isinstance(value, str) or not re.fullmatch(r"\s*[\w.~+/=-]+\s*", value, re.A):
                    raise ValueError("The token must be a string with nothing but a bearer token.")
                self.value, self.renew_at, now = value.strip(), math.inf, time.time()
                with contextlib.suppress(ValueError, LookupError, TypeError):
                    expires = json.loads(base64.urlsafe_b64decode(value.split(".")[1] + "=="))["exp"]
                    self.renew_at = max(now + 1, expires - min(30, (expires - now) / 2))
            return self.value


class _Nodes:
    """Sends requests to the current node, and moves on to the next one when that fails."""

    def __init__(self, urls: list[str], headers: dict[str, str], timeout: float,
                 retry_for: float, ssl_context: ssl.SSLContext | None) -> None:
        if not urls or not all(re.fullmatch(r"https?://[^\s/@?#]+(/[^\s?#]*)?", u) for u in urls):
            raise ValueError("A node's URL must look like http://host:2113 or https://host/path. "
                             "Pass credentials as user and password.")
        self.urls = [url.rstrip("/") for url in urls]
        self.current = self.urls[0]
        self.headers = {"Accept": "application/json", **headers}
        self.timeout, self.retry_for, self.ssl_context = timeout, retry_for, ssl_context
        self.token: _Token | None = None
        self.seen = -1, -math.inf  # the newest position written or matched, and when that expires
        # By process too, so that a forked child never uses its parent's connections.
        self.idle: dict[tuple[int, str], list[http.client.HTTPConnection]] = {}

    def close(self) -> None:
        idle, self.idle = self.idle, {}
        for connections in idle.values():
            for connection in connections:
                connection.close()

    def avoid(self, url: str) -> None:
        if self.current == url:
            self.current = self.urls[(self.urls.index(url) + 1) % len(self.urls)]

    def saw(self, position: int) -> None:
        """Make replicas catch up before they serve reads. This expires, as backups get restored."""
        now, (before, until) = time.monotonic(), self.seen
        if position > before or now > until:
            self.seen = position, now + 30

    def request(self, request: _Request) -> _Response:
        """Return a 2xx response, or raise RillError."""
        deadline = time.monotonic() + request.wait + self.retry_for
        attempts, token, refused = 0, None, None
        while True:
            url, status = self.current, None
            try:
                if self.token:
                    token = self.token.get(refused)
                    request.headers = {**request.headers, "Authorization": f"Bearer {token}"}
                response = self.send(url, request)
            except ssl.SSLCertVerificationError as error:
                raise RillError(f"{url}: {error}") from error
            except _CONNECTION_ERRORS as error:
                problem = str(error) or type(error).__name__
            else:
                status = response.status
                if status < 300:
                    return response
                if token and not refused and "invalid_token" in response.headers.get("WWW-Authenticate", ""):
                    refused = token
                    continue
                if status == 307:
                    self.current = self.listed(response.headers.get("Location", ""))
                elif status < 500 and status not in (408, 429):
                    raise _error(response)
                problem = str(_error(response))
            self.avoid(url)
            attempts += 1
            # Every node gets a chance, however short retry_for is.
            exhausted = attempts >= len(self.urls) and time.monotonic() >= deadline
            if exhausted or (request.cancelled and request.cancelled()):
                raise UnavailableError(f"{url}: {problem}", status)
            _back_off(attempts - len(self.urls))

    def listed(self, location: str) -> str:
        for url in self.urls:
            if location.startswith(url + "/"):
                return url
        raise RillError(f"The server redirects to {location}, which is not one of this client's "
                        "URLs. List every node of the cluster.", 307)

    def send(self, url: str, request: _Request) -> _Response:
        idle = self.idle.setdefault((os.getpid(), url), [])
        # With no idle connection, or one that the server has since closed, open a new one.
        with contextlib.suppress(IndexError, ConnectionError, ssl.SSLEOFError):
            return self.exchange(idle.pop(), url, request)
        host = urlsplit(url).netloc
        connection = (http.client.HTTPSConnection(host, context=self.ssl_context)
                      if url.startswith("https:") else http.client.HTTPConnection(host))
        connection.timeout = self.timeout
        return self.exchange(connection, url, request)

    def exchange(self, connection: http.client.HTTPConnection, url: str,
                 request: _Request) -> _Response:
        headers = {**self.headers, **request.headers}
        position, until = self.seen
        reading = request.method == "GET" or request.path == "/query"
        minimum = max(request.minimum_position, position if time.monotonic() < until else -1)
        if reading and minimum >= 0:
            headers["ES-MinimumPosition"] = str(minimum)
        if request.body is not None:
            headers["Content-Type"] = "application/json"
        try:
            if connection.sock is None:
                connection.connect()
            sock = connection.sock
            sock.settimeout(self.timeout + request.wait)
            # The server may send a 413 and hang up before it has the whole body.
            with contextlib.suppress(BrokenPipeError, ConnectionResetError):
                connection.request(
                    request.method, urlsplit(url).path + request.path, request.body, headers)
            response = connection.getresponse()
            if request.streaming and response.status == 200:
                return _Response(url, 200, response.headers, stream=(sock, response))
            body = response.read()
        except BaseException:
            connection.close()
            raise
        self.idle.setdefault((os.getpid(), url), []).append(connection)
        return _Response(url, response.status, response.headers, body)


def _back_off(failures: int) -> None:
    if failures >= 0:
        time.sleep(min(0.05 * 2 ** min(failures, 5), 1) * random.uniform(0.5, 1))


def _error(response: _Response) -> RillError:
    status, text = response.status, response.body.decode(errors="replace").strip()
    if text.startswith("<") and (title := re.search("<title>(.*?)</title>", text)):
        text = title[1]  # A web server's error page.
    with contextlib.suppress(ValueError, LookupError, TypeError):
        document = json.loads(text)
        if "failed" in document:
            return _conflict(document["failed"])
        text = document["reason"]
    if status == 400 and "ES-CurrentVersion" in response.headers:
        error = WrongVersionError(text, status)
        error.current_version = int(response.headers["ES-CurrentVersion"])
        return error
    if status == 404 and not re.search("no such|does not exist", text):
        return RillError(text[:1000], status)  # A wrong URL must not look like an empty stream.
    kinds = {401: AccessDeniedError, 403: AccessDeniedError, 404: NotFoundError,
             410: StreamDeletedError}
    return kinds.get(status, RillError)(text[:1000] or f"HTTP status {status}", status)


def _conflict(failed: list[dict[str, Any]]) -> RillError:
    """The message lists every failure. A done message ranks first, then the condition."""
    text = " ".join(each["reason"] if "matched" in each else
                    f"{each.get('stream') or each['subscription']}: {each['reason']}"
                    for each in failed)
    first = min(failed, key=lambda each: ("subscription" not in each, "matched" not in each))
    if "matched" in first:
        return _condition_failed(text, first["matched"])
    if "subscription" in first:
        return (AlreadyDoneError if "event" in first else NotFoundError)(text, 409)
    if "eventId" in first:  # An id was used before; reading the stream again cannot help.
        return RillError(text, 409)
    if "deleted" in first["reason"]:
        return StreamDeletedError(text, 409)
    error = WrongVersionError(text, 409)
    error.stream, error.current_version = first["stream"], first["currentVersion"]
    return error


def _condition_failed(text: str, matched: dict[str, Any]) -> ConditionFailedError:
    error = ConditionFailedError(text, 409)
    error.position = matched["position"]
    error.stream, error.number = matched.get("streamId"), matched.get("eventNumber")
    error.type, error.id = matched.get("eventType"), matched.get("eventId")
    return error


def _names(names: str | Sequence[str]) -> list[str]:
    return [names] if isinstance(names, str) else list(names)


def _segment(name: str) -> str:
    if name in ("", ".", ".."):
        raise ValueError(f"{name!r} cannot be the name of a stream or group.")
    return quote(name, safe="")


def _filter(types: str | Sequence[str], streams: str | Sequence[str],
            since: datetime | None) -> list[str]:
    query = []
    for key, names in ("type", _names(types)), ("stream", _names(streams)):
        if len(names) == 1 and "," in names[0]:
            names *= 2  # The server splits a lone name at its commas, but not one in a list.
        if names:
            query.append(key + "=" + ",".join(quote(name, safe="*") for name in names))
    if since:
        query.append(f"since={since.astimezone(timezone.utc):%Y-%m-%dT%H:%M:%S.%fZ}")
    return query


def _json(value: object) -> bytes:
    return json.dumps(value, ensure_ascii=False, allow_nan=False, separators=(",", ":")).encode()


def _parse(line: bytes) -> Any:
    try:
        return json.loads(line)
    except ValueError:  # int() refuses thousands of digits, and one event must not block readers.
        return json.loads(line, parse_int=lambda n: int(n) if len(n) < 640 else decimal.Decimal(n))


def _base64(data: bytes | bytearray | memoryview) -> str:
    return base64.b64encode(data).decode()


def _encode_reason(reason: str | BaseException) -> str:
    """As one short line, for a URL: web servers refuse control characters there."""
    text = type(reason).__name__ if isinstance(reason, BaseException) else ""
    with contextlib.suppress(Exception):  # An exception's __str__() can fail too.
        text = ": ".join(filter(None, (text, str(reason))))
    line = re.sub(r"[\x00-\x20\x7f-\x9f]+", " ", text).strip()
    return quote(line.encode(errors="replace")[:_MAX_REASON].decode(errors="ignore"), safe="")


def _encode_query(query: Match | Sequence[Match]) -> dict[str, Any]:
    items = [query] if isinstance(query, Match) else query
    return {"items": [{"types": _names(item.types), "tags": _names(item.tags)} for item in items]}


def _encode_condition(query: Match | Sequence[Match] | None, after: int | None) -> dict[str, Any]:
    if query is not None:
        return {"failIfEventsMatch": _encode_query(query), "after": -1 if after is None else after}
    if after is not None:
        raise ValueError("Pass after only together with fail_if_events_match.")
    return {}


def _explicit_tags(metadata: object) -> list[Any]:
    """The value of "$tags" is a list, or one string with commas."""
    tags = metadata.get("$tags") if isinstance(metadata, Mapping) else None
    if isinstance(tags, str):
        return [tag for part in tags.split(",") if (tag := part.strip(" \t"))]
    return list(tags) if isinstance(tags, (list, tuple)) else []


def _tagged_metadata(event: NewEvent) -> Mapping[str, Any] | bytes | None:
    if not event.tags:
        return event.metadata
    if isinstance(event.metadata, bytes):
        raise TypeError("Tags are stored in the metadata, so it cannot be bytes.")
    tags = dict.fromkeys([*_explicit_tags(event.metadata), *_names(event.tags)])
    return {**(event.metadata or {}), "$tags": list(tags)}


def _encode_write(write: Write) -> dict[str, Any]:
    events = [write.events] if isinstance(write.events, NewEvent) else write.events
    return {"stream": write.stream, "expectedVersion": write.expected_version,
            "events": [_encode_event(event) for event in events]}


def _encode_event(event: NewEvent) -> dict[str, Any]:
    encoded: dict[str, Any] = {
        "eventId": str(uuid.uuid4() if event.id is None else event.id), "eventType": event.type}
    binary = isinstance(event.data, (bytes, bytearray, memoryview))
    if binary:
        encoded["dataBase64"] = _base64(event.data)
    elif event.data is None or isinstance(event.data, str):
        # As "data", a string would be stored as plain text, and null as nothing.
        encoded.update(dataBase64=_base64(_json(event.data)), isJson=True)
    else:
        encoded["data"] = event.data
    metadata = _tagged_metadata(event)
    if isinstance(metadata, bytes):
        encoded["metadataBase64"] = _base64(metadata)
    elif metadata:
        encoded["metadata"] = dict(metadata)
        if binary:  # Next to binary data, metadata only counts as JSON if it is sent both ways.
            encoded["metadataBase64"] = _base64(_json(encoded["metadata"]))
    return encoded


def _decode_event(kind: type[_E], line: dict[str, Any], *more: Any) -> _E:
    """`more` are the fields that a subclass of Event adds."""
    seconds, _, fraction = line["updated"].rstrip("Z").partition(".")
    written = datetime.fromisoformat(f"{seconds}.{fraction[:6]:0<6}+00:00")
    data = line["data"] if line.get("isJson") else _decode_part(line, "data")
    metadata = _decode_part(line, "metadata")
    event = kind(line["streamId"], line["eventNumber"], line["position"], line["number"],
                 line["eventType"], line["eventId"], written, data,
                 {} if metadata == b"" else metadata, *more)
    event.tags = line["tags"] if "tags" in line else sorted(
        {tag for tag in _explicit_tags(metadata) if isinstance(tag, str)})
    return event


def _decode_part(line: dict[str, Any], name: str) -> Any:
    if name not in line:
        return base64.b64decode(line[name + "Base64"])
    return line[name].encode() if isinstance(line[name], str) else line[name]
