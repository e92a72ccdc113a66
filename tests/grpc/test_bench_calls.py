"""The benchmarks' client tests/bench/calls: what its workloads write and read."""

import collections
import json
import re
import signal
import statistics
import subprocess
import time
import zlib
from collections.abc import Callable

import pytest

from calls import Client
from events import ADMIN, await_accounts
from node import BUILD, Node, wait_until

AS_ADMIN = [("authorization", ADMIN["Authorization"])]
OPEN = 50  # streams of the shop, so 500 events close them
UUID = "[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"

Event = collections.namedtuple("Event", "stream number id type content_type data metadata")


@pytest.fixture
def new_node(node_factory: Callable[[], Node]) -> Callable[[], Node]:
    def make() -> Node:
        node = node_factory()
        await_accounts(node)
        return node
    return make


def run(node: Node, arguments: str) -> subprocess.CompletedProcess:
    return subprocess.run([BUILD / "tests/bench/calls", str(node.port), *arguments.split()],
                          capture_output=True, text=True, timeout=120, check=False)


def reports(node: Node, arguments: str) -> list[dict]:
    done = run(node, arguments)
    assert done.returncode == 0, done.stderr
    return [json.loads(line) for line in done.stdout.splitlines()]


def stored(node: Node) -> list[Event]:
    """All but the node's own events, in their order."""
    with Client(f"{node.host}:{node.port}") as client:
        records = [each.event.event for each in client.read(headers=AS_ADMIN)
                   if each.WhichOneof("content") == "event"]
    found = []
    for each in records:
        system = {pair.key: pair.value.decode() for pair in each.system_metadata}
        found.append(Event(each.stream.name.decode(), each.number, each.id.text, system[b"type"],
                           system[b"content-type"], each.data, each.metadata))
    return [each for each in found if not each.stream.startswith("$")]


def size(event: Event) -> int:
    return len(event.data) + len(event.metadata)


def compressed_share(events: list[Event]) -> float:
    whole = b"".join(each.data + each.metadata for each in events)
    return len(zlib.compress(whole)) / len(whole)


def test_the_shop_writes_streams_of_ten_events_side_by_side(new_node: Callable) -> None:
    node = new_node()
    reports(node, f"shop 1 256 0 {OPEN} 1000")
    events = stored(node)
    first, second = ([each.stream for each in events[at:at + OPEN]] for at in (0, 500))
    assert len({*first, *second}) == 2 * OPEN
    assert [(each.stream, each.number) for each in events] == [
        (stream, number) for streams in (first, second) for number in range(10)
        for stream in streams]
    assert collections.Counter(re.fullmatch(rf"(\w+)-{UUID}", name)[1] for name in first) == {
        "order": 20, "cart": 10, "payment": 10, "shipment": 10}
    assert len({each.id for each in events}) == 1000
    assert len({each.type for each in events}) == 40
    sharing = collections.Counter(
        (each.stream, json.loads(each.metadata)["$correlationId"]) for each in events)
    assert set(sharing.values()) == {5}
    assert len({correlation for _, correlation in sharing}) == 200


def test_the_shops_events_have_the_size_that_is_reported(new_node: Callable) -> None:
    node = new_node()
    report, = reports(node, f"shop 1 256 0 {OPEN} 3000")
    events = stored(node)
    assert report["events"] == len(events) == 3000
    assert report["sent_bytes"] == sum(map(size, events))
    assert 850 < statistics.mean(map(size, events)) < 910
    items = [len(json.loads(each.data)["items"]) for each in events]
    assert (min(items), max(items)) == (1, 20)
    assert 0.2 < compressed_share(events) < 0.35


@pytest.mark.parametrize("mode", ["shop", "scattered", "text", "random"])
def test_a_continued_fill_writes_the_same_as_one_run(new_node: Callable, mode: str) -> None:
    whole, continued = new_node(), new_node()
    reports(whole, f"{mode} 1 256 0 {OPEN} 700 100")
    reports(continued, f"{mode} 1 7 0 {OPEN} 0..333 100")
    reports(continued, f"{mode} 1 1 0 {OPEN} 333..334 100")
    reports(continued, f"{mode} 1 256 0 {OPEN} 334..700 100")
    events = stored(whole)
    assert len(events) == 700
    assert stored(continued) == events


def test_a_fill_that_skips_events_is_refused(new_node: Callable) -> None:
    done = run(new_node(), f"shop 1 256 0 {OPEN} {OPEN}..{2 * OPEN}")
    assert (done.returncode, done.stdout) == (1, "")
    assert "an append was refused" in done.stderr


