"""A gRPC proxy that makes a Rill answer as Event Store 24.10 does, where the two differ.

It imitates this:

- Only KurrentDB's calls exist, and events have none of Rill's flags.
- Positions are offsets.  One that is no record's own, or that a rollback took, is an InvalidPosition.
- A BatchAppend that is half-closed loses the answers that are outstanding.
- With `timeout_every`, some appends time out.  Every other one of those is written all the same.
- Delete replaces the stream's metadata, and so drops its ACL.
- A null in a known field voids metadata and $settings, and $categoryAcl has no effect.
- Accounts have `hash` and `salt`, which a sign-in never replaces.  Without them nobody signs in.
  A change that was appended waits for its notification.
- $persistentSubscriptionConfig lists the groups, with their starts and filters.
- OldServer.scavenge() leaves the last event of each stream in $all, and all links.
- An index can have a link twice: see OldServer.repeat_link().
- With `disguise.has_links_in_all`, an unfiltered read of $all has the links of $ce- streams.

Calls that would do harm there, in a way that is not imitated, are listed in `violations`.
It serves no HTTP, and the streams of projections are Rill's.
"""

import base64
import collections
import concurrent.futures
import heapq
import itertools
import json
import queue
import threading
import time
from collections.abc import Iterator

import grpc

from batches import DETAILS
from calls import FEATURES, GOSSIP, STREAMS, Client, event, pb
from events import GONE
from group_calls import GROUPS
from kurrentdb_disguise import END, REPEATED, Disguise, InvalidPosition, Positions, old_hash, parse
from user_calls import SERVICE as USERS

VERSION = "24.10.14"
METHODS = {
    "gossip.Gossip": "Read", "monitoring.Monitoring": "Stats",
    "server_features.ServerFeatures": "GetSupportedMethods",
    "streams.Streams": "Read Append BatchAppend Delete Tombstone",
    "persistent_subscriptions.PersistentSubscriptions":
        "Create Update Delete Read GetInfo List ReplayParked RestartSubsystem",
    "users.Users": "Create Update Delete Disable Enable Details ChangePassword ResetPassword",
    "projections.Projections":
        "Create Update Delete Statistics Disable Enable Reset State Result RestartSubsystem",
    "operations.Operations": "StartScavenge StopScavenge Shutdown MergeIndexes ResignNode "
                             "SetNodePriority RestartPersistentSubscriptions"}
PATHS = {f"/event_store.client.{service}/{method}"
         for service, methods in METHODS.items() for method in methods.split()}
AS_SERVER = [("es-trustedauth", "admin; $admins")]
RILLS_OWN = (b"$case-sensitive", b"$erasures")
NOTIFICATIONS = b"$users-password-notifications"
GROUP_LIST = "$persistentSubscriptionConfig"
Code = grpc.StatusCode


class Refusal(Exception):
    """With a status and a sentence."""


def is_hidden(stream: bytes) -> bool:
    return stream.endswith(REPEATED) or stream.removeprefix(b"$$").startswith(RILLS_OWN)


def describe_group(options) -> dict:
    is_on_all = options.HasField("all")
    feed = options.all if is_on_all else options.stream
    start = -1 if feed.HasField("end") else feed.position.commit if is_on_all else feed.number
    entry = {"stream": "$all" if is_on_all else feed.stream.name.decode(), "group": options.group.decode(),
             "startPosition": f"C:{start}/P:{start}" if is_on_all else str(start)}
    if subject := options.all.filter.WhichOneof("subject"):
        wanted = getattr(feed.filter, subject)
        entry["filter"] = {"context": {"stream": "streamid", "type": "eventtype"}[subject],
                           "type": "regex" if wanted.regex else "prefix",
                           "data": (wanted.regex or b",".join(wanted.prefixes)).decode()}
    return entry


class Call:
    """A client's call, and the way on to the Rill."""

    def __init__(self, channel: grpc.Channel, path: str, requests: Iterator[bytes], context, headers: list):
        self.channel, self.path, self.context, self.headers = channel, path, context, headers
        self.requests = requests

    def first(self, kind):
        return kind.FromString(next(self.requests))

    def relay(self, request, kind=None) -> Iterator:
        """Send a message, or an iterator of them; either may be bytes."""
        method = self.channel.stream_stream if isinstance(request, Iterator) else self.channel.unary_stream
        answers = method(self.path, lambda m: m if isinstance(m, bytes) else m.SerializeToString(),
                         kind and kind.FromString)(request, metadata=self.headers)
        if self.path.endswith("/Read"):  # whatever writes goes on without its client
            self.context.add_callback(answers.cancel)
        return answers


