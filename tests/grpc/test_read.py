"""What gRPC clients read, and what they are told of it."""

import grpc
import pytest

from calls import Client, event, events_of, kinds, read_request, trailers
from erasing import ERASED_BYTES, erase
from events import ADMIN, new_name, started
from patient import PatientNode

SIGNED_IN = [("authorization", ADMIN["Authorization"])]


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


def refused(call, *arguments, **more):
    """The error with which it fails, and its trailers."""
    with pytest.raises(grpc.RpcError) as caught:
        call(*arguments, **more)
    return caught.value.code(), trailers(caught.value), caught.value.details()


def write(client, stream, n, **more):
    """Events whose data is their number."""
    return client.append(stream, *(event(str(i).encode()) for i in range(n)),
                         **more).appended


def numbers(messages):
    return [int(each) for each in events_of(messages)]


def test_pages_both_ways(client):
    stream = new_name()
    write(client, stream, 10)
    assert numbers(client.read(stream, 3)) == [0, 1, 2]
    assert numbers(client.read(stream, start=8)) == [8, 9]
    assert numbers(client.read(stream, start=99)) == []
    assert numbers(client.read(stream, 2, start="end", back=True)) == [9, 8]
    assert numbers(client.read(stream, start=1, back=True)) == [1, 0]
    assert numbers(client.read(stream, start=2**64 - 1, back=True, count=1)) == [9]
    assert numbers(client.read(stream, start=2**50, back=True)) == [*range(9, -1, -1)]


def test_no_events_are_read_if_none_are_wanted(client):
    stream = new_name()
    write(client, stream, 3)
    for more in {}, {"back": True, "start": "end"}:
        assert kinds(client.read(stream, 0, **more)) == ["last_number"]
    assert client.read(None, 0, headers=SIGNED_IN) == []


def test_what_does_not_fit_into_a_page_comes_whole(client):
    stream = new_name()
    for _ in range(4):
        client.append(stream, *(event(b"%1000d" % i) for i in range(500)))
    expected = [*range(500)] * 4
    assert numbers(client.read(stream)) == expected
    assert numbers(client.read(stream, back=True, start="end")) == expected[::-1]
    assert numbers(client.read(stream, 1234)) == expected[:1234]


def test_a_large_event_is_read(client):
    stream = new_name()
    data = b'"' + b"x" * (3 << 20) + b'"'
    client.append(stream, event(b"1"), event(data), event(b"2"))
    assert events_of(client.read(stream)) == [b"1", data, b"2"]


def test_a_read_ends_with_the_streams_last_number(client):
    stream = new_name()
    write(client, stream, 3)
    messages = client.read(stream, 2)
    assert kinds(messages) == ["event", "event", "last_number"]
    assert messages[-1].last_number == 2


def test_a_read_of_hidden_events_tells_the_first_that_is_shown(client):
    stream = new_name()
    write(client, stream, 5)
    client.append(f"$${stream}", event(b'{"$maxCount": 2}', "$metadata"),
                  headers=SIGNED_IN)
    assert kinds(client.read(stream, back=True, start=1)) == ["last_number"]
    messages = client.read(stream, count=2, start=1)
    assert kinds(messages) == ["first_number", "event", "event", "last_number"]
    assert (messages[0].first_number, messages[-1].last_number) == (3, 4)


def test_a_stream_that_is_not_there_is_an_answer(client):
    stream = new_name()
    messages = client.read(stream)
    assert kinds(messages) == ["not_found"]
    assert messages[0].not_found.stream.name == stream.encode()


def test_a_stream_that_is_gone_for_good_is_an_error(client):
    stream = new_name()
    write(client, stream, 1)
    client.delete(stream, method="Tombstone")
    code, told, details = refused(client.read, stream)
    assert code == grpc.StatusCode.FAILED_PRECONDITION
    assert told["exception"] == "stream-deleted"
    assert told["stream-name"] == stream
    assert "is deleted" in details


