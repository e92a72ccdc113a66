"""A purge closes the store for a moment.  Clients only wait."""

import concurrent.futures
import threading
from collections.abc import Callable, Iterator

import pytest

import calls
from events import ADMIN, started
from node import Node, rillctl

EVENTS = 20_000
PURGES = 3
SIGNED_IN = [("authorization", ADMIN["Authorization"])]
READERS = 16  # more than a worker serves at once, so that they take turns


@pytest.fixture(name="own", scope="module")
def a_node_of_its_own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with started(Node(tmp_path_factory.mktemp("paused"))) as node:
        yield node


def answers_amid_purges(node: Node, ask: Callable[[], object], clients: int) -> set:
    stopping = threading.Event()

    def repeat() -> set:
        answers = {ask()}
        while not stopping.is_set():
            answers.add(ask())
        return answers

    with concurrent.futures.ThreadPoolExecutor(clients) as pool:
        futures = [pool.submit(repeat) for _ in range(clients)]
        try:
            for _ in range(PURGES):
                status, said = rillctl(node.data / "run/rill.json", "purge")
                assert status == 0, said
        finally:
            stopping.set()
        return set().union(*(future.result() for future in futures))


def test_long_reads_that_take_turns_go_on(own: Node) -> None:
    with calls.Client(f"127.0.0.1:{own.port}") as client:
        def count_matches() -> int:
            return len(calls.events_of(client.read(prefix=["wanted"], headers=SIGNED_IN)))

        for _ in range(EVENTS // 1000):
            client.append("skipped", *(calls.event() for _ in range(1000)))
        client.append("wanted", calls.event())
        assert answers_amid_purges(own, count_matches, READERS) == {1}


def test_the_node_stays_live(own: Node) -> None:
    assert answers_amid_purges(own, lambda: own.request("GET", "/health/live").status, 1) == {204}


def test_the_node_keeps_its_role(own: Node) -> None:
    def ask_state() -> str:
        return own.request("GET", "/info").json()["state"]

    assert answers_amid_purges(own, ask_state, 1) == {ask_state()}