def test_each_million_has_its_own_report(new_node: Callable) -> None:
    node = new_node()
    before, after = reports(node, "scattered 1 256 0 1000 999970..1000010")
    sizes = list(map(size, stored(node)))
    assert (before["events"], before["sent_bytes"]) == (30, sum(sizes[:30]))
    assert (after["events"], after["sent_bytes"]) == (10, sum(sizes[30:]))
    for report in (before, after):
        assert len(report["appended_us"]) == 5
        assert max(report["appended_us"]) < 2 ** 31, "a negative time has wrapped around"


def test_scattered_events_reach_all_streams_unevenly(new_node: Callable) -> None:
    node = new_node()
    reports(node, f"scattered 1 256 0 {OPEN} 1000")
    lengths = collections.Counter(each.stream for each in stored(node))
    assert len(lengths) == OPEN
    assert len(set(lengths.values())) > 5


@pytest.mark.parametrize("length, count", [(16, 50), (100, 300), (1 << 20, 3)])
def test_text_is_json_of_the_given_size(new_node: Callable, length: int, count: int) -> None:
    node = new_node()
    reports(node, f"text 1 256 0 1 {count} {length}")
    events = stored(node)
    assert [(each.stream, size(each), [*json.loads(each.data)]) for each in events] == [
        ("load-1", length, ["p"])] * count
    assert compressed_share(events) < 0.5


def test_random_bytes_cannot_be_compressed(new_node: Callable) -> None:
    node = new_node()
    reports(node, "random 1 256 0 3 30 883")
    events = stored(node)
    assert [(each.stream, size(each), each.content_type) for each in events] == [
        (f"load-{n}", 883, "application/octet-stream") for n in (1, 2, 3)] * 10
    assert compressed_share(events) > 0.99


def test_whole_streams_are_loaded_from_the_given_range(new_node: Callable) -> None:
    node = new_node()
    reports(node, f"shop 1 256 0 {OPEN} 500..1250")
    report, = reports(node, f"shop-streams 1 64 0 {OPEN} 1..1250")
    assert (report["calls"], report["events"]) == (64, 640)
    for absent_or_open in ("0..500", "1000..1500"):
        done = run(node, f"shop-streams 1 1 0 {OPEN} {absent_or_open}")
        assert done.returncode == 1 and "does not have ten events" in done.stderr


def test_a_category_is_read_with_its_links_resolved(new_node: Callable) -> None:
    node = new_node()
    reports(node, f"shop 1 256 0 {OPEN} 500")
    report, = reports(node, "shop-category 1 1 0 0 500")
    orders = [each for each in stored(node) if each.stream.startswith("order-")]
    assert report["events"] == len(orders) == 200
    assert report["received_bytes"] > sum(map(size, orders))


@pytest.mark.parametrize("arguments, complaint", [
    ("shop 1 256 0 50 1e6", "usage"), ("shop 1 256 0 50 9..9", "above 0"),
    ("shop 1 256 0 0 10", "above 0"), ("text 1 256 0 50 10", "BYTES"),
    ("shop-streams 1 1 0 50 499", "too short")])
def test_bad_arguments_are_refused(node: Node, arguments: str, complaint: str) -> None:
    done = run(node, arguments)
    assert done.returncode != 0 and complaint in done.stderr


def test_bulk_appends_count_each_of_their_events(new_node: Callable[[], Node]) -> None:
    node = new_node()
    report, = reports(node, "bulk 2 1 0 0 512")
    assert report["events"] == 1024
    assert list(collections.Counter(each.stream for each in stored(node)).values()) == [512, 512]


def test_a_tenth_of_the_shop_is_deleted(new_node: Callable[[], Node]) -> None:
    node = new_node()
    reports(node, f"shop 1 16 0 {OPEN} {OPEN}")
    streams = [each.stream for each in stored(node)]
    reports(node, f"shop-delete 1 2 0 0 3..{OPEN}")
    assert [name for name in streams
            if node.request("GET", f"/streams/{name}").status == 404] == streams[3::10]


def test_a_stall_counts_for_the_appends_that_were_due_meanwhile(new_node: Callable) -> None:
    """The client has one append in flight, so it sends the others only after the stall."""
    node = new_node()
    with subprocess.Popen([BUILD / "tests/bench/calls", "-r", "100", str(node.port), *"shop 1 1 0 5 50".split()],
                          stdout=subprocess.PIPE) as client:
        wait_until(lambda: stored(node), 60, "the first event is stored")
        client.send_signal(signal.SIGSTOP)
        unsent = 49 - len(stored(node))
        time.sleep(1)
        client.send_signal(signal.SIGCONT)
        told = json.load(client.stdout)
    assert told["events"] == 50 and told["seconds"] >= 0.49
    assert unsent <= 25 or told["appended_us"][0] >= 500_000
