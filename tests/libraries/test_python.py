"""clients/python/rill.py against a node.  client.test.mjs does the same for JavaScript."""

import contextlib
import datetime
import itertools
import threading
import uuid

import pytest
import rill
from rill import NewEvent, Write

from events import ADMIN, get, new_id, new_name, path, post
from faults import Proxy
from groups import group as group_path
from node import Node, free_port


@pytest.fixture
def client(node):
    with rill.Client(node.base, user="admin", password="changeit") as opened:
        yield opened


@pytest.fixture
def stream():
    return new_name(uuid.uuid4().hex)  # in a category of its own


@pytest.fixture
def group(client, stream):
    """Of an index with three events.  Its messages never time out."""
    client.append(stream, numbered(3))
    created = client.group("$ce-" + stream.split("-")[0], "g é")
    assert created.create(message_timeout=0, max_retries=1)
    return created


def numbered(count):
    return [NewEvent("odd" if n % 2 else "even", n) for n in range(count)]


def data(events, count=None):
    return [event.data for event in itertools.islice(events, count)]


@pytest.mark.parametrize("value", [
    {"é": [1.5, "\u2028"]}, 0, False, None, "", "text", '{"a": 1}',
    b"", b"\xff\0", b"\xef\xbb\xbftext\r\n", b"17"], ids=ascii)
def test_data_comes_back_with_its_type_from_pages_and_feeds(client, stream, value):
    client.append(stream, [NewEvent("t", value, metadata)
                           for metadata in ({"by": "é"}, b"\xfe", None)])
    for events in client.read(stream), itertools.islice(client.follow(stream), 3):
        assert [(type(e.data), e.data, e.metadata) for e in events] == [
            (type(value), value, metadata) for metadata in ({"by": "é"}, b"\xfe", {})]


@pytest.mark.parametrize("name", ["a/../b", "$a b+%41?#&,", "é漢😀"], ids=ascii)
def test_names_are_escaped(client, name):
    name = new_name() + name
    client.append(name, NewEvent(name))
    assert [(e.stream, e.type) for e in client.read(name, types=name)] == [(name, name)]


@pytest.mark.parametrize("name", ["", ".", ".."])
def test_a_name_that_a_url_cannot_hold_is_refused(client, name):
    with pytest.raises(ValueError, match="cannot be the name"):
        client.delete(name)


def test_an_event_with_a_given_id_is_written_once(client, stream):
    event = NewEvent("t", id=uuid.uuid4())
    first = client.append(stream, event)
    client.append(stream, numbered(1))
    assert client.append(stream, event) == rill.Appended(0, first.position, True)
    assert not first.duplicate


def test_a_failed_condition_names_its_stream_and_writes_nothing(client, stream):
    other = new_name()
    client.append(other, numbered(2))
    with pytest.raises(rill.WrongVersionError, match="last event number is 1") as caught:
        client.append_many([Write(stream, numbered(1)), Write(other, expected_version=0)])
    assert (caught.value.stream, caught.value.current_version) == (other, 1)
    assert data(client.read(stream)) == []


@pytest.mark.parametrize("options, expected", [
    ({}, [0, 1, 2, 3, 4]), ({"backwards": True}, [4, 3, 2, 1, 0]),
    ({"start": 1, "limit": 3}, [1, 2, 3]), ({"start": 2, "backwards": True}, [2, 1, 0]),
    ({"types": "od*"}, [1, 3]), ({"types": "odd,even"}, []), ({"limit": 0}, []),
    ({"since": datetime.datetime(2999, 1, 1)}, [])], ids=str)
def test_pages_are_read_in_order(client, stream, options, expected):
    client.append(stream, numbered(5))
    assert data(client.read(stream, page_size=2, **options)) == expected


