"""rillctl migrate, from a server that answers as Event Store does."""

import base64
import json
import os
import re
import signal
import socket
import subprocess
import sys
import time
import types
import uuid

import pytest

from event_store import GROUP, EventStore
from calls import Client, events_of
from events import basic, started
from migration import assert_same, command, here, lines, migrate, status_of, there
from node import BUILD, SOURCE, Node, rillctl, wait_until
from old_server import OldServer
from projections import make, status


@pytest.fixture
def old():
    with EventStore() as store:
        yield store


@pytest.fixture
def node(tmp_path):
    with started(Node(tmp_path / "new", password_cost=1,
                      scavenge_hours=0, max_event_bytes=4 << 20)) as node:
        yield node


def test_all_comes_over_as_it_was(node, old):
    said = migrate(node, old, "--verify")
    assert " events written, " in said and "0 differ" in said
    assert 'projections not copied: "totals"\n' in said
    assert "the source has 1 consumer groups: use --groups" in said
    assert_same(node, old)
    assert status_of(node, "/streams/gone-for-good") == 410
    assert status_of(node, "/streams/gone-softly") == 404
    assert status_of(node, "/streams/closed", "bob:pass phrase") == 200
    assert node.request("GET", "/streams/closed").status == 401
    page = node.request("GET", "/streams/links").json()
    assert [e["title"] for e in page["entries"]] == \
        ["7@nowhere", "0@order-1"]
    answer = node.append("back-again", {})
    assert answer.headers["location"].endswith("/back-again/3")
    assert "\n0 events written, " in "\n" + migrate(node, old)


def test_accounts_keep_their_passwords(node, old):
    migrate(node, old)
    users = node.request("GET", "/users/",
                         headers=basic("admin", "changeit")).json()["data"]
    assert sorted(user["loginName"] for user in users) == [
        "admin", "ann", "bob", "eve", "ops"]
    assert status_of(node, "/users/ann", "ann:battery staple") == 200
    assert status_of(node, "/users/bob", "bob:pass phrase") == 200
    assert status_of(node, "/users/bob", "bob:wrong") == 401
    assert status_of(node, "/users/eve", "eve:secret") == 401
    answer = node.request("POST", "/users/eve/command/enable",
                          headers=basic("admin", "changeit"))
    assert answer.status == 200
    assert status_of(node, "/users/eve", "eve:secret") == 200
    for login, password in ("ann", "battery staple"), ("eve", "secret"):
        newest = node.request("GET", f"/streams/%24user-{login}/head",
                              headers={**basic("admin", "changeit"),
                                       "Accept": "application/json"}).json()
        assert newest["password"].startswith("$y$") and "hash" not in newest
        assert status_of(node, "/users/" + login, f"{login}:{password}") == 200


def test_gaps_that_scavenging_left_stay(node, old):
    def is_gone(event):
        stream, number = event["streamId"], event["eventNumber"]
        return (stream == "capped" and number in {*range(7), 12, *range(20, 35)}
                or stream == "gone-for-good" and number == 0
                or stream == "order-7" and number == 0)

    old.scavenge(is_gone)
    assert "16 event numbers are missing here" in \
        migrate(node, old, "--verify")
    assert_same(node, old)


@pytest.mark.parametrize("fault", [503, 500, 408, "cut", "silent"])
def test_what_passes_is_gone_on_from(node, old, fault):
    old.faults = [None, fault, fault]
    old.faults[0] = "slow"
    said = migrate(node, old)
    assert old.faults == []
    assert_same(node, old)
    assert "; trying again" in said or fault == 408


def test_a_server_that_is_scavenged_meanwhile_may_be(node, old):
    old.max_page, old.faults = 5, ["slow"] * 8
    with subprocess.Popen([BUILD / "store/rillctl", *command(node, old)],
                          stdout=subprocess.DEVNULL) as running:
        wait_until(lambda: len(old.asked) > 8, 30, "it reads")
        old.scavenge(lambda e: e["streamId"].startswith("order-") and
                     e["eventNumber"] == 0 or e["streamId"] == "capped" and
                     e["eventNumber"] < 35)
    assert running.returncode == 0
    found = here(node)
    assert [e for e in there(old) if e not in found] == []
    assert rillctl(node.data / "run/rill.json", "verify")[0] == 0


