"""Pausing and repositioning a group, and its messages in flight."""

import json

import pytest

from events import ADMIN, assert_refused, event, fill, get, new_name, path, set_metadata, write
from groups import answer_for, command, control, group, in_flight, info, make, take
from node import wait_until


@pytest.fixture
def stream():
    return new_name("jobs").replace("-", "") + "-1"


def category(stream):
    return "$ce-" + stream.partition("-")[0]


def lines(node, where):
    answer = get(node, where, "application/x-ndjson", ADMIN)
    assert answer.status == 200, answer.body
    return [json.loads(line) for line in answer.body.splitlines()]


def test_a_paused_group_delivers_nothing_even_after_an_update(node, stream):
    ids = fill(node, stream, 2)
    make(node, stream)
    assert control(node, stream, "pause").status == 200
    command(node, "POST", stream)
    assert (take(node, stream), info(node, stream)["status"]) == ([], "Paused")
    control(node, stream, "resume")
    assert take(node, stream) == ids


@pytest.mark.parametrize("verb", ["pause", "resume", "seek"])
def test_only_managers_control_a_group(node, stream, verb):
    make(node, stream)
    assert control(node, stream, verb, {}, to="end").status == 401


@pytest.mark.parametrize("kind", ["stream", "index", "all"])
def test_a_group_goes_back_and_forth(node, stream, kind):
    for _ in range(5):
        fill(node, stream, 1)
        fill(node, new_name(), 1)
    events = lines(node, path(stream, 0, "forward", 5))
    source = {"stream": stream, "index": category(stream), "all": "$all"}[kind]
    make(node, source, **{"filter": {"stream": stream}} if kind == "all" else {})
    targets = [({"position": events[3]["position"]}, 3), ({"to": "start"}, 0),
               ({"position": events[3]["position"] + 1}, 4), ({"time": events[1]["updated"]}, 1),
               ({"position": "C:{0}/P:{0}".format(events[2]["position"] + 1)}, 2),
               ({"to": "end"}, 5)] + [({"number": 2}, 2)] * (kind != "all")
    try:
        for target, first in targets:
            assert control(node, source, "seek", **target).status == 200
            assert [each["eventNumber"] for each in lines(node, group(source, 10))] \
                == list(range(first, 5)), target
    finally:
        command(node, "DELETE", source)


@pytest.mark.parametrize("target, why", [
    ({}, "exactly one"), ({"number": 0, "to": "end"}, "exactly one"),
    ({"number": -1}, '"number"'), ({"position": "C:1/1"}, '"position"'),
    ({"time": "yesterday"}, '"time"'), ({"to": "middle"}, '"to"'),
    ({"number": 3}, "beyond the end"), ({"position": 10 ** 12}, "beyond the end"),
    ({"time": "2999-01-01"}, "beyond the end")])
def test_a_wrong_target_moves_nothing(node, stream, target, why):
    ids = fill(node, stream, 2)
    make(node, stream)
    assert_refused(control(node, stream, "seek", **target), 400, why)
    assert take(node, stream) == ids


def test_a_late_acknowledgement_does_not_undo_a_rewind(node, stream):
    ids = fill(node, stream, 3)
    make(node, stream)
    take(node, stream)
    control(node, stream, "seek", to="start")
    answer_for(node, stream, ids)
    assert take(node, stream) == ids


@pytest.mark.parametrize("settings", [{}, {"startFrom": -1}])
def test_an_update_without_a_new_start_keeps_the_backlog(node, stream, settings):
    fill(node, stream, 2)
    make(node, stream, startFrom=-1)
    ids = fill(node, stream, 2)
    command(node, "POST", stream, **settings)
    assert (take(node, stream), info(node, stream)["config"]["startFrom"]) == (ids, -1)


def test_messages_in_flight_are_listed_with_their_consumers(node, stream):
    ids = fill(node, stream, 4)
    make(node, stream, messageTimeoutMilliseconds=0)
    take(node, stream, 2, {**ADMIN, "Connection-Name": "first"})
    answer_for(node, stream, ids[:1], "nack")
    take(node, stream, 2)
    page = in_flight(node, stream, query="?count=2")
    rest = in_flight(node, stream, query=f"?from={page['next']}")
    found = page["inFlight"] + rest["inFlight"]
    assert [(m["messageId"], m["retryCount"], m["consumer"]["username"],
             m["consumer"]["connectionName"]) for m in found] == [
        (ids[0], 1, "", ""), (ids[1], 0, "admin", "first"), (ids[2], 0, "", "")]
    assert "next" not in rest
    assert info(node, stream, ADMIN)["oldestInFlight"]["since"] == found[1]["since"]


def test_a_consumer_is_not_mistaken_for_an_earlier_one_with_the_same_hash(node, stream):
    fill(node, stream, 2)
    make(node, stream)
    answer_for(node, stream, take(node, stream, 1, {"Connection-Name": "9d71cd"}), "ack")
    take(node, stream, 1, {"Connection-Name": "494e71"})
    assert info(node, stream, ADMIN)["oldestInFlight"]["consumer"]["connectionName"] == "494e71"


def test_the_list_hides_events_and_consumers_from_an_anonymous_caller(node, stream):
    fill(node, stream, 1)
    set_metadata(node, stream, {"$acl": {"$r": "$admins"}})
    make(node, category(stream))
    take(node, category(stream), headers=ADMIN)
    assert in_flight(node, category(stream))["inFlight"][0]["streamId"] == stream
    message, = in_flight(node, category(stream), {})["inFlight"]
    assert "streamId" not in message and message["consumer"]["username"] == ""


def test_a_message_times_out_though_nobody_fetches(node, stream):
    fill(node, stream, 1)
    make(node, stream, messageTimeoutMilliseconds=1, maxRetryCount=0)
    take(node, stream)
    wait_until(lambda: info(node, stream)["parkedMessageCount"] == 1, 20, "it is parked")


def test_a_reason_for_parking_is_cut_at_a_whole_character(node, stream):
    ids = fill(node, stream, 1)
    make(node, stream)
    take(node, stream)
    answer_for(node, stream, ids, "nack", action="park", reason='"' + "x" * 1998 + "éé")
    parked, = get(node, group(stream, "parked"), headers=ADMIN).json()["parked"]
    assert parked["reason"].endswith('\n"' + "x" * 1998)


def test_a_batch_has_one_message_of_each_pinned_stream(node, stream):
    def fetch():
        return [each["eventId"] for each in lines(node, group(category(stream), 10))]

    ids, others = fill(node, stream, 2), fill(node, stream + "0", 2)
    make(node, category(stream), namedConsumerStrategy="Pinned")
    assert fetch() == [ids[0], others[0]]
    answer_for(node, category(stream), ids[:1], "nack")
    answer_for(node, category(stream), others[:1])
    assert fetch() == [ids[0], others[1]]


def test_messages_in_flight_follow_a_new_strategy(node, stream):
    events = [event(metadata={"$correlationId": saga}) for saga in "xxy"]
    write(node, stream, events)
    make(node, stream)
    ids = take(node, stream)
    command(node, "POST", stream, namedConsumerStrategy="PinnedByCorrelation")
    assert take(node, stream) == [ids[0], ids[2]]


def test_fetches_of_one_pinned_stream_do_not_read_its_whole_backlog(node, stream):
    for _ in range(3):
        fill(node, stream, 1000)
    source = category(stream)
    make(node, source, namedConsumerStrategy="Pinned")
    for _ in range(4):
        answer_for(node, source, take(node, source))
    assert info(node, source)["readBufferCount"] > 1900
