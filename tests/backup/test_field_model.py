"""Random events, fields and erasures against a model, through kills, failovers and restores.

The model keeps each document as a tree that prints its exact bytes.  RILL_SEED varies the run, and RILL_KILLS sets
the number of rounds, each of which kills a node.
"""

import concurrent.futures
import dataclasses
import http.client
import json
import os
import random
import re
import time
from collections.abc import Iterable

from erasing import ERASED_BYTES, ask
from events import ADMIN, BYTES, get, new_id, path, post
from node import Node, wait_until
from residue import readable_parts
from shipping import SECONDS, Site, await_master, await_serving, await_shipped, crash, ctl, parts_of_object, read, succeeded

NAMES = {"a": '"a"', "b": '"\\u0062"', "c/d": '"c/d"', "~": '"~"', "*": '"*"', "0": '"0"'}
TYPES, STREAMS, TAGS = ["placed", "paid", "noted"], ["order-1", "order-2", "order-3"], ["who:1", "who:2"]
VALUE = re.compile(rb"Val[0-9a-f]{12}")


@dataclasses.dataclass
class Tree:
    """A scalar is its text.  A container has its brackets as text, and children with their names."""

    text: str
    children: list[tuple[str, "Tree"]] | None = None
    blank: str = ""

    def __str__(self) -> str:
        if self.children is None:
            return self.text
        items = (f"{NAMES.get(name, json.dumps(name))}:{self.blank}{child}" if self.text == "{}" else str(child)
                 for name, child in self.children)
        return self.text[0] + f",{self.blank}".join(items) + self.text[1]

    def erase(self, steps: list[str], value: str) -> None:
        if not steps and self.text != "null":
            self.text, self.children = value, None
        for name, child in self.children or []:
            if steps[0] == name or (steps[0], self.text) == ("*", "[]"):
                child.erase(steps[1:], value)


def grow(dice: random.Random, depth: int, kind: str = "") -> Tree:
    kind = kind or dice.choice(["{}", "[]", "", ""] if depth > 0 else [""])
    if not kind:
        secret = f'"Val{dice.getrandbits(48):012x}"'
        return Tree(dice.choice([secret] * 5 + ["null", "1.50", "12345678901234567890123", '"\\u0000\\ud83d"']))
    count = dice.randrange(5)
    names = dice.choices(list(NAMES), k=count) if kind == "{}" else map(str, range(count))
    return Tree(kind, [(name, grow(dice, depth - 1)) for name in names], dice.choice(["", " ", "\t "]))


@dataclasses.dataclass
class Event:
    stream: str
    number: int
    type: str
    tag: str
    data: Tree
    metadata: Tree
    position: int = 0
    is_erased: bool = False
    is_marked: bool = False

    def texts(self) -> tuple[bytes, bytes]:
        return (b"", ERASED_BYTES) if self.is_erased else (str(self.data).encode(), str(self.metadata).encode())

    def erase(self, fields: list[dict]) -> None:
        before = self.texts()
        for field in fields:
            steps = [step.replace("~1", "/").replace("~0", "~") for step in field["field"].split("/")[1:]]
            getattr(self, field["in"]).erase(steps, json.dumps(field["value"]))
        self.is_marked |= self.texts() != before


