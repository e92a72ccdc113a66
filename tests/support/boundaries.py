"""A model of dynamic consistency boundaries (dcb.events/specification), and what it
says about a history.  It knows nothing of the server's indexes.

The history is what the writers of deciders.py asked and were told.  The log is what
$all has in the end.  A query is a list of items, each with "types", "tags" or both.
"""

import bisect
import collections
import math

RULE = {"category": "booking", "tag": "room", "from": "/room/id"}
START = -1  # the position before the first event

Event = collections.namedtuple("Event", "position id stream number type tags")
Sent = collections.namedtuple("Sent", "id stream type tags")
# It asked for the events after `begin`, and was told that those up to `after` are these.
Read = collections.namedtuple("Read", "query begin after events")
# `after` may be None.  It was written with its last event at `position`, or refused
# because of `matched`, which has the first five members of an Event.
Append = collections.namedtuple("Append", "query after events position matched")


def tags_of(stream, data, metadata):
    given = (metadata or {}).get("$tags", [])
    tags = set(given.split(",") if isinstance(given, str) else given)
    if stream.partition("-")[0] == RULE["category"] and "room" in data:
        tags.add(f"room:{data['room']['id']}")
    return tuple(sorted(tags))


def item_matches(item, event):
    return (event.type in item.get("types", [event.type]) and
            all(tag in event.tags for tag in item.get("tags", [])))


class Log:
    """The events of ordinary streams, in order."""

    def __init__(self, events):
        self.events = events
        self.index_of = {event.id: n for n, event in enumerate(events)}
        self.with_tag = collections.defaultdict(list)
        for event in events:
            for tag in event.tags:
                self.with_tag[tag].append(event)

    def matching(self, query, after, last=math.inf):
        """Those after one position, up to and including another."""
        found = set()
        for item in query or [{}]:
            events = self.with_tag[item["tags"][0]] if "tags" in item else self.events
            begin, end = (bisect.bisect_right(events, bound, key=lambda event: event.position)
                          for bound in (after, last))
            found.update(event for event in events[begin:end] if item_matches(item, event))
        return sorted(found)


def bound_of(append):
    return START if append.after is None else append.after


def check_read(log, read):
    expected = log.matching(read.query, read.begin, read.after)
    assert read.events == expected, f"a read differs from the model: {read}, not {expected}"


def check_written(log, append):
    first = log.index_of.get(append.events[0].id)
    assert first is not None, f"an acknowledged append is lost: {append}"
    stored = log.events[first:first + len(append.events)]
    assert [Sent(e.id, e.stream, e.type, e.tags) for e in stored] == append.events, \
        f"an append is not whole: {append}, stored as {stored}"
    assert stored[-1].position == append.position, \
        f"an append is not where it was said to be: {append}, stored as {stored}"
    missed = log.matching(append.query, bound_of(append), stored[0].position - 1)
    assert not missed, f"a condition is violated: {append}, in spite of {missed[0]}"


def check_refused(log, append):
    assert not any(event.id in log.index_of for event in append.events), \
        f"a refused append has written: {append}"
    position = append.matched[0]
    named = log.matching(append.query, max(bound_of(append), position - 1), position)
    assert [event[:5] for event in named] == [append.matched], \
        f"a refusal names no matching event: {append}"


def check(events, history, streams):
    """Raises AssertionError for the first thing that the model forbids.  Nobody but the
    history's writers appends to those streams."""
    log = Log(events)
    assert len(log.index_of) == len(events), "an event is there twice"
    written = 0
    for operation in history:
        if isinstance(operation, Read):
            check_read(log, operation)
        elif operation.matched:
            check_refused(log, operation)
        else:
            check_written(log, operation)
            written += len(operation.events)
    assert written == sum(event.stream in streams for event in events), \
        "there are events that nobody was told of"


def outcomes(history):
    """How often each kind of thing happened."""
    return collections.Counter(map(outcome, history))


def outcome(operation):
    if isinstance(operation, Read):
        return "reads with events" if operation.events else "empty reads"
    return (("refused" if operation.matched else "written") +
            (" without after" if operation.after is None else " with after"))
