"""A role from a provider or a proxy does not get what is granted to an account of that name."""

from collections.abc import Callable, Iterator

import grpc
import pytest

import calls
from events import ADMIN, event, get, path, post, set_metadata, started, write
from node import Node, wait_until
from projections import COUNT, data_of, make
from tokens import Key, bearer, identify, issuer, key_set, metadata
from users import call, create, user_path

KEY = Key()
CALLERS = {"token": lambda *roles: bearer(KEY.sign(roles=roles)),
           "proxy": lambda *roles: {"ES-TrustedAuth": "ann; " + ", ".join(roles)}}
by_each_caller = pytest.mark.parametrize("caller", CALLERS.values(), ids=CALLERS)


@pytest.fixture(name="node", scope="module")
def a_node_behind_a_proxy(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    folder = tmp_path_factory.mktemp("roles")
    (folder / "keys").write_text(key_set(KEY))
    issuers = [issuer(keys_file=str(folder / "keys")),
               issuer(name="mapped", issuer="mapped", keys_file=str(folder / "keys"), groups={"night-shift": "ops"})]
    with started(Node(folder / "data", issuers=issuers, trusted_auth=["127.0.0.1"], projector=True)) as running:
        wait_until(lambda: "rill-projector: serves" in running.output, 60, "rill-projector is there")
        yield running


@pytest.fixture(name="login")
def the_only_name_in_an_acl(node: Node, name: str) -> str:
    """It is the stream's name too, and no account's yet."""
    set_metadata(node, name, {"$acl": {"$r": name, "$w": name}})
    write(node, name, [event()], ADMIN)
    return name


def reads(node: Node, stream: str, who: dict[str, str]) -> bool:
    status = get(node, path(stream), headers=who).status
    assert status in (200, 401)
    return status == 200


@by_each_caller
def test_a_role_stops_counting_once_an_account_has_its_name(node: Node, login: str, caller: Callable) -> None:
    callers = caller(login), caller("sales", login.upper())
    assert all(reads(node, login, who) for who in callers)
    create(node, login)
    for who in callers:
        assert not reads(node, login, who) and post(node, path(login), [event()], who).status == 401


@by_each_caller
def test_deleting_the_account_opens_nothing(node: Node, login: str, caller: Callable) -> None:
    create(node, login)
    assert call(node, "DELETE", user_path(login)).status == 200
    assert not reads(node, login, caller(login))


@by_each_caller
def test_an_account_in_the_group_of_its_name_shares_it(node: Node, login: str, caller: Callable) -> None:
    create(node, login, groups=[login])
    assert reads(node, login, caller(login))


@by_each_caller
@pytest.mark.parametrize("kind", ["projection", "index"])
def test_no_account_gets_the_name_of_a_role_in_background_work(node: Node, login: str, caller: Callable, kind: str) -> None:
    who = caller("$ops", login)
    made = (make(node, login, f"fromAll(){COUNT}", headers=who) if kind == "projection"
            else call(node, "POST", f"/v2/indexes/{login}", {"filter": "rec => rec.schema.name == 'a'"}, who))
    assert made.status in (200, 201)
    refused = call(node, "POST", "/users/", {"loginName": login.upper(), "password": "pass"})
    assert refused.status == 409 and f"The {kind} ".encode() in refused.body
    create(node, login, groups=[login])


def test_rights_that_an_administrator_has_set_refuse_no_account(node: Node, login: str) -> None:
    make(node, login, f"fromAll(){COUNT}", headers=CALLERS["token"]("$ops", login))
    assert call(node, "PUT", f"/projection/{login}/config", {"rights": f"sales,{login}"}).status == 200
    create(node, login)


def test_a_stored_role_counts_when_its_issuer_is_gone_or_has_a_map(node: Node, login: str) -> None:
    make(node, login, f"fromAll(){COUNT}", headers=CALLERS["token"]("$ops"))
    stored = data_of(node, f"$projection-{login}")[-1]
    for name in ("gone", "mapped"):
        changed = {**stored, "rights": [f"$token:{name}:ann", login]}
        write(node, f"$projection-{login}", [event(changed, "$ProjectionUpdated")], ADMIN)
        assert call(node, "POST", "/users/", {"loginName": login, "password": "pass"}).status == 409


def test_a_projection_of_0_5_loses_a_role_that_names_an_account(node: Node, login: str) -> None:
    create(node, login)
    make(node, login, f"fromAll(){COUNT}", headers=CALLERS["token"]("$ops", "sales"))
    stored = data_of(node, f"$projection-{login}")[-1]
    del stored["rights"]
    stored["runAs"] += f",{login}"
    write(node, f"$projection-{login}", [event({**stored, "maker": f"{stored['maker']};{login}"}, "$ProjectionUpdated")], ADMIN)
    assert call(node, "GET", f"/projection/{login}").json()["rights"][1:] == ["$ops", "sales"]
    set_metadata(node, f"closed-{login}", {"$acl": {"$r": "nobody"}}, ADMIN)
    assert call(node, "GET", f"/projection/{login}/state", None, CALLERS["token"]("$ops", "sales")).status == 200


def test_the_role_is_gone_from_the_identity_and_the_log_says_why(node: Node) -> None:
    token = KEY.sign(sub="logged", roles=["sales", "Admin", "$ops"])
    assert identify(node, token)[1:] == ["sales", "$ops"]
    assert call(node, "POST", "/access", {"stream": "any", "token": token}).json()["groups"] == ["sales", "$ops"]
    wait_until(lambda: '"$token:corp:logged" is ignored' in node.output, 60, "the log names the caller")


def test_an_administrator_can_map_a_role_to_a_login(node: Node) -> None:
    assert identify(node, KEY.sign(iss="mapped", roles=["night-shift"]))[1:] == ["ops"]


def test_a_subscription_loses_the_role_too(node: Node, client: calls.Client, login: str) -> None:
    subscription = client.call_read(calls.read_request(login), metadata(KEY.sign(roles=[login])))
    next(subscription)
    create(node, login)
    write(node, login, [event(event_type="closed")], ADMIN)
    with pytest.raises(grpc.RpcError) as ended:
        for message in subscription:
            assert b"closed" not in message.SerializeToString()
    assert ended.value.code() == grpc.StatusCode.PERMISSION_DENIED


def test_where_names_have_case_only_the_same_one_is_an_accounts(node_factory: Callable, node: Node) -> None:
    exact = node_factory(issuers=node.settings["issuers"])
    write(exact, "$case-sensitive", [event()], ADMIN)
    assert identify(exact, KEY.sign(roles=["admin", "Admin"]))[1:] == ["Admin"]