@pytest.mark.parametrize("request_of,why", [
    (read_request("a", start="end", back=True), "cannot read backward"),
    (read_request("a", count=1, prefix=["a"]), "when reading $all"),
    (read_request(None, count=1, regex="(a"), "regular expression"),
    (read_request("", count=1), "name"),
])
def test_what_makes_no_sense_is_refused_with_a_reason(client, request_of, why):
    code, _, details = refused(lambda: list(client.call_read(request_of)))
    assert code == grpc.StatusCode.INVALID_ARGUMENT
    assert why in details


def test_a_read_after_a_write_shows_it_though_answers_are_remembered(client):
    stream = new_name()
    for n in range(1, 5):
        write(client, stream, 1)
        assert [len(numbers(client.read(stream, 100))) for _ in range(4)] == [n] * 4


def test_repeated_reads_are_answered_from_memory(node, client):
    stream = new_name()
    write(client, stream, 3)

    def repeated():
        text = node.request("GET", "/metrics").body.decode()
        return sum(float(line.split()[1]) for line in text.splitlines()
                   if line.startswith("rill_repeated_answers_total"))

    before = repeated()
    for _ in range(5):
        client.read(stream, 100)
    assert repeated() - before >= 3


def test_links_are_followed_if_asked_for(client):
    category = new_name().replace("-", "")
    write(client, f"{category}-1", 1)
    write(client, f"{category}-2", 1)
    followed = client.read(f"$ce-{category}", links=True)
    assert [(each.event.event.stream.name, each.event.link.stream.name,
             each.event.link.number) for each in followed if each.HasField("event")
            ] == [(f"{category}-{i + 1}".encode(), f"$ce-{category}".encode(), i)
                  for i in range(2)]
    plain = client.read(f"$ce-{category}")
    assert events_of(plain) == [f"0@{category}-{i}".encode() for i in (1, 2)]
    assert not plain[0].event.HasField("link")


def test_a_link_to_nothing_comes_alone(client):
    stream = new_name()
    client.append(stream, event(b"5@nowhere", "$>", json=False))
    found = client.read(stream, links=True)[0].event
    assert found.HasField("link") and not found.HasField("event")
    assert found.link.data == b"5@nowhere"


def test_all_is_read_both_ways_from_a_position(client):
    stream = new_name()
    at = write(client, stream, 1).position.commit
    write(client, f"{stream}-b", 2)
    up = client.read(None, 3, start=at, headers=SIGNED_IN)
    assert [each.event.event.stream.name for each in up] == [
        stream.encode(), f"{stream}-b".encode(), f"{stream}-b".encode()]
    down = client.read(None, 2, start=up[2].event.position, back=True,
                       headers=SIGNED_IN)
    assert [each.event.position for each in down] == [at + 1, at]


def test_all_without_a_filter_is_for_administrators(client):
    code, told, _ = refused(client.read, None, 1)
    assert (code, told["exception"]) == (
        grpc.StatusCode.PERMISSION_DENIED, "access-denied")


@pytest.mark.parametrize("choice,expected", [
    ({"prefix": ["{}-b"]}, [1]), ({"prefix": ["{}-a", "{}-c"]}, [0, 2]),
    ({"regex": "^{}-[ab]$"}, [0, 1]), ({"regex": "{}-c$"}, [2]),
    ({"regex": "^(?!.*-a$){}"}, [1, 2])])
def test_all_is_read_through_a_filter(client, choice, expected):
    stream = new_name()
    for i, end in enumerate("abc"):
        client.append(f"{stream}-{end}", event(str(i).encode()))
    choice = {kind: [each.format(stream) for each in wanted]
              if isinstance(wanted, list) else wanted.format(stream)
              for kind, wanted in choice.items()}
    newest = client.read(None, 3, start="end", back=True, **choice)
    assert sorted(numbers(newest))[:3] == expected


