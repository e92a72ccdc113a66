"""Tags, queries and conditions in rill.py.  client.test.mjs does the same for JavaScript."""

import concurrent.futures
import itertools
import uuid

import pytest
import rill
from rill import Match, NewEvent, Write

from events import new_id, new_name


@pytest.fixture
def client(node):
    with rill.Client(node.base, user="admin", password="changeit") as opened:
        yield opened


@pytest.fixture
def tag():
    return f"course:é &+%{uuid.uuid4().hex}"


def add(client, tag, *values):
    """To a new stream.  Returns the position of the last."""
    return client.append(new_name(), [NewEvent("t", n, tags=tag) for n in values]).position


def data(events):
    return [event.data for event in events]


@pytest.mark.parametrize("given", [["z", "b"], "z, b,"])
@pytest.mark.parametrize("value", [{}, "text", b"\xff"], ids=ascii)
def test_tags_join_those_in_the_metadata(client, tag, given, value):
    stream, metadata = new_name(), {"by": "ann", "$tags": given}
    client.append(stream, NewEvent("t", value, metadata, tags=[tag, "b"]))
    for [event] in client.query(Match(tags=tag)), client.read(stream):
        assert (event.data, event.tags) == (value, ["b", tag, "z"])
        assert event.metadata == {"by": "ann", "$tags": ["z", "b", tag]}
    assert metadata == {"by": "ann", "$tags": given}


def test_tags_cannot_go_into_binary_metadata(client):
    with pytest.raises(TypeError, match="cannot be bytes"):
        client.append(new_name(), NewEvent("t", metadata=b"\xfe", tags="a"))


def test_a_query_takes_any_item_any_type_and_all_tags(client, tag):
    other = tag + "2"
    client.append(new_name(), [NewEvent("a", 0, tags=tag), NewEvent("b", 1, tags=[tag, other]),
                               NewEvent("c", 2, tags=other), NewEvent("c", 3, tags=tag)])
    assert data(client.query(Match(tags=[tag, other]))) == [1]
    assert data(client.query(Match(["a", "c"], tag))) == [0, 3]
    assert data(client.query([Match("a", tag), Match(tags=other)])) == [0, 1, 2]


def test_a_query_keeps_to_its_bounds(client, tag):
    last = add(client, tag, 0, 1, 2, 3)
    assert data(client.query(Match(tags=tag), after=last - 3, before=last)) == [1, 2]
    assert data(client.query(after=last - 1)) == [3]
    assert data(client.query(Match(tags=tag), limit=0)) == []


def test_a_query_reads_as_many_pages_as_it_needs(client, tag):
    values = list(range(1200))
    last = add(client, tag, *values)
    forwards, backwards = (client.query(Match(tags=tag), backwards=b) for b in (False, True))
    assert (data(forwards), data(backwards)) == (values, values[::-1])
    assert forwards.after == backwards.after == last
    assert data(client.query(Match(tags=tag), limit=1001)) == values[:1001]


def test_a_later_page_asks_for_the_position_of_the_one_before(client, proxy, tag):
    last = add(client, tag, *range(1001))
    url, seen = proxy.url("none")
    rill.Client(url, user="admin", password="changeit").query(Match(tags=tag), backwards=True)
    assert [each["headers"].get("es-minimumposition") for each in seen] == [None, str(last)]


def test_a_feed_keeps_its_query_when_it_reconnects(client, proxy, tag):
    for n in range(4):
        add(client, tag, n)
        add(client, tag + "2", -1)
    url, seen = proxy.url("cut")
    feed = rill.Client(url, user="admin", password="changeit").follow("$all", query=Match(tags=tag))
    assert [(e.data, e.tags) for e in itertools.islice(feed, 4)] == [(n, [tag]) for n in range(4)]
    assert len(seen) == 2


def test_a_failed_condition_names_the_event_and_writes_nothing(client, tag):
    first, second, event_id = new_name(), new_name(), new_id()
    position = client.append(first, NewEvent("taken", id=event_id, tags=tag)).position
    with pytest.raises(rill.ConditionFailedError) as raised:
        client.append(second, NewEvent("t"), fail_if_events_match=Match(tags=tag))
    assert vars(raised.value) == {"status": 409, "position": position, "stream": first,
                                  "number": 0, "type": "taken", "id": event_id}
    assert data(client.read(second)) == []


def test_a_condition_ignores_the_events_that_were_read(client, tag):
    add(client, tag, 0)
    query = Match(tags=tag)
    client.append(new_name(), NewEvent("t", 1, tags=tag), fail_if_events_match=query,
                  after=client.query(query).after)
    assert data(client.query(query)) == [0, 1]


def test_an_empty_query_is_still_a_condition(client, tag):
    last = add(client, tag, 0)
    with pytest.raises(rill.ConditionFailedError):
        client.append(new_name(), NewEvent("t"), fail_if_events_match=[], after=last - 1)


def test_after_without_a_query_is_refused(client):
    with pytest.raises(ValueError, match="only together"):
        client.append(new_name(), NewEvent("t"), after=0)


def test_a_condition_does_not_fail_on_its_own_event_after_a_lost_response(proxy, tag):
    client = rill.Client(proxy.url("lose")[0], user="admin", password="changeit")
    assert client.append(new_name(), NewEvent("t", tags=tag),
                         fail_if_events_match=Match(tags=tag)).duplicate


def test_a_decision_is_made_again_with_the_event_that_got_in_first(client, proxy, tag):
    """The expected version is wrong too.  A replica is told to catch up with that event."""
    url, seen = proxy.url("none")
    stream, calls, rivals = new_name(), [], []

    def decision(events):
        calls.append(data(events))
        if not events:
            rivals.append(client.append(stream, NewEvent("t", "rival", tags=tag)).position)
        return Write(stream, NewEvent("t", "mine", tags=tag), len(events) - 1)

    result = rill.Client(url, user="admin", password="changeit").decide(Match(tags=tag), decision)
    assert (calls, result[stream].version) == ([[], ["rival"]], 1)
    assert (seen[2]["path"], seen[2]["headers"]["es-minimumposition"]) == ("/query", str(rivals[0]))


def test_deciding_gives_up_after_its_attempts(client, tag):
    def decision(events):
        add(client, tag, len(events))
        return [Write(new_name(), NewEvent("t", "mine", tags=tag))]

    with pytest.raises(rill.ConditionFailedError):
        client.decide(Match(tags=tag), decision, max_attempts=3)
    assert data(client.query(Match(tags=tag))) == [0, 1, 2]


def test_racing_decisions_never_overfill_a_course(client, tag):
    def decision(events):
        return Write(new_name(), NewEvent("t", len(events), tags=tag)) if len(events) < 5 else None

    with concurrent.futures.ThreadPoolExecutor(12) as threads:
        results = list(threads.map(lambda _: client.decide(Match(tags=tag), decision), range(12)))
    assert results.count({}) == 7
    assert data(client.query(Match(tags=tag))) == [0, 1, 2, 3, 4]
