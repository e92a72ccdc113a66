"""Accounts that gRPC clients make, change and look at."""

import time

import grpc
import pytest

from calls import Client, trailers
from events import basic, new_name
from user_calls import account_call, accounts, change_password, credentials

CODE = grpc.StatusCode


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def login(client):
    name = new_name("user")
    account_call(client, "Create", name, full_name="J\xfcrgen", password="first",
                 groups=["staff", "night shift"])
    return name


def signs_in(node, login, password):
    return node.request("GET", "/users/$current",
                        headers=basic(login, password)).status == 200


def refused(do, *arguments, **more):
    with pytest.raises(grpc.RpcError) as caught:
        do(*arguments, **more)
    return caught.value


def test_an_account_is_made_and_shown(node, client, login):
    (told,) = accounts(client, login)
    assert (told.login, told.full_name.decode()) == (login.encode(), "J\xfcrgen")
    assert (list(told.groups), told.is_disabled) == ([b"staff", b"night shift"], False)
    assert abs(told.updated.ticks / 1e7 - time.time()) < 600
    assert signs_in(node, login, "first")


def test_all_accounts_are_listed(client, login):
    assert {b"admin", login.encode()} <= {each.login for each in accounts(client)}


def test_an_update_gives_another_name_and_other_groups(node, client, login):
    account_call(client, "Update", login, full_name="Ann", groups=["day"], password="other")
    (told,) = accounts(client, login)
    assert (told.full_name, list(told.groups)) == (b"Ann", [b"day"])
    account_call(client, "Update", login)
    (told,) = accounts(client, login)
    assert (told.full_name, list(told.groups)) == (b"", [])
    assert signs_in(node, login, "first")


def test_a_disabled_account_lets_nobody_in_until_it_is_enabled(node, client, login):
    account_call(client, "Disable", login)
    assert accounts(client, login)[0].is_disabled
    assert not signs_in(node, login, "first")
    account_call(client, "Enable", login)
    assert signs_in(node, login, "first")


def test_passwords_are_reset_by_administrators_and_changed_by_who_knows_them(
        node, client, login):
    account_call(client, "ResetPassword", login, password="second")
    assert signs_in(node, login, "second")
    change_password(client, login, "second", "third")
    assert signs_in(node, login, "third")
    error = refused(change_password, client, login, "wrong", "fourth")
    assert error.code() == CODE.PERMISSION_DENIED
    assert trailers(error)["exception"] == "access-denied"


def test_a_deleted_account_is_gone(client, login):
    account_call(client, "Delete", login)
    error = refused(accounts, client, login)
    assert error.code() == CODE.NOT_FOUND
    assert (trailers(error)["exception"], trailers(error)["login-name"]) == (
        "user-not-found", login)


def test_a_login_is_taken_once(client, login):
    error = refused(account_call, client, "Create", login, password="other")
    assert error.code() == CODE.FAILED_PRECONDITION
    assert trailers(error)["exception"] == "user-conflict"


@pytest.mark.parametrize("method", ["Update", "Delete", "Enable", "Disable", "ResetPassword"])
def test_an_account_that_is_not_there_is_not_found(client, method):
    error = refused(account_call, client, method, new_name(), password="any")
    assert error.code() == CODE.NOT_FOUND


@pytest.mark.parametrize("name,more,why", [
    ("a\nb", {}, "login"), ("", {}, "login"), ("x", {"password": ""}, "password"),
    ("x", {"groups": ["g"] * 300}, "groups")])
def test_what_no_account_can_be_is_refused(client, name, more, why):
    error = refused(account_call, client, "Create", name, **{"password": "p", **more})
    assert error.code() == CODE.INVALID_ARGUMENT
    assert why in error.details()


def test_others_see_and_change_nobody_but_themselves(client, login):
    own = credentials(basic(login, "first"))
    assert [each.login for each in accounts(client, login, own)] == [login.encode()]
    for error in (refused(accounts, client, None, own), refused(accounts, client, "admin", own),
                  refused(account_call, client, "Create", "a\nb", own),
                  refused(account_call, client, "Delete", login, own),
                  refused(accounts, client, login, ())):
        assert error.code() == CODE.PERMISSION_DENIED
