"""rill-projector as a program: how it ends, whatever becomes of the node."""

import http.server
import json
import shutil
import signal
import subprocess
import threading

import pytest

from node import SOURCE, wait_until

NODE = shutil.which("nodejs") or shutil.which("node")
SECONDS = 20  # far more than it needs; less than it waits for an answer

DEFINITION = {
    "mode": "Continuous", "query": "fromAll()", "enabled": True, "run": "r1",
    "runAs": None, "config": {},
    "definition": {"allStreams": True, "streams": [], "categories": [],
                   "events": [], "options": {}}}
ANSWERS = {
    "/info": {"state": "master"},
    "/streams": {"streams": [{"streamId": "$projection-p"}], "links": []},
    "/streams/%24projection-p/head": {
        "eventNumber": 0, "data": DEFINITION, "metadata": ""},
}

pytestmark = pytest.mark.skipif(NODE is None, reason="nodejs is not installed")


class Silent(http.server.BaseHTTPRequestHandler):
    """A node that answers some requests, and no others."""

    def log_message(self, *_):
        pass

    def do_GET(self):
        path = self.path.partition("?")[0]
        self.server.asked.append(path)
        if path == "/streams/%24all":
            body = b"event: caught-up\nid: 0\ndata: {}\n\n"
        elif path in self.server.answers:
            body = json.dumps(self.server.answers[path]).encode()
        else:
            body = b""
        self.send_response(200)
        self.end_headers()
        self.wfile.write(body)
        self.wfile.flush()
        if path not in self.server.answers:
            self.server.waited_for.append(path)
            self.server.is_waited_for.set()
            self.server.is_over.wait()


@pytest.fixture
def node():
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Silent)
    server.daemon_threads = True
    server.answers, server.waited_for, server.asked = ANSWERS, [], []
    server.is_waited_for, server.is_over = threading.Event(), threading.Event()
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield server
    server.is_over.set()
    server.shutdown()
    server.server_close()


def start(node, folder):
    (folder / "rill.json").write_text(json.dumps({
        "data": ".", "url": f"http://127.0.0.1:{node.server_port}"}))
    return subprocess.Popen(
        [NODE, SOURCE / "projector/rill-projector.mjs",
         "--config", folder / "rill.json"], stdin=subprocess.DEVNULL)


@pytest.mark.parametrize("answered,waits_for", [
    ([], "/info"),
    (["/info"], "/streams/%24all"),
    (["/info", "/streams"], "/streams/%24projection-p/head"),
    (list(ANSWERS), "/streams/%24projected-r1/head")])
def test_it_ends_when_told_to_whatever_it_waits_for(
        node, tmp_path, answered, waits_for):
    node.answers = {path: ANSWERS[path] for path in answered}
    program = start(node, tmp_path)
    try:
        while waits_for not in node.waited_for:
            assert node.is_waited_for.wait(SECONDS)
            node.is_waited_for.clear()
        program.send_signal(signal.SIGTERM)
        assert program.wait(SECONDS) == 0
    finally:
        program.kill()
        program.wait()


def test_it_waits_for_a_node_of_an_older_version_to_be_replaced(node, tmp_path):
    """Which would not know for whom it acts."""
    node.answers = {"/info": {"state": "master", "projectionsMode": "None"}}
    program = start(node, tmp_path)
    try:
        wait_until(lambda: len(node.asked) > 2, SECONDS, "it has asked again")
        assert set(node.asked) == {"/info"}
    finally:
        program.kill()
        program.wait()


@pytest.mark.parametrize("option,value", [
    ("--execution-timeout", "0"), ("--compilation-timeout", "1s"),
    ("--max-state-size", str(1 << 31))])
def test_an_invalid_limit_is_refused(option: str, value: str) -> None:
    done = subprocess.run(
        [NODE, SOURCE / "projector/rill-projector.mjs", "--config", "/dev/null", option, value],
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=SECONDS, check=False)
    assert done.returncode == 1
    assert f"{option} must be a whole number" in done.stderr
