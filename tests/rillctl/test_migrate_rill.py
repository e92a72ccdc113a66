"""rillctl migrate by gRPC, from another Rill: the two exports are the same."""

import json
import random
import subprocess
import types
import uuid

import grpc
import pytest

from calls import NOTHING, Client, event, pb, read_request
from events import ADMIN, basic, started
from migration import command, lines, migrate, status_of
from node import BUILD, Node, rillctl, wait_until

JSON = {"Content-Type": "application/json", **ADMIN}
BREAKS = 20


@pytest.fixture
def node(tmp_path):
    with started(Node(tmp_path / "new", password_cost=1, scavenge_hours=0)) as node:
        yield node


@pytest.fixture
def former(tmp_path):
    with started(Node(tmp_path / "former", password_cost=1, scavenge_hours=0)) as old:
        old.url = f"esdb://{old.host}:{old.port}?tls=false"
        with Client(f"{old.host}:{old.port}") as old.client:
            yield old


def add_account(node, login, password, *groups):
    assert node.request("POST", "/users/", json.dumps({
        "loginName": login, "fullName": login, "groups": groups, "password": password}),
        JSON).status == 201


def add_oddities(old):
    """Of each kind that a store can hold."""
    append = old.client.append
    for stream in "order-1", "emptied", "anew", "gone", "narrow":
        append(stream, event(b' {"a":  1.50}', metadata=b'{"by": "ann"}'),
               event(b"\xff\0 bytes", json=False, metadata=b"\xfe\0"),
               event(b'{"is": "text"}', json=False), event(b"", json=False))
    append("sorted-1", *(event(link, "$>", json=False)
                         for link in (b"1@order-1", b"7@nowhere", b"4@order-1")))
    append("order-1", event())  # too late for the last link
    assert old.request("POST", "/streams/scalars", json.dumps([{
        "eventId": str(uuid.uuid4()), "eventType": "t", "data": 1, "metadata": "2"}]),
        {"Content-Type": "application/vnd.eventstore.events+json"}).status == 201
    old.client.delete("emptied")
    assert rillctl(old.data / "run/rill.json", "scavenge")[0] == 0
    old.client.delete("anew")
    append("anew", event())
    old.client.delete("gone", method="Tombstone")
    append("$$narrow", event(b'{"$maxCount": 1}', "$metadata"))


def add_groups_half_way(old):
    for group, settings in (("order-1/billing", {"acl": "ann"}),
                            ("%24ce-order/mail", {}),
                            ("%24all/audit", {"filter": {"stream": "order-*"}})):
        where = "/subscriptions/" + group
        assert old.request("PUT", where, json.dumps(settings), JSON).status == 201
        entry = old.request("GET", where + "/3", headers=ADMIN).json()["entries"][1]
        ack = next(link["uri"] for link in entry["links"] if link["relation"] == "ack")
        assert old.request("POST", ack[len(old.base):], headers=ADMIN).status == 202


def test_all_comes_over_as_it_was(node, former):
    add_oddities(former)
    add_groups_half_way(former)
    add_account(former, "ann", "battery staple")
    for _ in range(2):
        assert ", 0 differ" in migrate(node, former, "--groups", "--verify")
        assert sorted(lines(node)) == sorted(lines(former))
    for words in '"nextNumber":4', '"unanswered":["0","2"]', '"inCategory":true':
        assert any(words in line for line in lines(node))
    assert status_of(node, "/users/ann", "ann:battery staple") == 200
    assert status_of(node, "/users/ann", "ann:wrong") == 401
    assert rillctl(node.data / "run/rill.json", "verify")[0] == 0


@pytest.mark.fault_run
def test_it_is_killed_twenty_times_and_goes_on(node, former):
    """Each run has something new to write, and is killed when some of it is here."""
    chance = random.Random(1)
    add_oddities(former)
    add_groups_half_way(former)
    for n in range(BREAKS):
        former.client.append(f"first-{n}", event())
        former.client.append(f"bulk-{n % 3}", *(
            event(chance.randbytes(200_000), json=False) for _ in range(2)), event())
        former.client.append(f"many-{n % 3}", *(event() for _ in range(2100)))
        with subprocess.Popen([BUILD / "store/rillctl", *command(node, former, "--follow")],
                              stdout=subprocess.DEVNULL) as running:
            wait_until(lambda n=n: node.request("GET", f"/streams/first-{n}").status == 200,
                       60, "events come over")
            running.kill()
    assert ", 0 differ" in migrate(node, former, "--groups", "--verify")
    assert sorted(lines(node)) == sorted(lines(former))


