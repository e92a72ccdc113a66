"""What HTTP clients and projections get of an erased event."""

import json
import xml.dom.minidom

import pytest

import groups
from erasing import ERASED, erase, lines
from events import (ADMIN, ATOM, BYTES, EVENT, JSON, event, fill, get, link, new_id, new_name,
                    path, set_metadata, stored_ids, write)
from node import START_SECONDS, wait_until
from projections import COUNT, await_state, command, data_of, make
from sse import Feed

SECRET = "Ann-Lindqvist"
CLOUD = "application/cloudevents+json"


def personal(node, stream=None):
    stream = stream or new_name()
    write(node, stream, [event({"name": SECRET}, metadata={"by": SECRET})])
    return stream


@pytest.fixture(scope="module", name="erased")
def an_erased_stream(node):
    stream = personal(node)
    erase(node, stream=stream)
    return stream


@pytest.mark.parametrize("rest, accept, sign", [
    ("?embed=rich", ATOM, '"isRedacted": true'),
    ("?embed=tryharder", ATOM, '"isRedacted": true'),
    ("?embed=content", ATOM, '"isRedacted": true'),
    ("?embed=content", "application/atom+xml", "erased"),
    ("", "application/cloudevents-batch+json", '"isredacted":true'),
    ("/0", ATOM, '"isRedacted": true'),
    ("/0", EVENT, '"isRedacted": true'),
    ("/0", "application/atom+xml", "erased"),
    ("/0", "application/vnd.eventstore.event+xml", "erased"),
    ("/0", CLOUD, '"isredacted":true'),
])
def test_each_format_is_well_formed_and_tells(node, erased, rest, accept, sign):
    answer = get(node, path(erased) + rest, accept)
    assert answer.status == 200
    (json.loads if "json" in accept else xml.dom.minidom.parseString)(answer.body)
    assert sign in answer.body.decode() and SECRET not in answer.body.decode()


@pytest.mark.parametrize("accept", [JSON, BYTES, "application/xml", "text/html"])
def test_the_data_alone_comes_with_a_header(node, erased, accept):
    answer = get(node, path(erased, 0), accept)
    assert (answer.status, answer.headers["es-isredacted"]) == (200, "True")
    assert SECRET not in answer.body.decode()


def test_the_metadata_alone_does_not_make_an_event_erased(node):
    stream = new_name()
    write(node, stream, [event({"name": SECRET}, metadata=ERASED)])
    assert "isRedacted" not in lines(node, stream)[0]
    assert "es-isredacted" not in get(node, path(stream, 0)).headers
    assert erase(node, stream=stream)["events"] == 1


def test_a_live_feed_has_it(node, erased):
    with Feed(node, path(erased), {"Last-Event-ID": "-1"}) as feed:
        assert feed.events(1)[0].data["isRedacted"]


def test_a_message_that_is_delivered_again_has_lost_its_data(node):
    stream = personal(node)
    groups.make(node, stream)
    taken = groups.take(node, stream)
    erase(node, stream=stream)
    groups.answer_for(node, stream, taken, "nack", action="Retry")
    again = get(node, groups.group(stream, 1) + "?embed=body", groups.MESSAGES,
                {"ES-LongPoll": "30"})
    assert again.json()["entries"][0]["isRedacted"] and SECRET not in again.body.decode()


@pytest.mark.parametrize("rest", ["?embed=body", "/0", "/head"])
@pytest.mark.parametrize("through", ["stream", "link", "category"])
def test_neither_the_response_cache_nor_an_etag_keeps_the_data(node, through, rest):
    category = new_id()[:8]
    read = stream = personal(node, category + "-1")
    if through == "link":
        link(node, read := new_name(), f"0@{stream}")
    elif through == "category":
        read = "$ce-" + category
    headers = ADMIN if through == "category" else {}
    for _ in range(10):
        before = get(node, path(read) + rest, JSON, headers)
    assert SECRET in before.body.decode()
    erase(node, stream=stream)
    for _ in range(10):
        after = get(node, path(read) + rest, JSON,
                    {**headers, "If-None-Match": before.headers.get("etag", '"none"')})
        assert after.status == 200 and SECRET not in after.body.decode()


def test_a_cloud_event_that_is_sent_again_is_not_written_again(node):
    stream = new_name()
    sent = json.dumps({"specversion": "1.0", "id": "17", "source": "/shop", "type": "ordered",
                       "data": {"name": SECRET}})
    assert node.request("POST", path(stream), sent, {"Content-Type": CLOUD}).status == 201
    erase(node, stream=stream)
    assert node.request("POST", path(stream), sent, {"Content-Type": CLOUD}).status == 201
    assert len(stored_ids(node, stream)) == 1


@pytest.mark.parametrize("dialect", ["kurrentdb", "eventstore4"])
def test_a_projection_skips_it(projecting, dialect):
    name, stream = new_name(), new_name()
    write(projecting, stream, [event({"of": {"n": n}}) for n in (1, 10, 100)])
    erase(projecting, stream=stream, number=1)
    make(projecting, name, f"fromStream('{stream}').when({{$init: () => ({{n: 0}}),"
         "$any(s, e) { s.n += e.data.of.n }})", dialect=dialect)
    await_state(projecting, name, {"n": 101})


def copying(node, source, call, count, **query):
    """A projection that has made this call for so many events."""
    name = new_name()
    make(node, name, f"{source}.when({{$init: () => ({{n: 0}}), $any(s, e) {{ s.n++; {call} }} }})",
         emit="yes", **query)
    await_state(node, name, {"n": count})
    return name


