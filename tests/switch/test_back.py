"""`rillctl switch back`: what it names beforehand, what it brings, and how it is repeated."""

import json
import re
import subprocess
import sys

import grpc
import pytest

from calls import event, events_of, pb
from connectors import Connector, Receiver, ask
from events import ADMIN
from node import BUILD, SOURCE, wait_until
from old_server import LaunchedNode, OldServer
from projections import make, status
from rillctl_client import rillctl, said
from switching import SECONDS, NewNode, await_event

PROJECTING = ("--run-projections=All",)
ORDERS = pb.FilterOptions(stream=pb.Expression(prefixes=[b"order-"]), usual=pb.Nothing())


def fill(server: LaunchedNode, stream: str, *numbers: int) -> None:
    server.client.append(stream, *(event(b"%d" % n) for n in numbers))


def numbers(server: LaunchedNode, stream: str) -> list[int]:
    return [int(data) for data in events_of(server.client.read(stream))]


def end_of(server: LaunchedNode) -> int:
    return server.client.read(count=1, start="end", back=True)[0].event.event.commit


def handle(server: LaunchedNode, stream: str | None, name: str, actions: list[str | None]) -> None:
    """Answer the first messages: ACK, PARK, or None to leave one open."""
    with server.client.consume(stream, name, buffer=len(actions)) as consumer:
        for message, action in zip(consumer.take(len(actions)), actions):
            if action == "ACK":
                consumer.ack(message)
            elif action is not None:
                consumer.nack(action, message)
        consumer.end()


def received(server: LaunchedNode, stream: str | None, name: str, last: int) -> list[int]:
    """The orders that a group delivers, up to this one."""
    found = []
    with server.client.consume(stream, name, buffer=100) as consumer:
        while last not in found:
            message = consumer.take()[0]
            consumer.ack(message)
            if message.event.stream.name.startswith(b"order-"):
                found.append(int(message.event.data))
        consumer.end()
    return found


def group_names(server: LaunchedNode) -> set[bytes]:
    return {each.group for each in server.client.list()}


def define(server: LaunchedNode, name: str, query: str) -> None:
    wait_until(lambda: make(server, name, query, emit="true", enabled="false").status == 201, SECONDS,
               "rill-projector has begun")


def phase(new: NewNode) -> str:
    return new.status()["phase"]


def test_groups_resume_where_they_were(old, new):
    fill(old, "order-1", 0, 1, 2)
    for name in "plain", "dropped":
        old.client.create("order-1", name)
    new.switch("over", old.url)
    old.repeat_link("order")
    new.client.remove("order-1", "dropped")
    fill(new, "order-1", 3, 4, 5)
    new.client.create("$ce-order", "indexed", resolve_links=True, retries=3, strategy=b"PinnedByCorrelation")
    new.client.create("$ce-order", "turns", resolve_links=True)
    new.client.create(None, "filtered", wanted=ORDERS)
    new.client.create(None, "late", start="end")
    handle(new, "order-1", "plain", ["ACK", "PARK", "ACK", "ACK", None, "ACK"])
    handle(new, "$ce-order", "turns", ["ACK"] * 4 + [None] * 2)
    handle(new, None, "filtered", ["ACK"] * 5 + [None])
    fill(new, "order-2", 6)

    assert 'deleted here: "order-1::dropped"' in new.switch("back", "--dry-run")
    assert "with 1 parked message" in new.switch("back") and phase(new) == "turned_back"
    assert group_names(old) == {b"plain", b"indexed", b"turns", b"filtered", b"late"}
    info = old.client.info("$ce-order", "indexed")
    assert (info.resolve_links, info.retries, info.strategy) == (True, 3, "PinnedByCorrelation")
    assert received(old, "order-1", "plain", 5) == [4, 5]
    assert received(old, "$ce-order", "turns", 6) == [4, 5, 6]
    assert received(old, None, "filtered", 6) == [5, 6]
    assert received(old, None, "late", 6) == [6]
    old.client.empty_parked("ReplayParked", "order-1", "plain")
    assert received(old, "order-1", "plain", 1) == [1]

    with pytest.raises(grpc.RpcError) as refusal:
        fill(new, "order-1", 7)
    assert old.address in refusal.value.details()
    fill(old, "order-1", 7)
    end = end_of(old)
    assert "already" in new.switch("back") and end_of(old) == end


