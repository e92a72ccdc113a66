"""POST /admin/erase: what goes, what stays, and who may ask."""

import json

import pytest

from erasing import ERASED, ask, erase, lines, redacted
from events import (ADMIN, assert_refused, event, fill, get, link,
                    new_name, path, post, set_metadata, started, stored_ids,
                    write)
from node import Node, rillctl
from users import make_user

SECRET = "Ann-Lindqvist"


@pytest.fixture(scope="module", name="node")
def own_node(tmp_path_factory):
    """A node of our own, since its whole store is searched and verified."""
    with started(Node(tmp_path_factory.mktemp("erased"), workers=2,
                      scavenge_hours=0)) as node:
        yield node


def counts(result):
    return result["events"], result["streams"], result["alreadyErased"]


def exported(node):
    """Every event in the tables, hidden ones too, as an export has them."""
    text, where = "", "/admin/export/0"
    while where:
        answer = get(node, where, headers=ADMIN)
        text += answer.body.decode()
        where = answer.headers.get("link", "").partition(">")[0][1:].removeprefix(node.base)
    return text


def personal(secret=SECRET, **metadata):
    return event({"name": secret}, metadata={"by": secret, **metadata})


def test_an_event_loses_its_data_and_keeps_the_rest(node):
    stream = new_name()
    write(node, stream, [personal() for _ in range(3)])
    before = lines(node, stream)
    result = erase(node, stream=stream, number=1)
    assert counts(result) == (1, 1, 0)
    assert result["bytes"] == len(json.dumps({"name": SECRET}) + json.dumps({"by": SECRET}))
    before[1] |= {"data": "", "metadata": ERASED, "isRedacted": True}
    assert lines(node, stream) == before


def test_a_second_erasure_finds_them_erased_and_writes_no_record(node):
    stream = new_name()
    fill(node, stream, 3)
    erase(node, stream=stream, number=2)
    assert counts(erase(node, stream=stream)) == (2, 1, 1)
    records = lines(node, "$erasures")
    assert counts(erase(node, stream=stream)) == (0, 0, 3)
    assert lines(node, "$erasures") == records


def test_a_dry_run_counts_the_same_and_changes_nothing(node):
    stream = new_name()
    fill(node, stream, 300)
    before = exported(node)
    dry = erase(node, stream=stream, dryRun=True)
    assert exported(node) == before
    assert counts(dry) == (300, 1, 0)
    assert erase(node, stream=stream) == {**dry, "dryRun": False}


def test_a_tag_is_erased_in_all_streams_with_all_tags_of_its_events(node):
    streams, (tag, other) = [new_name(), new_name()], [new_name("who:"), new_name("town:")]
    for stream in streams * 2:
        write(node, stream, [personal(**{"$tags": [tag, other]}) for _ in range(70)]
              + [event(metadata={"$tags": [other]})])
    assert counts(erase(node, tag=tag)) == (280, 2, 0)
    for stream in streams:
        assert redacted(node, stream) == [*range(70), *range(71, 141)]
    assert lines(node, "$tag-" + tag) == []
    assert [line["eventNumber"] for line in lines(node, "$tag-" + other)] == [70, 70, 141, 141]


@pytest.mark.parametrize("by", ["stream", "tag"])
@pytest.mark.parametrize("how", ["truncated", "deleted", "tombstoned"])
def test_events_that_are_hidden_are_erased_too(node, how, by):
    stream, secret, tag = new_name(), new_name("secret"), new_name("who:")
    write(node, stream, [personal(secret, **{"$tags": [tag]}) for _ in range(3)])
    if how == "truncated":
        set_metadata(node, stream, {"$tb": 2})
    else:
        hard = {"ES-HardDelete": str(how == "tombstoned")}
        assert node.request("DELETE", path(stream), headers=hard).status == 204
    assert secret in exported(node)
    assert counts(erase(node, **{by: stream if by == "stream" else tag})) == (3, 1, 0)
    assert secret not in exported(node)


def test_a_link_keeps_its_target_and_other_data_of_that_type_goes(node):
    target, stream = new_name(), new_name()
    fill(node, target, 1)
    link(node, stream, f"0@{target}")
    link(node, stream, SECRET)
    erase(node, stream=stream)
    raw = lines(node, stream, {"ES-ResolveLinkTos": "False"})
    assert [(line["data"], line["metadata"]) for line in raw] == [
        (f"0@{target}", ERASED), ("", ERASED)]
    assert lines(node, stream)[0]["data"] == {"n": 0}


@pytest.mark.parametrize("expected", ["-1", "-2"])
def test_a_retry_of_the_append_writes_nothing(node, expected):
    stream, batch = new_name(), [personal(), personal()]
    write(node, stream, batch)
    erase(node, stream=stream)
    assert post(node, path(stream), batch, {"ES-ExpectedVersion": expected}).status == 201
    assert stored_ids(node, stream) == [e["eventId"] for e in batch]
    assert redacted(node, stream) == [0, 1]


