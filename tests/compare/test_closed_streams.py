"""A caller gets the same responses, whatever the streams that are closed to them contain.

Two nodes get the same random ACLs and readable events, and different closed ones.  Whole
responses are compared, except for clocks and for what docs/access.md says may differ.
The same goes for all that a member of $ops can define.
RILL_SEED chooses the stores, and RILL_STORES how many pairs there are.
"""

import json
import os
import random
import re
import urllib.parse
from collections.abc import Callable, Iterable, Iterator
from typing import Any

import grpc
import pytest

import calls
import groups
import projections
import tcp
from calls import pb
from closed_stores import CATEGORIES, KEYS, STREAMS, VALUES, Acls, event_id, fill_stores
from events import ATOM, JSON, basic, event, get, path, started
from node import Answer, Node, wait_until
from record_calls import NONE, append_records, record
from sse import Feed
from tagged import LINES, item, post_json
from user_indexes import SECONDS, Index, computed, field
from users import create

SEED = os.environ.get("RILL_SEED", "1")
STORES = int(os.environ.get("RILL_STORES", "2"))

TAGS = [f"{key}:{value}" for key in KEYS for value in VALUES]
INDEXES = ["$streams", "$et-$deleted", "$et-$metadata", *(f"$tag-{tag}" for tag in TAGS),
           *(kind + each for kind in ("$ce-", "$category-") for each in CATEGORIES),
           *(kind + each for kind in ("$et-", "$bc-") for each in VALUES)]
PREFIXES = [*STREAMS, "$idx-all", "$idx-user-own", *(f"$idx-user-own:{each}" for each in VALUES),
            *(f"$idx-tag-{tag}" for tag in TAGS),
            *(f"$idx-et-{each}" for each in VALUES), *(f"$idx-ce-{each}" for each in CATEGORIES)]
CLOCKS = r"\d{4}-\d\d-\d\dT[\d:.]+Z|\"1\d{16}\"|(created|created_ms|seconds|nanos): \d+"
COUNTS = r'"(events|streams|searched)": \d+'

Responses = Iterator[tuple[Any, Any]]  # each with its request


class Caller:
    """On one of the two nodes."""

    def __init__(self, node: Node, acls: Acls, is_signed_in: bool, seed: str,
                 name: str = "eve") -> None:
        self.node, self.acls, self.seed = node, acls, seed
        self.login = (name, "pass") if is_signed_in else None
        self.headers = basic(*self.login) if self.login else {}
        self.metadata = [(name.lower(), value) for name, value in self.headers.items()]

    def whole(self, answer: Answer) -> str:
        headers = {name: value for name, value in answer.headers.items()
                   if name not in ("date", "content-length", "x-request-id")}
        text = f"{answer.status} {headers} {answer.body.decode()}"
        return re.sub(COUNTS, "", text.replace(self.node.base, ""))

    def get(self, where: str, accept: str = JSON) -> Answer:
        return get(self.node, where, accept, self.headers)

    def post(self, where: str, document: dict[str, Any]) -> str:
        return self.whole(post_json(self.node, where, document, self.headers))

    def queries(self) -> list[dict[str, Any]]:
        chance = random.Random(self.seed)
        return [{"items": [item(tag)]} for tag in TAGS] + [
            {"items": [item(*chance.sample(TAGS, chance.randrange(3)),
                            types=chance.sample(VALUES, chance.randrange(3)))
                       for _ in range(chance.randint(1, 2))]} for _ in range(30)]

    def guarded_tags(self) -> list[str]:
        """The right to a key lets a condition see closed events; these have none such."""
        return [tag for tag in TAGS if not self.acls.grants_closed_tags(tag.partition(":")[0])]


def without_numbers(lines: Iterable[dict[str, Any]]) -> list[Any]:
    """An entry that shows no event has a number and an id of its index."""
    return [line["data"] if line["streamId"] in INDEXES else {**line, "number": None}
            for line in lines]


def lines_of(answer: Answer) -> list[dict[str, Any]]:
    return [json.loads(line) for line in answer.body.splitlines() if answer.status == 200]


def records_of(entries: list[Any]) -> list[bytes]:
    """What entries show, without the numbers that they have in an index."""
    return [each.event.data + each.link.data for each in entries]


