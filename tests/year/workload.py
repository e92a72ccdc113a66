"""The applications, which run through everything that the operator does.  Each is a thread that tries one member after another.

Writers append by HTTP and gRPC, a subscriber follows $all, a consumer works off a group, and a receiver takes the webhook.
An outsider keeps asking for what is closed to them.
"""

import base64
import contextlib
import http.server
import json
import random
import threading
import time
import traceback
import uuid
from collections.abc import Callable

import grpc

import calls
from client import LINES, Client, NoAnswer, path_of
from deployment import HOST, PORT, Deployment
from history import CLOSED, MAIL, Event, History, mail_of

GROUP = "/subscriptions/%24ce-order/billing"
PAUSE_SECONDS, SHORT_PAUSE_SECONDS = 1, 0.1  # between a writer's appends; while the operator waits for them
OPEN_STREAMS = 5
CUSTOMERS = 8  # that order at any one time
SIZES = [100] * 40 + [600] * 20 + [8000]  # random bytes in an event
ODD_VALUES = ["9007199254740993", r'"\u0000"', r'"\ud83d"', '"Zoë 😀"', "1.10", "[[[[{}]]]]"]
RETRIED = {grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.ABORTED, grpc.StatusCode.CANCELLED,
           grpc.StatusCode.UNAUTHENTICATED}


class Application(threading.Thread):
    """It repeats work() while it is on.  When a member does not answer, it goes to the next."""

    roles = ("sales",)

    def __init__(self, workload: "Workload", seed: str) -> None:
        super().__init__(daemon=True, name=type(self).__name__)
        self.workload, self.deployment, self.history = workload, workload.deployment, workload.history
        self.chance = random.Random(f"{seed} {self.name}")
        self.client = Client(self.deployment, *self.roles)
        self.member = self.chance.choice(self.deployment.members)
        self.is_on, self.working = threading.Event(), threading.Lock()
        self.grpc: calls.Client | None = None
        self.last_error = ""

    def run(self) -> None:
        while self.is_on.wait():
            try:
                with self.working:
                    pause = self.work() if self.is_on.is_set() else 0
            except NoAnswer as error:
                self.last_error, pause = str(error), 0.2
                self.member = self.chance.choice(self.deployment.members)
            except Exception:
                self.history.findings.append(f"{self.name}: {traceback.format_exc()}")
                return
            time.sleep(pause)

    def work(self) -> float:
        """Returns the seconds until the next time."""
        raise NotImplementedError

    def turn_off(self) -> None:
        self.is_on.clear()
        with self.working:
            pass

    def ask(self, statuses: tuple[int, ...], method: str, path: str, body: object = None, **headers: str):
        """A member with a wrong clock, or without the issuer, refuses a good token."""
        reply = self.client.ask(self.member, method, path, body, headers)
        if reply.status == 401 or (reply.status == 500 and self.workload.expects_damage):
            raise NoAnswer(f"{self.member.name}: {reply.status} {reply.text[:300]}")
        assert reply.status in statuses, (self.member.name, method, path, reply.status, reply.text)
        return reply

    @contextlib.contextmanager
    def grpc_client(self, seconds: int):
        """With the headers of its calls.  It keeps its connection until a call fails."""
        self.grpc = self.grpc or calls.Client(f"{self.member.host}:{PORT}", seconds, self.deployment.authority.root.read_bytes())
        try:
            yield self.grpc, [("authorization", self.client.authorization())]
        except grpc.RpcError as error:
            self.grpc.channel.close()
            self.grpc = None
            is_redirect = dict(error.trailing_metadata() or ()).get("exception") == "not-leader"
            is_broken = error.code() == grpc.StatusCode.INTERNAL and ("RST_STREAM" in error.details() or self.workload.expects_damage)
            if error.code() in RETRIED or is_redirect or is_broken:
                raise NoAnswer(f"{self.member.name}: {error.code()} {error.details()}") from None
            raise