def test_a_server_that_restarts_is_waited_for(node, old):
    old.faults = ["slow"] * 4
    with subprocess.Popen([BUILD / "store/rillctl", *command(node, old)],
                          stdout=subprocess.PIPE, text=True) as running:
        wait_until(lambda: len(old.asked) > 3, 30, "it reads")
        old.stop()
        time.sleep(0.3)
        old.start()
        assert "events written" in running.stdout.read()
    assert running.returncode == 0
    assert_same(node, old)


@pytest.mark.parametrize("fault,sentence", [
    (404, "EnableAtomPubOverHttp: true"),
    (401, "Only members of $admins can read $all"),
    ("http://127.0.0.1:{port}", "redirects to http://127.0.0.1:")])
def test_what_does_not_pass_is_said(node, old, fault, sentence):
    with EventStore() as leader:
        if isinstance(fault, str):
            fault = fault.format(port=leader.port)
        old.faults = [fault]
        assert sentence in migrate(
            node, old, status=66 if fault == 404 else 77)


def test_who_asks_without_a_login_is_told_to_name_one(node, old):
    said = rillctl(node.data / "run/rill.json", "migrate", old.url)[1]
    assert "Sign in with --user." in said


def test_a_server_that_is_not_there_is_not_waited_for_long(node):
    with EventStore() as gone:
        pass
    assert "Couldn't connect" in migrate(node, gone, status=69)


def test_a_server_with_a_certificate_of_its_own_is_trusted_when_told(
        node, tmp_path):
    with EventStore(certificate=tmp_path / "old.pem") as old:
        said = migrate(node, old, status=69)
        assert "use --cacert to trust its certificate authority" in said
        migrate(node, old, "--cacert", old.certificate)
        assert_same(node, old)


def test_a_server_that_follows_links_is_not_read(node, old):
    """As a Rill was that had no lines to give: a link would be lost."""
    old.append(streamId="order-1", eventNumber=0, isJson=True, data="{}",
               eventId=str(uuid.uuid4()), eventType="t",
               updated="2026-12-20T00:00:00Z", positionStreamId="links")
    assert "run rillctl export there and rillctl import here" in \
        migrate(node, old, status=69)


@pytest.mark.fault_run
def test_it_is_killed_at_any_moment_and_goes_on(node, old):
    old.max_page = 5
    for n in range(8):
        before = len(old.asked)

        def pages_copied(since=before):
            """The first pass only checks, so count those that are read again."""
            pages = [p for p in old.asked[since:] if "%24all" in p and "forward" in p]
            return len(pages) - len(set(pages))

        with subprocess.Popen([BUILD / "store/rillctl",
                               *command(node, old)]) as running:
            wait_until(lambda: pages_copied() > n % 4 or running.poll() is not None,
                       30, "it copies")
            running.kill()
    asked = len(old.asked)
    migrate(node, old)
    first = next(p for p in old.asked[asked:] if "forward" in p)
    assert "/" + "0" * 32 + "/" not in first  # the mark was in the store
    assert_same(node, old)


def test_it_can_be_interrupted(node, old):
    old.max_page, old.faults = 5, ["slow"] * 50
    with subprocess.Popen([BUILD / "store/rillctl", *command(node, old)],
                          stderr=subprocess.PIPE, text=True) as running:
        wait_until(lambda: len(old.asked) > 6, 30, "it reads")
        running.send_signal(signal.SIGINT)
        assert "the next run will resume from here" in running.stderr.read()
    assert running.returncode == 75
    old.faults = []
    migrate(node, old)
    assert_same(node, old)


