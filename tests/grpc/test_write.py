"""What gRPC clients append and delete, and how they are refused."""

import re
import threading

import grpc
import pytest

from calls import Client, event, events_of, kinds, pb, trailers
from events import ADMIN, new_name

MIB = 1 << 20


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


def signed_in(who=None):
    return [("authorization", (who or ADMIN)["Authorization"])]


def refused(call, *arguments, **more):
    """The error with which it fails, and its trailers."""
    with pytest.raises(grpc.RpcError) as caught:
        call(*arguments, **more)
    return caught.value.code(), trailers(caught.value), caught.value.details()


@pytest.mark.parametrize("data,json", [
    (b'{ "total" : 19.90,\n "who": "J\xc3\xbcrgen" }', True), (b"19.90", True),
    (b"\0\xff\r\n", False), (b'{"looks": "like JSON"}', False), (b"", False)])
def test_an_event_comes_back_as_it_was_sent(client, data, json):
    stream = new_name()
    sent = event(data, "order placed", b"\0meta", json)
    client.append(stream, sent)
    recorded = client.read(stream)[0].event.event
    assert (recorded.data, recorded.metadata) == (data, b"\0meta")
    assert recorded.id == sent.id
    said = {each.key: each.value for each in recorded.system_metadata}
    assert said.pop(b"created").isdigit()
    assert said == {b"type": b"order placed", b"content-type":
                    b"application/json" if json else b"application/octet-stream"}


def test_what_is_called_json_and_is_not_is_bytes_over_http(node, client):
    stream = new_name()
    client.append(stream, event(b"{not json"))
    assert client.read(stream)[0].event.event.data == b"{not json"
    page = node.request("GET", f"/streams/{stream}?embed=body",
                        headers={"Accept": "application/json"})
    assert page.json()["entries"][0]["isJson"] is False


def test_an_append_answers_with_the_last_number_and_position(client):
    stream = new_name()
    first = client.append(stream, event(), event()).appended
    second = client.append(stream, event()).appended
    assert (first.number, second.number) == (1, 2)
    assert second.position.commit > first.position.commit
    assert second.position.commit == second.position.prepare
    assert client.read(stream)[2].event.position == second.position.commit


@pytest.mark.parametrize("version,is_right", [
    ("any", True), ("exists", True), ("no_stream", False), (1, True), (0, False),
    (7, False), (2**64 - 1, False)])
def test_an_append_heeds_the_expected_version(client, version, is_right):
    stream = new_name()
    client.append(stream, event(), event())
    answer = client.append(stream, event(), version=version)
    assert answer.WhichOneof("result") == (
        "appended" if is_right else "wrong_version")
    assert len(events_of(client.read(stream))) == 2 + is_right


def test_a_wrong_version_is_told_in_old_fields_and_new_ones(client):
    stream = new_name()
    missing = client.append(stream, event(), version=3).wrong_version
    assert missing.WhichOneof("current") == "no_stream"
    assert missing.WhichOneof("old_current") == "old_no_stream"
    assert (missing.expected_number, missing.old_expected_number) == (3, 3)
    client.append(stream, event())
    there = client.append(stream, event(), version="no_stream").wrong_version
    assert (there.number, there.old_number) == (0, 0)
    assert there.WhichOneof("expected") == "expected_no_stream"
    assert there.old_expected_number == 2**64 - 1


def test_a_repeat_gets_the_number_and_position_of_the_first_time(client):
    stream, twice = new_name(), event()
    first = client.append(stream, event(), twice, version="no_stream")
    client.append(stream, event())
    assert client.append(stream, twice) == first
    assert len(events_of(client.read(stream))) == 3


def test_an_append_without_events_tells_where_the_stream_is(client):
    stream = new_name()
    assert client.append(stream).appended.WhichOneof("last") == "no_stream"
    client.append(stream, event(), event())
    assert client.append(stream, version=1).appended.number == 1
    assert client.append(stream, version=0).wrong_version.number == 1


def test_an_event_needs_a_type(client):
    lacking = event()
    del lacking.system_metadata[0]
    code, told, details = refused(client.append, new_name(), lacking)
    assert code == grpc.StatusCode.INVALID_ARGUMENT
    assert told["exception"] == "missing-required-metadata-property"
    assert "must have type" in details


def test_an_event_needs_an_id(client):
    code, _, details = refused(
        client.append, new_name(), event(event_id="nonsense"))
    assert code == grpc.StatusCode.INVALID_ARGUMENT
    assert "is not a GUID" in details


def test_a_large_event_is_refused_and_nothing_of_its_append_written(client):
    stream = new_name()
    code, told, _ = refused(
        client.append, stream, event(), event(b"x" * (5 * MIB), json=False))
    assert code == grpc.StatusCode.INVALID_ARGUMENT
    assert told["exception"] == "maximum-append-event-size-exceeded"
    assert told["maximum-append-event-size"] == str(4 * MIB)
    assert told["proposed-append-event-size"] == str(5 * MIB)
    assert kinds(client.read(stream)) == ["not_found"]


