"""Steps in which something happens while a subscriber, a poll or a consumer waits.

Each change is followed by an event with a marker, and an answer is read up to that
marker or to its end, so that timing does not decide how much of it is compared.
"""

import functools
import select

import batches
import tcp
from calls import GOSSIP, STREAMS, pb, read_request
from exchanges import Grpc, Http, Tcp, framed
from group_calls import GROUPS, feed, id_of
from operations import begin_call, damage
from values import ADMIN, CLOUD_BATCH, NDJSON, SSE, new_id


class Live:
    """A stream, and an account that reads it, or an index or $all that has it."""

    def __init__(self, s, events, may_be_wide=True):
        self.s, self.events = s, events
        self.stream, self.login = f"live{s.number}-1", f"reader{s.number}"
        self.feed = s.random.choice(
            [self.stream] * 3 + [f"$ce-live{s.number}", "$all"] * may_be_wide)
        self.is_wide = self.feed != self.stream
        self.who = (self.login, "pass")
        s.add_account(self.login, "$admins" if self.is_wide else "staff")
        s.set_metadata(self.stream, {"$acl": {"$r": "staff"}} if s.chance(0.5) else {})
        if events:
            s.append(self.stream, *[{"text": "t" * s.random.choice([1, 1000])}] * events)

    def await_mark(self, text, readers=()):
        """Write the marker, and read up to it, or to a tombstone in its place."""
        self.s.append(self.stream[:-1] + "2" if self.is_wide else self.stream, {"mark": text})
        ends = [text.encode()] + [b"$streamDeleted"] * (not self.is_wide)
        for reader in readers:
            reader.until(lambda part: any(each in part for each in ends))

    def change(self, *without, **more):
        s, account = self.s, f"/users/{self.login}"
        changes = {
            "nothing": lambda: None,
            "hard delete": lambda: s.hard_delete(self.stream),
            "soft delete": lambda: s.admin("DELETE", f"/streams/{self.stream}"),
            "acl": lambda: s.set_metadata(self.stream, {"$acl": {"$r": "others"}}),
            "disable": lambda: s.admin("POST", account + "/command/disable"),
            "remove": lambda: s.admin("DELETE", account),
            "groups": lambda: s.admin("PUT", account, {"fullName": "A", "groups": []}),
            "password": lambda: s.admin("POST", account + "/command/reset-password",
                                        {"newPassword": "other"}),
            "restart": s.node.restart_worker, **more}
        name = s.random.choice([each for each in changes if each not in without])
        changes[name]()
        return name


def subscribe_by_http(live, start):
    after = {"start": "", "end": "after=end"}.get(start, f"after={start}")
    exchange = Http(live.s, "live feed", "GET", f"/streams/{live.feed}?{after}",
                    {"Accept": SSE}, who=live.who)
    if isinstance(start, int) and start >= live.events:
        exchange.until(lambda part: part == b"event: starts-over\n")
    exchange.until(lambda part: part == b"event: caught-up\n")
    return exchange


def subscribe_by_grpc(live, start, **wanted):
    call = begin_call(live.s, STREAMS + "Read", pb.ReadResponse, live.who, "subscription")
    stream = None if live.feed == "$all" else live.feed
    call.send(framed(read_request(stream, start, links=True, **wanted)), end=True)
    call.until(lambda part: call.case(part) == "caught_up")
    return call


def subscribe_by_tcp(live, _start, **wanted):
    connection = Tcp(live.s, "subscription", live.who)
    connection.ask(tcp.SUBSCRIBE_FILTERED if wanted else tcp.SUBSCRIBE, pb.TcpSubscribe(
        stream=b"" if live.feed == "$all" else live.feed.encode(), resolve_links=True, **wanted))
    return connection


