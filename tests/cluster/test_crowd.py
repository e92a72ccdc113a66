"""Thousands of long polls at each node, while one node leaves and comes back."""

import re
import selectors
import socket
import time

from events import event, path, post
from node import START_SECONDS, wait_until

POLLS = 1500  # at each node
MORE = 50  # that come while the node is away
SECONDS = 120  # the processors are shared by all nodes and clients
STREAM = "crowded"
FIRST_LINE = re.compile(rb"HTTP/1\.[01] (\d+) ")


class Polls:
    """Long polls at one node, of which the answers' statuses are read."""

    def __init__(self, node, where):
        self.node, self.where = node, where
        self.sockets = selectors.DefaultSelector()
        self.statuses = []
        self.count = 0
        self.grow(POLLS)

    def grow(self, count):
        node = self.node
        self.count += count
        for _ in range(count):
            connection = socket.create_connection((node.host, node.port),
                                                  timeout=SECONDS)
            connection.sendall(
                f"GET {self.where} HTTP/1.1\r\nHost: {node.host}\r\n"
                "ES-LongPoll: 300\r\nConnection: close\r\n\r\n".encode())
            self.sockets.register(connection, selectors.EVENT_READ)

    def read(self, connection):
        self.sockets.unregister(connection)
        with connection:
            self.statuses.append(int(FIRST_LINE.match(connection.recv(99))[1]))

    def answers(self):
        """The statuses, when all have come."""
        end = time.monotonic() + SECONDS
        while len(self.statuses) < self.count:
            assert time.monotonic() < end, f"{len(self.statuses)} answers"
            for key, _ in self.sockets.select(1):
                self.read(key.fileobj)
        return self.statuses

    def close(self):
        for key in list(self.sockets.get_map().values()):
            key.fileobj.close()
        self.sockets.close()

    def all_wait(self):
        said = self.node.request("GET", "/metrics", seconds=SECONDS)
        waiting = re.search(rb"^rill_waiting_requests (\d+)$", said.body, re.M)
        return int(waiting[1]) == self.count


def await_waiting(crowds):
    for crowd in crowds:
        wait_until(crowd.all_wait, SECONDS, "all of them wait")


def test_a_crowd_at_each_node_stays_though_one_rejoins(make_lab):
    lab = make_lab()
    members = [node.member for node in lab.nodes]
    for node in lab.nodes:
        node.configure(members, max_waiting=2 * POLLS)
    lab.start()
    assert post(lab.master, path(STREAM), [event()]).status == 201
    away, *others = [*lab.followers, lab.master]
    wait_until(lambda: all(node.request("GET", path(STREAM, 0)).status == 200
                           for node in lab.nodes), START_SECONDS, "all have it")
    crowds = [Polls(node, path(STREAM, 1, "forward", 20))
              for node in [*others, away]]
    staying = crowds[:2]
    try:
        await_waiting(crowds)
        workers = [node.worker_pids() for node in others]
        away.crash()
        wait_until(lambda: post(others[0], path("other"), [event()]).status
                   == 201, SECONDS, "the others go on")
        for crowd in staying:
            crowd.grow(MORE)
        await_waiting(staying)
        away.launch()
        lab.await_whole(SECONDS)
        wait_until(lambda: post(away, path("other"), [event()]).status == 201,
                   SECONDS, "the node takes part")
        await_waiting(staying)
        assert post(lab.master, path(STREAM), [event()]).status == 201
        for crowd in staying:
            assert crowd.answers() == [200] * (POLLS + MORE)
        assert [node.worker_pids() for node in others] == workers
    finally:
        for crowd in crowds:
            crowd.close()
