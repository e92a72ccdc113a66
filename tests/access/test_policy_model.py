"""Random policies against a model of KurrentDB's rules, by HTTP, gRPC and TCP.

RILL_SEED chooses them, and RILL_POLICIES says how many.
"""

import dataclasses
import os
import pathlib
import random
from collections.abc import Callable

import grpc

import calls
import tcp
from events import ADMIN, basic, event, get, path, post, set_metadata, write
from node import Node
from stream_policies import ON
from tokens import Key, bearer, issuer, key_set
from users import call, create

RIGHTS = ["$r", "$w", "$d", "$mr", "$mw"]
PREFIXES = ["a", "a-", "a-1", "ab", "A", "é", "$", "$x", "$x-1", "$$", "$et-", "b-"]
STEMS = ["a-1", "a-2", "ab-1", "A-1", "é-1", "b-1", "c", "$x-1", "$x-2", "$y"]
ROLES = ["$all", "$ops", "$admins", "$accounts", "red", "Red", "blue", "ann", "Ann", "$token:corp:ann"]


@dataclasses.dataclass
class Caller:
    login: str | None
    groups: list[str]
    headers: dict[str, str]
    by_tcp: tuple[str, str] | str | None


def draw_policy(chance: random.Random) -> dict:
    policies = {name: {right: chance.sample(ROLES, chance.randrange(5)) for right in RIGHTS} for name in "pqrs"}
    return {"streamPolicies": policies,
            "streamRules": [{"startsWith": chance.choice(PREFIXES), "policy": chance.choice("pqrs")}
                            for _ in range(chance.randrange(8))],
            "defaultStreamRules": {"userStreams": chance.choice("pqrs"), "systemStreams": chance.choice("pqrs")}}


def deciding_policy(document: dict, stream: str) -> str:
    default = document["defaultStreamRules"]["systemStreams" if stream[0] == "$" else "userStreams"]
    return next((rule["policy"] for rule in document["streamRules"] if stream.startswith(rule["startsWith"])), default)


def allows(document: dict, who: Caller, stream: str, right: str) -> bool:
    roles = {"$admins", *document["streamPolicies"][deciding_policy(document, stream)][right]}
    return who.login is not None and (
        ("$all" in roles and who.groups != ["$ops"]) or bool(roles & {who.login, *who.groups}))


def by_http(node: Node, who: Caller, stream: str, right: str) -> bool:
    where = path(stream, "metadata") if "m" in right else path(stream)
    answer = (post(node, where, [event({}, "$metadata")], who.headers) if right[-1] == "w" else
              node.request("DELETE" if right == "$d" else "GET", where, headers=who.headers))
    assert answer.status in (200, 201, 204, 401, 404), answer.body
    return answer.status != 401


def by_grpc(client: calls.Client, who: Caller, stream: str, right: str) -> bool:
    name, headers = "$$" * ("m" in right) + stream, [(k.lower(), v) for k, v in who.headers.items()]
    try:
        if right[-1] == "w":
            client.append(name, calls.event(), headers=headers)
        else:
            (client.delete if right == "$d" else client.read)(name, headers=headers)
    except grpc.RpcError as error:
        assert error.code() == grpc.StatusCode.PERMISSION_DENIED
        return False
    return True


def by_tcp(connection: tcp.Connection, who: Caller, stream: str, right: str) -> bool:
    name = "$$" * ("m" in right) + stream
    if right[-1] == "r":
        read = connection.call(tcp.READ, calls.pb.TcpReadStream(stream=name.encode(), count=1, **{"from": 0}), who.by_tcp)
        return read.result != read.DENIED
    done = connection.delete(name, who=who.by_tcp) if right == "$d" else connection.append(name, tcp.event(), who=who.by_tcp)
    return {tcp.DONE: True, tcp.DENIED: False}[done.result]


def make_callers(node: Node, key: Key) -> list[Caller]:
    callers = [Caller(None, [], {}, None)]
    for login, groups in {"ann": [], "bob": ["red"], "otto": ["$ops"], "olga": ["$ops", "blue"], "ada": ["$admins"]}.items():
        create(node, login, groups=groups)
        token = key.sign(sub=login, roles=groups)
        callers += [Caller(login, groups, basic(login, "pass"), (login, "pass")),
                    Caller(f"$token:corp:{login}", groups, bearer(token), token)]
    return callers


def check_index(node: Node, document: dict, who: Caller) -> None:
    answer = get(node, path("$et-listed"), headers=who.headers)
    assert (answer.status != 401) == allows(document, who, "$et-listed", "$r")
    if answer.status != 401:
        shown = {entry["title"][2:] for entry in answer.json()["entries"]} if answer.status == 200 else set()
        assert shown == {stem for stem in STEMS if stem[0] != "$" and allows(document, who, stem, "$r")}


def test_every_protocol_and_the_explanation_agree_with_the_model(node_factory: Callable, key: Key,
                                                                 tmp_path: pathlib.Path) -> None:
    chance = random.Random(os.environ["RILL_SEED"])
    (tmp_path / "keys").write_text(key_set(key))
    node = node_factory(tcp=True, workers=2, durability="os", issuers=[issuer(keys_file=str(tmp_path / "keys"))])
    callers, outcomes = make_callers(node, key), set()
    for stem in STEMS:
        write(node, stem, [event({}, "listed")], ADMIN)
    write(node, ON[0], [event(ON[2], ON[1])], ADMIN)
    with calls.Client(f"{node.host}:{node.port}") as client, tcp.Connection(node.tcp_port) as connection:
        for _ in range(int(os.environ.get("RILL_POLICIES", "20"))):
            document = draw_policy(chance)
            assert post(node, path("$policies") + "?rules=kurrentdb", [event(document, "$policy-updated")], ADMIN).status == 201
            for who in callers:
                check_index(node, document, who)
                stream, right = chance.choice(STEMS) + "x", chance.choice(RIGHTS)
                expected = allows(document, who, stream, right)
                outcomes.add((right, expected))
                for attempt, target in (by_http, node), (by_grpc, client), (by_tcp, connection):
                    set_metadata(node, stream, {"$acl": {right: [] if expected else "$all"}}, ADMIN)
                    assert attempt(target, who, stream, right) == expected, (attempt, who, stream, right, document)
                told = call(node, "POST", "/access", {"stream": stream}, who.headers).json()["decisions"]
                assert [(each["allowed"], each["policy"]) for each in told] == [
                    (allows(document, who, stream, each), deciding_policy(document, stream)) for each in RIGHTS]
    assert len(outcomes) == 2 * len(RIGHTS)
