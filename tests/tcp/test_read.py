"""The TCP protocol: reads of an event, of a stream and of $all."""

import datetime
import uuid

import pytest

import calls
import tcp
from calls import pb
from erasing import ERASED_BYTES, erase
from events import fill, link, new_name
from tcp import END, data_of, event, numbered

ONE, STREAM = pb.TcpEventRead, pb.TcpStreamRead


def told(page):
    return [each.event.number for each in page.events], page.next, page.is_end


def test_an_event_comes_back_as_it_was_sent(connection, name):
    event_id = uuid.uuid4()
    connection.append(name, event(b"\0\xff", "täst", b"\xfe", json=False, event_id=event_id),
                      event(b" [1.50] "))
    first, newest = (connection.read_event(name, n).event.event for n in (0, -1))
    assert (first.stream, first.id, first.type, first.data, first.metadata, first.is_json) == (
        name.encode(), event_id.bytes_le, "täst".encode(), b"\0\xff", b"\xfe", 0)
    assert (newest.number, newest.data, newest.is_json) == (1, b" [1.50] ", 1)


def test_both_times_of_an_event_say_the_same(connection, name):
    connection.append(name, event())
    record = connection.read_event(name, 0).event.event
    since_year_1 = datetime.timedelta(milliseconds=(record.created - 2**62) // 10_000)
    assert datetime.datetime(1, 1, 1) + since_year_1 == (
        datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=record.created_ms))


def test_why_there_is_no_event(connection, name):
    assert connection.read_event(name, 0).result == ONE.NO_STREAM
    connection.append(name, event())
    assert connection.read_event(name, 1).result == ONE.NO_EVENT
    assert connection.read_event(name, -2).result == ONE.FAILED
    assert connection.read_event("$users", 0).result == ONE.DENIED
    connection.delete(name, hard=True)
    assert connection.read_event(name, 0).result == ONE.DELETED


@pytest.mark.parametrize("start, count, back, expected", [
    (0, 4, False, ([0, 1, 2, 3], 4, False)), (6, 4, False, ([6, 7, 8, 9], 10, True)),
    (8, 4, False, ([8, 9], 10, True)), (50, 4, False, ([], 10, True)),
    (2**63 - 1, 4, False, ([], 10, True)),
    (-1, 4, True, ([9, 8, 7, 6], 5, False)), (3, 4, True, ([3, 2, 1, 0], -1, True)),
    (11, 4, True, ([9, 8], 7, False)), (50, 4, True, ([], 9, False)),
    (2**63 - 1, 4, True, ([], 9, False))])
def test_a_page_says_where_to_go_on(connection, name, start, count, back, expected):
    connection.append(name, *numbered(10))
    page = connection.read(name, start, count, back)
    assert (told(page), page.last) == (expected, 9)


@pytest.mark.parametrize("start, count, back, expected", [
    (0, 2, False, ([], 6, False)), (4, 4, False, ([6, 7], 8, False)),
    (7, 4, True, ([7, 6], -1, True)), (3, 4, True, ([], -1, True))])
def test_a_page_passes_over_what_is_hidden(connection, name, start, count, back, expected):
    connection.append(name, *numbered(10))
    connection.set_metadata(name, b'{"$tb": 6}')
    assert told(connection.read(name, start, count, back)) == expected


def test_a_stream_that_is_not_there_is_an_answer(connection, name):
    for stream in name, "$all":
        page = connection.read(stream)
        assert (page.result, told(page), page.last) == (STREAM.NO_STREAM, ([], -1, True), -1)
    assert connection.read("$users").result == STREAM.DENIED


@pytest.mark.parametrize("identifies, number", [("it", tcp.TOMBSTONE), (None, 2**31 - 1)])
def test_a_tombstone_has_the_greatest_number_that_the_client_knows(node, name, identifies, number):
    with tcp.Connection(node.tcp_port, name=identifies) as connection:
        done = connection.delete(name, hard=True)
        page = connection.read(name)
        assert (page.result, page.last) == (STREAM.DELETED, number)
        assert connection.read_all((done.commit, done.prepare), 1).events[0].event.number == number


@pytest.mark.parametrize("start, count", [(0, 4097), (0, 0), (0, -1), (-1, 1)])
def test_a_page_that_cannot_be_is_an_error(connection, name, start, count):
    page = connection.read(name, start, count)
    assert page.result == STREAM.FAILED and page.why.endswith(b".")


def test_large_events_come_in_several_pages(connection, name):
    for _ in range(3):
        connection.append(name, *[event(bytes(3 << 20)) for _ in range(2)])
    numbers, start, is_end = [], 0, False
    while not is_end:
        more, start, is_end = told(connection.read(name, start))
        assert len(more) < 6
        numbers += more
    assert numbers == list(range(6))


