"""What projections read: streams, categories and indexes, and links in them."""

import json
import random

import pytest

from events import ADMIN, await_accounts, event, new_id, new_name, write
from node import wait_until
from projections import (
    COUNT, SECONDS, await_state, command, data_of, make, quote, state, status,
    try_out)

SEEN = """.when({$init: () => ({n: []}), $any(s, e) { s.n.push(e.data.n) }})"""


def write_mixed(node, name, count, first=0):
    """Events of two types in five streams, the nth with the data n; and what
    each index has of them."""
    choice = random.Random(first)
    streams = [f"{name}-1", f"{name}-2", f"o{name}", f"c,{name}", f"s{name}*"]
    found = {}
    for n in range(first, first + count):
        stream, kind = choice.choice(streams), choice.choice("AB") + name
        write(node, stream, [event({"n": n}, kind)])
        category = [f"$ce-{name}"] if stream.startswith(name) else []
        for place in (stream, f"$et-{kind}", *category):
            found.setdefault(place, set()).add(n)
    return found


def union(found, sources):
    return sorted(set().union(*(found.get(source, ()) for source in sources)))


@pytest.mark.parametrize("sources", [
    ("$et-A{0}", "$et-B{0}"),
    ("$et-A{0}", "$ce-{0}", "o{0}"),
    ("c,{0}", "s{0}*", "{0}-1", "nobody-{0}"),
    ("$ce-{0}", "o{0}", *(f"nobody-{n}" for n in range(50))),
    ("$et-A{0}", "$ce-{0}", "c,{0}", *(f"nobody-{n:0100}" for n in range(50))),
    ("$et-A{0}", "o{0}", "$bc-nobody", "$category-nobody", *(f"n-{n}" for n in range(20))),
])
def test_streams_and_indexes_are_read_together_in_order(projecting, sources):
    name = new_name().replace("-", "")
    sources = [source.format(name) for source in sources]
    source = f"fromStreams({json.dumps(sources)})" + SEEN
    make(projecting, name, source)
    found = write_mixed(projecting, name, 40)
    expected = {"n": union(found, sources)}
    await_state(projecting, name, expected)
    late = new_name()
    make(projecting, late, source, kind="onetime")
    await_state(projecting, late, expected)
    assert try_out(projecting, source).json()["states"][0]["state"] == expected


def test_it_says_how_far_it_is_in_each_stream(projecting):
    name, a, b = new_name(), new_name(), new_name()
    make(projecting, name, f"fromStreams('{a}', '{b}')" + COUNT)
    for stream in (a, b, a):
        projecting.append(stream, {})
    wait_until(lambda: status(projecting, name)["position"] == f"{a}: 1; {b}: 0",
               SECONDS, "it is there")
    answer = projecting.request("GET", f"/projection/{name}/state")
    assert json.loads(answer.headers["es-position"]) == {"$s": {a: 1, b: 0}}


def test_it_goes_on_from_a_place_in_all_alone(projecting):
    """As earlier versions kept it."""
    name = new_name().replace("-", "")
    found = write_mixed(projecting, name, 30)
    sources = [f"o{name}", f"{name}-1", f"$et-A{name}"]
    make(projecting, name, f"fromStreams({json.dumps(sources)})" + SEEN)
    await_state(projecting, name, {"n": union(found, sources)})
    command(projecting, name, "disable")
    run = head(projecting, f"$projection-{name}")["run"]
    progress = head(projecting, f"$projected-{run}")
    progress["at"] = {"$c": progress["id"], "$p": progress["id"]}
    projecting.append(f"$projected-{run}", progress, headers=ADMIN,
                      event_type="$ProjectionProgress")
    more = write_mixed(projecting, name, 10, first=30)
    command(projecting, name, "enable")
    await_state(projecting, name, {
        "n": union(found, sources) + union(more, sources)})


def head(node, stream):
    return node.request("GET", f"/streams/{quote(stream)}/head", headers={
        "Accept": "application/vnd.eventstore.event+json", **ADMIN}).json()["data"]


@pytest.mark.parametrize("selector,more,partition", [
    ("fromCategory('{0}')", "", ""),
    ("fromStreams('{0}-1', '{0}-all')", "", ""),
    ("fromCategory('{0}').foreachStream()", ", $deleted() {}", "{0}-1")])
