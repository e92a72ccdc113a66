"""A node executes only the requests that name it and its cluster."""

import re
import socket
import struct

import pytest

from lab import AGENT_PORT, ClusterNode, Lab
from links import socket_at
from netns import PRIVATE
from node import START_SECONDS, wait_until

# Of store/process/ipc/channel.h.
HELLO, FORWARD, RECIPIENT, COMMAND, COPY = 1, 13, 14, 16, 17
HEAD = struct.Struct(">IB")
MISDIRECTED = b"Another node has that address now."


def ask(node: ClusterNode, kind: int, recipient: tuple[int, int] | None) -> bytes:
    """Send an empty request as an agent would; the first frame of the reply."""
    frames = [(HELLO, b"rill cluster 1"), (kind, b"")]
    if recipient:
        frames.insert(1, (RECIPIENT, struct.pack("<BQBQ", 9, recipient[0], 17, recipient[1])))
    with socket_at(node.machine, socket.AF_INET, socket.SOCK_STREAM) as connection:
        connection.settimeout(START_SECONDS)
        connection.connect((node.machine.address(PRIVATE), AGENT_PORT))
        connection.sendall(b"".join(HEAD.pack(len(body), each) + body for each, body in frames))
        with connection.makefile("rb") as replies:
            _hello, reply = (replies.read(HEAD.unpack(replies.read(HEAD.size))[0])
                             for _ in range(2))
    return reply


@pytest.mark.parametrize("kind", [FORWARD, COMMAND, COPY], ids=["forward", "command", "copy"])
def test_a_request_for_another_node_or_cluster_is_refused(cluster: Lab, kind: int) -> None:
    master = cluster.master
    assert MISDIRECTED in ask(master, kind, (1, 1))
    logged = wait_until(lambda: re.search(r"this is node (\w+) of cluster (\w+)", master.output),
                        START_SECONDS, "the refusal is logged")
    node_id, cluster_id = (int(each, 16) for each in logged.groups())
    for wrong in ((node_id ^ 1, cluster_id), (node_id, cluster_id ^ 1), (node_id, 0), None):
        assert MISDIRECTED in ask(master, kind, wrong)
    assert MISDIRECTED not in ask(master, kind, (node_id, cluster_id))