def test_a_read_of_all_includes_its_start_in_both_directions(client, stream):
    client.append(stream, numbered(5))
    middle = list(client.read("$all", streams=stream))[2].offset
    options = {"streams": stream, "start": middle, "page_size": 2}
    assert data(client.read("$all", **options)) == [2, 3, 4]
    assert data(client.read("$all", backwards=True, **options)) == [2, 1, 0]


def test_pages_are_fetched_lazily_over_one_connection(client, proxy, stream):
    client.append(stream, numbered(9))
    url, seen = proxy.url("none")
    assert data(rill.Client(url).read(stream, page_size=2), 3) == [0, 1, 2]
    assert len(seen) == 2 and seen[0]["port"] == seen[1]["port"]


def test_a_page_that_is_too_large_is_read_in_smaller_ones(client, proxy, stream):
    client.append(stream, numbered(3))
    url, seen = proxy.url("large")
    assert data(rill.Client(url).read(stream, page_size=8)) == [0, 1, 2]
    assert "/0/forward/2" in seen[1]["path"]


def test_a_huge_integer_does_not_block_a_reader(node, client, stream):
    post(node, path(stream), f'[{{"eventId": "{new_id()}", "eventType": "t", "data": {"9" * 5000}}}]')
    assert data(client.read(stream)) == [10 ** 5000 - 1]


def test_a_read_after_an_append_asks_for_its_position(proxy, stream):
    url, seen = proxy.url("none")
    client = rill.Client(url)
    position = client.append(stream, numbered(1)).position
    next(client.read(stream))
    assert seen[1]["headers"]["es-minimumposition"] == str(position)


def test_a_wrong_url_is_not_an_empty_stream(node, stream):
    with pytest.raises(rill.RillError):
        list(rill.Client(node.base + "/elsewhere").read(stream))


def test_metadata_is_replaced_and_takes_effect(client, stream):
    assert client.get_metadata(stream) == {}
    client.append(stream, numbered(3))
    client.set_metadata(stream, {"$maxCount": 1})
    assert (client.get_metadata(stream), data(client.read(stream))) == ({"$maxCount": 1}, [2])


def test_a_delete_checks_the_version(client, stream):
    client.append(stream, numbered(2))
    with pytest.raises(rill.WrongVersionError) as caught:
        client.delete(stream, expected_version=0)
    client.delete(stream, expected_version=caught.value.current_version)
    assert data(client.read(stream)) == []


def test_a_hard_delete_survives_a_lost_response(client, proxy, stream):
    rill.Client(proxy.url("lose")[0]).delete(stream, hard=True)
    with pytest.raises(rill.StreamDeletedError):
        client.append(stream, numbered(1))


@pytest.mark.parametrize("fault", ["lose", "busy", "silent"])
def test_a_retried_append_is_written_once(client, proxy, stream, fault):
    url, seen = proxy.url(fault)
    assert rill.Client(url, timeout=0.5).append(stream, numbered(2)).version == 1
    assert len(seen) >= 2 and data(client.read(stream)) == [0, 1]


def test_retries_end_with_the_servers_message(proxy, stream):
    with pytest.raises(rill.UnavailableError, match="Try again in a moment"):
        rill.Client(proxy.url("busy")[0], retry_for=0).append(stream, numbered(1))


def test_the_next_node_replaces_one_that_is_down(node, stream):
    client = rill.Client([f"http://127.0.0.1:{free_port()}", node.base], retry_for=0)
    assert client.append(stream, numbered(1)).version == 0


def test_a_redirect_is_followed_with_credentials_only_to_a_listed_node(node, proxy):
    url, _ = proxy.url("redirect")
    other, seen = proxy.url("none")
    admin = {"user": "admin", "password": "changeit"}
    assert next(rill.Client([url, other, node.base], **admin).read("$all")) and not seen
    with pytest.raises(rill.RillError, match="not one of this client's URLs"):
        next(rill.Client(url, **admin).read("$all"))


