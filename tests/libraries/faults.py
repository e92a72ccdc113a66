"""A proxy that spoils the first request sent to each base URL, /FAULT/TOKEN.

    none      nothing goes wrong
    lose      the node gets the request, and the client no response
    busy      503, from the proxy
    large     413, as for a page whose events are too large together
    silent    the connection stays open without a response
    cut       a live feed ends in the middle of its third event
    stall     a live feed falls silent there
    wary      every request with a reason in its URL gets a 403
    redirect  every request gets a 307 to the node's own address

GET /seen/TOKEN lists the requests so far, as
{"port": the client's, "path": ..., "headers": {...}}.
"""

import collections
import contextlib
import http.client
import http.server
import json
import threading
import uuid


class Proxy(http.server.ThreadingHTTPServer):
    def __init__(self, node):
        super().__init__(("127.0.0.1", 0), Handler)
        self.node = node
        self.base = f"http://127.0.0.1:{self.server_port}"
        self.seen = collections.defaultdict(list)

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=[0.05], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def url(self, fault):
        """A new base URL, and the list that its requests will be added to."""
        token = uuid.uuid4().hex
        return f"{self.base}/{fault}/{token}", self.seen[token]


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError):  # Clients hang up on feeds.
            super().handle()

    def log_message(self, *_):
        pass

    def do_GET(self):
        _, fault, token, *rest = self.path.split("/", 3)
        seen = self.server.seen[token]
        if fault == "seen":
            return self.respond(200, {}, json.dumps(seen).encode())
        path = "/" + rest[0]
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        seen.append({"port": self.client_address[1], "path": path,
                     "headers": {name.lower(): value for name, value in self.headers.items()}})
        if fault == "redirect":
            return self.respond(307, {"Location": self.server.node.base + path})
        if fault == "wary" and "reason=" in path:
            return self.respond(403, {})
        if len(seen) > 1:
            fault = "none"
        if fault == "busy":
            return self.respond(503, {}, b"Try again in a moment.\n")
        if fault == "large":
            return self.respond(413, {})
        if fault == "silent":
            return self.rfile.read()
        return self.forward(path, body, fault)

    do_POST = do_PUT = do_DELETE = do_GET

    def forward(self, path, body, fault):
        node = self.server.node
        with contextlib.closing(http.client.HTTPConnection(node.host, node.port)) as upstream:
            upstream.request(self.command, path, body, self.headers)
            response = upstream.getresponse()
            if fault == "lose":
                self.close_connection = True
            elif response.headers.get_content_type() == "text/event-stream":
                self.relay_feed(response, fault)
            else:
                self.respond(response.status, response.headers, response.read())

    def respond(self, status, headers, body=b""):
        self.send_response_only(status)
        for name, value in headers.items():
            if name.lower() not in ("content-length", "transfer-encoding"):
                self.send_header(name, value)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body)

    def relay_feed(self, response, fault):
        self.close_connection = True
        self.wfile.write(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n")
        events = 0
        for line in response:
            events += line.startswith(b'data: {"')
            if events == 3 and fault in ("cut", "stall"):
                self.wfile.write(line[:20])
                break
            self.wfile.write(line)
        if fault == "stall":
            self.rfile.read()
