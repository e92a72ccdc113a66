"""Which tokens are accepted, and as whom, by HTTP, gRPC and TCP."""

import hmac
import json
import time
from collections.abc import Callable

import grpc
import pytest
from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

import calls
import projections
import tcp
from events import ADMIN, event, get, path, post, set_metadata, write
from node import Node, wait_until
from tokens import Key, bearer, encode, identify, metadata
from users import make_user


def with_header(token: str, **header: str) -> str:
    """Without its signature."""
    return encode(json.dumps(header).encode()) + "." + token.split(".")[1]


def with_public_key_as_secret(key: Key) -> str:
    text = with_header(key.sign(), alg="HS256", kid=key.name)
    secret = key.private.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo)
    return text + "." + encode(hmac.digest(secret, text.encode(), "sha256"))


def tampered(key: Key) -> str:
    return key.sign(roles=["$admins"]).rpartition(".")[0] + "." + key.sign().rpartition(".")[2]


def with_own_key() -> str:
    key = Key()
    return key.sign({"jwk": key.jwk})


BAD = {
    "expired": (lambda k: k["ES256"].sign(seconds=-1), "it has expired"),
    "endless": (lambda k: k["ES256"].sign(exp=None), "no expiry time"),
    "expiry as text": (lambda k: k["ES256"].sign(exp="9999999999"), "no expiry time"),
    "early": (lambda k: k["ES256"].sign(nbf=time.time() + 1000), "not valid yet"),
    "unsigned": (lambda k: with_header(k["ES256"].sign(), alg="none") + ".", "not signed"),
    "signature cut off": (lambda k: k["ES256"].sign().rpartition(".")[0] + ".", "not signed"),
    "zero signature": (lambda k: k["ES256"].sign().rpartition(".")[0] + "." + encode(bytes(64)), "signature is wrong"),
    "other audience": (lambda k: k["ES256"].sign(aud=["rill2", "RILL"]), "another audience"),
    "no audience": (lambda k: k["ES256"].sign(aud=None), "no audience"),
    "other issuer": (lambda k: k["ES256"].sign(iss="https://id.example/"), "issuer is not trusted"),
    "another issuer's key": (lambda k: k["partner"].sign(), "signature is wrong"),
    "public key as secret": (lambda k: with_public_key_as_secret(k["RS256"]), "algorithm is not one of"),
    "second algorithm": (lambda k: k["RS256"].sign({"alg": "PS256"}), "for another algorithm"),
    "other curve": (lambda k: k["ES384"].sign({"alg": "ES256"}), "for another algorithm"),
    "own key": (lambda k: with_own_key(), "signature is wrong"),
    **{f"tampered {name}": (lambda k, name=name: tampered(k[name]), "signature is wrong")
       for name in ("RS256", "PS256", "ES256", "EdDSA")},
    **{f"{name} key": (lambda k, name=name: k[name].sign(), "no usable key") for name in ("short", "encrypting", "off-curve")},
    "oversized": (lambda k: k["ES256"].sign(padding="x" * 13000), "longer than 16384"),
    "critical header": (lambda k: k["ES256"].sign({"crit": ["new"], "new": 1}), "extension"),
    "logout token": (lambda k: k["ES256"].sign({"typ": "logout+jwt"}), "wrong type"),
    "untyped logout token": (lambda k: k["ES256"].sign(events={}), "logout"),
    "not the required type": (lambda k: k["partner"].sign(iss="partner"), "wrong type"),
    "bound to a key": (lambda k: k["ES256"].sign(cnf={"jkt": "x"}), "not a bearer token"),
    "repeated claim": (lambda k: k["ES256"].sign_bytes(b'{"aud": "a", "aud": "rill"}'), "malformed"),
    "UTF-16": (lambda k: k["ES256"].sign_bytes("{}".encode("utf-16")), "malformed"),
    "NUL in a name": (lambda k: k["ES256"].sign(sub="ann\0x"), "malformed"),
    "line end in a name": (lambda k: k["ES256"].sign(sub="ann\nx"), "control characters"),
    "nameless": (lambda k: k["ES256"].sign(sub=None), "lacks the claim"),
    "unverified address": (lambda k: k["partner"].sign({"typ": "at+jwt"}, iss="partner", email="a@b", email_verified=False),
                           "not verified"),
    "too many roles": (lambda k: k["ES256"].sign(roles=[str(n) for n in range(257)]), "too many roles"),
    "opaque": (lambda k: "2YotnFZFEjr1zCsicMWpAA", "three parts"),
}