def test_the_record_says_who_erased_what_and_why(node):
    stream = new_name()
    write(node, stream, [personal()])
    result = erase(node, stream=stream, number=0, reason="request 17")
    record = lines(node, "$erasures")[-1]
    assert record["eventType"] == "$ErasureCompleted"
    assert record["data"] == {
        "erasureId": record["data"]["erasureId"], "user": "admin", "stream": stream,
        "number": 0, "reason": "request 17", "events": 1, "bytes": result["bytes"],
        "streams": 1, "alreadyErased": 0}
    assert get(node, path("$erasures")).status == 401


def test_the_record_has_only_the_key_of_a_tag(node):
    secret = new_name("secret")
    write(node, new_name(), [event(metadata={"$tags": ["mail:" + secret]})])
    erase(node, tag="mail:" + secret)
    assert lines(node, "$erasures")[-1]["data"]["tagKey"] == "mail"
    assert secret not in exported(node)


def test_an_erasure_of_several_transactions_records_its_start_too(node):
    stream = new_name()
    write(node, stream, [event({"text": "x" * 700_000}) for _ in range(5)])
    erase(node, stream=stream)
    first, last = lines(node, "$erasures")[-2:]
    assert (first["eventType"], last["eventType"]) == ("$ErasureStarted", "$ErasureCompleted")
    assert first["data"] == {name: last["data"][name] for name in ("erasureId", "user", "stream")}
    assert last["data"]["events"] == 5
    assert redacted(node, stream) == [0, 1, 2, 3, 4]


def test_nothing_is_erased_if_it_cannot_be_recorded(tmp_path):
    with started(Node(tmp_path)) as node:
        fill(node, "kept", 1)
        hard = {**ADMIN, "ES-HardDelete": "True"}
        assert node.request("DELETE", path("$erasures"), headers=hard).status == 204
        assert_refused(ask(node, {"stream": "kept"}), 409, "cannot be recorded")
        assert lines(node, "kept")[0]["data"] == {"n": 0}


def test_only_administrators_may_erase(node):
    stream = new_name()
    fill(node, stream, 1)
    for headers in {}, make_user(node, "$ops")[1]:
        assert_refused(ask(node, {"stream": stream}, headers), 401, "$admins")
    assert redacted(node, stream) == []


@pytest.mark.parametrize("body, status, sentence", [
    ("", 400, "JSON object"),
    ('{"stream": "a", "stream": "kept"}', 400, "each member once"),
    ('{"stream": "kept",}', 400, "column 19"),
    ({}, 400, "either"),
    ({"stream": "kept", "tag": "a"}, 400, "either"),
    ({"stream": "kept", "dryrun": True}, 400, '"dryrun" is unknown'),
    ({"stream": "kept", "dryRun": "true"}, 400, "true or false"),
    ({"stream": "kept", "number": None}, 400, "event number"),
    ({"stream": "kept", "number": "0"}, 400, "event number"),
    ({"stream": "kept", "number": -1}, 400, "event number"),
    ({"stream": "kept", "number": 2 ** 63 - 1}, 400, "Tombstones"),
    ({"stream": "kept", "reason": "x" * 1001}, 400, "1000 bytes"),
    ({"stream": "kept", "reason": "x" * 20000}, 413, ""),
    ({"stream": "kept", "number": 1000}, 404, "no such event"),
    ({"stream": "never"}, 404, "no such stream"),
    ({"stream": "a\nb"}, 400, "control"),
    ({"stream": "$user-admin"}, 400, "start with $"),
    ({"stream": "$$kept"}, 400, "start with $"),
    ({"tag": ""}, 400, "1 to 255"),
    ({"tag": "a", "number": 0}, 400, "goes with"),
])
def test_a_request_that_is_not_clear_is_refused(node, body, status, sentence):
    fill(node, "kept", 1)
    assert_refused(ask(node, body), status, sentence)
    assert redacted(node, "kept") == []


def test_members_that_are_null_count_as_absent(node):
    tag = new_name("who:")
    write(node, new_name(), [personal(**{"$tags": [tag]})])
    assert counts(erase(node, tag=tag, stream=None, number=None, reason=None, dryRun=None)) == (1, 1, 0)


def test_a_dry_run_in_the_query_is_refused_and_not_ignored(node):
    fill(node, "kept", 1)
    assert_refused(ask(node, {"stream": "kept"}, where="/admin/erase?dryRun=true"), 400, "query")
    assert redacted(node, "kept") == []


def test_the_store_verifies_afterwards(node):
    stream = new_name()
    write(node, stream, [event(), event({"text": "x" * 50_000}), personal(**{
        "$correlationId": 17, "$tags": ["a:b"]})])
    erase(node, stream=stream)
    status, said = rillctl(node.data / "run/rill.json", "verify")
    assert status == 0, said
