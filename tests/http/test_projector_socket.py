"""The socket on which a node's programs reach its projector."""

import contextlib
import socket

from node import START_SECONDS, Node


def test_the_projector_closes_a_connection_that_only_checks_that_it_runs(projecting: Node) -> None:
    """Each `rillctl status` makes one."""
    with socket.socket(socket.AF_UNIX) as check:
        check.settimeout(START_SECONDS)
        with contextlib.chdir(projecting.data / "store"):  # a socket's path must be short
            check.connect("projector.socket")
        check.shutdown(socket.SHUT_WR)
        assert check.recv(1) == b""