def subscriptions(s):
    """One subscriber by each protocol."""
    live = Live(s, s.random.choice([0, 3, 3, 300]))
    start = s.random.choice(["start", "end", live.events // 2, live.events])
    start = "end" if live.feed == "$all" else start
    subscribers = [subscribe(live, start)
                   for subscribe in (subscribe_by_http, subscribe_by_grpc, subscribe_by_tcp)]
    s.append(live.stream, {})
    live.await_mark("first mark", subscribers)
    change = live.change(settings=lambda: s.append("$settings", {"$userStreamAcl": {"$r": "x"}}))
    live.await_mark("second mark", subscribers)
    if change == "settings":
        s.append("$settings", {})


def filtered_subscriptions(s):
    """Checkpoints depend on how many events come at once, so each write is awaited."""
    live = Live(s, 3)
    live.feed, live.who, window = "$all", ADMIN, s.random.choice([1, 2, 50])
    subscribers = [
        subscribe_by_grpc(live, "end", prefix=[f"live{s.number}-"], window=window),
        subscribe_by_tcp(live, "end", filter=tcp.prefixes(f"live{s.number}-"),
                         checkpoint_interval=window)]
    for n in range(4):
        live.await_mark(f"mark {n}", subscribers)


def long_poll(s):
    live = Live(s, 3, may_be_wide=False)
    group = f"/subscriptions/{live.stream}/billing"
    target, accept = s.random.choice([
        (f"/streams/{live.stream}/3/forward/5", NDJSON),
        (f"/streams/{live.stream}?after=2&timeout=60000", CLOUD_BATCH), (group + "/5", NDJSON)])
    s.admin("PUT", group, {"startFrom": 3})
    poll = Http(s, "long poll", "GET", target, {"Accept": accept, "ES-LongPoll": 60}, who=live.who)
    select.select([poll.socket], [], [], 0.03)  # it is answered alike if it has yet to wait
    live.change("restart", "soft delete", *["hard delete"] * target.startswith(group))
    live.await_mark("mark")
    poll.until()
    s.admin("DELETE", group)


class GrpcConsumer:
    def __init__(self, s, stream, group, buffer, who):
        self.s = s
        self.call = begin_call(s, GROUPS + "Read", pb.ConsumerResponse, who, "consumer")
        self.send(options=pb.ConsumerOptions(
            group=s.encode(group), buffer=buffer, uuid_form=s.message(pb.UuidForm),
            **{"all": pb.Nothing()} if stream == "$all" else feed(s.encode(stream))))
        self.call.until(self.call.decode)

    def send(self, **content):
        self.call.send(framed(pb.ConsumerRequest(**content)))

    def take(self):
        part = self.call.until(self.call.decode)
        return part and id_of(self.call.decode(part).event)

    def answer(self, message, action):
        self.send(**{"nack" if action else "ack": pb.Answers(ids=[message], action=action)})

    def misbehave(self):
        self.call.send(damage(self.s, framed(self.s.random.choice([
            b"\xff", pb.ConsumerRequest(ack=pb.Answers(ids=[pb.Uuid(text=b"x")])),
            pb.ConsumerRequest(options=self.s.message(pb.ConsumerOptions)), bytes(300_000)]))),
            end=True)


class TcpConsumer:
    def __init__(self, s, stream, group, buffer, who):
        self.s, self.call = s, Tcp(s, "consumer", who)
        self.call.ask(tcp.CONSUME, pb.TcpConsume(
            group=s.encode(group), stream=s.encode(stream), buffer=buffer))

    def take(self):
        part = self.call.until(bool)
        if not part or part[0] != tcp.MESSAGE:
            return None
        event = self.call.decode(part).event
        return (event.link if event.HasField("link") else event.event).id

    def answer(self, message, action):
        self.call.send(tcp.NAK if action else tcp.ACK, pb.TcpAnswers(ids=[message], action=action))

    def misbehave(self):
        self.call.send(tcp.ACK, self.s.random.choice([b"\xff", pb.TcpAnswers(ids=[b"x"])]))


def consumer(s):
    """It has room for one message, so each answer brings exactly one more."""
    live = Live(s, 8, may_be_wide=False)
    group = f"/subscriptions/{live.stream}/billing"
    s.admin("PUT", group, {"maxSubscriberCount": 1})
    first, second = (s.random.choice([GrpcConsumer, TcpConsumer]) for _ in range(2))
    if is_deleted := s.chance(0.1):
        s.hard_delete(live.stream)
    client = first(s, live.stream, "billing", 1, live.who)
    message = not is_deleted and client.take()
    if message:
        second(s, live.stream, "billing", 1, live.who)  # one too many
    for turn in range(4):
        if message and turn == 3:
            live.change("hard delete", *["restart"] * (first is TcpConsumer),
                        misbehave=client.misbehave,
                        update=lambda: s.admin("POST", group, {"maxRetryCount": 5}),
                        drop=lambda: s.admin("DELETE", group))
            live.await_mark("mark")
        if message:
            client.answer(message, s.random.randrange(4) if turn < 3 else 0)
            message = client.take()
    s.admin("DELETE", group)
    client.call.until()


def refused_consumer(kind, s):
    """Of a group that nobody makes."""
    kind(s, s.draw("stream"), s.random.choice(["other", "other", ""]), s.draw("buffer"),
         s.draw("who")).call.until()


def restart_during_batch(s):
    call = begin_call(s, STREAMS + "BatchAppend", pb.BatchResponse, s.draw("who"), "restart")
    call.send(framed(batches.part(f"live{s.number}", append_id=new_id(s))))
    call.until(call.decode)
    s.node.restart_worker()
    call.until()


def too_many_logins(s):
    """Only the first attempt that is throttled is kept; all come from one address."""
    by_http = s.chance(0.5)
    for attempt in range(12):
        s.exchanges.clear()
        who = (f"typist{s.number}", f"wrong {attempt}")
        if by_http:
            exchange = Http(s, "throttled login", "GET", "/ping", {}, who=who)
        else:
            exchange = Grpc(s, GOSSIP, {}, who, operation="throttled login")
            exchange.send(framed(b""), end=True)
        exchange.until()
        exchange.close()
        if b"Too many" in b"".join(exchange.answer):
            return


LIVE = [(0.2, "live", restart_during_batch), (0.3, "live", too_many_logins),
        (3, "live", subscriptions), (0.5, "live", filtered_subscriptions), (1.5, "live", long_poll),
        (4, "live", consumer), (1.5, "two-way", functools.partial(refused_consumer, GrpcConsumer)),
        (1, "live", functools.partial(refused_consumer, TcpConsumer))]  # it waits for a master