def hide_bytes(old):
    """One event that is hidden, and cannot be had in any way."""
    for n in range(2):
        old.append(streamId="bytes", eventNumber=n, isJson=False, bytes="/wA=",
                   eventId=str(uuid.uuid4()), eventType="t",
                   updated="2026-12-20T00:00:00Z")
    old.append(streamId="$$bytes", eventNumber=0, isJson=True,
               eventId=str(uuid.uuid4()), eventType="$metadata",
               updated="2026-12-20T00:00:00Z", data='{"$maxCount": 1}')


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_ends_it_while_it_waits(node, old, number):
    hide_bytes(old)
    old.is_down = True
    with subprocess.Popen([BUILD / "store/rillctl", *command(node, old)],
                          stderr=subprocess.PIPE, text=True) as running:
        assert "returned 503: it is unavailable at the moment; trying again" in running.stderr.readline()
        running.send_signal(number)
        assert "the next run will resume from here" in running.stderr.read()
    assert running.returncode == 75
    old.is_down = False
    assert "1 events were copied without their data" in migrate(node, old, "--verify")


def test_a_server_that_is_silent_is_not_asked_again_after_a_signal(node):
    with socket.create_server(("127.0.0.1", 0)) as silent:
        old = types.SimpleNamespace(
            url=f"http://127.0.0.1:{silent.getsockname()[1]}")
        with subprocess.Popen([BUILD / "store/rillctl", *command(node, old)],
                              stderr=subprocess.PIPE, text=True) as running:
            asked = [silent.accept()[0]]
            assert "has not responded" in running.stderr.readline()
            running.send_signal(signal.SIGTERM)
            running.communicate(timeout=60)
        silent.setblocking(False)
        with pytest.raises(BlockingIOError):
            silent.accept()
        asked[0].close()


def test_it_compares_what_earlier_runs_brought(node, old):
    migrate(node, old)
    old.append(streamId="order-1", eventNumber=2, isJson=True, data="{}",
               eventId=str(uuid.uuid4()), eventType="t",
               updated="2026-12-20T00:00:00Z")
    said = migrate(node, old, "--verify")
    assert "1 events written" in said and "0 differ" in said
    assert int(re.search(r"(\d+) streams compared", said)[1]) > 40


def test_who_signs_in_here_makes_no_difference(node, old):
    migrate(node, old)
    assert status_of(node, "/users/ann", "ann:battery staple") == 200
    assert "0 differ" in migrate(node, old, "--verify")
    changed = {**old.of_stream("$user-ann")[0], "eventNumber": 1,
               "eventId": str(uuid.uuid4()), "eventType": "$UserUpdated"}
    changed["data"] = changed["data"].replace("Ann Other", "Ann Changed")
    old.append(**changed)
    assert "0 differ" in migrate(node, old, "--verify")
    user = node.request("GET", "/users/ann",
                        headers=basic("admin", "changeit")).json()
    assert user["data"]["fullName"] == "Ann Changed"


def test_an_account_that_was_made_here_first_stays(node, old):
    answer = node.request("POST", "/users/", json.dumps({
        "loginName": "ann", "fullName": "Another Ann", "groups": [],
        "password": "another pass"}), {
            "Content-Type": "application/json", **basic("admin", "changeit")})
    assert answer.status == 201
    assert 'stream "$user-ann" already has a different event with number 0' in \
        migrate(node, old, status=65)
    assert status_of(node, "/users/ann", "ann:another pass") == 200
    assert status_of(node, "/users/ann", "ann:battery staple") == 401


def test_it_follows_until_the_writers_are_switched(node, old):
    with subprocess.Popen(
            [BUILD / "store/rillctl",
             *command(node, old, "--follow", "--verify")],
            stdout=subprocess.PIPE, text=True) as running:
        for n in range(2, 5):
            old.append(streamId="order-1", eventNumber=n, isJson=True,
                       eventId=str(uuid.uuid4()), eventType="later",
                       updated="2026-12-20T00:00:00Z", data='{"n": 1}')
            wait_until(lambda: status_of(node, f"/streams/order-1/{n}") == 200,
                       30, "the event comes over")
        running.send_signal(signal.SIGINT)
        assert "0 differ" in running.stdout.read()
    assert running.returncode == 0
    assert_same(node, old)


