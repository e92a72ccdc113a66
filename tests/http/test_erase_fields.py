"""POST /admin/erase with fields: what changes, what is reported, and what follows from the event."""

import json
import pathlib
from collections.abc import Callable

import pytest

import projections
from erasing import ERASED, ask, erase, lines
from events import ADMIN, ATOM, BYTES, JSON, assert_refused, event, get, new_id, new_name, path, post, write
from node import START_SECONDS, Node, rillctl, wait_until
from tagged import read_feed, set_rules
from user_indexes import Index, computed, field

ORDER = {"total": 20, "customer": {"id": 7, "address": "Storgatan 12"}}
ADDRESS = ["/customer/address"]
FORGOTTEN = {"total": 20, "customer": {"id": 7, "address": None}}


@pytest.fixture(name="node")
def with_a_projector(projecting: Node) -> Node:
    return projecting


def append_bytes(node: Node, stream: str, data: bytes) -> None:
    headers = {"Content-Type": BYTES, "ES-EventType": "tested", "ES-EventId": new_id()}
    assert node.request("POST", path(stream), data, headers).status == 201


def listed(findings: dict, *names: str) -> list[tuple]:
    assert findings["count"] == len(findings["listed"])
    return [tuple(each.get(name) for name in names) for each in findings["listed"]]


def assert_sound(node: Node) -> None:
    status, text = rillctl(node.data / "run/rill.json", "verify")
    assert status == 0, text


@pytest.mark.parametrize("before, fields, after", [
    (b'\xef\xbb\xbf{ "a" : "x",\r\n"n":1.50 }\n', ["/a"], b'\xef\xbb\xbf{ "a" : null,\r\n"n":1.50 }\n'),
    (b'{"a":1,"\\u0061":2,"A":3}', ["/a"], b'{"a":null,"\\u0061":null,"A":3}'),
    (b'[{"a":1},{"b":2},{"a":[3]}]', ["/*/a"], b'[{"a":null},{"b":2},{"a":null}]'),
    (b'{"*":1,"a/~":[2,3]}', ["/*", "/a~1~0/1"], b'{"*":null,"a/~":[2,null]}'),
    (b'{"a":[1,null]}', [{"field": "/a/*", "value": {"b": "-"}}], b'{"a":[{"b": "-"},null]}')])
def test_all_other_bytes_stay(node: Node, name: str, before: bytes, fields: list, after: bytes) -> None:
    append_bytes(node, name, before)
    assert erase(node, stream=name, fields=fields)["events"] == 1
    assert get(node, path(name, 0), BYTES).body == after


def test_the_event_gets_a_mark_of_its_own_and_the_record_names_the_fields(node: Node, name: str) -> None:
    write(node, name, [event(ORDER, metadata={"ip": "10.0.0.1", "by": "shop"})])
    before, = lines(node, name)
    fields = [*ADDRESS, {"field": "/ip", "in": "metadata", "value": "-"}]
    erase(node, stream=name, fields=fields)
    assert lines(node, name) == [before | {"data": FORGOTTEN, "metadata": {"ip": "-", "by": "shop"}, "hasErasedFields": True}]
    headers = get(node, path(name, 0), JSON).headers
    assert (headers.get("es-haserasedfields"), headers.get("es-isredacted")) == ("True", None)
    record = lines(node, "$erasures")[-1]["data"]
    assert (record["user"], record["stream"], record["fields"], record["events"]) == ("admin", name, fields, 1)


def test_it_can_lose_more_and_then_everything(node: Node, name: str) -> None:
    write(node, name, [event(ORDER)])
    tags = []
    for more in {"fields": ADDRESS}, {"fields": ["/customer"]}, {}:
        tags.append(get(node, path(name) + "?embed=body", ATOM).headers["etag"])
        assert erase(node, stream=name, **more)["events"] == 1
        assert get(node, path(name) + "?embed=body", ATOM, {"If-None-Match": ", ".join(tags)}).status == 200
        again = erase(node, stream=name, fields=ADDRESS)
        assert (again["events"], again["alreadyErased"]) == (0, 1)
    line, = lines(node, name)
    assert (line["metadata"], line["isRedacted"], "hasErasedFields" in line) == (ERASED, True, False)


