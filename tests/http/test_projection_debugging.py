"""POST /projections/read-events and /projections/restart, and the count of events that wait."""

import json

import pytest

from events import ADMIN, event, new_name, set_metadata, write
from node import Node, wait_until
from projections import SECONDS, await_fault, await_state, command, make, status
from users import make_user

JSON = {"Content-Type": "application/json"}


def read(node: Node, body: object, who: dict[str, str] = ADMIN):
    return node.request("POST", "/projections/read-events", json.dumps(body), {**JSON, **who})


@pytest.mark.parametrize("query, wanted", [
    ({"streams": ["@-0"], "allEvents": True}, [0, 2, 4]),
    ({"streams": ["@-1", "$et-@0", "absent"], "allEvents": True}, [0, 1, 3, 5]),
    ({"categories": ["@"], "events": ["@1", "@2"]}, [1, 2, 4, 5]),
    ({"allStreams": True, "events": ["@0", "@2"]}, [0, 2, 3, 5]),
])
def test_events_are_read_page_by_page(projecting: Node, query: dict, wanted: list[int]) -> None:
    name = new_name().replace("-", "")
    for n in range(6):
        write(projecting, f"{name}-{n % 2}", [event({"n": n}, f"{name}{n % 3}")])
    body = {"query": json.loads(json.dumps(query).replace("@", name)), "position": {}, "maxEvents": 2}
    for expected in (wanted[:2], wanted[2:], []):
        page = read(projecting, body).json()
        assert [each["data"]["n"] for each in page["events"]] == expected
        body["position"] = page["readerPosition"]


def test_an_event_has_the_members_that_debuggers_read(projecting: Node, name: str) -> None:
    write(projecting, name, [event(), event({"n": 1}, "noted", metadata={"by": "ann"})])
    assert read(projecting, {"query": {"streams": [name]}, "position": {"$s": {name: 0}}}).json()["events"] == [{
        "eventStreamId": name, "eventNumber": 1, "eventType": "noted", "data": {"n": 1}, "metadata": {"by": "ann"},
        "linkMetadata": None, "isJson": True, "readerPosition": {"$s": {name: 1}}}]


def test_events_are_read_with_the_callers_rights(projecting: Node, name: str) -> None:
    set_metadata(projecting, name, {"$acl": {"$r": "staff"}}, ADMIN)
    callers = ({}, make_user(projecting)[1], make_user(projecting, "staff")[1])
    assert [read(projecting, {"query": {"streams": [name]}}, who).status for who in callers] == [401, 401, 200]


@pytest.mark.parametrize("body, why", [
    (None, b"query must have"),
    ({"query": {"streams": "a"}}, b"query.streams"),
    ({"query": {"streams": ["a"]}, "position": {"$c": 1, "$p": 1}}, b"position must be"),
    ({"query": {"allStreams": True}, "maxEvents": 0}, b"maxEvents"),
])
def test_a_bad_request_is_explained(projecting: Node, body: object, why: bytes) -> None:
    answer = read(projecting, body)
    assert (answer.status, why in answer.body) == (400, True)


def test_a_restart_lets_a_faulted_projection_try_again(projecting: Node, name: str) -> None:
    _, operator = make_user(projecting, "$ops")
    projecting.append(name, {"n": 1})
    set_metadata(projecting, name, {"$acl": {"$r": "$admins"}}, ADMIN)
    make(projecting, name, f"fromStream('{name}')", headers=operator)
    await_fault(projecting, name)
    set_metadata(projecting, name, {}, ADMIN)
    assert projecting.request("POST", "/projections/restart", "", make_user(projecting)[1]).status == 401
    assert projecting.request("POST", "/projections/restart", "", operator).json() == "Restarting"
    await_state(projecting, name, {"n": 1})


def test_events_that_wait_are_counted(projecting: Node, name: str) -> None:
    write(projecting, name, [event() for _ in range(1000)])
    slow = ".when({$any() { for (const end = Date.now() + 50; Date.now() < end;); }})"
    make(projecting, name, f"fromStream('{name}')" + slow)
    wait_until(lambda: status(projecting, name)["bufferedEvents"] > 0, SECONDS, "events wait")
    command(projecting, name, "disable")
    assert status(projecting, name)["bufferedEvents"] == 0
