"""Groups of all events that want only some of them."""

import json

import pytest

from events import ADMIN, JSON, assert_refused, event, fill, new_name, write
from groups import MESSAGES, answering_ids
from node import rillctl
from test_long_poll import Poll

FAR = 3000  # events, of which the writer does not pass over as many


def ask(node, method, name, what="", **settings):
    return node.request(method, f"/subscriptions/$all/{name}{what}",
                        json.dumps(settings) if method in ("PUT", "POST") else None,
                        {"Content-Type": JSON, "Accept": JSON, **ADMIN})


def make(node, name, **settings):
    assert ask(node, "PUT", name, **settings).status == 201


def take(node, name, count=10, **headers):
    return answering_ids(node.request(
        "GET", f"/subscriptions/$all/{name}/{count}",
        headers={"Accept": MESSAGES, **headers}))


def info(node, name):
    return ask(node, "GET", name, "/info").json()


@pytest.fixture
def name():
    return new_name("filtered")


@pytest.mark.parametrize("choose", [
    lambda stream, kind: {"stream": stream},
    lambda stream, kind: {"stream": ["nobody-*", stream[:-1] + "*"]},
    lambda stream, kind: {"type": f"{kind},other"},
    lambda stream, kind: {"streamRegex": f"{stream[-8:]}$"},
    lambda stream, kind: {"typeRegex": f"^{kind}$|^$"},
    lambda stream, kind: {"typeRegex": "|".join(
        [f"Company.Billing.Events.Invoice{n:03}Happened" for n in range(300)] + [kind])}])
def test_a_group_gets_what_its_filter_takes(node, name, choose):
    stream, kind = new_name("wanted"), new_name("kind")
    make(node, name, startFrom=-1, filter=choose(stream, kind))
    fill(node, new_name("other"), 2)
    write(node, stream, [event(eventType=kind), event(eventType=kind)])
    fill(node, new_name("other"), 2)
    assert info(node, name)["unansweredMessageCount"] == 2
    assert len(take(node, name)) == 2
    told = info(node, name)
    assert (told["unansweredMessageCount"], told["totalInFlightMessages"]) == (2, 2)


def test_much_that_is_left_out_holds_nothing_up(node, name):
    stream = new_name("wanted")
    make(node, name, startFrom=-1, filter={"streamRegex": f"^{stream}$"})
    for _ in range(3):
        fill(node, new_name("other"), FAR // 3)
    write(node, stream, [event()])
    assert 1 <= info(node, name)["unansweredMessageCount"]
    assert len(take(node, name)) == 1
    assert info(node, name)["readBufferCount"] == 0


def test_a_reading_gets_as_many_as_it_asks_for(node, name):
    stream = new_name("wanted")
    make(node, name, startFrom=-1, filter={"stream": stream})
    for _ in range(9):
        fill(node, stream, 10)
        fill(node, new_name("other"), 10)
    assert len(take(node, name, 80)) == 80


def test_a_reading_waits_past_what_is_left_out(node, name):
    stream = new_name("wanted")
    make(node, name, startFrom=-1, filter={"stream": stream})
    poll = Poll(node, f"/subscriptions/$all/{name}/10",
                {"Accept": MESSAGES, "ES-LongPoll": "20"})
    fill(node, new_name("other"), 3)
    write(node, stream, [event()])
    assert len(answering_ids(poll.result())) == 1


def test_a_filter_stays_as_it_was_made(node, name):
    make(node, name, filter={"stream": ["größe/*", "order-*"]})
    assert ask(node, "POST", name, maxRetryCount=3).status == 200
    same = info(node, name)["config"]
    assert same["filter"] == {"stream": ["größe/*", "order-*"]}
    assert same["maxRetryCount"] == 3
    for ascii_only in (True, False):  # it may be written in other ways
        assert node.request("POST", f"/subscriptions/$all/{name}", json.dumps(
            same, ensure_ascii=ascii_only).encode().replace(b"/", b"\\/"), {
                "Content-Type": JSON, **ADMIN}).status == 200
    assert_refused(ask(node, "POST", name, filter={"stream": "bill-*"}), 400,
                   "cannot be changed")


@pytest.mark.parametrize("given", [
    "order-*", {}, {"stream": ""}, {"stream": 7}, {"streams": "a"},
    {"streamRegex": "("}, {"streamRegex": "a", "type": "b"}, {"stream": "a" * 2001}])
def test_what_is_no_filter_is_refused(node, name, given):
    assert_refused(ask(node, "PUT", name, filter=given), 400)


def test_only_groups_of_all_have_a_filter(node):
    answer = node.request(
        "PUT", f"/subscriptions/{new_name()}/billing", '{"filter": {"type": "a"}}',
        {"Content-Type": JSON, **ADMIN})
    assert_refused(answer, 400, "Only groups on $all")


def test_groups_of_one_name_are_one_with_and_without_a_filter(node, name):
    make(node, name, filter={"type": "a"})
    assert ask(node, "PUT", name).status == 409
    assert ask(node, "DELETE", name).status == 200
    make(node, name)
    assert ask(node, "PUT", name, filter={"type": "a"}).status == 409
    assert "filter" not in info(node, name)["config"]


def test_what_a_group_parks_does_not_come_to_it_again(node, name):
    stream = new_name("wanted")
    make(node, name, startFrom=-1, filter={"streamRegex": f"{stream}|{name}"})
    write(node, stream, [event()])
    ids = take(node, name)
    assert len(ids) == 1
    assert node.request("POST", f"/subscriptions/$all/{name}/nack?ids={ids[0]}"
                        "&action=park").status == 202
    assert info(node, name)["parkedMessageCount"] == 1
    assert take(node, name) == []


def test_a_filter_is_exported_and_imported(node, name, tmp_path):
    make(node, name, startFrom=-1, filter={"stream": "order-*"})
    lines = node.request("GET", "/admin/export/groups", headers={
        **ADMIN, "Accept": "application/x-ndjson"}).body.decode()
    line, = [each for each in lines.splitlines() if name in each]
    other = new_name("filtered")
    (tmp_path / "x").write_text(line.replace(name, other) + "\n")
    assert rillctl(node.data / "run/rill.json", "import", tmp_path / "x")[0] == 0
    assert info(node, other)["config"]["filter"] == {"stream": "order-*"}