@pytest.mark.parametrize("fault", ["cut", "stall", "busy"])
def test_a_feed_resumes_without_gap_or_duplicate(client, proxy, stream, fault):
    client.append(stream, numbered(7))
    url, seen = proxy.url(fault)
    assert data(rill.Client(url).follow(stream, last=5, idle_timeout=0.3), 5) == [2, 3, 4, 5, 6]
    assert len(seen) >= 2


@pytest.mark.parametrize("after, expected", [(1, [2, "new"]), ("end", ["new"])])
def test_a_feed_catches_up_and_continues_live(client, stream, after, expected):
    client.append(stream, numbered(3))
    feed = client.follow(stream, after=after,
                         on_caught_up=lambda: client.append(stream, NewEvent("t", "new")))
    assert data(feed, len(expected)) == expected


def test_another_thread_can_close_a_waiting_feed(client, stream):
    feed = client.follow(stream, on_caught_up=lambda: threading.Timer(0.05, feed.close).start())
    reader = threading.Thread(target=list, args=[feed], daemon=True)
    reader.start()
    reader.join(10)  # A heartbeat would wake it after 15.
    assert not reader.is_alive()


def test_a_feed_starts_over_only_with_a_callback(client, stream):
    client.append(stream, numbered(1))
    calls = []
    assert data(client.follow(stream, after=9, on_start_over=lambda: calls.append(1)), 1) == [0]
    assert calls == [1]
    with pytest.raises(rill.RillError, match="backup"):
        data(client.follow(stream, after=9), 1)


def test_a_feed_ends_when_its_stream_is_hard_deleted(client, stream):
    client.append(stream, numbered(1))
    with pytest.raises(rill.StreamDeletedError):
        list(client.follow(stream, on_caught_up=lambda: client.delete(stream, hard=True)))


def test_a_feed_ends_when_its_permission_is_revoked(node, client, stream):
    closed = {"$acl": {"$r": "$admins"}}
    with pytest.raises(rill.AccessDeniedError):
        list(rill.Client(node.base).follow(
            stream, on_caught_up=lambda: client.set_metadata(stream, closed)))


def test_a_group_is_created_once_and_can_be_deleted(group):
    assert not group.create()
    group.delete()
    group.delete()
    with pytest.raises(rill.NotFoundError):
        group.receive()


def test_a_group_of_all_takes_a_filter(client, stream):
    group = client.group("$all", stream)
    group.create(start="end", types="odd", streams=[stream])
    client.append(stream, numbered(4))
    assert data(group.receive(9, wait=10)) == [1, 3]


def test_messages_are_acknowledged_delayed_parked_and_replayed(group):
    first, second, third = group.receive(9)
    group.ack(first)
    group.retry(second, after=3600)
    group.park([third])
    assert group.receive(9) == []
    group.replay_parked()
    assert data(group.receive(9, wait=10)) == [2]
    assert group.info()["unansweredMessageCount"] == 2


def test_a_message_is_done_once_even_if_the_response_is_lost(client, proxy, group):
    result, [message] = new_name(), group.receive()
    rill.Client(proxy.url("lose")[0]).append(result, numbered(1), done=message)
    with pytest.raises(rill.AlreadyDoneError):
        client.append(result, numbered(1), expected_version=rill.NO_STREAM, done=message)
    assert data(client.read(result)) == [0]


def test_consume_settles_what_the_handler_has_not(group, caplog):
    stop, handled = threading.Event(), []

    def handle(message):
        handled.append(message.data)
        if message.data == 0:
            raise OSError("broken")
        if message.data == 1:
            group.retry(message, after=3600)
        else:
            stop.set()

    group.consume(handle, stop=stop)
    info = group.info()
    assert handled == [0, 0, 1, 2] and "broken" in caplog.text
    assert (info["parkedMessageCount"], info["unansweredMessageCount"]) == (1, 1)


def reasons(node: Node, group: rill.Group) -> list[str]:
    answer = get(node, group_path(group.stream, "parked", name=group.name), headers=ADMIN)
    return [each["reason"] for each in answer.json()["parked"]]


