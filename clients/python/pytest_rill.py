"""Rill's fixtures for pytest; see docs/testing.md.

pytest loads this module in every run, so it imports and starts nothing until a test asks.
"""

from __future__ import annotations

from collections.abc import Generator, Iterator
from typing import TYPE_CHECKING, Any

import pytest

if TYPE_CHECKING:
    from rill.testing import TemporaryStore


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addini("rill_options", "further options for the store of rill_store", type="args")


@pytest.fixture(scope="session")
def rill_session_store(pytestconfig: pytest.Config) -> Iterator[TemporaryStore]:
    """The store of rill_store, without the reset, for fixtures that outlive a test.

    Each worker of pytest-xdist has its own.
    """
    from rill.testing import StoreError, TemporaryStore

    try:
        store = TemporaryStore(*pytestconfig.getini("rill_options"))
    except StoreError as error:
        # The message has the node's log. A traceback for each test would bury it.
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    with store:
        yield store


@pytest.fixture
def rill_store(rill_session_store: TemporaryStore) -> TemporaryStore:
    """An empty Rill store. It has a connection_string for KurrentDB's clients, and a url."""
    rill_session_store.reset()
    return rill_session_store


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Adds the node's log to the report of a test that failed."""
    report = (yield).get_result()
    store = (getattr(item, "funcargs", None) or {}).get("rill_session_store")
    if report.failed and store and (log := store.log()):
        report.sections.append(("Captured log of Rill", log))
