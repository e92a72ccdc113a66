"""Random ACLs and events for two stores that differ only in streams that a caller cannot read."""

import random
import uuid
from typing import Any

from events import ADMIN, BYTES, event, path, post, write
from node import Node
from tagged import set_rules
from users import create

CATEGORIES = ["a", "b", "c", "d"]
STREAMS = [f"{category}-{n}" for category in CATEGORIES for n in range(4)]
VALUES = [f"v{n}" for n in range(8)]  # as types, correlation ids and values of tags
OPEN_VALUES = VALUES[:4]  # readable events have no others
KEYS = [*CATEGORIES, "every", "given"]  # by a rule for one category, for all, and by none
RULES = [{"tag": "every", "from": "/value"},
         *({"tag": each, "category": each, "from": "/value"} for each in CATEGORIES)]
ROLES = ["$all", "$accounts", "guests", "staff"]
ROUNDS = 6


def event_id(number: int) -> str:
    return str(uuid.UUID(int=number + 1))


class Acls:
    """They are the same in both stores.  The caller is eve, or anonymous."""

    def __init__(self, chance: random.Random, is_signed_in: bool) -> None:
        self.roles = ROLES[:3] if is_signed_in else ROLES[:1]
        self.default = chance.choice(["$all", *ROLES])
        self.of_category = dict(zip(chance.sample(CATEGORIES, 3),
                                    ["$all", "staff", chance.choice(ROLES)]))
        self.of_stream = dict(zip(chance.sample(STREAMS, 3),
                                  ["staff", *chance.choices(ROLES, k=2)]))
        self.of_key = {chance.choice(KEYS): chance.choice(ROLES)}
        self.open = [each for each in STREAMS if self.of_stream.get(
            each, self.category_role(each[0])) in self.roles]
        self.closed = [each for each in STREAMS if each not in self.open]

    def category_role(self, category: str) -> str:
        return self.of_category.get(category, self.default)

    def grants_closed_tags(self, key: str) -> bool:
        """Whether the caller has the right to a key that closed events can have."""
        categories = [key] if key in CATEGORIES else CATEGORIES
        needed = [self.of_key[key]] if key in self.of_key else [] if key == "given" else map(
            self.category_role, categories)
        return set(needed) <= set(self.roles) and any(
            each[0] in categories for each in self.closed)

    def apply(self, node: Node) -> None:
        def acls(roles: dict[str, str]) -> dict[str, Any]:
            return {name: {"$r": role, "$mr": role, "$w": role} for name, role in roles.items()}

        create(node, "eve", groups=["guests"])
        set_rules(node, *RULES, settings={
            **acls({"$userStreamAcl": self.default}),
            "$categoryAcl": acls({**self.of_category, "own": "$all"}),
            "$tagAcl": {key: {"$r": role} for key, role in self.of_key.items()}})
        for stream, acl in acls(self.of_stream).items():
            assert post(node, path(stream, "metadata"),
                        [event({"$acl": acl}, "$metadata", event_id(999))], ADMIN).status == 201


def write_event(node: Node, chance: random.Random, stream: str, values: list[str]) -> None:
    """An event or a link.  The stream may be deleted for good, or know the id."""
    identifier = event_id(chance.randrange(200))
    if chance.random() < .15:
        answer = node.request("POST", path(stream), f"0@{chance.choice(STREAMS)}", {
            "Content-Type": BYTES, "ES-EventType": "$>", "ES-EventId": identifier, **ADMIN})
    else:
        data, kind, tag, correlation = chance.choices(values, k=4)
        answer = post(node, path(stream), [event({"value": data}, kind, identifier, metadata={
            "$tags": [f"given:{tag}"], "$correlationId": correlation})], ADMIN)
    assert answer.status in (201, 410), answer.body


def change_closed_stream(node: Node, chance: random.Random, acls: Acls) -> None:
    stream = chance.choice(acls.closed)
    if chance.random() < .85:
        write_event(node, chance, stream, VALUES)
    else:
        answer = node.request("DELETE", path(stream), headers={
            "ES-HardDelete": chance.choice(["true", "false"]), **ADMIN})
        assert answer.status in (204, 404, 410), answer.body


def align_positions(nodes: list[Node]) -> None:
    """Positions may differ.  With equal ones, whole responses can be compared."""
    ends = [int(write(node, "$padding", [event()], ADMIN).headers["es-position"])
            for node in nodes]
    for node, end in zip(nodes, ends):
        write(node, "$padding", [event() for _ in range(max(ends) + 1 - end)], ADMIN)


def fill_stores(nodes: list[Node], acls: Acls, seed: str) -> None:
    """The first store gets few closed events, so that most of their indexes are absent."""
    align_positions(nodes)
    for node in nodes:
        acls.apply(node)
    for turn in range(ROUNDS):
        for node, changes in zip(nodes, (turn % 2, 4)):
            shared = random.Random(f"{seed}/{turn}")
            for stream in shared.choices(acls.open, k=3):
                write_event(node, shared, stream, OPEN_VALUES)
            secret = random.Random(f"{seed}/{turn}/{changes}")
            for _ in range(changes):
                change_closed_stream(node, secret, acls)
        align_positions(nodes)
