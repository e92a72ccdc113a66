"""Projections that people write: made, run, stopped and deleted over HTTP."""

import json
import os
import signal
import uuid

import pytest

from events import ADMIN, event, new_name, write
from node import wait_until
from projections import (
    COUNT, as_projector, SECONDS, await_fault, await_state, command, data_of, make, quote,
    state, status, try_out)
from users import make_user


def test_a_source_that_cannot_be_read_is_refused_with_its_line(projecting):
    answer = make(projecting, new_name(), "fromAll()\n.when({ a: 1 + })")
    assert answer.status == 400
    assert b"Line 2: SyntaxError" in answer.body


@pytest.mark.parametrize("source,why", [
    ("1 + 1", b"the projection reads no events"),
    ("options({colour: 'red'}); fromAll()", b"unknown option colour"),
    ("fromStreamsMatching(/x/)", b"not supported"),
    ("while (true) ;", b"more than 3 s"),
    ("fromStream('$all')", b"use fromAll() to read all streams"),
    ("fromAll().outputTo('$projection-x')", b"results cannot be written to"),
    ("fromAll().when({$deleted() {}})", b"$deleted needs foreachStream()"),
    ("fromStream('$et-a').foreachStream().when({$deleted() {}})",
     b"$deleted works with streams and categories"),
])
def test_what_cannot_be_run_is_refused(projecting, source, why):
    answer = make(projecting, new_name(), source)
    assert answer.status == 400
    assert why in answer.body


@pytest.mark.parametrize("name", ["", "$mine", "a/b", "x" * 201])
def test_a_bad_name_is_refused(projecting, name):
    assert make(projecting, name, "fromAll()").status == 400


def test_a_fault_names_line_and_event_and_keeps_the_state_before(projecting):
    name, stream = new_name(), new_name()
    for n in (1, 2, 3):
        projecting.append(stream, {"n": n})
    make(projecting, name, f"fromStream('{stream}').when({{\n$any(s, e) {{\n"
         "if (e.data.n === 3) throw new Error('three');\nreturn e.data } })")
    fault = await_fault(projecting, name)
    assert fault == f"Line 3, in $any, event 2@{stream}: Error: three"
    assert state(projecting, name) == {"n": 2}


def test_it_goes_on_behind_a_fault_once_the_source_is_right(projecting):
    name, stream = new_name(), new_name()
    source = f"fromStream('{stream}')" + COUNT
    projecting.append(stream, {})
    projecting.append(stream, {})
    make(projecting, name, source.replace(
        "s.n++", "s.n++; if (e.sequenceNumber === 1) null.x"))
    await_fault(projecting, name)
    answer = projecting.request(
        "PUT", f"/projection/{name}/query", source,
        {"Content-Type": "application/javascript", **ADMIN})
    assert answer.status == 200
    await_state(projecting, name, {"n": 2})


def test_one_that_takes_all_memory_is_stopped_and_others_go_on(projecting):
    greedy, modest, stream = new_name(), new_name(), new_name()
    make(projecting, modest, f"fromStream('{stream}')" + COUNT)
    make(projecting, greedy, f"fromStream('{stream}').when({{ $any() {{"
         "let all = []; for (;;) all.push(new Array(1000).fill(1.5)) } })")
    projecting.append(stream, {})
    assert f"Event 0@{stream}" in await_fault(projecting, greedy)
    await_state(projecting, modest, {"n": 1})


def test_what_cannot_be_written_is_found_among_many(projecting):
    """Though what comes of many is written together."""
    name, stream = new_name(), new_name()
    write(projecting, stream, [event({"n": n}) for n in range(1000)])
    make(projecting, name, f"fromStream('{stream}').when({{ $any(s, e) {{"
         "if (e.data.n === 777) emit('x'.repeat(2000), 'made', 1); return e.data } })",
         enabled="no")
    assert projecting.request(
        "PUT", f"/projection/{name}/config",
        json.dumps({"emitEnabled": True, "checkpointHandledThreshold": 100}),
        {"Content-Type": "application/json", **ADMIN}).status == 200
    command(projecting, name, "enable")
    assert f"Event 777@{stream}: cannot write" in await_fault(projecting, name)
    assert state(projecting, name) == {"n": 776}


