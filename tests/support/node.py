"""A node for a test: what `make run` starts, on a port of its own."""

import base64
import http.client
import json
import os
import pathlib
import random
import signal
import socket
import subprocess
import time
import urllib.parse
import uuid

SOURCE = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("RILL_BUILDDIR", SOURCE))
os.environ["RILL_TETHER"] = str(BUILD.resolve() / "launcher/rill-tether")  # for a projector that rill does not start

START_SECONDS = 60  # sanitizers on a busy machine are slow
STOP_SECONDS = 60


# Above them are those that the system gives to clients: one that is free now may
# be somebody's before a node has started.
PORTS = range(10000, 32768)
reserved = []  # sockets, as long as this process lives


def use_tiny_segments() -> None:
    """Have all nodes from now on close and rewrite segments all the time, unless
    RILL_SEGMENT_BYTES says otherwise."""
    os.environ.setdefault("RILL_SEGMENT_BYTES", str(16 << 10))


def noise(length: int) -> str:
    """Text that takes about its length on the disk, though events are compressed."""
    return base64.b64encode(random.randbytes(length))[:length].decode()


def reserve(port):
    """Whether it is free, and from now on no other test's, in any process."""
    mark = socket.socket(socket.AF_UNIX)
    try:
        mark.bind(f"\0rill-tests-port-{port}")
        with socket.socket() as probe:
            probe.bind(("127.0.0.1", port))
    except OSError:
        mark.close()
        return False
    reserved.append(mark)
    return True


def free_port():
    chance = random.SystemRandom()
    while not reserve(port := chance.choice(PORTS)):
        continue
    return port


def wait_until(claim, seconds, what):
    """Wait for claim() to be true; its value is returned."""
    end = time.monotonic() + seconds
    while True:
        value = claim()
        if value:
            return value
        assert time.monotonic() < end, f"not within {seconds} s: {what}"
        time.sleep(0.02)


def read_proc(path: str) -> bytes:
    """Empty once its process is gone.  Tests poll these, so it does without pathlib."""
    try:
        with open(f"/proc/{path}", "rb", buffering=0) as file:
            return file.read()
    except OSError:
        return b""


def children(pid):
    """The pids of a process's living children."""
    try:
        threads = os.listdir(f"/proc/{pid}/task")
    except OSError:
        return []
    found = (int(child) for thread in threads for child in read_proc(f"{pid}/task/{thread}/children").split())
    return sorted(child for child in found
                  if read_proc(f"{child}/stat").rpartition(b")")[2][1:2] not in (b"", b"Z"))


def program_of(pid):
    """Of its program; None when it is gone."""
    try:
        return pathlib.Path(f"/proc/{pid}/comm").read_text().strip()
    except OSError:
        return None


def rillctl(config, *arguments):
    """Run it; returns its status and all that it said."""
    done = subprocess.run(
        [BUILD / "store/rillctl", "--config", config, *arguments],
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, text=True, timeout=120, check=False)
    return done.returncode, done.stdout


class Answer:
    """What came back: status, headers (names in lower case), body."""

    def __init__(self, response):
        self.status = response.status
        headers = response.getheaders()
        self.headers = {k.lower(): v for k, v in headers}
        assert len(self.headers) == len(headers), f"twice: {headers}"
        self.body = response.read()

    def json(self):
        return json.loads(self.body)


class Node:
    """An agent and a lighttpd with its workers, started by www/run.sh.

    Settings go to rill.json, so Node(path, threads=4) has four threads.  With
    projector=True it runs projections that people write, and with tcp=True it has
    a tcp_port for Event Store's TCP protocol.
    """

    host = "127.0.0.1"
    connector = False  # whether it runs connectors
    usual_settings = {}  # of this build's nodes, unless a node has its own

    def __init__(self, data, port=None, workers=1, log=None, build=BUILD,
                 projector=False, tcp=False, connector=False, **settings):
        self.data, self.build = pathlib.Path(data), pathlib.Path(build)
        self.log = pathlib.Path(log or f"{data}.log")
        self.port = port or free_port()
        self.tcp_port = free_port() if tcp else None
        self.workers = workers
        self.projector, self.connector = projector, connector
        self.settings = settings
        self.process = None

    @property
    def base(self):
        return f"http://{self.host}:{self.port}"

    @property
    def output(self):
        """All that the node's processes have printed."""
        return self.log.read_text(errors="replace")

    def command(self):
        command = [str(self.build / "www/run.sh"), "--port", str(self.port)]
        command += ["--workers", str(self.workers)]
        if self.build == BUILD:
            command += ["--tcp", str(self.tcp_port or "off")]
        if self.build == BUILD and not self.projector:
            command += ["--no-projector"]
        if self.build == BUILD and not self.connector:
            command += ["--no-connector"]
        usual = self.usual_settings if self.build == BUILD else {}
        for key, value in {**usual, **self.settings}.items():
            command += ["--set", f"{key}={json.dumps(value)}"]
        return command + [str(self.data)]

    def launch(self):
        """Start it, and do not wait.  It leads a process group of its own."""
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "TERM", *self.command()],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                start_new_session=True)

    def start(self):
        """Start it, and wait until it answers and has all its workers."""
        self.launch()
        wait_until(self.serves_or_died, START_SECONDS, "the node serves")
        assert self.process.poll() is None, "the node died:\n" + self.output

    def serves_or_died(self):
        return self.process.poll() is not None or (
            self.answers() and self.has_workers())

    def has_workers(self):
        """All of them; not yet, either, before run.sh has said which they are."""
        try:
            return len(self.worker_pids()) == self.workers
        except (FileNotFoundError, ValueError):
            return False

    def answers(self):
        try:
            return self.request("GET", "/ping").status == 200
        except (OSError, http.client.HTTPException):
            return False

    def stop(self, how=signal.SIGTERM):
        """End it as a user would; returns the exit status."""
        if self.process is None:
            return None
        if self.process.poll() is None:
            self.process.send_signal(how)
        try:
            return self.process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self.process.kill()
            raise AssertionError("the node does not stop:\n" + self.output)

    def request(self, method, path, body=None, headers=None, seconds=30):
        """One request on a connection of its own; the path is sent raw."""
        connection = http.client.HTTPConnection(
            self.host, self.port, timeout=seconds)
        try:
            connection.request(method, path, body, headers or {})
            return Answer(connection.getresponse())
        finally:
            connection.close()

    def append(self, stream, data, event_type="tested", event_id=None,
               headers=None):
        """Append one JSON event to a stream, named without any escapes."""
        return self.request(
            "POST", "/streams/" + urllib.parse.quote(stream, safe=""),
            json.dumps(data),
            {"Content-Type": "application/json", "ES-EventType": event_type,
             "ES-EventId": event_id or str(uuid.uuid4()), **(headers or {})})

    def pid_of(self, program):
        """The pid run.sh printed into DATA/run/<program>.pid."""
        return int((self.data / "run" / f"{program}.pid").read_text())

    def worker_pids(self):
        """The workers; between them and lighttpd stands rill-tether."""
        keepers = children(self.pid_of("lighttpd"))
        return [pid for keeper in keepers for pid in children(keeper)
                if program_of(pid) == "rill.fcgi"]