def test_the_handlers_exception_is_the_reason_for_parking(node: Node, group: rill.Group) -> None:
    stop = threading.Event()

    def handle(message: rill.Message) -> None:
        if message.data == 0:
            raise OSError("a&b=+%\r\n\0<i>\ud800 " + "é" * 50000)
        stop.set()

    group.consume(handle, stop=stop)
    assert reasons(node, group) == ["Reached retry count of 1: OSError: a&b=+% <i>? " + "é" * 239]


@pytest.mark.parametrize("fault, shown", [("none", "no item"), ("wary", "Nacked from HTTP")])
def test_a_message_is_parked_even_if_a_proxy_refuses_the_reason(
        node: Node, proxy: Proxy, group: rill.Group, fault: str, shown: str) -> None:
    behind = rill.Client(proxy.url(fault)[0]).group(group.stream, group.name)
    behind.park(behind.receive(), reason="no item")
    assert [each.splitlines()[-1] for each in reasons(node, group)] == [shown]


@pytest.fixture
def pinned(client, stream):
    """Has 0, 1 and 2 of one stream, then "other" of another.  A second retry parks."""
    client.append(stream, numbered(3))
    client.append(stream + "b", NewEvent("other", "other"))
    created = client.group("$ce-" + stream.split("-")[0], "pinned")
    assert created.create(message_timeout=0, max_retries=1, pinned=True)
    return created


def fail(_):
    raise OSError("broken")


def calls(group, count, first_time):
    """The data of `count` calls of a handler that does first_time[data] once for each."""
    stop, handled = threading.Event(), []

    def handle(message):
        handled.append(message.data)
        if len(handled) == count:
            stop.set()
        first_time.pop(message.data, lambda _: None)(message)

    deadline = threading.Timer(60, stop.set)
    deadline.start()
    group.consume(handle, count=9, stop=stop)
    deadline.cancel()
    return handled


def test_a_pinned_stream_waits_for_a_failed_message(pinned):
    assert calls(pinned, 5, {0: fail}) == [0, "other", 0, 1, 2]


def test_a_pinned_stream_waits_for_a_postponed_message(pinned):
    assert calls(pinned, 5, {1: lambda m: pinned.retry(m, after=1)}) == [0, 1, "other", 1, 2]


def test_a_pinned_stream_does_not_wait_for_a_parked_message(pinned):
    assert calls(pinned, 4, {0: pinned.park}) == [0, 1, 2, "other"]


def test_waiting_for_a_failed_message_uses_up_no_retries(pinned):
    assert calls(pinned, 7, {0: fail, 1: fail, 2: fail}) == [0, "other", 0, 1, 1, 2, 2]


def test_nothing_waits_for_a_failed_message_unless_the_group_is_pinned(group):
    assert calls(group, 4, {0: fail}) == [0, 1, 2, 0]


def test_receive_returns_one_message_of_each_pinned_stream(pinned):
    assert data(pinned.receive(9)) == [0, "other"]


def test_a_group_is_created_with_a_back_off(client, stream):
    group = client.group(stream, "g")
    group.create(retry_delay=0.5, max_retry_delay=8)
    config = group.info()["config"]
    assert (config["retryDelayMilliseconds"], config["maxRetryDelayMilliseconds"]) == (500, 8000)


def test_an_interrupted_consumer_returns_its_messages(group):
    def interrupt(_):
        raise KeyboardInterrupt

    with contextlib.suppress(KeyboardInterrupt):
        group.consume(interrupt, count=3)
    assert data(group.receive(9, wait=10)) == [0, 1, 2]


def test_a_consumer_outlasts_an_outage(proxy, group, caplog):
    stop = threading.Event()
    client = rill.Client(proxy.url("busy")[0], retry_for=-1)  # Not even during the poll's second.
    client.group(group.stream, group.name).consume(lambda _: stop.set(), stop=stop)
    assert "keeps trying" in caplog.text and data(group.receive(9)) == [1, 2]
