"""A projection's result streams are for those who may read its state."""

from collections.abc import Callable

import pytest

import groups
from events import ADMIN, event, get, new_name, path, post, set_metadata, write
from node import Node, wait_until
from projections import SECONDS, await_state, command, data_of, make, quote
from users import make_user

Headers = dict[str, str]

SECRET = {"salary": "ninety-thousand"}
LAST = ".when({$any: (s, e) => e.data})"


@pytest.fixture
def pay(projecting: Node) -> str:
    """A category whose stream 1 only the group staff may read."""
    category = new_name().replace("-", "")
    set_metadata(projecting, f"{category}-1", {"$acl": {"$r": "staff"}}, ADMIN)
    write(projecting, f"{category}-1", [event(SECRET)])
    return category


@pytest.fixture(scope="module")
def staff(projecting: Node) -> Headers:
    return make_user(projecting, "staff")[1]


def readers(node: Node, stream: str, *callers: Headers) -> list[int]:
    """The status that each gets, once the stream is there."""
    def ask(who: Headers) -> int:
        return node.request("GET", f"/streams/{quote(stream)}", headers={"Accept": "application/json", **who}).status
    wait_until(lambda: ask(ADMIN) == 200, SECONDS, f"{stream} is there")
    return [ask(who) for who in callers]


@pytest.mark.parametrize("dialect", ["kurrentdb", "eventstore4"])
@pytest.mark.parametrize("output, streams", [
    (".outputState()", ["$projections-{0}-result", "$$$projections-{0}-result"]),
    (".foreachStream().outputState()", ["$projections-{0}-result", "$projections-{0}-{0}-1-result"]),
    (".foreachStream().outputTo('all{0}', 'of{{0}}.{0}')", ["all{0}", "of{0}-1.{0}"]),
    (".outputTo('{0}-sum')", ["{0}-sum"]),
])
def test_results_follow_the_rights_to_the_sources(
        projecting: Node, pay: str, staff: Headers, dialect: str, output: str, streams: list[str]) -> None:
    make(projecting, pay, f"fromCategory('{pay}')" + LAST + output.format(pay), dialect=dialect)
    for allowed, anonymous in (("staff", 401), ("$all", 200), ("staff", 401)):
        set_metadata(projecting, f"{pay}-1", {"$acl": {"$r": allowed}}, ADMIN)
        for stream in streams:
            # Three times, since a response that is asked for twice may be cached.
            assert readers(projecting, stream.format(pay), {}, {}, {}, staff) == [anonymous] * 3 + [200]
    command(projecting, pay, "disable")


def test_links_and_indexes_do_not_show_them(projecting: Node, pay: str, staff: Headers) -> None:
    make(projecting, pay, f"fromCategory('{pay}'){LAST}.outputTo('sum{pay}-1')")
    await_state(projecting, pay, SECRET)
    write(projecting, f"links{pay}", [event(f"0@sum{pay}-1", "$>")])
    for feed in (f"links{pay}", f"%24ce-sum{pay}", "%24et-Result", f"%24all?stream=sum{pay}-*"):
        pages = [projecting.request("GET", f"/streams/{feed}", headers={"Accept": "application/x-ndjson", **who})
                 for who in ({}, staff)]
        assert [b"ninety" in page.body for page in pages] == [False, True], feed


def test_a_page_of_many_streams_does_not_show_them(projecting: Node, pay: str, staff: Headers) -> None:
    """After some streams, a read no longer looks up each one's metadata."""
    for number in range(40):
        write(projecting, f"sum{pay}-open{number}", [event({})])
    make(projecting, pay, f"fromCategory('{pay}'){LAST}.outputTo('sum{pay}-1')")
    await_state(projecting, pay, SECRET)
    assert readers(projecting, f"sum{pay}-1", staff) == [200]
    set_metadata(projecting, f"sum{pay}-1", {}, ADMIN)
    pages = [projecting.request("GET", f"/streams/%24ce-sum{pay}/0/forward/100",
                                headers={"Accept": "application/x-ndjson", **who}) for who in ({}, staff)]
    assert [page.body.count(b"\n") for page in pages] == [40, 41]
    assert [b"ninety" in page.body for page in pages] == [False, True]


