"""rillctl access names the rule that decides."""

from collections.abc import Callable

from events import ADMIN, event, set_metadata, write
from node import Node
from rillctl_client import assert_refused, rillctl, said
from stream_policies import ON, PAYROLL
from tokens import Key
from users import call, command_path, make_user

AS_ADMIN = {"RILL_USER": "admin", "RILL_PASSWORD": "changeit"}


def test_each_kind_of_rule_is_named(node_factory: Callable) -> None:
    node = node_factory()
    login, _ = make_user(node, "sales")
    write(node, "$settings", [event({"$userStreamAcl": {"$d": []}, "$categoryAcl": {"payroll": {"$w": "hr"}}})], ADMIN)
    set_metadata(node, "payroll-1", {"$acl": {"$r": ["hr", "sales"]}})
    assert said(rillctl(node, "access", "payroll-1", "--as", login, **AS_ADMIN))[:5] == [
        f"{login}, in sales",
        "read\tallowed\tThe stream's own $acl gives $r to \"hr\", \"sales\".",
        'write\trefused\t$categoryAcl in $settings gives $w to "hr".',
        "delete\trefused\t$userStreamAcl in $settings gives $d to nobody but $admins.",
        'read-metadata\tallowed\tThe built-in default gives $mr to "$all".']
    for stream, kind, data in PAYROLL, ON:
        write(node, stream, [event(data, kind)], ADMIN)
    run = rillctl(node, "access", "payroll-1", "read", RILL_USER=login, RILL_PASSWORD="pass")
    assert run.returncode == 77
    assert 'The policy "hr", for streams that start with "payroll", does not give you $r.' in run.stdout


def test_whoever_cannot_sign_in_is_refused_for_that(node: Node, key: Key, name: str) -> None:
    login, _ = make_user(node)
    call(node, "POST", command_path(login, "disable"), {})
    assert "refused\tThe account is disabled" in rillctl(node, "access", name, "--as", login, **AS_ADMIN).stdout
    for token, text in (key.sign(), "read\tallowed"), (key.sign(seconds=-1), "it has expired"):
        assert text in rillctl(node, "access", name, "--as-token", "-", text=token, **AS_ADMIN).stdout
    assert_refused(rillctl(node, "access", name, "--as", "nobody", **AS_ADMIN), 67, "no such account")


def test_only_administrators_ask_about_others(node: Node, key: Key) -> None:
    for subject in {"account": "admin"}, {"token": key.sign()}:
        assert call(node, "POST", "/access", {"stream": "a", **subject}, make_user(node, "$ops")[1]).status == 401


def test_a_closed_stream_does_not_show_that_it_has_an_acl(node: Node, name: str) -> None:
    _, user = make_user(node)
    before = call(node, "POST", "/access", {"stream": "$" + name}, user)
    set_metadata(node, "$" + name, {"$acl": {"$r": "secret-project"}}, ADMIN)
    assert call(node, "POST", "/access", {"stream": "$" + name}, user).json() == before.json()