@pytest.fixture
def busy(old):
    """Somebody writes there, an event at least for each page that is read."""
    read = old.page

    def page(*asked):
        with old.lock:
            old.append(streamId="busy", eventNumber=len(old.of_stream("busy")),
                       eventId=str(uuid.uuid4()), eventType="t", isJson=True,
                       updated="2026-12-20T00:00:00Z", data="{}")
        return read(*asked)

    old.page = page
    return old


def test_it_ends_though_others_go_on_writing(node, busy):
    for _ in range(2):
        assert ", 0 differ" in migrate(node, busy, "--verify")


def test_who_follows_a_busy_server_can_end_it(node, busy):
    migrate(node, busy)
    there = len(busy.of_stream("busy"))
    with subprocess.Popen(
            [BUILD / "store/rillctl",
             *command(node, busy, "--follow", "--verify")],
            stdout=subprocess.PIPE, text=True) as running:
        wait_until(lambda: status_of(node, f"/streams/busy/{there}") == 200,
                   30, "an event comes over")
        running.send_signal(signal.SIGINT)
        assert ", 0 differ" in running.communicate(timeout=60)[0]
    assert running.returncode == 0


def test_what_is_not_the_same_is_named(node, old):
    migrate(node, old)
    node.append("order-1", {})
    assert '"order-1" has 2 events on the source and 3 here' in \
        migrate(node, old, "--verify", status=65)


def refused(old):
    """Events that Rill cannot hold, of streams that it can and cannot."""
    common = {"eventNumber": 0, "isJson": True, "eventType": "t",
              "updated": "2026-12-20T00:00:00Z", "data": "{}"}
    for change in ({"streamId": "a\nb"}, {"streamId": "x" * 1001},
                   {"streamId": "large", "data": json.dumps("x" * 5000000)},
                   {"streamId": "typed", "eventType": "x" * 1001},
                   {"streamId": "listed"},
                   {"streamId": "$$listed", "eventType": "$metadata",
                    "data": json.dumps({"$acl": {"$r": ["x" * 4000]}})}):
        old.append(**{**common, "eventId": str(uuid.uuid4()), **change})


def test_a_rehearsal_says_what_would_stay_behind(node, old):
    refused(old)
    before = here(node)
    said = migrate(node, old, "--dry-run", status=65)
    for words in ('event 0 of "a\\x0ab" would not be copied', "1 to 1000 bytes",
                  'of "large" would not be copied', "max_event_bytes",
                  'of "typed" would not be copied',
                  'of "$$listed" gets an access list that allows only $admins',
                  "events would be written", "4 events could not be copied"):
        assert words in said
    assert here(node) == before


def test_a_stream_with_a_list_that_is_too_long_is_closed(node, old):
    refused(old)
    migrate(node, old, "--skip-oversized", status=65)
    assert status_of(node, "/streams/listed") == 200
    assert node.request("GET", "/streams/listed").status == 401
    assert_same_but(node, old, "a\nb", "x" * 1001, "large", "typed",
                    "$$listed")


def assert_same_but(node, old, *streams):
    assert [e for e in here(node) if e[0] not in streams] == \
        [e for e in there(old) if e[0] not in streams]


def test_a_part_can_be_brought_and_later_the_rest(node, old):
    migrate(node, old, "--stream", "order-1*,closed")
    names = {e[0] for e in here(node)}
    assert {"order-1", "order-19", "closed", "$$closed"} <= names
    assert not {"order-2", "$settings", "capped"} & names
    migrate(node, old)
    assert sorted(here(node)) == sorted(there(old))


def test_events_before_a_time_stay_behind(node, old):
    since = "2026-12-18T03:16:38.85Z"
    migrate(node, old, "--since", since)
    moment = since.replace("85Z", "8500000Z")
    assert here(node) == [
        e for e in there(old)
        if e[4] >= moment or e[0].startswith(("$$", "$user", "$settings"))]


