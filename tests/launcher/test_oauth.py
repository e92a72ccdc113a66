"""KurrentDB's OAuth settings, and mistakes in Rill's own."""

import json
import pathlib
from collections.abc import Callable

import pytest

from events import ADMIN, get
from tokens import ISSUER, Key, KeyServer, bearer, issuer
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
    ([issuer(), issuer(name="b")], "must differ"),
    ([issuer(check_issuer=False), issuer(name="b", issuer=ISSUER + "/b")], "check_issuer")])
def test_an_unsafe_issuer_stops_the_start(what_if: Callable, tmp_path: pathlib.Path, issuers: list, cause: str) -> None:
    (tmp_path / "rill.json").write_text(json.dumps({"data": "data", "issuers": issuers}))
    assert cause in what_if("--config", tmp_path / "rill.json").refusal
