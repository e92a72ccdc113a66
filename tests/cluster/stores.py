"""What the nodes' stores hold, and whether one was replaced by a copy."""

import os
import subprocess

from events import event, stored_ids, write
from node import START_SECONDS, noise, wait_until
from recorder import read_all

MIB = 1 << 20


def rillctl(node, *arguments):
    """That of the node's version, on its machine: status, output and errors."""
    done = subprocess.run(
        node.machine.enter(node.build / "store/rillctl", "--config", node.config,
                           *arguments),
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=120,
        check=False)
    return done.returncode, done.stdout, done.stderr


def await_agent(node):
    wait_until(lambda: rillctl(node, "cluster")[0] == 0, START_SECONDS,
               f"the agent of {node.base} answers")


def append_each(node, stream, count):
    """So many appends of one event; their ids."""
    events = [event({"n": n}) for n in range(count)]
    for each in events:
        write(node, stream, [each])
    return [each["eventId"] for each in events]


def append_mib(node, stream, count):
    """So many events of a MiB; the position of the last."""
    for _ in range(count):
        answer = write(node, stream, [event(noise(MIB))])
    return int(answer.headers["es-position"])


def await_events(node, stream, ids):
    """The stream has these at the node, and no others."""
    wait_until(lambda: stored_ids(node, stream, may_be_opening=True) == ids, START_SECONDS,
               f"{node.base} has the {len(ids)} events of {stream}")


def await_master_among(nodes):
    return wait_until(lambda: next((n for n in nodes if n.role == "master"), None),
                      START_SECONDS, "one of them is master")


def assert_sound(lab):
    """All nodes serve, come to have the same events, and pass rillctl verify."""
    lab.await_whole()
    master = lab.master
    for node in lab.followers:
        wait_until(lambda: read_all(node) == read_all(master), START_SECONDS,
                   f"{node.base} has the master's events")
    for node in lab.nodes:
        status, output, errors = rillctl(node, "verify")
        assert status == 0 and "no faults" in output, (node.base, output, errors)


class EventsFile:
    """A node's table of streams as it is now.  It is kept open, so that no later
    file gets its inode."""

    def __init__(self, node):
        self.path = node.store / "streams.db"
        self.file = open(self.path, "rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.file.close()

    @property
    def was_replaced(self):
        return not os.path.samestat(os.fstat(self.file.fileno()), self.path.stat())
