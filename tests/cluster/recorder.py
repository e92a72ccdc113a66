"""Clients of a cluster that note all they ask and all they are told.

For each protocol there are writers, a reader, a subscriber and a consumer.  They pause
between requests, to leave the processors to the nodes.  An append that leaves a doubt
(503, no answer in time, a connection that breaks) is tried again with the same ids at
any node, as the protocols allow.  A few times it is not, and its outcome stays unknown.
"""

import collections
import contextlib
import http.client
import random
import threading
import time
import traceback
import urllib.parse
import uuid

from events import ADMIN, ATOM as ATOM_JSON, EVENTS
from history import (ANY, NO_STREAM, Ack, Append, Delivery, Event, Read, Refusal,
                     Subscription)
from node import wait_until
from protocols import PROTOCOLS, Doubt, Http, Redirect, Refused, Reply, is_doubt

WRITERS, READERS = 2 * len(PROTOCOLS), len(PROTOCOLS)
SHARED_STREAMS = ["shared-0", "shared-1"]
CONSUMED = SHARED_STREAMS[0]  # has a group
ANSWER_SECONDS = 8  # an answer that takes longer counts as none
HASTY_SECONDS = 0.4  # the same, for every other writer
SESSION_SECONDS = 1.5  # of a subscriber or a consumer at one node
PAUSE_SECONDS = 0.05  # between two requests, on average
ABANDONED = 0.05  # of the doubts
MOVING = 0.05  # so often a client goes to another node for no reason
ALL_PAGE = 4096
LIMIT_REDIRECTS = 3
BATCH_JSON = EVENTS


class Connections:
    """One connection to each node, opened again when it breaks."""

    def __init__(self, seconds=ANSWER_SECONDS):
        self.open, self.seconds = {}, seconds

    def request(self, base, method, path, body=None, headers=None):
        """The reply, or None."""
        connection = self.open.get(base)
        if connection is None:
            address = urllib.parse.urlsplit(base)
            connection = self.open[base] = http.client.HTTPConnection(
                address.hostname, address.port, timeout=self.seconds)
        try:
            connection.request(method, path, body, headers or {})
            answer = connection.getresponse()
            return Reply(answer.status, answer.headers, answer.read())
        except (OSError, http.client.HTTPException):
            connection.close()
            return None

    def follow(self, base, *request):
        """Likewise, going where a 307 leads."""
        for _ in range(LIMIT_REDIRECTS):
            reply = self.request(base, *request)
            if reply is None or reply.status != 307:
                return reply
            to = urllib.parse.urlsplit(reply.headers["Location"])
            base = f"{to.scheme}://{to.netloc}"
        return None


class Client(threading.Thread):
    """What all clients have: nodes to ask, and a list of what went wrong."""

    def __init__(self, name, load):
        super().__init__(name=name, daemon=True)
        self.load = load
        self.random = random.Random(f"{load.seed}/{name}")
        self.connections = Connections(load.answer_seconds)
        self.operations, self.troubles = [], []
        self.replies = collections.Counter()

    def run(self):
        try:
            while not self.load.stopping.is_set() and not self.troubles:
                self.act()
        except Exception as e:  # a client that ends must not go unnoticed
            self.troubles.append(f"{self.name}: {e!r} {traceback.format_exc(limit=-2)}")

    def act(self):
        raise NotImplementedError

    def ask(self, method, path, body, headers):
        """Of any node; a reply without doubt, or None."""
        base = self.random.choice(self.load.bases)
        reply = self.connections.follow(base, method, path, body, headers)
        self.replies[reply.status if reply else "none"] += 1
        return None if is_doubt(reply) else reply

    def complain(self, what, reply):
        self.troubles.append(
            f"{self.name}: {what}: {reply.status} {reply.body!r}")


