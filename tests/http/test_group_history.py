"""The history of a consumer group, which the agent samples every 10 seconds."""

import pytest

from events import ADMIN, fill, new_name, set_metadata
from groups import answer_for, command, group, make, take
from node import wait_until


def history(node, stream):
    answer = node.request("GET", group(stream, "history"))
    assert answer.status == 200, answer.body
    told = answer.json()
    return [dict(zip(told["columns"], values)) for values in told["samples"]]


def figures(node, stream):
    return [(s["delivered"], s["backlog"]) for s in history(node, stream)]


@pytest.fixture(scope="module")
def sampled(node):
    """Streams of 5 events, with 3 delivered and 1 acknowledged; one wait for all."""
    streams = {"plain": new_name(), "odd": new_name('ü"\\ '), "deleted": new_name()}
    for stream in streams.values():
        fill(node, stream, 5)
        make(node, stream, messageTimeoutMilliseconds=0)
        answer_for(node, stream, take(node, stream, 3)[:1])
    wait_until(lambda: (3, 4) in figures(node, streams["deleted"]), 60, "there is a sample")
    return streams


@pytest.mark.parametrize("kind", ["plain", "odd"])
def test_a_sample_has_deliveries_and_backlog(node, sampled, kind):
    assert figures(node, sampled[kind])[-1] == (3, 4)


def test_a_new_group_does_not_inherit_the_history_of_its_name(node, sampled):
    stream = sampled["deleted"]
    assert command(node, "DELETE", stream).status == 200
    make(node, stream)
    assert (3, 4) not in figures(node, stream)


def test_a_missing_group_has_no_history(node):
    assert node.request("GET", group(new_name(), "history")).status == 404


def test_the_history_needs_the_right_to_see_the_group(node):
    stream = new_name()
    make(node, stream)
    set_metadata(node, stream, {"$acl": {"$r": "$admins"}})
    assert node.request("GET", group(stream, "history")).status == 401
    assert node.request("GET", group(stream, "history"), headers=ADMIN).status == 200