def test_a_projection_of_results_is_closed_as_they_are(projecting: Node, pay: str, staff: Headers) -> None:
    make(projecting, pay, f"fromCategory('{pay}'){LAST}.outputState()")
    make(projecting, f"next{pay}", f"fromStream('$projections-{pay}-result'){LAST}.outputState()")
    assert readers(projecting, f"$projections-next{pay}-result", {}, staff) == [401, 200]
    assert projecting.request("GET", f"/projection/next{pay}/state").status == 401


def test_a_stranger_cannot_open_them(projecting: Node, pay: str) -> None:
    make(projecting, pay, f"fromCategory('{pay}'){LAST}.outputTo('{pay}')")
    await_state(projecting, pay, SECRET)
    assert post(projecting, path(pay, "metadata"), [event({"$acl": {"$r": "$all"}}, "$metadata")]).status == 401
    write(projecting, pay, [event()])
    assert readers(projecting, pay, {}) == [401]


@pytest.mark.parametrize("metadata, anonymous", [({"$acl": {"$r": "$all"}}, 200), ({"$maxCount": 1}, 401), ({"owner": "hr"}, 401)])
def test_only_a_chosen_list_publishes_them(projecting: Node, pay: str, metadata: dict, anonymous: int) -> None:
    set_metadata(projecting, pay, metadata, ADMIN)
    make(projecting, pay, f"fromCategory('{pay}'){LAST}.outputTo('{pay}')")
    assert readers(projecting, pay, {}) == [anonymous]


def test_they_stay_closed_when_another_projection_takes_the_name(projecting: Node, pay: str, staff: Headers) -> None:
    make(projecting, pay, f"fromCategory('{pay}'){LAST}.outputState()")
    await_state(projecting, pay, SECRET)
    command(projecting, pay, "disable")
    assert projecting.request("DELETE", f"/projection/{pay}", headers=ADMIN).status == 200
    assert readers(projecting, f"$projections-{pay}-result", {}, staff) == [401, 200]
    projecting.append(pay, {"open": 1})
    make(projecting, pay, f"fromStream('{pay}'){LAST}.outputState()")
    await_state(projecting, pay, {"open": 1})
    assert readers(projecting, f"$projections-{pay}-result", {}, staff) == [401, 200]


def remove(node: Node, name: str) -> None:
    command(node, name, "disable")
    assert node.request("DELETE", f"/projection/{name}", headers=ADMIN).status == 200


def compute(node: Node, name: str, source: str, data: dict) -> None:
    """Have a projection handle one more event of the stream that its source names."""
    write(node, source.split("'")[1], [event(data)], ADMIN)
    make(node, name, source)
    await_state(node, name, data)


def test_a_closed_source_between_two_open_ones_counts(projecting: Node, pay: str, staff: Headers) -> None:
    for i, stream in enumerate((pay, f"{pay}-1", pay)):
        compute(projecting, pay, f"fromStream('{stream}'){LAST}.outputState()", {"i": i})
        remove(projecting, pay)
    assert readers(projecting, f"$projections-{pay}-result", {}, staff) == [401, 200]


@pytest.mark.parametrize("own, other, stream", [
    (LAST + ".outputTo('{0}')", LAST + ".outputTo('{0}')", "{0}"),
    (LAST + ".outputState()", ".partitionBy(e => 'b')" + LAST + ".outputState()", "$projections-{0}-b-result"),
])
def test_a_projection_that_has_written_in_between_counts(
        projecting: Node, pay: str, staff: Headers, own: str, other: str, stream: str) -> None:
    stream, source = stream.format(pay), f"fromStream('open{pay}')" + own.replace("{0}", pay)
    for i in range(3):
        compute(projecting, f"{pay}-b", source, {"i": i})
    assert readers(projecting, stream, {}) == [200]
    make(projecting, pay, f"fromStream('{pay}-1')" + other.replace("{0}", pay))
    wait_until(lambda: SECRET in data_of(projecting, stream), SECONDS, "the other has written")
    remove(projecting, pay)
    compute(projecting, f"{pay}-b", source, {"i": 3})
    assert readers(projecting, stream, {}, staff) == [401, 200]


def link(node: Node, stream: str, *targets: str) -> None:
    write(node, stream, [event(f"0@{target}", "$>") for target in targets])


@pytest.mark.parametrize("source", [
    "fromStream('to{0}-1')", "fromCategory('to{0}')", "fromStreams('to{0}-1', 'to{0}-2')",
    "fromStreams('to{0}-1', ...Array.from(Array(20).keys(), String))"])