class Roaming(Client):
    """Speaks one protocol, to one node until that leaves a doubt or names the master."""

    def __init__(self, name, load, protocol, seconds):
        super().__init__(f"{protocol.name}-{name}", load)
        self.protocol, self.seconds = protocol, seconds
        self.host = self.connection = None

    def run(self):
        super().run()
        self.leave()

    def leave(self, to=None):
        if self.connection:
            self.connection.close()
        self.host, self.connection = to, None

    def pause(self):
        time.sleep(self.random.uniform(0, 2 * PAUSE_SECONDS))
        self.load.running.wait()

    def attempt(self, request):
        """What request(connection) returns; None if that is in doubt."""
        try:
            self.host = self.host or self.random.choice(self.load.hosts)
            self.connection = self.connection or self.protocol(self.host, self.seconds)
            answer = request(self.connection)
        except Redirect as to:
            self.replies[f"{self.protocol.name} redirect"] += 1
            self.leave(str(to))
            return None
        except Doubt as why:
            self.replies[f"{self.protocol.name} {why}"] += 1
            self.leave()
            return None
        if self.random.random() < MOVING:
            self.leave()
        return answer


class Writer(Roaming):
    """Appends to a stream of its own and to some that all writers share."""

    def __init__(self, index, load):
        protocol = PROTOCOLS[index % len(PROTOCOLS)]
        super().__init__(f"writer-{index}", load, protocol,
                         HASTY_SECONDS if index % 2 else load.answer_seconds)
        self.own = f"own-{index}"

    def act(self):
        stream = self.random.choice([self.own, self.own, *SHARED_STREAMS])
        known = self.load.versions.get(stream, NO_STREAM)
        expected = self.random.choice([known, known, ANY])
        ids = tuple(str(uuid.UUID(int=self.random.getrandbits(128)))
                    for _ in range(self.random.choice([1, 1, 1, 2, 5])))
        self.pause()
        begin = time.monotonic()
        while not self.try_once(stream, expected, ids, begin):
            if self.random.random() < ABANDONED or self.load.stopping.is_set():
                self.operations.append(Append(stream, expected, ids, begin, time.monotonic()))
                return
            self.pause()

    def try_once(self, stream, expected, ids, begin):
        """False: it is in doubt."""
        master, asked = self.random.random() < 0.1, time.monotonic()
        answer = self.attempt(lambda c: c.append(stream, expected, ids, master))
        now = time.monotonic()
        if answer is None:
            return False
        if isinstance(answer, Refused):
            self.operations.append(Refusal(stream, expected, answer.current, asked, now))
        else:
            self.operations.append(Append(stream, expected, ids, begin, now, *answer))
            self.load.acknowledged(now, answer.position)
        self.load.versions[stream] = answer.current
        return True


class Reader(Roaming):
    """Reads the newest events: from the master, up to a position, or from any node."""

    def __init__(self, protocol, load):
        super().__init__("reader", load, protocol, load.answer_seconds)
        self.streams = SHARED_STREAMS + [f"own-{i}" for i in range(WRITERS)]

    def act(self):
        self.pause()
        stream = self.random.choice(self.streams)
        how = self.random.choice(["master", "master", "minimum", "any"])
        is_bound = how == "minimum" and self.protocol is Http and self.load.position >= 0
        minimum = [self.load.position] * is_bound
        begin = time.monotonic()
        events = self.attempt(lambda c: c.read(stream, how == "master", *minimum))
        if events is not None:
            self.operations.append(
                Read(stream, events, begin, time.monotonic(), how == "master", *minimum))


class Subscriber(Roaming):
    """Follows $all, and resumes at another node after a while."""

    def __init__(self, protocol, load):
        super().__init__("subscriber", load, protocol, SESSION_SECONDS)
        self.after = -1 if protocol.resumes else None

    def act(self):
        self.pause()
        events = []
        self.attempt(lambda c: events.extend(for_a_while(c.follow(self.after))))
        self.leave()
        self.operations.append(Subscription(self.after, tuple(events)))
        if events and self.protocol.resumes:
            self.after = events[-1][0]


class Consumer(Roaming):
    """Of the group of CONSUMED.  Only HTTP confirms an acknowledgement."""

    def __init__(self, protocol, load):
        super().__init__("consumer", load, protocol, SESSION_SECONDS)

    def act(self):
        self.pause()
        self.attempt(self.fetch if self.protocol is Http else self.listen)

    def deliver(self, number, event_id, begin):
        self.operations.append(Delivery(Event(CONSUMED, number, event_id), begin))
        return self.operations[-1].event

    def fetch(self, connection, count=20):
        """Returns how many messages there were."""
        begin = time.monotonic()
        events = [self.deliver(*m, begin) for m in connection.take(CONSUMED, count)]
        if events:
            connection.ack(CONSUMED, [e.event_id for e in events])
            self.operations += [Ack(e, time.monotonic()) for e in events]
        return len(events)

    def listen(self, connection):
        begin = time.monotonic()
        for message in for_a_while(connection.consume(CONSUMED)):
            self.deliver(*message, begin)
        self.leave()
        time.sleep(self.random.uniform(0, SESSION_SECONDS))  # the others' turn