def test_a_huge_message_is_refused_unread(client):
    code, told, details = refused(
        client.append, new_name(), event(b"x" * (100 * MIB), json=False))
    assert code == grpc.StatusCode.INVALID_ARGUMENT
    assert told["exception"] == "maximum-append-size-exceeded"
    assert told["maximum-append-size"] == str(16 * MIB)
    assert "Maximum Append Size" in details


def test_an_append_that_its_client_breaks_off_writes_nothing(client):
    stream, is_sent, go_on = new_name(), threading.Event(), threading.Event()

    def messages():
        yield client.write_options(stream)
        yield from (pb.AppendRequest(event=event(b"x" * 10000, json=False))
                    for _ in range(20))
        is_sent.set()
        go_on.wait(30)

    call = client.channel.stream_unary(
        "/event_store.client.streams.Streams/Append",
        pb.AppendRequest.SerializeToString, pb.AppendResponse.FromString)
    under_way = call.future(messages())
    assert is_sent.wait(30)
    under_way.cancel()
    go_on.set()
    client.append(stream, event(b"1"))
    assert events_of(client.read(stream)) == [b"1"]


def test_many_calls_on_one_connection(client):
    stream = new_name()
    call = client.channel.stream_unary(
        "/event_store.client.streams.Streams/Append",
        pb.AppendRequest.SerializeToString, pb.AppendResponse.FromString)
    under_way = [call.future(iter([
        client.write_options(stream), pb.AppendRequest(event=event())]))
                 for _ in range(500)]
    numbers = sorted(each.result(60).appended.number for each in under_way)
    assert numbers == list(range(500))


# How a stream is, what a deletion expects, and what comes of it.
DELETIONS = [
    ("missing", "any", "wrong-expected-version"),
    ("missing", "no_stream", "wrong-expected-version"),
    ("missing", "exists", "wrong-expected-version"),
    ("missing", 0, "wrong-expected-version"),
    ("there", "any", None), ("there", "exists", None), ("there", 1, None),
    ("there", 0, "wrong-expected-version"),
    ("there", "no_stream", "wrong-expected-version"),
    ("deleted", "any", None), ("deleted", 1, None),
    ("deleted", "exists", "stream-deleted"),
    ("gone", "any", "stream-deleted"),
]


@pytest.mark.parametrize("state,version,exception", DELETIONS)
def test_deletions(client, state, version, exception):
    stream = new_name()
    if state != "missing":
        client.append(stream, event(), event())
    if state in ("deleted", "gone"):
        client.delete(stream, method="Delete" if state == "deleted" else "Tombstone")
    if exception is None:
        assert client.delete(stream, version).WhichOneof("at") == "position"
        assert kinds(client.read(stream)) == ["not_found"]
        return
    code, told, details = refused(client.delete, stream, version)
    assert code == grpc.StatusCode.FAILED_PRECONDITION
    assert (told["exception"], told["stream-name"]) == (exception, stream)
    if exception == "stream-deleted":
        assert "is deleted" in details
    else:
        actual = -1 if state == "missing" else 1
        assert told["actual-version"] == str(actual)
        # Python's client takes the whole sentence apart.
        assert re.fullmatch(rf"Delete failed due to WrongExpectedVersion\. Stream: {stream}, "
                            rf"Expected version: -?\d+, Actual version: {actual}", details)


def test_a_deleted_stream_goes_on_with_its_numbers(client):
    stream = new_name()
    client.append(stream, event(), event())
    client.delete(stream)
    assert client.append(stream, event(), version="no_stream").appended.number == 2


def test_who_has_no_right_is_told_what_to_do(client):
    code, told, details = refused(client.append, f"${new_name()}", event())
    assert code == grpc.StatusCode.PERMISSION_DENIED
    assert told["exception"] == "access-denied"
    assert "--insecure" in details
    client.append(f"${new_name()}", event(), headers=signed_in())


def test_a_wrong_password_is_refused(client):
    wrong = [("authorization", "Basic YWRtaW46bm9wZQ==")]
    code, _, _ = refused(client.append, new_name(), event(), headers=wrong)
    assert code == grpc.StatusCode.UNAUTHENTICATED


@pytest.mark.parametrize("path", ["/event_store.client.streams.Streams/Nope",
                                  "/admin/scavenge"])
def test_a_call_that_is_not_there_is_unimplemented(client, path):
    code, _, _ = refused(client.one, path, pb.Nothing(), pb.Nothing)
    assert code == grpc.StatusCode.UNIMPLEMENTED


def test_metadata_rules_what_is_shown(client):
    stream = new_name()
    client.append(stream, event(b"0"), event(b"1"), event(b"2"))
    client.append(f"$${stream}", event(b'{"$maxCount": 2}', "$metadata"),
                  headers=signed_in())
    assert events_of(client.read(stream)) == [b"1", b"2"]
