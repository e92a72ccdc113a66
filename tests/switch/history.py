"""A random history of an application, and what its clients were told.

It goes on at whichever server takes the writes.  test_histories.py moves it between servers.
"""

import dataclasses
import json
import random
import uuid
from typing import NamedTuple

import grpc

from calls import NOTHING, event, pb
from events import GONE
from old_server import LaunchedNode
from user_calls import account_call, change_password

# Nothing hides its events, and every group and reader gets them.
STEADY = "order-0"
NAMES = [*(f"order-{n}" for n in range(1, 7)), "cart-1", "cart-2", "cart-ü/1 2", "plain"]
# For $admins: else the mirror stops at a link into a closed stream, which KurrentDB would resolve.
LINKS = "links"
LOGINS, ROLES = ["ann", "bob", "cy"], ["hr", "sales"]
ORDERS = pb.FilterOptions(stream=pb.Expression(prefixes=[b"order-"]), usual=NOTHING)
# What groups read: a stream or all, and a filter.
FEEDS = [(STEADY, None), ("$ce-order", None), (None, None), (None, ORDERS)]

Message = tuple[str, int]  # an event's stream and number


class Event(NamedTuple):
    number: int
    id: bytes
    type: bytes
    content_type: bytes
    data: bytes
    metadata: bytes

    @classmethod
    def of(cls, number: int, record) -> "Event":
        """A proposed or a recorded one."""
        system = {each.key: each.value for each in record.system_metadata}
        return cls(number, record.id.text, system[b"type"], system[b"content-type"], record.data, record.metadata)


@dataclasses.dataclass
class Stream:
    events: list[Event] = dataclasses.field(default_factory=list)  # all that were acknowledged
    metadata: dict = dataclasses.field(default_factory=dict)  # as the writers' server last showed it
    is_tombstoned: bool = False
    # Numbers below these have been hidden at some time, and were hidden at a scavenge.
    once_hidden: int = 0
    scavenged: int = 0

    @property
    def first_visible(self) -> int:
        count = len(self.events)
        return count if self.is_tombstoned else min(
            count, max(self.metadata.get("$tb", 0), count - self.metadata.get("$maxCount", count)))


@dataclasses.dataclass
class Account:
    password: str
    former_password: str | None = None
    is_disabled: bool = False


@dataclasses.dataclass
class Subscriber:
    """A group, or a reader that keeps its own checkpoint."""

    name: str
    stream: str | None  # None: $all
    since: int = 0  # it is due what History.log has from here on
    is_filtered: bool = False
    handled: set[Message] = dataclasses.field(default_factory=set)
    checkpoint: int | None = None  # a reader's last position, or number

    def wants(self, stream: str) -> bool:
        if self.stream == STEADY:
            return stream == STEADY
        return stream.startswith("order-") if self.stream or self.is_filtered else stream != LINKS


def message_of(entry) -> Message:
    return entry.event.stream.name.decode(), entry.event.number


