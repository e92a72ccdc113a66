"""Consumer groups over gRPC: the calls of KurrentDB's clients, see calls.py."""

import json
import queue

from calls import NOTHING, Client, pb, stream_name

GROUPS = ("/event_store.client.persistent_subscriptions."
          "PersistentSubscriptions/")
DEFAULTS = {"timeout_ms": 30000, "retries": 10, "stored_after_ms": 2000,
            "stored_least": 10, "stored_most": 1000, "live_buffer": 500, "batch": 20,
            "buffer": 500, "old_strategy": "BY_TURNS"}


def feed(stream):
    """As a field of most options: a stream, or all."""
    return {"all": NOTHING} if stream is None else {"stream": stream_name(stream)}


def group_options(stream, name, start="start", wanted=None, **settings):
    """Of a stream, or all, from a number or position on, or start, end."""
    place = {start: NOTHING} if isinstance(start, str) else None
    options = pb.GroupOptions(
        group=name.encode(), settings=pb.GroupSettings(**{**DEFAULTS, **settings}))
    if stream is not None:
        options.stream.CopyFrom(pb.StreamFrom(
            stream=stream_name(stream), **place or {"number": start}))
        return pb.GroupRequest(options=options)
    options.all.CopyFrom(pb.GroupAllFrom(
        **place or {"position": pb.Position(commit=start, prepare=start)},
        **{"filter": wanted} if wanted else {"no_filter": NOTHING}))
    return pb.GroupRequest(options=options)


class GroupClient(Client):
    """A client that looks after groups, and consumes."""

    def ask(self, method, request, headers=(), response=pb.Nothing):
        return self.one(GROUPS + method, request, response, headers)

    def create(self, stream, name="billing", headers=(), **more):
        return self.ask("Create", group_options(stream, name, **more), headers)

    def update(self, stream, name="billing", headers=(), **more):
        return self.ask("Update", group_options(stream, name, **more), headers)

    def remove(self, stream, name="billing", headers=()):
        return self.ask("Delete", pb.GroupDeletion(options=pb.GroupDeletionOptions(
            group=name.encode(), **feed(stream))), headers)

    def info(self, stream, name="billing", headers=()):
        return self.ask("GetInfo", pb.GroupQuery(options=pb.GroupQueryOptions(
            group=name.encode(), **feed(stream))), headers, pb.GroupsAnswer).groups[0]

    def list(self, *stream, headers=()):
        """Those of a stream, or of all."""
        extent = {"feed": pb.GroupFeed(**feed(*stream))} if stream \
            else {"everything": NOTHING}
        return list(self.ask("List", pb.GroupList(options=pb.GroupListOptions(
            **extent)), headers, pb.GroupsAnswer).groups)

    def empty_parked(self, method, stream, name="billing", stop_at=None, headers=()):
        end = {"no_end": NOTHING} if stop_at is None else {"stop_at": stop_at}
        return self.ask(method, pb.ParkedRequest(options=pb.ParkedOptions(
            group=name.encode(), **feed(stream), **end)), headers)

    def consume(self, stream, name="billing", buffer=10, headers=()):
        return Consumer(self, pb.ConsumerOptions(
            group=name.encode(), buffer=buffer, uuid_form=pb.UuidForm(text=NOTHING),
            **feed(stream)), headers)


class Consumer:
    """A call of Read: gives messages, and takes answers meanwhile."""

    def __init__(self, client, options, headers=()):
        self.said = queue.Queue()
        self.said.put(pb.ConsumerRequest(options=options))
        self.call = client.channel.stream_stream(
            GROUPS + "Read", pb.ConsumerRequest.SerializeToString,
            pb.ConsumerResponse.FromString)(
                iter(self.said.get, None), timeout=client.seconds, metadata=headers)
        self.confirmation = None

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.leave()

    def begin(self):
        """It is one from now on."""
        if self.confirmation is None:
            self.confirmation = next(self.call).confirmation.id
        return self

    def take(self, count=1):
        """So many messages."""
        self.begin()
        return [next(self.call).event for _ in range(count)]

    def ack(self, *messages):
        self.said.put(pb.ConsumerRequest(ack=pb.Answers(ids=map(id_of, messages))))

    def nack(self, action, *messages):
        self.said.put(pb.ConsumerRequest(nack=pb.Answers(
            ids=map(id_of, messages), action=action, reason=b"tried")))

    def leave(self):
        """As a client that has died, or says no more."""
        self.call.cancel()
        self.said.put(None)

    def end(self):
        """Say no more, and hear how the call ends."""
        self.said.put(None)
        return list(self.call)


def id_of(message):
    return message.link.id if message.HasField("link") else message.event.id


def numbers(messages):
    """Of events that fill() wrote."""
    return [json.loads(each.event.data)["n"] for each in messages]
