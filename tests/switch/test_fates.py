"""What counts as a projection's output, and which rules and links the way back must name."""

import json
import threading

from calls import event
from old_server import LaunchedNode
from projections import command, make
from switching import NewNode, await_event, wait_until

STAMP = b'{"$v": "3:-1:1:4"}'


def put(server, stream: str, document: dict) -> None:
    server.client.append(stream, event(json.dumps(document).encode(), "$metadata"))


def records(server, stream: str) -> list:
    return [each.event.event for each in server.client.read(stream) if each.HasField("event")]


def await_stop(new: NewNode) -> str:
    return new.await_status(lambda status: status.get("state") == "stopped")["reason"]


def test_only_a_projections_own_events_stay_here(old, start_server):
    new = start_server(NewNode, "--run-projections=All")
    new.switch("over", old.url)
    make(new, "mail", "fromStream('order-1').when({$any: (s, e) => { emit('outbox', 'Made', {}) }})", emit="yes")
    new.client.append("order-1", event())
    await_event(new, "outbox")
    stamp = records(new, "outbox")[0].metadata
    put(new, "$$invoice-1", {"$maxCount": 9})
    for stream, metadata in ("invoice-1", stamp), ("invoice-2", STAMP), ("outbox", stamp):
        new.client.append(stream, event(b"1", metadata=metadata))
    new.client.append("invoice-1", event(metadata=stamp), event(metadata=stamp))
    await_event(old, "outbox"), await_event(old, "invoice-1", 2), await_event(old, "invoice-2")
    assert [each.data for each in records(old, "outbox")] == [b"1"]
    assert '"outbox" has other event numbers' in new.switch("mirror")
    old.client.append("invoice-2", event(metadata=STAMP))
    assert "invoice-2" in await_stop(new)


def test_output_to_several_streams_stays_here_also_after_a_reset(start_server):
    old, new = (start_server(kind, "--run-projections=All") for kind in (LaunchedNode, NewNode))
    streams = "outbox", "feed", "büro-1"
    put(old, "$$outbox", {"$acl": {"$r": "mailer"}})
    query = ("fromStream('order-1').when({$any: (s, e) => {"
             " emit('outbox', 'Made', {}); linkTo('feed', e); emit('b\\u00fcro-1', 'Made', {}) }})")
    wait_until(lambda: make(old, "mail", query, emit="yes").status == 201, 20, "the projector")
    old.client.append("order-1", event())
    await_event(old, "outbox")
    new.switch("over", old.url)
    for number in 1, 2:
        new.client.append("order-1", event())
        await_event(new, "outbox", number), await_event(old, "outbox", number)
    command(new, "mail", "reset"), command(new, "mail", "enable")
    await_event(new, "outbox", 5)
    assert ", 0 differ" in new.switch("back")
    assert [len(records(old, stream)) for stream in streams] == [3, 3, 3]


def test_a_client_that_passes_on_a_stamp_is_not_quiet(old, new):
    is_done = threading.Event()

    def write() -> None:
        while not is_done.wait(0.1):
            old.client.append("invoice-1", event(metadata=STAMP))

    thread = threading.Thread(target=write)
    thread.start()
    try:
        assert 'still written: "invoice-1"' in new.try_switch("over", old.url, "--dry-run")[1]
    finally:
        is_done.set()
        thread.join()


def test_what_would_open_closed_streams_is_named(old, new):
    new.switch("over", old.url)
    new.client.append("salary-1", event())
    new.client.append("feed", event(b"0@salary-1", "$>", json=False))
    await_event(old, "feed")
    put(new, "$$salary-1", {"$acl": {"$r": "hr"}})
    put(new, "$$$ce-salary", {"$acl": {"$r": "$ops"}})
    assert "opens an index" in await_stop(new)
    new.switch("mirror", "--force")
    assert '"feed" differs; event 0 is a link' in new.switch("back", "--force")


def test_settings_that_differ_count(old, new):
    new.switch("over", old.url)
    new.client.append("order-1", event())
    await_event(old, "order-1")
    put(old, "$settings", {"$userStreamAcl": {"$w": "$admins"}})
    await_stop(new)
    new.switch("mirror", "--force")
    new.await_status(lambda status: status.get("differences") == 1)


def test_rules_that_the_peer_had_do_not_stop_the_mirror(old, new):
    put(old, "$settings", {"$categoryAcl": {"order": {"$r": "$admins"}}})
    new.switch("over", old.url, "--closed")
    new.client.append("order-1", event())
    assert ", 0 differ" in new.switch("back")


def test_only_a_new_role_in_a_rule_stops_the_mirror(old, new):
    rules = {"$$$all": {"$acl": {"$r": "readers"}}, "$settings": {"$systemStreamAcl": {"$r": ["$admins", "readers"]}}}
    old.client.append("order-1", event())
    for stream, document in rules.items():
        put(old, stream, document)
    new.switch("over", old.url)
    for stream, document in rules.items():
        put(new, stream, document)
    new.client.append("order-1", event())
    await_event(old, "order-1", 1)
    put(new, "$$$all", {"$acl": {"$r": ["readers", "guests"]}})
    assert "opens an index" in await_stop(new)


def test_a_rill_gets_the_rules_that_only_rill_enforces(start_server, new):
    peer = start_server(LaunchedNode)
    new.switch("over", peer.url)
    put(new, "$settings", {"$categoryAcl": {"order": {"$r": "$admins"}}})
    new.client.append("order-1", event())
    await_event(peer, "order-1")
