"""rillctl switch mirror: what Rill's clients write reaches the old server, and reads the same there."""

import json
import os
import re
import subprocess
import uuid

import grpc
import pytest

from calls import STREAMS, event
from events import GONE
from kurrentdb_proxy import Refusal
from node import BUILD, rillctl, wait_until
from old_server import LaunchedNode, OldServer
from switching import SECONDS, NewNode, await_event
from user_calls import account_call

REFUSED = 65
BATCH = STREAMS + "BatchAppend"


class Pair:
    def __init__(self, old: OldServer, new: NewNode) -> None:
        self.old, self.new = old, new

    def settle(self) -> None:
        """Until the old server has all that was written so far."""
        marker = unique("marker")
        self.new.client.append(marker, event())
        try:
            await_event(self.old, marker)
        except AssertionError as error:
            raise AssertionError(f"{error}: {self.new.status()}") from None

    def assert_same(self, *streams: str) -> None:
        """It waits for each, since those behind a failed append may arrive first."""
        self.settle()
        for stream in streams:
            wait_until(lambda: shown(self.old, stream) == shown(self.new, stream), SECONDS, f"{stream} is the same")

    def await_stop(self) -> str:
        return self.new.await_status(lambda s: s.get("state") == "stopped", "the mirror stops")["reason"]

    def losses(self) -> str:
        return self.new.switch("mirror")


@pytest.fixture(scope="module")
def both(tmp_path_factory):
    folder = tmp_path_factory.mktemp("mirror")
    old, new = OldServer(folder / "old"), NewNode(folder / "new", max_event_bytes=4 << 20, max_append_bytes=8 << 20)
    try:
        old.launch(), new.launch()
        old.await_start(), new.await_start()
        new.switch("mirror", old.url)
        yield Pair(old, new)
    finally:
        new.stop()
        old.stop()
    assert not old.proxy.violations


def unique(category: str) -> str:
    return f"{category}-{uuid.uuid4().hex[:8]}"


def records(server: LaunchedNode, stream: str | None) -> list:
    return [each.event.event for each in server.client.read(stream) if each.HasField("event")]


def type_of(record, key: bytes = b"type") -> bytes:
    return next(pair.value for pair in record.system_metadata if pair.key == key)


def shown(server: LaunchedNode, stream: str) -> list | str:
    try:
        return [(each.number, each.id.text, type_of(each), type_of(each, b"content-type"), each.data, each.metadata)
                for each in records(server, stream)]
    except grpc.RpcError as error:
        return dict(error.trailing_metadata())["exception"]


def order(server: LaunchedNode, *streams: str) -> list[tuple[str, int]]:
    return [(each.stream.name.decode(), each.number) for each in records(server, None)
            if each.stream.name.decode() in streams]


def put(server: LaunchedNode, stream: str, document: dict, kind: str = "$metadata") -> None:
    server.client.append(stream, event(json.dumps(document).encode(), kind))


def newest(server: LaunchedNode, stream: str) -> dict:
    return json.loads(records(server, stream)[-1].data)


def may_read(server: LaunchedNode, stream: str, login: str = "ops", password: str = "changeit") -> bool:
    try:
        server.client_as(login, password).read(stream)
    except grpc.RpcError as error:
        assert error.code() in (grpc.StatusCode.PERMISSION_DENIED, grpc.StatusCode.UNAUTHENTICATED)
        return False
    return True


def test_events_keep_their_numbers_ids_bytes_and_order(both):
    streams = [unique("order") for _ in range(5)]
    twice = uuid.uuid4()
    both.old.stall()
    for n in range(60):
        both.new.client.append(streams[n * n % 5], event(b"%d" % n, metadata=b'{"n":1}'), event(b"\xff\0", json=False))
    both.new.client.append(streams[2], event(event_id=twice), version="no_stream")
    both.new.client.append(streams[2], event(b"[]", event_id=twice), version=0)
    both.old.resume()
    both.assert_same(*streams)
    assert order(both.old, *streams) == order(both.new, *streams)
    assert both.old.proxy.calls["Streams/BatchAppend"] > 0


def test_a_deleted_stream_keeps_its_acl_and_is_revived_once(both):
    cart, client = unique("cart"), both.new.client
    put(both.new, "$$" + cart, {"$acl": {"$r": "hr"}})
    client.append(cart, event(), event())
    client.delete(cart)
    client.delete(cart)
    both.assert_same(cart)
    assert newest(both.old, "$$" + cart) == {"$acl": {"$r": "hr"}, "$tb": GONE}
    client.append(cart, event())
    both.assert_same(cart)
    assert len(order(both.old, "$$" + cart)) == 3
    assert not may_read(both.old, cart)


