"""After a move, each position of the source means the same place by every protocol."""

import contextlib
import itertools

import grpc
import pytest

import tcp
from calls import Client, event, kinds, read_request
from events import ADMIN, get, links, started
from metrics import Scrape
from migration import migrate
from node import Node
from recorded import CHUNK, Log, Recorded
from sse import Feed

LOGIN = [("authorization", ADMIN["Authorization"])]
COUNT, MIDDLE = 100, 50
FIRST_SECOND = 1_700_000_000  # 2023-11-14T22:13:20Z


def make_log():
    log = Log()
    for n in range(COUNT):
        if n == MIDDLE:
            log.end += 2**46
        log.add("order-1", "Odd" if n % 2 else "Even", {"n": "x" * n})["system"].update(
            created=str((FIRST_SECOND + n) * 10**7))
    return log


LOG = make_log()
AT = LOG[MIDDLE]["commit"]
# Pairs from which KurrentDB reads forward, and the first event that it gives.
PLACES = {"event": ((AT, AT), MIDDLE), "next": ((AT, 0), MIDDLE),
          "lower prepare": ((AT, AT - 300), MIDDLE), "gap": ((CHUNK, CHUNK), MIDDLE),
          "behind event": ((AT + 1, 0), MIDDLE + 1), "end": ((LOG.end, LOG.end), COUNT)}
each_place = pytest.mark.parametrize("pair, first", PLACES.values(), ids=PLACES)


@contextlib.contextmanager
def moved_node(folder):
    with started(Node(folder, tcp=True, password_cost=1, scavenge_hours=0)) as node, \
            Recorded(LOG) as old, Client(f"{node.host}:{node.port}") as node.client:
        migrate(node, old)
        yield node


@pytest.fixture(scope="module")
def moved(tmp_path_factory):
    """Nobody appends to it."""
    with moved_node(tmp_path_factory.mktemp("moved")) as node:
        yield node


@pytest.fixture
def node(tmp_path):
    with moved_node(tmp_path / "new") as node:
        yield node


def call(node, pair, **more):
    request = read_request(start=pair[0], **{"prefix": ["order-"], **more})
    request.options.all.position.prepare = pair[1]
    return node.client.call_read(request, LOGIN)


def until_caught_up(messages):
    return list(itertools.takewhile(lambda m: not m.HasField("caught_up"), messages))


def numbers_of(messages):
    return [m.event.event.number for m in messages if m.HasField("event")]


def url_of(pair, direction="forward"):
    return f"/streams/%24all/{pair[0]:016X}{pair[1]:016X}/{direction}/7"


def orders_on(page):
    return [int(entry["title"].partition("@")[0]) for entry in page["entries"]
            if entry["title"].endswith("@order-1")]


def follow_links(node, url, relation):
    """The numbers on all pages, sorted, and the last page's URL."""
    found = []
    while True:
        page = get(node, url, headers=ADMIN).json()
        found += orders_on(page)
        if relation not in links(page):
            return sorted(found), url
        url = links(page)[relation].removeprefix(node.base)


@each_place
def test_grpc_reads_from_the_same_place(moved, pair, first):
    assert numbers_of(call(moved, pair, count=COUNT)) == list(range(first, COUNT))
    assert numbers_of(call(moved, pair, count=1, back=True)) == [first - 1]


@each_place
def test_grpc_subscribes_after_the_same_place(moved, pair, first):
    first += pair == (AT, AT)
    assert numbers_of(until_caught_up(call(moved, pair))) == list(range(first, COUNT))


@each_place
def test_tcp_reads_from_the_same_place(moved, pair, first):
    with tcp.Connection(moved.tcp_port) as connection:
        read = connection.read_all(pair)
    assert not read.why
    assert [e.commit for e in read.events] == [r["commit"] for r in LOG[first:]]


@each_place
def test_a_saved_url_of_atompub_leads_to_the_same_place(moved, pair, first):
    assert follow_links(moved, url_of(pair), "previous")[0] == list(range(first, COUNT))


def test_links_lead_back_through_each_event_once(moved):
    assert follow_links(moved, url_of((AT, AT), "backward"), "next")[0] == list(range(MIDDLE))


def test_links_turn_around_among_new_events(node):
    node.client.append("order-1", *(event() for _ in range(20)))
    page = get(node, "/streams/%24all/head/backward/3", headers=ADMIN).json()
    for relation, newest in ("next", 116), ("previous", 119), ("next", 116):
        page = get(node, links(page)[relation].removeprefix(node.base), headers=ADMIN).json()
        assert orders_on(page) == [newest, newest - 1, newest - 2]


def test_a_long_poll_at_the_last_link_is_not_sent_to_the_start(node):
    node.client.append("order-1", event())
    found, url = follow_links(node, url_of((LOG.end, 0)), "previous")
    assert found == [COUNT]
    assert get(node, url, headers={"ES-LongPoll": "1", **ADMIN}).status == 200


def test_subscribers_at_the_end_of_the_log_get_the_first_new_event(node):
    messages = call(node, (LOG.end, LOG.end))
    until_caught_up(messages)
    with Feed(node, f"/streams/%24all?after={LOG.end}", ADMIN) as feed:
        assert len(feed.caught_up()) == 1
        node.client.append("order-1", event())
        assert int(feed.events(1)[0].id) > LOG.end
    assert numbers_of([next(messages)]) == [COUNT]


def test_a_position_that_the_source_never_reached_is_refused(moved):
    with pytest.raises(grpc.RpcError) as refused:
        next(call(moved, (2 * LOG.end, 2 * LOG.end)))
    assert "past the end" in refused.value.details()


def test_a_filter_sends_checkpoints_by_events_not_by_bytes(moved):
    messages = until_caught_up(call(moved, (AT, 0), window=20))
    assert [m.checkpoint.commit for m in messages if m.HasField("checkpoint")] == [
        LOG[MIDDLE + n]["commit"] for n in (19, 39, 49)]


def test_a_filter_that_takes_nothing_still_sends_a_checkpoint(moved):
    assert kinds(until_caught_up(call(moved, (AT, 0), prefix=["none-"]))) == [
        "confirmation", "checkpoint"]


@pytest.mark.parametrize("time, first", [("13:21", 1), ("14:10", MIDDLE), ("14:59", 99)])
def test_a_search_by_time_finds_its_event(moved, time, first):
    url = f"/streams/%24all/0/forward/1?since=2023-11-14T22:{time}Z&until=2024-01-01"
    assert orders_on(get(moved, url, headers=ADMIN).json()) == [first]


def test_the_first_append_counts_as_one_event(node):
    before = Scrape(node).value("rill_events_written_total")
    node.client.append("order-1", event())
    assert Scrape(node).value("rill_events_written_total") == before + 1


def test_a_group_starts_at_and_seeks_to_the_end_of_the_source(node):
    group = "/subscriptions/%24all/late"
    assert node.request("PUT", group, f'{{"startFrom": {LOG.end}}}',
                        {**ADMIN, "Content-Type": "application/json"}).status == 201
    assert node.request("POST", f"{group}/seek?position=C:{LOG.end}/P:{LOG.end}", "",
                        ADMIN).status == 200
    node.client.append("order-2", event())
    entries = node.request("GET", f"{group}/10", headers=ADMIN).json()["entries"]
    assert [entry["title"] for entry in entries] == ["0@order-2"]
