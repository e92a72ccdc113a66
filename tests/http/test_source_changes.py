"""Where a projection goes on when its source is replaced by one that reads something else."""

import itertools
import json
import os
import signal

import pytest

from events import ADMIN, event, new_name, write
from node import Node, wait_until
from projections import SECONDS, await_fault, command, data_of, make, state, status

SEEN = ".when({$init: () => [], $any(s, e) { s.push(e.data.n) }})"

# What fill() writes, and which of these each selector reads.  @ is a name that only the test has.
EVENTS = [("a@-1", "A@"), ("b@-1", "B@"), ("a@-2", "B@"), ("c@-1", "A@"), ("d@-1", "C@")]
SELECTORS = {
    "fromStream('a@-1')": {0},
    "fromStreams('a@-1', 'b@-1')": {0, 1},
    "fromCategory('a@')": {0, 2},
    "fromCategories('a@', 'c@')": {0, 2, 3},
    "fromStreams('$et-B@', '$et-C@')": {1, 2, 4},
    f"fromStreams({json.dumps(['b@-1', '$ce-d@', *(f'none{n}' for n in range(20))])})": {1, 4},
}


class Model:
    """A projection that lists the events it gets."""

    def __init__(self, node: Node) -> None:
        self.node, self.name, self.written = node, new_name().replace("-", ""), 0

    def append(self, stream: str, kind: str) -> None:
        write(self.node, stream.replace("@", self.name), [event({"n": self.written}, kind.replace("@", self.name))])
        self.written += 1

    def fill(self) -> None:
        for stream, kind in EVENTS:
            self.append(stream, kind)

    def make(self, source: str) -> None:
        assert make(self.node, self.name, source.replace("@", self.name), emit="yes").status == 201

    def change(self, source: str) -> None:
        assert self.node.request("PUT", f"/projection/{self.name}/query", source.replace("@", self.name),
                                 {"Content-Type": "application/javascript", **ADMIN}).status == 200

    def expect(self, wanted: list[int], partition: str = "") -> None:
        def seen() -> list[int]:
            return state(self.node, self.name, partition.replace("@", self.name)) or []
        wait_until(lambda: wanted[-1] in seen(), SECONDS, f"event {wanted[-1]} is handled")
        assert seen() == wanted


@pytest.fixture
def model(projecting: Node):
    made = Model(projecting)
    made.fill()
    yield made
    command(projecting, made.name, "disable")


def handlers(*kinds: str) -> str:
    return ".when({$init: () => [], %s})" % ", ".join(f"'{kind}'(s, e) {{ s.push(e.data.n) }}" for kind in kinds)


@pytest.mark.parametrize("before, after", itertools.permutations(SELECTORS, 2), ids=lambda text: text[:30])
def test_what_is_new_is_read_from_its_start_and_nothing_twice(model: Model, before: str, after: str) -> None:
    old, new = SELECTORS[before], SELECTORS[after]
    model.make(before + SEEN)
    model.expect(sorted(old))
    command(model.node, model.name, "disable")
    model.fill()
    model.change(after + SEEN)
    command(model.node, model.name, "enable")
    model.expect(sorted(old) + sorted(new - old) + sorted(n + len(EVENTS) for n in new))


@pytest.mark.parametrize("before, after", itertools.permutations(["fromAll()", "fromStreams('a@-1', 'c@-1')"]))
def test_a_change_from_or_to_all_is_a_fault_until_it_is_undone(model: Model, before: str, after: str) -> None:
    model.make(before + handlers("A@"))
    model.expect([0, 3])
    model.change(after + handlers("A@"))
    assert "Reset the projection" in await_fault(model.node, model.name)
    command(model.node, model.name, "enable")
    assert "Reset the projection" in await_fault(model.node, model.name)
    model.change(before + handlers("A@"))
    model.fill()
    model.expect([0, 3, 5, 8])


def test_all_goes_on_from_its_position(model: Model) -> None:
    model.make("fromAll()" + handlers("A@"))
    model.expect([0, 3])
    model.change("fromAll()" + handlers("A@", "B@"))
    model.fill()
    model.expect([0, 3, 5, 6, 7, 8])


def test_a_new_index_brings_what_an_old_stream_had_no_handler_for(model: Model) -> None:
    model.make("fromCategories('a@', 'c@')" + handlers("A@"))
    model.expect([0, 3])
    model.change("fromCategories('a@', 'c@')" + handlers("A@", "B@"))
    model.append("a@-1", "B@")
    model.expect([0, 3, 5])
    model.change("fromStreams('$ce-a@', '$et-B@')" + handlers("A@", "B@"))
    model.append("a@-1", "A@")
    model.expect([0, 3, 5, 1, 2, 6])


def test_a_stream_that_comes_back_goes_on_where_it_was(model: Model) -> None:
    model.make("fromStream('a@-1')" + SEEN)
    model.expect([0])
    model.change("fromStream('b@-1')" + SEEN)
    model.fill()
    model.expect([0, 1, 6])
    model.change("fromStreams('a@-1', 'b@-1')" + SEEN)
    model.expect([0, 1, 6, 5])


def test_a_new_stream_without_events_leaves_it_caught_up(model: Model) -> None:
    model.make("fromStream('a@-1')" + SEEN)
    model.expect([0])
    model.change("fromStreams('a@-1', 'empty')" + SEEN)
    wait_until(lambda: status(model.node, model.name)["position"] == f"a{model.name}-1: 0; empty: -1", SECONDS, "it has both")
    assert status(model.node, model.name)["progress"] == 100


def test_one_that_handles_deletions_gains_a_category(model: Model) -> None:
    rest = ".foreachStream()" + SEEN.replace("}})", "}, $deleted() {}})")
    model.make("fromCategory('c@')" + rest)
    model.expect([3], "c@-1")
    model.change("fromCategories('a@', 'c@')" + rest)
    model.fill()
    model.expect([0, 5], "a@-1")
    model.expect([3, 8], "c@-1")


@pytest.mark.parametrize("wider", ["fromCategory('a@')", "fromStreams('a@-1', 'a@-2')"])
def test_catching_up_survives_a_restart(model: Model, wider: str) -> None:
    """A fault holds it halfway."""
    linking = SEEN.replace("s.push", "linkTo('links@', e); s.push")
    model.fill()
    model.fill()
    model.make("fromStream('a@-1')" + linking)
    model.expect([0, 5, 10])
    model.change(wider + linking.replace("linkTo", "if (e.data.n === 7) throw 'halfway'; linkTo"))
    await_fault(model.node, model.name)
    os.kill(model.node.pid_of("rill-projector"), signal.SIGKILL)
    model.change(wider + linking)
    model.expect([0, 5, 10, 2, 7, 12])
    assert [data["n"] for data in data_of(model.node, f"links{model.name}")] == [0, 5, 10, 2, 7, 12]
