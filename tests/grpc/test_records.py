"""What gRPC clients append to several streams at once."""

import json

import grpc
import pytest

from calls import Client, events_of, kinds, pb
from events import ADMIN, event, new_name, set_metadata, write
from record_calls import (ANY, EXISTS, NONE, append_records, append_session,
                          details, record, told)

MIB = 1 << 20


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def names():
    return [new_name() for _ in range(3)]


def refused(call, *arguments, **more):
    with pytest.raises(grpc.RpcError) as caught:
        call(*arguments, **more)
    return caught.value


def test_a_session_appends_to_each_of_its_streams(client, names):
    answer = append_session(client, (names[0], [record(), record()], NONE),
                            (names[1], [record()]))
    assert told(answer) == [(names[0], 1), (names[1], 0)]
    first, second = (each.position for each in answer.streams)
    assert answer.position == second == first + 1
    assert client.read(names[1])[0].event.position == answer.position


def test_records_may_come_in_any_order(client, names):
    one, other, _ = names
    answer = append_records(client, record(one, b"1"), record(other, b"2"),
                            record(one, b"3"), record(other, b"4"), record(one, b"5"))
    assert told(answer) == [(one, 2), (other, 1)]
    assert events_of(client.read(one)) == [b"1", b"3", b"5"]
    assert events_of(client.read(other)) == [b"2", b"4"]


def test_properties_become_metadata(client, names):
    said = {"who": "J\xfcrgen \"J\"", "count": 3, "rate": 0.1, "big": 1e300, "is": True,
            "none": None, "in": {"list": [1, [], {}, "x"]}}
    append_records(client, record(names[0], **said))
    recorded = client.read(names[0])[0].event.event
    assert json.loads(recorded.metadata) == {
        **said, "$schema.name": "tested", "$schema.format": "Json"}
    assert b'"count":3,' in recorded.metadata and b'"rate":0.1,' in recorded.metadata


def test_properties_nested_without_end_are_refused(client, names):
    said = []
    for _ in range(100):
        said = [said]
    error = refused(append_records, client, record(names[0], deep=said))
    assert error.code() == grpc.StatusCode.INVALID_ARGUMENT
    assert "nested too deep" in error.details()


@pytest.mark.parametrize("json,content_type", [
    (True, b"application/json"), (False, b"application/octet-stream")])
def test_a_record_has_the_type_and_format_of_its_schema(client, names, json, content_type):
    append_records(client, record(names[0], b'{"a": 1}', json))
    recorded = client.read(names[0])[0].event.event
    said = {each.key: each.value for each in recorded.system_metadata}
    assert (said[b"type"], said[b"content-type"]) == (b"tested", content_type)


def test_a_record_without_an_id_gets_one(client, names):
    nameless = record(names[0])
    nameless.id = b""
    append_records(client, nameless, nameless)
    assert len(events_of(client.read(names[0]))) == 2


def test_a_repeat_writes_nothing_and_gets_the_same_answer(client, names):
    records = [record(names[0]), record(names[1]), record(names[0])]
    checks = [(names[0], NONE)]
    first = append_records(client, *records, checks=checks)
    append_records(client, record(names[0]))
    assert append_records(client, *records, checks=checks) == first
    assert len(events_of(client.read(names[0]))) == 3


def test_a_session_that_meets_another_version_writes_nothing(client, names):
    append_records(client, record(names[1]))
    error = refused(append_session, client, (names[0], [record()]),
                    (names[1], [record()], NONE))
    assert error.code() == grpc.StatusCode.FAILED_PRECONDITION
    reason, conflict = details(error, pb.ConflictDetails)
    assert reason == "STREAM_REVISION_CONFLICT"
    assert (conflict.stream.decode(), conflict.expected, conflict.actual) == (names[1], NONE, 0)
    assert kinds(client.read(names[0])) == ["not_found"]


@pytest.mark.parametrize("expected,holds", [
    (ANY, True), (EXISTS, True), (1, True), (0, False), (NONE, False), (7, False)])
def test_a_check_may_be_of_a_stream_that_is_not_written(client, names, expected, holds):
    read, _, written = names
    append_records(client, record(read), record(read))
    call = client, record(written)
    if holds:
        assert told(append_records(*call, checks=[(read, expected)])) == [(written, 0)]
    else:
        refused(append_records, *call, checks=[(read, expected)])
        assert kinds(client.read(written)) == ["not_found"]


