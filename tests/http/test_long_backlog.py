"""The backlog of a group that is far behind in $all."""

import pathlib
import re
from collections.abc import Callable

import pytest

from events import ADMIN, JSON, await_accounts, fill, get, path
from node import Node, rillctl

GROUP = "/subscriptions/%24all/late"
STREAMS, EVENTS = 10, 1000


@pytest.fixture
def behind(node_factory: Callable[[], Node]) -> Node:
    node = node_factory()
    await_accounts(node)
    for n in range(STREAMS):
        fill(node, f"long-{n}", EVENTS)
    answer = node.request("PUT", GROUP, '{"startFrom": 0}', {**ADMIN, "Content-Type": JSON})
    assert answer.status == 201
    return node


def backlog(node: Node) -> int:
    return get(node, f"{GROUP}/info", JSON, ADMIN).json()["unansweredMessageCount"]


def bytes_read(node: Node) -> int:
    io = pathlib.Path(f"/proc/{node.worker_pids()[0]}/io").read_text()
    return int(re.search(r"rchar: (\d+)", io)[1])


def test_it_is_counted_without_reading_its_events(behind: Node) -> None:
    behind.stop()
    behind.start()
    await_accounts(behind)
    before = bytes_read(behind)
    assert backlog(behind) == pytest.approx(STREAMS * EVENTS, rel=0.01)
    assert bytes_read(behind) - before < STREAMS * EVENTS * 8  # half of their ids


def test_scavenged_events_do_not_count(behind: Node) -> None:
    for n in range(STREAMS // 2):
        assert behind.request("DELETE", path(f"long-{n}")).status == 204
    assert rillctl(behind.data / "run/rill.json", "scavenge")[0] == 0
    assert backlog(behind) == pytest.approx(STREAMS * EVENTS / 2, rel=0.2)
