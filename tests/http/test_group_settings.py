"""What consumer groups are told to do: changes, misspelt names, old exports."""

import json

import pytest

import rillctl_client as client
from events import ADMIN, JSON, assert_refused, fill, get, new_name
from groups import (MESSAGES, answer_for, command, group, info, make, take)
from node import rillctl

XML = {"Content-Type": "text/xml", **ADMIN}
STRANGER = {"Accept": MESSAGES}


@pytest.fixture
def stream(node):
    return new_name("set")


def change(node, stream, body, headers=None):
    answer = node.request("POST", group(stream), body, headers or {
        "Content-Type": JSON, **ADMIN})
    assert answer.status == 200, answer.body
    return info(node, stream, ADMIN)["config"]


def test_a_change_keeps_the_acl_and_replaces_the_rest(node, stream):
    fill(node, stream, 1)
    make(node, stream, acl=["billing"], maxRetryCount=3)
    changed = change(node, stream, '{"messageTimeoutMilliseconds": 5000}')
    assert changed["acl"] == ["billing"]
    assert changed["maxRetryCount"] == 10
    assert get(node, group(stream), headers=STRANGER).status == 401


@pytest.mark.parametrize("body, headers, acl", [
    ("", None, "staff"),
    ('{"acl": ["audit"]}', None, ["audit"]),
    ('{"ACL": null}', None, None),
    ("<SubscriptionConfigData><MaxRetryCount>3</MaxRetryCount>"
     "</SubscriptionConfigData>", XML, "staff"),
    ("<SubscriptionConfigData><Acl>audit</Acl></SubscriptionConfigData>", XML,
     "audit"),
    ("<SubscriptionConfigData><Acl/></SubscriptionConfigData>", XML, None),
])
def test_the_acl_stays_unless_it_is_named(node, stream, body, headers, acl):
    make(node, stream, acl="staff")
    assert change(node, stream, body, headers).get("acl") == acl


def test_rillctl_removes_an_acl_that_it_is_told_to(node, stream):
    def change_by_rillctl(setting):
        client.said(client.rillctl(
            node, "groups", "change", stream, "billing", setting, "--user",
            "admin", RILL_PASSWORD="changeit"))
        return info(node, stream, ADMIN)["config"]

    make(node, stream, acl=["staff"])
    assert change_by_rillctl("maxRetryCount=3")["acl"] == ["staff"]
    assert "acl" not in change_by_rillctl("acl=null")


@pytest.mark.parametrize("given, meant", [
    ("maxRetries", "maxRetryCount"), ("maxRetyCount", "maxRetryCount"),
    ("readBatch", "readBatchSize"), ("startForm", "startFrom"), ("retry_count", "maxRetryCount"),
    ("messageTimeout", "messageTimeoutMilliseconds"),
    ("maxRetires", "maxRetryCount"), ("bufferSizes", "bufferSize"),
    ("maxCheckPointCounts", "maxCheckPointCount"),
    ("historyBufferSize", "bufferSize"), ("acls", "acl"), ("$acl", "acl"),
    ("consumerStrategy", "namedConsumerStrategy")])
def test_a_misspelt_setting_is_refused_with_the_one_meant(
        node, stream, given, meant):
    answer = command(node, "PUT", stream, **{given: 1})
    assert_refused(answer, 400, f'did you mean "{meant}"?')
    assert get(node, group(stream, "info")).status == 404


def test_a_misspelt_acl_does_not_pass_as_null(node, stream):
    make(node, stream, acl="staff")
    answer = node.request("POST", group(stream), '{"$acl": null}',
                          {"Content-Type": JSON, **ADMIN})
    assert_refused(answer, 400, 'did you mean "acl"?')


def test_a_misspelt_setting_is_refused_in_xml(node, stream):
    answer = node.request("PUT", group(stream),
                          "<S><MaxRetries>1</MaxRetries></S>", XML)
    assert_refused(answer, 400, 'did you mean "maxRetryCount"?')


def test_names_in_any_capitals_count_and_others_pass(node, stream):
    make(node, stream, MAXRETRYCOUNT=3, messagetimeoutMILLISECONDS=7,
         comment="ours", startPosition="0", oracle=1)
    settings = info(node, stream)["config"]
    assert settings["maxRetryCount"] == 3
    assert settings["messageTimeoutMilliseconds"] == 7


def test_a_message_that_never_times_out_stays_where_it_is(node, stream):
    ids = fill(node, stream, 2)
    make(node, stream, messageTimeoutMilliseconds=0)
    assert take(node, stream, 1) == ids[:1]
    assert take(node, stream, headers={"ES-LongPoll": "1"}) == ids[1:]
    assert take(node, stream, headers={"ES-LongPoll": "1"}) == []
    answer_for(node, stream, ids[:1], "nack")
    assert take(node, stream) == ids[:1]


def fill_and_park(node, stream, count):
    ids = fill(node, stream, count)
    make(node, stream)
    take(node, stream)
    for one in ids:
        answer_for(node, stream, [one], "nack", action="park")
    return ids


def test_a_replay_stops_where_it_is_told_to(node, stream):
    ids = fill_and_park(node, stream, 4)

    def replay(stop):
        return node.request("POST", group(stream, "replayParked") +
                            f"?stopAt={stop}", headers=ADMIN)

    assert_refused(replay("soon"), 400, "stopAt")
    assert_refused(replay(-1), 400, "stopAt")
    for stop, again in (0, []), (1, ids[:1]), (3, ids[1:3]), (9, ids[3:]):
        assert replay(stop).status == 200
        assert take(node, stream) == again


def test_rillctl_says_where_a_replay_stops(node, stream):
    def replay(stop):
        return client.rillctl(node, "groups", "replay", stream, "billing",
                              stop, "--user", "admin",
                              RILL_PASSWORD="changeit")

    ids = fill_and_park(node, stream, 2)
    client.assert_refused(replay("stopAt=soon"), 65, "stopAt=NUMBER")
    client.said(replay("stopAt=1"))
    assert take(node, stream) == ids[:1]


def test_an_acl_on_several_lines_is_one_line_of_an_export(node, stream):
    body = '{\n  "acl": [\n    "a \\" b",\n    "staff"\n  ]\n}'
    fill(node, stream, 1)
    answer = node.request("PUT", group(stream), body,
                          {"Content-Type": JSON, **ADMIN})
    assert answer.status == 201, answer.body
    exported = get(node, "/admin/export/groups", headers=ADMIN).body
    status, output = rillctl(node.data / "run/rill.json", "export",
                             "--stream", stream)
    assert status == 0, output
    for text in exported.decode(), output:
        line, = [line for line in text.splitlines()
                 if line.startswith('{"group"') and stream in line]
        assert json.loads(line)["settings"]["acl"] == ['a " b', "staff"]
