"""KurrentDB's OAuth settings, and mistakes in Rill's own."""

import json
import pathlib
import ssl
import time
from collections.abc import Callable

import jwt
import pytest

import projections
from authority import Authority, openssl
from events import ADMIN, event, get, path, post, set_metadata
from node import Node, wait_until
from tokens import ISSUER, Key, KeyServer, bearer, encode, identify, issuer, refusal_of
from users import call, command_path


def test_the_section_in_a_file_of_its_own(launch: Callable, tmp_path: pathlib.Path) -> None:
    key, long_claim = Key("RS256"), "http://schemas.microsoft.com/ws/2008/06/identity/claims/role"
    with KeyServer() as provider, KeyServer(key) as other:
        provider.discovery.update(dict.fromkeys(["jwks_uri", "authorization_endpoint", "token_endpoint"], other.url + "/keys"))
        (tmp_path / "oauth.conf").write_text(
            f"OAuth:\n  Issuer: {ISSUER}\n  Idp: {provider.url}\n  Audience: rill\n  ClientId: ui\n"
            f"  ClientSecret: classified\n  AdditionalEndpointBaseAddresses:\n    - {other.url}\n")
        node = launch(f"--db={tmp_path}/db", "--disable-tls", "--authentication-type=oauth",
                      f"--authentication-config={tmp_path}/oauth.conf")
        node.await_line("using 1 of")
    for token in (key.sign(role="$admins", seconds=-60), key.sign({"alg": "PS256"}, sub=None, **{long_claim: ["$admins"]})):
        assert get(node, "/info/options", headers=bearer(token)).status == 200
    for who in bearer(key.sign(sub="admin")), bearer(key.sign(role="$admins", seconds=-301)), ADMIN:
        assert get(node, "/info/options", headers=who).status == 401
    assert call(node, "POST", command_path("admin", "change-password"),
                {"currentPassword": "changeit", "newPassword": "mine"}, bearer(key.sign())).status == 401
    assert get(node, "/info", "application/json").json()["authentication"] == {"type": "oauth", "properties": {
        "authorization_endpoint": other.url + "/keys", "client_id": "ui", "redirect_uri": "/oauth/callback",
        "response_type": "code", "scope": "openid profile", "code_challenge_uri": "/oauth/codechallenge"}}
    assert "classified" not in node.output + next(tmp_path.rglob("rill.json")).read_text()


@pytest.fixture(name="launch_with")
def a_way_to_trust_a_provider(launch: Callable, tmp_path: pathlib.Path) -> Callable:
    def launch_with(url: str, *flags: str, until: str = "using 1 of", **variables: object) -> Node:
        node = launch(f"--db={tmp_path}/db", "--disable-tls", "--authentication-type=oauth", *flags, no_proxy="*",
                      KURRENTDB_OAUTH__ISSUER=ISSUER, KURRENTDB_OAUTH__IDP=url, KURRENTDB_OAUTH__AUDIENCE="rill", **variables)
        node.await_line(until)
        return node
    return launch_with


def with_algorithm_as_uri(key: Key) -> str:
    header = json.dumps({"alg": "http://www.w3.org/2001/04/xmldsig-more#rsa-sha256"})
    text = encode(header.encode()) + "." + key.sign().split(".")[1]
    return text + "." + encode(jwt.algorithms.get_default_algorithms()["RS256"].sign(text.encode(), key.private))


def test_tokens_that_only_kurrentdb_accepts(launch_with: Callable) -> None:
    key, end = Key("RS256", bits=1024), int(time.time()) + 3600
    key.jwk.update(use="enc", alg="RSA-OAEP", n=key.jwk["n"].replace("-", "+").replace("_", "/"))
    with KeyServer(key) as provider:
        node = launch_with(provider.url)
        for token in (key.sign({"typ": "JOSE"}), key.sign({"crit": ["new"], "new": 1}), key.sign({"kid": "other"}),
                      key.sign(events={}), key.sign(exp=str(end), nbf="1"), key.sign(sub=""), with_algorithm_as_uri(key),
                      key.sign_bytes(f'{{"iss": "{ISSUER}", "aud": "rill", "exp": {end}, "x": 1, "x": 2}}'.encode())):
            assert identify(node, token)
        assert identify(node, key.sign(sub="x" * 300)) != identify(node, key.sign(sub="x" * 301))
        assert identify(node, key.sign(role=[7, "ops", {"$admins": {}}]))[1:] == ["7", "ops"]
        assert "has expired" in refusal_of(node, key.sign(exp="1"))
        assert "no usable key" in refusal_of(node, Key("RS256", "other").sign())


def test_the_last_of_many_long_roles_counts(launch_with: Callable) -> None:
    key, roles = Key("RS256"), [f"CN=Application Team {n},OU=Security Groups,DC=corp,DC=example" for n in range(330)]
    with KeyServer(key) as provider:
        node = launch_with(provider.url)
        set_metadata(node, "closed", {"$acl": {"$w": roles[-1]}}, bearer(key.sign(role="$admins")))
        assert [post(node, path("closed"), [event()], bearer(key.sign(role=some))).status
                for some in (roles, roles[:-1])] == [201, 401]


