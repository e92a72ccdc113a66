"""An old stream is deleted and written again with its ids, by every way of appending.

tests/unit/store/write/t_deletion.c has the rules.
"""

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

import events as http
from calls import Client, event
from events import new_name
from node import Node, rillctl
from test_repeats import by_append, by_batch, by_http, by_session, id_of, stored

WAYS = [by_append, by_batch, by_session, by_http]


def append_filler(node: Node, count: int) -> None:
    """By HTTP: Python takes a third of a millisecond to send an event by gRPC."""
    batch = [http.event() for _ in range(5000)]
    for _ in range(count // len(batch)):
        http.write(node, new_name(), batch)


@pytest.fixture(scope="module")
def client(node: Node) -> Iterator[Client]:
    """Each way has a stream of its name, which 100,000 events have followed."""
    with Client(f"{node.host}:{node.port}") as connected:
        for way in WAYS:
            connected.append(way.__name__, *(event(kind="old", event_id=id_of(each)) for each in "ab"))
        append_filler(node, 100_000)
        yield connected


@pytest.mark.parametrize("way", WAYS)
def test_the_rewrite_is_stored_once(node: Node, client: Client, way: Callable[..., Any]) -> None:
    stream = way.__name__
    client.delete(stream)
    for _ in range(2):
        assert way(node, client, stream, "ab", "any") in (3, None)
        assert stored(client, stream) == "ab"


def test_a_move_leads_an_id_past_what_its_category_hides(
        node_factory: Callable[..., Node], tmp_path: Path) -> None:
    old, new = node_factory(), node_factory()
    http.await_accounts(old)
    http.await_accounts(new)
    http.write(old, "$settings", [http.event({"$categoryRetention": {"order": {"$maxCount": 1}}})], http.ADMIN)
    append_filler(old, 70_000)  # $settings counts from the move's next batch on
    with Client(f"{old.host}:{old.port}") as source:
        source.append("order-1", *(event() for _ in range(50)), event(event_id=id_of("a")), event())
        source.append("order-1", event(event_id=id_of("a")), version=51)
    (tmp_path / "login").write_text("changeit")
    status, said = rillctl(new.data / "run/rill.json", "migrate", old.base,
                           "--user", "admin", "--passfile", tmp_path / "login")
    assert status == 0, said
    with Client(f"{new.host}:{new.port}") as moved:
        assert by_append(new, moved, "order-1", "a", "any") == 52
