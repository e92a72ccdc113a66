"""KurrentDB's rules for metadata, and for deletions and empty appends, which change it."""

import json

import grpc
import pytest

from batches import Batch
from calls import Client, event, events_of, kinds, trailers
from events import ADMIN, GONE, new_name, path

SIGNED_IN = [("authorization", ADMIN["Authorization"])]


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def stream(client):
    """It has the events 0, 1 and 2."""
    name = new_name()
    client.append(name, event(b"0"), event(b"1"), event(b"2"))
    return name


def describe(client, stream, text, is_json=True):
    return client.append(f"$${stream}", event(text.encode(), "$metadata", json=is_json),
                         headers=SIGNED_IN)


def metadata_of(client, stream):
    newest, = events_of(client.read(f"$${stream}", headers=SIGNED_IN))
    return newest.decode()


def refusal(call, *arguments, **more):
    with pytest.raises(grpc.RpcError) as caught:
        call(*arguments, **more)
    return caught.value


def test_a_stream_that_is_recreated_has_lost_its_limits(client, stream):
    describe(client, stream, '{"$maxCount": 1, "owner": "ann"}')
    client.delete(stream)
    assert json.loads(metadata_of(client, stream)) == {"$tb": GONE}
    client.append(stream, event(b"3"), event(b"4"))
    assert events_of(client.read(stream)) == [b"3", b"4"]


def test_a_deleted_stream_keeps_its_access_list(client, stream):
    describe(client, stream, '{"$maxCount": 1, "$acl": {"$w": "$admins"}}')
    client.delete(stream)
    assert json.loads(metadata_of(client, stream)) == {"$acl": {"$w": "$admins"}, "$tb": GONE}
    assert refusal(client.append, stream, event()).code() == grpc.StatusCode.PERMISSION_DENIED


@pytest.mark.parametrize("query, kept", [("", {"owner": "ann"}), ("?rules=kurrentdb", {})])
def test_http_clears_the_metadata_only_when_asked_to(node, client, stream, query, kept):
    describe(client, stream, '{"owner": "ann"}')
    assert node.request("DELETE", path(stream) + query).status == 204
    assert json.loads(metadata_of(client, stream)) == {**kept, "$tb": GONE}


@pytest.mark.parametrize("version", ["any", "no_stream", "exists"])
def test_a_stream_with_only_metadata_can_be_deleted(client, version):
    name = new_name()
    describe(client, name, "{}")
    client.delete(name, version)
    assert json.loads(metadata_of(client, name)) == {"$tb": GONE}


def test_a_deleted_stream_can_be_deleted_as_no_stream(client, stream):
    first = client.delete(stream).position.commit
    assert client.delete(stream, "no_stream").position.commit > first


def test_an_empty_append_has_a_position_of_its_own(client, stream):
    with Batch(client) as batch:
        answers = [client.append(stream, event()), client.append(stream), batch.append(stream),
                   client.append(stream, event(b"4"))]
    assert [each.appended.number for each in answers] == [3, 3, 3, 4]
    positions = [each.appended.position.commit for each in answers]
    assert positions == sorted(set(positions))
    assert events_of(client.read(start=positions[1], count=1, headers=SIGNED_IN)) == [b"4"]


def test_an_empty_append_makes_a_deleted_stream_anew(client, stream):
    client.delete(stream)
    assert client.append(stream, version="no_stream").HasField("wrong_version")
    assert kinds(client.read(stream)) == ["not_found"]
    assert client.append(stream).appended.number == 2
    assert not {"not_found", "event"} & set(kinds(client.read(stream)))
    assert client.append(stream, event(), version="exists").appended.number == 3


def test_an_empty_append_needs_the_right_to_write(client, stream):
    describe(client, stream, '{"$acl": {"$w": "$admins"}}')
    assert refusal(client.append, stream).code() == grpc.StatusCode.PERMISSION_DENIED


def test_a_null_is_an_absent_member(client, stream):
    text = ('{"$maxCount": 1, "$maxAge": null, "$tb": null, "$cacheControl": null,'
            ' "$tmp": null, "$acl": {"$r": null, "$w": "$admins"}}')
    describe(client, stream, text)
    assert metadata_of(client, stream) == text
    assert events_of(client.read(stream)) == [b"2"]
    assert refusal(client.append, stream, event()).code() == grpc.StatusCode.PERMISSION_DENIED
    describe(client, stream, '{"$acl": null}')
    assert client.append(stream, event()).appended.number == 3


@pytest.mark.parametrize("text, is_json", [
    ('{"$maxCount": 1, "$maxAge": "7d"}', True), ('{"$maxCount": 1.5}', True),
    ('{"$tb": 9223372036854776000}', True), ('{"$maxcount": 1}', True),
    ('{"$maxCount": 1}', False), ('[{"$maxCount": 1}]', True), ("no JSON", True)])
def test_invalid_metadata_is_stored_and_has_no_effect(client, stream, text, is_json):
    describe(client, stream, '{"$maxCount": 2}')
    describe(client, stream, text, is_json)
    assert metadata_of(client, stream) == text
    assert events_of(client.read(stream)) == [b"0", b"1", b"2"]


def test_invalid_metadata_does_not_bring_deleted_events_back(client, stream):
    client.delete(stream)
    describe(client, stream, '{"$maxAge": "7d"}')
    assert events_of(client.read(stream)) == []


@pytest.mark.parametrize("text, is_json, why", [
    ('{"$acl": "ann"}', True, "must be an object"),
    ('{"$acl": {"$r": "ann"}, "$maxAge": "7d"}', True, '"$maxAge" must be'),
    ('{"$maxcount": 1, "$ACL": {"$r": "ann"}}', True, 'should be "$acl"'),
    ('{"$acl": {"$r": "ann"}}', False, "as JSON"),
    ("{'$acl': {'$r': 'ann'}}", True, "line 1, column 2")])
def test_metadata_that_fails_to_close_its_stream_is_refused(client, stream, text, is_json, why):
    error = refusal(describe, client, stream, text, is_json)
    assert error.code() == grpc.StatusCode.INVALID_ARGUMENT
    assert why in error.details()


def test_a_tombstoned_stream_takes_metadata_if_it_had_some(client, stream):
    describe(client, stream, "{}")
    client.delete(stream)
    client.delete(stream, method="Tombstone")
    assert describe(client, stream, '{"owner": "ann"}').appended.number == 2
    for name in stream, f"$${stream}":
        assert trailers(refusal(client.read, name))["exception"] == "stream-deleted"


def test_a_tombstoned_stream_takes_no_first_metadata(client, stream):
    client.delete(stream, method="Tombstone")
    assert trailers(refusal(describe, client, stream, "{}"))["exception"] == "stream-deleted"


def test_a_null_in_the_default_access_lists_is_an_absent_member(client, stream):
    text = b'{"$userStreamAcl": {"$r": null, "$w": "$admins"}, "$systemStreamAcl": null}'
    client.append("$settings", event(text), headers=SIGNED_IN)
    try:
        assert events_of(client.read(stream)) == [b"0", b"1", b"2"]
        assert refusal(client.append, stream, event()).code() == grpc.StatusCode.PERMISSION_DENIED
    finally:
        client.append("$settings", event(b"{}"), headers=SIGNED_IN)
