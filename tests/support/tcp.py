"""A client of Event Store's TCP protocol: packages as they are, with protocol/tcp.proto."""

import collections
import socket
import struct
import uuid

from calls import pb

HEARTBEAT, HEARTBEAT_ANSWER, PING, PONG = 1, 2, 3, 4
APPEND, START, WRITE, COMMIT, DELETE = 0x82, 0x84, 0x86, 0x88, 0x8a
READ_EVENT, READ, READ_BACK, READ_ALL, READ_ALL_BACK = 0xb0, 0xb2, 0xb4, 0xb6, 0xb8
READ_FILTERED, READ_FILTERED_BACK = 0xba, 0xbc
SUBSCRIBE, SUBSCRIBED, EVENT, UNSUBSCRIBE, DROPPED = 0xc0, 0xc1, 0xc2, 0xc3, 0xc4
CONSUME, CONSUMING, MESSAGE, ACK, NAK = 0xc5, 0xc6, 0xc7, 0xcc, 0xcd
CREATE_GROUP, DELETE_GROUP, UPDATE_GROUP, SCAVENGE = 0xc8, 0xca, 0xce, 0xd0
SUBSCRIBE_FILTERED, CHECKPOINT = 0xd2, 0xd3
BAD_REQUEST, NOT_HANDLED, NOT_AUTHENTICATED = 0xf0, 0xf1, 0xf4
AUTHENTICATE, AUTHENTICATED, IDENTIFY, IDENTIFIED = 0xf2, 0xf3, 0xf5, 0xf6

ANSWERS = {
    APPEND + 1: pb.TcpAppended, START + 1: pb.TcpStarted, WRITE + 1: pb.TcpStarted,
    COMMIT + 1: pb.TcpCommitted, DELETE + 1: pb.TcpDeleted, READ_EVENT + 1: pb.TcpEventRead,
    READ + 1: pb.TcpStreamRead, READ_BACK + 1: pb.TcpStreamRead, READ_ALL + 1: pb.TcpAllRead,
    READ_ALL_BACK + 1: pb.TcpAllRead, READ_FILTERED + 1: pb.TcpFilteredRead,
    READ_FILTERED_BACK + 2: pb.TcpFilteredRead, SUBSCRIBED: pb.TcpSubscribed,
    EVENT: pb.TcpAppeared, DROPPED: pb.TcpDropped, CONSUMING: pb.TcpConsuming,
    MESSAGE: pb.TcpAppeared, CREATE_GROUP + 1: pb.TcpGroupDone,
    DELETE_GROUP + 1: pb.TcpGroupDone, UPDATE_GROUP + 1: pb.TcpGroupDone,
    SCAVENGE + 1: pb.TcpScavenged, CHECKPOINT: pb.TcpCheckpoint, NOT_HANDLED: pb.TcpNotHandled}

DONE, TIMED_OUT, WRONG_VERSION, DELETED, NO_TRANSACTION, DENIED = 0, 2, 4, 5, 6, 7
ANY, NO_STREAM, EXISTS = -2, -1, -4
END, TOMBSTONE = (-1, -1), 2**63 - 1
ADMIN = ("admin", "changeit")
NOBODY = bytes(16)  # as a correlation id

# What came; the message is text or bytes where it is no protobuf.
Package = collections.namedtuple("Package", "command id message")


def package(command, message=b"", correlation=NOBODY, who=None):
    if not isinstance(message, bytes):
        message = message.SerializeToString()
    if isinstance(who, str):  # a token
        credentials = struct.pack("<h", -len(who)) + who.encode()
    else:
        credentials = b"".join(bytes([len(each)]) + each for each in map(str.encode, who or ()))
    rest = bytes([command, who is not None]) + correlation + credentials + message
    return struct.pack("<I", len(rest)) + rest


def event(data=b"{}", kind="tested", metadata=b"", json=True, event_id=None):
    return pb.TcpNewEvent(id=(event_id or uuid.uuid4()).bytes_le, type=kind.encode(), data=data,
                          metadata=metadata, is_json=json).SerializeToString()


def numbered(count, first=0):
    return [event(b"%d" % n) for n in range(first, first + count)]


def appending(stream, *events, version=ANY, **more):
    return pb.TcpAppend(stream=stream.encode(), expected=version, events=events, **more)


def data_of(events):
    return [each.event.data for each in events]


def prefixes(*texts, of_type=False):
    return pb.TcpFilter(has_prefixes=True, is_of_type=of_type,
                        texts=[each.encode() for each in texts])


def identity(name):
    return b"\x08\x01\x12" + bytes([len(name.encode())]) + name.encode()


