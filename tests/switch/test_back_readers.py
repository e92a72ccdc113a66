"""`rillctl switch back --reader`: from the checkpoint that it prints, a reader misses nothing.

The tests write to both servers themselves, so that they decide where the two differ.
"""

import json
from collections.abc import Iterator

import pytest

from calls import event
from node import rillctl
from old_server import OldServer
from switching import NewNode


@pytest.fixture(scope="module")
def old(tmp_path_factory) -> Iterator[OldServer]:
    server = OldServer(tmp_path_factory.mktemp("old") / "db")
    server.start()
    server.client.append("$shifts", *(event() for _ in range(7)))
    yield server
    server.stop()


@pytest.fixture(scope="module")
def new(tmp_path_factory) -> Iterator[NewNode]:
    server = NewNode(tmp_path_factory.mktemp("new") / "db")
    server.start()
    yield server
    server.stop()


@pytest.fixture
def category(name) -> str:
    return name.replace("-", "")


def append(server, stream: str, *events) -> int:
    return server.client.append(stream, *events or [event()]).appended.position.commit


def write(server, category: str, ids: str) -> dict[str, int]:
    """An event to the stream of each letter.  Returns their positions."""
    return {each: append(server, f"{category}-{each}") for each in ids}


def translate(new: NewNode, old: OldServer, reader: str) -> str:
    return new.switch("back", old.url, "--reader", reader).strip()


def pair(position: int) -> str:
    return f"C:{position}/P:{position}"


def output(cause: str, stamp: dict):
    return event(metadata=json.dumps({"$v": "1:-1:0:4", "$causedBy": cause, **stamp}).encode())


def test_a_position_becomes_that_of_the_same_event(old, new, category):
    here, there = write(new, category, "abc"), write(old, category, "abc")
    for each in "abc":
        assert translate(new, old, f"$all/{here[each]}") == pair(there[each])
    said = json.loads(new.switch("back", old.url, "--reader", "$all/" + pair(here["b"]), "--json"))
    assert said == {"stream": "$all", "checkpoint": pair(there["b"]), "commit": there["b"], "prepare": there["b"]}


def test_an_event_that_has_overtaken_others_is_not_missed(old, new, category):
    here, there = write(new, category, "abcde"), write(old, category, "aebcd")
    assert translate(new, old, f"$all/{here['c']}") == pair(there["a"])
    assert translate(new, old, f"$ce-{category}/2") == "0"
    assert translate(new, old, f"$ce-{category}/4") == "4"


def test_a_stream_with_other_numbers_goes_by_ids(old, new, category):
    stream, events = f"{category}-a", [event() for _ in range(4)]
    here = [append(new, stream, each) for each in events]
    there = [append(old, stream, each) for each in events[1:]]
    assert [translate(new, old, f"{stream}/{n}") for n in range(4)] == ["start", "0", "1", "2"]
    assert translate(new, old, f"$ce-{category}/1") == "0"
    assert translate(new, old, f"$all/{here[1]}") == pair(there[0])


def test_at_an_event_that_was_not_sent_it_is_the_one_before(old, new, category):
    write(new, category, "a")
    own = append(new, "$" + category)
    write(new, category, "b")
    there = write(old, category, "ab")
    assert translate(new, old, f"$all/{own}") == pair(there["a"])


def test_a_checkpoint_at_a_scavenged_event_is_the_one_before(old, new, category):
    here, there = write(new, category, "abc"), write(old, category, "abc")
    append(new, f"$${category}-b", event(b'{"$tb": 1}', "$metadata"))
    append(new, f"{category}-b")
    assert rillctl(new.config, "scavenge")[0] == 0
    assert translate(new, old, f"$all/{here['b']}") == pair(there["a"])


def test_output_that_only_the_old_server_has_computed_is_not_missed(old, new, category):
    here, there = write(new, category, "ab"), write(old, category, "a")
    append(old, f"{category}-out", output("a", {}))
    write(old, category, "b")
    found = translate(new, old, f"$all/{here['b']}")
    append(new, f"{category}-out", output("a", {"$projection": "p"}))  # or it stays pending for other tests
    assert found == pair(there["a"])


def test_numbers_of_an_index_go_by_event(old, new, category):
    events = [event() for _ in range(300)]
    write(new, category, "a"), write(old, category, "a")
    old.repeat_link(category)
    for server in new, old:
        append(server, f"{category}-b", *events)
    assert [translate(new, old, f"$ce-{category}/{n}") for n in (1, 123, 300)] == ["2", "124", "301"]


def test_a_deletion_that_is_pending_is_not_missed(old, new, category):
    write(new, category, "ab"), new.client.delete(f"{category}-a")
    write(old, category, "a"), old.client.delete(f"{category}-a"), write(old, category, "b")
    assert translate(new, old, f"$ce-{category}/1") == "0"


def test_an_old_deletion_does_not_hold_a_reader_back(old, new, category):
    for server in new, old:
        for ids in "a", "bcad", "efa":  # the deletions are entries 1, 6 and 10
            write(server, category, ids)
            server.client.delete(f"{category}-a")
    assert [int(translate(new, old, f"$ce-{category}/{n}")) for n in (0, 3, 5, 8, 9, 10)] == [0, 3, 5, 8, 9, 10]


def test_a_projections_stream_goes_by_causes(old, new, name):
    append(new, name, *(output(cause, {"$projection": "p"}) for cause in "abcd"))
    append(old, name, *(output(cause, {}) for cause in "acbd"))
    assert [translate(new, old, f"{name}/{n}") for n in range(4)] == ["0", "0", "2", "3"]


def test_a_stream_keeps_its_numbers(old, new, name):
    events = event(), event(), event()
    for server in old, new:
        append(server, name, *events)
    assert [translate(new, old, f"{name}/{n}") for n in range(3)] == ["0", "1", "2"]


def test_an_index_that_is_missing_there_is_read_from_the_start(old, new, category):
    write(new, category, "ab")
    assert translate(new, old, f"$ce-{category}/1") == "start"


@pytest.mark.parametrize("reader, cause", [
    ("order-1", "such as"), ("$all/C:1", "such as"), ("order-1/-1", "such as"),
    ("$all/999999999", "beyond the end"), ("$ce-none/3", "beyond the end"), ("$tag-a:b/0", "no index")])
def test_what_is_no_checkpoint_here_is_refused(old, new, reader, cause):
    assert cause in new.switch("back", old.url, "--reader", reader, status=65)
