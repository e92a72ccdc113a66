"""Live feeds through each web server, whatever ends on the way."""

import os
import signal
import threading

import pytest

from events import await_accounts, event, fill, new_name, path, post, write
from front import Apache, Fcgid, Lighttpd, Nginx, name_of
from node import START_SECONDS, wait_until
from sse import Feed, follow, live_path


@pytest.fixture(name="node", params=[Lighttpd, Nginx, Apache, Fcgid], ids=name_of)
def live_node(request, fronts):
    server = fronts(request.param)
    await_accounts(server)
    return server


def test_events_come_when_they_are_written(node):
    stream = new_name("now")
    fill(node, stream, 2)
    with Feed(node, live_path(stream, after=0)) as feed:
        assert [m.id for m in feed.caught_up()] == [1, 1]
        for n in range(2, 7):
            fill(node, stream, 1)
            assert feed.next().id == n


def test_a_long_past_comes_whole(node):
    stream, count = new_name("past"), 5000
    for _ in range(5):
        write(node, stream, [event({"text": "x" * 500})
                             for _ in range(count // 5)])
    with Feed(node, live_path(stream)) as feed:
        assert [m.id for m in feed.caught_up()] == [*range(count), count - 1]


def test_a_name_with_a_slash_is_that_of_one_stream(node):
    stream = new_name("a/b %c?")
    fill(node, stream, 1)
    with Feed(node, live_path(stream)) as feed:
        assert feed.next().data["streamId"] == stream


def write_surely(node, stream):
    """One event, repeated until it is known to be written."""
    one = event()
    wait_until(lambda: post(node, path(stream), [one]).status == 201,
               START_SECONDS, "it is written")


def test_each_event_comes_once_whoever_ends(node):
    """The workers are killed, and the web server restarted."""
    stream, count = new_name("ends"), 90
    found = []
    reader = threading.Thread(target=lambda: found.extend(follow(
        [node], live_path(stream), lambda m: m.id == count - 1)), daemon=True)
    reader.start()
    for n in range(count):
        write_surely(node, stream)
        if n == 30:
            for worker in node.worker_pids():
                os.kill(worker, signal.SIGKILL)
        if n == 60:
            node.stop()
            node.start()
    reader.join(START_SECONDS)
    assert [m.id for m in found] == list(range(count))


class WithoutWorker(Nginx):
    def values(self):
        return {**super().values(), "socket": self.folder / "nobody"}

    def answers(self):
        try:
            return self.request("GET", "/ping").status == 503
        except OSError:
            return False


def test_nginx_has_browsers_come_back_when_there_is_no_worker(backend):
    """After a 503 they would not."""
    server = WithoutWorker(backend)
    server.start()
    try:
        with Feed(server, live_path("any")) as feed:
            assert feed.status == 200
            assert feed.response.getheader("content-type") == \
                "text/event-stream"
            assert (feed.next(), feed.retry) == (None, 1500)
        assert server.request("GET", "/ping").status == 503
    finally:
        server.stop()
