"""The two sides of a switch.  A test fails if a call to an old server would have harmed KurrentDB."""

from collections.abc import Callable, Iterator

import pytest

from old_server import LaunchedNode, OldServer
from switching import NewNode


@pytest.fixture
def start_server(tmp_path) -> Iterator[Callable[..., LaunchedNode]]:
    """start_server(OldServer or NewNode, *flags, **settings); all end with the test."""
    servers = []

    def start(kind: type, *flags: str, **settings) -> LaunchedNode:
        servers.append(kind(tmp_path / f"{kind.__name__}{len(servers)}", *flags, **settings))
        servers[-1].start()
        return servers[-1]

    yield start
    for server in reversed(servers):
        server.stop()
    assert not [each for server in servers if isinstance(server, OldServer) for each in server.proxy.violations]


@pytest.fixture
def old(start_server) -> OldServer:
    return start_server(OldServer)


@pytest.fixture
def new(start_server) -> NewNode:
    return start_server(NewNode)