def test_metadata_may_revive_a_stream_again_and_again(both):
    cart, client = unique("cart"), both.new.client
    client.append(cart, event())
    both.old.stall()
    for count in range(1, 5):
        client.delete(cart)
        put(both.new, "$$" + cart, {"$maxCount": count})
    both.old.proxy.timeout_every = 3
    both.old.resume()
    try:
        wait_until(lambda: [json.loads(each.data) for each in records(both.old, "$$" + cart)] == [
            {"$maxCount": 4, "$tb": 1}], SECONDS, "the last revival arrives")
    finally:
        both.old.proxy.timeout_every = 0


def test_a_tombstone_goes_back(both):
    customer = unique("customer")
    put(both.new, "$$" + customer, {"$maxCount": 5})
    both.new.client.append(customer, event())
    both.new.client.delete(customer, method="Tombstone")
    both.assert_same(customer)
    assert shown(both.old, customer) == "stream-deleted"


def test_the_comparison_finds_no_difference(both):
    both.settle()
    both.new.await_status(lambda s: s.get("compared") == 1 and s["isWell"], "all is equal")


def test_nulls_do_not_void_an_acl(both):
    salary = unique("salary")
    put(both.new, "$$" + salary, {"$maxAge": None, "$maxCount": 0, "$acl": {"$r": "hr", "$w": None}, "own": None})
    both.new.client.append(salary, event())
    both.settle()
    assert newest(both.old, "$$" + salary) == {"$acl": {"$r": "hr"}, "own": None}
    assert not may_read(both.old, salary)


def test_numbers_that_are_left_out_are_no_difference(old, new):
    put(new, "$$order-1", {"$maxCount": 0, "$maxAge": 922337203686, "$cacheControl": 0, "own": 0})
    new.client.append("order-1", event())
    new.switch("back", old.url)
    assert newest(old, "$$order-1") == {"own": 0}


def test_the_lag_does_not_count_a_jump_of_positions(old, new, start_server):
    old.client.append("order-1", *(event() for _ in range(400)))
    new.switch("over", old.url, "--no-way-back")
    account_call(new.client, "Create", "ann", password="first", full_name="Ann")  # it stands before the jump
    new.client.append("order-1", *(event() for _ in range(300)))
    report = new.switch("back", start_server(OldServer).url, "--dry-run")
    assert 700 <= int(re.search(r"send about (\d+) events", report)[1]) < 800


def test_nulls_do_not_void_settings(both):
    put(both.new, "$settings", {"$userStreamAcl": {"$r": "$admins", "$d": None}, "$systemStreamAcl": None}, "set")
    both.settle()
    assert not may_read(both.old, "any-1")
    put(both.new, "$settings", {}, "set")


def test_timeouts_neither_lose_nor_repeat_anything(both):
    streams, client = [unique("late") for _ in range(4)], both.new.client
    both.old.stall()
    for n in range(24):
        client.append(streams[n % 4], event())
        for _ in range(n % 3):
            client.delete(streams[n % 4])
    both.old.proxy.timeout_every = 5
    both.old.resume()
    try:
        both.assert_same(*streams)
    finally:
        both.old.proxy.timeout_every = 0
    assert sorted(order(both.old, *streams)) == sorted(order(both.new, *streams))


def test_slow_answers_are_waited_for(both):
    streams, calls = [unique("slow") for _ in range(3)], both.old.proxy.calls
    both.old.stall()
    for stream in streams:
        both.new.client.append(stream, event())
    before = calls["Streams/BatchAppend"]
    both.old.slow_down(0.15)
    both.old.resume()
    try:
        await_event(both.old, streams[-1])
    finally:
        both.old.slow_down(0)
    assert calls["Streams/BatchAppend"] - before <= 1


def test_a_server_without_batches_gets_single_appends(both):
    streams, proxy = [unique("single") for _ in range(3)], both.old.proxy

    def refuse(call):
        raise Refusal(grpc.StatusCode.UNIMPLEMENTED, "Method is unimplemented.")

    batch_append, proxy.handlers[BATCH] = proxy.handlers[BATCH], refuse
    try:
        both.old.stall()
        for stream in streams * 2:
            both.new.client.append(stream, event())
        both.old.resume()
        both.assert_same(*streams)
    finally:
        proxy.handlers[BATCH] = batch_append
    both.new.switch("mirror")  # the next service tries batches again


def test_an_erasure_is_named(both):
    person = unique("person")
    both.new.client.append(person, event(b'"Ann"'))
    both.settle()
    subprocess.run([BUILD / "store/rillctl", "erase", person, "--all", "--reason", "asked", "--url", both.new.base, "--user", "admin"],
                   env={**os.environ, "RILL_PASSWORD": "changeit"}, capture_output=True, check=True)
    assert "records an erasure" in both.losses()


def test_an_old_server_that_is_away_shows_as_lag(both):
    stream = unique("away")
    both.settle()
    both.old.kill()
    both.new.client.append(stream, event(), event(), event())
    both.new.await_status(lambda s: s.get("state") == "waiting" and s["lagEvents"] >= 3)
    both.old.start()
    both.assert_same(stream)


