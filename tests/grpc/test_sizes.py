"""gRPC reads of small events among large ones: a page takes some 64 KiB, or later 128."""

import itertools

import pytest

from calls import Client, event, events_of, kinds, read_request
from events import new_name

LARGE = 100_000
SIZES = [10] * 300 + [LARGE] * 3 + [10] * 300 + [1000, LARGE] * 30


@pytest.fixture(scope="module")
def client(node):
    with Client(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture(scope="module")
def written(client):
    """A stream, and the data of its events."""
    stream = new_name("sizes")
    data = [b"%0*d" % (size, i) for i, size in enumerate(SIZES)]
    for at in range(0, len(data), 100):
        client.append(stream, *(event(each) for each in data[at:at + 100]))
    return stream, data


def test_all_come_in_order_both_ways(client, written):
    stream, data = written
    assert events_of(client.read(stream)) == data
    assert events_of(client.read(stream, back=True, start="end")) == data[::-1]


def test_one_that_is_larger_than_a_page_comes_alone(client, written):
    stream, data = written
    number = SIZES.index(LARGE)
    assert events_of(client.read(stream, 1, start=number)) == [data[number]]
    assert events_of(client.read(stream, 1, start="end", back=True)) == data[-1:]


def test_a_subscriber_gets_all(client, written):
    stream, data = written
    call = client.call_read(read_request(stream))
    came = itertools.takewhile(lambda m: kinds([m]) != ["caught_up"], call)
    assert events_of(came) == data
    call.cancel()


@pytest.fixture(scope="module")
def long_written(client):
    """So many pages that the later ones are larger, and a large event among those."""
    stream = new_name("sizes")
    data = [b"%0*d" % (size, i) for i, size in enumerate([4000] * 2500 + SIZES)]
    for at in range(0, len(data), 100):
        client.append(stream, *(event(each) for each in data[at:at + 100]))
    return stream, data


def test_a_long_read_gets_all(client, long_written):
    stream, data = long_written
    assert events_of(client.read(stream)) == data


def test_a_subscriber_that_is_far_behind_gets_all(client, long_written):
    stream, data = long_written
    call = client.call_read(read_request(stream))
    came = itertools.takewhile(lambda m: kinds([m]) != ["caught_up"], call)
    assert events_of(came) == data
    call.cancel()
