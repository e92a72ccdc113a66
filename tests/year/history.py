"""What the applications were told, and what the operator has removed on purpose.  It is all that the checker goes by."""

import dataclasses
import json
import re
import threading

MAIL = re.compile(r"customer(\d+)@example\.org")
CLOSED = "confidential"  # in each event of the payroll, which only the role hr may read


class Finding(Exception):
    """Rill has broken a promise."""


def mail_of(customer: int) -> str:
    return f"customer{customer}@example.org"


@dataclasses.dataclass
class Event:
    id: str
    stream: str
    number: int
    customer: int
    amount: int
    data: str
    position: int | None = None  # unknown until an answer or a read has shown it
    acknowledged_at: float | None = None

    @property
    def key(self) -> tuple[str, str]:
        """An id can be in two streams."""
        return self.stream, self.id

    @property
    def is_order(self) -> bool:
        return self.stream.startswith("order-")


class History:
    """Threads add to it, so a reader takes its lists rather than its members."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.events: dict[tuple[str, str], Event] = {}  # also those that wait for their answer
        self.erased: set[int] = set()  # customers
        self.without_mail: set[int] = set()  # customers whose events have lost only that field
        self.forgotten: frozenset[int] = frozenset()  # of both, those that no node may show any more
        self.deleted: set[str] = set()
        self.given_up: set[str] = set()  # ids
        self.reset_at = -1  # the position after which the projection has last started over
        self.unprojected: set[tuple[str, str]] = set()  # the events that were erased or deleted by then
        self.findings: list[str] = []  # of the threads

    def send(self, events: list[Event]) -> None:
        with self.lock:
            self.events.update({each.key: each for each in events})

    def sent(self) -> list[Event]:
        with self.lock:
            return list(self.events.values())

    def acknowledged(self) -> list[Event]:
        return [each for each in self.sent() if each.acknowledged_at is not None]

    def live_orders(self) -> list[Event]:
        """Those that readers of their stream get, with their data."""
        return [each for each in self.acknowledged()
                if each.is_order and each.stream not in self.deleted and each.customer not in self.erased]

    def projected(self) -> list[Event]:
        return [each for each in self.acknowledged() if each.is_order and each.key not in self.unprojected]

    def reset_projection(self, position: int) -> None:
        self.reset_at = position
        self.unprojected = {each.key for each in self.sent() if each.stream in self.deleted or each.customer in self.erased}

    def give_up(self, events: list[Event]) -> None:
        with self.lock:
            for each in events:
                del self.events[each.key]
                self.given_up.add(each.id)

    def data_of(self, event: Event) -> str | None:
        """As it must be read now.  None: it is erased."""
        if event.customer in self.erased:
            return None
        if event.customer in self.without_mail:
            return event.data.replace(json.dumps(mail_of(event.customer)), "null")
        return event.data

    def inspect(self, reader: str, text: str, forgotten: frozenset[int]) -> None:
        """What a reader with the role sales has got.  forgotten is from before its request began."""
        if seen := forgotten.intersection(map(int, MAIL.findall(text))):
            self.findings.append(f"{reader} has got the erased address of customer {min(seen)}")
        if CLOSED in text:
            self.findings.append(f"{reader} has got an event of the payroll")