def test_appends_stay_within_the_limit_and_a_larger_event_is_named(both):
    stream = unique("scan")
    both.new.client.append(stream, *(event(b"x" * size, json=False) for size in (600_000, 600_000, 1 << 20, 1)))
    both.settle()
    assert [len(each.data) for each in records(both.old, stream)] == [600_000, 600_000, 0, 1]
    assert f'"{stream}" has an event that is too large' in both.losses()


def test_accounts_can_sign_in_until_they_are_disabled(both):
    login, stream = unique("ann"), unique("open")
    account_call(both.new.client, "Create", login, password="first", full_name="Ann")
    both.settle()
    assert may_read(both.old, stream, login, "first")
    assert login.encode() in [each.data for each in records(both.old, "$users")]
    account_call(both.new.client, "Disable", login)
    both.settle()
    assert not may_read(both.old, stream, login, "first")


def test_a_foreign_write_stops_it_until_a_person_decides(both):
    intruder, stream = unique("intruder"), unique("after")
    both.old.client.append(intruder, event())
    assert intruder in both.await_stop()
    both.new.client.append(stream, event())
    assert intruder in both.new.switch("mirror", status=REFUSED)
    assert not records(both.old, stream)
    both.new.switch("mirror", "--force")
    both.assert_same(stream)


def test_foreign_metadata_is_not_taken_for_a_revival(both):
    stream = unique("revived")
    both.new.client.append(stream, event())
    both.new.client.delete(stream)
    both.new.client.append(stream, event())
    await_event(both.old, stream, 1)
    put(both.old, "$$" + stream, {"$tb": 1, "$maxCount": 1})
    assert "$$" + stream in both.await_stop()
    both.new.switch("mirror", "--force")


@pytest.mark.parametrize("stream, document, cause", [
    ("$settings", {"$categoryAcl": {"secret": {"$r": "hr"}}}, "$categoryAcl"),
    ("$$members-1", {"$acl": {"$r": "$accounts"}}, "$accounts"),
    ("$authorization-policy-settings", {"streamAccessPolicyType": "acl"}, "policies")])
def test_what_only_rill_enforces_waits_for_one_decision(both, stream, document, cause):
    secret = unique("secret")
    put(both.new, stream, document)
    both.new.client.append(secret, event())
    assert cause in both.await_stop()
    assert not records(both.old, secret)
    both.new.switch("mirror", "--force")
    put(both.new, stream, document)
    both.assert_same(secret)


def test_a_link_into_a_closed_stream_waits_for_a_decision(both):
    closed, links = unique("closed"), unique("links")
    put(both.new, "$$" + closed, {"$acl": {"$r": "hr"}})
    both.new.client.append(closed, event())
    both.new.client.append(links, event(f"0@{closed}".encode(), "$>", json=False))
    assert links in both.await_stop()
    both.new.switch("mirror", "--force")
    both.assert_same(links)


def test_it_refuses_its_own_node(both):
    assert "this Rill itself" in both.new.switch("mirror", both.new.url, status=REFUSED)
    both.settle()


def test_it_refuses_http(both):
    assert "needs gRPC" in both.new.switch("mirror", f"http://{both.new.address}", status=REFUSED)


def test_it_fills_an_empty_server_from_a_scavenged_store(old, new):
    client, streams = new.client, ("cut-1", "emptied-1", "closed-1", "gone-1")
    for stream in streams:
        client.append(stream, *(event() for _ in range(4)))
    put(new, "$$cut-1", {"$maxCount": 1})
    client.delete("emptied-1")
    client.delete("gone-1", method="Tombstone")
    put(new, "$$closed-1", {"$acl": {"$r": "hr"}})
    put(new, "$settings", {"$userStreamAcl": {"$d": "$admins"}}, "set")
    account_call(client, "Create", "bob", password="only here", full_name="Bob")
    assert rillctl(new.config, "scavenge")[0] == 0
    new.switch("mirror", old.url)
    both = Pair(old, new)
    client.append("emptied-1", event())
    put(new, "$$cut-1", {})
    both.assert_same(*streams)
    arrived = [name for name, _ in order(old, "$settings", "$$closed-1", *streams)]
    assert arrived[0] == "$settings" and arrived.index("$$closed-1") < arrived.index("closed-1")
    assert '"$user-bob" has a password that KurrentDB cannot check' in both.losses()


def test_it_goes_on_from_a_plain_migration_and_notices_a_rollback(old, new):
    old.client.append("order-1", event(), event())
    assert "order-1" in new.switch("mirror", old.url, status=REFUSED)
    assert rillctl(new.config, "migrate", old.url)[0] == 0
    new.client.append("order-1", event())
    old.snapshot()
    new.switch("mirror", old.url)
    both = Pair(old, new)
    both.assert_same("order-1")
    wait_until(lambda: new.status().get("lagEvents") == 0, SECONDS, "all is confirmed")
    old.roll_back()
    assert "rolled back" in both.await_stop()
    new.switch("mirror", "--force")
    both.assert_same("order-1")
