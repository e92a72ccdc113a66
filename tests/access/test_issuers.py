"""Which of an issuer's tokens get in, and which issuer a token is of.  All keys are in files."""

from collections.abc import Iterator

import pytest

from events import ADMIN, get, started
from node import Node, wait_until
from tokens import Key, identify, issuer, key_set, refusal_of

KEY, EAST, WEST = Key(), Key(), Key()
GITHUB, KUBERNETES = "https://token.actions.githubusercontent.com", "https://kubernetes.default.svc.cluster.local"
OURS = {"iss": GITHUB, "repository_owner": "acme", "run": {"attempt": 2}, "protected": True, "scope": "openid deploy"}
OPEN = {"google": {"issuer": "https://accounts.google.com", "required_claims": {"email_verified": True}},
        "gitlab": {"issuer": "https://gitlab.com/", "groups": {"acme/shop": "sales"}},
        "attempt": {"issuer": GITHUB, "audience": "other", "required_claims": {"run_attempt": "1"}},
        "eks": {"issuer": "https://oidc.eks.eu-west-1.amazonaws.com/id/1234"},
        "own-cluster": {"issuer": "cluster", "roles_claim": "kubernetes.io.namespace"}}


@pytest.fixture(name="node", scope="module")
def a_node_with_many_issuers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("issuers")
    for name, key in ("keys", KEY), ("east", EAST), ("west", WEST):
        (folder / name).write_text(key_set(key))
    pods = {"issuer": KUBERNETES, "roles_claim": "sub", "groups": {"ann": "sales"}, "require_role": True}
    issuers = {
        "ci": {"issuer": GITHUB, "required_claims": {"repository_owner": ["other", "acme"], "run.attempt": "2",
                                                     "protected": True, "scope": "deploy"}},
        "enterprise": {"issuer": GITHUB + "/acme"},
        "mail": {"issuer": "mail", "required_claims": {"email": "ann@corp.example"}},
        "aws": {"issuer": "aws", "audience_claim": "client_id"},
        "east": {**pods, "keys_file": str(folder / "east")},
        "west": {**pods, "keys_file": str(folder / "west")},
        "staging": {**pods, "keys_file": str(folder / "west"), "audience": "staging"}, **OPEN}
    settings = [issuer(**{"name": name, "keys_file": str(folder / "keys"), **more}) for name, more in issuers.items()]
    with started(Node(folder / "data", issuers=settings)) as running:
        wait_until(lambda: all(f"issuer {name}: using 1" in running.output for name in issuers), 60, "all keys are loaded")
        yield running


def test_a_token_with_all_required_claims_gets_in(node: Node) -> None:
    for owner in "acme", ["somebody", "acme"]:
        assert identify(node, KEY.sign(**{**OURS, "repository_owner": owner})) == ["$token:ci:ann"]


@pytest.mark.parametrize("claim, value", [
    ("repository_owner", None), ("repository_owner", "acme2"), ("repository_owner", "ACME"), ("repository_owner", "x acme"),
    ("repository_owner", []), ("protected", False), ("run", {"attempt": 2.5}), ("scope", "deployment")])
def test_one_wrong_claim_keeps_a_token_out(node: Node, claim: str, value: object) -> None:
    reason = refusal_of(node, KEY.sign(**{**OURS, claim: value}))
    assert "required_claims" in reason and claim in reason and "acme" not in reason


def test_an_unverified_address_meets_no_requirement(node: Node) -> None:
    assert identify(node, KEY.sign(iss="mail", email="ann@corp.example", email_verified=True))
    assert "required_claims" in refusal_of(node, KEY.sign(iss="mail", email="ann@corp.example", email_verified=False))


def test_a_required_role_keeps_other_pods_out(node: Node) -> None:
    assert "none of the roles" in refusal_of(node, WEST.sign(iss=KUBERNETES, sub="sales"))


def test_the_audience_can_be_in_another_claim(node: Node) -> None:
    assert identify(node, KEY.sign(iss="aws", aud=None, client_id="rill")) == ["$token:aws:ann"]
    assert "another audience" in refusal_of(node, KEY.sign(iss="aws", aud="rill", client_id="other"))


def test_keys_and_audiences_tell_clusters_with_one_issuer_apart(node: Node) -> None:
    for key, audience, name in (EAST, "rill", "east"), (WEST, "rill", "west"), (WEST, "staging", "staging"):
        assert identify(node, key.sign(iss=KUBERNETES, aud=audience)) == [f"$token:{name}:ann", "sales"]
    assert "signature is wrong" in refusal_of(node, EAST.sign(iss=KUBERNETES, aud="staging"))
    assert "has expired" in refusal_of(node, WEST.sign(iss=KUBERNETES, aud="staging", seconds=-1))


def test_only_shared_issuers_without_a_limit_are_reported(node: Node) -> None:
    def reported() -> set[str]:
        problems = get(node, "/problems", "application/json", ADMIN).json()["problems"]
        return {each["name"] for each in problems if each["kind"] == "issuer_unrestricted"}
    assert wait_until(reported, 60, "the problems are listed") == set(OPEN)
    assert {line.partition("the issuer ")[2].split()[0] for line in node.output.splitlines() if "is shared" in line} == set(OPEN)
