"""A filter on $all that uses the indexes finds what one that scans finds."""

import json
import os
import random
import re
import uuid

import pytest

from calls import Client, event
from events import ADMIN
from node import rillctl
from test_subscribe import SIGNED_IN

CATEGORIES = ["order", "orders", "bill", "long" * 10]
TYPES = ["placed", "paid", "order", "long" * 10]
TOMBSTONE_NUMBER = 2**63 - 1

# The first of each pair is looked up.  The lookahead makes the second scan.
FILTERS = [
    ({"prefix": prefixes},
     {"regex": f"^(?=.)({'|'.join(map(re.escape, prefixes))})"})
    for prefixes in [[f"{each}-"] for each in CATEGORIES] + [
        ["order-a-"], ["order-", "bill-b", "order-a"], ["none-"]]
] + [
    ({"regex": f"^({names})$", "of_type": of_type},
     {"regex": f"^(?=.)({names})$", "of_type": of_type})
    for names, of_type in [(each, True) for each in TYPES] + [
        ("placed|paid", True), ("order-a-1|bill-b-2", False)]]


def ctl(node, *arguments):
    status, output = rillctl(node.data / "run/rill.json", *arguments)
    assert status == 0, output


class History:
    """Writes of every kind, to streams of which some are closed or deleted."""

    def __init__(self, client, chance):
        self.client, self.chance = client, chance
        self.streams = [f"{category}-{part}-{n}" for category in CATEGORIES
                        for part in "ab" for n in range(4)] + ["order", "-order"]

    def write(self, stream, *events):
        self.client.append(stream, *events, headers=SIGNED_IN)

    def events(self):
        return [event(kind=self.chance.choice(TYPES))
                for _ in range(self.chance.randint(1, 9))]

    def link(self):
        target = self.chance.choice(self.streams + ["nowhere-1", "$order-a-1"])
        text = self.chance.choice([f"{self.chance.randrange(6)}@{target}"] * 5 + ["odd"])
        return event(text.encode(), "$>", json=False)

    def metadata(self):
        document = self.chance.choice([
            {"$maxCount": 2}, {"$tb": 3}, {"$tb": TOMBSTONE_NUMBER}, {},
            {"$acl": {"$r": "$admins"}}])
        return event(json.dumps(document).encode(),
                     self.chance.choice(["$metadata", "$metadata", "paid"]))

    def step(self):
        stream = self.chance.choice(self.streams)
        what = self.chance.choices(
            ["events", "link", "metadata", "system", "Delete", "Tombstone"],
            [10, 6, 3, 3, 2, 1])[0]
        if what == "events":
            self.write(stream, *self.events())
        elif what == "link":
            self.write(stream, self.link())
        elif what == "metadata":
            self.write(f"$${stream}", self.metadata())
        elif what == "system":
            self.write(f"${stream}", *self.events(), self.link())
        else:
            self.write(stream, *self.events())
            self.client.delete(stream, method=what, headers=SIGNED_IN)
        if what == "Tombstone":
            self.streams.remove(stream)
            self.streams.append(f"{stream}x")


def import_oddities(node, file):
    """What only an import writes: old links, and tombstones of any type."""
    lines = [
        {"stream": "bill-old", "number": 0, "type": "paid", "data": {}},
        {"stream": "order-old", "number": 0, "type": "$>",
         "dataText": "0@bill-old", "inCategory": False},
        {"stream": "order-gone", "number": TOMBSTONE_NUMBER,
         "type": "paid", "data": {}}]
    file.write_text("".join(
        json.dumps({"id": str(uuid.uuid4()), **each}) + "\n" for each in lines))
    ctl(node, "import", file)


def read(client, **how):
    return [each.event for each in client.read(**how) if each.HasField("event")]


def compare(client, chance):
    end = client.append("end", event()).appended.position.commit
    found = 0
    for indexed, scanning in FILTERS:
        for who in SIGNED_IN, ():
            for where in ({}, {"start": "end", "back": True},
                          {"start": chance.randrange(end), "count": chance.randint(1, 80),
                           "back": chance.random() < 0.5, "links": chance.random() < 0.5}):
                wanted = read(client, headers=who, **where, **scanning)
                assert read(client, headers=who, **where, **indexed) == wanted, (
                    indexed, who, where)
                found += len(wanted)
    assert found > 0


def test_an_indexed_filter_finds_what_a_scan_finds(node_factory, tmp_path):
    seed = int(os.environ.get("RILL_SEED", "1"))
    print("RILL_SEED", seed)
    chance, node = random.Random(seed), node_factory(password_cost=1)
    with Client(f"{node.host}:{node.port}") as client:
        history = History(client, chance)
        for _ in range(200):
            history.step()
        import_oddities(node, tmp_path / "odd.jsonl")
        compare(client, chance)
        assert node.request("PUT", "/projection/%24by_category/query", "last\n-", {
            "Content-Type": "application/json", **ADMIN}).status == 200
        ctl(node, "scavenge")
        for _ in range(100):
            history.step()
        compare(client, chance)
    ctl(node, "verify")


@pytest.mark.parametrize("query", ["context=streamid&type=prefix&data={}-",
                                   "context=eventtype&type=regex&data=%5E{}%24"],
                         ids=["category", "type"])
def test_one_page_reaches_further_than_a_scan_would(node, query):
    rare = uuid.uuid4().hex
    with Client(f"{node.host}:{node.port}") as client:
        client.append(f"{rare}-1", event(kind=rare))
        client.append(f"not{rare}", *(event() for _ in range(5100)))
    answer = node.request("GET", "/streams/%24all/filtered?" + query.format(rare),
                          headers={"Accept": "application/json"})
    assert [each["title"] for each in answer.json()["entries"]] == [f"0@{rare}-1"]