class Connection:
    """It identifies itself, unless its name is None, and answers heartbeats while it waits."""

    def __init__(self, port, who=None, name="tests", host="127.0.0.1", tls=None):
        self.socket = socket.create_connection((host, port), timeout=60)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, server_hostname=host)
        self.file = self.socket.makefile("rb")
        self.came = collections.defaultdict(collections.deque)  # by correlation id
        if who is not None:
            assert self.ask(AUTHENTICATE, who=who).command == AUTHENTICATED
        if name is not None:
            assert self.ask(IDENTIFY, identity(name)).command == IDENTIFIED

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.file.close()
        self.socket.close()

    def send(self, command, message=b"", who=None, correlation=None):
        """Returns the correlation id."""
        correlation = correlation or uuid.uuid4().bytes
        self.socket.sendall(package(command, message, correlation, who))
        return correlation

    def receive(self):
        """The next package, whatever it is; None at the end of the connection."""
        if not (length := self.file.read(4)):
            return None
        rest = self.file.read(struct.unpack("<I", length)[0])
        command, correlation, message = rest[0], rest[2:18], rest[18:]
        if command in (BAD_REQUEST, NOT_AUTHENTICATED):
            message = message.decode()
        elif command in ANSWERS:
            message = ANSWERS[command].FromString(message)
            assert message.IsInitialized()
        return Package(command, correlation, message)

    def hear(self, correlation):
        """The next package that has this id."""
        while not self.came[correlation]:
            came = self.receive()
            assert came is not None, "the connection has ended"
            if came.command == HEARTBEAT:
                self.send(HEARTBEAT_ANSWER, correlation=came.id)
            else:
                self.came[came.id].append(came)
        return self.came[correlation].popleft()

    def expect(self, command, correlation):
        came = self.hear(correlation)
        assert came.command == command, came
        return came.message

    def ask(self, command, message=b"", who=None):
        return self.hear(self.send(command, message, who))

    def call(self, command, message=b"", who=None):
        """The message of the answer that such a request has."""
        answer = command + 1 + (command == READ_FILTERED_BACK)
        return self.expect(answer, self.send(command, message, who))

    def refusal(self, command, message=b"", who=None):
        return self.expect(BAD_REQUEST, self.send(command, message, who))

    def append(self, stream, *events, who=None, **more):
        return self.call(APPEND, appending(stream, *events, **more), who)

    def delete(self, stream, version=ANY, hard=False, who=None):
        return self.call(DELETE, pb.TcpStreamChange(
            stream=stream.encode(), expected=version, is_hard=hard), who)

    def set_metadata(self, stream, document):
        assert self.append("$$" + stream, event(document, "$metadata"), who=ADMIN).result == DONE

    def read_event(self, stream, number, links=False):
        return self.call(READ_EVENT, pb.TcpReadEvent(
            stream=stream.encode(), number=number, resolve_links=links))

    def read(self, stream, start=0, count=4096, back=False, **more):
        return self.call(READ_BACK if back else READ, pb.TcpReadStream(
            stream=stream.encode(), count=count, **{"from": start}, **more))

    def read_all(self, position, count=4096, back=False, who=ADMIN):
        return self.call(READ_ALL_BACK if back else READ_ALL, pb.TcpReadAll(
            commit=position[0], prepare=position[1], count=count), who)

    def subscribe(self, stream="", who=None, **more):
        """Its correlation id, and the confirmation."""
        correlation = self.send(SUBSCRIBE_FILTERED if "filter" in more else SUBSCRIBE,
                                pb.TcpSubscribe(stream=stream.encode(), **more), who)
        return correlation, self.expect(SUBSCRIBED, correlation)

    def events(self, correlation, count):
        return [self.expect(EVENT, correlation).event for _ in range(count)]

    def group(self, command, stream, who=ADMIN, **settings):
        """Of the group billing."""
        return self.call(command, pb.TcpGroup(**{
            "group": b"billing", "stream": stream.encode(), "timeout_ms": 600_000,
            "live_buffer": 500, "batch": 10, "buffer": 20, "retries": 10, **settings}), who)

    def consume(self, stream, buffer=10, who=None):
        """Returns the correlation id."""
        return self.send(CONSUME, pb.TcpConsume(
            group=b"billing", stream=stream.encode(), buffer=buffer), who)

    def answer_for(self, correlation, *messages, action=None):
        ids = [(each.event.link if each.event.HasField("link") else each.event.event).id
               for each in messages]
        self.send(ACK if action is None else NAK, pb.TcpAnswers(ids=ids, action=action),
                  correlation=correlation)