class Writer(Application):
    """It sends a batch until that is acknowledged, with the same ids and the version that it expects."""

    roles = ("sales", "hr")

    def __init__(self, workload: "Workload", seed: str) -> None:
        super().__init__(workload, seed)
        self.batch: list[Event] = []
        self.streams: dict[str, tuple[int, int]] = {}  # the customer and the next number
        self.latest: list[Event] = []  # that was acknowledged
        self.acknowledged = self.goal = 0  # batches

    def choose_stream(self) -> str:
        first = self.workload.first_customer
        self.streams = {name: (customer, number) for name, (customer, number) in self.streams.items()
                        if customer >= first and number < 30}
        if len(self.streams) < OPEN_STREAMS:
            category = "payroll" if self.chance.random() < 0.15 else "order"
            self.streams[f"{category}-{self.chance.getrandbits(48):x}"] = first + self.chance.randrange(CUSTOMERS), 0
        return self.chance.choice(list(self.streams))

    def make_event(self, stream: str, customer: int, number: int, event_id: str) -> Event:
        amount, size = self.chance.randrange(1, 10000), self.chance.choice(self.workload.sizes)
        note = CLOSED if stream.startswith("payroll-") else base64.b64encode(self.chance.randbytes(size)).decode()
        odd = self.chance.choice(ODD_VALUES) if self.chance.random() < 0.05 else "null"
        return Event(event_id, stream, number, customer, amount,
                     f'{{"customer": {customer}, "mail":"{mail_of(customer)}", "amount": {amount}, "odd": {odd}, "note": "{note}"}}')

    def work(self) -> float:
        if not self.batch and self.workload.is_writing:
            stream = self.choose_stream()
            customer, first = self.streams[stream]
            self.batch = [self.make_event(stream, customer, first + n, str(uuid.UUID(int=self.chance.getrandbits(128), version=4)))
                          for n in range(self.chance.randint(1, 6))]
            if self.workload.shares_ids and self.latest and first == 0:
                self.batch[0].id = self.latest[-1].id
            self.streams[stream] = customer, first + len(self.batch)
            self.history.send(self.batch)
        if self.batch:
            self.batch[-1].position = self.append(self.batch[0].stream, self.batch[0].number - 1)
            for each in self.batch:
                each.acknowledged_at = time.time()
            self.latest, self.batch, self.acknowledged = self.batch, [], self.acknowledged + 1
        return SHORT_PAUSE_SECONDS if self.acknowledged < self.goal else PAUSE_SECONDS

    def append(self, stream: str, version: int) -> int | None:
        """Returns the last event's position."""
        raise NotImplementedError


def metadata_of(event: Event) -> str:
    return json.dumps({"$tags": [f"customer:{event.customer}"]})


class HttpWriter(Writer):
    def append(self, stream: str, version: int) -> int:
        body = ",".join(f'{{"eventId":"{each.id}","eventType":"paid","data":{each.data},"metadata":{metadata_of(each)}}}'
                        for each in self.batch)
        reply = self.ask((201,), "POST", path_of(stream), f"[{body}]",
                         **{"Content-Type": "application/vnd.eventstore.events+json", "ES-ExpectedVersion": str(version)})
        return int(reply.headers["ES-Position"])


class GrpcWriter(Writer):
    def append(self, stream: str, version: int) -> int | None:
        events = [calls.event(each.data.encode(), "paid", metadata_of(each).encode(), event_id=each.id) for each in self.batch]
        with self.grpc_client(10) as (client, headers):
            answer = client.append(stream, *events, version=version if version >= 0 else "no_stream", headers=headers)
        assert answer.HasField("appended") and answer.appended.number == self.batch[-1].number, (stream, version, answer)
        return answer.appended.position.commit - 1 if answer.appended.HasField("position") else None


class Subscriber(Application):
    """It goes on from its checkpoint, and must get each event once.  It also asks for the payroll, which it may not read."""

    def __init__(self, workload: "Workload", seed: str) -> None:
        super().__init__(workload, seed)
        self.checkpoint: int | str = "start"
        self.delivered: set[tuple[str, str]] = set()

    def work(self) -> float:
        forgotten = self.history.forgotten
        with self.grpc_client(5) as (client, headers):
            for message in client.call_read(calls.read_request(start=self.checkpoint, prefix=["order-", "payroll-"]), headers):
                event = message.event.event
                if message.HasField("event") and event.data:
                    key = event.stream.name.decode(), event.id.text.decode()
                    assert key not in self.delivered, f"{key} has come twice"
                    assert self.checkpoint == "start" or event.commit > self.checkpoint, f"{key} has come too late"
                    self.history.inspect("the subscriber", event.data.decode(), forgotten)
                    self.delivered.add(key)
                    self.checkpoint = event.commit
        return 0


class Consumer(Application):
    def __init__(self, workload: "Workload", seed: str) -> None:
        super().__init__(workload, seed)
        self.delivered: set[tuple[str, str]] = set()
        self.has_bug = False  # it then parks each message, and quotes it

    def work(self) -> float:
        forgotten = self.history.forgotten
        text = self.ask((200,), "GET", f"{GROUP}/100", **{"Accept": LINES, "ES-LongPoll": "2"}).text
        self.history.inspect("the consumer", text, forgotten)
        messages = [json.loads(line) for line in text.split("\n")[:-1]]
        if self.has_bug:
            for each in messages:
                reason = "".join(found[0] for found in MAIL.finditer(str(each.get("data"))))
                self.ask((202,), "POST", f"{GROUP}/nack/{each['messageId']}?action=park&reason={reason}", "")
        elif messages:
            self.delivered.update((each["streamId"], each["eventId"]) for each in messages if isinstance(each.get("data"), dict))
            self.ask((202,), "POST", f"{GROUP}/ack?ids={','.join(each['messageId'] for each in messages)}", "")
        return 0 if len(messages) == 100 else 1


