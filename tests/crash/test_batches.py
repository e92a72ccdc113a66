"""SIGKILL for each program of a node, while clients append by BatchAppend.

Who hears nothing of an append sends it again, with the ids that it had.  In the end
each stream has what its client wrote, once and in order.  Only an append that timed out,
because the store was away for longer than a worker waits, may have been overtaken.
"""

import collections
import os
import signal
import threading

import grpc
import pytest

from batches import Batch, part
from calls import Client, event, events_of
from node import wait_until
from parts import Parts

CLIENTS = 4
UNDER_WAY = 200
SECONDS = 120
VICTIMS = [Parts.worker_pids, Parts.custodian_pids,
           lambda node: [node.pid_of("rill-agent")]] * 3


class Writer(threading.Thread):
    """Writes 0, 1, 2, ... to a stream of its own, until it is stopped."""

    def __init__(self, address, number):
        super().__init__()
        self.address = address
        self.stream = f"written-{number}"
        self.left = collections.deque()  # the requests that no answer came to
        self.count = self.answered = self.outages = 0
        self.timed_out = set()  # the data of what was under way then
        self.is_stopped = threading.Event()
        self.trouble = None

    def next_request(self):
        request = part(self.stream, event(b"%d" % self.count))
        self.count += 1
        return request

    def write_on(self, batch):
        for request in self.left:
            batch.send(request)
        while self.left or not self.is_stopped.is_set():
            while len(self.left) < UNDER_WAY and not self.is_stopped.is_set():
                self.left.append(self.next_request())
                batch.send(self.left[-1])
            answer = batch.answer()
            if answer.WhichOneof("result") == "error":
                assert answer.error.message == "Timeout", answer
                self.timed_out |= {b"%d" % number for number in range(self.answered, self.count)}
                return  # nobody knows what came of it
            assert answer.correlation == self.left.popleft().correlation
            self.answered += 1

    def run(self):
        try:
            while self.left or not self.is_stopped.is_set():
                with Client(self.address, SECONDS) as client, \
                        Batch(client) as batch:
                    try:
                        self.write_on(batch)
                    except grpc.RpcError as error:
                        assert error.code() == grpc.StatusCode.UNAVAILABLE, error
                        self.outages += 1
        except AssertionError as error:
            self.trouble = error


def await_progress(writers):
    before = [each.answered for each in writers]
    wait_until(lambda: any(each.trouble for each in writers) or all(
        each.answered > UNDER_WAY + was for each, was in zip(writers, before)),
               SECONDS, "appends are answered")


@pytest.mark.fault_run
def test_each_append_is_there_once_and_in_order(parts):
    parts.start()
    address = f"{parts.host}:{parts.port}"
    writers = [Writer(address, number) for number in range(CLIENTS)]
    for each in writers:
        each.start()
    for victims in VICTIMS:
        await_progress(writers)
        pids = wait_until(lambda find=victims: find(parts), SECONDS, "it lives")
        os.kill(pids[0], signal.SIGKILL)
    await_progress(writers)
    for each in writers:
        each.is_stopped.set()
    for each in writers:
        each.join(SECONDS)
        assert each.trouble is None
    assert sum(each.outages for each in writers) > 0
    with Client(address, SECONDS) as client:
        for each in writers:
            stored = events_of(client.read(each.stream))
            sent = [b"%d" % number for number in range(each.count)]
            assert sorted(stored, key=int) == sent
            assert [data for data in stored if data not in each.timed_out] == \
                [data for data in sent if data not in each.timed_out]
