"""A move into an empty store keeps positions in $all and numbers in indexes."""

import json
import os
import random
import subprocess

import pytest

from calls import Client, event
from events import ADMIN, started
from migration import command, migrate
from node import BUILD, Node, rillctl, wait_until
from recorded import Log, Recorded, data_of

LOGIN = [("authorization", ADMIN["Authorization"])]
SEED = int(os.environ.get("RILL_SEED", "1"))


@pytest.fixture
def node(tmp_path):
    with started(Node(tmp_path / "new", password_cost=1, scavenge_hours=0,
                      max_event_bytes=100_000)) as new:
        yield new
        status, output = rillctl(new.data / "run/rill.json", "verify")
        assert status == 0, output


def read(node, stream=None, **more):
    with Client(f"{node.host}:{node.port}") as client:
        return [m.event.event for m in client.read(stream, headers=LOGIN, **more)
                if m.HasField("event")]


def append(node, stream):
    with Client(f"{node.host}:{node.port}") as client:
        client.append(stream, event())
    return read(node, stream)[-1].commit


def links(node, name):
    return {e.number: e.data.decode() for e in read(node, name)}


def commits(node, **more):
    return [e.commit for e in read(node, prefix=["order-"], **more)]


def index(log, name, target, **more):
    return log.link(name, target, **more,
                    metadata={"$c": target["commit"], "$p": target["prepare"]})


def orders(log, count, stream="order-1"):
    """Returns the events; each is followed by its link."""
    added = []
    for _ in range(count):
        added.append(log.add(stream))
        index(log, "$ce-order", added[-1])
    return added


def move(node, log, *options, without=(), **more):
    with Recorded([r for r in log if r not in without]) as old:
        return migrate(node, old, "--verify", *options, **more)


def test_events_keep_their_positions_and_new_ones_follow_the_end(node):
    log = Log()
    moved = orders(log, 2)
    log.close_chunk()
    moved += orders(log, 2)
    move(node, log)
    assert commits(node) == [r["commit"] for r in moved]
    assert append(node, "order-2") > log.end


def test_a_stream_may_start_at_a_number_above_its_position(node):
    log = Log()
    late = log.add("order-1", revision=10**9)
    move(node, log)
    assert commits(node) == [late["commit"]]


def test_a_link_keeps_its_number_when_its_event_was_scavenged(node):
    log = Log()
    gone = orders(log, 2, "order-0")
    orders(log, 1)
    move(node, log, without=gone)
    assert links(node, "$ce-order") == {0: "0@order-0", 1: "1@order-0", 2: "0@order-1"}


def test_counting_goes_on_from_the_last_link(node):
    log = Log()
    log.add("$$$ce-order", "$metadata", {"$tb": 10**10})
    moved = [log.add("order-1") for _ in range(3)]
    index(log, "$ce-order", moved[1], revision=10**10)
    move(node, log)
    last = append(node, "order-2")
    assert links(node, "$ce-order") == {
        10**10: "1@order-1", 10**10 + 1: "2@order-1", 10**10 + 2: "0@order-2"}
    everything = [r["commit"] for r in moved] + [last]
    assert commits(node) == everything
    assert commits(node, start="end", back=True) == everything[::-1]


def test_a_filter_finds_an_event_that_the_source_did_not_index(node):
    log = Log()
    moved = [log.add("order-0"), *orders(log, 1)]
    move(node, log)
    assert links(node, "$ce-order") == {0: "0@order-1"}
    assert commits(node) == [r["commit"] for r in moved]


def test_links_follow_the_rule_that_the_source_has_set(node):
    log = Log()
    gone, kept = log.add("bank-account-1"), log.add("bank-account-2")
    log.add("$projections-$by_category", "$ProjectionUpdated", {
        "handlerType": "native:EventStore.Projections.Core.Standard.CategorizeEventsByStreamPath",
        "query": "last\r\n-", "mode": "Continuous", "enabled": True})
    for each in gone, kept:
        index(log, "$ce-bank-account", each)
    move(node, log, without=[gone])
    assert links(node, "$ce-bank-account") == {0: "0@bank-account-1", 1: "0@bank-account-2"}


def test_a_long_transaction_delays_events_but_keeps_their_numbers(node):
    log = Log()
    gone = orders(log, 1, "order-0")
    moved = [log.add("order-1") for _ in range(300)]
    for each in moved:
        each["commit"] = log.end
    log.end += 60
    moved.append(log.add("order-1"))
    for each in moved:
        index(log, "$ce-order", each)
    assert "300 events have a later position" in move(node, log, without=gone)
    assert all(here >= r["commit"] for here, r in zip(commits(node), moved, strict=True))
    assert links(node, "$ce-order") == {0: "0@order-0"} | {
        n + 1: f"{n}@order-1" for n in range(301)}