def http_streams(caller: Caller) -> Responses:
    for stream in STREAMS:
        for rest in "?embed=body", "/0", "/head", "/0/forward/2", "/metadata", "/access":
            yield stream + rest, caller.whole(caller.get(path(stream) + rest))


def http_indexes(caller: Caller) -> Responses:
    for index in INDEXES:
        for rest in "/0/forward/2", "?rules=kurrentdb", "?type=v0,v7":
            answer = caller.get(path(index) + rest, LINES)
            yield index + rest, (without_numbers(lines_of(answer)) if answer.status == 200
                                 else caller.whole(answer))
        for rest in "/head", "/metadata", "/access":
            yield index + rest, caller.get(path(index) + rest).status
    for stream in STREAMS:
        yield stream, caller.get(path("$streams") + "?stream=" + stream).headers["vary"]


def http_searches(caller: Caller) -> Responses:
    for rest in ["", *(f"?stream={each}" for each in STREAMS), *(f"?tag={each}" for each in TAGS),
                 *(f"?{how}={each}" for how in ("type", "contains", "where=/value")
                   for each in VALUES),
                 *(f"/filtered?context=streamid&type=prefix&data={each}" for each in PREFIXES)]:
        yield rest, caller.whole(caller.get(path("$all") + rest, ATOM))
    for query in caller.queries():
        for options in {"limit": 1}, {"backwards": True}:
            yield (query, options), caller.post("/query", {"query": query, **options})
    for text in *VALUES, *STREAMS, *CATEGORIES, "1":
        for route in "/search?q=", "/streams?count=2&contains=":
            yield route + text, caller.whole(caller.get(route + text))
    for number in range(50):
        yield number, caller.whole(caller.get(f"/events/{event_id(number)}"))


def http_lists(caller: Caller) -> Responses:
    for route in "/streams?", "/streams?order=recent&", "/indexes/categories?", "/indexes/types?":
        for prefix in "", "v", *CATEGORIES:
            for count in 1, 2, 3, 100:
                where = f"{route}prefix={prefix}&count={count}"
                yield where, caller.whole(caller.get(where))


def http_live_feeds(caller: Caller) -> Responses:
    for where in [*map(path, INDEXES[::3]), *(
            path("$all") + "?query=" + urllib.parse.quote(json.dumps(query))
            for query in caller.queries()[::3])]:
        with Feed(caller.node, where, caller.headers) as feed:
            messages = feed.caught_up() if feed.status == 200 else []
            yield where, without_numbers(each.data for each in messages if not each.event) or (
                feed.status, messages)


def http_conditions(caller: Caller) -> Responses:
    def append(number: int, version: int) -> list[dict[str, Any]]:
        return [{"stream": "own-http", "expectedVersion": version,
                 "events": [event(event_id=event_id(1000 + number))]}]

    for query in caller.queries():
        yield query, caller.post("/streams", {"append": append(0, 999), "failIfEventsMatch": query})
    for n, tag in enumerate(caller.guarded_tags()):
        yield tag, caller.post("/streams", {
            "append": append(n, -2), "failIfEventsMatch": {"items": [item(tag)]}})
    for stream in STREAMS:
        yield stream, caller.post("/streams", {
            "append": [*append(0, 999), {"stream": stream, "expectedVersion": 0}]})