class Outsider(Application):
    """With no token, a stranger's, a guest's, or one of $ops.  Sales may see orders, but not the payroll."""

    def work(self) -> float:
        event = self.chance.choice(self.workload.recent() or [None])
        if event is None:
            return 1
        category = event.stream.partition("-")[0]
        path = self.chance.choice([
            *(f"{path_of(stream)}/head/backward/20" for stream in (
                event.stream, event.stream.replace("order", "receipt"), "$all", f"$ce-{category}", "$et-paid", f"$tag-customer:{event.customer}")),
            f"{path_of('$all')}/head/backward/20?index=customers:{event.customer}", f"{path_of('$all')}/head/backward/20?type=paid",
            f"{path_of(event.stream)}/{event.number}", "/problems", "/connectors", f"{GROUP}/parked"])
        token = self.deployment.token
        who, credential = self.chance.choice([("nobody", ""), ("a stranger", token()), ("a guest", token("guest")), ("$ops", token("ops")),
                                              ("another audience", token("hr", "sales", aud="other")), ("sales", token("sales"))])
        forgotten, self.member = self.history.forgotten, self.chance.choice(self.deployment.members)
        text = self.client.ask(self.member, "GET", path, headers={
            "Authorization": credential and f"Bearer {credential}", "Accept": f"{LINES}, application/json;q=0.5"}).text
        self.history.inspect(f"{who}, at {path} of {self.member.name},", text, forgotten)
        if who != "sales" and MAIL.search(text):
            self.history.findings.append(f"{who} has got a customer's address at {path} of {self.member.name}")
        return 0.4


class Webhook(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "Receiver"

    def do_POST(self) -> None:
        status, forgotten = self.server.status, self.server.history.forgotten
        body = self.rfile.read(length := int(self.headers["Content-Length"]))
        if status == 200 and len(body) == length:
            self.server.history.inspect("the webhook", body.decode(), forgotten)
            if body:
                self.server.take(self.headers["esdb-record-stream-id"], int(self.headers["esdb-record-stream-revision"]),
                                 self.headers["esdb-record-id"])
        self.send_response(status)
        self.send_header("Content-Length", "0")
        self.end_headers()

    def log_message(self, *_: object) -> None:
        pass


class Receiver(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, history: History) -> None:
        super().__init__((HOST, 0), Webhook)
        self.history, self.status, self.url = history, 200, f"http://{HOST}:{self.server_port}/orders"
        self.delivered: set[tuple[str, str]] = set()
        self.highest: dict[str, int] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def take(self, stream: str, number: int, event_id: str) -> None:
        """An event may come again, but its first time is after those before it."""
        if (stream, event_id) not in self.delivered and number < self.highest.get(stream, 0):
            self.history.findings.append(f"the webhook has got {number}@{stream} after {self.highest[stream]}")
        self.highest[stream] = max(number, self.highest.get(stream, 0))
        self.delivered.add((stream, event_id))

    def handle_error(self, *_: object) -> None:
        """Nodes are killed amid their requests."""


class Workload:
    def __init__(self, deployment: Deployment, history: History, seed: str) -> None:
        self.deployment, self.history = deployment, history
        self.first_customer = 0  # those before it have left
        self.is_writing = True  # or else writers only finish their batches
        self.sizes = SIZES
        self.shares_ids = False  # between streams, which the groups of 0.5 cannot tell apart
        self.expects_damage = False  # for which a node answers 500
        self.writers = [HttpWriter(self, seed), GrpcWriter(self, seed)]
        self.subscriber, self.consumer, self.receiver = Subscriber(self, seed), Consumer(self, seed), Receiver(history)
        self.applications = [*self.writers, self.subscriber, self.consumer, Outsider(self, seed)]
        for each in self.applications:
            each.start()

    def turn_on(self) -> None:
        for each in self.applications:
            each.is_on.set()

    def turn_off(self) -> None:
        """A batch without an answer stays in the history, as one that may or may not be stored."""
        for each in self.applications:
            each.is_on.clear()
        for each in self.applications:
            each.turn_off()

    def start_over(self) -> None:
        """After a loss, while they are off: writers open new streams, and the subscriber builds its data again."""
        for writer in self.writers:
            writer.batch, writer.streams = [], {}
        self.subscriber.checkpoint, self.subscriber.delivered = "start", set()

    def recent(self) -> list[Event]:
        return [each for writer in self.writers for each in writer.latest]

    def progress(self, batches: int) -> Callable[[], list[str]]:
        """What it returns names the writers that have not yet had so many more acknowledged."""
        for writer in self.writers:
            writer.goal = writer.acknowledged + batches
        return lambda: [f"{writer.name} cannot append: {writer.last_error}" for writer in self.writers if writer.acknowledged < writer.goal]