def test_a_dry_run_names_what_cannot_go_back_and_changes_nothing(old, start_server):
    new = start_server(NewNode, *PROJECTING)
    old.client.create("order-1", "theirs")
    fill(new, "order-1", 0, 1)
    fill(new, "person-1", 0)
    said(rillctl(new, "erase", "person-1", "--all", "--reason", "asked", RILL_USER="admin", RILL_PASSWORD="changeit"))
    define(new, "sums", "fromAll().when({})")
    Connector(new, "hook").create({"instanceTypeName": "http-sink", "url": "http://127.0.0.1:1/"})
    assert ask(new, "POST", "/v2/indexes/paid", {"filter": "rec => true"}).status == 200
    for path, settings in ("%24tag-a:b/tagged", {}), ("%24all/both", {"filter": {"type": "a", "stream": "b-*"}}):
        assert ask(new, "PUT", "/subscriptions/" + path, settings, ADMIN).status == 201
    ends = end_of(old), end_of(new)

    report = new.switch("back", old.url, "--dry-run")
    for part in ("new times", '"person-1"', '"sums"', '"hook"', '"paid"', '"tagged"', '"both" of "$all" keeps only',
                 "order-1::theirs", "create 1 group anew", "writers will wait about"):
        assert part in report
    assert (end_of(old), end_of(new)) == ends and phase(new) == "none"


@pytest.mark.parametrize("stream, data", [
    ("$settings", json.dumps({"$categoryAcl": {"order": {"$r": "sales"}}}).encode()),
    ("scan-1", b'"%s"' % (b"x" * 2**20))], ids=["opening", "loss"])
def test_a_loss_or_an_opening_blocks_before_writers_stop(old, start_server, stream, data):
    new = start_server(NewNode, "--max-append-size=4000000")
    new.client.append(stream, event(data))
    fill(new, "order-1", 0)
    assert "add --force" in new.switch("back", old.url, status=65)
    fill(new, "order-1", 1)
    assert numbers(old, "order-1") == []
    new.switch("back", old.url, "--force")
    assert numbers(old, "order-1") == [0, 1]


def kill_at(new: NewNode, old: OldServer, call: str, *words: str) -> None:
    """Kill the command once the old server has done this, and before it answers."""
    path = next(each for each in old.proxy.handlers if each.endswith(call))
    handler, done = old.proxy.handlers[path], []

    def fatal(*arguments) -> list:
        answers = list(handler(*arguments))
        done.append(call)
        command.kill()
        return answers

    old.proxy.handlers[path] = fatal
    with new.begin("back", *words) as command:
        try:
            output = command.communicate(timeout=SECONDS)[0]
        finally:
            command.kill()
    old.proxy.handlers[path] = handler
    assert done, output


def test_a_repeat_adds_what_is_missing_and_spares_what_is_in_use(old, new):
    fill(new, "order-1", 0, 1, 2)
    for name in "first", "second":
        new.client.create("order-1", name)
    handle(new, "order-1", "first", ["PARK", None, None])
    kill_at(new, old, "Subscriptions/Create", old.url)
    assert phase(new) == "turning_back" and group_names(old) == {b"first"}
    assert received(old, "order-1", "first", 2) == [1, 2]
    fill(old, "order-1", 3)

    assert "--force if applications already use" in new.switch("back", status=65)
    assert group_names(old) == {b"first"}
    new.switch("back", "--force")
    assert phase(new) == "turned_back" and old.proxy.calls["PersistentSubscriptions/Delete"] == 0
    assert received(old, "order-1", "first", 3) == [3]
    assert received(old, "order-1", "second", 3) == [0, 1, 2, 3]
    assert old.client.info("order-1", "first").parked == 1


