"""Parked messages one by one, and messages as lines of JSON."""

import json

import pytest

from events import (ADMIN, assert_refused, event, fill, get, new_name, path,
                    set_metadata, write)
from groups import answer_for, command, group, info, make, take
from users import make_user

LINES = "application/x-ndjson"


def park(node, stream, count):
    """A group whose messages are all parked, in order; their ids."""
    ids = fill(node, stream, count)
    make(node, stream)
    while some := take(node, stream, 100):
        assert answer_for(node, stream, some, "nack", action="park").status == 202
    return ids


def listed(node, stream, query=""):
    answer = get(node, group(stream, "parked") + query, headers=ADMIN)
    assert answer.status == 200, answer.body
    return answer.json()


def parked(node, stream):
    """Their numbers, of which the group's status must have the count."""
    numbers = [each["number"] for each in listed(node, stream)["parked"]]
    assert info(node, stream)["parkedMessageCount"] == len(numbers)
    return numbers


def replay(node, stream, number, headers=ADMIN):
    return node.request("POST", group(stream, "parked", number, "replay"), "", headers)


def discard(node, stream, number, headers=ADMIN):
    return node.request("DELETE", group(stream, "parked", number), headers=headers)


def parked_stream(stream):
    return f"$persistentsubscription-{stream}::billing-parked"


def test_the_list_names_the_event_and_the_reason(node, name):
    park(node, name, 2)
    second = listed(node, name)["parked"][1]
    assert second.pop("added").endswith("Z")
    assert "NAK" in second.pop("reason")
    assert second == {"number": 1, "streamId": name, "eventNumber": 1,
                      "eventType": "tested", "uri": node.base + path(name, 1)}


@pytest.mark.parametrize("query, shown", [
    ({}, "Reached retry count of 0"), ({"reason": "no item"}, "Reached retry count of 0: no item")])
def test_the_reason_of_the_last_retry_is_kept(node, name, query, shown):
    fill(node, name, 1)
    make(node, name, maxRetryCount=0)
    answer_for(node, name, take(node, name), "nack", **query)
    assert listed(node, name)["parked"][0]["reason"] == shown


def test_a_message_whose_event_is_gone_is_still_listed(node, name):
    park(node, name, 1)
    assert node.request("DELETE", path(name)).status == 204
    (only,) = listed(node, name)["parked"]
    assert (only["streamId"], only["eventNumber"]) == (name, 0)
    assert "uri" not in only and "eventType" not in only


def test_pages_pass_over_what_was_removed(node, name):
    park(node, name, 6)
    for number in (2, 3, 5):
        assert discard(node, name, number).status == 200
    first = listed(node, name, "?count=2")
    assert ([m["number"] for m in first["parked"]], first["next"]) == ([0, 1], 4)
    last = listed(node, name, "?count=1&from=2")
    assert [m["number"] for m in last["parked"]] == [4] and "next" not in last


def test_one_is_replayed_and_the_others_stay(node, name):
    ids = park(node, name, 3)
    assert replay(node, name, 1).json()["result"] == "Success"
    assert take(node, name) == [ids[1]]
    assert parked(node, name) == [0, 2]


def test_a_discarded_one_is_not_replayed_with_the_rest(node, name):
    ids = park(node, name, 3)
    assert discard(node, name, 1).status == 200
    assert take(node, name) == []
    assert node.request("POST", group(name, "replayParked"), "", ADMIN).status == 200
    assert take(node, name) == [ids[0], ids[2]]
    assert parked(node, name) == []


def test_all_are_discarded_up_to_a_number(node, name):
    park(node, name, 4)
    for query, left in (("?stopAt=2", [2, 3]), ("", [])):
        answer = node.request("DELETE", group(name, "parked") + query, headers=ADMIN)
        assert (answer.status, parked(node, name)) == (200, left)
    assert take(node, name) == []


@pytest.mark.parametrize("again", [replay, discard])
@pytest.mark.parametrize("number", [0, 2, 9])
def test_a_message_is_removed_only_once(node, name, again, number):
    park(node, name, 4)
    assert discard(node, name, 0).status == discard(node, name, 2).status == 200
    assert_refused(again(node, name, number), 404, "No parked message has this number")
    assert (take(node, name), parked(node, name)) == ([], [1, 3])


