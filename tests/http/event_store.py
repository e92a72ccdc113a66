"""A small server that answers as Event Store does, for moving out of it.

What event_store.jsonl holds was recorded from 4.1.1: a line for each event, in
the order of $all, and "bytes" for data that pages do not have.  A test may
scavenge it, append to it, and have it fail: each item of `faults` is what the
next request of a page gets in place of its answer.  VERSIONS has what others
do differently.
"""

import base64
import http.server
import json
import pathlib
import re
import ssl
import subprocess
import threading
import time
import urllib.parse
import uuid

RECORDED = pathlib.Path(__file__).with_name("event_store.jsonl")
ATOM = "application/vnd.eventstore.atom+json"
TOMB = 2**63 - 1
PLACE = 200  # as far apart as if each event took so many bytes
LOGIN = "Basic " + base64.b64encode(b"admin:changeit").decode()
OLD_TOMB = 2**31 - 1
TIMEOUT_SECONDS = 0.2  # Event Store says 408 after 10

# anonymous: who has no account is answered.  follows: a link that is asked for
# by itself is shown as what it leads to, whatever ES-ResolveLinkTos says.
# hangs: who asks for the bytes of what is hidden gets 408.  place: of a group
# that has stored none.
VERSIONS = {
    "3.9": {"tomb": OLD_TOMB, "anonymous": True, "follows": False,
            "hangs": True, "place": -1},
    "4.1.1": {"tomb": TOMB, "anonymous": True, "follows": False,
              "hangs": True, "place": -1},
    "5.0": {"tomb": TOMB, "anonymous": False, "follows": False,
            "hangs": True, "place": -1},
    "20.10": {"tomb": TOMB, "anonymous": False, "follows": True,
              "hangs": False, "place": -1},
    "24": {"tomb": TOMB, "anonymous": False, "follows": True,
           "hangs": False, "place": 0},
}
GROUP = {
    "config": {
        "resolveLinktos": False, "startFrom": 0,
        "messageTimeoutMilliseconds": 10000, "extraStatistics": False,
        "maxRetryCount": 3, "liveBufferSize": 500, "bufferSize": 500,
        "readBatchSize": 20, "preferRoundRobin": True,
        "checkPointAfterMilliseconds": 200, "minCheckPointCount": 1,
        "maxCheckPointCount": 500, "maxSubscriberCount": 10,
        "namedConsumerStrategy": "RoundRobin"},
    "status": "Live", "lastProcessedEventNumber": -1,  # as after a restart
    "lastKnownEventNumber": 1}
PROJECTIONS = [{"name": "$by_category"}, {"name": "totals"}]


def digits(place):
    return f"{place:016X}"


def quote(name):
    return urllib.parse.quote(name, safe="")


def bytes_of(event):
    return base64.b64decode(event.get("bytes", "")) or \
        event.get("data", "").encode()


def try_harder(event):
    """With its text, though it was not said to be JSON."""
    if event["isJson"]:
        return {**event, "data": json.dumps(json.loads(event["data"]),
                                            indent=2)}
    text = bytes_of(event).decode(errors="replace")
    try:
        is_json = not text or isinstance(json.loads(text), dict)
    except ValueError:
        is_json = False
    return {**event, "data": text, "isJson": is_json}