@pytest.mark.parametrize("handlers", [LAST, ".foreachStream().when({$any: (s, e) => e.data, $deleted() {}})"], ids=["plain", "deletions"])
def test_the_targets_of_links_are_sources(projecting: Node, pay: str, staff: Headers, source: str, handlers: str) -> None:
    if handlers != LAST and "Category" not in source:
        handlers = ".foreachStream()" + LAST
    results = f"$projections-{pay}-result"
    projecting.append(f"{pay}-2", {"open": 1})
    link(projecting, f"to{pay}-1", f"{pay}-2")
    assert make(projecting, pay, source.format(pay) + handlers + ".outputState()").status == 201
    assert readers(projecting, results, {}) == [200]
    link(projecting, f"to{pay}-1", f"{pay}-1")
    wait_until(lambda: SECRET in data_of(projecting, results), SECONDS, "the link is followed")
    assert readers(projecting, results, {}, staff) == [401, 200]
    for what in ("state", "partitions"):
        refused, shown = (projecting.request("GET", f"/projection/{pay}/{what}", headers=who) for who in ({}, staff))
        assert (refused.status, shown.status) == (401, 200) and b"ninety" not in refused.body and f"{pay}-1".encode() not in refused.body
    remove(projecting, pay)
    assert readers(projecting, results, {}, staff) == [401, 200]


def test_they_guard_the_states_of_engine_version_2(projecting: Node, pay: str, staff: Headers) -> None:
    link(projecting, pay, f"{pay}-1")
    make(projecting, pay, f"fromStream('{pay}'){LAST}", engineversion=2)
    assert readers(projecting, f"$projections-{pay}-state", {}, staff) == [401, 200]


def test_many_targets_count_as_their_category(projecting: Node, pay: str, staff: Headers) -> None:
    targets = [f"{pay}-open{i}" for i in range(201)]
    for i, target in enumerate(targets):
        projecting.append(target, {"i": i})
    make(projecting, pay, f"fromStream('{pay}'){LAST}.outputState()")
    for some, last, anonymous in ((targets[:200], 199, 200), (targets[200:], 200, 401)):
        link(projecting, pay, *some)
        await_state(projecting, pay, {"i": last})
        assert readers(projecting, f"$projections-{pay}-result", {}, staff) == [anonymous, 200]


def test_a_source_that_was_dropped_counts_until_a_reset(projecting: Node, pay: str, staff: Headers) -> None:
    make(projecting, pay, f"fromCategory('{pay}'){LAST}")
    await_state(projecting, pay, SECRET)
    projecting.append(pay, {})
    projecting.request("PUT", f"/projection/{pay}/query", f"fromStream('{pay}').when({{$any(s) {{ s.n = 1 }} }}).outputState()",
                       {"Content-Type": "application/javascript", **ADMIN})
    assert readers(projecting, f"$projections-{pay}-result", {}, staff) == [401, 200]
    assert projecting.request("GET", f"/projection/{pay}/state").status == 401
    command(projecting, pay, "reset")
    assert projecting.request("GET", f"/projection/{pay}/state").status == 200


@pytest.mark.parametrize("later", [1, 300])
def test_other_events_around_them_do_not_open_them(projecting: Node, pay: str, staff: Headers, later: int) -> None:
    set_metadata(projecting, pay, {"owner": "hr"}, ADMIN)
    write(projecting, pay, [event()])
    assert readers(projecting, pay, {}) == [200]
    compute(projecting, pay, f"fromStream('{pay}-1'){LAST}.outputTo('{pay}')", {"i": 1})
    write(projecting, pay, [event() for _ in range(later)])
    assert readers(projecting, pay, {}, staff) == [401, 200]


def test_a_stream_that_is_only_named_stays_open(projecting: Node, pay: str) -> None:
    set_metadata(projecting, pay, {"owner": "hr"}, ADMIN)
    make(projecting, pay, f"fromStream('{pay}-1').when({{never() {{}} }}).outputTo('{pay}')")
    projecting.append(f"{pay}-2", {"open": 1})
    write(projecting, pay, [event(), event(f"0@{pay}-2", "$>"), *(event() for _ in range(300))])
    assert readers(projecting, pay, {}, {}) == [200, 200]
    write(projecting, pay, [event({}, "Result"), event()])
    assert readers(projecting, pay, {}, {}) == [401, 401]