def test_a_dry_run_shows_the_change_and_passes_nothing_over(node: Node, name: str) -> None:
    write(node, name, [event(ORDER, metadata={"to": {"Storgatan 12": 1}}), event({"labels": ["Ann, Storgatan 12"]})])
    append_bytes(node, name, b"\xff Storgatan 12")
    before = lines(node, name)
    found = erase(node, stream=name, fields=ADDRESS, dryRun=True)
    change, = found["changes"]["listed"]
    assert [json.loads(change[when]["data"]) for when in ("before", "after")] == [ORDER, FORGOTTEN]
    assert listed(found["skipped"], "number", "field", "why") == [(1, *ADDRESS, "noField"), (2, *ADDRESS, "notJson")]
    assert listed(found["leftovers"], "number", "in", "field") == [
        (0, "metadata", "/to/Storgatan 12"), (1, "data", "/labels/0"), (2, "data", None)]
    assert lines(node, name) == before
    done = erase(node, stream=name, fields=ADDRESS)
    assert (done["changes"]["listed"], done["skipped"], done["leftovers"]) == ([], found["skipped"], found["leftovers"])


@pytest.mark.parametrize("items, why, counts", [
    ([{"note": 1}, {"Note": 2}], ["notInAll"], (1, 0)), ([{"note": 1}, None], [], (1, 0)),
    ([None, {"Note": 2}], ["noField"], (0, 0)), (None, ["noField"], (0, 0)), ([{"note": None}], [], (0, 1))])
def test_elements_without_the_field_are_named(node: Node, name: str, items: list | None, why: list, counts: tuple) -> None:
    write(node, name, [event({"items": items})])
    found = erase(node, stream=name, fields=["/items/*/note"], dryRun=True)
    assert ([each["why"] for each in found["skipped"]["listed"]], (found["events"], found["alreadyErased"])) == (why, counts)


@pytest.mark.parametrize("value, other, is_found", [
    ("Ann", "Dear Ann,", True), ("Ann", "Annual", False), ("Ann@x.se", "ann@X.se", True), (7, 7, True), (7, 1.7, False), (46701234, "tel46701234", True),
    ({"ann@example.com": 1}, "ann@example.com", True), ({"street": True}, "street", False),
    ("Åsgatan 1", json.dumps(["Åsgatan 1"]), True)])
def test_a_value_is_found_in_other_forms(node: Node, name: str, value: object, other: object, is_found: bool) -> None:
    write(node, name, [event({"to": value, "other": other})])
    assert erase(node, stream=name, fields=["/to"], dryRun=True)["leftovers"]["count"] == is_found


@pytest.mark.parametrize("more, sentence", [
    ({"fields": None}, "must be an array"), ({"fields": []}, "not empty"), ({"fields": "/total"}, "must be an array"),
    ({"fields": ["customer.address"]}, "JSON Pointer"), ({"fields": [""]}, "JSON Pointer"),
    ({"fields": [{"field": "/total", "in": "meta"}]}, "can only have"),
    ({"fields": [{"field": "/total", "value": "x" * 300}]}, "256 bytes"),
    ({"fields": [{"field": "/customer/id", "value": json.loads("[" * 63 + "]" * 63)}]}, "dee"),
    ({"fields": ["/Customer/address"]}, "None of these events has"),
    ({"personal": False}, "must be true"), ({"personal": None}, "either"), ({"personal": True, "fields": ADDRESS}, "either")])
def test_a_mistake_is_refused_and_erases_nothing(node: Node, name: str, more: dict, sentence: str) -> None:
    write(node, name, [event(ORDER)])
    assert_refused(ask(node, {"stream": name, **more}), 400, sentence)
    assert lines(node, name)[0]["data"] == ORDER


def test_a_value_cannot_blow_an_event_up(node: Node, name: str) -> None:
    write(node, name, [event([1]), event([1] * 10_000)])
    assert_refused(ask(node, {"stream": name, "fields": [{"field": "/*", "value": "x" * 200}]}), 400, "too large")
    assert lines(node, name)[0]["data"] == [1]