class EventStore:
    """It listens until stop(); start() reopens it at the same port."""

    def __init__(self, port=0, certificate=None, version="4.1.1"):
        self.does = VERSIONS[version]
        with open(RECORDED, encoding="utf-8") as lines:
            events = [json.loads(line.replace(
                str(TOMB), str(self.does["tomb"]))) for line in lines]
        self.events = [(PLACE * n, event) for n, event in enumerate(events)]
        self.end = PLACE * len(events)
        self.port, self.certificate = port, certificate  # the file to make
        self.max_page = 20  # events in a page
        self.faults, self.asked = [], []
        self.is_down = False  # whatever is asked for by itself
        self.groups, self.group = [("order-1", "mail")], GROUP
        self.lock = threading.Condition()
        self.server, self.handler = None, Handler

    @property
    def base(self):
        scheme = "https" if self.certificate else "http"
        return f"{scheme}://127.0.0.1:{self.port}"

    url = base  # for rillctl migrate

    def start(self):
        handler = type("Handler", (self.handler,), {"store": self})
        self.server = http.server.ThreadingHTTPServer(
            ("127.0.0.1", self.port), handler)
        self.server.daemon_threads = True
        if self.certificate:
            subprocess.run(
                ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                 "ec_paramgen_curve:P-256", "-nodes", "-days", "2", "-subj",
                 "/CN=old", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout",
                 f"{self.certificate}.key", "-out", self.certificate],
                stderr=subprocess.DEVNULL, check=True)
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(
                self.certificate, f"{self.certificate}.key")
            if self.handler is not Handler:
                context.verify_mode = ssl.CERT_OPTIONAL
                context.load_verify_locations(self.certificate)
                context.set_alpn_protocols(["h2", "http/1.1"])
            self.server.socket = context.wrap_socket(
                self.server.socket, server_side=True)
        self.port = self.server.server_port
        threading.Thread(target=self.server.serve_forever, args=(0.02,),
                         daemon=True).start()
        return self

    def stop(self):
        self.server.shutdown()
        self.server.server_close()

    __enter__ = start

    def __exit__(self, *_):
        self.stop()

    def append(self, **event):
        with self.lock:
            self.events.append((self.end, event))
            self.end += PLACE
            self.lock.notify_all()

    def append_link(self, stream, number, target):
        self.append(streamId=stream, eventNumber=number, isJson=False,
                    eventId=str(uuid.uuid4()), eventType="$>",
                    updated="2026-12-20T00:00:00Z",
                    bytes=base64.b64encode(target.encode()).decode())

    def scavenge(self, is_gone):
        """Events that go leave their places, and gaps in their streams."""
        with self.lock:
            self.events = [(place, e) for place, e in self.events
                           if not is_gone(e)]

    def of_stream(self, name):
        return [e for _, e in self.events if e["streamId"] == name]

    def is_deleted(self, name):
        return any(e["eventNumber"] >= self.does["tomb"] for e in self.of_stream(name))

    def find(self, name, number):
        """The event that may be read there; None: there is none."""
        found = [e for e in self.of_stream(name)
                 if number in ("head", str(e["eventNumber"]))][-1:]
        return found[0] if found and self.shows(found[0]) else None

    def page(self, place, count, seconds):
        """Events from a place on, and where the next page begins."""
        with self.lock:
            self.lock.wait_for(lambda: self.end > place, seconds)
            found = [(p, e) for p, e in self.events if p >= place][:count]
            behind = found[-1][0] + PLACE if found else place
            return [e for _, e in found], behind

    def shows(self, event):
        """Whether the stream's metadata lets its event be read."""
        name, number = event["streamId"], event["eventNumber"]
        metadata = [json.loads(e.get("data", "{}"))
                    for e in self.of_stream("$$" + name)] or [{}]
        last = max(e["eventNumber"] for e in self.of_stream(name))
        return last < self.does["tomb"] and number >= max(
            metadata[-1].get("$tb", 0),
            last + 1 - metadata[-1].get("$maxCount", TOMB))