def test_a_move_goes_on_by_the_other_protocol(node, former):
    by_http = types.SimpleNamespace(url=former.base)
    migrate(node, by_http)
    for way in former, by_http, former:
        former.client.append("order-1", event())
        assert migrate(node, way).startswith("1 events written, 0 already present")
    assert lines(node) == lines(former)


def test_more_than_fits_into_one_answer_comes_over(node, former):
    for n in range(18):
        former.client.append("large", event(bytes([n]) * 4_000_000, json=False))
    assert migrate(node, former).startswith("18 events written")
    assert node.request("GET", "/streams/large/17", headers={
        "Accept": "application/octet-stream"}).body == bytes([17]) * 4_000_000


def test_emptied_streams_come_however_many_others_there_are(node, former):
    former.client.append("z-emptied", event())
    former.client.delete("z-emptied")
    assert rillctl(former.data / "run/rill.json", "scavenge")[0] == 0
    others = node.data / "others"
    others.write_text("".join(json.dumps({"stream": f"s-{n}", "nextNumber": 2}) + "\n"
                              for n in range(1200)))
    assert rillctl(former.data / "run/rill.json", "import", others)[0] == 0
    migrate(node, former)
    assert sorted(lines(node)) == sorted(lines(former))


def test_who_may_read_all_but_no_accounts_gets_no_export(node, former):
    """That move would leave the accounts behind, in silence."""
    add_account(former, "ann", "battery staple")
    assert former.request("POST", "/streams/%24all/metadata", '{"$acl": {"$r": "ann"}}', {
        "ES-EventId": str(uuid.uuid4()), **JSON}).status == 201
    ann = [("authorization", basic("ann", "battery staple")["Authorization"])]
    assert former.client.read(headers=ann)
    with_flags = read_request(count=1)
    with_flags.options.with_flags = True
    for call in (
            lambda: list(former.client.call_read(with_flags, ann)),
            lambda: former.client.one("/rill.Export/Groups", NOTHING, pb.ExportLines, ann),
            lambda: former.client.one("/rill.Export/EmptyStreams", pb.ExportRequest(),
                                      pb.ExportLines, ann)):
        with pytest.raises(grpc.RpcError) as refused:
            call()
        assert refused.value.code() == grpc.StatusCode.PERMISSION_DENIED


@pytest.mark.parametrize("options", [
    ["--stream", "a-1", "--stream", "b-*"],
    ["--stream", "a-1, b-*"],
    ["--stream", " a-1 ,b-1\r"],
])
def test_all_streams_that_are_named_are_copied(node, former, options):
    for stream in "a-1", "b-1", "c-1":
        former.client.append(stream, event())
    migrate(node, former, *options)
    assert [node.request("GET", f"/streams/{stream}/0").status
            for stream in ("a-1", "b-1", "c-1")] == [200, 200, 404]


def test_a_name_with_a_comma_and_a_blank_is_copied(node, former):
    former.client.append("Doe, Jane", event())
    migrate(node, former, "--stream", "Doe, Jane", "--stream", "other")
    assert node.request("GET", "/streams/Doe%2C%20Jane/0").status == 200


def test_an_address_may_have_blanks_and_a_line_end_around_it(node, former):
    former.client.append("order-1", event())
    former.url = f" {former.url} \r"
    migrate(node, former)
    assert node.request("GET", "/streams/order-1/0").status == 200


def test_a_script_gets_the_counts_as_json(node, former):
    former.client.append("order-1", event(), event())
    arguments = command(node, former, "--json", "--verify", "--stream", "order-1")
    done = subprocess.run([BUILD / "store/rillctl", *arguments], capture_output=True, text=True,
                          check=True)
    counts = json.loads(done.stdout)
    assert (counts["success"], counts["written"], counts["differingStreams"]) == (True, 2, 0)
    assert "2 events written" in done.stderr
