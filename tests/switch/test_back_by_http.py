"""`rillctl switch back http://...`: the way back to a server before version 20, which has no gRPC."""

import http.client
import http.server
import json
import subprocess
import sys
import threading
from collections.abc import Iterator

import pytest

from calls import event
from events import GONE
from node import BUILD, SOURCE, rillctl
from old_server import LaunchedNode
from switching import SECONDS
from test_mirror import may_read, newest, order, put, records, shown

REFUSED = 65


class Front(http.server.BaseHTTPRequestHandler):
    """Only HTTP/1.1 and AtomPub of the Rill behind it.  It indents the JSON of a batch, as Event Store does."""

    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def pass_on(self):
        server, body = self.server, self.rfile.read(int(self.headers["Content-Length"] or 0))
        if "events+json" in self.headers.get("Content-Type", ""):
            body = json.dumps(json.loads(body), indent=2).encode()
        if self.path.startswith(("/streams/", "/projections/")):
            behind = http.client.HTTPConnection(server.node.address, timeout=SECONDS)
            del self.headers["Content-Length"]
            behind.request(self.command, self.path, body or None, dict(self.headers))
            answer = behind.getresponse()
            status, headers, body = answer.status, answer.getheaders(), answer.read()
            behind.close()
        elif self.path == "/info":
            status, headers, body = 200, [("Content-Type", "application/json")], b'{"esVersion":"%s"}' % server.version
        else:
            status, headers, body = 404, [], b""
        if self.command == "POST" and self.path.startswith("/streams/order-"):
            server.after_write()
        self.send_response(status)
        for name, value in headers:
            if name.lower() not in ("content-length", "transfer-encoding", "connection"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_DELETE = pass_on


@pytest.fixture
def front(start_server, monkeypatch) -> Iterator[http.server.HTTPServer]:
    monkeypatch.setenv("RILL_PASSWORD", "changeit")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Front) as server:
        server.node, server.version, server.after_write = start_server(LaunchedNode), b"4.1.1.0", lambda: None
        server.base = f"http://127.0.0.1:{server.server_port}"
        server.words = server.base, "--user", "admin"
        server.handle_error = lambda *_: None  # a command is killed in the middle of a request
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        yield server
        server.shutdown()


def test_events_acls_and_deletions_go_back_and_the_rest_is_named(front, new):
    old, client = front.node, new.client
    old.client.append("order-1", event(), event())
    assert rillctl(new.config, "migrate", *front.words)[0] == 0
    client.append("order-1", event(b'{"a": 0.10}'), event(b"\xff\0", json=False), event(b"text", json=False, metadata=b"{}"))
    client.append("noted-1", event(b'{"a":1}', metadata=b'{"by":"ann"}'))
    client.append("scan-1", event(b"\xff", json=False, metadata=b"{}"))
    for stream in "closed-1", "deleted-1", "revived-1", "gone-1", "cut-1":
        put(new, "$$" + stream, {"$acl": {"$r": "hr"}})
        client.append(stream, event(), event())
    client.delete("deleted-1"), client.delete("revived-1"), client.delete("gone-1", method="Tombstone")
    client.append("revived-1", event())
    put(new, "$$cut-1", {"$acl": {"$r": "hr"}, "$tb": 1})
    client.create("order-1", "mail")
    new.scavenge()

    report = new.switch("back", *front.words)
    assert " 0 differ" in report and new.status()["phase"] == "turned_back"
    assert '"scan-1" has an event with bytes that are no text' in report and '"order-1::mail"' in report
    for stream in "order-1", "closed-1", "deleted-1", "revived-1", "gone-1", "cut-1":
        assert shown(old, stream) == shown(new, stream)
    assert [(json.loads(each.data), each.metadata) for each in records(old, "noted-1")] == [({"a": 1}, b'{"by":"ann"}')]
    assert newest(old, "$$deleted-1") == {"$acl": {"$r": "hr"}, "$tb": GONE}
    assert not any(may_read(old, stream) for stream in ("closed-1", "revived-1", "cut-1"))
    assert order(old, "$$closed-1", "closed-1")[0] == ("$$closed-1", 0)


def test_a_killed_run_is_repeated_and_a_foreign_write_stops_it(front, new):
    streams, writes = ("order-1", "order-2"), []
    for n in range(6):
        new.client.append(streams[n % 2], event())

    def kill_at_third() -> None:
        writes.append(None)
        if len(writes) == 3:
            command.kill()

    front.after_write = kill_at_third
    with new.begin("back", *front.words) as command:
        command.communicate(timeout=SECONDS)
    assert len(order(front.node, *streams)) == 3 and new.status()["phase"] == "none"
    front.node.client.append("intruder-1", event())
    assert "intruder-1" in new.switch("back", *front.words, status=REFUSED)
    new.switch("back", *front.words, "--force")
    assert order(front.node, *streams) == order(new, *streams)


def test_version_3_gets_a_deletion_that_it_can_read(front, new):
    front.version = b"3.9.4.0"
    new.client.append("order-1", event())
    new.client.delete("order-1")
    new.switch("back", *front.words)
    assert newest(front.node, "$$order-1") == {"$tb": 2**31 - 1}
    assert "needs gRPC" in new.switch("back", "--reader", "$all/1", status=REFUSED)


def test_the_example_can_be_repeated(front, new):
    assert "this Rill itself" in new.switch("back", new.base, "--user", "admin", status=REFUSED)
    for _ in range(2):
        new.client.append("order-1", event())
        done = subprocess.run([sys.executable, SOURCE / "docs/examples/back.py", new.base, front.base, "0"],
                              env={"PATH": str(BUILD / "store"), "LOGIN": "admin:changeit"}, capture_output=True,
                              text=True, timeout=SECONDS, check=False)
        assert done.returncode == 0, done.stderr
        assert shown(front.node, "order-1") == shown(new, "order-1")