class Handler(http.server.BaseHTTPRequestHandler):
    """One connection; `store` is the EventStore it belongs to."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    store = None

    def log_message(self, *_):
        pass

    def answer(self, status, body=b"", content="text/plain; charset=utf-8",
               **headers):
        if not isinstance(body, bytes):
            body = json.dumps(body, ensure_ascii=False, indent=2).encode()
        self.send_response(status)
        for name, value in {"Content-Type": content,
                            "Content-Length": len(body), **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(body)

    def do_GET(self):  # pylint: disable=invalid-name
        path = self.path.partition("?")[0]
        self.store.asked.append(self.path)
        if self.headers["Authorization"] != LOGIN and not (
                self.store.does["anonymous"] and
                re.fullmatch(r"/streams/[^%][^/]*", path)):
            self.answer(401, **{"WWW-Authenticate": 'Basic realm="ES"'})
        elif page := re.fullmatch(
                r"/streams/%24all/(\w+)/(forward|backward)/(\d+)", path):
            self.serve_page(*page.groups())
        elif page := re.fullmatch(r"/streams/([^/]+)/(\d+/forward|head/backward)/(\d+)", path):
            self.serve_stream(urllib.parse.unquote(page[1]), page[2].split("/")[0], int(page[3]))
        elif event := re.fullmatch(r"/streams/([^/]+)/(\d+|head)", path):
            self.serve_event(urllib.parse.unquote(event[1]), event[2])
        elif path == "/projections/all-non-transient":
            self.answer(200, {"projections": PROJECTIONS}, "application/json")
        elif path == "/subscriptions":
            self.answer(200, [{"eventStreamId": stream, "groupName": name}
                              for stream, name in self.store.groups],
                        "application/json")
        elif re.fullmatch(r"/subscriptions/[^/]+/[^/]+/info", path):
            group = self.store.group
            self.answer(200, group if self.store.does["place"] else {
                **group, "lastProcessedEventNumber": 0,
                "lastKnownEventNumber": 0,
                "lastCheckpointedEventPosition": None}, "application/json")
        else:
            self.answer(404)

    def serve_page(self, place, direction, count):
        if direction == "forward" and self.store.faults:
            if not self.fail(self.store.faults.pop(0)):
                return
        if place == "head":
            events, behind = [], self.store.end
        elif direction == "backward":
            behind = int(place[:16], 16)
            events = [e for p, e in self.store.events if p < behind][-int(count):]
        else:  # a prepare behind its commit stands behind that event
            events, behind = self.store.page(
                int(place[:16], 16) + (place[16:] > place[:16]), min(int(count), self.store.max_page),
                int(self.headers.get("ES-LongPoll", 0)))
        feed = f"{self.store.base}/streams/%24all"
        links = [{"uri": feed, "relation": "self"}]
        if events or place == "head":
            links.append({"uri": f"{feed}/{digits(behind)}{digits(0)}"
                                 f"/forward/{count}", "relation": "previous"})
        self.answer(200, {
            "title": "All events", "id": feed, "headOfStream": False,
            "links": links,
            "entries": [self.entry(e, "embed=tryharder" in self.path)
                        for e in reversed(events)]},
            ATOM + "; charset=utf-8")

    def serve_stream(self, name, first, count):
        """A page covers so many numbers, whether they have events or not."""
        events = self.store.of_stream(name)
        if not events or events[-1]["eventNumber"] == self.store.does["tomb"]:
            self.answer(410 if events else 404)
            return
        first = events[-1]["eventNumber"] + 1 - count if first == "head" else int(first)
        self.answer(200, {"entries": [
            self.entry(e) for e in reversed(events)
            if first <= e["eventNumber"] < first + count and self.store.shows(e)]}, ATOM)

    def entry(self, event, tries_harder=False):
        if tries_harder:
            event = try_harder(event)
        name, number = event["streamId"], event["eventNumber"]
        where = f"{self.store.base}/streams/{quote(name)}/{number}"
        if "metaData" in event:  # bytes that are no UTF-8 are lost
            event = {**event, "metaData": event["metaData"].encode(
                errors="surrogateescape").decode(errors="replace")}
        return {"isMetaData": "metaData" in event, "isLinkMetaData": False,
                "positionEventNumber": number, "positionStreamId": name,
                **{k: v for k, v in event.items() if k != "bytes"},
                "title": f"{number}@{name}", "id": where,
                "author": {"name": "EventStore"},
                "summary": event["eventType"],
                "links": [{"uri": where, "relation": "edit"},
                          {"uri": where, "relation": "alternate"}]}

    def serve_event(self, name, number):
        if self.store.is_down:
            self.answer(503)
            return
        event, kind = self.store.find(name, number), self.headers["Accept"]
        follows = self.store.does["follows"] or \
            self.headers["ES-ResolveLinkTos"] != "False"
        if event and event["eventType"] == "$>" and follows:
            number, _, name = bytes_of(event).decode().partition("@")
            event = self.store.find(name, number)
        if event is None and "octet-stream" in kind and \
                self.store.does["hangs"]:
            time.sleep(TIMEOUT_SECONDS)
            self.answer(408)
        elif event is None:
            self.answer(404)
        elif kind == ATOM:
            self.answer(200, self.entry(event), ATOM + "; charset=utf-8")
        else:
            self.answer(200, bytes_of(event), kind)

    def fail(self, fault):
        """True: the answer comes all the same."""
        if fault == "slow":
            time.sleep(0.3)
            return True
        if fault == "cut":
            self.send_response(200)
            self.send_header("Content-Type", ATOM)
            self.send_header("Content-Length", "100000")
            self.end_headers()
            self.wfile.write(b'{"links": [')
            self.close_connection = True
        elif fault == "silent":
            self.close_connection = True
        elif isinstance(fault, str):
            self.answer(307, Location=fault + self.path)
        else:
            self.answer(fault)
        return False