def test_settings_name_the_personal_fields_of_each_type(node: Node, name: str) -> None:
    write(node, name, [event(ORDER, "placed"), event({"iban": "SE45"}, "paid"), event(ORDER, "noted")])
    set_rules(node)
    assert_refused(ask(node, {"stream": name, "personal": True}), 400, "names no personal fields")
    set_rules(node, settings={"$personalFields": {"placed": ["/Customer/address"]}})
    assert_refused(ask(node, {"stream": name, "personal": True}), 400, "None of these events has")
    set_rules(node, settings={"$personalFields": {"placed": ADDRESS, "paid": [{"field": "/iban", "value": ""}]}})
    done = erase(node, stream=name, personal=True)
    assert [line["data"] for line in lines(node, name)] == [FORGOTTEN, {"iban": ""}, ORDER]
    assert listed(done["skipped"], "type", "why") == [("noted", "noPersonalFields")]


@pytest.mark.parametrize("settings, sentence", [
    ({"$personalFields": ADDRESS}, "must be an object"), ({"$personalFields": {"placed": ["address"]}}, "JSON Pointer"),
    ({"$personalFields": {"*": ADDRESS}}, "not a pattern"), ({"$personalField": {"placed": ADDRESS}}, "$personalFields")])
def test_settings_without_an_effect_are_refused(node: Node, settings: dict, sentence: str) -> None:
    assert_refused(post(node, path("$settings"), [event(settings)], ADMIN), 400, sentence)


@pytest.mark.parametrize("is_set", [True, False], ids=["the rules are set", "they are set again later"])
def test_only_the_tags_of_erased_values_go(node: Node, name: str, is_set: bool) -> None:
    rules = [{"tag": key, "from": f"/{key}", "category": "order"} for key in ("mail", "shop")]
    set_rules(node, *rules)
    write(node, f"order-{name}", [event({"mail": name, "shop": name}, metadata={"$correlationId": name})])
    if not is_set:
        set_rules(node)
    erase(node, stream=f"order-{name}", fields=[{"field": "/mail", "value": "gone"}, {"field": "/$correlationId", "in": "metadata"}])
    set_rules(node, *rules)
    assert [len(read_feed(node, index + name, headers=ADMIN)) for index in ("$tag-mail:", "$bc-", "$tag-shop:")] == [0, 0, 1]
    assert_sound(node)


def make_index(node: Node, stream: str, form: Callable[[str], str]) -> Index:
    index = Index(node).create(form(f"rec => rec.position.stream == '{stream}'"), field("city"), field("state"))
    write(node, stream, [event({"city": "Lund", "state": "paid"}) for _ in range(2)])
    wait_until(lambda: index.filled().numbers(":city=Lund") == [0, 1], START_SECONDS, "it has both")
    return index


def test_a_compiled_index_finds_it_only_by_kept_values(node: Node, name: str) -> None:
    index = make_index(node, name, str)
    erase(node, stream=name, number=0, fields=["/city"])
    assert (index.numbers(":city=Lund"), index.numbers(":state=paid")) == ([1], [0, 1])
    assert_sound(node)


def test_a_computed_index_leaves_it_out_until_it_is_refilled(node: Node, name: str, tmp_path: pathlib.Path) -> None:
    (password := tmp_path / "password").write_text("changeit")
    index = make_index(node, name, computed)
    assert index.name in erase(node, stream=name, number=0, fields=["/city"])["indexes"]
    assert (index.numbers(":city=Lund"), index.numbers()) == ([1], [1])
    assert rillctl(node.data / "run/rill.json", "indexes", "rights", index.name, "$admins", "--user", "admin",
                   "--passfile", password)[0] == 0
    wait_until(lambda: index.numbers(":state=paid") == [0, 1], START_SECONDS, "it is filled anew")
    assert index.numbers(":city=Lund") == [1]