def test_a_repeat_sends_again_what_a_rollback_has_taken(old, new):
    fill(old, "order-1", 0)
    new.switch("over", old.url)
    old.snapshot()
    fill(new, "order-1", 1, 2)
    new.client.create("order-1")
    kill_at(new, old, "Subscriptions/Create")
    old.roll_back()
    assert "0 differ" in new.switch("back", "--force")
    assert received(old, "order-1", "billing", 2) == [0, 1, 2]

    # Nor is the earlier switch taken for a new one.
    fill(old, "order-1", 3)
    assert "empty store" in new.switch("over", old.url, status=65)
    new.switch("finish", "--force")
    assert "empty store" in new.switch("over", old.url, status=65)


def test_parked_messages_follow_their_events_to_other_numbers(old, start_server):
    new = start_server(NewNode, *PROJECTING)
    fill(new, "cart-1", 0)
    source = "fromStream('cart-1').when({$any: (s, e) => { emit('order-1', 'Made', {}) }})"
    wait_until(lambda: make(new, "sums", source, emit="true").status == 201, SECONDS, "rill-projector has begun")
    await_event(new, "order-1")
    fill(new, "order-1", 1, 2, 3)
    new.client.create("order-1")
    handle(new, "order-1", "billing", ["PARK", "PARK", None, None])
    assert "see to 1 message that" in new.switch("back", old.url, "--force")
    assert received(old, "order-1", "billing", 3) == [2, 3]
    old.client.empty_parked("ReplayParked", "order-1")
    assert received(old, "order-1", "billing", 1)[-1] == 1


def test_after_reopening_it_starts_afresh(old, new):
    fill(new, "order-1", 0, 1)
    new.client.create("order-1")
    kill_at(new, old, "Subscriptions/Create", old.url)
    new.switch("mirror")
    handle(new, "order-1", "billing", ["ACK", "ACK"])
    fill(new, "order-1", 2)
    new.switch("back")
    assert received(old, "order-1", "billing", 2) == [2]


def test_a_group_with_consumers_there_is_left_alone(old, new):
    fill(new, "order-1", 0)
    for server in old, new:
        server.client.create("order-1")
    with old.client.consume("order-1") as consumer:
        consumer.begin()
        assert "unless you stop their consumers" in new.switch("back", old.url)
        assert consumer.take()[0].event.data == b"0"
    assert old.proxy.calls["PersistentSubscriptions/Delete"] == 0


def test_projections_and_connectors_are_left_to_a_person(start_server):
    """Without the proxy, which serves no HTTP."""
    other, new = start_server(LaunchedNode, *PROJECTING), start_server(NewNode, *PROJECTING)
    define(other, "sums", "fromAll().when({})")
    for name in "sums", "mails":
        define(new, name, "fromCategory('order').when({})")
    fill(new, "order-1", 0)
    with Receiver() as receiver:
        hook = Connector(new, "order").create({**receiver.settings, "subscription:initialPosition": "earliest"}).start()
        receiver.accepted(1)
        hook.await_claim(lambda state: int(state.get("position", 0)) > 0)
        hook.stop()
    fill(new, "order-1", 1)

    document = json.loads(new.switch("back", other.url, "--json").splitlines()[-1])
    notices, tasks = "\n".join(document["notices"]), "\n".join(document["tasks"])
    assert document["phase"] == "turned_back"
    assert re.search('another query here.*: "sums"$', notices, re.M) and 'start over: "mails"' in tasks
    assert status(other, "mails")["status"] == "Stopped"
    assert f'`rillctl connectors start order {other.client.read("order-1")[0].event.event.commit}`' in tasks
    assert "may have been delivered already" in tasks


def test_the_example_can_be_repeated_while_rill_takes_writes(old, new):
    def run(rill: str) -> subprocess.CompletedProcess:
        return subprocess.run([sys.executable, SOURCE / "docs/examples/back_grpc.py", rill, old.url, "0"],
                              env={"PATH": str(BUILD / "store")}, capture_output=True, text=True, timeout=SECONDS,
                              check=False)

    for n in range(2):
        fill(new, "order-1", n)
        done = run(new.url)
        assert done.returncode == 0, done.stderr
        assert numbers(old, "order-1") == [0, 1][:n + 1]
    assert "no node of yours on this machine has that address" in run(old.url).stderr