def grpc_outcome(call: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
    try:
        return call(*arguments, **options)
    except grpc.RpcError as error:
        return f"{error.code()} {error.details()}"


def grpc_reads(caller: Caller) -> Responses:
    def read(stream: str | None = None, **options: Any) -> Any:
        messages = client.read(stream, headers=caller.metadata, links=True, **options)
        entries = [each.event for each in messages if each.HasField("event")]
        return records_of(entries) if entries and stream in INDEXES else messages

    def catch_up(**options: Any) -> list[Any]:
        call = client.call_read(calls.read_request(window=1, **options), caller.metadata)
        messages = [next(call)]
        while not messages[-1].HasField("caught_up"):
            messages.append(next(call))
        call.cancel()
        return messages[1:]  # the confirmation has a random id

    with calls.Client(f"{caller.node.host}:{caller.node.port}") as client:
        for stream in None, *STREAMS, *INDEXES:
            yield stream, grpc_outcome(read, stream)
            yield stream, grpc_outcome(read, stream, start="end", back=True, count=1)
        for options in [*({"prefix": [each]} for each in PREFIXES),
                        *({"regex": f"^{each}$", "of_type": True} for each in VALUES)]:
            yield options, grpc_outcome(read, **options)
            yield options, grpc_outcome(catch_up, **options)


def grpc_checks(caller: Caller) -> Responses:
    with calls.Client(f"{caller.node.host}:{caller.node.port}") as client:
        for n, stream in enumerate([*STREAMS, *(f"$tag-{tag}" for tag in caller.guarded_tags())]):
            yield stream, grpc_outcome(
                append_records, client, record("own-grpc", record_id=event_id(1000 + n)),
                checks=[(stream, NONE)], headers=caller.metadata)


def tcp_reads(caller: Caller) -> Responses:
    with tcp.Connection(caller.node.tcp_port, caller.login) as connection:
        for stream in STREAMS + INDEXES:
            page = connection.read(stream, resolve_links=True)
            newest = connection.read_event(stream, -1, links=True)
            if page.events and stream in INDEXES:
                yield stream, (records_of(page.events), records_of([newest.event]))
            else:
                yield stream, (page, newest, connection.ask(
                    tcp.SUBSCRIBE, pb.TcpSubscribe(stream=stream.encode())).message)
        for wanted in [*map(tcp.prefixes, PREFIXES),
                       *(tcp.prefixes(each, of_type=True) for each in VALUES)]:
            for count in 1, 2, 3:
                yield wanted, connection.call(tcp.READ_FILTERED, pb.TcpReadFiltered(
                    commit=0, prepare=0, count=count, filter=wanted))


def http_groups(caller: Caller) -> Responses:
    for index in INDEXES[::3]:
        yield index, caller.whole(caller.get(groups.group(index, "info")))
        groups.make(caller.node, index, startFrom=0, resolveLinktos=True)
        answer = caller.get(groups.group(index, 100), LINES)
        yield index, (answer.status, [line["data"] for line in lines_of(answer)])


def members(document: dict[str, Any], *names: str) -> dict[str, Any]:
    return {name: document.get(name) for name in names}


def use_own_group(caller: Caller, stream: str, name: str, **settings: Any) -> Any:
    """What its creator sees before and after she has taken and parked all that she can."""
    def ask(method: str, *rest: Any, body: str = "", query: str = "") -> Answer:
        return caller.node.request(
            method, groups.group(stream, *rest, name=name) + "?rules=kurrentdb" + query, body,
            {"Content-Type": JSON, "Accept": JSON, **caller.headers})

    def figures() -> Any:
        return {key: value for key, value in ask("GET", "info").json().items()
                if re.search("Count$|^total|^status", key)}

    if (made := ask("PUT", body=json.dumps({"startFrom": 0, **settings}))).status != 201:
        return made.status
    before = figures()
    taken = caller.get(groups.group(stream, 100, name=name), groups.MESSAGES)
    ids = groups.answering_ids(taken) if taken.status != 401 else []
    assert not ids or ask("POST", "nack", query="&action=Park&ids=" + ",".join(ids)).status == 202
    return before, len(ids), figures()


def defined_indexes(caller: Caller) -> Responses:
    sources = [f"rec => rec.value.value == '{each}' && rec.{rest}" for each in VALUES[2::3]
               for rest in ("id != ''", "value.no.member", "schema.name")]
    sources += [computed(source) for source in sources[::2]]
    indexes = [Index(caller.node, f"defined{n}").create(source, field("value"), who=caller.headers)
               for n, source in enumerate(sources)]
    for index in indexes:
        index.filled()
    for each in caller.get("/indexes/user").json()["indexes"]:
        yield each["name"], members(each, "failures", "complete", "lostRight", "rights")
    for index in indexes:
        yield index.name, [each["title"] for each in index.read()]
        yield index.name, use_own_group(
            caller, "$all", index.name, filter={"streamRegex": f"^\\$idx-user-{index.name}"})


def defined_groups(caller: Caller) -> Responses:
    """An index that she may read tells how many closed events it has."""
    def select(name: str, prefix: str) -> Any:
        return use_own_group(caller, "$all", name, filter={"streamRegex": "^\\" + prefix})

    for n, tag in enumerate(caller.guarded_tags()):
        yield tag, use_own_group(caller, f"$tag-{tag}", "defined")
        yield tag, select(f"tag{n}", f"$idx-tag-{tag}")
    for each in VALUES:
        yield each, select(f"missing-{each}", f"$idx-user-missing:{each}")
        yield each, select(f"own-{each}", f"$idx-user-own:{each}")
    yield "an open stream", use_own_group(caller, caller.acls.open[0], "defined")


def defined_projections(caller: Caller) -> Responses:
    handlers = """.when({$init: () => ({seen: []}), $any: (s, e) => {
        if (e.data?.value >= "v4") throw new Error(e.data.value);
        if (e.data?.value) s.seen.push(e.data.value); }})"""

    def status(name: str) -> dict[str, Any]:
        shown = caller.get(f"/projection/{name}").json()
        return shown if shown["progress"] == 100 or "Faulted" in shown["status"] else {}

    for n, source in enumerate(["fromAll()", *(f"fromCategory('{each}')" for each in CATEGORIES),
                                "fromStream('$et-v1')", "fromStream('$bc-v5')"]):
        tried = projections.try_out(caller.node, source + handlers, caller.headers)
        yield source, (tried.status, tried.body)
        for kind in "transient", "continuous":
            name = f"{kind}{n}"
            assert projections.make(
                caller.node, name, source + handlers, kind, caller.headers).status == 201
            shown = wait_until(lambda: status(name), SECONDS, f"{name} has caught up")
            yield name, (members(shown, "stateReason"), caller.get(f"/projection/{name}/state").body)


def defined_connectors(caller: Caller) -> Responses:
    yield "create", caller.post("/connectors/defined", {"settings": {}})
    yield "list", caller.get("/connectors").status


@pytest.fixture(scope="module")
def operators(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Caller]]:
    seed = f"{SEED}/operator"
    acls, folder = Acls(random.Random(seed), True), tmp_path_factory.mktemp("pair")
    with started(Node(folder / "few", projector=True)) as few, \
            started(Node(folder / "many", projector=True)) as many:
        fill_stores([few, many], acls, seed)
        for node in few, many:
            create(node, "olga", groups=["guests", "$ops"])
            Index(node, "own").create("rec => rec.value.value < 'v4' || rec.value.no.member", field("value"))
            wait_until(lambda: "rill-projector: serves" in node.output, SECONDS, "the projector runs")
        yield [Caller(node, acls, True, seed, "olga") for node in (few, many)]