def random_history(chance):
    """A projection that lags and is reset; scavenges of events and of links."""
    log, events, done, first = Log(), [], 0, 0
    for _ in range(25):
        events += [log.add(f"order-{chance.randrange(5)}") for _ in range(chance.randrange(50))]
        if chance.random() < 0.15:
            first = log.revisions["$ce-order"]
            log.add("$$$ce-order", "$metadata", {"$tb": first})
            done = chance.choice([0, done])
        for each in events[done:][:chance.randrange(150)]:
            index(log, "$ce-order", each)
            done += 1
    for each in events[done:] + [log.add("order-9")]:
        index(log, "$ce-order", each)
    below = {f"order-{n}": chance.choice([0, 20, 1000]) for n in range(5)} | {"$ce-order": first}
    spared = chance.sample(range(8), 2)  # chunks that the scavenger skipped
    return [r for r in log if r["revision"] >= below.get(r["stream"], 0)
            or r["commit"] * 8 // log.end in spared]


@pytest.mark.parametrize("seed", range(SEED * 8, SEED * 8 + 8))
def test_random_histories_keep_their_numbers_over_several_runs(node, seed):
    chance = random.Random(seed)
    records = random_history(chance)
    with Recorded(records, served=1) as old:
        old.max_page = chance.choice([20, 200, 5000])
        while old.served < len(records):
            old.grow(chance.randrange(1500))
            migrate(node, old, "--verify")
        assert links(node, "$ce-order") == {
            r["revision"]: data_of(r).decode() for r in old.readable("$ce-order")}
    expected = [r["commit"] for r in records if r["stream"].startswith("order-")]
    assert commits(node) == expected
    assert commits(node, start="end", back=True) == expected[::-1]


def test_following_keeps_numbers(node):
    log = Log()
    moved = orders(log, 1)
    with Recorded(log) as old, subprocess.Popen(
            [BUILD / "store/rillctl", *command(node, old, "--follow", "--verify")]) as running:
        try:
            wait_until(lambda: commits(node), 30, "the first event arrives")
            log.remove(orders(log, 1, "order-0")[0])
            moved += orders(log, 1)
            old.grow()
        finally:
            running.terminate()
    assert running.returncode == 0
    assert commits(node) == [r["commit"] for r in moved]
    assert links(node, "$ce-order")[2] == "1@order-1"


def test_a_move_goes_on_under_another_address(node):
    log = Log()
    moved = orders(log, 2)
    move(node, log)
    moved += orders(log, 2)
    assert "renumbered" not in move(node, log)
    assert commits(node) == [r["commit"] for r in moved]


def test_a_reader_is_told_the_number_that_it_has(node):
    log = Log()
    gone = orders(log, 3)[:2]
    with Recorded([r for r in log if r not in gone]) as old:
        migrate(node, old)
        for place, number in ("$ce-order/1", 1), ("$all/548", 548), ("$all/C:600/P:600", 600):
            assert migrate(node, old, "--reader", place) == f"{number}\n"


@pytest.mark.parametrize("options", [(), ("--dry-run",)])
def test_a_store_that_is_not_empty_is_warned_of_renumbering(node, options):
    log = Log()
    orders(log, 1)
    append(node, "mine-1")
    said = move(node, log, *options)
    assert "This store is not empty" in said and "will be renumbered" in said


def test_a_second_server_is_renumbered(node):
    first, second = Log(), Log()
    orders(first, 1)
    orders(second, 1, "order-2")
    move(node, first)
    assert "will be renumbered" in move(node, second)
    assert links(node, "$ce-order") == {0: "0@order-1", 1: "0@order-2"}


def test_an_append_between_runs_ends_the_preserving(node):
    log = Log()
    orders(log, 1)
    with Recorded(log) as old:
        migrate(node, old)
        append(node, "order-2")
        orders(log, 1)
        old.grow()
        assert "has taken appends since" in migrate(node, old)
        assert migrate(node, old, "--reader", "$ce-order/1") == "2\n"
    assert links(node, "$ce-order") == {0: "0@order-1", 1: "0@order-2", 2: "1@order-1"}


def test_verify_reports_other_numbers_and_positions(node):
    log = Log()
    orders(log, 3)
    with Recorded(log) as old:
        migrate(node, old)
        log[2].update(commit=log[2]["commit"] + 1, prepare=log[2]["commit"] + 1)
        log[5]["revision"] += 1
        said = migrate(node, old, "--verify", status=65)
    assert '1 event of "$all": another position' in said
    assert '1 event of "$ce-order": another number' in said


def test_an_oversized_event_stops_the_move_before_it_starts(node):
    log = Log()
    orders(log, 1)
    log.add("scan-1", data=bytes(200_000))
    said = move(node, log, "--json", status=65)
    assert '1 event of "scan-1"' in said and "Raise max_event_bytes to 200000" in said
    assert not json.loads(next(s for s in said.splitlines() if s[0] == "{"))["complete"]
    assert not commits(node)


def test_the_summary_lists_what_was_left_out(node):
    log = Log()
    log.add("$stats-0.0.0.0:2113", "$statsCollected")
    log.add("$stats-mine")
    log.add("$mem-mine")
    log.add("tab\there")
    left_out = move(node, log, status=65).partition("left out:\n")[2]
    for line in "1 event: statistics", '1 event of "$mem-mine"', '1 event of "tab\\x09here"':
        assert line in left_out
    assert len(read(node, "$stats-mine")) == 1
