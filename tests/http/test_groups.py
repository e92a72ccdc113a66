"""Consumer groups, beyond what the conformance scenarios have."""

import json

import pytest

import rillctl_client as client
from events import (ADMIN, JSON, assert_refused, await_accounts, event, fill,
                    get, new_name, path, set_metadata, stored_ids, write)
from groups import (MESSAGES, answer_for, answering_ids, command, group, info,
                    make, take)
from node import Node, rillctl
from test_auth import await_waiting
from test_long_poll import Poll
from users import make_user

SOON = {"ES-LongPoll": "20"}


def wait_for_messages(node, stream):
    """A reading that waits for some; where() has their ids."""
    poll = Poll(node, group(stream, 10), {"Accept": MESSAGES, **SOON})
    return lambda: answering_ids(poll.result())


@pytest.fixture
def stream(node):
    return new_name("work")


def test_a_reading_waits_for_an_event(node, stream):
    make(node, stream)
    waiting = wait_for_messages(node, stream)
    ids = fill(node, stream, 1)
    assert waiting() == ids


def test_a_reading_waits_for_what_is_given_back(node, stream):
    ids = fill(node, stream, 1)
    make(node, stream)
    assert take(node, stream) == ids
    waiting = wait_for_messages(node, stream)
    assert answer_for(node, stream, ids, "nack").status == 202
    assert waiting() == ids


def test_a_reading_waits_for_what_nobody_answers_for(node, stream):
    ids = fill(node, stream, 1)
    make(node, stream, messageTimeoutMilliseconds=700)
    assert take(node, stream) == ids
    assert wait_for_messages(node, stream)() == ids


def test_a_reading_waits_for_events_of_a_category(node):
    category = new_name("kind").replace("-", "")
    make(node, f"$ce-{category}")
    waiting = wait_for_messages(node, f"$ce-{category}")
    write(node, f"{category}-1", [event()])
    assert len(waiting()) == 1


def test_a_reading_gives_up_after_its_time(node, stream):
    make(node, stream)
    assert take(node, stream, headers={"ES-LongPoll": "1"}) == []


def test_a_reading_of_a_group_that_is_deleted_ends(node, stream):
    make(node, stream)
    poll = Poll(node, group(stream), {"Accept": MESSAGES, "ES-LongPoll": "25"})
    await_waiting(node, 1)
    assert command(node, "DELETE", stream).status == 200
    assert_refused(poll.result(), 404, "no such consumer group")


def test_what_is_put_off_comes_again_then(node, stream):
    ids = fill(node, stream, 2)
    make(node, stream, maxRetryCount=0)
    take(node, stream)
    for one, seconds in zip(ids, (3600, 1)):
        assert answer_for(node, stream, [one], "nack", action="retry",
                          after=seconds).status == 202
    assert take(node, stream, headers=SOON) == ids[1:]
    assert_refused(answer_for(node, stream, ids, "nack", after="soon"), 400,
                   "seconds")


def test_the_id_of_an_event_answers_in_an_index(node):
    category = new_name("kind").replace("-", "")
    ids = fill(node, f"{category}-1", 2)
    make(node, f"$ce-{category}", messageTimeoutMilliseconds=500)
    given = take(node, f"$ce-{category}")
    assert len(given) == 2 and not set(given) & set(ids)
    answer_for(node, f"$ce-{category}", ids[:1])
    assert take(node, f"$ce-{category}", headers=SOON) == given[1:]


def test_a_group_of_all_streams(node):
    make(node, "$all", startFrom=-1)
    try:
        name = new_name("one")
        write(node, name, [event({"n": 1})])
        answer = node.request("GET", group("$all", 100), headers=ADMIN)
        titles = [entry["title"] for entry in answer.json()["entries"]]
        assert f"0@{name}" in titles
        assert not any("@$" in title for title in titles)
        assert node.request("GET", group("$all", 1)).status == 401
    finally:
        assert command(node, "DELETE", "$all").status == 200