@pytest.fixture(scope="module", params=range(STORES))
def callers(request: pytest.FixtureRequest,
            tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Caller]]:
    seed, is_signed_in = f"{SEED}/{request.param}", request.param % 2 == 0
    acls, folder = Acls(random.Random(seed), is_signed_in), tmp_path_factory.mktemp("pair")
    with started(Node(folder / "few", tcp=True)) as few, \
            started(Node(folder / "many", tcp=True)) as many:
        fill_stores([few, many], acls, seed)
        for index in [Index(node, "own").create("", field("value")) for node in (few, many)]:
            index.filled()
        yield [Caller(node, acls, is_signed_in, seed) for node in (few, many)]


# Groups come last, since they write events at their own pace.
@pytest.mark.parametrize("ask", [
    http_streams, http_indexes, http_searches, http_lists, http_live_feeds, grpc_reads,
    tcp_reads, http_conditions, grpc_checks, http_groups])
def test_responses_do_not_depend_on_closed_streams(
        callers: list[Caller], ask: Callable[[Caller], Responses]) -> None:
    compare(callers, ask)


@pytest.mark.parametrize("ask", [
    defined_indexes, defined_groups, defined_projections, defined_connectors])
def test_nothing_that_an_operator_defines_depends_on_closed_streams(
        operators: list[Caller], ask: Callable[[Caller], Responses]) -> None:
    compare(operators, ask)


def compare(callers: list[Caller], ask: Callable[[Caller], Responses]) -> None:
    few, many = ([(request, " ".join(re.sub(CLOCKS, "", str(response)).split()))
                  for request, response in ask(caller)] for caller in callers)
    assert len({response for _, response in few}) > 1, "all requests had the same outcome"
    differences = [f"{request}\n- {one}\n+ {other}"
                   for (request, one), (_, other) in zip(few, many, strict=True) if one != other]
    if differences:
        pytest.fail(f"{len(differences)} differ:\n" + "\n".join(differences[:3]), pytrace=False)
