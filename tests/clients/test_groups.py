"""Consumer groups, whose messages are shared, answered for and put aside."""

from events import new_name
from groups import info
from node import wait_until
from test_streams import event, ids, written

GROUP = "billing"
SECONDS = 30


def await_done(node, stream, **more):
    """Until all messages are answered for."""
    wanted = {"unansweredMessageCount": 0, **more}
    wait_until(lambda: wanted.items() <= info(node, stream).items(), SECONDS,
               str(wanted))


def test_messages_are_handed_out_answered_for_and_parked(application, node):
    events = [event() for _ in range(3)]
    stream = written(application, *events)
    first, second, third = (each["id"] for each in events)
    assert application.group(stream, name=GROUP) == {}
    got = application.consume(stream, name=GROUP,
                              answers=["retry", "ack", "ack", "park"])
    assert ids(got) == [first, second, third, first]
    assert got["retries"] == [0, 0, 0, 1]
    await_done(node, stream, parkedMessageCount=1)
    assert application.replay(stream, name=GROUP) == {}
    assert ids(application.consume(stream, name=GROUP, answers=["ack"])) == [first]
    await_done(node, stream, parkedMessageCount=0)


def test_who_goes_leaves_messages_to_others(application, start, node):
    """That counts as a try."""
    events = [event() for _ in range(2)]
    stream = written(application, *events)
    application.group(stream, name=GROUP)
    for tries, answer in enumerate(("", "ack")):
        got = application.consume(stream, name=GROUP, answers=[answer] * 2)
        assert ids(got) == [each["id"] for each in events]
        assert got["retries"] == [tries] * 2
    await_done(node, stream)


def test_a_group_of_all_gets_what_its_filter_takes(application):
    prefix, name, wanted = new_name("chosen"), new_name("group"), event()
    assert application.group(name=name, prefixes=[prefix]) == {}
    written(application, event())
    application.append(prefix + "-1", events=[wanted])
    assert ids(application.consume(name=name, answers=["ack"])) == [wanted["id"]]
