"""A connection to the node that the suite shares."""

import pytest

import tcp


@pytest.fixture
def connection(node):
    """Of the TCP protocol; nobody is signed in."""
    with tcp.Connection(node.tcp_port) as made:
        yield made
