"""The audit log: who changed what, for administrators alone, and for good."""

import json
import pathlib
import subprocess
import time
from collections.abc import Callable

import grpc
import pytest

import calls
import groups
import projections
import tcp
from audit_log import STREAM, await_record, records
from events import ADMIN, await_accounts, basic, event, get, link, new_id, path, post, set_metadata, started, write
from node import Node, wait_until
from rillctl_client import RILLCTL, rillctl
from sse import Feed, live_path
from stream_policies import ON, policy
from tokens import Key, bearer, metadata
from users import call, command_path, create, make_user, user_path


@pytest.fixture
def token(key: Key, name: str) -> str:
    return key.sign(sub=name, roles=["$admins"])


def actions_of(node: Node, name: str) -> list[str]:
    return [record["action"] for record in records(node, user=f"$token:corp:{name}")]


def as_ann(*words: object, text: str = "") -> None:
    subprocess.run([RILLCTL, *map(str, words)], env={"SUDO_USER": "ann", "RILL_CONFIG": ""}, input=text, text=True,
                   check=True, timeout=120)


def test_changes_of_accounts(node: Node, name: str, token: str) -> None:
    who = bearer(token)
    login = create(node, password="classified", who=who, groups=["sales"])
    call(node, "PUT", user_path(login), {"groups": ["hr"]}, who)
    call(node, "POST", command_path(login, "reset-password"), {"newPassword": "classified"}, who)
    for command in "disable", "enable":
        call(node, "POST", command_path(login, command), {}, who)
    call(node, "DELETE", user_path(login), who=who)
    assert actions_of(node, name) == ["AccountCreated", "AccountChanged", "PasswordReset", "AccountDisabled",
                                      "AccountEnabled", "AccountDeleted"]
    assert records(node, account=login)[1] == {
        "action": "AccountChanged", "user": f"$token:corp:{name}", "account": login, "groups": ["hr"]}


def test_rights_and_deletions_by_every_protocol(node: Node, client: calls.Client, name: str, token: str) -> None:
    write(node, name, [event()], bearer(token))
    set_metadata(node, name, {"$acl": {"$d": "hr"}, "$maxCount": 3, "owner": "classified"}, bearer(token))
    client.delete(name, headers=metadata(token))
    with tcp.Connection(node.tcp_port, who=token) as connection:
        connection.delete(name, hard=True)
    common = {"user": f"$token:corp:{name}", "stream": name}
    assert records(node, stream=name) == [
        {"action": "MetadataChanged", **common, "acl": {"$d": "hr"}, "maxCount": 3},
        {"action": "StreamDeleted", **common, "hard": False}, {"action": "StreamDeleted", **common, "hard": True}]


def test_neither_a_retry_nor_a_refusal_is_recorded(node: Node, name: str, token: str) -> None:
    same = event({}, event_id=new_id())
    write(node, "$settings", [same], bearer(token))
    write(node, "$settings", [same], bearer(token))
    assert post(node, path("$settings"), [event({})], {**bearer(token), "ES-ExpectedVersion": "999"}).status == 400
    assert actions_of(node, name) == ["SettingsChanged"]


def test_groups_and_projections_but_not_their_work(node: Node, name: str, token: str) -> None:
    wait_until(lambda: "rill-projector: serves" in node.output, 60, "the projector runs")
    who = bearer(token)
    write(node, name, [event()])
    groups.make(node, name, headers=who)
    assert groups.take(node, name, headers=who)
    groups.control(node, name, "pause", who)
    groups.command(node, "DELETE", name, who)
    projections.make(node, name, f"fromStream('{name}').when({{$any: () => ({{n: 1}})}}).outputState()", headers=who, emit="yes")
    projections.await_state(node, name, {"n": 1})
    projections.command(node, name, "disable", who)
    node.request("DELETE", f"/projection/{name}", headers=who)
    assert actions_of(node, name) == ["GroupCreated", "GroupPaused", "GroupDeleted", "ProjectionCreated",
                                      "ProjectionDisabled", "ProjectionDeleted"]


def test_it_holds_nothing_that_an_erasure_removes(node: Node, name: str, token: str) -> None:
    write(node, name, [event({"name": "classified"}, metadata={"$tags": ["person:classified"]})])
    set_metadata(node, "$tag-person:classified", {"$acl": {"$r": "hr"}}, bearer(token))
    assert rillctl(node, "erase", "--tag", "person:classified", "--reason", "classified", RILL_TOKEN=token).returncode == 0
    assert actions_of(node, name) == ["MetadataChanged", "ErasureCompleted"]
    assert "classified" not in json.dumps(records(node))


def test_a_subscriber_gets_each_record(node: Node, name: str) -> None:
    make_user(node)
    with Feed(node, live_path(STREAM), ADMIN, seconds=10) as feed:
        feed.caught_up()
        set_metadata(node, name, {})
        assert feed.until(lambda message: name in repr(vars(message)))


def test_not_even_an_administrator_changes_it(node: Node, client: calls.Client, token: str) -> None:
    make_user(node)
    before = records(node)
    for stream in STREAM, "$$" + STREAM:
        assert post(node, path(stream), [event({"$tb": 9999})], ADMIN).status == 401
        with pytest.raises(grpc.RpcError, match="PERMISSION_DENIED"):
            client.append(stream, calls.event(), headers=metadata(token))
    with tcp.Connection(node.tcp_port, who=token) as connection:
        assert {connection.delete(STREAM, hard=hard).result for hard in (False, True)} == {tcp.DENIED}
    assert rillctl(node, "erase", STREAM, "0", RILL_TOKEN=token).returncode != 0
    assert records(node)[:len(before)] == before


