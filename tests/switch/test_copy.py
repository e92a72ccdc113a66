"""A follower's copy: it has the source's positions, and loses what the source removes."""

import json

from calls import event
from erasing import erase, redacted
from events import ADMIN
from node import wait_until
from old_server import LaunchedNode, OldServer
from switching import SECONDS, NewNode, await_event


def places(server: LaunchedNode, *streams: str) -> list[tuple[bytes, int, int]]:
    found = (each.event.event for each in server.client.read() if each.HasField("event"))
    return [(each.stream.name, each.number, each.commit) for each in found if each.stream.name.decode() in streams]


def add_account(server: LaunchedNode, login: str) -> None:
    assert server.request("POST", "/users/", json.dumps({
        "loginName": login, "fullName": login, "groups": [], "password": "battery staple"}),
        {"Content-Type": "application/json", **ADMIN}).status == 201


def test_accounts_and_closing_shift_no_position_and_no_revision(old: OldServer, new: NewNode) -> None:
    streams = "order-1", "$user-ann", "$$$user-ann"
    old.client.append("order-1", event())
    add_account(old, "ann")
    new.switch("follow", old.url, "--closed")
    await_event(new, "$user-ann")
    assert new.client_as("ann", "battery staple").read("order-1")
    old.client.append("$settings", event(b'{"$userStreamAcl": {"$w": "ann"}}'))
    old.client.append("order-1", event())
    await_event(new, "order-1", 1)
    assert places(new, *streams) == places(old, *streams)


def test_a_rill_is_followed_at_its_positions_and_with_its_erasures(start_server) -> None:
    former, new = start_server(LaunchedNode), start_server(NewNode, audit="true")
    former.client.append("customer-7", event(), event())
    add_account(former, "ann")
    assert "would shift its positions" in new.switch("follow", former.url, "--closed", status=65)
    new.switch("follow", former.url)
    await_event(new, "customer-7", 1)
    erase(former, stream="customer-7", number=1)
    await_event(new, "$erasures")
    assert redacted(new, "customer-7") == [1]
    streams = "customer-7", "$user-ann", "$erasures"
    assert places(new, *streams) == places(former, *streams)


def test_what_the_old_server_has_scavenged_does_not_come_back(old: OldServer, new: NewNode) -> None:
    old.client.append("customer-7", *(event() for _ in range(5)))
    old.client.append("$$customer-7", event(b'{"$tb": 3}', "$metadata"))
    new.switch("follow", old.url)
    await_event(new, "$$customer-7")
    assert old.request("POST", "/admin/scavenge", headers=ADMIN).status == 200
    wait_until(lambda: len(places(old, "customer-7")) == 2, SECONDS, "the scavenge is done")
    old.client.append("$$customer-7", event(b"{}", "$metadata"))
    await_event(new, "$$customer-7", 1)
    assert places(new, "customer-7") == places(old, "customer-7")
