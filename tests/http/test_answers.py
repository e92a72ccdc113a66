"""What was answered before is answered again from memory, by each worker, and
never once it is out of date."""

import http.client
import json
import re
import threading

import pytest

from events import (ADMIN, ATOM, await_accounts, event, fill, get, link,
                    new_name, numbers, path, set_metadata, write)
from node import Node, wait_until
from users import call, command_path, make_user, user_path

WORKERS = 2
TIMES = 12  # of a request, so that each worker keeps the answer
READERS, APPENDS = 4, 400


@pytest.fixture(name="node", scope="module")
def a_node_of_its_own(tmp_path_factory):
    node = Node(tmp_path_factory.mktemp("answers") / "node", workers=WORKERS)
    node.start()
    await_accounts(node)
    yield node
    assert node.stop() == 0


def repeated(node):
    found = re.search(rb"^rill_repeated_answers_total (\d+)$",
                      get(node, "/metrics").body, re.MULTILINE)
    return int(found[1])


def ask(node, where, headers=None):
    """Again and again; all answers are the same one.  How many of them came
    from memory, and the answer."""
    before = repeated(node)
    answers = [get(node, where, headers=headers) for _ in range(TIMES)]
    for answer in answers:
        assert answer.status == answers[0].status
        assert answer.body == answers[0].body
        assert {**answer.headers, "date": ""} == {
            **answers[0].headers, "date": ""}
    return repeated(node) - before, answers[0]


@pytest.mark.parametrize("rest", [
    (), (1,), ("head",), (0, "forward", 2), (2, "backward", 1), ("metadata",)])
def test_what_was_asked_before_comes_from_memory(node, rest):
    stream = new_name()
    fill(node, stream, 3)
    set_metadata(node, stream, {"colour": "red"})
    kept, answer = ask(node, path(stream, *rest))
    assert kept > 0
    assert answer.status == 200


def test_who_has_it_already_is_told_so_from_memory(node):
    stream = new_name()
    fill(node, stream, 3)
    for rest, status in (((), 304), ((0, "forward", 3), 304), ((2,), 200)):
        ask(node, path(stream, *rest))
        has = {"If-None-Match": get(node, path(stream)).headers["etag"]}
        kept, answer = ask(node, path(stream, *rest), has)
        assert (kept > 0, answer.status) == (True, status)
    write(node, stream, [event()])
    kept, answer = ask(node, path(stream), has)
    assert (kept > 0, answer.status) == (True, 200)


def test_an_append_is_seen_by_the_next_who_asks(node):
    stream = new_name()
    fill(node, stream, 1)
    for n in range(1, 30):
        ask(node, path(stream))
        write(node, stream, [event()])
        for _ in range(WORKERS * 2):
            assert numbers(get(node, path(stream)).json())[0] == n


def test_a_right_that_was_taken_away_is_gone_at_once(node):
    stream = new_name()
    fill(node, stream, 2)
    for where in (path(stream), path(stream, 0)):
        set_metadata(node, stream, {})
        assert ask(node, where)[0] > 0
        set_metadata(node, stream, {"$acl": {"$r": "$admins"}}, ADMIN)
        kept, answer = ask(node, where)
        assert (kept, answer.status) == (0, 401)
        kept, answer = ask(node, where, ADMIN)
        assert (kept, answer.status) == (0, 200)
        set_metadata(node, stream, {"$acl": {"$r": "$all"}}, ADMIN)


def test_the_default_rights_count_at_once(node):
    stream = new_name()
    fill(node, stream, 2)
    for roles, status in (("$all", 200), ("$admins", 401), ("$all", 200)):
        write(node, "$settings", [event({"$userStreamAcl": {"$r": roles}})],
              ADMIN)
        assert ask(node, path(stream))[1].status == status


@pytest.mark.parametrize("headers, status", [
    ({}, 404), ({"ES-HardDelete": "True"}, 410)])
def test_what_was_deleted_is_gone_at_once(node, headers, status):
    stream = new_name()
    fill(node, stream, 2)
    assert ask(node, path(stream))[0] > 0
    assert node.request("DELETE", path(stream), headers=headers).status == 204
    assert ask(node, path(stream))[1].status == status


