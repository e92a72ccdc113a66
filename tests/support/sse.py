"""A live feed as plain clients read it: http.client, and curl."""

import http.client
import itertools
import json
import subprocess
import time
import urllib.parse

LIVE = {"Accept": "text/event-stream"}
AGAIN_SECONDS = 0.05  # before a client comes back


class Message:
    """Its id, what it is called, and its data: a document, or None."""

    def __init__(self, fields):
        self.id = int(fields["id"])
        self.event = fields.get("event")
        self.data = json.loads(fields["data"]) if "data" in fields else None

    def __repr__(self):
        return f"{self.event or 'event'} {self.id}"


class Messages:
    """What an answer says, line by line.  line() gives the next one; it is
    empty at the end, and where the connection breaks."""

    def __init__(self):
        self.comments, self.retry = [], None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def next(self):
        """The next message; None at the end."""
        fields = {}
        while line := self.line():
            name, _, value = line.rstrip("\n").partition(": ")
            if line.startswith(":"):
                self.comments.append(line[1:].strip())
            elif name == "retry":
                self.retry = int(value)
            elif name:
                fields[name] = value
            elif fields:
                return Message(fields)
        return None

    def __iter__(self):
        return iter(self.next, None)

    def until(self, wanted):
        """All messages up to the first that is wanted."""
        found = []
        for message in self:
            found.append(message)
            if wanted(message):
                return found
        raise AssertionError(f"it ended: {found[-5:]} {self.comments[-5:]}")

    def events(self, count):
        """The next so many, without what else is said."""
        found = []
        while len(found) < count:
            found += [m for m in self.until(lambda m: not m.event)
                      if not m.event]
        return found

    def caught_up(self):
        """What comes until all there was has been sent, and the word for it."""
        return self.until(lambda m: m.event == "caught-up")


class Feed(Messages):
    """One answer, from its headers to its end."""

    def __init__(self, node, where, headers=None, method="GET", seconds=60):
        super().__init__()
        self.connection = http.client.HTTPConnection(
            getattr(node, "host", "127.0.0.1"), node.port, timeout=seconds)
        self.connection.request(method, where,
                                headers={**LIVE, **(headers or {})})
        self.response = self.connection.getresponse()
        self.status = self.response.status

    def close(self):
        self.response.close()
        self.connection.close()

    def line(self):
        try:
            line = self.response.readline().decode()
        except (http.client.HTTPException, ConnectionError):
            return ""
        return line if line.endswith("\n") else ""


class CurlFeed(Messages):
    """One that curl reads.  Where it is refused, there is nothing in it."""

    status = 200

    def __init__(self, node, where, headers=None):
        super().__init__()
        said = [f"-H{name}: {value}"
                for name, value in {**LIVE, **(headers or {})}.items()]
        self.process = subprocess.Popen(
            ["curl", "--silent", "--no-buffer", "--fail", *said,
             node.base + where], stdout=subprocess.PIPE, text=True)

    def close(self):
        self.process.kill()
        self.process.communicate()

    def line(self):
        line = self.process.stdout.readline()
        return line if line.endswith("\n") else ""


def follow(nodes, where, until, headers=None, kind=Feed):
    """The events up to one that is wanted, coming back after each end as a
    browser does, which remembers the newest id; to each node in turn."""
    found, last, headers = [], None, headers or {}
    for turn, node in enumerate(itertools.cycle(nodes)):
        time.sleep(AGAIN_SECONDS if turn else 0)
        place = {} if last is None else {"Last-Event-ID": str(last)}
        try:
            feed = kind(node, where, {**headers, **place})
        except (OSError, http.client.HTTPException):
            continue
        with feed:
            if feed.status != 200:  # the web server has no worker
                assert feed.status in (502, 503), feed.response.read()
                continue
            for message in feed:
                last = message.id
                if not message.event:
                    found.append(message)
                    if until(message):
                        return found
    return found


def live_path(stream, /, **query):
    return ("/streams/" + urllib.parse.quote(stream, safe="") +
            ("?" + urllib.parse.urlencode(query) if query else ""))