def test_all_checks_that_failed_are_told(client, names):
    append_records(client, record(names[0]), record(names[0]))
    error = refused(append_records, client, record(names[2]), record(names[0]),
                    checks=[(names[1], NONE), (names[0], NONE), (names[2], 5)])
    assert error.code() == grpc.StatusCode.FAILED_PRECONDITION
    reason, violated = details(error, pb.ViolationDetails)
    assert reason == "APPEND_CONSISTENCY_VIOLATION"
    assert sorted((each.check, each.stream.stream.decode(), each.stream.expected,
                   each.stream.actual) for each in violated.violations) == [
                       (1, names[0], NONE, 1), (2, names[2], 5, -1)]


def test_a_stream_deleted_for_good_is_none(client, names):
    append_records(client, record(names[0]))
    client.delete(names[0], method="Tombstone")
    answer = append_records(client, record(names[1]),
                            checks=[(names[0], NONE), (names[2], NONE)])
    assert told(answer) == [(names[1], 0)]


def test_nothing_is_appended_to_a_stream_deleted_for_good(client, names):
    append_records(client, record(names[0]))
    client.delete(names[0], method="Tombstone")
    error = refused(append_session, client, (names[0], [record()]))
    assert error.code() == grpc.StatusCode.FAILED_PRECONDITION
    reason, deleted = details(error, pb.StreamDetails)
    assert (reason, deleted.stream.decode()) == ("STREAM_TOMBSTONED", names[0])


def test_a_session_has_a_stream_once(client, names):
    error = refused(append_session, client, (names[0], [record()]), (names[0], [record()]))
    assert error.code() == grpc.StatusCode.ABORTED
    assert details(error, pb.StreamDetails)[0] == "STREAM_ALREADY_IN_APPEND_SESSION"


def test_a_large_record_is_refused_with_its_size(client, names):
    large = record(names[0], b"x" * (5 * MIB), json=False)
    error = refused(append_records, client, record(names[0]), large)
    assert error.code() == grpc.StatusCode.INVALID_ARGUMENT
    reason, told_of = details(error, pb.LargeRecordDetails)
    assert reason == "APPEND_RECORD_SIZE_EXCEEDED"
    assert (told_of.id, told_of.stream.decode()) == (large.id, names[0])
    assert (told_of.size, told_of.most) == (5 * MIB + len("tested"), 4 * MIB)


def test_a_session_beyond_the_limit_is_refused_with_its_size(client, names):
    part = [record(data=b"x" * (3 * MIB), json=False)]
    error = refused(append_session, client, *((f"{names[0]}-{n}", part) for n in range(6)))
    assert error.code() == grpc.StatusCode.ABORTED
    reason, told_of = details(error, pb.LargeCallDetails)
    assert reason == "APPEND_TRANSACTION_SIZE_EXCEEDED"
    assert told_of.most == 16 * MIB < told_of.size < 19 * MIB


def test_twenty_thousand_small_records_are_taken(client, names):
    answer = append_records(client, *(
        record(names[n % 3], at=str(n), by="somebody") for n in range(20000)))
    assert sum(each.last + 1 for each in answer.streams) == 20000


def test_rights_are_those_of_other_appends(node, client, names):
    write(node, names[0], [event()])
    set_metadata(node, names[0], {"$acl": {"$w": "$admins"}})
    call = client, (names[0], [record()]), (names[1], [record()])
    error = refused(append_session, *call)
    assert error.code() == grpc.StatusCode.PERMISSION_DENIED
    assert details(error, pb.AccessDeniedDetails)[0] == "ACCESS_DENIED"
    assert kinds(client.read(names[1])) == ["not_found"]
    signed_in = [("authorization", ADMIN["Authorization"])]
    assert len(append_session(*call, headers=signed_in).streams) == 2


@pytest.mark.parametrize("request_bytes,why", [
    (b"\x0a\x05\xff\xff\xff\xff\xff", "malformed"), (b"\x07", "malformed"),
    (b"", "no records"), (b"\x12\x00", "only checks of a stream"),
    (b"\x0a\x03\x2a\x01a", "needs a name")])
def test_a_faulty_call_is_refused_with_a_reason(client, request_bytes, why):
    call = client.channel.unary_unary(
        "/kurrentdb.protocol.v2.streams.StreamsService/AppendRecords")
    error = refused(call, request_bytes)
    assert error.code() == grpc.StatusCode.INVALID_ARGUMENT
    assert why in error.details().lower()
    reason, bad = details(error, pb.BadRequestDetails)
    assert (reason, bad.violations[0].description.decode()) == ("BAD_REQUEST", error.details())