def test_who_asks_otherwise_has_an_answer_of_its_own(node):
    stream = new_name()
    fill(node, stream, 2)
    where = path(stream)
    assert ask(node, where)[1].headers["content-type"].startswith(ATOM)
    answer = ask(node, where, {"Accept": "text/xml"})[1]
    assert answer.headers["content-type"].startswith("text/xml")
    answer = ask(node, where, {"X-Forwarded-Host": "there.example"})[1]
    assert answer.json()["id"].startswith("http://there.example")
    assert ask(node, where + "?embed=body")[1].json()["entries"][0]["data"]
    assert "data" not in ask(node, where)[1].json()["entries"][0]
    assert not node.request("HEAD", where).body


def test_what_time_or_other_streams_change_is_read_each_time(node):
    target, links, aging = new_name(), new_name(), new_name()
    fill(node, target, 1)
    link(node, links, f"0@{target}")
    fill(node, aging, 1)
    set_metadata(node, aging, {"$maxAge": 3600})
    for where in (path(links), path(aging)):
        kept, answer = ask(node, where)
        assert (kept, answer.status) == (0, 200)


def test_rights_end_with_the_settings_that_gave_them(node):
    """$maxAge takes the event of $settings, and nothing is written then."""
    stream = new_name("$closed")
    write(node, stream, [event()], ADMIN)
    set_metadata(node, "$settings", {"$maxAge": 2}, ADMIN)
    write(node, "$settings", [event({"$systemStreamAcl": {"$r": "$all"}})],
          ADMIN)

    def are_gone():
        """Asked often meanwhile, so that both workers could remember it."""
        for _ in range(TIMES):
            get(node, path(stream))
        return get(node, path("$settings", "head"), headers=ADMIN).status == 404

    wait_until(are_gone, 30, "the settings are gone")
    assert ask(node, path(stream))[1].status == 401
    set_metadata(node, "$settings", {}, ADMIN)
    assert ask(node, path(stream))[1].status == 200


def test_an_account_that_changed_is_refused_at_once(node):
    """What is known of a login lasts as an answer does, in each worker."""
    for change in ("disable", "reset-password", "delete"):
        login, known = make_user(node)
        for _ in range(TIMES):
            assert get(node, "/ping", headers=known).status == 200
        if change == "delete":
            answer = node.request("DELETE", user_path(login), headers=ADMIN)
        else:
            answer = call(node, "POST", command_path(login, change),
                          {"newPassword": "another"})
        assert answer.status == 200
        for _ in range(WORKERS * 2):
            assert get(node, "/ping", headers=known).status == 401


def test_nobody_sees_less_than_somebody_has_seen(node):
    """Readers of two workers, while a third client writes."""
    stream = new_name()
    fill(node, stream, 1)
    latest, failures, writing = [0], [], threading.Event()
    writing.set()

    def read():
        connection = http.client.HTTPConnection("127.0.0.1", node.port)
        while writing.is_set():
            before = latest[0]
            connection.request("GET", path(stream, "head", "backward", 1))
            found = numbers(json.loads(connection.getresponse().read()))[0]
            if found < before:
                failures.append((before, found))
            latest[0] = max(latest[0], found)
        connection.close()

    readers = [threading.Thread(target=read) for _ in range(READERS)]
    for reader in readers:
        reader.start()
    for n in range(1, APPENDS):
        write(node, stream, [event()])
        latest[0] = max(latest[0], n)
    writing.clear()
    for reader in readers:
        reader.join()
    assert failures == []


def test_memory_for_answers_is_bounded(tmp_path):
    """16 MiB; the oldest make room."""
    node = Node(tmp_path / "node")
    node.start()
    await_accounts(node)
    names = [new_name() for _ in range(340)]
    for name in names:
        write(node, name, [event({"text": "x" * 50_000})])

    def ask_all(some):
        before = repeated(node)
        for name in some:
            assert len(get(node, path(name, 0)).body) > 50_000
        return repeated(node) - before

    assert ask_all(names) == ask_all(names) == 0  # kept when asked for twice
    assert 0 < ask_all(names[-100:]) <= 100
    assert 0 < ask_all(names) < len(names)
    assert node.stop() == 0


def test_answers_do_not_displace_each_other_while_there_is_room(tmp_path):
    node = Node(tmp_path / "node")
    node.start()
    await_accounts(node)
    stream, count = new_name(), 300
    write(node, stream, [event() for _ in range(count)])
    for _ in range(3):  # kept when asked for twice
        before = repeated(node)
        for number in range(count):
            assert get(node, path(stream, number)).status == 200
    assert repeated(node) - before == count
    assert node.stop() == 0