def test_a_source_finds_nothing_of_the_system(projecting):
    """Neither by name nor through what it is called with."""
    name, stream = new_name(), new_name()
    projecting.append(stream, {})
    make(projecting, name, f"fromStream('{stream}').when({{ $any(s, e) {{"
         "var found = [typeof process, typeof require, typeof fetch, typeof console];"
         "[s, e, e.data, emit, Error].forEach(function (o) {"
         "  try { found.push(o.constructor.constructor('return process')()) }"
         "  catch (x) { found.push(x.name) } });"
         "return found } })")
    await_state(projecting, name, ["undefined"] * 4 + ["EvalError"] * 5)


def test_results_and_events_are_written_once_for_each_event(projecting):
    name, stream, target = new_name(), new_name(), new_name()
    make(projecting, name, f"fromStream('{stream}').when({{ $any(s, e) {{"
         f"emit('{target}', 'made', {{of: e.data.n}}); return e.data }} }})"
         ".transformBy(s => ({twice: 2 * s.n}))", emit="yes")
    for n in range(20):
        projecting.append(stream, {"n": n})
    await_state(projecting, name, {"twice": 38}, what="result")
    assert data_of(projecting, target) == [{"of": n} for n in range(20)]
    assert data_of(projecting, f"$projections-{name}-result") == [
        {"twice": 2 * n} for n in range(20)]


def test_a_partitions_results_bear_its_name_whatever_the_projection_is_called(projecting):
    name, stream = new_name() + "{0}", new_name()
    make(projecting, name, f"fromStream('{stream}').partitionBy(e => e.data.of)"
         ".when({$any: (s, e) => e.data}).outputState()")
    projecting.append(stream, {"of": "a{0}"})
    await_state(projecting, quote(name), {"of": "a{0}"}, partition="a{0}")
    assert data_of(projecting, f"$projections-{name}-a{{0}}-result") == [{"of": "a{0}"}]


@pytest.mark.parametrize("partition", ["two\nlines", "x" * 951], ids=["control", "long"])
def test_a_state_that_cannot_be_kept_is_a_fault(projecting, partition):
    name, stream = new_name(), new_name()
    make(projecting, name, f"fromStream('{stream}').partitionBy(e => e.data.of)" + COUNT)
    write(projecting, stream, [event({"of": "one"}), event({"of": partition})])
    assert f"1@{stream}" in await_fault(projecting, name)
    assert state(projecting, name, "one") == {"n": 1}


def test_a_result_that_has_not_changed_is_written_once_also_over_a_kill(projecting):
    name, stream = new_name(), new_name()
    make(projecting, name, f"fromStream('{stream}').when({{$any: (s, e) => e.data}})"
         ".transformBy(s => ({open: s.n > 0}))")
    for n in (1, 2):
        projecting.append(stream, {"n": n})
    await_state(projecting, name, {"n": 2})
    os.kill(projecting.pid_of("rill-projector"), signal.SIGKILL)
    for n in (3, 0, 0, 4):
        projecting.append(stream, {"n": n})
    await_state(projecting, name, {"n": 4})
    assert data_of(projecting, f"$projections-{name}-result") == [
        {"open": True}, {"open": False}, {"open": True}]


def test_copies_have_the_same_bytes(projecting):
    name, stream, target = new_name(), new_name(), new_name()
    projecting.request("POST", f"/streams/{stream}", b"\xff\x00\xfe", {
        "Content-Type": "application/octet-stream", "ES-EventType": "raw",
        "ES-EventId": "5f8f2c1e-0d0b-4c7e-9a43-0b8e3a1c7d01"})
    make(projecting, name, f"fromStream('{stream}').when({{ $any(s, e) {{"
         f"copyTo('{target}', e) }} }})", emit="yes")
    wait_until(lambda: projecting.request(
        "GET", f"/streams/{target}/0",
        headers={"Accept": "application/octet-stream"}).body == b"\xff\x00\xfe",
        SECONDS, "it is copied")


def test_a_reset_reads_all_again(projecting):
    name, stream = new_name(), new_name()
    projecting.append(stream, {})
    make(projecting, name, f"fromStream('{stream}').when({{ $any(s, e) {{"
         "return {at: e.eventId, seen: (s.seen || 0) + 1} } })")
    wait_until(lambda: state(projecting, name), SECONDS, "it has a state")
    before = state(projecting, name)
    assert command(projecting, name, "reset").status == 200
    await_state(projecting, name, before)
    assert before["seen"] == 1


