"""What clients are told while masters' agents die."""

import concurrent.futures
import contextlib
import json
import signal
import threading
import uuid

from disk_faults import FOR_EVER, HANG, start_with_faults
from events import ADMIN, stored_ids
from node import START_SECONDS, wait_until

CLIENTS, DEATHS = 6, 4


class Client(threading.Thread):
    """Sends each request twice, at one node after the other."""

    def __init__(self, lab, number):
        super().__init__()
        self.nodes = [node.once for node in lab.nodes]
        self.number = number
        self.answers = []  # first and second, by turns
        self.ending = threading.Event()

    def run(self):
        while not self.ending.is_set():
            event = {"eventId": str(uuid.uuid4()), "eventType": "t", "data": {}}
            body = json.dumps({"append": [
                {"stream": f"dying-{self.number}", "events": [event]}]})
            for _ in range(2):
                node = self.nodes[len(self.answers) // 2 % len(self.nodes)]
                self.answers.append(node.request(
                    "POST", "/streams", body,
                    {"Content-Type": "application/json"}))


class Waiter(threading.Thread):
    """Waits at a node for an event that nobody writes, again and again."""

    def __init__(self, node):
        super().__init__()
        self.node, self.answers = node.once, []
        self.ending = threading.Event()

    def run(self):
        while not self.ending.is_set():
            self.answers.append(self.node.request(
                "GET", "/streams/awaited/0/forward/1",
                headers={"ES-LongPoll": "5"}))


def let_masters_die(lab):
    """The answers of all clients meanwhile, in pairs."""
    clients = [Client(lab, n) for n in range(CLIENTS)]
    for client in clients:
        client.start()
    for _ in range(DEATHS):
        written = len(clients[0].answers)
        lab.master.signal("custodian", signal.SIGKILL)
        wait_until(lambda: len(clients[0].answers) > written + 6,
                   START_SECONDS, "clients go on")
        lab.await_whole()
    for client in clients:
        client.ending.set()
    for client in clients:
        client.join()
    return [pair for client in clients
            for pair in zip(client.answers[::2], client.answers[1::2])]


def test_who_waits_for_an_event_is_told_when_a_worker_ends(make_lab):
    """Not by the web server, which only knows that the worker has gone."""
    lab = make_lab()
    lab.start()
    waiters = [Waiter(node) for node in lab.nodes for _ in range(4)]
    for waiter in waiters:
        waiter.start()
    let_masters_die(lab)
    for waiter in waiters:
        waiter.ending.set()
    for waiter in waiters:
        waiter.join()
    answers = [answer for waiter in waiters for answer in waiter.answers]
    assert {answer.status for answer in answers} <= {404, 503}


def test_who_waits_while_a_masters_agent_dies_is_told_the_truth(make_lab):
    """What the agent has locked in the library is never given back: a worker
    that waits for it answers before it ends.  And whoever sends an append
    for the first time does not hear that it was there before, though its
    node has sent it twice."""
    lab = make_lab()
    lab.start()
    pairs = let_masters_die(lab)
    answers = [answer for pair in pairs for answer in pair]
    assert {answer.status for answer in answers} <= {201, 503}
    assert all("retry-after" in a.headers for a in answers if a.status == 503)
    written = [pair for pair in pairs if pair[0].status == 201]
    assert not any(first.json()["repeated"] for first, _ in written)
    assert all(second.json()["repeated"] for _, second in written
               if second.status == 201)


def test_who_waits_is_told_when_a_thread_of_the_worker_hangs_in_the_store(
        make_lab, tmp_path):
    """As on a lock that the agent died with: the worker has to end."""
    lab = make_lab()
    faults = start_with_faults(lab, tmp_path)
    old = lab.master

    def append_until_it_hangs():
        while (answer := old.once.append("some", {})).status == 201:
            continue
        return answer

    with concurrent.futures.ThreadPoolExecutor() as pool:
        poll = pool.submit(old.once.request, "GET", "/streams/awaited/0/forward/1",
                           headers={"ES-LongPoll": "20"})
        wait_until(lambda: b"\nrill_waiting_requests 1\n" in old.request(
            "GET", "/metrics").body, START_SECONDS, "it waits")
        with faults[old].armed("rill.fcgi", "statvfs", HANG, 1, times=FOR_EVER):
            append = pool.submit(append_until_it_hangs)
            wait_until(lambda: faults[old].hits, START_SECONDS, "the writer hangs")
            old.signal("custodian", signal.SIGKILL)
            assert (poll.result().status, append.result().status) == (503, 503)


THREADS, CROWD = 4, 20


@contextlib.contextmanager
def crowd_behind_hung_writer(lab, fault):
    """More appends than threads wait at the master; yields a list of their futures."""
    master = lab.master.once

    def append_until_it_hangs():
        while not fault.hits:
            master.append("some", {})

    def are_waiting(n):
        return f"\nrill_queued_appends {n}\n".encode() in master.request("GET", "/metrics").body

    with concurrent.futures.ThreadPoolExecutor(CROWD + 1) as pool:
        with fault.armed("rill.fcgi", "statvfs", HANG, 1):
            pool.submit(append_until_it_hangs)
            wait_until(lambda: fault.hits, START_SECONDS, "the writer hangs")
            appends = [pool.submit(master.append, "crowd", n) for n in range(CROWD)]
            wait_until(lambda: are_waiting(CROWD), START_SECONDS, "the writer has them all")
            yield appends


def test_appends_without_a_thread_are_told_when_the_writer_hangs(make_lab, tmp_path):
    lab = make_lab()
    faults = start_with_faults(lab, tmp_path, threads=THREADS)
    old = lab.master
    with crowd_behind_hung_writer(lab, faults[old]) as appends:
        old.signal("custodian", signal.SIGKILL)
        assert [append.result().status for append in appends] == [503] * CROWD


def test_appends_without_a_thread_go_on_to_the_next_master(make_lab, tmp_path):
    lab = make_lab()
    faults = start_with_faults(lab, tmp_path, threads=THREADS)
    old = lab.master
    with crowd_behind_hung_writer(lab, faults[old]) as appends:
        assert old.once.request("POST", "/admin/node/resign", headers=ADMIN).status == 200
        wait_until(lambda: old.role != "master", START_SECONDS, "it has resigned")
    assert [append.result().status for append in appends] == [201] * CROWD
    assert len(stored_ids(lab.master, "crowd")) == CROWD
