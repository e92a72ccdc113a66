"""The model of boundaries.py accepts a good history, and rejects each kind of bad one."""

import pytest

from boundaries import START, Append, Event, Read, Sent, check

A = Event(3, "a", "note-0", 0, "opened", ("course:1", "student:1"))
B = Event(5, "b", "note-0", 1, "booked", ("course:1",))
C = Event(6, "c", "note-1", 0, "booked", ("student:2",))
D = Event(7, "d", "note-1", 1, "closed", ())
LOG, STREAMS = [A, B, C], ["note-0", "note-1"]
COURSE = [{"tags": ["course:1"]}]


def sent(*events):
    return [Sent(e.id, e.stream, e.type, e.tags) for e in events]


def written(query, after, *events):
    return Append(query, after, sent(*events), events[-1].position, None)


def refused(query, after, matched, event=D):
    return Append(query, after, sent(event), None, matched[:5])


FIRST, SECOND = written(COURSE, None, A), written(COURSE, 3, B, C)
GOOD = [FIRST, SECOND, refused(COURSE, 3, B), refused([], None, A),
        Read(COURSE, START, 4, [A]), Read([{"types": ["booked"]}, *COURSE], 3, 6, [B, C]),
        Read([{"tags": ["course:1", "student:1"], "types": ["booked", "opened"]}], START, 6, [A])]


def test_a_good_history_is_accepted():
    check(LOG, GOOD, STREAMS)


@pytest.mark.parametrize("log, history, complaint", [
    (LOG, [FIRST, written(COURSE, 2, B, C)], "a condition is violated"),
    (LOG, [FIRST, written(COURSE, None, B, C)], "a condition is violated"),
    (LOG, [FIRST, written([], 2, B, C)], "a condition is violated"),
    (LOG, [*GOOD, refused(COURSE, 3, A)], "names no matching event"),
    (LOG, [*GOOD, refused(COURSE, 3, C)], "names no matching event"),
    (LOG, [*GOOD, refused([], 3, D._replace(id="e"))], "names no matching event"),
    (LOG, [*GOOD, refused(COURSE, 3, B._replace(id="e"))], "names no matching event"),
    ([*LOG, D], GOOD, "a refused append has written"),
    ([A], [FIRST, SECOND], "is lost"),
    ([A, B], [FIRST, SECOND], "is not whole"),
    (LOG, [FIRST, SECOND._replace(position=5)], "not where it was said"),
    ([*LOG, C._replace(position=7)], GOOD, "twice"),
    (LOG, [FIRST], "nobody was told"),
    (LOG, [*GOOD, Read(COURSE, START, 5, [A])], "a read differs"),
    (LOG, [*GOOD, Read(COURSE, START, 4, [A, B])], "a read differs"),
    (LOG, [*GOOD, Read(COURSE, START, 5, [B, A])], "a read differs"),
    (LOG, [*GOOD, Read(COURSE, 3, 5, [B._replace(tags=())])], "a read differs")])
def test_a_bad_history_is_rejected(log, history, complaint):
    with pytest.raises(AssertionError, match=complaint):
        check(log, history, STREAMS)
