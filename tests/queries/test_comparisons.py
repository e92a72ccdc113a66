"""Filters on the data that combine, and compare numbers and times."""

import urllib.parse

import pytest

from events import JSON, assert_refused, event, get, links, new_name, numbers, path, write
from node import Node
from rillctl_client import rillctl, said


@pytest.fixture(scope="module")
def orders(node: Node) -> str:
    write(node, name := new_name("compared"), [event(each) for each in [
        {"total": 9, "at": "2026-01-31T23:30:00-01:00", "to": "Oslo", "items": [{"n": 1}, {"n": 7}]},
        {"total": "10.50", "at": "2026-01-31T23:30:00", "to": "Porto", "id": 9007199254740993},
        {"total": 1e2, "at": "2026-02-01", "<Id>k": 1, "a!": 1, "x=%": 3}, {"total": "many", "at": 5}]])
    return name


@pytest.mark.parametrize("conditions, wanted", [
    (["/total>9"], [1, 2]), (["/total >= 9", "/total<100"], [0, 1]), (["/total<=10.5"], [0, 1]),
    (["/at>=2026-02-01"], [0, 2]), (["/at<2026-02-01T01:00:00+01:00"], [1]), (["/at<2026-02-01T01:00:00 01:00"], [1]),
    (["/at>2026-01-31 23:45"], [0, 2]), (["/to!=Oslo"], [1]), (["/items/*/n>5"], [0]), (["/items/*/n!=7"], []),
    (["/id>9007199254740992"], [1]), (["/<Id>k=1", "/<Id>k>0", "/a!=1"], [2]),
    (["#/x%3D%25=3", "#/x%3d%25 > 2", "#/a%21!=2"], [2])])
def test_all_conditions_must_hold(node: Node, orders: str, conditions: list, wanted: list) -> None:
    page = get(node, path(orders) + "?" + urllib.parse.urlencode({"where": conditions}, True), JSON).json()
    assert sorted(numbers(page)) == wanted
    assert urllib.parse.parse_qs(links(page)["first"].partition("?")[2])["where"] == conditions


def test_rillctl_takes_several(node: Node, orders: str) -> None:
    found = said(rillctl(node, "read", orders, "--where", "/total>1", "--where", "/total<50", "--contains", "to", "--contains", "Porto"))
    assert len(found) == 1 and "Porto" in found[0]


@pytest.mark.parametrize("query", ["where=/total%3Emany", "where=/total%3E", "where=%3E5", "where=%23/a%253=1", "where=%23a=1", "where=%23=1", "where=/a=1&" * 9, "index=a"])
def test_a_condition_without_a_meaning_is_refused(node: Node, orders: str, query: str) -> None:
    assert_refused(get(node, f"{path(orders)}?{query}"), 400, query.partition("=")[0])