def test_no_acl_and_no_policy_opens_it(node_factory: Callable) -> None:
    node = node_factory(audit=True)
    _, user = make_user(node, "$ops", "staff")
    set_metadata(node, "$all", {"$acl": {"$r": "$all"}}, ADMIN)
    link(node, "links", f"0@{STREAM}")
    for stream, kind, data in ("$settings", "set", {"$systemStreamAcl": {"$r": "$all"}}), policy({"$": "open"}), ON:
        write(node, stream, [event(data, kind)], ADMIN)
        assert get(node, path(STREAM), headers=user).status == 401
        for feed in path("$all", "head", "backward", 100), path("links"):
            for who in user, ADMIN:
                answer = get(node, feed + "?embed=body", headers=who)
                assert answer.status == 200 and (b"AccountCreated" in answer.body) == (who is ADMIN)


def test_failed_sign_ins_are_bounded_and_all_counted(node_factory: Callable) -> None:
    node = node_factory(audit=True)
    login, began = create(node), time.monotonic()
    for who in basic(login, "wrong"), basic("typed-a-password", "x"), *[bearer("junk")] * 198:
        assert get(node, "/info", headers=who).status == 401
    node.stop()
    node.start()
    await_record(node, action="MoreSignInsFailed")
    single = records(node, action="SignInFailed")
    assert 12 <= len(single) <= 12 + (time.monotonic() - began) / 60
    assert len(single) + sum(each["count"] for each in records(node, action="MoreSignInsFailed")) == 200
    assert [(each["method"], each.get("account"), each["address"]) for each in single[:3]] == [
        ("password", login, "127.0.0.1"), ("password", None, "127.0.0.1"), ("token", None, "127.0.0.1")]


def test_an_expired_token_hides_no_wrong_password(node: Node, key: Key) -> None:
    login, expired = create(node), bearer(key.sign(exp=int(time.time()) - 3600))
    for who in *[expired] * 100, *[basic(login, "wrong")] * 3:
        assert get(node, "/info", headers=who).status == 401
    wait_until(lambda: len(records(node, action="SignInFailed", account=login)) == 3, 60, "all three are recorded")


def test_a_repeated_request_cannot_fill_the_spool(node_factory: Callable) -> None:
    old, node = node_factory(), node_factory(audit=True)
    write(old, "order-1", [event()])
    await_accounts(node)
    as_ann("migrate", old.base, "--user", "admin", "--passfile", "/dev/stdin", "--data", node.data, text="changeit\n")
    wait_until(lambda: "a move may still go on" in node.output, 60, "the spool is held up")
    for _ in range(100):
        assert get(node, "/admin/export/0", "application/x-ndjson", ADMIN).status == 200
        assert get(node, "/info", headers=bearer("junk")).status == 401
    get(node, "/info", headers=basic("admin", "wrong"))
    node.request("POST", "/admin/scavenge", "", ADMIN)
    assert len(list((node.data / "store/audit").glob("*.json"))) == 22
    node.stop()
    node.start()
    write(node, "order-1", [event()])
    await_record(node, action="MoreSignInsFailed", method="token", address="127.0.0.1", count=90)
    assert [each.get("count", 1) for each in records(node, action="ExportRequested", user="admin")] == [1] * 20 + [80]
    assert records(node, action="ScavengeRequested") and records(node, action="SignInFailed", account="admin")


@pytest.mark.parametrize("option", ["--to", "--data"])
def test_a_restore_keeps_the_log_and_joins_it(node_factory: Callable, tmp_path: pathlib.Path, option: str) -> None:
    node = node_factory(audit=True)
    await_accounts(node)
    as_ann("user", "add", "bob", "--data", node.data, text="secret\n")
    as_ann("backup", tmp_path / "backup", "--data", node.data)
    as_ann("restore", tmp_path / "backup", option, tmp_path / "restored")
    with started(Node(tmp_path / "restored", workers=2, audit=True)) as restored:
        await_record(restored, action="StoreRestored")
        assert [each["action"] for each in records(restored, user="$local:ann")] == ["AccountCreated", "BackupRequested", "StoreRestored"]


@pytest.mark.parametrize("command", ["import", "migrate"])
def test_another_stores_log_follows_this_ones(node_factory: Callable, tmp_path: pathlib.Path, command: str) -> None:
    old, new = node_factory(audit=True), node_factory(audit=True)
    for login in "ann", "bob":
        create(old, login)
    write(old, "order-1", [event()])
    get(new, "/info", headers=bearer("junk"))
    await_record(new, action="SignInFailed")
    as_ann("export", tmp_path / "export", "--data", old.data)
    source = [tmp_path / "export"] if command == "import" else [
        old.base, "--user", "admin", "--passfile", "/dev/stdin", "--verify"]
    as_ann(command, *source, "--data", new.data, text="changeit\n")
    write(new, "order-1", [event()])
    await_record(new, action="EventsImported")
    assert [each["action"] for each in records(new) if "protocol" not in each] == [
        "SignInFailed", *["AccountCreated"] * 2, "ExportRequested", "EventsImported"]
