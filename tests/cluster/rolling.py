"""Restarts of one node after the other, and clients that append meanwhile.

Clients ask all nodes all the time.  They go on by what the protocol says: after
a 307 where it leads, after a 503 at the next node.  Nothing else is forgiven,
no broken connection either.
"""

import itertools
import json
import signal
import threading
import time
import uuid

from lab import signal_pid
from node import BUILD, START_SECONDS, wait_until
from recorder import Connections, read_all

CLIENTS = 8
TIMEOUT_SECONDS = 30
PAUSE_SECONDS = 0.05
STREAM = "rolling"


class RollingClient(threading.Thread):
    def __init__(self, nodes, index, forgives, stays):
        super().__init__(daemon=True)
        self.nodes, self.next, self.stays = nodes, index, stays
        self.forgives = {503, *forgives}
        self.connections = Connections()
        self.stopping = threading.Event()
        self.done, self.retried, self.failures = [], 0, []

    def run(self):
        for n in itertools.count():
            if self.stopping.is_set() or self.failures:
                return
            self.append(str(uuid.uuid4()), n)

    def append(self, event_id, n):
        """At one node after the other, until it is acknowledged."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        for at in itertools.count(self.next):
            node = self.nodes[at % len(self.nodes)]
            reply = self.post(node.base, event_id, n)
            if reply is not None and reply.status == 201:
                self.done.append(event_id)
                self.next = at if self.stays else at + 1
                return
            if reply is None or reply.status not in self.forgives or \
                    time.monotonic() > deadline:
                self.failures.append((node.base, n, reply))
                return
            self.retried += 1
            time.sleep(PAUSE_SECONDS)

    def post(self, base, event_id, n):
        headers = {"Content-Type": "application/json", "ES-EventType": "t",
                   "ES-EventId": event_id}
        if n % 2:
            headers["ES-RequireMaster"] = "True"
        return self.connections.follow(
            base, "POST", f"/streams/{STREAM}", json.dumps({"n": n}), headers)


class Clients:
    """All of them, for as long as the with statement lasts."""

    def __init__(self, lab, count=CLIENTS, forgives=(), stay=False):
        """stay: each keeps to a node for as long as that serves."""
        self.clients = [RollingClient(lab.nodes, i, forgives, stay)
                        for i in range(count)]

    def __enter__(self):
        for client in self.clients:
            client.start()
        return self

    def __exit__(self, *_):
        for client in self.clients:
            client.stopping.set()
        for client in self.clients:
            client.join()

    @property
    def done(self):
        return [each for client in self.clients for each in client.done]

    @property
    def retried(self):
        return sum(client.retried for client in self.clients)

    @property
    def failures(self):
        return [each for client in self.clients for each in client.failures]

    def await_progress(self, of=all):
        enough = {client: len(client.done) + 5 for client in self.clients}
        wait_until(lambda: self.failures or of(
            len(client.done) >= n for client, n in enough.items()),
            TIMEOUT_SECONDS, "clients go on")
        assert self.failures == []

    def assert_stored_once(self, node):
        assert self.failures == []
        stored = [e.event_id for e in read_all(node) if e.stream == STREAM]
        assert sorted(stored) == sorted(self.done)


def restart_agent(node):
    """Today's program takes its place."""
    node.use(BUILD)
    node.agent.stop(signal.SIGTERM)
    node.agent = None
    node.launch()


def restart_workers(node):
    """Today's program takes their place.  The web server stays."""
    node.use(BUILD)
    for pid in node.worker_pids():
        signal_pid(pid, signal.SIGTERM)
        wait_until(lambda: not node.machine.holds(pid), START_SECONDS,
                   "the worker ends")
