#!/usr/bin/env python3
"""Live feeds through all that may happen to a cluster.

    tests/soak/feeds.py [--events 100000] [--rounds 3]

One stream is written and, from its first event on, followed at three nodes: by
curl, by Python and by Node.js without a library, and by a browser's EventSource.
In each round a worker, an agent and a web server with its workers are killed, and
the master's whole machine, which comes back once there is another master.  Each
reader must get each event once and in order; if one does not, it exits 1.

RILL_BUILDDIR names the build folder if that is not the source folder.
"""

import argparse
import http.client
import itertools
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import threading

TESTS = pathlib.Path(__file__).resolve().parent.parent
sys.path += [str(TESTS / "support"), str(TESTS / "cluster")]

from events import event, path, post  # noqa: E402
from lab import Lab  # noqa: E402
from netns import Client  # noqa: E402
from node import START_SECONDS, wait_until  # noqa: E402
from sse import CurlFeed, Feed, follow, live_path  # noqa: E402

STREAM = "counted"
BATCH = 50
SCRIPT = TESTS / "browser/live.mjs"
READ_SECONDS = 120  # for what is left when all is written


class Reader(threading.Thread):
    """Follows the stream up to an event; numbers are those that it got."""

    def __init__(self, name, node, last):
        super().__init__(name=name, daemon=True)
        self.node, self.last = node, last
        self.begun = threading.Event()
        self.numbers = []

    def fault(self, count):
        """What is wrong with what it got; None if nothing is."""
        pairs = itertools.zip_longest(range(count), self.numbers)
        wrong = next((pair for pair in pairs if pair[0] != pair[1]), None)
        return wrong and f"{self.name} got {wrong[1]} in place of {wrong[0]}"


class PlainReader(Reader):
    """By a kind of Messages."""

    def __init__(self, kind, *arguments):
        super().__init__(*arguments)
        self.kind = kind

    def is_last(self, message):
        self.begun.set()
        return message.id == self.last

    def run(self):
        found = follow([self.node], live_path(STREAM), self.is_last,
                       kind=self.kind)
        self.numbers = [message.data["data"]["n"] for message in found]


class ScriptReader(Reader):
    """By live.mjs; more is what else it is to know."""

    def __init__(self, kind, *arguments, more=()):
        super().__init__(*arguments)
        self.kind, self.more = kind, more

    def run(self):
        with tempfile.TemporaryDirectory(prefix="rill-feeds.") as home, \
                subprocess.Popen(
                    [find("node", "nodejs"), SCRIPT, self.kind, self.node.base,
                     path(STREAM), str(self.last), *self.more],
                    stdout=subprocess.PIPE, text=True, cwd=SCRIPT.parent,
                    env={**os.environ, "HOME": home}) as script:
            if script.stdout.readline() == "begun\n":
                self.begun.set()
                self.numbers = json.loads(script.stdout.readline() or "[]")


def find(*names):
    """The first of these programs that is installed, or None."""
    return next(filter(None, map(shutil.which, names)), None)


def make_readers(lab, last):
    one, two, three = lab.nodes
    chromium = find("chromium-headless-shell", "chromium")
    return [PlainReader(CurlFeed, "curl", one, last),
            PlainReader(Feed, "Python", two, last),
            ScriptReader("fetch", "Node.js", three, last),
            ScriptReader("browser", "the browser", one, last, more=[chromium])]


def kill_worker(_lab, node):
    node.signal("worker", signal.SIGKILL)


def kill_agent(_lab, node):
    node.signal("custodian", signal.SIGKILL)


def kill_front(_lab, node):
    node.kill_front()


def kill_master(lab, _node):
    old = lab.master
    others = lab.followers
    old.crash()
    wait_until(lambda: any(node.role == "master" for node in others),
               START_SECONDS, "another is master")
    old.start()


ACCIDENTS = kill_worker, kill_agent, kill_front, kill_master


def write(lab, numbers):
    """In batches, each to the next node, and again until it is written."""
    nodes = itertools.cycle(lab.nodes)
    for at in range(0, len(numbers), BATCH):
        batch = [event({"n": n}) for n in numbers[at:at + BATCH]]

        def is_written():
            try:
                return post(next(nodes), path(STREAM), batch).status == 201
            except (OSError, http.client.HTTPException):
                return False
        wait_until(is_written, START_SECONDS, "it is written")


def follow_through(lab, count, rounds):
    """Write so many events, a share of them during each accident.  What is wrong
    with what the readers got: nothing, if the list is empty."""
    readers = make_readers(lab, count - 1)
    for reader in readers:
        reader.start()
    write(lab, range(1))
    for reader in readers:
        assert reader.begun.wait(START_SECONDS), f"{reader.name} hears nothing"
    accidents = list(itertools.product(lab.nodes[:rounds], ACCIDENTS))
    ends = [count * (i + 1) // len(accidents) for i in range(len(accidents))]
    for (node, cause), begin, end in zip(accidents, [1, *ends], ends):
        accident = threading.Thread(target=cause, args=[lab, node])
        accident.start()
        write(lab, range(begin, end))
        accident.join()
        lab.await_whole()
    for reader in readers:
        reader.join(READ_SECONDS)
    return list(filter(None, [reader.fault(count) for reader in readers]))


def run(folder, count, rounds):
    """The same on machines of its own."""
    client, lab = Client(), None
    client.enter()
    try:
        lab = Lab(folder)
        lab.start()
        return follow_through(lab, count, rounds)
    finally:
        if lab:
            lab.tell()
            lab.close()
        client.leave()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--events", type=int, default=100_000)
    parser.add_argument("--rounds", type=int, default=3, choices=[1, 2, 3],
                        help="one at each node")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="rill-feeds.") as folder:
        faults = run(folder, options.events, options.rounds)
    print("\n".join(faults) or f"each of {options.events} events came once, "
          "and in order, to each reader")
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
