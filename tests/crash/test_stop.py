"""Stopping a node: what is in hand is answered; and nothing can block it."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import signal
import threading
import uuid

from clients import BATCH_JSON
from kept import is_alive
from node import Answer, Node, wait_until

STOP_SECONDS = 20
POLL_SECONDS = 60
POLLS = 8
BATCH = 4000


def send_poll(node: Node, stream: str, number: int) -> http.client.HTTPConnection:
    """A long poll that only an append or the end can answer before its client gives up."""
    connection = http.client.HTTPConnection(node.host, node.port, timeout=POLL_SECONDS / 2)
    connection.request("GET", f"/streams/{stream}/{number}/forward/20", None, {"ES-LongPoll": str(POLL_SECONDS)})
    return connection


def receive(connection: http.client.HTTPConnection) -> Answer:
    with contextlib.closing(connection):
        return Answer(connection.getresponse())


def append_batch(node, stream, sent):
    events = [{"eventId": str(uuid.uuid4()), "eventType": "many",
               "data": {"ballast": "x" * 200}} for _ in range(BATCH)]
    with contextlib.closing(http.client.HTTPConnection(node.host, node.port, timeout=30)) as connection:
        try:
            connection.request("POST", f"/streams/{stream}", json.dumps(events), {"Content-Type": BATCH_JSON})
        finally:
            sent.release()
        return connection.getresponse().status


def await_in_hand(node):
    """lighttpd and the workers take requests in turn: when one that came
    later is answered, they have those from before."""
    for _ in range(20):
        assert node.request("GET", "/ping").status == 200


def test_what_is_in_hand_is_answered(node_factory):
    node = node_factory(workers=2)
    polls = [send_poll(node, "quiet", 0) for _ in range(POLLS)]
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        sent = threading.Semaphore(0)
        batches = [pool.submit(append_batch, node, f"busy-{i}", sent)
                   for i in range(4)]
        # The kernel resets a connection that is only queued when the listener closes.
        assert all(sent.acquire(timeout=30) for _ in batches)
        await_in_hand(node)
        assert node.stop() == 0, node.output
        assert "did not stop" not in node.output
        # There is no such stream.
        assert [receive(p).status for p in polls] == [404] * POLLS
        assert [b.result() for b in batches] == [201] * 4
    node.start()
    for i in range(4):
        answer = node.request("GET", f"/streams/busy-{i}/{BATCH - 1}")
        assert answer.status == 200


def test_an_append_through_one_worker_wakes_the_readers_of_both(node_factory):
    node = node_factory(workers=2)
    assert len(node.worker_pids()) == 2
    assert node.append("news", {}).status == 201
    polls = [send_poll(node, "news", 1) for _ in range(POLLS)]
    await_in_hand(node)
    assert node.append("news", {}).status == 201
    answers = [receive(p) for p in polls]
    assert [a.status for a in answers] == [200] * POLLS
    assert [len(a.json()["entries"]) for a in answers] == [1] * POLLS


def test_a_worker_that_lighttpd_leaves_behind_is_stopped(node_factory):
    """Here lighttpd dies during the stop, before it has told its worker."""
    node = node_factory()
    lighttpd = node.pid_of("lighttpd")
    os.kill(lighttpd, signal.SIGSTOP)
    node.process.terminate()
    wait_until(lambda: " stop: " in node.output, STOP_SECONDS, "the stop has begun")
    os.kill(lighttpd, signal.SIGKILL)
    node.stop()
    assert "did not stop" not in node.output


def test_an_agent_stops_though_a_worker_hangs(parts):
    parts.start()
    assert parts.append("kept", {}).status == 201
    parts.await_workers_inside()
    hung = parts.worker_pids()[0]
    os.kill(hung, signal.SIGSTOP)
    try:
        assert parts.stop_agent() == 0
        # The next agent has to end the one that did not leave.
        parts.start_agent()
        wait_until(lambda: not is_alive(hung), STOP_SECONDS, "it is ended")
    finally:
        if is_alive(hung):
            os.kill(hung, signal.SIGCONT)
    wait_until(lambda: parts.append("kept", {}).status == 201, STOP_SECONDS,
               "appends are taken")
    status, said = parts.rillctl("verify")
    assert status == 0, said