def test_a_filter_of_types(client):
    kind = new_name("Shop.Paid, Shop")
    client.append(new_name(), event(b"1", kind), event(b"2", "other"))
    assert numbers(client.read(None, 5, prefix=[kind], of_type=True)) == [1]
    assert numbers(client.read(None, 5, regex=f"^{kind}$", of_type=True)) == [1]


def test_a_pattern_that_takes_for_ever_is_refused(client):
    client.append(f"{new_name()}{'a' * 60}!", event(b"1"))
    code, _, details = refused(
        client.read, None, start="end", back=True, regex=r"(a+)+$")
    assert code == grpc.StatusCode.INVALID_ARGUMENT
    assert "too long to match" in details


def test_one_message_is_a_call(client):
    call = client.channel.stream_unary(
        "/event_store.client.streams.Streams/Read", lambda m: m, lambda m: m)
    wanted = read_request("a", count=1).SerializeToString()
    code, _, details = refused(call, iter([wanted, wanted]))
    assert code == grpc.StatusCode.INVALID_ARGUMENT
    assert "more than one message" in details
    code, _, details = refused(call, iter([b"\x0a\xff"]))
    assert code == grpc.StatusCode.INVALID_ARGUMENT
    assert "malformed" in details


# What takes far more room than a socket has, though a page of it has not many bytes.
LARGE = ("large", [b'"' + b"x" * (3 << 20) + b'"'])
LONG_NAME = ("n" * 1000, [b"%d" % i for i in range(250)])


@pytest.mark.parametrize("stream,data", [LARGE, LONG_NAME], ids=["event", "name"])
def test_who_does_not_read_on_holds_no_thread(tmp_path, stream, data):
    with started(PatientNode(tmp_path / "node", threads=1)) as node, \
            Client(f"{node.host}:{node.port}") as client, \
            Client(f"{node.host}:{node.port}") as other:
        client.append(stream, *(event(each) for each in data))
        waiting = [client.call_read(read_request(stream, count=len(data)))
                   for _ in range(3)]
        assert kinds(other.read("missing")) == ["not_found"]
        assert [events_of(each) for each in waiting] == [data] * 3


def test_long_reads_take_no_places_of_subscriptions(tmp_path):
    with started(PatientNode(tmp_path / "node", max_feeds=1)) as node, \
            Client(f"{node.host}:{node.port}") as client:
        write(client, "many", 2000)
        subscription = client.call_read(read_request("many"))
        next(subscription)
        assert numbers(client.read("many")) == [*range(2000)]
        with pytest.raises(grpc.RpcError) as caught:
            next(client.call_read(read_request("many")))
        assert "max_feeds" in caught.value.details()
        # UNAVAILABLE would make a client reconnect, and end its other calls.
        assert caught.value.code() == grpc.StatusCode.RESOURCE_EXHAUSTED


def test_a_stream_deleted_amid_a_read_is_told(client):
    stream = new_name()
    for _ in range(5):
        client.append(stream, *(event(b"%10000d" % i) for i in range(100)))
    messages = client.call_read(read_request(stream, count=2**64 - 1))
    first = next(messages)
    client.delete(stream)
    assert kinds([first, *messages])[-1] == "not_found"


def test_an_empty_uuid_option_means_structured(client):
    stream = new_name()
    write(client, stream, 1)
    request = read_request(stream, count=1)
    request.options.uuid_form.ClearField("text")
    assert next(client.call_read(request)).event.event.id.HasField("bits")


def test_an_erased_event_has_no_data_and_says_so(node, client):
    stream, sent = new_name(), event(b'{"name": "Ann"}', metadata=b"Ann")
    client.append(stream, sent)
    erase(node, stream=stream)
    client.append(stream, sent)
    assert [(m.event.event.data, m.event.event.metadata) for m in client.read(stream)
            if m.HasField("event")] == [(b"", ERASED_BYTES)]