def test_a_deleted_one_leaves_no_state_and_its_name(projecting):
    name, stream = new_name(), new_name()
    source = f"fromStream('{stream}')" + COUNT
    projecting.append(stream, {})
    make(projecting, name, source, emit="yes")
    await_state(projecting, name, {"n": 1})
    assert projecting.request(
        "DELETE", f"/projection/{name}", headers=ADMIN).status == 409
    command(projecting, name, "disable")
    assert projecting.request(
        "DELETE", f"/projection/{name}", headers=ADMIN).status == 200
    assert projecting.request("GET", f"/projection/{name}").status == 404
    assert make(projecting, name, source, enabled="no").status == 201
    assert state(projecting, name) is None
    command(projecting, name, "enable")
    await_state(projecting, name, {"n": 1})


def test_a_transient_one_reads_what_its_owner_may_read(projecting):
    open_one, closed, name = new_name(), new_name(), new_name()
    _, owner = make_user(projecting)
    projecting.append(open_one, {})
    projecting.append(closed, {})
    projecting.append("$$" + closed, {"$acl": {"$r": "$admins"}},
                      event_type="$metadata", headers=ADMIN)
    answer = make(projecting, name, f"fromStreams('{open_one}', '{closed}')" + COUNT,
                  kind="transient", headers=owner)
    assert answer.status == 201
    wait_until(lambda: status(projecting, name)["status"].startswith("Completed"),
               SECONDS, "it has ended")
    assert state(projecting, name) == {"n": 1}


def test_transient_ones_wait_for_each_other_and_all_end(projecting):
    stream, names = new_name(), [new_name() for _ in range(7)]
    projecting.append(stream, {})
    for name in names:
        make(projecting, name, f"fromStream('{stream}')" + COUNT, kind="transient")
    for name in names:
        await_state(projecting, name, {"n": 1})


def test_only_administrators_change_others(projecting):
    name, (_, user) = new_name(), make_user(projecting)
    make(projecting, name, "fromAll()", enabled="no")
    for headers in ({}, user):
        assert command(projecting, name, "enable", headers).status == 401
        assert projecting.request(
            "DELETE", f"/projection/{name}", headers=headers).status == 401
        assert make(projecting, new_name(), "fromAll()",
                    headers=headers).status == 401
    assert status(projecting, name)["status"] == "Stopped"


def test_without_the_program_it_is_said_what_is_missing(node):
    for answer in (make(node, new_name(), "fromAll()"), try_out(node, "fromAll()")):
        assert answer.status == 501
        assert b"rill-projections" in answer.body
    assert node.request("GET", "/projections/any").status == 200


def test_only_the_key_lets_the_program_in(projecting):
    key = (projecting.data / "store/projector.key").read_text()
    for password, expected in ((key, 200), ("0" * 64, 401), ("", 401)):
        answer = projecting.request(
            "GET", "/streams/%24all", headers=as_projector(password))
        assert answer.status == expected


def test_a_killed_projector_comes_back_and_goes_on(projecting):
    name, stream = new_name(), new_name()
    make(projecting, name, f"fromStream('{stream}')" + COUNT)
    projecting.append(stream, {})
    await_state(projecting, name, {"n": 1})
    os.kill(projecting.pid_of("rill-projector"), signal.SIGKILL)
    projecting.append(stream, {})
    await_state(projecting, name, {"n": 2})


@pytest.mark.parametrize("selector", ["fromCategory('{0}')", "fromStream('{0}-links')"])
def test_an_event_tells_of_the_link_by_which_it_came(projecting, selector):
    category = new_name().replace("-", "")
    source, links, name = f"{category}-1", f"{category}-links", new_name()
    ids = [str(uuid.uuid4()), str(uuid.uuid4())]
    for one in ids:
        projecting.append(source, {}, event_id=one)
    if "links" in selector:
        write(projecting, links, [
            event(f"{n}@{source}", "$>", metadata={"$causedBy": one})
            for n, one in enumerate(ids)])
    make(projecting, name, selector.format(category) + """.when({$init: () => [],
        $any(s, e) { s.push([e.linkMetadata.$causedBy, JSON.parse(e.linkMetadataRaw).$causedBy]) }})""")
    await_state(projecting, name, [[one, one] for one in ids])


def delete(node, stream, for_good=False):
    answer = node.request("DELETE", f"/streams/{quote(stream)}", headers={
        **ADMIN, "ES-HardDelete": str(for_good)})
    assert answer.status == 204