@pytest.mark.parametrize("make, reason", BAD.values(), ids=BAD)
def test_a_bad_token_is_refused_with_the_reason(node: Node, client: calls.Client, keys: dict, make: Callable,
                                                reason: str) -> None:
    token = make(keys)
    answer = get(node, path("open"), headers=bearer(token))
    assert answer.status == 401 and reason in answer.body.decode()
    assert "invalid_token" in answer.headers["www-authenticate"]
    with pytest.raises(grpc.RpcError) as refusal:
        client.read("open", headers=metadata(token))
    assert refusal.value.code() == grpc.StatusCode.UNAUTHENTICATED and reason in refusal.value.details()
    with tcp.Connection(node.tcp_port) as connection:
        assert reason in connection.expect(tcp.NOT_AUTHENTICATED, connection.send(tcp.AUTHENTICATE, who=token))
    wait_until(lambda: reason in node.output, 10, "the log has the reason")
    assert token[-20:] not in node.output


@pytest.mark.parametrize("algorithm", ["RS256", "RS512", "PS256", "ES256", "ES384", "ES512", "EdDSA"])
def test_a_token_has_its_roles_by_every_protocol(node: Node, client: calls.Client, keys: dict, name: str,
                                                 algorithm: str) -> None:
    set_metadata(node, name, {"$acl": {"$w": "sales"}})
    token = keys[algorithm].sign(roles=["sales"], aud=["other", "rill"], padding="x" * 11000)
    assert post(node, path(name), [event()], bearer(keys[algorithm].sign())).status == 401
    write(node, name, [event()], bearer(token))
    client.append(name, calls.event(), headers=metadata(token))
    with tcp.Connection(node.tcp_port, who=token) as connection:
        assert connection.append(name, tcp.event()).last == 2
        assert connection.append(name, tcp.event(), who=keys[algorithm].sign()).result == tcp.DENIED


def test_with_a_map_only_its_roles_count(node: Node, keys: dict) -> None:
    token = keys["partner"].sign({"typ": "application/at+JWT"}, iss="partner", email="zoë@b.example", roles=["dba"],
                                 realm_access={"roles": ["$admins", "dba", 7]}, scope="openid orders:read")
    assert identify(node, token) == ["$token:partner:zoë@b.example", "$ops", "staff", "sales"]


def test_the_members_of_an_object_are_roles(node: Node, key: Key) -> None:
    zitadels = {"shop": {"1001": "corp.example"}, "audit": True, "$admins": False, "$ops": None}
    for roles in zitadels, [zitadels]:
        assert identify(node, key.sign(roles=roles))[1:] == ["shop", "audit"]


def test_a_role_imitates_neither_a_name_nor_a_built_in_group(node: Node, key: Key) -> None:
    assert identify(node, key.sign(roles=["$Token:corp:bob", "$Admins", "Sales Team"])) == ["$token:corp:ann", "Sales Team"]


def test_a_name_is_neither_an_account_nor_a_role(node: Node, key: Key, name: str) -> None:
    login, _ = make_user(node)
    set_metadata(node, name, {"$acl": {"$w": [login, "sales", "$token:corp:bob"]}})
    for subject in login, "sales", "admin", "$admins", "Bob":
        assert post(node, path(name), [event()], bearer(key.sign(sub=subject))).status == 401
    assert get(node, f"/users/{login}", "application/json", bearer(key.sign(sub=login))).status == 401
    write(node, name, [event()], bearer(key.sign(sub="bob")))


def test_a_projection_reads_with_the_roles_of_its_owners_token(node: Node, key: Key) -> None:
    wait_until(lambda: "rill-projector: serves" in node.output, 60, "the projector runs")
    for stream, reader in ("owned-1", "hr"), ("owned-2", "sales"):
        set_metadata(node, stream, {"$acl": {"$r": reader}})
        write(node, stream, [event()], ADMIN)
    source = "fromCategory('owned').when({$init: () => [], tested: (s, e) => [...s, e.streamId]})"
    assert projections.make(node, "owned", source, headers=bearer(key.sign(roles=["$ops", "sales"]))).status == 201
    projections.await_state(node, "owned", ["owned-2"])
