"""rillctl erase."""

import json

import pytest

import projections
from events import event, fill, new_name, write
from rillctl_client import assert_refused, rillctl, said
from test_manage import admin, documents, offered

PURGE = 'The data stays in the nodes\' files until you run "rillctl purge".'


def data_of(node, stream):
    return [line.split("\t")[2] for line in said(admin(node, "read", stream))]


def test_one_event_is_erased_and_a_purge_is_advised(node, name):
    fill(node, name, 3)
    lines = said(admin(node, "erase", name, 1))
    assert lines[:4] == ["events          1", "streams         1", "bytes           8",
                         "already erased  0"]
    assert lines[-1] == PURGE
    assert data_of(node, name) == ['{"n": 0}', "(erased)", '{"n": 2}']


def test_a_purge_is_advised_though_nothing_is_left_to_erase(node, name):
    fill(node, name, 1)
    said(admin(node, "erase", name, "--all"))
    assert said(admin(node, "erase", name, "--all"))[-1] == (
        'Scavenged events may still be in the continuous backup; "rillctl purge" removes them.')


def test_a_stream_is_erased_and_the_reason_recorded(node, name):
    fill(node, name, 3)
    said(admin(node, "erase", name, 0))
    result, = documents(node, "erase", name, "--all", "--reason", f"for {name}")
    assert (result["events"], result["alreadyErased"]) == (2, 1)
    assert data_of(node, name) == ["(erased)"] * 3
    assert json.loads(data_of(node, "$erasures")[-1])["reason"] == f"for {name}"


def test_a_tag_is_erased_in_all_streams(node, name):
    streams = new_name(), new_name()
    for stream in streams:
        write(node, stream, [event(metadata={"$tags": [f"who:{name}"]}), event()])
    result, = documents(node, "erase", "--tag", f"who:{name}")
    assert (result["events"], result["streams"]) == (2, 2)
    assert [data_of(node, stream) for stream in streams] == [["(erased)", "{}"]] * 2


def test_a_dry_run_only_counts(node, name):
    fill(node, name, 2)
    lines = said(admin(node, "erase", name, "--all", "--dry-run"))
    assert (lines[0], lines[-1]) == ("events          2",
                                     "This was a dry run: nothing was erased.")
    assert "(erased)" not in data_of(node, name)


def test_projections_and_their_copies_are_listed(projecting, name):
    fill(projecting, name, 1)
    source = (f"fromStream('{name}').when({{$init: () => ({{n: 0}}), $any(s, e) {{"
              f" s.n++; emit('copy{name}', 'copied', e.data); }}}})")
    assert projections.make(projecting, name, source, emit="yes").status == 201
    projections.await_state(projecting, name, {"n": 1})
    lines = said(admin(projecting, "erase", name, 0))
    assert f"projection      {name}" in lines
    assert f"copy            0@copy{name}, emitted by {name}" in lines


@pytest.mark.parametrize("words, sentence", [
    ([], "either a stream or --tag"),
    (["NAME"], "one event, or --all"),
    (["NAME", 0, "--all"], "one event, or --all"),
    (["NAME", "--tag", "a"], "either a stream or --tag"),
    (["--tag", "a", "--all"], "not with --tag"),
    (["NAME", ""], "NUMBER is empty"),
    (["NAME", "0x"], "not an event number"),
    (["NAME", "--", -1], "not an event number"),
    (["NAME", 2**63], "not an event number"),
    (["NAME", 0, 1], "unexpected argument")], ids=range(10))
def test_an_unclear_choice_erases_nothing(node, name, words, sentence):
    fill(node, name, 1)
    words = [name if word == "NAME" else word for word in words]
    assert_refused(admin(node, "erase", *words), 64, sentence)
    assert data_of(node, name) == ['{"n": 0}']


def test_the_nodes_refusals_are_passed_on(node, name):
    assert_refused(admin(node, "erase", name, "--all"), 66, name)
    fill(node, name, 1)
    assert_refused(rillctl(node, "erase", name, "--all"), 77, "$admins")
    assert_refused(admin(node, "erase", "$users", "--all"), 65, "cannot be erased")
    assert_refused(admin(node, "erase", name, 0, "--reason", "\udcff"), 65, "UTF-8")
    assert data_of(node, name) == ['{"n": 0}']


def test_streams_and_options_are_completed(node, name):
    fill(node, name, 1)
    assert offered(node, f"erase {name[:-1]}", name[:-1]) == [name]
    assert {"--all", "--tag", "--reason", "--dry-run"} <= set(offered(node, "erase --", "--"))


def test_fields_are_shown_before_and_after_and_then_erased(node, name):
    write(node, name, [event({"to": "Storgatan", "note": "at Storgatan"}, metadata={"ip": "10.0.0.1"}), event()])
    words = "erase", name, "--all", "--field", "/to", "--metadata-field", "/ip", "--value", "1.10"
    assert said(admin(node, *words, "--dry-run"))[:10] == [
        f"data            0@{name}, tested",
        '  before        {"to": "Storgatan", "note": "at Storgatan"}',
        '  after         {"to": 1.10, "note": "at Storgatan"}',
        f"metadata        0@{name}, tested", '  before        {"ip": "10.0.0.1"}', '  after         {"ip": 1.10}',
        f"skipped         1@{name}, tested: its data has no /to",
        f"skipped         1@{name}, tested: its metadata has no /ip",
        f"left over       0@{name}, tested: an erased value stays in its data, at /note",
        "events          1"]
    assert said(admin(node, *words))[-1] == PURGE
    assert data_of(node, name) == ['{"to": 1.10, "note": "at Storgatan"}', "{}"]


@pytest.mark.parametrize("words, sentence", [
    (["--field", "customer.address"], "JSON Pointer"), (["--field", ""], "JSON Pointer"),
    (["--field", "/n", "--value", "gone"], "needs its quotes"), (["--value", "0"], "goes with --field"),
    (["--field", "/n", "--personal"], "either")])
def test_a_mistake_in_the_fields_erases_nothing(node, name, words, sentence):
    fill(node, name, 1)
    done = admin(node, "erase", name, "--all", *words)
    assert (done.returncode, data_of(node, name)) == (64, ['{"n": 0}']) and sentence in str(done.stderr)
