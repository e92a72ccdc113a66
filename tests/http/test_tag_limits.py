"""How many tags an event gets by rule, and conditions that are long or can never fail."""

from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

import pytest

from erasing import erase, redacted
from events import assert_refused, event, new_name, path, post, started, stored_ids, write
from node import Node, rillctl
from tagged import append_unless, item, post_json, read_feed, set_rules, tagged

RULES = [{"tag": "sku", "from": "/skus"}, {"tag": "lot", "from": "/lots"}]


@pytest.fixture(scope="module")
def own(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    with started(Node(tmp_path_factory.mktemp("tags") / "node")) as node:
        yield node


def test_an_event_can_have_1000_different_tags(own: Node, name: str) -> None:
    set_rules(own, *RULES)
    write(own, name, [tagged("given", data={"skus": list(range(999)) * 9})])
    assert len(read_feed(own, name, "withTags=true")[0]["tags"]) == 1000


@pytest.mark.parametrize("skus, lots", [(1000, 0), (500, 500), (50_000, 0)])
def test_an_event_with_more_is_refused(own: Node, name: str, skus: int, lots: int) -> None:
    set_rules(own, *RULES)
    write(own, name, [event()])
    events = [event(), tagged("given", data={"skus": list(range(skus)), "lots": list(range(lots))})]
    for answer in post(own, path(name), events), post_json(own, "/streams", {"append": [
            {"stream": new_name(), "events": [event()]}, {"stream": name, "events": events}]}):
        assert_refused(answer, 400, "Event 1 would get more than 1000 tags")
    write(own, name, events[:1])  # its id was not used up
    assert len(stored_ids(own, name)) == 2


def test_a_retry_succeeds_after_a_new_rule(own: Node, name: str) -> None:
    events = [event({"skus": list(range(1500))})]
    for rules in [], RULES:
        set_rules(own, *rules)
        write(own, name, events)
    assert len(stored_ids(own, name)) == 1


def test_a_stored_event_with_more_is_verified_and_erased(own: Node, name: str) -> None:
    set_rules(own)
    write(own, name, [event({"skus": [*range(1500), name]})])
    set_rules(own, *RULES)
    assert rillctl(own.data / "run/rill.json", "verify")[0] == 0
    erase(own, tag="sku:" + name)
    assert redacted(own, name) == [0]
    assert rillctl(own.data / "run/rill.json", "verify")[0] == 0


def test_after_must_not_be_past_the_end(own: Node, name: str) -> None:
    end = int(write(own, name, [event()]).headers["es-position"])
    assert_refused(append_unless(own, name, [event()], item(name), after=end + 1),
                   400, "past the end of $all")
    assert append_unless(own, name, [event()], item(name), after=end).status == 201


def test_a_retry_succeeds_whatever_its_position(own: Node, name: str) -> None:
    events = [event()]
    write(own, name, events)
    assert append_unless(own, name, events, item(name), after=10 ** 9).json()["repeated"]


@pytest.mark.parametrize("other_items", [0, 100])
def test_only_one_of_many_long_conditions_wins(own: Node, name: str, other_items: int) -> None:
    write(own, name, [tagged(name) for _ in range(3000)])
    assert own.request("DELETE", path(name)).status == 204
    items = [item(name), *(item(new_name()) for _ in range(other_items))]
    with ThreadPoolExecutor(12) as pool:
        statuses = pool.map(lambda _: append_unless(
            own, new_name(), [tagged(name)], *items).status, range(12))
    assert sorted(statuses) == [201] + [409] * 11