GONE = """.foreachStream().when({$init: () => ({n: 0, gone: []}), $any(s) { s.n++ },
    $deleted(s, e) { s.gone.push([s.n, e.partition, e.isSoftDeleted]) }})"""


@pytest.mark.parametrize("selector", [
    "fromAll()", "fromCategory('{0}')", "fromCategories('other', '{0}')",
    "fromStreams('{0}-1', '{0}-2')", "fromStream('{0}-1')"])
def test_a_deletion_is_handled_in_order(projecting, selector):
    """Whether the projection was there before it, or comes later."""
    category = new_name().replace("-", "")
    early, late, stream = new_name(), new_name(), f"{category}-1"
    source = selector.format(category) + GONE
    make(projecting, early, source)
    projecting.append(stream, {})
    projecting.append(stream, {})
    delete(projecting, stream)
    projecting.append(stream, {})
    delete(projecting, stream, for_good=True)
    make(projecting, late, source)
    for name in (early, late):
        await_state(projecting, name, {"n": 3, "gone": [
            [2, stream, True], [3, stream, False]]}, partition=stream)


def test_a_deletion_counts_once_also_over_a_kill(projecting):
    """A client may repeat it, since it had no answer."""
    category = new_name().replace("-", "")
    name, first, second = new_name(), f"{category}-1", f"{category}-2"
    make(projecting, name, f"fromCategory('{category}')" + GONE)
    projecting.append(first, {})
    delete(projecting, first)
    gone = {"n": 1, "gone": [[1, first, True]]}
    await_state(projecting, name, gone, partition=first)
    os.kill(projecting.pid_of("rill-projector"), signal.SIGKILL)
    delete(projecting, first)
    projecting.append(second, {})
    await_state(projecting, name, {"n": 1, "gone": []}, partition=second)
    assert state(projecting, name, first) == gone


def test_the_state_of_a_deleted_stream_can_be_dropped(projecting):
    category = new_name().replace("-", "")
    name, stream = new_name(), f"{category}-1"
    make(projecting, name, f"fromCategory('{category}').foreachStream()"
         ".when({$init: () => ({n: 0}), $any(s) { s.n++ }, $deleted: () => null})",
         dialect="eventstore4")
    projecting.append(stream, {})
    await_state(projecting, name, {"n": 1}, partition=stream)
    delete(projecting, stream)
    await_state(projecting, name, None, partition=stream)
    projecting.append(stream, {})
    await_state(projecting, name, {"n": 1}, partition=stream)


def test_a_dry_run_tells_what_would_come_and_writes_nothing(projecting):
    stream, target = new_name(), new_name()
    for n in (1, 2):
        projecting.append(stream, {"n": n})
    before = projecting.request("GET", "/projections/any").json()["projections"]
    outcome = try_out(projecting, f"""fromStream('{stream}').when({{
        $any(s, e) {{ emit('{target}', 'made', {{of: e.data.n}}); log('seen'); return e.data }} }})
        .transformBy(s => ({{twice: 2 * s.n}}))""", emit="yes").json()
    assert outcome["states"] == [
        {"partition": "", "state": {"n": 2}, "result": {"twice": 4}}]
    assert [(w["stream"], w["data"]) for w in outcome["writes"]] == [
        (target, {"of": 1}), (target, {"of": 2})]
    assert outcome["logs"] == ["seen", "seen"]
    assert (outcome["events"], outcome["handled"], outcome["fault"]) == (2, 2, "")
    after = projecting.request("GET", "/projections/any").json()["projections"]
    assert [p["name"] for p in after] == [p["name"] for p in before]
    assert projecting.request("GET", f"/streams/{target}").status == 404


@pytest.mark.parametrize("selector", ["fromStream('{0}-1')", "fromCategory('{0}')",
                                      "fromStreams('{0}-1', '{0}-2')"])
def test_a_dry_run_reads_the_newest_thousand_events_in_order(projecting, selector):
    category = new_name().replace("-", "")
    write(projecting, f"{category}-1", [event() for _ in range(1020)])
    outcome = try_out(projecting, selector.format(category) + """.when({
        $init: () => ({seen: 0, next: 20}),
        $any(s, e) { s.seen++; if (Number(e.sequenceNumber) === s.next) s.next++ }})""").json()
    assert outcome["states"][0]["state"] == {"seen": 1000, "next": 1020}


