"""A client of BatchAppend: one call, appends and their answers as they come."""

import queue
import uuid

import grpc

from calls import STREAMS, expected, pb, stream_name

DETAILS = "type.googleapis.com/event_store.client."
EMPTY = "type.googleapis.com/google.protobuf.Empty"


def part(stream, *events, version="any", append_id=None, is_last=True, **more):
    """A message; without a stream it goes on with an append that has begun."""
    request = pb.BatchRequest(
        correlation=pb.Uuid(text=str(append_id or uuid.uuid4()).encode()),
        events=events, is_last=is_last)
    if stream is not None:
        request.options.CopyFrom(pb.WriteOptions(
            stream=stream_name(stream), **expected(version), **more))
    return request


class Batch:
    """A call that goes on until it is closed."""

    def __init__(self, client, headers=(), compression=None):
        self.sent = queue.SimpleQueue()
        call = client.channel.stream_stream(
            STREAMS + "BatchAppend", pb.BatchRequest.SerializeToString,
            pb.BatchResponse.FromString)
        self.call = call(iter(self.sent.get, None), timeout=client.seconds,
                         metadata=headers, compression=compression)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.sent.put(None)
        self.call.cancel()

    def send(self, request):
        self.sent.put(request)
        return request.correlation

    def answer(self):
        return next(self.call)

    def append(self, stream, *events, **more):
        """Append, and wait for its answer."""
        self.send(part(stream, *events, **more))
        return self.answer()

    def end(self):
        """Say that nothing more comes; returns the answers that still do."""
        self.sent.put(None)
        return list(self.call)

    def refusal(self):
        """How the call ends that does not end well."""
        try:
            list(self.call)
        except grpc.RpcError as error:
            return error
        raise AssertionError("the call has ended well")


def error_of(answer):
    """The name of what an append was refused for."""
    assert answer.WhichOneof("result") == "error", answer
    if answer.error.details.type_url == EMPTY:
        return answer.error.message
    assert answer.error.details.type_url.startswith(DETAILS)
    return answer.error.details.type_url[len(DETAILS):]
