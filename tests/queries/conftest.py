"""Asking the history: user-defined indexes, search, comparisons, sizes and SQL."""

from collections.abc import Callable, Iterator

import pytest

from events import started
from node import Node
from user_indexes import Index, computed


@pytest.fixture(scope="session")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("queries")
    with started(Node(folder / "node", workers=2, projector=True, connector=True, audit=True)) as shared:
        yield shared


@pytest.fixture
def index(node: Node) -> Iterator[Index]:
    yield (made := Index(node))
    made.ask("DELETE")


@pytest.fixture(params=["compiled", "computed"])
def create(request: pytest.FixtureRequest, index: Index) -> Callable[..., Index]:
    """create(*fields) makes the index, of the streams whose names start with its own."""
    source = f"rec => rec.position.stream.startsWith('{index.name}')"
    return lambda *fields: index.create(source if request.param == "compiled" else computed(source), *fields)
