"""What people paste, by /search and by rillctl find."""

import json
import urllib.parse
from collections.abc import Callable

import pytest

from erasing import erase
from events import ADMIN, JSON, await_accounts, event, get, new_id, new_name, set_metadata, write
from node import Node, wait_until
from rillctl_client import rillctl
from tagged import post_json, set_rules, tagged
from user_indexes import SECONDS, Index, field


def search(node: Node, text: str, who: dict = ADMIN) -> list[tuple[str, bool]]:
    answer = get(node, "/search?" + urllib.parse.urlencode({"q": text}), JSON, who)
    assert answer.status == 200, answer.body
    return [(each.get("streamId") or each["index"], each["exact"]) for each in answer.json()["results"]]


def find(node: Node, text: str) -> list[str]:
    return [json.loads(line)["streamId"] for line in rillctl(node, "find", text, "--json").stdout.splitlines()]


@pytest.fixture(scope="module")
def crowded(node: Node) -> Node:
    """With more streams than a search makes lookups."""
    for first in range(0, 1000, 25):
        names = [name for n in range(first, first + 25) for name in (new_id(), f"order-{new_id()}", f"bill-{n}", f"user{n}")]
        assert post_json(node, "/streams", {"append": [{"stream": name, "events": [event()]} for name in names]}).status == 201
    for start in "db0", "acca", "caa":  # ids that sort right before a category
        write(node, start + new_id()[len(start):], [event()])
    return node


@pytest.mark.parametrize("prefix", ["order-", "cart-", "order-line-", "bank-account-", "Shop.Order_", "zoo:", "account-", "db1-", ""])
def test_a_stream_is_found_by_its_id(crowded: Node, prefix: str) -> None:
    write(crowded, prefix + (pasted := new_id()), [event()])
    assert search(crowded, pasted) == [(prefix + pasted, True)]
    assert search(crowded, pasted[:13]) == [(prefix + pasted, False)]
    assert find(crowded, pasted) == [prefix + pasted]


def test_a_uuid_is_found_in_any_spelling(node: Node) -> None:
    pasted = new_id()
    names = [f"order-{each}" for each in (pasted, pasted.upper(), pasted.replace("-", ""))]
    for name in names:
        write(node, name, [event()])
    for text in f" {pasted.upper()}\n", f"{{{pasted}}}", pasted.replace("-", ""):
        assert sorted(search(node, text)) == sorted((name, True) for name in names)


def test_any_part_of_a_name_is_found_by_a_scan(crowded: Node) -> None:
    write(crowded, name := f"tenant-{new_id()}-order-{new_id()}", [event()])
    assert find(crowded, name[:20]) == find(crowded, name[-20:].upper()) == [name]
    assert rillctl(crowded, "find", new_id()).returncode == 66


def test_a_correlation_id_and_an_indexed_value_are_found(node: Node, index: Index) -> None:
    text = new_name('a "b"')
    write(node, index.name, [event({}, metadata={"$correlationId": text}), event({"code": text})])
    index.create("", field("code")).filled()
    assert search(node, text) == [(f"$bc-{text}", True), (f"{index.name}:code={json.dumps(text)}", True)]
    assert find(node, text) == [index.name] * 2


def test_a_tag_is_found_without_its_key(node_factory: Callable) -> None:
    await_accounts(node := node_factory())
    set_rules(node, {"tag": "ruled", "from": "/who"})
    write(node, "course-1", [tagged("rare:ann"), tagged("rare:bob"), event({"who": "ann"})])
    both = [("$tag-rare:ann", True), ("$tag-ruled:ann", True)]
    assert search(node, "ann") == both
    erase(node, tag="rare:bob")
    write(node, "course-2", [tagged(f"common:{n}") for n in range(2500)])
    wait_until(lambda: search(node, "ann") == both, SECONDS, "the keys are indexed")
    assert (find(node, "ann"), search(node, "bob")) == (["course-1"] * 2, [])


def test_closed_streams_are_not_found(node: Node) -> None:
    set_metadata(node, name := f"order-{(pasted := new_id())}", {"$acl": {"$r": "staff"}}, ADMIN)
    write(node, name, [tagged(f"secret:{pasted}")], ADMIN)
    assert (len(search(node, pasted)), search(node, pasted, {}), find(node, pasted)) == (2, [], [])


@pytest.mark.parametrize("text", ["", "%01", "%ff", "x" * 1001])
def test_a_text_that_nothing_can_be_called_is_refused(node: Node, text: str) -> None:
    assert get(node, f"/search?q={text}").status == 400