class History:
    def __init__(self, seed: object, server: LaunchedNode) -> None:
        self.chance, self.server = random.Random(seed), server
        self.streams = {name: Stream() for name in (STEADY, LINKS, *NAMES)}
        self.log: list[Message] = []
        self.accounts: dict[str, Account] = {}
        self.groups: list[Subscriber] = []
        self.readers = [Subscriber("reader of $all", None), Subscriber("reader of $ce-order", "$ce-order")]
        self.story: list[str] = []  # for whoever has to explain a failure
        self.put("$$" + LINKS, "$metadata", {"$acl": {"$r": "$admins"}})

    def go_on(self, steps: int = 1) -> None:
        weights = {self.append: 30, self.link: 3, self.repeat_id: 3, self.set_metadata: 10, self.delete: 5,
                   self.tombstone: 1, self.scavenge: 1, self.set_default_acl: 1, self.change_account: 6,
                   self.sign_in: 3, self.create_group: 3, self.consume: 8, self.read_on: 5}
        for step in self.chance.choices(list(weights), list(weights.values()), k=steps):
            self.story.append(step.__name__)
            step()

    def tell(self, *details: object) -> None:
        self.story.append("    " + " ".join(map(str, details)))

    # Streams

    def new_id(self) -> uuid.UUID:
        return uuid.UUID(int=self.chance.getrandbits(128), version=4)

    def choose_stream(self) -> str:
        return self.chance.choice([name for name in NAMES if not self.streams[name].is_tombstoned])

    def write(self, name: str, *events) -> Message:
        """The server must go on with the stream's next number."""
        stream = self.streams[name]
        first, was_deleted = len(stream.events), stream.metadata.get("$tb") == GONE
        version = self.chance.choice(["any", "no_stream"]) if was_deleted or first == 0 else first - 1
        self.tell(name, f"{first}..{first + len(events) - 1}", version)
        answer = self.server.client.append(name, *events, version=version)
        assert answer.HasField("appended") and answer.appended.number == first + len(events) - 1, (name, answer)
        stream.events += [Event.of(number, each) for number, each in enumerate(events, first)]
        self.log += [(name, each.number) for each in stream.events[first:]]
        self.note_visibility(name, was_deleted)
        return self.log[-1]

    def note_visibility(self, name: str, has_new_metadata: bool = True) -> None:
        stream = self.streams[name]
        if has_new_metadata:
            newest = self.server.client.read("$$" + name, start="end", back=True, count=1)[0]
            stream.metadata = json.loads(newest.event.event.data)
        stream.once_hidden = max(stream.once_hidden, stream.first_visible)

    def new_event(self, event_id: uuid.UUID | None = None):
        chance = self.chance
        is_json = chance.random() < 0.7
        data = json.dumps({"n": chance.random(), "text": "é" * chance.choice([0, 9, 3000])}).encode() \
            if is_json else chance.randbytes(chance.choice([0, 1, 300]))
        return event(data, chance.choice(["placed", "paid"]), chance.choice([b"", b'{"by": 1}', b"\xff\0"]),
                     is_json, event_id or self.new_id())

    def append(self) -> None:
        self.write(self.choose_stream(), *(self.new_event() for _ in range(self.chance.choice([1, 1, 2, 7]))))

    def link(self) -> None:
        if self.log:
            stream, number = self.chance.choice(self.log)
            self.write(LINKS, event(f"{number}@{stream}".encode(), "$>", json=False, event_id=self.new_id()))

    def repeat_id(self) -> None:
        stream = self.streams[name := self.choose_stream()]
        if stream.first_visible < len(stream.events):
            self.write(name, self.new_event(uuid.UUID(self.chance.choice(stream.events).id.decode())))

    def set_metadata(self) -> None:
        """It may show hidden events again, but none that only one of the servers has scavenged."""
        chance, stream = self.chance, self.streams[name := self.choose_stream()]
        choices = {"$tb": chance.randint(0, len(stream.events) + 1), "$maxCount": chance.randint(1, 5),
                   "$acl": {"$r": chance.choice(LOGINS + ROLES), "$mr": chance.sample(LOGINS + ROLES, 2)},
                   "owner": chance.choice(LOGINS)}
        document = {key: value for key, value in choices.items() if chance.random() < 0.4}
        if stream.scavenged > document.get("$tb", 0):
            document["$tb"] = stream.scavenged
        self.tell(name, document)
        self.put("$$" + name, "$metadata", document)
        self.note_visibility(name)

    def put(self, stream: str, kind: str, document: dict) -> None:
        proposed = event(json.dumps(document).encode(), kind, event_id=self.new_id())
        assert self.server.client.append(stream, proposed).HasField("appended")

    def set_default_acl(self) -> None:
        reader = self.chance.choice(["$all", "$all", *ROLES])
        self.tell(reader)
        self.put("$settings", "settings", {"$userStreamAcl": {
            "$r": reader, "$w": "$all", "$d": "$all", "$mr": "$all", "$mw": "$all"}})

    def delete(self) -> None:
        """Perhaps for the second time."""
        if self.streams[name := self.choose_stream()].events:
            self.tell(name)
            self.server.client.delete(name)
            self.note_visibility(name)

    def tombstone(self) -> None:
        if sum(each.is_tombstoned for each in self.streams.values()) < 3:
            self.tell(name := self.choose_stream())
            self.server.client.delete(name, method="Tombstone")
            self.streams[name].is_tombstoned = True
            self.note_visibility(name, has_new_metadata=False)

    def scavenge(self) -> None:
        self.server.scavenge()
        for stream in self.streams.values():
            stream.scavenged = max(stream.scavenged, stream.first_visible)

    # Accounts

    def change_account(self) -> None:
        chance, client = self.chance, self.server.client
        login, password = chance.choice(LOGINS), f"secret-{chance.getrandbits(32)}"
        details = {"full_name": login.title(), "groups": chance.sample(ROLES, chance.randint(0, 2))}
        account = self.accounts.get(login)
        method = "Create" if account is None else "Enable" if account.is_disabled else chance.choice(
            ["Update", "ResetPassword", "ChangePassword", "Disable"])
        self.tell(login, method, details["groups"])
        if method == "ChangePassword":
            change_password(self.server.client_as(login, account.password), login, account.password, password)
        else:
            account_call(client, method, login, password=password, **details)
        if method == "Create" or method.endswith("Password"):
            self.accounts[login] = Account(password, account and account.password)
        self.accounts[login].is_disabled = method == "Disable"

    def sign_in(self, server: LaunchedNode | None = None) -> None:
        """On another server the account may not have arrived yet."""
        for login, account in self.accounts.items():
            try:
                if not account.is_disabled:
                    (server or self.server).client_as(login, account.password).read(STEADY, count=1)
            except grpc.RpcError as error:
                assert server or error.code() == grpc.StatusCode.PERMISSION_DENIED, (login, error)

    # Groups and readers

    def create_group(self) -> None:
        if len(self.groups) < 2 * len(FEEDS):
            stream, wanted = FEEDS[len(self.groups) % len(FEEDS)]
            start = self.chance.choice(["start", "start", "end"])
            group = Subscriber(f"group-{len(self.groups)}", stream, len(self.log) * (start == "end"), bool(wanted))
            self.tell(group.name, stream, start, "filtered" * group.is_filtered)
            self.server.client.create(stream, group.name, start=start, wanted=wanted, resolve_links=bool(stream),
                                      stored_least=1, stored_most=self.chance.choice([1, 5]), retries=1000)
            self.groups.append(group)

    def consume(self) -> None:
        """A few messages, of which some are parked, and the last ones may get no answer."""
        if not self.groups:
            return
        group, last = self.chance.choice(self.groups), self.write(STEADY, self.new_event())
        fates = self.chance.choices(["ack", "park"], [6, 1], k=self.chance.choice([2, 10, 50]))
        with self.server.client.consume(group.stream, group.name) as consumer:
            for fate in fates:
                message, = consumer.take()
                self.tell(group.name, fate, message_of(message))
                if fate == "park":
                    consumer.nack("PARK", message)
                else:
                    consumer.ack(message)
                    group.handled.add(message_of(message))
                if message_of(message) == last:
                    break
            consumer.end()

    def drain(self, group: Subscriber) -> None:
        """Handle all that is left, the parked messages too."""
        self.server.client.empty_parked("ReplayParked", group.stream, group.name)
        with self.server.client.consume(group.stream, group.name) as consumer:
            try:
                while self.missed_by(group):
                    message, = consumer.take()
                    consumer.ack(message)
                    group.handled.add(message_of(message))
            except grpc.RpcError as error:
                assert error.code() == grpc.StatusCode.DEADLINE_EXCEEDED, error

    def read_on(self, count: int | None = None) -> None:
        for reader in self.readers:
            start = "start" if reader.checkpoint is None else reader.checkpoint + bool(reader.stream)
            found = self.server.client.read(reader.stream, start=start, links=bool(reader.stream),
                                            count=count or self.chance.choice([3, 20, 60]))
            for entry in (each.event for each in found if each.HasField("event")):
                if reader.stream is None and entry.event.commit == start:
                    continue  # a subscription would begin after it
                reader.handled.add(message_of(entry))
                reader.checkpoint = entry.link.number if reader.stream else entry.event.commit
            self.tell(reader.name, reader.checkpoint)

    def missed_by(self, subscriber: Subscriber) -> list[Message]:
        """Of the events that were never hidden."""
        return [(name, number) for name, number in self.log[subscriber.since:]
                if subscriber.wants(name) and number >= self.streams[name].once_hidden
                and (name, number) not in subscriber.handled]
