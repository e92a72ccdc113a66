"""Backups of a node under load, and stores that are restored from them."""

import json
import stat
import threading
import uuid

from node import START_SECONDS, Node, noise, rillctl, wait_until

EVENTS = "application/vnd.eventstore.events+json"
MAX_BATCH = 100  # events in a batch


def config(node):
    return node.data / "run/rill.json"


def batch(node, stream, n=MAX_BATCH, size=200):
    body = json.dumps([{"eventId": str(uuid.uuid4()), "eventType": "t",
                        "data": {"i": i, "text": noise(size)}}
                       for i in range(n)])
    return node.request("POST", f"/streams/{stream}", body,
                        {"Content-Type": EVENTS})


class Load:
    """Appends batches to a stream of its own until it is stopped; at first so
    many events."""

    def __init__(self, node, size=200, first=20 * MAX_BATCH):
        self.node = node
        self.size = size
        self.first = first
        self.stream = "load-" + str(uuid.uuid4())
        self.acknowledged = 0
        self.stopping = False
        self.thread = threading.Thread(target=self.run)

    def run(self):
        while not self.stopping:
            try:
                if batch(self.node, self.stream, size=self.size).status == 201:
                    self.acknowledged += MAX_BATCH
            except OSError:
                pass

    def __enter__(self):
        self.thread.start()
        self.wait_for(self.first)
        return self

    def wait_for(self, more):
        """Until so many more have been written."""
        end = self.acknowledged + more
        wait_until(lambda: self.acknowledged >= end, 60, "there is load")

    def __exit__(self, *_):
        self.stopping = True
        self.thread.join()


def backup(node, folder, *arguments, status=0):
    found, output = rillctl(config(node), "backup", folder, *arguments)
    assert found == status, output
    return output


def restore(node, folder, to):
    """Returns a node on what was restored; its events are all there."""
    to.mkdir()
    store = to / "store"
    status, output = rillctl(config(node), "restore", folder, "--to", store)
    assert status == 0 and "no faults" in output, output
    assert stat.S_IMODE(store.stat().st_mode) == 0o700
    return Node(to, scavenge_hours=0)


def count(node, stream):
    """How many events a stream has, numbered without gaps."""
    # A node that answers may still wait for its agent.
    wait_until(lambda: node.request("GET", f"/streams/{stream}/0").status == 200,
               START_SECONDS, "the store is open")
    status, output = rillctl(config(node), "export", "--stream", stream)
    assert status == 0, output
    numbers = [json.loads(line)["number"] for line in output.splitlines()]
    assert numbers == list(range(len(numbers)))
    return len(numbers)