class Model:
    def __init__(self, seed: str) -> None:
        self.dice = random.Random(seed)
        self.events: list[Event] = []
        self.written: set[bytes] = set()
        self.personal = {kind: self.choose_fields() for kind in TYPES[:2]}

    def choose_fields(self) -> list[dict]:
        def pointer() -> str:
            steps = self.dice.choices([*NAMES, "*", "1"], k=self.dice.choice([1, 1, 2, 2, 3]))
            return "".join("/" + step.replace("~", "~0").replace("/", "~1") for step in steps)

        return [{"field": pointer(), "in": self.dice.choice(["data", "data", "metadata"]),
                 "value": self.dice.choice([None, None, "gone", 0, []])} for _ in range(self.dice.randint(1, 3))]

    def append(self, node: Node) -> None:
        stream, tag = self.dice.choice(STREAMS), self.dice.choice(TAGS)
        new = Event(stream, sum(each.stream == stream for each in self.events), self.dice.choice(TYPES), tag,
                    grow(self.dice, 3, "{}"), grow(self.dice, 1, "{}"))
        new.metadata.children.append(("$tags", Tree(f'["{tag}"]')))
        body = f'[{{"eventId":"{new_id()}","eventType":"{new.type}","data":{new.data},"metadata":{new.metadata}}}]'
        assert post(node, path(stream), body).status == 201
        new.position = next(line["position"] for line in read(node, stream) if line["eventNumber"] == new.number)
        self.events.append(new)
        self.written |= set(VALUE.findall(body.encode()))

    def erase(self) -> dict:
        """Erase something here, and return the request that does the same."""
        one = self.dice.choice(self.events)
        request = self.dice.choice([{"stream": one.stream, "number": one.number}, {"stream": one.stream}, {"tag": one.tag}])
        chosen = [each for each in self.events if all(getattr(each, name) == wanted for name, wanted in request.items())]
        if "number" in request and self.dice.random() < 0.5:
            one.is_erased = True
            return request
        more = {"personal": True} if self.dice.random() < 0.2 else {"fields": self.choose_fields()}
        for each in chosen:
            each.erase(more.get("fields") or self.personal.get(each.type, []))
        return request | more

    def kept(self) -> set[bytes]:
        return values_in(text for each in self.events for text in each.texts())

    def check(self, node: Node, until: int | None = None) -> None:
        wanted = [each for each in self.events if until is None or each.position <= until]
        lines = {(line["streamId"], line["eventNumber"]): line for stream in STREAMS for line in read(node, stream)}
        assert len(lines) == len(wanted)
        for each in wanted:
            line = lines[each.stream, each.number]
            assert (line["position"], line["eventType"], "isRedacted" in line, "hasErasedFields" in line) == (
                each.position, each.type, each.is_erased, each.is_marked and not each.is_erased)
            assert get(node, path(each.stream, each.number), BYTES, ADMIN).body == each.texts()[0]
            assert line["metadata"] == json.loads(each.texts()[1])


def try_erasure(node: Node, request: dict) -> bool:
    try:
        answer = ask(node, request)
    except (OSError, http.client.HTTPException):
        return False
    assert answer.status in (200, 307, 500, 502, 503) or b"None of these events has any" in answer.body, answer.body
    return answer.status in (200, 400)


def erase_amid_a_kill(model: Model, nodes: list[Node]) -> None:
    request, master = model.erase(), await_master(nodes)
    victim, asked = model.dice.choice([master, *nodes]), model.dice.choice(nodes)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        pool.submit(try_erasure, asked, request)
        time.sleep(model.dice.random() / 100)
        crash(victim)
    survivors = [node for node in nodes if node is not victim]
    wait_until(lambda: try_erasure(await_master(survivors), request), SECONDS, "the erasure is repeated")
    victim.launch()
    await_serving(victim)


def values_in(parts: Iterable[bytes]) -> set[bytes]:
    return {value for part in parts for value in VALUE.findall(part)}


def check_restore(site: Site, model: Model) -> None:
    moment = model.dice.choice(model.events).position
    restored = site.restore("--until", moment)
    model.check(restored, moment)
    restored.stop()


def test_every_node_and_every_restore_agrees_with_the_model(site: Site) -> None:
    model, nodes = Model(os.environ.get("RILL_SEED", "1")), site.cluster()
    settings = [{"eventId": new_id(), "eventType": "settings", "data": {"$personalFields": model.personal}}]
    assert post(await_master(nodes), path("$settings"), settings, ADMIN).status == 201
    for _ in range(int(os.environ.get("RILL_KILLS", "2"))):
        master = await_master(nodes)
        for _ in range(25):
            model.append(master)
        for _ in range(8):
            request = model.erase()
            wait_until(lambda request=request: try_erasure(model.dice.choice(nodes), request), SECONDS, "it is erased")
        erase_amid_a_kill(model, nodes)
        await_shipped(await_master(nodes))
        check_restore(site, model)

    succeeded(ctl(await_master(nodes), "purge"))
    kept = model.kept()
    assert kept and kept < model.written
    for node in nodes:
        model.check(node)
        succeeded(ctl(node, "verify"))
        assert values_in(part for file in node.data.rglob("*") if file.is_file() for part in readable_parts(file)) == kept
    assert values_in(part for data in site.bucket.objects().values() for part in parts_of_object(data)) == kept
    check_restore(site, model)