def test_who_may_take_and_answer(node, stream):
    ann, her = make_user(node)
    _, his = make_user(node)
    ids = fill(node, stream, 2)
    make(node, stream, acl=[ann])
    for who in ({}, his):
        assert get(node, group(stream), MESSAGES, who).status == 401
        assert answer_for(node, stream, ids, headers=who).status == 401
    assert take(node, stream, headers=her) == ids
    assert info(node, stream, her)["config"]["acl"] == [ann]


def test_a_guarded_stream_guards_its_groups(node, stream):
    ids = fill(node, stream, 1)
    make(node, stream)
    set_metadata(node, stream, {"$acl": {"$r": "$admins"}})
    assert answer_for(node, stream, ids).status == 401
    for where in (group(stream, "info"), f"/subscriptions/{stream}",
                  group(stream)):
        assert get(node, where).status == 401
    listed = get(node, "/subscriptions").json()
    assert stream not in [each["eventStreamId"] for each in listed]
    listed = get(node, "/subscriptions", headers=ADMIN).json()
    assert stream in [each["eventStreamId"] for each in listed]


@pytest.mark.parametrize("body,why", [
    ('{"bufferSize":', "Line 1, column 15"),
    ('{"bufferSize": "many"}', '"bufferSize" must be an integer'),
    ('{"maxRetryCount": -1}', '"maxRetryCount" must be from 0'),
    ('{"resolveLinktos": 7}', '"resolveLinktos" must be true or false'),
    ('{"namedConsumerStrategy": "Fancy"}', '"Pinned"'),
    ('{"acl": {"$r": "ann"}}', '"acl" must be a login'),
])
def test_settings_that_cannot_be(node, stream, body, why):
    answer = node.request("PUT", group(stream), body,
                          {"Content-Type": JSON, **ADMIN})
    assert_refused(answer, 400, why)
    assert get(node, group(stream, "info")).status == 404


def test_zero_is_a_setting(node, stream):
    make(node, stream, maxRetryCount=0, minCheckPointCount=0)
    assert info(node, stream)["config"]["maxRetryCount"] == 0


def test_to_look_at_messages_is_to_take_them(node, stream):
    ids = fill(node, stream, 1)
    make(node, stream)
    assert node.request("HEAD", group(stream)).status == 405
    assert take(node, stream) == ids


def test_what_is_told_of_a_group(node, stream):
    ids = fill(node, stream, 5)
    make(node, stream)
    take(node, stream, 4)
    answer_for(node, stream, ids[:1])
    answer_for(node, stream, ids[1:2], "nack", action="park")
    answer_for(node, stream, ids[2:3], "nack")
    told = info(node, stream)
    assert told["lastProcessedEventNumber"] == 1
    assert told["lastKnownEventNumber"] == 4
    assert told["totalInFlightMessages"] == 1
    assert told["retryBufferCount"] == 1
    assert told["parkedMessageCount"] == 1
    assert told["readBufferCount"] == 1
    assert told["unansweredMessageCount"] == 3


def test_parked_messages_of_a_deleted_group_are_gone(node, stream):
    ids = fill(node, stream, 1)
    make(node, stream)
    take(node, stream)
    answer_for(node, stream, ids, "nack", action="park")
    parked = f"$persistentsubscription-{stream}::billing-parked"
    assert get(node, path(parked), headers=ADMIN).status == 200
    assert command(node, "DELETE", stream).status == 200
    assert get(node, path(parked), headers=ADMIN).status == 404
    assert stored_ids(node, stream) == ids


def test_answers_survive_every_process(node_factory):
    node = node_factory()
    write(node, "s", [event() for _ in range(4)])
    await_accounts(node)
    make(node, "s", messageTimeoutMilliseconds=100)
    ids = take(node, "s")
    answer_for(node, "s", ids[:3])
    node.stop()
    node.start()
    await_accounts(node)
    assert take(node, "s", headers=SOON) == ids[3:]