@pytest.mark.parametrize("is_second_run", [False, True])
def test_a_copy_keeps_what_is_known_to_be_no_erased_value(node: Node, name: str, is_second_run: bool) -> None:
    projections.make(node, name, f"""fromStream("{name}").when({{$any: (s, e) => {{
        const address = e.body.customer.address;
        for (const data of [{{...e.body, invoice: 4711}}, {{total: e.body.total}}, {{...e.body, label: "To " + address}},
                            {{to: address.toUpperCase()}}, {{customer: {{address: null}}, to: address}}, {{[address]: 20}}])
            emit("copy-{name}", "copied", data);
    }}}})""", emit="yes")
    write(node, name, [event(ORDER)])
    wait_until(lambda: len(lines(node, f"copy-{name}")) == 6, START_SECONDS, "it has emitted them")
    if is_second_run:
        erase(node, stream=name, fields=ADDRESS)
    done = erase(node, stream=name, fields=ADDRESS, includingCopies=True)
    left = [FORGOTTEN | {"invoice": 4711}, {"total": 20}, *[""] * 4]
    assert [line["data"] for line in lines(node, f"copy-{name}")] == left
    assert listed(done["unchecked"], "number") == ([(0,)] if is_second_run else [])
    assert erase(node, stream=name, fields=ADDRESS, includingCopies=True)["copies"] == []
    assert [line["data"] for line in lines(node, f"copy-{name}")] == left


@pytest.mark.parametrize("more", [{"fields": ADDRESS}, {}])
def test_copies_go_first_so_that_a_repeat_still_finds_them(node: Node, name: str, more: dict) -> None:
    projections.make(node, name, f'fromStream("{name}").when({{$any: (s, e) => {{ emit("copy-{name}", "copied", e.body); }}}})', emit="yes")
    write(node, name, [event(ORDER)])
    wait_until(lambda: lines(node, f"copy-{name}"), START_SECONDS, "it has emitted it")
    erase(node, stream=name, includingCopies=True, **more)
    copies, completed = lines(node, "$erasures")[-2:]
    assert (copies["eventType"], completed["eventType"]) == ("$CopiesErased", "$ErasureCompleted")
    assert copies["data"]["erasureId"] == completed["data"]["erasureId"]


def test_what_a_projection_remembers_or_puts_in_a_name_is_found(node: Node, name: str) -> None:
    projections.make(node, name, f"""fromStream("{name}").when({{
        registered: (s, e) => e.body,
        shipped: (s, e) => {{
            for (const data of [{{to: s.mail}}, {{flag: s.isIll}}, {{isPaid: e.body.isPaid}}]) emit("copy-{name}", "copied", data);
            linkTo("by-" + s.mail, e, {{total: e.body.total}});
        }}}})""", emit="yes")
    mail = f"{new_id()}@example.com"
    write(node, name, [event({"mail": mail, "isIll": True}, "registered"), event({"total": 5, "isPaid": True}, "shipped")])
    wait_until(lambda: lines(node, f"by-{mail}") and len(lines(node, f"copy-{name}")) == 3, START_SECONDS, "it has emitted them")
    done = erase(node, stream=name, fields=["/mail", "/isIll"], includingCopies=True)
    assert [(copy["stream"], copy["number"]) for copy in done["copies"]] == [(f"copy-{name}", 0), (f"copy-{name}", 1)]
    assert listed(done["leftovers"], "stream", "in") == [(f"by-{mail}", "stream")]


def test_revenue_is_the_same_after_a_reset(node: Node) -> None:
    name = new_name()
    write(node, name, [event(ORDER), event(ORDER)])
    projections.make(node, name, f"""fromStream("{name}").when({{$init: () => ({{sum: 0}}),
        $any: (s, e) => ({{sum: s.sum + e.body.total, last: e.body.customer.address}})}})""")
    projections.await_state(node, name, {"sum": 40, "last": "Storgatan 12"})
    assert erase(node, stream=name, fields=ADDRESS)["projections"] == [name]
    projections.command(node, name, "reset")
    projections.await_state(node, name, {"sum": 40, "last": None})


def test_a_retry_of_the_append_does_not_bring_the_value_back(node: Node, name: str) -> None:
    sent = [event(ORDER)]
    write(node, name, sent)
    erase(node, stream=name, fields=ADDRESS)
    write(node, name, sent)
    assert [line["data"] for line in lines(node, name)] == [FORGOTTEN]