def test_links_are_followed_when_that_is_asked(node, connection, name):
    target = new_name()
    connection.append(target, event(b"7"))
    for text in f"0@{target}", f"5@{target}":
        link(node, name, text)
    followed, broken = connection.read(name, resolve_links=True).events
    assert (followed.event.data, followed.link.stream) == (b"7", name.encode())
    assert (broken.HasField("event"), broken.link.number) == (False, 1)
    plain = connection.read(name).events[0]
    assert (plain.event.type, plain.HasField("link")) == (b"$>", False)


def test_a_category_is_a_stream_of_links(node, name):
    category = name.replace("-", "")
    with tcp.Connection(node.tcp_port, tcp.ADMIN) as connection:
        for n in range(3):
            connection.append(f"{category}-{n}", event(b"%d" % n))
        page = connection.read(f"$ce-{category}", 1, resolve_links=True)
    assert data_of(page.events) == [b"1", b"2"]
    assert ([each.link.number for each in page.events], page.next, page.is_end) == ([1, 2], 3, True)


def test_a_tag_is_a_stream_of_links(node, name):
    with tcp.Connection(node.tcp_port, tcp.ADMIN) as connection:
        connection.append(name, event(b"0"))
        connection.append(name, event(b"1", metadata=b'{"$tags": ["%s"]}' % name.encode()))
        page = connection.read(f"$tag-{name}", 0, resolve_links=True)
    assert data_of(page.events) == [b"1"]


def position(each):
    return each.commit, each.prepare


def following(page):
    return page.next_commit, page.next_prepare


@pytest.mark.parametrize("back", [False, True])
def test_pages_of_all_have_each_event_once_up_to_an_empty_one(node_factory, back):
    node = node_factory(tcp=True, password_cost=1)
    fill(node, "paged", 10)
    with tcp.Connection(node.tcp_port) as connection:
        found, at = [], END if back else (0, 0)
        while (page := connection.read_all(at, 3, back)).events:
            found += [each.event.number for each in page.events if each.event.stream == b"paged"]
            at = following(page)
    assert found == sorted(range(10), reverse=back)


def test_a_read_goes_on_between_two_events_at_a_pair_that_dotnet_takes(connection, name):
    start = position(connection.read_all(END))
    connection.append(name, *numbered(2))
    page = connection.read_all(start, 1)
    after = connection.read_all(following(page), 1)
    assert start < position(page.events[0]) < following(page) < position(after.events[0])
    assert all(commit >= prepare for commit, prepare in (start, following(page)))
    assert data_of([*page.events, *after.events]) == [b"0", b"1"]
    assert data_of(connection.read_all(following(page), 1, back=True).events) == [b"0"]


def test_grpc_has_the_same_positions_and_goes_on_where_tcp_stopped(node, connection, name):
    first = connection.append(name, event(b"0"))
    between = following(connection.read_all(position(first), 1))
    connection.append(name, event(b"1"))
    with calls.Client(f"127.0.0.1:{node.port}") as client:
        assert client.read(name, 1)[0].event.position == first.commit
        for count in (1, None):
            request = calls.read_request(start=0, count=count, prefix=[name])
            request.options.all.position.commit, request.options.all.position.prepare = between
            came = (each.event.event.data for each in client.call_read(request)
                    if each.HasField("event"))
            assert next(came) == b"1"


def test_a_position_of_another_server_is_an_error_and_no_empty_page(connection):
    page = connection.read_all((10**12, 10**12))
    assert page.result == 2 and b"migrate --reader" in page.why
    assert connection.read_all((-2, -2)).result == 2


def test_all_is_for_administrators(connection):
    assert connection.read_all((0, 0), who=None).result == 3


@pytest.mark.parametrize("command, start, order", [
    (tcp.READ_FILTERED, 0, 1), (tcp.READ_FILTERED_BACK, -1, -1)])
def test_all_is_read_through_a_filter(connection, name, command, start, order):
    connection.append(name, event(b"0", name), event(b"1"), event(b"2", name + "x"))
    for chosen, data in [
            (tcp.prefixes(name), [b"0", b"1", b"2"]),
            (tcp.prefixes(name, of_type=True), [b"0", b"2"]),
            (pb.TcpFilter(is_of_type=True, texts=[f"{name}.$".encode()]), [b"2"])]:
        found, at, is_end = [], (start, start), False
        while not is_end:
            page = connection.call(command, pb.TcpReadFiltered(
                commit=at[0], prepare=at[1], count=2, filter=chosen))
            assert page.result == 0
            found, at, is_end = found + data_of(page.events), following(page), page.is_end
        assert found == data[::order]


def test_an_erased_event_has_no_data_and_says_so(node, connection, name):
    connection.append(name, event(b'{"name": "Ann"}', metadata=b"Ann"))
    erase(node, stream=name)
    record = connection.read_event(name, 0).event.event
    assert (record.type, record.data, record.metadata, record.is_json) == (
        b"tested", b"", ERASED_BYTES, 0)
