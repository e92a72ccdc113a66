"""KurrentDB's rules for event ids, by every way of appending that follows them."""

import uuid

import grpc
import pytest

import events as http
from batches import Batch
from calls import Client, event, kinds
from events import new_name
from record_calls import append_session, record

WRONG = "wrong version"
NUMBERS = {"any": -2, "no_stream": -1, "exists": -4}


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


def id_of(letter):
    return str(uuid.UUID(int=ord(letter)))


def lettered(letters):
    return [event(event_id=id_of(each)) for each in letters]


def stored(client, stream):
    """The letters of the events that the stream shows."""
    return "".join(chr(uuid.UUID(each.event.event.id.text.decode()).int)
                   for each in client.read(stream) if each.HasField("event"))


# Each appends events with these letters, and returns the revision or WRONG.

def by_append(_, client, stream, letters, version):
    answer = client.append(stream, *lettered(letters), version=version)
    return answer.appended.number if answer.HasField("appended") else WRONG


def by_batch(_, client, stream, letters, version):
    with Batch(client) as batch:
        answer = batch.append(stream, *lettered(letters), version=version)
    if answer.HasField("appended"):
        return answer.appended.number
    assert answer.error.details.type_url.endswith("WrongExpectedVersion")
    return WRONG


def by_session(_, client, stream, letters, version):
    records = [record(record_id=id_of(each)) for each in letters]
    try:
        answer = append_session(client, (stream, records, NUMBERS.get(version, version)))
    except grpc.RpcError as error:
        assert error.code() == grpc.StatusCode.FAILED_PRECONDITION
        return WRONG
    return answer.streams[0].last


def by_http(node, _, stream, letters, version):
    """HTTP does not tell the revision: None."""
    answer = http.post(node, http.path(stream) + "?rules=kurrentdb",
                       [http.event(event_id=id_of(each)) for each in letters],
                       {"ES-ExpectedVersion": str(NUMBERS.get(version, version))})
    assert answer.status in (201, 400)
    return WRONG if answer.status == 400 else None


# The stream has abc, and is soft-deleted after a "/".  Then: the append, what it
# expects, its revision, and what the stream shows afterwards.
APPENDS = [
    ("abc", "abc", "any", 2, "abc"),
    ("abc", "ba", "any", 0, "abc"),
    ("abc", "ac", "exists", 2, "abc"),
    ("abc", "cx", "any", WRONG, "abc"),
    ("abc", "xa", "any", 4, "abcxa"),
    ("abc", "xx", "any", 4, "abcxx"),
    ("abc", "a", 2, 3, "abca"),
    ("abc", "bc", 0, 2, "abc"),
    ("abc", "cb", 0, WRONG, "abc"),
    ("abc", "abcx", "no_stream", WRONG, "abc"),
    ("aaa", "aaa", "any", 0, "aaa"),
    ("aaa", "aaa", "no_stream", 2, "aaa"),
    ("aba", "a", 1, 2, "aba"),
    ("aba", "a", 0, WRONG, "aba"),
    ("abc/", "abc", "any", 2, ""),
    ("abc/", "ab", "no_stream", 1, ""),
    ("abc/", "c", 1, 2, ""),
    ("abc/", "cx", "any", WRONG, ""),
    ("abc/", "ax", "no_stream", WRONG, ""),
    ("abc/", "bc", "no_stream", 4, "bc"),
    ("abc/", "a", 2, 3, "a"),
    ("abc/x", "a", "any", 0, "x"),
    ("abc/x", "x", "no_stream", WRONG, "x"),
]


@pytest.mark.parametrize("way", [by_append, by_batch, by_session, by_http])
@pytest.mark.parametrize("case", APPENDS, ids=lambda case: "-".join(map(str, case[:3])))
def test_ids_decide_whether_an_append_is_written(node, client, way, case):
    before, letters, version, revision, after = case
    stream = new_name()
    first, is_deleted, then = before.partition("/")
    client.append(stream, *lettered(first))
    if is_deleted:
        client.delete(stream)
    if then:
        client.append(stream, *lettered(then), version="no_stream")
    if way is by_http and revision != WRONG:
        revision = None
    assert way(node, client, stream, letters, version) == revision
    assert stored(client, stream) == after


def test_a_retry_leaves_a_deleted_stream_deleted(client):
    stream = new_name()
    client.append(stream, *lettered("a"))
    client.delete(stream)
    assert client.append(stream, *lettered("a")).appended.WhichOneof("at") == "no_position"
    assert kinds(client.read(stream)) == ["not_found"]


@pytest.mark.parametrize("metadata", [b'{"$tb": 1}', b'{"$maxCount": 1}'])
def test_a_repeat_has_a_position_only_while_its_last_event_is_shown(client, metadata):
    stream = new_name()
    first = client.append(stream, *lettered("ab"))
    client.append(f"$${stream}", event(metadata, "$metadata"))
    assert client.append(stream, *lettered("ab")) == first
    assert client.append(stream, *lettered("a")).appended.WhichOneof("at") == "no_position"


def test_what_the_retention_of_its_category_hides_has_no_position(node_factory):
    own = node_factory()
    http.await_accounts(own)
    http.write(own, "$settings", [http.event({
        "$categoryRetention": {"short": {"$maxCount": 1}}})], http.ADMIN)
    with Client(f"{own.host}:{own.port}") as client:
        client.append("short-1", *lettered("ab"))
        assert stored(client, "short-1") == "b"
        repeat = client.append("short-1", *lettered("a"))
        assert repeat.appended.WhichOneof("at") == "no_position"


def test_the_highest_revision_means_no_stream(client):
    assert client.append(new_name(), event(), version=2**64 - 1).HasField("appended")


def test_http_keeps_the_rules_when_it_redirects_an_event_without_an_id(node):
    answer = node.request("POST", http.path(new_name()) + "?rules=kurrentdb", "{}",
                          {"Content-Type": http.JSON, "ES-EventType": "tested"})
    assert answer.status == 307
    assert answer.headers["location"].endswith("?rules=kurrentdb")


def test_http_follows_the_rules_for_several_streams(node, client):
    stream, twice = new_name(), [http.event(event_id=id_of("a"))] * 2
    body = {"append": [{"stream": stream, "events": twice},
                       {"stream": new_name(), "expectedVersion": -1}]}
    headers = {"Content-Type": http.JSON}
    assert http.post(node, "/streams", body, headers).status == 400
    assert http.post(node, "/streams?rules=kurrentdb", body, headers).status == 201
    assert stored(client, stream) == "aa"


def test_http_refuses_rules_that_it_does_not_know(node):
    answer = http.post(node, http.path(new_name()) + "?rules=mine", [http.event()])
    http.assert_refused(answer, 400, "rules can only be kurrentdb")


def test_http_tells_a_reordered_repeat_to_several_streams_a_version_that_exists(node, client):
    stream = new_name()
    client.append(stream, *lettered("ab"))
    events = [http.event(event_id=id_of(each)) for each in "ba"]
    answer = http.post(node, "/streams", {"append": [{"stream": stream, "events": events}]},
                       {"Content-Type": http.JSON})
    assert b'"currentVersion":0' in answer.body.replace(b" ", b"")


@pytest.mark.parametrize("way", [by_append, by_batch, by_session])
def test_a_stream_can_have_a_name_that_no_url_can(node, client, way):
    assert way(node, client, "..", "a", "no_stream") == 0
    assert stored(client, "..") == "a"
