"""rillctl find: events by number, id, tag, correlation id, feed or content."""

import json
import re
import shlex
import signal
import subprocess

import pytest

from events import event, fill, new_id, new_name, path, set_metadata, write
from rillctl_client import RILLCTL, SECONDS, assert_refused, environment, rillctl, said
from tagged import tagged
from test_manage import offered
from test_user import Terminal


def names(lines):
    return [line.partition("\t")[0] for line in lines]


def found(node, *words):
    return names(said(rillctl(node, "find", *words)))


def correlated(correlation_id, **more):
    return event(metadata={"$correlationId": correlation_id}, **more)


@pytest.fixture(scope="module")
def haystack(node):
    """A stream with needles further apart than the node looks for one page."""
    stream = new_name()
    for _ in range(3):
        write(node, stream, [event({"needle": stream + "/a/b"})])
        for _ in range(2):
            fill(node, stream, 2600)
    return stream, [f"{n}@{stream}" for n in (0, 5201, 10402)]


def test_an_event_is_found_by_number_and_stream(node, name):
    fill(node, name + "@home", 3)
    assert said(rillctl(node, "find", f"1@{name}@home")) == [f'1@{name}@home\ttested\t{{"n": 1}}']


@pytest.mark.parametrize("number", [0, 3])
def test_no_other_event_stands_in_for_a_missing_number(node, name, number):
    fill(node, name, 3)
    set_metadata(node, name, {"$tb": 1})
    assert_refused(rillctl(node, "find", f"{number}@{name}", "--type", "tested"), 66, "no event")


def test_an_id_is_found_in_every_stream_that_has_it(node, name):
    """In more streams than one response covers."""
    event_id = new_id()
    for n in range(9):
        write(node, f"{name}-{n}", [event(), event(event_id=event_id)])
    assert sorted(found(node, event_id.upper())) == [f"1@{name}-{n}" for n in range(9)]
    assert len(found(node, event_id, "-n", 5)) == 5


def test_a_filter_narrows_a_search_by_id(node, name):
    event_id = new_id()
    write(node, name + "-a", [event(None, "placed", event_id), event(None, "paid")])
    write(node, name + "-b", [event(None, "paid", event_id)])
    assert found(node, event_id, "--type", "paid") == [f"0@{name}-b"]


def test_an_id_that_is_also_a_correlation_id_finds_each_event_once(node, name):
    first = new_id()
    write(node, name, [correlated(first, event_id=first), event(), correlated(first),
                       correlated(first)])
    assert found(node, first) == [f"{n}@{name}" for n in (0, 2, 3)]
    assert found(node, first, "-n", 2) == [f"{n}@{name}" for n in (0, 2)]


def test_a_word_is_looked_up_as_stream_tag_and_correlation_id(node, name):
    word = new_name("a/b?c:ä")
    write(node, name, [correlated(word), event(), tagged(word)])
    write(node, word, [tagged(word)])
    assert found(node, word) == [f"0@{word}", f"2@{name}", f"0@{name}"]
    assert found(node, "$bc-" + word) == [f"0@{name}"]
    assert found(node, word, "--from", 0) == [f"0@{word}"]


def test_the_options_of_read_apply(node, name):
    tag = new_name("tag")
    write(node, name, [tagged(tag) for _ in range(3)])
    lines = said(rillctl(node, "find", tag, "--backwards", "--count", 2, "--json"))
    assert [json.loads(line)["eventNumber"] for line in lines] == [2, 1]


@pytest.mark.parametrize("options, numbers", [
    (["--type", "paid"], [1]),
    (["--type", "paid,sent"], [1, 2]),
    (["--type", "p*"], [0, 1]),
    (["--contains", "a&b +c"], [2]),
    (["--where", "/customer/id=17"], [0, 2]),
    (["--where", "/customer/id=17", "--type", "p*"], [0]),
])
def test_filters_narrow_a_feed(node, name, options, numbers):
    write(node, name, [event({"customer": {"id": 17}}, "placed"),
                       event({"customer": {"id": 170}}, "paid"),
                       event({"customer": {"id": 17}, "note": "a&b +c"}, "sent")])
    assert found(node, name, *options) == [f"{n}@{name}" for n in numbers]


