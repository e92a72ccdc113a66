"""What the measurements of clusters share: a lab, and clients for it."""

import collections
import contextlib
import http.client
import re
import tempfile
import threading
import time

from lab import Lab
from load import EVENT_BYTES, OWN_BUILD, rate, run, wrk_command
from netns import PRIVATE, PUBLIC, Client
from node import BUILD

PRIVATE_AND_PUBLIC = (PRIVATE, PUBLIC)

STREAMS = 1000
CACHE_MB = 64  # the default; the tests' labs have less
Rate = collections.namedtuple("Rate", "per_second median_ms p99_ms")


def enter():
    """Once, before anything else: to where the bridges are."""
    Client().enter()


class DefaultLab(Lab):
    """Three nodes, or one alone, with the default settings."""

    def __init__(self, folder, alone=False, build=BUILD):
        super().__init__(folder, count=1 if alone else 3, alone=alone)
        members = [] if alone else [node.member for node in self.nodes]
        for node in self.nodes:
            node.use(build)
            node.configure(members, cache_mb=CACHE_MB)
            tether = node.data / "run/worker"  # which 0.5.0 does not have
            tether.unlink()
            tether.symlink_to(OWN_BUILD / "launcher/rill-tether")


@contextlib.contextmanager
def running(kind=Lab, **options):
    """A lab that is up, on the disk of the build folder's temporary files."""
    with tempfile.TemporaryDirectory(prefix="rill-bench.") as folder:
        lab = kind(folder, **options)
        try:
            lab.start()
            yield lab
        finally:
            lab.close()


def append_rate(node, clients, seconds):
    """What wrk finds with so many clients at a node."""
    said = run(*wrk_command(node.base, "post.lua", clients, seconds,
                            "/streams/load-N", STREAMS, 1, EVENT_BYTES))
    return Rate(rate(said), milliseconds(said, 50), milliseconds(said, 99))


def milliseconds(said, percent):
    value, unit = re.search(rf"{percent}%\s+([\d.]+)(us|ms|s)", said).groups()
    return float(value) * {"us": 0.001, "ms": 1, "s": 1000}[unit]


def position(node):
    """Of its newest event, as the node itself has it; -1 without one."""
    answer = node.request("GET", "/gossip", headers={
        "Accept": "application/json"})
    at = {f"http://{m['externalHttpIp']}:{m['externalHttpPort']}":
          m["lastCommitPosition"] for m in answer.json()["members"]}
    return at[node.base]


class Pulse(threading.Thread):
    """A client that appends to a node all the time, and notes its successes
    as (begun, ended)."""

    def __init__(self, node, seconds=1):
        super().__init__(daemon=True)
        self.node = node
        self.connection = http.client.HTTPConnection(node.host, node.port, timeout=seconds)
        self.stopping = threading.Event()
        self.successes = []

    def run(self):
        while not self.stopping.is_set():
            begun = time.monotonic()
            if self.append():
                self.successes.append((begun, time.monotonic()))
            else:
                time.sleep(0.005)
        self.connection.close()

    def append(self):
        try:
            self.connection.request(
                "POST", f"/streams/pulse-{self.node.machine.number}", "{}",
                {"Content-Type": "application/json", "ES-EventType": "pulse",
                 "ES-EventId": f"{time.time_ns():032x}"})
            answer = self.connection.getresponse()
            answer.read()
            return answer.status == 201
        except (OSError, http.client.HTTPException):
            self.connection.close()
            return False

    def stop(self):
        self.stopping.set()
        self.join()