def test_the_answer_lists_the_projections_whose_source_has_the_event(projecting):
    category, kind = new_id()[:8], new_name("type")
    stream = category + "-1"
    write(projecting, stream, [event({}, kind)])
    sources = {
        f"fromStream('{stream}'){COUNT}": True, f"fromStream('{category}-2'){COUNT}": False,
        f"fromCategory('{category}'){COUNT}": True, f"fromStream('$ce-x{category}'){COUNT}": False,
        f"fromStream('$et-{kind}'){COUNT}": True,
        f"fromAll().when({{'{kind}'() {{}} }})": True, "fromAll().when({other() {} })": False}
    reads = {}
    for source, does in sources.items():
        assert make(projecting, name := new_name(), source, enabled="no").status == 201
        reads[name] = does
    listed = erase(projecting, stream=stream)["projections"]
    assert {name: name in listed for name in reads} == reads


def test_the_answer_lists_copies_and_their_copies_until_they_are_erased(projecting):
    stream, once, twice, linked = (new_name() for _ in range(4))
    fill(projecting, stream, 3)
    first = copying(projecting, f"fromStream('{stream}')",
                    f"emit('{once}', 'seen', e.data); linkTo('{linked}', e)", 3)
    second = copying(projecting, f"fromStream('{once}')", f"emit('{twice}', 'seen', e.data)", 3,
                     dialect="eventstore4")
    by_link = copying(projecting, f"fromStream('{linked}')", "", 3)
    result = erase(projecting, stream=stream, number=1)
    assert result["copies"] == [{"stream": once, "number": 1, "projection": first},
                                {"stream": twice, "number": 1, "projection": None}]
    assert {first, second, by_link} <= set(result["projections"]) and not result["moreCopies"]
    erase(projecting, stream=once)
    assert erase(projecting, stream=stream, number=1)["copies"] == []


HIDINGS = {"shown": lambda node, stream: None,
           "truncated": lambda node, stream: set_metadata(node, stream, {"$tb": 1}),
           "deleted": lambda node, stream: node.request("DELETE", path(stream), headers=ADMIN),
           "tombstoned": lambda node, stream: node.request("DELETE", path(stream), headers=ADMIN | {"ES-HardDelete": "true"})}


@pytest.mark.parametrize("other", HIDINGS)
@pytest.mark.parametrize("source", ["fromCategory('{0}')", "fromStreams('{0}-ann', '{0}-bob')", "fromStream('$et-{0}')", "fromAll()"])
def test_the_copy_of_another_event_with_the_same_id_stays(projecting, source: str, other: str) -> None:
    category, target, shared = new_id()[:8], new_name(), new_id()
    for name in "ann", "bob":
        write(projecting, f"{category}-{name}", [event({"name": name}, category) | {"eventId": shared}])
    make(projecting, new_name(), source.format(category) + f".when({{'{category}'(s, e) {{ emit('{target}', 'seen', e.data) }} }})", emit="yes")
    wait_until(lambda: len(lines(projecting, target)) == 2, START_SECONDS, "it has emitted both")
    HIDINGS[other](projecting, f"{category}-bob")
    assert (get(projecting, path(f"{category}-bob", 0)).status == 200) == (other == "shown")
    assert erase(projecting, stream=f"{category}-ann", includingCopies=True)["spared"] == [{"stream": target, "number": 1}]
    assert [line["data"] for line in lines(projecting, target)] == ["", {"name": "bob"}]


@pytest.mark.parametrize("later_events", [0, 1], ids=["to nothing", "to another id"])
def test_a_copy_is_erased_though_its_origin_has_moved_to_an_event_with_the_same_id(projecting, later_events: int) -> None:
    """As after an import, which closes the gaps in a category's numbers.  The other copy's origin shows it."""
    category, target, shared = new_id()[:8], new_name(), new_id()
    for name in "ann", "bob":
        write(projecting, f"{category}-{name}", [event({"name": name}, event_id=shared)])
    for _ in range(later_events):
        fill(projecting, f"{category}-eve", 1)
    write(projecting, target, [event({"name": name}, metadata={"$s": {f"$ce-{category}": number}, "$causedBy": shared, "$projection": "p"})
                               for number, name in [(1, "ann"), (2, "bob")]])
    make(projecting, new_name(), f"fromStream('{target}')" + COUNT)  # a store without any has no copies
    erase(projecting, stream=f"{category}-ann", includingCopies=True)
    assert lines(projecting, target)[0]["data"] == ""


def test_the_answer_says_when_there_are_more_copies(projecting):
    stream = personal(projecting)
    copying(projecting, f"fromStream('{stream}')",
            f"for (let i = 0; i < 1001; i++) emit('{new_name()}', 'seen', e.data)", 1)
    result = erase(projecting, stream=stream, dryRun=True)
    assert (len(result["copies"]), result["moreCopies"]) == (1000, True)


def test_a_reset_hides_earlier_output_though_some_of_it_is_erased(projecting):
    stream, target = new_name(), new_name()
    fill(projecting, stream, 3)
    name = copying(projecting, f"fromStream('{stream}')", f"emit('{target}', 'seen', e.data)", 3)
    erase(projecting, stream=stream, number=1)
    erase(projecting, stream=target, number=1)
    assert command(projecting, name, "reset").status == 200
    await_state(projecting, name, {"n": 2})
    assert data_of(projecting, target) == [{"n": 0}, {"n": 2}]