@pytest.mark.parametrize("kind", ["transient", "continuous"])
def test_a_projection_has_all_of_many_roles_or_is_refused(launch_with: Callable, kind: str) -> None:
    key, roles = Key("RS256"), [f"CN=Application Team {n},OU=Security Groups,DC=corp,DC=example" for n in range(330)]
    with KeyServer(key) as provider:
        node = launch_with(provider.url, "--run-projections=all")
        who, source = bearer(key.sign(role=["$ops", *roles])), "fromStream('closed')" + projections.COUNT
        set_metadata(node, "closed", {"$acl": {"$r": roles[-1]}}, bearer(key.sign(role="$admins")))
        assert post(node, path("closed"), [event()], who).status == 201
        wait_until(lambda: projections.make(node, "p", source, kind, who).status == 201, 60, "it is created")
        wait_until(lambda: b'"n"' in (body := get(node, "/projection/p/state", headers=who).body) and json.loads(body)["n"] == 1,
                   60, "it has read the stream")
        answer = projections.make(node, "q", source, kind, bearer(key.sign(role=["$ops", *(f"{n}" + "=" * 40 for n in range(330))])))
        assert answer.status == 400 and b"roles are too long" in answer.body


def test_with_passwords_an_accounts_name_is_no_role(launch_with: Callable) -> None:
    key = Key("RS256")
    with KeyServer(key) as provider:
        node = launch_with(provider.url, "--set=passwords=true")
        assert get(node, "/info/options", headers=ADMIN).status == 200
        assert identify(node, key.sign(role=["admin", "sales"]))[1:] == ["sales"]


@pytest.mark.parametrize("variable", ["SSL_CERT_FILE", "SSL_CERT_DIR"])
def test_a_private_authority_and_a_redirect(launch_with: Callable, tmp_path: pathlib.Path, variable: str) -> None:
    authority, tls, key = Authority(tmp_path), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), Key("RS256")
    tls.load_cert_chain(*authority.node())
    (tmp_path / "roots").mkdir()
    (tmp_path / "roots/corp.der").write_bytes(openssl("x509", "-in", authority.root, "-outform", "der"))
    (tmp_path / "roots/broken.pem").write_text("-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n")
    where = authority.root if variable == "SSL_CERT_FILE" else f"{tmp_path}/missing:{tmp_path}/roots"
    with KeyServer(key, tls=tls) as provider:
        provider.discovery["jwks_uri"], provider.redirects["/moved"] = provider.url + "/moved", "/keys"
        assert identify(launch_with(provider.url, **{variable: where}), key.sign())


def test_no_redirect_leads_away_from_tls(launch_with: Callable, tmp_path: pathlib.Path) -> None:
    authority, tls = Authority(tmp_path), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*authority.node())
    with KeyServer(tls=tls) as provider, KeyServer(Key("RS256")) as plain:
        provider.redirects["/keys"] = plain.url + "/keys"
        launch_with(provider.url, until=provider.url + "/keys: ", SSL_CERT_FILE=authority.root)
        assert plain.requests == []


def test_the_switches_become_settings(what_if: Callable) -> None:
    settings = what_if("--disable-tls", "--authentication-type=OAuth", "--authorization:default-policy-type=streampolicy",
                       KURRENTDB_OAUTH__ISSUER=ISSUER, KURRENTDB_OAUTH__AUDIENCE="a", KURRENTDB_OAUTH__INSECURE="true",
                       KURRENTDB_OAUTH__DISABLE_ISSUER_VALIDATION="true").settings
    assert settings["default_policy_type"] == "streampolicy"
    assert (settings["issuers"][0]["insecure"], settings["issuers"][0]["check_issuer"]) == (True, False)


@pytest.mark.parametrize("issuers, cause", [
    ([{"name": "a", "issuer": ISSUER}], 'needs "name", "issuer" and "audience"'),
    ([issuer(name="../a")], "letters, digits"),
    ([issuer(issuer="http://id.example")], "https://"),
    ([issuer(issuer="http://localhost:1@id.example")], "https://"),
    ([issuer(algorithms=["HS256"])], "one or more of RS256"),
    ([issuer(groups={"a": "$token:corp:ann"})], "gives each role"),
    *(([issuer(required_claims=claims)], '"required_claims" must be')
      for claims in ({}, [], "sub", None, {"sub": []}, {"sub": ""}, {"": "a"}, {"sub": 7}, {"sub": None}, {"sub": {"a": "b"}},
                     {"sub": "repo:acme/*"})),
    ([issuer(require_claims={"sub": "a"})], 'did you mean "required_claims"'),
    ([issuer(issuer="https://gitlab.com", required_claims={"namespace-path": "a"})], 'did you mean "namespace_path"'),
    ([issuer(require_role=True)], 'needs "groups"'),
    ([issuer(require_role=True, groups={})], 'needs "groups"'),
    ([issuer(audience_claim="iss")], 'cannot be "iss"'),
    ([issuer(), issuer(name="b")], "must differ"),
    ([issuer(check_issuer=False), issuer(name="b", issuer=ISSUER + "/b")], "check_issuer")])
def test_an_unsafe_issuer_stops_the_start(what_if: Callable, tmp_path: pathlib.Path, issuers: list, cause: str) -> None:
    (tmp_path / "rill.json").write_text(json.dumps({"data": "data", "issuers": issuers}))
    assert cause in what_if("--config", tmp_path / "rill.json").refusal