def test_a_reset_opens_them_once_the_closed_ones_are_hidden(projecting: Node, pay: str) -> None:
    results = f"$projections-{pay}-result"
    link(projecting, pay, f"{pay}-1")
    compute(projecting, pay, f"fromStream('{pay}'){LAST}.outputState()", {"i": 1})
    set_metadata(projecting, pay, {"$tb": 1}, ADMIN)
    command(projecting, pay, "reset")
    wait_until(lambda: data_of(projecting, results) == [{"i": 1}], SECONDS, "it has started over")
    assert readers(projecting, results, {}) == [200]
    set_metadata(projecting, results, {"$acl": {"$r": "$all", "$mr": "$all"}}, ADMIN)
    assert readers(projecting, results, {}) == [401]


def test_many_targets_without_a_category_count_as_their_like(node_factory: Callable) -> None:
    projecting, pay = node_factory(projector=True), "pay"
    wait_until(lambda: "rill-projector: serves" in projecting.output, SECONDS, "rill-projector is there")
    set_metadata(projecting, "pay-1", {"$acl": {"$r": "staff"}}, ADMIN)
    targets = [f"{pay}{i}" for i in range(202)]
    for i, target in enumerate(targets):
        projecting.append(target, {"i": i})
    link(projecting, pay, *targets)
    make(projecting, pay, f"fromStream('{pay}'){LAST}.outputState()")
    await_state(projecting, pay, {"i": 201})
    assert readers(projecting, f"$projections-{pay}-result", {}) == [200]
    set_metadata(projecting, targets[0], {"$acl": {"$r": "staff"}}, ADMIN)
    assert readers(projecting, f"$projections-{pay}-result", {}) == [401]


def test_a_name_that_begins_like_a_closed_one_closes_nothing(projecting: Node, pay: str) -> None:
    projecting.append(pay, {"open": 1})
    make(projecting, pay, f"fromCategory('{pay}').foreachStream(){LAST}.outputState()")
    make(projecting, f"{pay}-open", f"fromStream('{pay}'){LAST}.outputState()")
    assert readers(projecting, f"$projections-{pay}-open-result", {}) == [200]
    assert readers(projecting, f"$projections-{pay}-partitions", {}) == [401]


@pytest.mark.parametrize("output, stream", [(".outputState()", "$projections-{0}-result"), (".outputTo('{0}')", "{0}")])
def test_a_list_that_policies_have_replaced_does_not_publish_them(
        projecting: Node, pay: str, staff: Headers, output: str, stream: str) -> None:
    def policy(role: str) -> dict[str, list[str]]:
        return {right: [role] for right in ("$r", "$w", "$d", "$mr", "$mw")}

    def decide_by(kind: str) -> None:
        write(projecting, "$authorization-policy-settings", [event({"streamAccessPolicyType": kind}, "$authorization-policy-changed")], ADMIN)

    _, stranger = make_user(projecting)
    make(projecting, pay, f"fromCategory('{pay}')" + LAST + output.format(pay))
    await_state(projecting, pay, SECRET)
    set_metadata(projecting, stream.format(pay), {"$acl": {"$r": "staff"}}, ADMIN)
    write(projecting, "$policies", [event({
        "streamPolicies": {"open": policy("$all"), "staff": policy("staff")},
        "streamRules": [{"startsWith": f"{pay}-", "policy": "staff"}, {"startsWith": "$projections-", "policy": "open"}],
        "defaultStreamRules": {"userStreams": "open", "systemStreams": "staff"}}, "$policy-updated")], ADMIN)
    groups.make(projecting, stream.format(pay), acl=["$all"])
    decide_by("streampolicy")
    try:
        assert readers(projecting, stream.format(pay), stranger, staff) == [401, 200]
        messages = groups.group(stream.format(pay), 1)
        assert [get(projecting, messages, groups.MESSAGES, who).status for who in (stranger, staff)] == [401, 200]
    finally:
        decide_by("acl")


def test_results_of_an_unknown_projection_are_for_admins(projecting: Node, name: str, staff: Headers) -> None:
    """As a move brings them, of one that was deleted before."""
    stream = f"$projections-{name}-result"
    set_metadata(projecting, stream, {"$acl": {"$r": "$all", "$mr": "$all"}}, ADMIN)
    write(projecting, stream, [event(SECRET, "Result")], ADMIN)
    assert readers(projecting, stream, staff) == [401]
