"""AppendRecords and AppendSession: appends to several streams in one call."""

import uuid

from calls import pb, trailers

SERVICE = "/kurrentdb.protocol.v2.streams.StreamsService/"
ANY, NONE, EXISTS, DELETED, TOMBSTONED = -2, -1, -4, -5, -6

# The type of each reason's details, by which clients choose their exception.
TYPES = {
    "BAD_REQUEST": "google.rpc.BadRequest", "SERVER_NOT_READY": "google.rpc.RetryInfo",
    "ACCESS_DENIED": "kurrent.rpc.AccessDeniedErrorDetails",
    "NOT_LEADER_NODE": "kurrent.rpc.NotLeaderNodeErrorDetails",
    **{reason: "kurrentdb.protocol.v2.streams.errors."
               f"{reason.title().replace('_', '')}ErrorDetails" for reason in (
        "STREAM_TOMBSTONED", "STREAM_REVISION_CONFLICT", "APPEND_CONSISTENCY_VIOLATION",
        "STREAM_ALREADY_IN_APPEND_SESSION", "APPEND_RECORD_SIZE_EXCEEDED",
        "APPEND_TRANSACTION_SIZE_EXCEEDED")}}


def value(said):
    """As a message has what JSON says."""
    if isinstance(said, dict):
        members = pb.ValueObject(members=properties(said))
        return pb.Value(object=members.SerializeToString())
    if isinstance(said, list):
        values = pb.ValueList(values=[value(each).SerializeToString() for each in said])
        return pb.Value(list=values.SerializeToString())
    kind = {bool: "truth", str: "text", type(None): "null"}.get(type(said), "number")
    return pb.Value(**{kind: said.encode() if kind == "text" else said or 0})


def properties(said):
    return [pb.Property(name=name.encode(), value=value(each).SerializeToString())
            for name, each in said.items()]


def record(stream="", data=b"{}", json=True, record_id=None, **said):
    """One with properties."""
    return pb.Record(
        id=str(record_id or uuid.uuid4()).encode(), stream=stream.encode(), data=data,
        schema=pb.RecordSchema(format=1 if json else 4, type=b"tested"),
        properties=properties(said))


def append_records(client, *records, checks=(), headers=()):
    """Checks are pairs of a stream and what is expected of it."""
    return client.one(SERVICE + "AppendRecords", pb.RecordsRequest(
        records=[each.SerializeToString() for each in records],
        checks=[pb.RecordsCheck(stream=pb.StreamCheck(
            stream=stream.encode(), expected=expected)).SerializeToString()
                for stream, expected in checks]), pb.RecordsResponse, headers)


def append_session(client, *parts, headers=()):
    """Parts are a stream, its records, and perhaps what is expected of it."""
    call = client.channel.stream_unary(
        SERVICE + "AppendSession", pb.SessionRequest.SerializeToString,
        pb.RecordsResponse.FromString)
    return call(iter([pb.SessionRequest(
        stream=stream.encode(), records=[each.SerializeToString() for each in records],
        **({"expected": expected[0]} if expected else {}))
                      for stream, records, *expected in parts]),
                timeout=client.seconds, metadata=headers)


def told(answer):
    """The last number of each stream that was written to."""
    return [(each.stream.decode(), each.last) for each in answer.streams]


def status_of(error):
    """The status in its trailers, which must agree with the error."""
    status = pb.ErrorStatus.FromString(trailers(error)["grpc-status-details-bin"])
    assert (status.code, status.message.decode()) == (error.code().value[0], error.details())
    return status


def details(error, kind):
    """Why a call was refused, by the name for programs, and a message of this kind."""
    reason, more = status_of(error).details
    info = pb.ErrorInfo.FromString(reason.value)
    assert more.type_url == "type.googleapis.com/" + TYPES[info.reason]
    return info.reason, kind.FromString(more.value)