def test_an_empty_dry_run_is_explained_also_as_a_workers_first_body(node_factory):
    node = node_factory(projector=True)
    wait_until(lambda: "rill-projector: serves" in node.output, 60, "rill-projector is there")
    answer = try_out(node, "")
    assert (answer.status, b"reads no events" in answer.body) == (400, True)


def test_a_dry_run_shows_some_of_many_partitions_and_writes(projecting):
    stream = new_name()
    write(projecting, stream, [event() for _ in range(150)])
    outcome = try_out(projecting, f"""fromStream('{stream}')
        .partitionBy(e => 'p' + e.sequenceNumber)
        .when({{ $any(s, e) {{ linkTo('x', e) }} }})""", emit="yes").json()
    assert (outcome["partitions"], len(outcome["states"])) == (150, 100)
    assert (outcome["written"], len(outcome["writes"])) == (150, 100)


def test_a_state_that_is_too_large_to_show_is_left_out(projecting):
    stream = new_name()
    projecting.append(stream, {})
    outcome = try_out(projecting, f"fromStream('{stream}')"
                      ".when({ $any: () => 'x'.repeat(2000000) })").json()
    assert (outcome["partitions"], outcome["states"]) == (1, [])


def test_numbers_of_a_dry_run_may_be_large(projecting):
    stream = new_name()
    projecting.append(stream, {})
    outcome = try_out(projecting, f"fromStream('{stream}')"
                      ".when({ $any: () => 12345678901234567890 })").json()
    assert outcome["states"][0]["state"] == 12345678901234567000


def test_a_dry_run_ends_at_a_fault(projecting):
    stream = new_name()
    for n in (1, 2, 3):
        projecting.append(stream, {"n": n})
    outcome = try_out(projecting, f"fromStream('{stream}').when({{ $any(s, e) {{\n"
                      "if (e.data.n === 2) throw new Error('two');\nreturn e.data } })").json()
    assert outcome["fault"] == f"Line 2, in $any, event 1@{stream}: Error: two"
    assert outcome["handled"] == 1
    assert outcome["states"][0]["state"] == {"n": 1}


def test_an_endless_dry_run_is_stopped(projecting):
    stream = new_name()
    projecting.append(stream, {})
    outcome = try_out(projecting, f"fromStream('{stream}')"
                      ".when({ $any() { for (;;) ; } })").json()
    assert "was stopped: it took" in outcome["fault"]


def test_a_dry_run_emits_only_where_the_projection_could(projecting):
    stream = new_name()
    projecting.append(stream, {})
    source = f"fromStream('{stream}').when({{ $any() {{ emit('x', 'y', 1) }} }})"
    assert "not allowed" in try_out(projecting, source).json()["fault"]
    assert try_out(projecting, source, emit="yes").json()["fault"] == ""


def test_a_dry_run_reads_what_who_asks_may_read(projecting):
    open_one, closed = new_name(), new_name()
    _, user = make_user(projecting)
    for stream in (open_one, closed):
        projecting.append(stream, {})
    projecting.append("$$" + closed, {"$acl": {"$r": "$admins"}},
                      event_type="$metadata", headers=ADMIN)
    both = f"fromStreams('{open_one}', '{closed}')" + COUNT
    assert try_out(projecting, both, user).json()["events"] == 1
    assert try_out(projecting, both).json()["events"] == 2
    assert try_out(projecting, f"fromStream('{closed}')", user).status == 400
    assert try_out(projecting, both, {}).status == 401


def test_a_dry_run_of_what_cannot_be_run_is_refused_with_its_line(projecting):
    answer = try_out(projecting, "fromAll()\n.when({ a: 1 + })")
    assert answer.status == 400
    assert b"Line 2: SyntaxError" in answer.body


def test_partitions_are_listed(projecting):
    category, name = new_name().replace("-", ""), new_name()
    for stream in ("a1", "a2", "b1"):
        projecting.append(f"{category}-{stream}", {})
    make(projecting, name, f"fromCategory('{category}').foreachStream()" + COUNT)
    await_state(projecting, name, {"n": 1}, partition=f"{category}-b1")

    def listed(prefix):
        path = f"/projection/{name}/partitions?prefix={prefix}"
        return projecting.request("GET", path).json()["partitions"]

    assert listed("") == [f"{category}-{s}" for s in ("a1", "a2", "b1")]
    assert listed(f"{category}-a") == [f"{category}-{s}" for s in ("a1", "a2")]
    assert listed("none") == []
