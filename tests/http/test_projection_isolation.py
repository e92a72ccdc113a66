"""What a projection that exceeds its limits does to itself, and to another owner's."""

import json

import pytest

from events import ADMIN, new_name
from node import Node, children
from projections import await_fault, await_state, command, make
from users import make_user

FILL = "const all = []; for (;;) all.push(new Array(1e6).fill(1.5));"
SLOW = "let x = 2; for (let i = 0; i < 3e7; i++) x = i / x + 1; return {done: x > 0}"


def start_counter(node: Node, owner: dict[str, str]) -> str:
    """A projection of the stream of its name.  A restart would reset its count."""
    name = new_name()
    source = f"let n = 0; fromStream('{name}').when({{$any: () => ({{n: ++n}})}})"
    assert make(node, name, source, headers=owner).status == 201
    count(node, name, 1)
    return name


def count(node: Node, name: str, expected: int) -> None:
    node.append(name, {})
    await_state(node, name, {"n": expected})


@pytest.mark.parametrize("body", ["for (;;) ;", FILL], ids=["time", "memory"])
def test_a_runaway_handler_does_not_restart_another_owners_projection(
        projecting: Node, body: str) -> None:
    counter, runaway = start_counter(projecting, ADMIN), new_name()
    _, user = make_user(projecting)
    make(projecting, runaway, f"fromStream('{counter}').when({{$any() {{ {body} }}}})",
         "transient", user)
    count(projecting, counter, 2)
    assert f"Event 0@{counter}" in await_fault(projecting, runaway)
    count(projecting, counter, 3)


def test_a_new_source_is_checked_apart_from_the_projection_it_would_replace(
        projecting: Node) -> None:
    counter = start_counter(projecting, ADMIN)
    _, operator = make_user(projecting, "$ops")
    answer = projecting.request("PUT", f"/projection/{counter}/query", FILL,
                                {"Content-Type": "application/javascript", **operator})
    assert answer.status == 400
    count(projecting, counter, 2)


def test_an_owners_further_projections_start_no_process(projecting: Node) -> None:
    projector = projecting.pid_of("rill-projector")
    start_counter(projecting, ADMIN)
    before = set(children(projector))
    for _ in range(5):
        start_counter(projecting, ADMIN)
    assert len(set(children(projector)) - before) <= 1  # the spare


def test_a_projection_has_its_own_timeout_until_that_is_null(projecting: Node) -> None:
    name = new_name()
    projecting.append(name, {})
    make(projecting, name, f"fromStream('{name}').when({{$any() {{ {SLOW} }}}})", enabled="no")

    def enable_with(timeout: int | None) -> None:
        assert projecting.request(
            "PUT", f"/projection/{name}/config",
            json.dumps({"projectionExecutionTimeout": timeout}),
            {"Content-Type": "application/json", **ADMIN}).status == 200
        command(projecting, name, "enable")

    enable_with(10)
    assert "took too long to execute" in await_fault(projecting, name)
    command(projecting, name, "disable")
    enable_with(None)
    await_state(projecting, name, {"done": True})
