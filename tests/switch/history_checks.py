"""What is wrong after a history, as its clients would find out.  It asks rillctl nothing."""

import json
from collections.abc import Iterator
from functools import partial
from itertools import permutations

import grpc

from history import LINKS, STEADY, Event, History
from old_server import LaunchedNode, SignedClient

REFUSED, DENIED = grpc.StatusCode.UNAUTHENTICATED, grpc.StatusCode.PERMISSION_DENIED
TOMBSTONED = grpc.StatusCode.FAILED_PRECONDITION


def read(client: SignedClient, stream: str, **how) -> list[Event] | grpc.StatusCode:
    """A link that is resolved counts as its event."""
    try:
        return [Event.of(each.event.event.number, each.event.event)
                for each in client.read(stream, **how) if each.event.HasField("event")]
    except grpc.RpcError as error:
        if error.code() not in (REFUSED, DENIED, TOMBSTONED):
            raise
        return error.code()


def read_metadata(client: SignedClient, stream: str, scavenged: int) -> object:
    """Only its content: revivals are each server's own.  $tb may hide placeholders for scavenged events."""
    found = read(client, "$$" + stream, start="end", back=True, count=1)
    if not isinstance(found, list):
        return found
    document = json.loads(found[0].data) if found else {}
    return {**document, "$tb": max(document.get("$tb", 0), scavenged)}


def brief(found: object) -> object:
    is_events = isinstance(found, list) and all(isinstance(each, Event) for each in found)
    return [f"{each.number}:{each.id[:4].decode()}" for each in found] if is_events else found


def find_losses(history: History, server: LaunchedNode) -> Iterator[str]:
    """Where the server differs from what was acknowledged."""
    for name, stream in history.streams.items():
        expected = TOMBSTONED if stream.is_tombstoned else stream.events[stream.first_visible:]
        if (found := read(server.client, name)) != expected:
            yield f"{name} on {server.data.name} has {brief(found)}, not {brief(expected)}"
    for login, account in history.accounts.items():
        for password, is_valid in (account.password, not account.is_disabled), (account.former_password, False):
            if password and (read(server.client_as(login, password), STEADY, count=1) != REFUSED) != is_valid:
                yield f"{login} on {server.data.name} is {'refused' if is_valid else 'let in'} with {password}"


def find_differences(history: History, one: LaunchedNode, other: LaunchedNode) -> Iterator[str]:
    """In what any account gets of any stream."""
    passwords = {login: each.password for login, each in history.accounts.items() if not each.is_disabled}
    for login, password in {"admin": "changeit", **passwords}.items():
        clients = one.client_as(login, password), other.client_as(login, password)
        for name, stream in history.streams.items():
            # Its ACL cannot be copied any more, so the reason for a refusal may differ.
            is_gone = stream.is_tombstoned and stream.scavenged == len(stream.events)
            for what, get in ("events", read), ("metadata", partial(read_metadata, scavenged=stream.scavenged)):
                here, there = (get(client, name) for client in clients)
                if here != there and not (is_gone and (here, there) in permutations([DENIED, TOMBSTONED])):
                    yield f"for {login}, the {what} of {name}: {brief(here)} and {brief(there)}"
    here, there = (read(server.client, LINKS, links=True) for server in (one, other))
    if here != there:
        yield f"the links lead to {brief(here)} and {brief(there)}"


def find_missed_messages(history: History) -> Iterator[str]:
    """Let the groups and readers catch up where the history now goes on."""
    history.write(STEADY, history.new_event())
    history.read_on(count=len(history.story) * 100)
    for group in history.groups:
        history.drain(group)
    for subscriber in history.groups + history.readers:
        if missed := history.missed_by(subscriber):
            yield f"{subscriber.name} has missed {missed}"