def test_the_parked_stream_loses_them_once_the_older_ones_have_left(node, name):
    park(node, name, 4)
    set_metadata(node, parked_stream(name), {"owner": "ops"}, ADMIN)
    metadata = path(parked_stream(name), "metadata")
    for number in (2, 1):
        discard(node, name, number)
    assert get(node, metadata, "application/json", ADMIN).json() == {
        "removed": [[1, 2]], "owner": "ops", "$tb": 0}
    discard(node, name, 0)
    assert get(node, metadata, "application/json", ADMIN).json() == {
        "removed": [], "owner": "ops", "$tb": 3}
    assert get(node, path(parked_stream(name), 2), headers=ADMIN).status == 404


def test_a_list_with_too_many_gaps_takes_no_more(node, name):
    park(node, name, 2004)
    set_metadata(node, parked_stream(name),
                 {"removed": [[n, n] for n in range(1, 2000, 2)]}, ADMIN)
    assert_refused(replay(node, name, 2002), 409, "oldest")
    assert take(node, name) == []
    assert discard(node, name, 0).status == 200
    assert replay(node, name, 2002).status == 200
    assert info(node, name)["parkedMessageCount"] == 1002


@pytest.mark.parametrize("removed, left", [
    ("all", [0, 1, 2]), ([1, "2", [1], [2, 1], [1.5, 2]], [0, 1, 2]),
    ([[2, 2**63 - 1], [0, 0]], [0, 1]), ([[-5, 0], [0, 2]], [1, 2])])
def test_nonsense_in_the_metadata_is_ignored(node, name, removed, left):
    park(node, name, 3)
    set_metadata(node, parked_stream(name), {"removed": removed}, ADMIN)
    assert parked(node, name) == left


def test_a_group_that_is_created_again_has_no_gaps(node, name):
    ids = park(node, name, 3)
    discard(node, name, 1)
    assert command(node, "DELETE", name).status == 200
    make(node, name)
    answer_for(node, name, take(node, name), "nack", action="park")
    assert len(parked(node, name)) == len(ids)


def test_they_are_for_administrators(node, name):
    park(node, name, 1)
    _, user = make_user(node)
    assert [get(node, group(name, "parked"), headers=user).status,
            get(node, group(name, "parked", name="other"), headers=user).status,
            replay(node, name, 0, user).status, discard(node, name, 0, user).status,
            node.request("DELETE", group(name, "parked"), headers=user).status] == [401] * 5
    assert parked(node, name) == [0]


def test_a_group_that_does_not_exist_has_no_list(node, name):
    assert_refused(get(node, group(name, "parked"), headers=ADMIN), 404, "no such consumer group")


@pytest.mark.parametrize("query, word", [
    ("from=x", "from"), ("from=-1", "from"), ("count=0", "count"), ("count=101", "count")])
def test_a_bad_page_is_refused(node, name, query, word):
    assert_refused(get(node, f"{group(name, 'parked')}?{query}", headers=ADMIN), 400, word)


def lines(node, stream):
    answer = get(node, group(stream, 10), LINES)
    assert answer.status == 200 and answer.headers["content-type"].startswith(LINES)
    return [json.loads(line) for line in answer.body.splitlines()]


def test_messages_come_as_lines_in_delivery_order(node, name):
    ids = fill(node, name, 3)
    make(node, name)
    assert [(m["messageId"], m["number"], m["data"]) for m in lines(node, name)] == [
        (each, n, {"n": n}) for n, each in enumerate(ids)]
    assert lines(node, name) == []


def test_the_message_id_acknowledges_one_of_two_events_with_the_same_id(node):
    category, same = new_name("kind").replace("-", ""), event()
    for each in "ab":
        write(node, f"{category}-{each}", [same])
    make(node, "$ce-" + category)
    first, second = lines(node, "$ce-" + category)
    answer_for(node, "$ce-" + category, [second["messageId"]])
    answer_for(node, "$ce-" + category, [first["messageId"]], "nack")
    assert [m["streamId"] for m in lines(node, "$ce-" + category)] == [category + "-a"]
