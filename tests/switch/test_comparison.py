"""The comparison in the background of a switch.  tests/rillctl/test_migrate_differences.py has that of --verify."""

import json
import threading

from calls import event
from events import ADMIN
from node import rillctl
from switching import NewNode, await_event


def set_metadata(server, stream: str, **settings) -> None:
    document = {"$" + name: value for name, value in settings.items()}
    server.client.append("$$" + stream, event(json.dumps(document).encode(), "$metadata"))


def await_differences(new, count: int) -> None:
    new.await_status(lambda status: status.get("differences") == count and status["compared"] == 1)


def erase_first(server, stream: str) -> None:
    """The old server's proxy hides the record, so there it is like a redaction."""
    answer = server.request("POST", "/admin/erase", json.dumps({"stream": stream, "number": 0}),
                            {"Content-Type": "application/json", **ADMIN})
    assert answer.status == 200, answer.body


def assert_no_difference_while_written(writer, reader, new) -> None:
    """Streams whose visible part keeps changing, for some of the node's reports."""
    streams, reports, is_done = ("counted", "aging", "truncated", "revived"), set(), threading.Event()
    set_metadata(writer, "aging", maxAge=1)

    def write() -> None:
        rounds = 0
        while not is_done.is_set():
            for stream in streams:
                writer.client.append(stream, event())
            set_metadata(writer, "truncated", tb=rounds)
            set_metadata(writer, "counted", maxCount=2 + rounds % 2)
            writer.client.delete("revived")
            writer.client.append("paced", event())
            if rounds % 5 == 4:
                await_event(reader, "paced", rounds - 2)
            rounds += 1

    def has_seen_enough(status: dict) -> bool:
        assert not status.get("differences"), status
        if status.get("compared") == 1:
            reports.add(status["reported"][:len("2027-01-31T08:00:00")])
        return len(reports) >= 4

    thread = threading.Thread(target=write)
    thread.start()
    try:
        new.await_status(has_seen_enough)
    finally:
        is_done.set()
        thread.join()
    writer.client.append("last", event())
    await_event(reader, "last")
    await_differences(new, 0)


def test_a_followers_lag_is_no_difference(old, new):
    new.switch("follow", old.url)
    assert_no_difference_while_written(old, new, new)


def test_a_mirrors_lag_is_no_difference(old, new):
    new.switch("mirror", old.url)
    assert_no_difference_while_written(new, old, new)


def test_a_redaction_is_found_and_outlasts_a_restart(old, new):
    old.client.append("customer-7", event(b'{"mail": "ann@example.com"}'))
    new.switch("follow", old.url)
    await_event(new, "customer-7")
    old.client.append("order-1", event())
    await_event(new, "order-1")
    await_differences(new, 0)
    erase_first(old, "customer-7")
    await_differences(new, 1)
    new.stop()
    new.start()
    await_differences(new, 1)


def test_an_erasure_is_a_difference_until_the_other_side_has_it_too(old, new):
    new.switch("mirror", old.url)
    new.client.append("customer-7", event(b'{"mail": "ann@example.com"}'))
    new.client.append("order-1", event())
    await_event(old, "order-1")
    await_differences(new, 0)
    erase_first(new, "customer-7")
    await_differences(new, 1)
    erase_first(old, "customer-7")
    await_differences(new, 0)


def test_placeholders_are_no_differences_but_an_event_that_cannot_go_back_is(old, start_server):
    new = start_server(NewNode, max_event_bytes=4 << 20, max_append_bytes=8 << 20)
    for stream in "truncated", "deleted", "tombstoned", "closed", "counted":
        new.client.append(stream, event(), event(), event())
    set_metadata(new, "truncated", tb=2)
    set_metadata(new, "counted", maxCount=1, maxAge=None)
    set_metadata(new, "closed", acl={"$r": "ann", "$w": None})
    new.client.delete("deleted")
    new.client.delete("tombstoned", method="Tombstone")
    assert rillctl(new.config, "scavenge")[0] == 0
    new.switch("mirror", old.url)
    new.client.append("large", event(b"x" * (2 << 20), json=False))
    new.client.append("last", event())
    await_event(old, "last")
    await_differences(new, 1)
