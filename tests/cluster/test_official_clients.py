"""KurrentDB's own clients at a cluster.

Node's and Go's do not require the leader for their writes, and are left out.
"""

import contextlib
import os
import re
import sys
import uuid

import pytest

from node import START_SECONDS, wait_until

sys.path.append(os.path.join(os.path.dirname(__file__), "../clients"))
from applications import Application  # noqa: E402

READS = 20


def events(n):
    return [{"id": str(uuid.uuid4()), "type": "tested", "data": {}} for _ in range(n)]


# The Python client makes another call for each of these.
WRITES = {
    "one": lambda client: client.append("moved", events=events(1), expect="any"),
    "list": lambda client: client.append("moved", events=events(2), expect="any"),
    "streams": lambda client: client.together(parts=[
        {"stream": name, "events": events(1), "expect": "any"} for name in ("a", "b")])}


def calls_at(node):
    metrics = node.request("GET", "/metrics").body.decode()
    return sum(map(int, re.findall(r'^rill_requests_total\{method="POST".* (\d+)$',
                                   metrics, re.M)))


@pytest.mark.parametrize("language, write", [
    *[("python-kurrentdb", each) for each in WRITES],
    ("python-eventstore", "list"), ("java", "one")])
def test_a_write_takes_the_client_to_the_new_master(lab, language, write):
    hosts = ",".join(f"{node.host}:{node.port}" for node in lab.nodes)
    with contextlib.ExitStack() as stack:
        client = Application(language, f"esdb://{hosts}?tls=false")
        stack.callback(client.end)
        assert client.append("moved", events=events(1), expect="any") == {"number": 0}
        old = lab.master
        old.rillctl("step-down")
        wait_until(lambda: old.role == "replica", START_SECONDS, "it is a replica")
        # Most clients report "not leader" once, and leave the retry to their user.
        assert any("error" not in WRITES[write](client) for _ in range(2))
        master = lab.master
        before = calls_at(master)
        for _ in range(READS):
            assert client.read("moved")["events"]
        wait_until(lambda: calls_at(master) - before >= READS, START_SECONDS,
                   "the master has served the client's reads")


def test_a_client_that_prefers_no_node_writes_at_a_replica(lab):
    """Not Python's, which always requires the leader."""
    node = lab.followers[0]
    with contextlib.ExitStack() as stack:
        client = Application(
            "java", f"esdb://{node.host}:{node.port}?tls=false&nodePreference=random")
        stack.callback(client.end)
        assert client.append("stayed", events=events(2), expect="none") == {"number": 1}