def test_a_time_divides_a_feed(node, name):
    for _ in range(3):
        fill(node, name, 1)
    time = json.loads(said(rillctl(node, "find", "1@" + name, "--json"))[0])["updated"]
    assert found(node, name, "--until", time) == [f"0@{name}"]
    assert found(node, name, "--since", time) == [f"1@{name}", f"2@{name}"]


def test_a_filter_alone_scans_all_through_empty_pages(node, haystack):
    stream, needles = haystack
    where = ["--where", f"/needle={stream}/a/b"]
    assert found(node, *where) == needles
    assert found(node, *where, "--backwards") == needles[::-1]


@pytest.mark.parametrize("order", [[], ["--backwards"]])
def test_a_terminal_is_shown_how_far_a_scan_has_come(node, haystack, order):
    terminal = Terminal([RILLCTL, "find", "--url", node.base, haystack[0],
                         "--contains", "needle", *order])
    assert terminal.end() == 0
    assert re.search(r"\] +32% \d found", terminal.shown), terminal.shown
    lines = [line.rpartition("\033[K")[2] for line in terminal.shown.split("\r\n")]
    assert sorted(names(lines)) == sorted(["", *haystack[1]])


@pytest.mark.parametrize("order", [[], ["--backwards"]])
def test_an_interrupted_scan_says_how_to_go_on(node, name, order):
    """The first page does not fit into the pipe, so the signal comes before its end."""
    tag = new_name("it's")
    write(node, name, [tagged(tag, data={"text": "x" * 1000}) for _ in range(700)])
    options = ["--contains", "x", *order]
    with subprocess.Popen([RILLCTL, "find", tag, *options], env=environment(node), bufsize=0,
                          stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        first = process.stdout.readline()
        process.send_signal(signal.SIGINT)
        rest, told = process.communicate(timeout=SECONDS)
    assert process.returncode == 75
    words = shlex.split(re.search("run find (.*) with the same", told.decode())[1])
    assert names((first + rest).decode().splitlines()) + found(node, *words, *options) == [
        f"{n}@{name}" for n in sorted(range(700), reverse=bool(order))]


def test_finding_nothing_is_a_failure(node, name):
    assert_refused(rillctl(node, "find", name), 66,
                   f'found no event, stream, tag or correlation id "{name}"')
    fill(node, name, 1)
    assert_refused(rillctl(node, "find", name, "--type", "other"), 66,
                   f'no event of "{name}" matches')


def test_a_denied_search_is_not_reported_as_empty(node):
    assert_refused(rillctl(node, "find", "$all"), 77, "Sign in with --user")


def test_a_deleted_stream_is_reported_and_the_search_goes_on(node, name):
    word = new_name()
    fill(node, word, 1)
    assert node.request("DELETE", path(word), headers={"ES-HardDelete": "true"}).status == 204
    write(node, name, [tagged(word)])
    run = rillctl(node, "find", word)
    assert (run.returncode, names(run.stdout.splitlines())) == (0, [f"0@{name}"])
    assert "deleted" in run.stderr


@pytest.mark.parametrize("words, status, sentence", [
    ([], 64, "say what to find"),
    (["--contains", ""], 64, "--contains is empty"),
    (["a", "--where", "id=17"], 65, "JSON Pointer"),
    (["a", "--until", "noon"], 65, "until must be a time"),
    (["a\nb"], 65, "control"),
])
def test_a_wrong_search_is_refused(node, words, status, sentence):
    assert_refused(rillctl(node, "find", *words), status, sentence)


def test_names_and_filters_are_completed(node, name):
    fill(node, name, 1)
    assert offered(node, "find " + name[:-1], name[:-1]) == [name]
    assert offered(node, "find --wh", "--wh") == ["--where"]
    assert offered(node, "find '$ta", "$ta") == ["$tag-"]