def test_a_reader_of_links_finds_its_place(node, old):
    """Or, if its event is gone, that of the one before."""
    for n, link in enumerate(["7@nowhere", "1@order-4", "0@order-9",
                              "7@nowhere", "1@gone-for-good"]):
        old.append_link("$ce-order", n, link)
    migrate(node, old)
    for n, title in enumerate(["1@order-4"] + 3 * ["0@order-9"], 1):
        number = migrate(node, old, "--reader", f"$ce-order/{n}").strip()
        event = node.request("GET", f"/streams/%24ce-order/{number}").json()
        assert event["title"] == title
    for place in "$ce-order/0", "$ce-ordre/3":
        assert "none of the events in" in \
            migrate(node, old, "--reader", place, status=66)
    assert "'$ce-order/1234'" in \
        migrate(node, old, "--reader", "order-1/3", status=65)


def test_a_reader_of_a_category_of_links_finds_its_place(node, old):
    targets = ["1@order-5", "0@order-9", "1@order-4"]
    for n, target in enumerate(targets):
        old.append_link("sorted-1", n, target)
        old.append_link("$ce-sorted", n, target)
    migrate(node, old)
    for n, target in enumerate(targets):
        number = migrate(node, old, "--reader", f"$ce-sorted/{n}").strip()
        event = node.request("GET", f"/streams/%24ce-sorted/{number}").json()
        assert event["title"] == target


def test_groups_go_on_where_they_stood(node, old):
    for n, link in enumerate(["1@order-4", "1@order-5", "0@order-9"]):
        old.append_link("$ce-order", n, link)
    old.append(streamId="$persistentsubscription-$ce-order::all-checkpoint",
               eventNumber=0, isJson=True, eventId=str(uuid.uuid4()),
               eventType="SubscriptionCheckpoint", data="1",
               updated="2026-12-20T00:00:00Z")
    old.groups += [("$ce-order", "all"), ("order-2", "new"), ("$all", "x")]
    said = migrate(node, old, "--groups", status=65)
    assert 'group "x" of "$all" was not created' in said
    for stream, name, first in (("order-1", "mail", "1@order-1"),
                                ("order-2", "new", "0@order-2"),
                                ("%24ce-order", "all", "10@$ce-order")):
        page = node.request(
            "GET", f"/subscriptions/{stream}/{name}/1?embed=body",
            headers=basic("admin", "changeit")).json()
        entry = page["entries"][0]
        assert f"{entry['eventNumber']}@{entry['streamId']}" == first
    old.groups.remove(("$all", "x"))
    assert 'group "mail" of "order-1" already exists here' in \
        migrate(node, old, "--groups")


def test_groups_have_what_rill_has_of_their_settings(node, old):
    """Other versions, and clients, have taken more than it does."""
    changed = {"namedConsumerStrategy": "OfAPlugin",
               "maxRetryCount": -1, "bufferSize": 10, "readBatchSize": 10,
               "liveBufferSize": 0, "messageTimeoutMilliseconds": 700}
    for n, link in enumerate(["7@nowhere", "0@order-9", "1@order-9"]):
        old.append_link("$ce-order", n, link)
    old.groups = [("$ce-order", "all")]
    old.group = {**GROUP, "config": {**GROUP["config"], **changed,
                                     "startFrom": 2}}
    said = migrate(node, old, "--groups")
    assert "with the strategy RoundRobin" in said
    config = node.request("GET", "/subscriptions/%24ce-order/all/info",
                          headers=basic("admin", "changeit")).json()["config"]
    assert config["messageTimeoutMilliseconds"] == 700
    assert (config["maxRetryCount"], config["bufferSize"]) == (10, 500)
    event = node.request(
        "GET", f"/streams/%24ce-order/{config['startFrom']}").json()
    assert event["title"] == "1@order-9"