def test_a_projection_that_links_into_what_it_reads_ends(
        projecting, selector, more, partition):
    name = new_name().replace("-", "")
    make(projecting, name, selector.format(name) + ".when({$init: () => ({n: 0}),"
         f"$any(s, e) {{ s.n++; linkTo('{name}-all', e) }} {more} }})", emit="yes")
    for n in range(3):
        projecting.append(f"{name}-1", {"n": n})
    partition = partition.format(name)
    await_state(projecting, name, {"n": 3}, partition=partition)
    other = new_name()
    make(projecting, other, f"fromCategory('{name}')" + COUNT)
    await_state(projecting, other, {"n": 6})
    assert state(projecting, name, partition) == {"n": 3}
    assert [data["n"] for data in data_of(projecting, f"{name}-all")] == [0, 1, 2]


@pytest.mark.parametrize("more", ["", ", $deleted() {}"])
def test_links_have_states_by_the_streams_of_the_category_in_which_they_lie(
        projecting, more):
    """With $deleted, another feed is read."""
    sort, count = new_name(), new_name()
    kind, source = new_name().replace("-", ""), new_name()
    make(projecting, sort, f"fromStream('{source}').when({{$any(s, e) {{"
         f"linkTo('{kind}-' + e.data.of, e) }} }})", emit="yes")
    make(projecting, count, f"fromCategory('{kind}').foreachStream().when({{"
         f"$init: () => ({{n: 0, of: []}}),"
         f"$any(s, e) {{ s.n++; s.of.push(e.data.of + e.streamId) }} {more} }})")
    for of in "aba":
        projecting.append(source, {"of": of})
    await_state(projecting, count, {"n": 2, "of": ["a" + source] * 2},
                partition=f"{kind}-a")
    await_state(projecting, count, {"n": 1, "of": ["b" + source]},
                partition=f"{kind}-b")


@pytest.mark.parametrize("data", ['"shipped"', "5", "true", "null", '["a"]'])
def test_data_that_is_no_object_is_there(projecting, data):
    stream = new_name()
    projecting.request("POST", f"/streams/{stream}", data, {
        "Content-Type": "application/json", "ES-EventType": "t",
        "ES-EventId": new_id()})
    outcome = try_out(projecting, f"fromStream('{stream}').when({{"
                      "$any: (s, e) => [e.isJson, e.data, e.bodyRaw] })").json()
    assert outcome["states"][0]["state"] == [True, json.loads(data), data]


@pytest.mark.parametrize("source, kind, wanted", [
    ("fromCategory('{0}')", "$odd", 1),
    ("fromStream('$${0}-1')", "$metadata", 1),
    ("fromStream('$category-{0}')", "$@", 2),
    ("fromStreams('$category-{0}', '{0}-1')", "$@", 2),
])
def test_types_that_begin_with_a_dollar_have_handlers(projecting, source, kind, wanted):
    name = new_name().replace("-", "")
    for number, each in ((1, "$odd"), (2, "plain")):
        write(projecting, f"{name}-{number}", [event({}, each)])
    write(projecting, f"$${name}-1", [event({"a": 1}, "$metadata")])
    source = source.format(name) + f".when({{'{kind}'(s) {{ s.n = (s.n ?? 0) + 1 }} }})"
    make(projecting, name, source)
    await_state(projecting, name, {"n": wanted})
    assert try_out(projecting, source).json()["states"][0]["state"] == {"n": wanted}


def test_categories_end_where_by_category_says(node_factory):
    """Also where the projector itself chooses their events from $all."""
    node = node_factory(projector=True)
    await_accounts(node)
    assert node.request("PUT", "/projection/%24by_category/query", "last\n-", {
        "Content-Type": "application/javascript", **ADMIN}).status == 200
    for n, stream in enumerate(["bank-1", "bank-account-1", "bank-account-2"]):
        node.append(stream, {"n": n})
    others = [f"other{n}" for n in range(20)]
    make(node, "many", f"fromCategories({json.dumps(['bank-account', *others])})" + SEEN)
    make(node, "deleting", "fromCategory('bank-account').foreachStream()" + SEEN.replace("}})", "}, $deleted() {}})"))
    await_state(node, "many", {"n": [1, 2]})
    await_state(node, "deleting", {"n": [2]}, partition="bank-account-2")


@pytest.mark.parametrize("others", [0, 1, 30])
def test_a_tag_is_read_alone_or_among_streams(projecting, others):
    name = new_name().replace("-", "")
    sources = [f"$tag-{name}", *(f"nobody-{n}" for n in range(others))]
    write(projecting, name, [event({"n": 0}, metadata={"$tags": [name]}), event({"n": 1})])
    assert make(projecting, name, f"fromStreams({json.dumps(sources)}){SEEN}").status == 201
    write(projecting, new_name(), [event({"n": 2}, metadata={"$tags": [name]})])
    await_state(projecting, name, {"n": [0, 2]})
