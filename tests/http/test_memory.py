"""What large answers take of a worker's memory is little, or goes back."""

import concurrent.futures
import contextlib
import json
import pathlib
import re
import uuid

import pytest

from node import Node, wait_until
from sse import Feed, live_path

EVENTS, BYTES = 200, 30_000
AT_ONCE = 8
SLOW = 40
MAX_MIB = 60


def mib_of(node):
    """Anonymous memory of the worker."""
    (pid,) = node.worker_pids()
    text = pathlib.Path(f"/proc/{pid}/status").read_text(encoding="ascii")
    return int(re.search(r"RssAnon:\s+(\d+)", text)[1]) // 1024


def write_batches(node):
    for _ in range(5):
        batch = [{"eventId": str(uuid.uuid4()), "eventType": "large",
                  "data": {"text": "x" * BYTES}} for _ in range(EVENTS)]
        answer = node.request(
            "POST", "/streams/large", json.dumps(batch),
            {"Content-Type": "application/vnd.eventstore.events+json"})
        assert answer.status == 201


def read_page(node):
    """Returns how long it is."""
    answer = node.request("GET", "/streams/large/0/forward/1000?embed=body",
                          headers={"Accept": "application/vnd.eventstore.atom+json"})
    assert answer.status == 200
    return len(answer.body)


@pytest.fixture(name="node", scope="module")
def node_with_large_events(tmp_path_factory):
    node = Node(tmp_path_factory.mktemp("memory") / "node")
    node.start()
    write_batches(node)
    yield node
    node.stop()


def test_clients_that_do_not_read_cost_little(node):
    """And hold nobody up who does."""
    with contextlib.ExitStack() as stack:
        for _ in range(SLOW):
            stack.enter_context(Feed(node, live_path("large")))
        with Feed(node, live_path("large")) as feed:
            *events, _ = feed.caught_up()
        assert [event.id for event in events] == list(range(5 * EVENTS))
        assert mib_of(node) < MAX_MIB


def test_memory_for_large_pages_is_given_back(node):
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        sizes = list(pool.map(read_page, [node] * AT_ONCE))
    assert min(sizes) > 5 * EVENTS * BYTES
    wait_until(lambda: mib_of(node) < MAX_MIB, 30,
               f"the worker has less than {MAX_MIB} MiB")