class Proxy(grpc.GenericRpcHandler):
    """The Rill at `behind` must trust ES-TrustedAuth, since passwords are checked here."""

    def __init__(self, port: int, behind: str) -> None:
        self.port, self.behind = port, behind
        self.disguise = Disguise()
        self.positions = self.disguise.positions
        self.violations: list[str] = []
        self.calls = collections.Counter()  # by "Streams/Read" and the like
        self.closed_batches = 0  # BatchAppend calls whose clients have sent all
        self.delay = 0.0  # seconds before each call, and each append of a batch
        self.timeout_every = 0
        self.is_flowing = threading.Event()  # while it is clear, no call or append begins
        self.is_flowing.set()
        self.appends = itertools.count(1)
        self.first_events: set[tuple[bytes, bytes]] = set()  # of appends that expected no stream
        self.listing = threading.Lock()
        self.accounts: dict[str, dict] = {}  # of those who have signed in
        self.links: dict[bytes, dict] = {}  # by index and the event's position, as the Rill has them
        self.spared: dict[int, bytes] = {}  # ReadResponses from before scavenges, by rising positions
        self.last_events: dict[bytes, int] = {}  # the position of each stream's, at the last scavenge
        self.server = self.rill = None
        self.handlers = {
            FEATURES: self.features, GOSSIP: self.gossip, STREAMS + "Read": self.read,
            STREAMS + "Append": self.append, STREAMS + "BatchAppend": self.batch_append,
            STREAMS + "Delete": self.delete, STREAMS + "Tombstone": self.delete,
            GROUPS + "Create": self.put_group, GROUPS + "Update": self.put_group,
            GROUPS + "GetInfo": self.describe_groups, GROUPS + "List": self.describe_groups,
            GROUPS + "Delete": self.delete_group, GROUPS + "Read": self.consume,
            **{path: self.change_account for path in PATHS if path.startswith(USERS) and "Details" not in path}}

    def start(self) -> None:
        self.accounts.clear()
        self.rill = Client(self.behind)
        self.server = grpc.server(concurrent.futures.ThreadPoolExecutor(256), [self],
                                  options=[("grpc.max_receive_message_length", -1)])
        self.server.add_insecure_port(f"127.0.0.1:{self.port}")
        self.server.start()

    def stop(self) -> None:
        if self.server is not None:
            self.is_flowing.set()
            self.server.stop(None).wait()
            self.rill.channel.close()
            self.server = None

    def roll_back(self, end: int) -> None:
        """The Rill has lost what came after this position."""
        self.positions.rollbacks.append(end)
        self.links, self.spared, self.last_events = {}, {}, {}

    def service(self, details) -> grpc.RpcMethodHandler | None:
        path = details.method
        self.calls[path.rpartition(".")[2]] += 1
        if path not in PATHS:
            return None
        return grpc.stream_stream_rpc_method_handler(
            lambda requests, context: self.serve(path, requests, context),
            response_serializer=lambda m: m if isinstance(m, bytes) else m.SerializeToString())

    def serve(self, path: str, requests: Iterator[bytes], context) -> Iterator:
        try:
            self.linger()
            call = Call(self.rill.channel, path, requests, context, self.sign_in(context))
            yield from self.handlers[path](call) if path in self.handlers else call.relay(next(requests))
        except Refusal as refusal:
            context.abort(*refusal.args)
        except InvalidPosition:
            context.abort(Code.UNKNOWN, "Unexpected ReadAllResult: InvalidPosition")
        except grpc.RpcError as error:
            if isinstance(error, grpc.Call):  # else the client has gone
                context.set_trailing_metadata(error.trailing_metadata() or ())
                context.abort(error.code(), error.details() or "")

    def linger(self) -> None:
        self.is_flowing.wait()
        time.sleep(self.delay)

    def newest(self, stream: str | None):
        """Its last record, as the Rill has it; or None."""
        try:
            found = self.rill.read(stream, count=1, start="end", back=True, headers=AS_SERVER)
        except grpc.RpcError as error:
            if error.code() != Code.FAILED_PRECONDITION:
                raise
            return None
        return next((each.event.event for each in found if each.HasField("event")), None)

    # Accounts

    def sign_in(self, context) -> list:
        """The headers by which the Rill knows the caller."""
        given = dict(context.invocation_metadata()).get("authorization")
        if given is None:
            return []
        login, _, password = base64.b64decode(given.split()[-1]).decode().partition(":")
        account = self.accounts.get(login) or self.read_account(login)
        if account.get("disabled") or "salt" not in account or \
                account.get("hash") != old_hash(password.encode(), base64.b64decode(account["salt"])):
            raise Refusal(Code.UNAUTHENTICATED, "Bad gRPC response. HTTP status code: 401")
        self.accounts[login] = account
        return [("es-trustedauth", f"{login};{','.join(account.get('groups') or ())}")]

    def read_account(self, login: str) -> dict:
        if (record := self.newest("$user-" + login)) is None:
            return {}
        self.disguise.show_record(record)
        return parse(record.data)

    def change_account(self, call: Call) -> list:
        is_own = call.path.endswith("ChangePassword")
        request = call.first(pb.PasswordRequest if is_own else pb.AccountRequest)
        self.disguise.passwords.add(request.options.wanted if is_own else request.options.password)
        answers = list(call.relay(request))
        self.accounts.pop(request.options.login.decode(), None)
        return answers

    # What the server is

    def features(self, call: Call) -> Iterator:
        paths = {path.lower() for path in PATHS}
        for answer in call.relay(next(call.requests), pb.SupportedMethods):
            yield pb.SupportedMethods(server_version=VERSION, methods=[
                each for each in answer.methods if f"/{each.service}/{each.method}" in paths])

    def gossip(self, call: Call) -> Iterator:
        for answer in call.relay(next(call.requests), pb.ClusterInfo):
            answer.members[0].address.port = self.port
            yield answer

    # Reading

    def take_position(self, position, passes_link: bool = True) -> None:
        """A link's becomes that of its event, or the next."""
        is_of_link = self.disguise.has_links_in_all and self.positions.is_of_link(position.commit)
        own = self.positions.take(position.commit - is_of_link * Positions.LINK_BYTES)
        if position.prepare != position.commit or 0 < own < END and own > self.newest(None).commit:
            raise InvalidPosition(position.commit)
        position.commit = position.prepare = own + (is_of_link and passes_link)

    def find_link(self, record):
        """What $by_category has written for it, or None."""
        category, dash, _ = record.stream.name.removeprefix(b"$$").partition(b"-")
        if not dash or category.startswith(b"$"):
            return None
        known = self.links.setdefault(index := b"$ce-" + category, {})
        last = next(reversed(known.copy().values()), None) if record.commit not in known else record
        if last is None or last.commit < record.commit:
            found = self.rill.read(index, start=last.number if last else 0, headers=AS_SERVER)
            known.update({each.event.event.commit: each.event.event for each in found if each.HasField("event")})
        if record.commit not in known:
            return None
        link = pb.RecordedEvent()
        link.CopyFrom(known[record.commit])
        if record.stream.name.endswith(REPEATED):
            record = pb.RecordedEvent.FromString(record.data)
            link.data = b"%d@%s" % (record.number, record.stream.name)
        cause = self.positions.show(record.commit)
        link.metadata = json.dumps({**parse(link.metadata), "$c": cause, "$p": cause}).encode()
        return link

    def show_log(self, entry, has_event: bool, has_links: bool) -> list:
        """The records that an entry of the Rill's $all stands for."""
        own = entry.link if entry.HasField("link") else entry.event
        link = self.find_link(own) if has_links else None
        entries = [entry] * (has_event and not is_hidden(own.stream.name)) + [pb.ReadEvent(event=link)] * bool(link)
        for each in entries:
            self.disguise.show(each)
        if link:
            entries[-1].position = entries[-1].event.commit
        return entries

    def spare_records(self) -> None:
        """Before a scavenge of the Rill, which removes more than KurrentDB's does."""
        spared, last = dict(self.spared), {}
        for answer in self.rill.read(headers=AS_SERVER):
            if answer.HasField("event") and not (record := answer.event.event).stream.name.startswith(b"$"):
                self.find_link(record)
                spared[record.commit], last[record.stream.name] = answer.SerializeToString(), record.commit
        self.spared, self.last_events = dict(sorted(spared.items())), {**self.last_events, **last}

    def add_spared(self, answers: Iterator, order: int) -> Iterator:
        """Of an event that is gone, and is not its stream's last, only the link is left."""
        spared = map(pb.ReadResponse.FromString, [*self.spared.values()][::order])
        merged = heapq.merge(((each, False) for each in answers), ((each, True) for each in spared),
                             key=lambda pair: order * pair[0].event.position)
        for position, same in itertools.groupby(merged, lambda pair: pair[0].event.position):
            answer, is_gone = next(same)
            yield answer, not is_gone or self.last_events[answer.event.event.stream.name] == position

    def read(self, call: Call) -> Iterator:
        request = call.first(pb.ReadRequest)
        request.options.with_flags = False
        for answer in (self.read_all if request.options.HasField("all") else self.read_stream)(call, request):
            kind = answer.WhichOneof("content")
            if kind in ("checkpoint", "last_position"):
                self.positions.show_pair(getattr(answer, kind))
            elif kind == "caught_up":
                answer.caught_up.Clear()
            yield answer

    def read_stream(self, call: Call, request) -> Iterator:
        is_resolving = request.options.resolve_links
        request.options.resolve_links |= request.options.stream.stream.name.startswith(b"$ce-")
        for answer in call.relay(request, pb.ReadResponse):
            if answer.HasField("event"):
                self.disguise.show(entry := answer.event)
                if entry.HasField("link") and not is_resolving:
                    entry.event.CopyFrom(entry.link)
                    entry.ClearField("link")
            yield answer

    def read_all(self, call: Call, request) -> Iterator:
        options, start = request.options, request.options.all.position.commit
        left = options.count if options.HasField("count") else END
        is_plain = options.HasField("count") and not options.HasField("filter")
        has_links = is_plain and self.disguise.has_links_in_all
        if options.all.HasField("position"):
            self.take_position(options.all.position, passes_link=options.is_back)
        if 0 < left < END:
            options.count += 16  # in place of those that are hidden
        answers, order = call.relay(request, pb.ReadResponse), -1 if options.is_back else 1
        for answer, has_event in self.add_spared(answers, order) if is_plain else zip(answers, itertools.repeat(True)):
            if not answer.HasField("event"):
                yield answer
                continue
            for entry in self.show_log(answer.event, has_event, has_links)[::order] if left else ():
                if left and (start in (0, 2**64 - 1) or (entry.position < start) == options.is_back):
                    left -= 1
                    yield pb.ReadResponse(event=entry)

    # Writing

    def take_events(self, options, events) -> None:
        stream = options.stream.name
        if options.HasField("no_stream") and events:
            first = stream, events[0].id.SerializeToString()
            if first in self.first_events and self.is_deleted(stream.decode()):
                self.violations.append(f"a retry with 'no stream' writes deleted {stream} again")
            self.first_events.add(first)
        for each in events:
            if stream == NOTIFICATIONS:
                self.accounts.pop(parse(each.data).get("loginName"), None)
            try:
                self.disguise.take(stream, each)
            except InvalidPosition as position:
                self.violations.append(f"{stream} gets {position}, which is no record's position")

    def is_deleted(self, stream: str) -> bool:
        metadata = self.newest("$$" + stream)
        return metadata is not None and parse(metadata.data).get("$tb") == GONE

    def draw_fate(self) -> tuple[bool, bool]:
        """Whether the next append is written, and whether it is answered in time."""
        turn, rest = divmod(next(self.appends), self.timeout_every or END)
        return rest != 0 or turn % 2 == 1, rest != 0

    def show_appended(self, answer) -> None:
        if answer.appended.HasField("position"):
            self.positions.show_pair(answer.appended.position)

    def append(self, call: Call) -> list:
        requests = [pb.AppendRequest.FromString(each) for each in call.requests]
        self.take_events(requests[0].options, [each.event for each in requests[1:]])
        is_written, is_in_time = self.draw_fate()
        answers = list(call.relay(iter(requests), pb.AppendResponse)) if is_written else []
        if not is_in_time:
            raise Refusal(Code.ABORTED, "Operation timed out: Commit phase timeout.")
        self.show_appended(answers[0])
        return answers

    def batch_append(self, call: Call) -> Iterator:
        answers, late, is_closed = queue.SimpleQueue(), set(), threading.Event()

        def requests() -> Iterator:
            parts = collections.defaultdict(list)
            try:
                for part in map(pb.BatchRequest.FromString, call.requests):
                    key = part.correlation.SerializeToString()
                    parts[key].append(part)
                    if part.is_last:
                        yield from admit(key, parts.pop(key))
            except grpc.RpcError:
                pass  # the client has gone
            is_closed.set()
            self.closed_batches += 1

        def admit(key: bytes, parts: list) -> list:
            self.linger()
            self.take_events(parts[0].options, [each for part in parts for each in part.events])
            is_written, is_in_time = self.draw_fate()
            if not is_in_time:
                late.add(key)
                answers.put(pb.BatchResponse(
                    correlation=parts[0].correlation, stream=parts[0].options.stream, error=pb.BatchError(
                        code=Code.DEADLINE_EXCEEDED.value[0], message="Timeout",
                        details=pb.Any(type_url=DETAILS + "Timeout"))))
            if not is_written:
                late.discard(key)
            return parts if is_written else []

        def collect() -> None:
            try:
                for answer in call.relay(requests(), pb.BatchResponse):
                    if (key := answer.correlation.SerializeToString()) in late:
                        late.remove(key)
                    else:
                        answers.put(answer)
                answers.put(None)
            except (grpc.RpcError, ValueError) as error:  # the latter if the channel is closed
                answers.put(error)

        threading.Thread(target=collect, daemon=True).start()
        for answer in iter(answers.get, None):
            if isinstance(answer, Exception):
                raise answer
            if not is_closed.is_set():
                self.show_appended(answer)
                yield answer

    def delete(self, call: Call) -> Iterator:
        request = call.first(pb.DeleteRequest)
        if call.path.endswith("Delete") and self.drops_metadata(call, request.options):
            done = self.rill.append("$$" + request.options.stream.name.decode(), event(
                json.dumps({"$tb": GONE}).encode(), "$metadata"), headers=AS_SERVER)
            answers = [pb.DeleteResponse(position=done.appended.position)]
        else:
            answers = call.relay(request, pb.DeleteResponse)
        for answer in answers:
            if answer.HasField("position"):
                self.positions.show_pair(answer.position)
            yield answer

    def drops_metadata(self, call: Call, options) -> bool:
        """Whether an administrator's Delete is going to succeed, and there is metadata to lose."""
        stream = options.stream.name.decode()
        if not any("$admins" in value for _, value in call.headers) or self.newest("$$" + stream) is None:
            return False
        last = self.newest(stream)
        return last is not None and not options.HasField("no_stream") and (
            not options.HasField("number") or options.number == last.number)

    # Groups

    def put_group(self, call: Call) -> list:
        request = call.first(pb.GroupRequest)
        entry, feed = describe_group(request.options), request.options.all
        if feed.HasField("position"):
            try:
                self.take_position(feed.position)
            except InvalidPosition as position:
                self.violations.append(f"the group {entry['group']} starts at {position}, no record's position")
                feed.end.SetInParent()
        answers = list(call.relay(request))
        if "filter" in self.list_group(entry["stream"], entry["group"], entry):
            self.violations.append(f"an Update of the filtered group {entry['group']} loses its messages")
        return answers

    def delete_group(self, call: Call) -> list:
        request = call.first(pb.GroupDeletion)
        answers = list(call.relay(request))
        self.list_group(request.options.stream.name.decode() or "$all", request.options.group.decode(), None)
        return answers

    def list_group(self, stream: str, group: str, entry: dict | None) -> dict:
        """Write the list of groups anew.  Returns the group's former entry, if any."""
        with self.listing:
            newest = self.newest(GROUP_LIST)
            entries = {(each["stream"], each["group"]): each for each in parse(newest.data)["entries"]} if newest else {}
            former = entries.pop((stream, group), {})
            listed = [*entries.values(), *([{**former, **entry}] if entry else [])]
            self.rill.append(GROUP_LIST, event(json.dumps({"version": "2", "entries": listed}).encode(),
                                               "$PersistentConfig"), headers=AS_SERVER)
        return former

    def describe_groups(self, call: Call) -> Iterator:
        for answer in call.relay(next(call.requests), pb.GroupsAnswer):
            for group, field in itertools.product(answer.groups, ("processed", "known", "start")):
                setattr(group, field, Positions.convert_text(getattr(group, field), self.positions.show))
            yield answer

    def consume(self, call: Call) -> Iterator:
        def requests() -> Iterator[bytes]:
            try:
                yield from call.requests
            except grpc.RpcError:
                pass  # the client has gone

        for answer in call.relay(requests(), pb.ConsumerResponse):
            if answer.HasField("event"):
                self.disguise.show(answer.event)
            yield answer
