"""A step: one request, or a few that belong together, drawn from a seed of its own."""

import json
import random
import re
import urllib.parse

from events import EVENTS, JSON
from exchanges import Http, Http2
from values import ADMIN, CLOUD, VALUES, known_id, new_id

ROUND = 150  # steps


class Step:
    def __init__(self, node, seed, number):
        self.node, self.number, self.round = node, number, number // ROUND
        self.random = random.Random(f"{seed}/{number}")
        self.exchanges, self.seconds = [], 30  # to wait for an answer
        # Steps differ in kind: a request with many faults only shows the first.
        self.rarity = self.random.choice([0.02, 0.05, 0.1, 0.3])
        self.optional = self.random.choice([0.1, 0.1, 0.4])
        self.reuses_ids = self.chance(0.2)

    def chance(self, probability):
        return self.random.random() < probability

    def draw(self, name):
        values = self.node.values.get(name, VALUES[name])
        if isinstance(values, str):
            return self.draw(values)
        usual, others = values
        drawn = self.random.choice(others if others and self.chance(self.rarity) else usual)
        if callable(drawn):
            return drawn(self)
        return self.fill(drawn) if isinstance(drawn, str) else drawn

    def fill(self, text, escape=lambda text: text):
        return re.sub(r"\{([\w-]+)\}", lambda name: escape(str(self.draw(name[1]))),
                      text.replace("#", str(self.round)))

    @staticmethod
    def encode(text):
        """A lone surrogate becomes a byte that is no UTF-8."""
        return text.encode(errors="surrogateescape")

    def quote(self, text):
        return urllib.parse.quote(self.encode(text), safe="")

    def message(self, kind):
        """A protobuf message with one case of each oneof.  Some parts are missing."""
        message, described = kind(), kind.DESCRIPTOR
        cases = [self.draw(oneof.full_name) if oneof.full_name in VALUES
                 else self.random.choice(oneof.fields).name for oneof in described.oneofs]
        for field in described.fields:
            is_wanted = field.name in cases or not field.containing_oneof
            if is_wanted and not self.chance(self.rarity / 5):
                self.set_field(message, field)
        return message

    def set_field(self, message, field):
        names = [f"{message.DESCRIPTOR.name}.{field.name}", field.name]
        name = next((each for each in names if each in VALUES), None)
        held, repeated = getattr(message, field.name), field.label == field.LABEL_REPEATED
        if field.message_type and not repeated:
            held.CopyFrom(self.message(type(held)))
        elif field.message_type and field.name != "system_metadata":
            for _ in range(self.random.choice([0, 1, 1, 1, 2, 3])):
                item = held.add()
                item.CopyFrom(self.message(type(item)))
        elif repeated:
            held.extend(self.fit(field, each) for each in self.draw(name))
        elif field.enum_type and not name:
            setattr(message, field.name, self.random.choice(field.enum_type.values).number)
        else:
            name = name or ("flag" if field.type == field.TYPE_BOOL else "setting")
            setattr(message, field.name, self.fit(field, self.draw(name)))

    def fit(self, field, value):
        if isinstance(value, str):
            return self.encode(value)
        if field.cpp_type == field.CPPTYPE_INT32:
            return min(int(value), 2**31 - 1)
        bits = {field.CPPTYPE_UINT32: 32, field.CPPTYPE_UINT64: 64}.get(field.cpp_type)
        return value % 2**bits if bits else value

    def admin(self, method, target, body=None, **headers):
        """A request that prepares others.  Its answer is compared like theirs."""
        headers.setdefault("Content-Type", EVENTS if isinstance(body, list) else JSON)
        exchange = Http(self, "(preparing)", method, target, headers,
                        b"" if body is None else json.dumps(body).encode(), ADMIN)
        exchange.until()
        self.node.catch_up()
        return exchange

    def append(self, stream, *data, kind="placed", known=False):
        return self.admin("POST", f"/streams/{stream}", [
            {"eventId": known_id(self.round, n) if known else new_id(self), "eventType": kind,
             "data": each} for n, each in enumerate(data)])

    def add_account(self, login, *groups):
        self.admin("POST", "/users", {"loginName": login, "password": "pass", "groups": groups})

    def set_metadata(self, stream, metadata):
        self.append(f"{stream}/metadata", metadata, kind="$metadata")

    def hard_delete(self, stream):
        self.admin("DELETE", f"/streams/{stream}", **{"ES-HardDelete": "true"})


def begin_round(s):
    """Write the streams, groups and accounts that values.py names."""
    if s.round == 0:
        s.add_account("alice", "staff")
        s.add_account("ops", "$ops")
        if s.node.settings.get("kurrentdb_accounts"):  # ops was there already
            s.admin("POST", "/users/ops/command/reset-password", {"newPassword": "pass"})
        s.append("fixed", {}, {}, {})
        s.append("a" * 40 + "b", {}, kind="a" * 40 + "b")  # too much for (a+)+$
        s.append("long", *[{"text": "t" * 300}] * 1000)
    for name in "order", "cart", "soft", "gone", "secret", "short":
        s.append(f"{name}-{s.round}", *({"n": n} for n in range(5)), known=True)
    s.append(f"links-{s.round}", *map(s.fill, ["0@order-#", "1@secret-#", "0@gone-#", "9@x"]),
             kind="$>")
    s.set_metadata(f"secret-{s.round}", {"$acl": dict.fromkeys(
        ["$r", "$w", "$d", "$mr", "$mw"], "staff")})
    s.set_metadata(f"short-{s.round}", s.random.choice(
        [{"$maxCount": 2}, {"$tb": 3}, {"$tb": 9}, {"$maxAge": 40}]))
    s.admin("POST", f"/streams/cloud-{s.round}", {
        "specversion": "1.0", "source": "/False", "id": "one", "type": "placed"},
        **{"Content-Type": CLOUD})
    for stream in map(s.fill, ["order-#", "cart-#", "secret-#", "gone-#", "links-#", "$all"]):
        s.admin("PUT", f"/subscriptions/{stream}/billing",
                {"maxRetryCount": 1, "resolveLinktos": True})
    s.admin("GET", s.fill("/subscriptions/order-#/billing/3"), Accept="application/x-ndjson")
    s.admin("POST", s.fill("/subscriptions/order-#/billing/nack?action=park&ids=")
            + f"{known_id(s.round, 0)},{known_id(s.round, 1)}")
    s.admin("DELETE", f"/streams/soft-{s.round}")
    s.hard_delete(f"gone-{s.round}")
    s.add_account(f"user{s.round}")
    read_metrics(s)


def read_metrics(s: Step) -> None:
    """In every round, since few random steps ask for them."""
    Http(s, "GET /metrics", "GET", "/metrics", {}, who=ADMIN).until()
    for target in "/metrics", "/gateway/metrics":
        Http2(s, target, ADMIN).until()
