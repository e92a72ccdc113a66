"""A gRPC client: makes the calls of KurrentDB's clients, with messages of protocol/."""

import os
import subprocess
import types
import uuid

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

from node import SOURCE

STREAMS = "/event_store.client.streams.Streams/"
FEATURES = ("/event_store.client.server_features.ServerFeatures/"
            "GetSupportedMethods")
GOSSIP = "/event_store.client.gossip.Gossip/Read"
SCHEMAS = sorted(f"protocol/{file.name}"
                 for file in (SOURCE / "protocol").glob("*.proto"))


def load_messages():
    """The classes of all messages, by their names."""
    done = subprocess.run(
        [os.environ.get("RILL_PROTOC_C", "protoc-c"), f"--proto_path={SOURCE}",
         "--descriptor_set_out=/dev/stdout", "--include_imports", *SCHEMAS],
        stdout=subprocess.PIPE, check=True)
    files = descriptor_pb2.FileDescriptorSet.FromString(done.stdout)
    pool = descriptor_pool.DescriptorPool()
    for file in files.file:
        pool.Add(file)
    factory = message_factory.MessageFactory(pool)
    return types.SimpleNamespace(**{
        kind.name: factory.GetPrototype(
            pool.FindMessageTypeByName(f"pb.{kind.name}"))
        for file in files.file for kind in file.message_type})


pb = load_messages()
NOTHING = pb.Nothing()


def stream_name(name):
    return pb.StreamName(name=name if isinstance(name, bytes) else name.encode())


def expected(version):
    """As a field of WriteOptions: a number, or any, no_stream, exists."""
    return {version: NOTHING} if isinstance(version, str) else {"number": version}


def event(data=b"{}", kind="tested", metadata=b"", json=True, event_id=None):
    return pb.ProposedEvent(
        id=pb.Uuid(text=str(event_id or uuid.uuid4()).encode()), data=data,
        metadata=metadata, system_metadata=[
            pb.Pair(key=b"type", value=kind.encode()),
            pb.Pair(key=b"content-type", value=b"application/json" if json
                    else b"application/octet-stream")])


def read_request(stream=None, start="start", back=False, links=False, count=None,
                 prefix=None, regex=None, of_type=False, window=None):
    """Of a stream, or all; without a count it subscribes."""
    options = pb.ReadOptions(
        is_back=back, resolve_links=links, uuid_form=pb.UuidForm(text=NOTHING),
        control=pb.ControlOption(compatibility=1))
    place = {start: NOTHING} if isinstance(start, str) else None
    if stream is None:
        options.all.CopyFrom(pb.AllFrom(**place or {
            "position": pb.Position(commit=start, prepare=start)}))
    else:
        options.stream.CopyFrom(pb.StreamFrom(
            stream=stream_name(stream), **place or {"number": start}))
    if count is None:
        options.subscription.SetInParent()
    else:
        options.count = count
    if prefix is not None or regex is not None:
        wanted = pb.Expression(regex=(regex or "").encode(), prefixes=[
            each.encode() for each in prefix or []])
        options.filter.CopyFrom(pb.FilterOptions(
            **{"type" if of_type else "stream": wanted}, checkpoint_windows=1,
            **{"max": window} if window else {"usual": NOTHING}))
    else:
        options.no_filter.SetInParent()
    return pb.ReadRequest(options=options)


class Client:
    """One connection; each call has headers of its own, pairs of texts.

    With a certificate's text it is over TLS, and the server has that one.  Official
    clients send a PING after ping_ms of silence, and so does this if told."""

    def __init__(self, address, seconds=30, certificate=None, ping_ms=None, user_agent=None):
        options = [("grpc.http2.bdp_probe", 0),  # it receives no megabytes ahead
                   ("grpc.max_receive_message_length", -1),
                   ("grpc.max_send_message_length", -1),
                   ("grpc.use_local_subchannel_pool", 1)]
        if user_agent:
            options.append(("grpc.primary_user_agent", user_agent))
        if ping_ms:
            options += [("grpc.keepalive_time_ms", ping_ms),
                        ("grpc.http2.max_pings_without_data", 0)]
        self.channel = grpc.insecure_channel(address, options) \
            if certificate is None else grpc.secure_channel(
                address, grpc.ssl_channel_credentials(certificate), options)
        self.seconds = seconds

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.channel.close()

    def one(self, path, request, response, headers=()):
        call = self.channel.unary_unary(
            path, type(request).SerializeToString, response.FromString)
        return call(request, timeout=self.seconds, metadata=headers)

    def features(self):
        return self.one(FEATURES, NOTHING, pb.SupportedMethods)

    def gossip(self):
        return self.one(GOSSIP, NOTHING, pb.ClusterInfo)

    def append(self, stream, *events, version="any", headers=()):
        """What comes of it; the events are those of event()."""
        call = self.channel.stream_unary(
            STREAMS + "Append", pb.AppendRequest.SerializeToString,
            pb.AppendResponse.FromString)
        return call(iter(
            [self.write_options(stream, version)] +
            [pb.AppendRequest(event=each) for each in events]),
                    timeout=self.seconds, metadata=headers)

    @staticmethod
    def write_options(stream, version="any"):
        """With which an append begins."""
        return pb.AppendRequest(options=pb.WriteOptions(
            stream=stream_name(stream), **expected(version)))

    def delete(self, stream, version="any", method="Delete", headers=()):
        options = pb.WriteOptions(stream=stream_name(stream), **expected(version))
        return self.one(STREAMS + method, pb.DeleteRequest(options=options),
                        pb.DeleteResponse, headers)

    def call_read(self, request, headers=()):
        """The call, which gives messages one after the other."""
        call = self.channel.unary_stream(
            STREAMS + "Read", pb.ReadRequest.SerializeToString,
            pb.ReadResponse.FromString)
        return call(request, timeout=self.seconds, metadata=headers)

    def read(self, stream=None, count=2**64 - 1, headers=(), **more):
        """All messages of a read."""
        return list(self.call_read(
            read_request(stream, count=count, **more), headers))


def kinds(messages):
    """What each message is."""
    return [each.WhichOneof("content") for each in messages]


def events_of(messages):
    """The data of the events among them."""
    return [each.event.event.data for each in messages
            if each.WhichOneof("content") == "event"]


def trailers(error):
    """What an error says beside its status."""
    return dict(error.trailing_metadata())
