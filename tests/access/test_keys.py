"""How a node gets an issuer's keys, and what it does when the provider misbehaves."""

import contextlib
import pathlib
import ssl
import time
from collections.abc import Callable, Iterator

import grpc
import pytest

import calls
from authority import Authority
from events import event, get, write
from node import Node, wait_until
from tokens import Key, KeyServer, bearer, issuer, metadata

OLD, NEW = Key(name="old"), Key(name="new")


@pytest.fixture
def server() -> Iterator[KeyServer]:
    with KeyServer(OLD) as serving:
        yield serving


def status_of(node: Node, token: str) -> int:
    return get(node, "/users/$current", "application/json", bearer(token)).status


def await_log(node: Node, text: str) -> None:
    wait_until(lambda: text in node.output, 60, f"the log says: {text}")


def test_a_node_starts_with_its_saved_keys_while_the_provider_hangs(node_factory: Callable, server: KeyServer) -> None:
    node = node_factory(issuers=[issuer(discovery_url=server.url)])
    await_log(node, "using 1 of")
    node.stop()
    server.is_responsive.clear()
    node.start()
    assert (status_of(node, OLD.sign()), status_of(node, NEW.sign())) == (200, 503)
    server.keys.append(NEW)
    server.is_responsive.set()
    wait_until(lambda: status_of(node, NEW.sign()) == 200, 60, "the new key is known")


def test_saved_keys_do_not_outlast_their_setting(node_factory: Callable, server: KeyServer) -> None:
    node = node_factory(issuers=[issuer(discovery_url=server.url)])
    await_log(node, "using 1 of")
    node.stop()
    server.status = 500
    node.settings["issuers"] = [issuer(discovery_url=server.url + "/other")]
    node.start()
    assert status_of(node, OLD.sign()) == 503


def test_a_withdrawn_key_ends_only_its_own_subscriptions(node_factory: Callable, server: KeyServer) -> None:
    server.keys.append(NEW)
    node = node_factory(issuers=[issuer(discovery_url=server.url, refresh_seconds=1)])
    await_log(node, "using 2 of")
    token = OLD.sign()
    with calls.Client(f"{node.host}:{node.port}") as client:
        old, new = (client.call_read(calls.read_request("news"), metadata(t)) for t in (token, NEW.sign()))
        next(old), next(new)
        server.keys.remove(OLD)
        wait_until(lambda: status_of(node, token) == 401, 60, "the cached token is refused")
        write(node, "news", [event()])
        with pytest.raises(grpc.RpcError, match="withdrawn"):
            any(message.HasField("event") for message in old)
        assert any(message.HasField("event") for message in new)


def test_tokens_choose_neither_where_nor_how_often_it_fetches(node_factory: Callable, server: KeyServer) -> None:
    node = node_factory(issuers=[issuer(keys_url=server.url + "/keys")])
    await_log(node, "using 1 of")
    began = time.monotonic()
    with KeyServer(NEW) as other:
        for n in range(100):
            assert status_of(node, NEW.sign(dict.fromkeys(["jku", "x5u", "kid"], f"{other.url}/{n}"))) == 401
        assert status_of(node, NEW.sign(iss=other.url)) == 401
        assert other.requests == []
    assert {path for path, _ in server.requests} == {"/keys"}
    assert 1 < len(server.requests) <= 1 + 5 + (time.monotonic() - began) / 10


def test_a_faulty_provider_gives_no_keys_and_the_log_says_why(node_factory: Callable) -> None:
    faults = {"returned 302": {}, "calls itself": {"issuer": "https://other.example"},
              "must be an https:// URL": {"jwks_uri": "file:///nowhere"}, "more than 1 MiB": {"x": "x" * 2**20}}
    with contextlib.ExitStack() as stack:
        servers = [stack.enter_context(KeyServer(OLD)) for _ in faults]
        for server, members in zip(servers, faults.values()):
            server.discovery.update(members)
            server.status = 200 if members else 302
        node = node_factory(issuers=[issuer(name=str(s.server_port), issuer=s.url) for s in servers])
        for server, reason in zip(servers, faults):
            await_log(node, reason)
            assert status_of(node, OLD.sign(iss=server.url)) == 503
            assert {path for path, _ in server.requests} == {"/.well-known/openid-configuration"}


def test_kubernetes_service_accounts(node_factory: Callable, tmp_path: pathlib.Path) -> None:
    authority, tls, key = Authority(tmp_path), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), Key("RS256")
    tls.load_cert_chain(*authority.node())
    (tmp_path / "token").write_text("the-pods-own")
    subject = "system:serviceaccount:shop:checkout"
    claims = {"sub": subject, "aud": ["rill"], "kubernetes.io": {"namespace": "shop"}}
    with KeyServer(key, tls=tls) as server:
        node = node_factory(issuers=[
            issuer(name="k8s", issuer=server.url, ca_file=str(authority.root), bearer_file=str(tmp_path / "token"),
                   roles_claim="kubernetes.io.namespace"), issuer(discovery_url=server.url)])
        await_log(node, "k8s: using 1 of")
        user = get(node, "/users/$current", "application/json", bearer(key.sign({"typ": None}, iss=server.url, **claims)))
        assert (user.json()["data"]["loginName"], user.json()["data"]["groups"]) == (f"$token:k8s:{subject}", ["shop"])
        assert status_of(node, key.sign()) == 503  # without ca_file, the certificate is not trusted
        assert {header for _, header in server.requests} == {"Bearer the-pods-own"}


def test_a_malformed_key_is_skipped_and_a_padded_one_is_used(node_factory: Callable) -> None:
    malformed, padded = Key("RS256"), Key()
    malformed.jwk["e"] = "A=AB"
    padded.jwk["x"] += "="
    with KeyServer(malformed, padded) as server:
        node = node_factory(issuers=[issuer(discovery_url=server.url)])
        await_log(node, "using 1 of its 2")
        assert (status_of(node, malformed.sign()), status_of(node, padded.sign())) == (401, 200)
