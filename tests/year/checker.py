"""Compares what Rill shows with the history.  Each function returns its faults as sentences.

Nothing here knows Rill's code or talks to it: the inputs are lines of JSON from a read, and rows of SQL.
"""

import collections
import dataclasses
import itertools
import json
import math
import re
from collections.abc import Iterable, Iterator

from history import MAIL, Event, History


@dataclasses.dataclass
class Stored:
    stream: str
    number: int
    id: str
    position: int
    data: object
    line: str

    @property
    def has_data(self) -> bool:
        return isinstance(self.data, dict)


def parse(lines: Iterable[str]) -> list[Stored]:
    return [Stored(each["streamId"], each["eventNumber"], each["eventId"], each["position"], each.get("data"), line)
            for line in lines for each in [json.loads(line)]]


def name(event: Event | Stored) -> str:
    return f"{event.number}@{event.stream}"


def check_event(history: History, sent: Event, stored: Stored) -> Iterator[str]:
    """The first sight of a position fixes it."""
    if sent.position is None:
        sent.position = stored.position
    if (sent.number, sent.position) != (stored.number, stored.position):
        yield f"{name(sent)} had position {sent.position}, and is now {name(stored)} at {stored.position}"
    data = history.data_of(sent)
    if data is None and stored.has_data:
        yield f"{name(sent)} was erased, and has data"
    if data is not None and f'"data":{data}' not in stored.line:
        yield f"{name(sent)} has other data than it should: {stored.line[:300]}"


def check_log(history: History, log: list[Stored], safe_until: float = math.inf) -> Iterator[str]:
    """All of $all.  It must have the events that were acknowledged before safe_until, and may have later ones."""
    sent = {each.key: each for each in history.sent()}
    seen = set()
    for before, each in zip([None, *log], log):
        if before and before.position >= each.position:
            yield f"position {each.position} follows {before.position}"
        if shown := history.forgotten.intersection(map(int, MAIL.findall(each.line))):
            yield f"{name(each)} has the erased address of customer {min(shown)}"
        if not each.stream.startswith(("order-", "payroll-")):
            continue
        key = each.stream, each.id
        if key in seen:
            yield f"{name(each)} is there twice"
        elif key in sent:
            yield from check_event(history, sent[key], each)
        elif each.stream not in history.deleted or each.has_data:  # or else it is a tombstone
            yield f"{name(each)} {'was given up' if each.id in history.given_up else 'was never sent'}, and is there"
        seen.add(key)
    for key, event in sent.items():
        is_due = event.acknowledged_at is not None and event.acknowledged_at < safe_until
        if is_due and key not in seen and event.stream not in history.deleted:
            yield f"{name(event)} was acknowledged, and is gone"


def check_selection(what: str, expected: list[Event], found: list[Stored]) -> Iterator[str]:
    """A stream or an index has just these events, in the order of their positions."""
    names = [name(each) for each in sorted(expected, key=lambda each: each.position)]
    if names != [name(each) for each in found]:
        yield f"{what} has {[name(each) for each in found][:50]}, and should have {names[:50]}"


def check_receipts(history: History, log: list[Stored]) -> Iterator[str]:
    """The projection emits one for each event of an order, to a stream with the same key."""
    receipts = collections.defaultdict(list)
    for each in log:
        if each.stream.startswith("receipt-") and each.position > history.reset_at:
            receipts[each.stream.replace("receipt-", "order-")].append(each)
    erased_ids = {each.id for each in history.sent() if history.data_of(each) != each.data}
    for order in history.projected():
        if not receipts[order.stream]:
            yield f"{name(order)} has no receipt"
            continue
        receipt = receipts[order.stream].pop(0)
        # Once an order is scavenged, only its id says whose receipt this is: see docs/erasure.md.
        may_be_erased = order.id in erased_ids if order.stream in history.deleted else history.data_of(order) != order.data
        if receipt.data["of"] != order.id if receipt.has_data else not may_be_erased:
            yield f"{name(receipt)} is not the receipt of {name(order)}"
    for receipt in itertools.chain(*receipts.values()):
        yield f"{name(receipt)} is the receipt of nothing"


def check_totals(history: History, state: dict) -> Iterator[str]:
    amounts = [each.amount for each in history.projected()]
    if state != (expected := {"count": len(amounts), "total": sum(amounts)}):
        yield f"the projection's state is {state}, and should be {expected}"


def check_deliveries(history: History, receiver: str, delivered: set[tuple[str, str]]) -> Iterator[str]:
    """At least once, and nothing that the applications have not sent."""
    for each in history.live_orders():
        if each.key not in delivered:
            yield f"{receiver} has not got {name(each)}"
    for stream, event_id in delivered - {each.key for each in history.sent()}:
        if event_id not in history.given_up:
            yield f"{receiver} has got an event of {stream} that was never sent"


def check_table(history: History, rows: list[str]) -> Iterator[str]:
    """Each is "stream|number|amount|mail"."""
    expected = collections.Counter(
        f"{each.stream}|{each.number}|{each.amount}|{''.join(found[0] for found in MAIL.finditer(history.data_of(each)))}"
        for each in history.live_orders())
    for row in collections.Counter(rows) - expected:
        yield f"the table has a row too many: {row}"
    for row in expected - collections.Counter(rows):
        yield f"the table lacks a row: {row}"


def check_residue(history: History, places: dict[str, Iterable[bytes]]) -> Iterator[str]:
    """Each place has the pieces of a file, as it is and unpacked."""
    mail = re.compile(MAIL.pattern.encode())
    for place, pieces in places.items():
        if left := history.forgotten.intersection(int(found) for piece in pieces for found in mail.findall(piece)):
            yield f"{place} has the erased address of customer {min(left)}"
