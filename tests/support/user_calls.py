"""The calls of the service Users."""

from calls import pb
from events import ADMIN

SERVICE = "/event_store.client.users.Users/"


def credentials(headers):
    """Those of an HTTP request, for a call."""
    return [("authorization", value) for value in headers.values()]


SIGNED_IN = credentials(ADMIN)


def account_call(client, method, login, headers=SIGNED_IN, groups=(), **more):
    """Create, Update, Delete, Enable, Disable or ResetPassword."""
    return client.one(SERVICE + method, pb.AccountRequest(options=pb.AccountOptions(
        login=login.encode(), groups=[each.encode() for each in groups],
        **{key: text.encode() for key, text in more.items()})), pb.Nothing, headers)


def change_password(client, login, current, wanted, headers=()):
    return client.one(SERVICE + "ChangePassword", pb.PasswordRequest(
        options=pb.PasswordOptions(login=login.encode(), current=current.encode(),
                                   wanted=wanted.encode())), pb.Nothing, headers)


def accounts(client, login=None, headers=SIGNED_IN):
    """All of them without a login."""
    call = client.channel.unary_stream(
        SERVICE + "Details", pb.AccountRequest.SerializeToString,
        pb.AccountResponse.FromString)
    request = pb.AccountRequest() if login is None else pb.AccountRequest(
        options=pb.AccountOptions(login=login.encode()))
    return [each.account for each in call(
        request, timeout=client.seconds, metadata=headers)]
