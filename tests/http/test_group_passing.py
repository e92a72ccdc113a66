"""A consumer group goes on behind messages that nobody there may read."""

import json

import pytest

from events import ADMIN, JSON, event, fill, new_name, set_metadata
from groups import answer_for, make, take
from users import make_user

CLOSED = {"$acl": {"$r": "$admins"}}
SOON = {"ES-LongPoll": "60"}
AT_ONCE = 200


def append_to(node, streams, make_event):
    for at in range(0, len(streams), AT_ONCE):
        answer = node.request("POST", "/streams", json.dumps({"append": [
            {"stream": name, "events": [make_event()]}
            for name in streams[at:at + AT_ONCE]]}),
            {"Content-Type": JSON, **ADMIN})
        assert answer.status == 201, answer.body


def close(node, streams):
    append_to(node, [f"$${name}" for name in streams],
              lambda: event(CLOSED, "$metadata"))


@pytest.fixture
def kind():
    return new_name("kind").replace("-", "")


@pytest.fixture(params=["RoundRobin", "Pinned"])
def strategy(request):
    return request.param


def test_one_closed_stream_does_not_stop_a_group(node, kind, strategy):
    """There are more closed events than may be out with consumers."""
    for _ in range(6):
        fill(node, f"{kind}-closed", 1000)
    set_metadata(node, f"{kind}-closed", CLOSED)
    open_ids = fill(node, f"{kind}-open", 2)
    group = f"$ce-{kind}"
    make(node, group, namedConsumerStrategy=strategy)
    _, eve = make_user(node)
    given = take(node, group, headers={**eve, **SOON}, in_order=True)
    assert len(given) == 2
    answer_for(node, group, open_ids[:1], headers=eve)
    answer_for(node, group, open_ids[1:], "nack", headers=eve)
    assert take(node, group, headers={**eve, **SOON}) == given[1:]
    assert len(take(node, group, 100, ADMIN, in_order=True)) == 100


def test_nor_do_many_closed_streams(node, kind, strategy):
    """What is opened later, behind as many, is found as well."""
    closed = [f"{kind}-{n}" for n in range(1200)]
    append_to(node, closed, event)
    close(node, closed)
    fill(node, f"{kind}-open", 1)
    group = f"$ce-{kind}"
    make(node, group, namedConsumerStrategy=strategy,
         messageTimeoutMilliseconds=0)
    _, eve = make_user(node)
    first = take(node, group, headers={**eve, **SOON})
    assert len(first) == 1
    answer_for(node, group, first, "nack", headers=eve)
    assert take(node, group, headers={**eve, **SOON}) == first
    set_metadata(node, closed[-1], {}, ADMIN)
    found = take(node, group, headers={**eve, **SOON})
    assert len(found) == 1 and found != first