def test_what_cannot_come_is_no_difference(node, old):
    """Though only its bytes tell, which no page has."""
    for stream, number, data in ("large", 0, 5000000 * b"\xff"), ("$$closed", 1, b'\xff"$acl"'):
        old.append(streamId=stream, eventNumber=number, isJson=False,
                   eventId=str(uuid.uuid4()), eventType="t",
                   updated="2026-12-20T00:00:00Z",
                   bytes=base64.b64encode(data).decode())
    said = migrate(node, old, "--verify", "--skip-oversized", status=65)
    assert 'event 0 of "large" was not copied' in said
    assert 'event 1 of "$$closed" has no effect' in said
    assert ", 0 differ" in said
    assert ", 0 differ" in migrate(node, old, "--verify")


@pytest.fixture
def former(tmp_path):
    """A Rill to move from."""
    with started(Node(tmp_path / "former", password_cost=1,
                      scavenge_hours=0)) as node:
        yield node


def test_from_a_rill_comes_what_atompub_does_not_have(node, former):
    for kind, body in (("application/octet-stream", b"\xff\0 bytes"),
                       ("application/octet-stream", b'{"is": "text"}'),
                       ("application/json", b' {"a":  1.50}')):
        for stream in "kept", "emptied":
            former.request("POST", f"/streams/{stream}", body, {
                "Content-Type": kind, "ES-EventType": "t",
                "ES-EventId": str(uuid.uuid4())})
    admin = basic("admin", "changeit")
    former.request("DELETE", "/streams/emptied", headers=admin)
    assert rillctl(former.data / "run/rill.json", "scavenge")[0] == 0
    group = "/subscriptions/kept/billing"
    assert former.request("PUT", group, "{}", {
        "Content-Type": "application/json", **admin}).status == 201
    former.request("GET", group + "/2", headers=admin)
    for _ in range(2):
        migrate(node, types.SimpleNamespace(url=former.base), "--groups")
        assert lines(node) == lines(former)
    assert any('"nextNumber":3' in line for line in lines(node))
    assert '"unanswered":["0","1"]' in lines(node)[-1]


def test_projections_of_a_rill_wait_until_all_is_here(node, tmp_path):
    with started(Node(tmp_path / "projecting", password_cost=1,
                      projector=True)) as old:
        wait_until(lambda: make(old, "sums", "fromCategory('order')").status
                   == 201, 30, "rill-projector has begun")
        source = types.SimpleNamespace(url=old.base)
        assert 'copied, but disabled: "sums"\n' in \
            migrate(node, source, "--verify")
        assert status(node, "sums")["status"] == "Stopped"
        assert "0 differ" in migrate(node, source, "--verify")


def test_what_was_written_since_the_switch_can_be_brought_back(node, old, tmp_path):
    """By the program in docs/moving-in.md, to a node that stands for it."""
    program = (SOURCE / "docs/examples/back.py").read_text()
    position = re.search(r"next position here is (\d+)", migrate(node, old))[1]
    for n in range(2):
        node.append("order/ü", {"n": n})
    node.request("POST", "/streams/order%2F%C3%BC", '{\n  "n": 2.50\n}', {
        "Content-Type": "application/json", "ES-EventType": "indented",
        "ES-EventId": str(uuid.uuid4())})
    for kind, data in ("blob", b"\xff\0 bytes"), ("$>", b"0@order/\xc3\xbc"):
        node.request("POST", "/streams/raw", data, {
            "Content-Type": "application/octet-stream", "ES-EventType": kind,
            "ES-EventId": str(uuid.uuid4())})
    with started(OldServer(tmp_path / "back")) as back, Client(f"{node.host}:{node.port}") as here:
        for _ in range(2):
            subprocess.run(
                [sys.executable, "-c", program, node.base, f"http://{back.address}", position],
                env={**os.environ, "LOGIN": "admin:changeit", "PATH": str(BUILD / "store")}, timeout=60,
                check=True)
        orders = events_of(back.client.read("order/ü"))
        assert len(orders) == 3 and orders == events_of(here.read("order/ü"))
        assert events_of(back.client.read("raw")) == [b"\xff\0 bytes", b"0@order/\xc3\xbc"]