def for_a_while(messages):
    end = time.monotonic() + SESSION_SECONDS
    with contextlib.closing(messages):
        for message in messages:
            yield message
            if time.monotonic() > end:
                return


class Load:
    """All clients, for as long as the with statement lasts."""

    def __init__(self, bases, seed, writers=WRITERS, readers=READERS,
                 answer_seconds=ANSWER_SECONDS):
        """readers: so many protocols have a reader, a subscriber and a consumer."""
        self.bases, self.seed = bases, seed
        self.hosts = [urllib.parse.urlsplit(base).hostname for base in bases]
        self.answer_seconds = answer_seconds
        self.stopping, self.running = threading.Event(), threading.Event()
        self.running.set()
        self.versions = {}  # of streams, roughly
        self.position = -1  # of some acknowledged event
        self.times = []  # of the acknowledgements
        self.others = []  # operations of append()
        self.clients = [*(Writer(i, self) for i in range(writers)),
                        *(kind(protocol, self) for protocol in PROTOCOLS[:readers]
                          for kind in (Reader, Subscriber, Consumer))]

    def __enter__(self):
        for client in self.clients:
            client.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.running.set()
        for client in self.clients:
            client.join()

    @contextlib.contextmanager
    def held(self):
        """No client begins a request meanwhile."""
        self.running.clear()
        try:
            yield
        finally:
            self.running.set()

    def append(self, host, stream, data="{}"):
        """One try of one event, beside the clients; whether it was acknowledged."""
        ids, begin = (str(uuid.uuid4()),), time.monotonic()
        with contextlib.closing(Http(host, self.answer_seconds)) as connection:
            try:
                answer = connection.append(stream, ANY, ids, data=data)
            except (Doubt, Redirect):
                answer = ()
        self.others.append(Append(stream, ANY, ids, begin, time.monotonic(), *answer))
        return bool(answer)

    def why_no_append(self, nodes):
        """None if each of them takes one."""
        return next((f"{node.base} takes no append" for node in nodes
                     if not self.append(node.host, "whole")), None)

    def acknowledged(self, when, position):
        self.times.append(when)
        self.position = position

    @property
    def troubles(self):
        return [text for client in self.clients for text in client.troubles]

    @property
    def operations(self):
        return [o for client in self.clients for o in client.operations] + self.others

    def await_progress(self, seconds):
        """Wait for more acknowledgements than writers can have had under way."""
        enough = len(self.times) + WRITERS + 1
        wait_until(lambda: self.troubles or len(self.times) >= enough,
                   seconds, "appends are acknowledged again")

    def replies(self):
        return sum((client.replies for client in self.clients),
                   collections.Counter())


def read_all(node):
    """All events of a node in order, as it has them itself."""
    found, path = [], f"/streams/%24all/{'0' * 32}/forward/{ALL_PAGE}"
    while True:
        answer = node.request("GET", path + "?embed=rich",
                              headers={"Accept": ATOM_JSON, **ADMIN},
                              seconds=60)
        assert answer.status == 200, (node.base, answer.status, answer.body)
        page = answer.json()
        if not page["entries"]:
            return found
        found += [Event(e["streamId"], e["eventNumber"], e["eventId"])
                  for e in reversed(page["entries"])]
        path = next(link["uri"] for link in page["links"]
                    if link["relation"] == "previous").removeprefix(node.base)


def newest(node):
    """The newest event of a node, or None."""
    answer = node.request(
        "GET", "/streams/%24all/head/backward/1?embed=rich",
        headers={"Accept": ATOM_JSON, **ADMIN}, seconds=5)
    entries = answer.json()["entries"] if answer.status == 200 else []
    return entries[0]["title"] if entries else None
