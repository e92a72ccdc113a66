"""KurrentDB's newer routes for groups: pages of the list, and parked messages."""

from collections.abc import Iterator
from xml.etree import ElementTree

import pytest

from events import ADMIN, JSON, assert_refused, fill, get, numbers, started
from groups import answer_for, control, group, info, make, take
from node import Node

VIEW = "/subscriptions/viewparkedmessages/a/billing/"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    """The streams a and b have three parked messages each; $all has two groups."""
    with started(Node(tmp_path_factory.mktemp("routes") / "node", password_cost=1)) as own:
        for stream in "ab":
            fill(own, stream, 3)
            make(own, stream)
            answer_for(own, stream, take(own, stream), "nack", action="park")
        make(own, "$all", filter={"type": "placed"})
        own.request("PUT", group("$all", name="audit"), "{}", {"Content-Type": JSON, **ADMIN})
        yield own


@pytest.mark.parametrize("page, expected", [("0/forward/2", [1, 0]), ("head/backward/2", [2, 1])])
def test_parked_messages_are_a_feed(node: Node, page: str, expected: list[int]) -> None:
    assert numbers(get(node, VIEW + page, JSON, ADMIN).json()) == expected


def test_that_feed_needs_the_right_to_read_the_parked_stream(node: Node) -> None:
    assert get(node, VIEW + "0/forward/2", JSON, ADMIN).status == 200
    assert get(node, VIEW + "0/forward/2", JSON).status == 401


def test_truncating_discards_parked_messages(node: Node) -> None:
    for query, left in ({"stopAt": 1}, 2), ({}, 0):
        assert control(node, "b", "truncateParked", **query).status == 200
        assert (info(node, "b")["parkedMessageCount"], take(node, "b")) == (left, [])


@pytest.mark.parametrize("query, streams, more", [
    ("count=2", ["$all", "a", "$all"], {"next": "offset=2&count=2"}),
    ("offset=1&count=2", ["a", "b"], {"previous": "offset=0&count=2"}),
    ("offset=9&count=2", [], {"previous": "offset=7&count=2"})])
def test_a_page_has_the_groups_of_so_many_streams(
        node: Node, query: str, streams: list[str], more: dict[str, str]) -> None:
    page = get(node, f"/subscriptions?{query}", JSON, ADMIN).json()
    assert ([each["eventStreamId"] for each in page["subscriptions"]], page["total"]) == (streams, 3)
    assert {each["rel"]: each["href"].partition("?")[2] for each in page["links"][2:]} == more


def test_a_page_can_be_xml(node: Node) -> None:
    page = ElementTree.fromstring(get(node, "/subscriptions?count=1", "text/xml", ADMIN).body)
    assert len(page.findall("Subscriptions/SubscriptionSummary")) == 2


@pytest.mark.parametrize("query, cause", [
    ("offset=1", "count"), ("count=0", "count"), ("offset=-1&count=1", "offset")])
def test_a_malformed_page_is_refused(node: Node, query: str, cause: str) -> None:
    assert_refused(get(node, f"/subscriptions?{query}"), 400, cause)
