"""A move keeps what the source's system projections linked under earlier queries."""

import pathlib
from collections.abc import Iterator

import pytest

from calls import Client, event
from chunks import Event, Folder, Recorded, link
from events import ADMIN, get, path, started
from node import Node, rillctl, wait_until

LOGIN = [("authorization", ADMIN["Authorization"])]
FIRST, LAST = "first\n-", "last\n-"


class Source(Folder):
    def define(self, query: str, epoch: int = -1, name: str = "$by_category") -> None:
        self.append(f"$projections-{name}", Event("$ProjectionUpdated", {
            "handlerType": "native:Standard", "query": query, "epoch": epoch}))

    def linked(self, stream: str, index: str, metadata: object = b"") -> Recorded:
        written, = self.append(stream, Event(metadata=metadata))
        self.append(index, link(written))
        return written

    def move_to(self, node: Node, *options: str) -> str:
        self.flush()
        status, said = rillctl(node.data / "run/rill.json", "migrate", self.path, "--verify", *options)
        assert status == 0, said
        wait_until(lambda: all(get(node, path(index)).status != 503 for index in ("$ce-a", "$bc-a")),
                   60, "the indexes are built")
        return said


@pytest.fixture
def node(tmp_path: pathlib.Path) -> Iterator[Node]:
    with started(Node(tmp_path / "new", password_cost=1, scavenge_hours=0)) as new:
        yield new
        status, output = rillctl(new.data / "run/rill.json", "verify")
        assert status == 0, output


@pytest.fixture
def source(tmp_path: pathlib.Path) -> Source:
    return Source(tmp_path / "db")


def read(node: Node, stream: str | None, **more: object) -> list:
    with Client(f"{node.host}:{node.port}") as client:
        return [m.event.event for m in client.read(stream, headers=LOGIN, **more) if m.HasField("event")]


def links(node: Node, index: str) -> dict[int, str]:
    return {e.number: e.data.decode() for e in read(node, index)}


def append(node: Node, stream: str) -> None:
    with Client(f"{node.host}:{node.port}") as client:
        client.append(stream, event())


@pytest.mark.parametrize("runs", [1, 2])
def test_a_new_query_applies_from_where_the_projection_stood(node: Node, source: Source, runs: int) -> None:
    source.define(FIRST)
    for _ in range(70):
        source.linked("shop-order-1", "$ce-shop")
    source.append("shop-order-1", Event())
    if runs == 2:
        source.move_to(node)
    source.define(LAST)
    source.move_to(node)
    append(node, "shop-1")
    assert links(node, "$ce-shop") == {n: f"{n}@shop-order-1" for n in range(70)} | {70: "0@shop-1"}
    assert links(node, "$ce-shop-order") == {0: "70@shop-order-1"}


def test_going_back_to_the_default_keeps_links_and_filters(node: Node, source: Source) -> None:
    source.linked("shop-order-1", "$ce-shop")
    source.define(LAST)
    source.linked("shop-order-1", "$ce-shop-order")
    source.define(FIRST)
    source.move_to(node)
    append(node, "shop-order-1")
    assert links(node, "$ce-shop") == {0: "0@shop-order-1", 1: "2@shop-order-1"}
    assert links(node, "$ce-shop-order") == {0: "1@shop-order-1"}
    assert len(read(node, None, prefix=["shop-"])) == 3


@pytest.mark.parametrize("first_step", [(LAST, -1), (FIRST, 2)], ids=["query first", "reset first"])
def test_a_reset_replaces_only_what_is_linked_again(node: Node, source: Source, first_step: tuple) -> None:
    plain = source.linked("shop-1", "$ce-shop")
    source.linked("shop-order-1", "$ce-shop")
    source.linked("bank-account-1", "$ce-bank")
    source.define(*first_step)
    source.define(LAST, epoch=2)
    source.set_metadata("$ce-shop", {"$tb": 2})
    source.append("$ce-shop", link(plain))
    source.move_to(node)
    assert links(node, "$ce-shop") == {2: "0@shop-1"}
    assert links(node, "$ce-shop-order") == {0: "0@shop-order-1"}
    assert links(node, "$ce-bank") == links(node, "$ce-bank-account") == {0: "0@bank-account-1"}


def test_correlation_ids_change_at_the_checkpoint(node: Node, source: Source) -> None:
    ids = [f"{n:036}" for n in range(2100)]  # more than one transaction copies
    for each in ids:
        source.linked("a", f"$bc-{each}", {"$correlationId": each})
    passed, _ = source.append("b", Event(metadata={"trace": "t"}), Event(metadata={"trace": "t"}))
    source.append("$projections-$by_correlation_id-checkpoint",
                  Event("$ProjectionCheckpoint", [], {"$c": passed.commit, "$p": passed.prepare}))
    source.define('{"correlationIdProperty": "trace"}', name="$by_correlation_id")
    source.move_to(node)
    assert links(node, "$bc-t") == {0: "1@b"}
    for n in range(0, len(ids), 30):
        assert links(node, f"$bc-{ids[n]}") == {0: f"{n}@a"}


def test_an_export_keeps_the_earlier_links(node: Node, source: Source, tmp_path: pathlib.Path) -> None:
    source.linked("shop-order-1", "$ce-shop")
    source.define(LAST)
    source.linked("shop-order-1", "$ce-shop-order")
    source.move_to(node)
    (tmp_path / "lines").write_text(rillctl(node.data / "run/rill.json", "export")[1])
    with started(Node(tmp_path / "copy", password_cost=1)) as copy:
        status, said = rillctl(copy.data / "run/rill.json", "import", tmp_path / "lines")
        assert status == 0, said
        wait_until(lambda: get(copy, path("$ce-shop")).status != 503, 60, "the indexes are built")
        assert links(copy, "$ce-shop") == {0: "0@shop-order-1"}
        assert links(copy, "$ce-shop-order") == {0: "1@shop-order-1"}


def test_a_move_that_renumbers_says_first_that_it_loses_the_links(node: Node, source: Source) -> None:
    source.linked("shop-order-1", "$ce-shop")
    source.define(LAST)
    append(node, "earlier-1")
    assert "The query of $by_category was changed" in source.move_to(node, "--dry-run")
