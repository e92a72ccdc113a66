"""Events and bytes by category, stream and type."""

from collections.abc import Callable

from events import ADMIN, JSON, await_accounts, event, get, set_metadata, write
from node import Node, rillctl
from tagged import post_json


def sizes(node: Node, rest: str = "") -> dict:
    return get(node, "/admin/sizes" + rest, JSON, ADMIN).json()


def test_they_add_up_and_follow_a_scavenge(node_factory: Callable) -> None:
    await_accounts(node := node_factory())
    for n in range(1, 4):
        write(node, f"order-{n}", [event({"pad": "x" * 10000}, "placed") for _ in range(n)])
    set_metadata(node, "order-3", {"$tb": 2})
    for events, largest in (6, "order-3"), (4, "order-2"):
        found = sizes(node)
        order, = (each for each in found["categories"] if each["name"] == "order")
        assert (order["streams"], order["events"], order["bytes"] // 10000) == (3, events, events)
        assert found["largest"][0]["name"] == largest
        assert sizes(node, "/type?name=placed") == {"name": "placed", "events": events, "bytes": order["bytes"], "estimated": False}
        rillctl(node.data / "run/rill.json", "scavenge")


def test_many_categories_come_in_pages(node_factory: Callable) -> None:
    await_accounts(node := node_factory())
    for first in range(0, 1100, 100):
        post_json(node, "/streams", {"append": [{"stream": f"c{n}-1", "events": [event()]} for n in range(first, first + 100)]})
    first = sizes(node)
    second = sizes(node, "?after=" + first["after"])
    assert "after" not in second and first["scanned"] + second["scanned"] == second["streams"]
    assert sum(each["events"] for each in first["categories"] + second["categories"] if each["name"] != "$") == 1100


def test_a_large_type_is_estimated(node: Node, name: str) -> None:
    write(node, name, [event({"pad": "x" * (n % 2 * 2000)}, name) for n in range(1024)])
    found = sizes(node, f"/type?name={name}")
    assert (found["events"], found["estimated"]) == (1024, True) and 900 < found["bytes"] / 1024 < 1250


def test_they_are_for_administrators(node: Node) -> None:
    assert [get(node, "/admin/sizes" + rest, JSON).status for rest in ("", "/type?name=a")] == [401, 401]