def append_and_answer(node, stream, ids, written, headers=None):
    """Write an event, and answer for messages, in one request."""
    return node.request("POST", "/streams", json.dumps({
        "append": [{"stream": f"{stream}-bills", "events": [written]}],
        "done": [{"subscription": f"{stream}/billing", "events": ids}]}),
        {"Content-Type": JSON, **(headers or {})})


def test_what_is_written_and_answered_for_together_is_done_once(node, stream):
    ids = fill(node, stream, 2)
    make(node, stream, messageTimeoutMilliseconds=100)
    take(node, stream)
    bill = event()
    for repeated in (False, True):
        answer = append_and_answer(node, stream, ids[:1], bill)
        assert answer.status == 201, answer.body
        assert answer.json()["repeated"] is repeated
    assert take(node, stream, headers=SOON) == ids[1:]
    assert stored_ids(node, f"{stream}-bills") == [bill["eventId"]]


def test_who_comes_second_writes_nothing(node, stream):
    ids = fill(node, stream, 2)
    make(node, stream)
    take(node, stream)
    assert append_and_answer(node, stream, ids[:1], event()).status == 201
    answer = append_and_answer(node, stream, ids, event())
    assert answer.status == 409
    failed, = answer.json()["failed"]
    assert failed["subscription"] == f"{stream}/billing"
    assert failed["event"] == ids[0]
    assert "already acknowledged" in failed["reason"]
    assert len(stored_ids(node, f"{stream}-bills")) == 1
    assert info(node, stream)["totalInFlightMessages"] == 1


def test_to_answer_needs_the_right_in_any_request(node, stream):
    ids = fill(node, stream, 1)
    make(node, stream, acl="$admins")
    take(node, stream, headers=ADMIN)
    assert append_and_answer(node, stream, ids, event()).status == 401
    assert append_and_answer(node, stream, ids, event(),
                             ADMIN).status == 201


def test_a_group_that_is_not_there_cannot_be_answered(node, stream):
    answer = append_and_answer(node, stream, [event()["eventId"]], event())
    assert answer.status == 409
    assert "no such consumer group" in answer.json()["failed"][0]["reason"]


def test_metrics_count_messages(node_factory):
    node = node_factory()
    await_accounts(node)
    ids = fill(node, "s", 5)
    make(node, "s")
    take(node, "s", 3)
    answer_for(node, "s", ids[:1])
    answer_for(node, "s", ids[1:2], "nack", action="park")
    told = get(node, "/metrics").body.decode().splitlines()
    assert {"rill_groups 1", "rill_group_most_behind 2", "rill_messages_out 1",
            "rill_messages_parked 1", "rill_messages_answered 2"} <= set(told)


def test_a_stuck_message_does_not_hide_what_waits_for_it(node_factory):
    node = node_factory()
    await_accounts(node)
    fill(node, "s", 700)
    make(node, "s", namedConsumerStrategy="Pinned")
    assert len(take(node, "s", 1)) == 1
    assert take(node, "s") == []
    listed, = get(node, "/subscriptions").json()
    for told in info(node, "s"), listed:
        assert told["unansweredMessageCount"] == 700
        assert told["status"] == "Behind"
    assert b"\nrill_group_most_behind 699\n" in get(node, "/metrics").body
    row, = client.said(client.rillctl(node, "groups", "list"))
    assert "\t700 behind\t1 out\t" in row


def test_a_backup_has_the_groups(node_factory, tmp_path):
    node = node_factory()
    await_accounts(node)
    ids = fill(node, "s", 3)
    make(node, "s", messageTimeoutMilliseconds=100)
    take(node, "s")
    answer_for(node, "s", ids[1:2])
    config = node.data / "run/rill.json"
    assert rillctl(config, "backup", tmp_path / "b")[0] == 0
    (tmp_path / "restored").mkdir()
    status, output = rillctl(config, "restore", tmp_path / "b", "--to",
                             tmp_path / "restored/store")
    assert status == 0, output
    copy = Node(tmp_path / "restored")
    copy.start()
    try:
        assert take(copy, "s", headers=SOON) == ids[::2]
        assert rillctl(copy.data / "run/rill.json", "verify")[0] == 0
    finally:
        copy.stop()
