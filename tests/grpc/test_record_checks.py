"""The consistency checks of AppendRecords, and what a client learns when they fail."""

import grpc
import pytest

from calls import Client, events_of, pb
from events import new_name
from record_calls import (ANY, DELETED, EXISTS, NONE, TOMBSTONED, append_records,
                          append_session, details, record, status_of)


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


def client_called(node, user_agent):
    """One that says what it is, and takes large trailers."""
    made = Client(f"{node.host}:{node.port}")
    made.channel.close()
    made.channel = grpc.insecure_channel(f"{node.host}:{node.port}", [
        ("grpc.primary_user_agent", user_agent), ("grpc.max_metadata_size", 1 << 16)])
    return made


def stream_in(client, state):
    """A new stream: missing, with events 0 and 1, or deleted after those."""
    stream = new_name()
    if state != NONE:
        append_records(client, record(stream), record(stream))
    if state in (DELETED, TOMBSTONED):
        client.delete(stream, method="Delete" if state == DELETED else "Tombstone")
    return stream


def refused(call, *arguments, **more):
    with pytest.raises(grpc.RpcError) as caught:
        call(*arguments, **more)
    return caught.value


def violations(client, *records, checks=()):
    """The index, stream, expected and actual state of each; none if the append succeeds."""
    try:
        append_records(client, *records, checks=checks)
        return []
    except grpc.RpcError as error:
        assert error.code() == grpc.StatusCode.FAILED_PRECONDITION
        return [(each.check, each.stream.stream.decode(), each.stream.expected, each.stream.actual)
                for each in details(error, pb.ViolationDetails)[1].violations]


# For each state of a stream, the expectations that hold.
HOLDING = {NONE: {ANY, NONE}, 1: {ANY, EXISTS, 1}, DELETED: {ANY, NONE, DELETED, 1},
           TOMBSTONED: {ANY, NONE, TOMBSTONED}}


@pytest.mark.parametrize("is_written", [False, True])
@pytest.mark.parametrize("state", HOLDING)
def test_each_expectation_meets_each_state(client, state, is_written):
    for expected in (ANY, NONE, EXISTS, DELETED, TOMBSTONED, 0, 1, 7):
        stream = stream_in(client, state)
        holds = expected in HOLDING[state] and not (is_written and state == TOMBSTONED)
        found = violations(client, record(stream if is_written else new_name()),
                           checks=[(stream, expected)])
        assert found == ([] if holds else [(0, stream, expected, state)])


def test_a_check_leaves_a_deleted_stream_deleted(client):
    stream = stream_in(client, DELETED)
    for _ in range(2):
        assert not violations(client, record(new_name()), checks=[(stream, DELETED)])


def test_a_repeat_succeeds_though_its_stream_is_no_longer_deleted(client):
    stream = stream_in(client, DELETED)
    call = {"checks": [(stream, DELETED)]}
    once = record(stream, b"1")
    assert append_records(client, once, **call) == append_records(client, once, **call)
    assert events_of(client.read(stream)) == [b"1"]


def test_violations_follow_the_checks_and_then_the_unchecked_streams(client):
    first, second, fine = (new_name() for _ in range(3))
    ended = stream_in(client, TOMBSTONED)
    assert violations(client, record(new_name()), record(ended), record(second),
                      checks=[(first, 5), (fine, NONE), (second, 6)]) == [
                          (0, first, 5, NONE), (2, second, 6, NONE), (4, ended, ANY, TOMBSTONED)]


def test_records_that_are_written_in_part_are_a_violation(client):
    one, other = new_name(), new_name()
    known = record(one)
    append_records(client, known)
    assert violations(client, known, record(other)) == [(0, one, ANY, 0)]


def test_sixty_violations_are_all_listed(client, name):
    checks = [(f"{name}-{n}", EXISTS) for n in range(60)]
    assert [each[:2] for each in violations(client, record(name), checks=checks)] == [
        (n, stream) for n, (stream, _) in enumerate(checks)]


@pytest.mark.parametrize("prefix", ["seat", "\xfc" * 480])
def test_violations_that_would_exceed_the_trailers_are_counted(client, name, prefix):
    error = refused(append_records, client, record(name),
                    checks=[(f"{prefix}-{n}", EXISTS) for n in range(1000)])
    listed = len(details(error, pb.ViolationDetails)[1].violations)
    assert f"1000 checks failed. Only the first {listed} " in error.details()
    assert sum(len(value) * 4 // 3 for _, value in error.trailing_metadata()) < 8000


def test_a_client_that_takes_larger_trailers_gets_more_violations(node, name):
    with client_called(node, "grpc-dotnet/2.71.0") as client:
        checks = [(f"{name}-{n}", EXISTS) for n in range(150)]
        assert len(violations(client, record(name), checks=checks)) == 150


@pytest.mark.parametrize("state", [DELETED, TOMBSTONED])
def test_the_java_client_is_sent_no_state_that_it_cannot_parse(node, name, state):
    with client_called(node, "grpc-java-netty/1.71.0") as client:
        stream = stream_in(client, state)
        assert violations(client, record(name), checks=[(stream, EXISTS)]) == [
            (0, stream, EXISTS, NONE)]


@pytest.mark.parametrize("state", [DELETED, TOMBSTONED])
def test_a_session_calls_either_deletion_a_tombstone(client, state):
    stream = stream_in(client, state)
    reason, facts = details(
        refused(append_session, client, (stream, [record()], EXISTS)), pb.StreamDetails)
    assert (reason, facts.stream.decode()) == ("STREAM_TOMBSTONED", stream)


def test_a_session_cannot_expect_a_deletion(client, name):
    error = refused(append_session, client, (name, [record()], DELETED))
    assert details(error, pb.BadRequestDetails)[0] == "BAD_REQUEST"


def test_an_empty_session_has_a_reason_of_its_own(client):
    error = refused(append_session, client)
    info, = status_of(error).details
    assert error.code() == grpc.StatusCode.FAILED_PRECONDITION
    assert pb.ErrorInfo.FromString(info.value).reason == "APPEND_SESSION_NO_REQUESTS"
