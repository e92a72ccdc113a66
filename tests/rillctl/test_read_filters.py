"""rillctl read and tail with --type, --since and --until."""

import datetime
import json

import pytest

from events import new_name
from rillctl_client import assert_refused, rillctl, said
from test_client import Tail, numbers


@pytest.fixture(scope="module")
def orders(node):
    """A stream of a category of its own, the prefix of its types, and its events' times."""
    prefix = new_name("sale").replace("-", "")
    stream = prefix + "-1"
    for kind in "placed", "paid", "placed", "sent":
        assert node.append(stream, {}, f"{prefix}-{kind}").status == 201
    times = [json.loads(line)["updated"] for line in said(rillctl(node, "read", stream, "--json"))]
    return stream, prefix, times


def shown(node, *words, **variables):
    return numbers(said(rillctl(node, *words, **variables)))


@pytest.mark.parametrize("feed", ["{}-1", "$ce-{}", "$all"])
def test_types_and_times_select_in_any_feed(node, orders, feed):
    _, prefix, times = orders
    read = ["read", feed.format(prefix)]
    assert shown(node, *read, "--type", f"{prefix}-placed,{prefix}-sent") == [0, 2, 3]
    assert shown(node, *read, "--type", f"{prefix}-*", "--since", times[1], "--until", times[3],
                 "--backwards") == [2, 1]


def test_tail_counts_only_what_matches(node, orders):
    stream, prefix, _ = orders
    assert shown(node, "tail", stream, "-n", 2, "--type", f"{prefix}-placed") == [0, 2]


@pytest.mark.parametrize("time", ["1h", "-1h30m", "2 days ago", "yesterday", "999999999w",
                                  "2020-01-31", "2020-01-31 08:00", "2020-01-31 08:00:00 UTC",
                                  "2020-01-31T08:00+01:00"])
def test_times_are_taken_as_people_type_them(node, orders, time):
    assert shown(node, "read", orders[0], "--since", time, TZ="UTC") == [0, 1, 2, 3]
    assert shown(node, "read", orders[0], "--until", time, TZ="UTC") == []


def test_find_takes_the_same_times(node, orders):
    assert shown(node, "find", orders[0], "--since", "1h", "--until", "now") == [0, 1, 2, 3]


@pytest.mark.parametrize("time, why", [
    ("2020-01-31 08:00", "'2020-01-31 08:00-03:30' is local time, and '2020-01-31 08:00Z' is UTC"),
    ("01/02/2020", "must be a time such as"), ("5", "must be a time"), ("1M", "must be a time")])
def test_an_unclear_time_is_refused(node, time, why):
    assert_refused(rillctl(node, "read", "s", "--since", time, TZ="XYZ3:30"), 65, why)


def test_following_keeps_the_filter(node, name):
    node.append(name, 0, "wanted")
    with Tail(node, name, "--type", "wanted") as tail:
        tail.wait_for(1)
        node.append(name, 1, "other")
        node.append(name, 2, "wanted")
        assert numbers(tail.wait_for(2)) == [0, 2]


def test_following_ends_at_the_count(node, orders):
    stream, _, times = orders
    assert shown(node, "read", "-f", stream, "--since", times[1], "-n", 2) == [1, 2]


@pytest.mark.parametrize("start, expected", [(1, [1, 2, 3]), (9, [])])
def test_following_ends_at_until(node, orders, start, expected):
    soon = datetime.datetime.now(datetime.UTC) + datetime.timedelta(seconds=0.3)
    assert shown(node, "read", "-f", orders[0], "--from", start,
                 "--until", soon.isoformat()) == expected
