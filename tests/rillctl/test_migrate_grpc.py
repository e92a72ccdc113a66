"""rillctl migrate by gRPC, from a server that answers as KurrentDB does."""

import json
import signal
import subprocess
import types

import pytest

from calls import STREAMS, Client, events_of, pb
from events import ADMIN, started
from kurrent import VERSIONS, Kurrent, Refusal, recorded
from migration import assert_same, command, event, migrate, status_of
from node import BUILD, Node, rillctl, wait_until

LOGIN = [("authorization", ADMIN["Authorization"])]
BINARY = b"\xff\0\xfe".decode(errors="surrogateescape")


@pytest.fixture
def old(request):
    with Kurrent(getattr(request, "param", "22.10")) as store:
        yield store


@pytest.fixture
def node(tmp_path):
    with started(Node(tmp_path / "new", password_cost=1, scavenge_hours=0)) as node:
        yield node


def add_what_atompub_lacks(old):
    for each in (event("$$narrow", 0, "$metadata", {"$maxCount": 1}),
                 event("narrow", 0, "blob", b"\xff\0hidden"),
                 event("narrow", 1, "blob", b"shown"),
                 event("signed", 0, "note", {"n": 1}, metaData=BINARY)):
        old.append(**each)


def read(node, stream=None, **more):
    with Client(f"{node.host}:{node.port}") as client:
        return client.read(stream, headers=LOGIN, **more)


def first_message(node, stream, group):
    page = node.request("GET", f"/subscriptions/{stream}/{group}/1?embed=body",
                        headers=ADMIN).json()
    return [f"{e['eventNumber']}@{e['streamId']}" for e in page["entries"]]


def follow(node, old, *arguments):
    return subprocess.Popen(
        [BUILD / "store/rillctl", *command(node, old, "--follow", *arguments)],
        stdout=subprocess.PIPE, text=True)


@pytest.mark.parametrize("old", VERSIONS, indirect=True)
def test_all_comes_over_as_it_was_there(node, old):
    add_what_atompub_lacks(old)
    old.store_checkpoint("order-1", "mail", 0)
    said = migrate(node, old, "--groups", "--verify")
    assert ", 0 already present" in said and ", 0 differ" in said
    assert "without their data" not in said
    assert_same(node, old)
    assert read(node, "signed")[0].event.event.metadata == b"\xff\0\xfe"
    assert status_of(node, "/streams/gone-for-good") == 410
    assert status_of(node, "/streams/gone-softly") == 404
    assert status_of(node, "/streams/closed", "bob:pass phrase") == 200
    assert first_message(node, "order-1", "mail") == ["1@order-1"]
    assert 'projections not copied: "totals"\n' in said
    assert ("source server requires an account" in said) == (not old.does["anonymous"])
    assert "\n0 events written, 0 already present" in "\n" + migrate(node, old)


def test_a_part_is_chosen_as_by_http(node, old):
    migrate(node, old, "--stream", "order-1*")
    assert status_of(node, "/streams/order-19") == 200
    assert status_of(node, "/streams/order-2") == 404
    assert "an earlier run read" in migrate(node, old)
    assert status_of(node, "/streams/order-2") == 200


@pytest.mark.parametrize("old", ["26"], indirect=True)
def test_who_has_no_account_stays_outside(node, old):
    old.append(**event("$$order-1", 0, "$metadata", {"$acl": {"$r": "$all"}}))
    usual, failures = old.read, [Refusal(14)]

    def busy(options, login, requires_leader):
        if login is None and failures:  # just when it looks whether one is needed
            raise failures.pop()
        return usual(options, login, requires_leader)

    old.read = busy
    assert "requires an account" not in migrate(node, old, "--closed")
    assert node.request("GET", "/streams/order-1").status == 401
    assert status_of(node, "/streams/order-1", "bob:pass phrase") == 200


def test_a_client_certificate_does_not_make_the_server_look_open(node, tmp_path):
    with Kurrent(certificate=tmp_path / "own.crt") as old:
        old.append(**event("$$order-1", 0, "$metadata", {"$acl": {"$r": "$all"}}))
        address = f"{old.url}?tlsVerifyCert=false&userCertFile={old.certificate}&userKeyFile={old.certificate}.key"
        status, said = rillctl(node.data / "run/rill.json", "migrate", address, "--closed")
    assert status == 0, said
    assert node.request("GET", "/streams/order-1").status == 401


def test_names_are_compared_as_on_the_old_server(node, old):
    old.append(**event("$$order-1", 0, "$metadata", {"$acl": {"$r": "BOB"}}))
    assert "now case-sensitive" in migrate(node, old)
    assert status_of(node, "/streams/order-1", "bob:pass phrase") == 401
    assert node.request("DELETE", "/streams/$case-sensitive", headers=ADMIN).status == 204
    assert "case-sensitive" not in migrate(node, old)
    assert status_of(node, "/streams/order-1", "bob:pass phrase") == 200


def test_projections_come_along_disabled(node, old):
    old.append(**event("$projections-sums", 0, "$ProjectionUpdated", {
        "handlerType": "JS", "query": "fromAll()", "mode": "Continuous", "enabled": True}))
    assert 'copied, but disabled: "sums"\n' in migrate(node, old)


def test_projections_keep_the_dialect_of_the_server_that_wrote_them(node, old):
    for name, more in (("older", {}), ("newer", {"projectionSubsystemVersion": 4})):
        old.append(**event(f"$projections-{name}", 0, "$ProjectionUpdated", {
            "handlerType": "JS", "query": "fromAll()", "mode": "Continuous", **more}))
    migrate(node, old)
    assert [node.request("GET", f"/projection/{name}/query?config=yes", headers=ADMIN).json()["dialect"]
            for name in ("older", "newer")] == ["eventstore4", "kurrentdb"]


def split_categories(old, number, query):
    old.append(**event("$projections-$by_category", number, "$ProjectionUpdated", {
        "handlerType": "native:CategorizeEventsByStreamPath", "query": query}))


def category_query(node):
    return node.request("GET", "/projection/%24by_category/query", headers=ADMIN).body


def test_categories_end_where_they_did_there(node, old):
    split_categories(old, 0, "first\r\n-")
    split_categories(old, 1, "last\r\n-")
    old.append(**event("bank-account-17", 0, "opened", {}))
    assert "$by_category now has the source's query" in migrate(node, old, "--verify")
    wait_until(lambda: status_of(node, "/streams/%24ce-bank-account") == 200, 30,
               "the category is built")
    split_categories(old, 2, "first\r\n_")
    migrate(node, old)
    assert category_query(node) == b"first\r\n_"


def test_a_query_that_was_set_here_stays(node, old):
    assert node.request("PUT", "/projection/%24by_category/query", ".",
                        {"Content-Type": "application/json", **ADMIN}).status == 200
    split_categories(old, 0, "last\r\n-")
    migrate(node, old)
    assert category_query(node) == b"."


def test_a_page_may_end_within_a_transaction(node, old):
    old.max_page = 7
    old.append_transaction([event("bulk", n, "t", {"n": n}) for n in range(20)])
    assert ", 0 already present" in migrate(node, old)
    assert_same(node, old)
    assert ", 0 differ" in migrate(node, old, "--verify")


def test_what_breaks_off_is_gone_on_from(node, old):
    old.max_page, old.faults = 6, [14, "cut", 10, 2, "cut", 4]
    assert ", 0 already present" in migrate(node, old)
    assert old.faults == []
    assert_same(node, old)


def test_a_busy_server_is_waited_for(node, old):
    old.max_page, old.faults = 2, [14] * 4  # after the event that came last time
    assert "status 14: Server Is Too Busy; trying again" in migrate(node, old)
    assert_same(node, old)


def timeless():
    message = recorded(event("order-1", 2, "t", {}), 10**6, 10**6)
    del message.system_metadata[1]
    return pb.ReadResponse(event=pb.ReadEvent(event=message)).SerializeToString()


@pytest.mark.parametrize("message", [b"\xff\xff", timeless(), b"\x0a\0"],
                         ids=["malformed", "without a time", "without an event"])
def test_a_message_that_is_no_event_ends_it(node, old, message):
    old.faults = [message]
    assert "sent a message that is not an event" in migrate(node, old, status=69)
    migrate(node, old)
    assert_same(node, old)


def test_an_event_without_a_number_stays_behind(node, old):
    old.append(**event("odd", 2**64 - 1, "t", {}))
    assert 'of "odd" was not copied: It has no number' in migrate(node, old, status=65)


def test_a_move_goes_on_by_the_other_protocol(node, old):
    old.has_atom, by_http = True, types.SimpleNamespace(url=old.base + "/")
    migrate(node, by_http)
    for number, way in (2, old), (3, old), (4, by_http), (5, old):
        old.append(**event("order-1", number, "t", {}))
        assert migrate(node, way).startswith("1 events written, 0 already present")
    assert_same(node, old)


def test_bytes_that_did_not_come_by_http_are_missed(node, old):
    old.has_atom = True
    add_what_atompub_lacks(old)
    migrate(node, types.SimpleNamespace(url=old.base))
    said = migrate(node, old, "--verify", status=65)
    assert '"narrow" differs; event 0 is incomplete here' in said
    assert '"signed" differs; event 0 is incomplete here' in said
    assert "migrate over gRPC into an empty data folder" in said


def test_under_another_name_it_says_why_it_reads_all_again(node, old):
    migrate(node, old)
    said = migrate(node, types.SimpleNamespace(
        url=old.url.replace("127.0.0.1", "localhost")))
    assert f'an earlier run read "{old.base}"' in said and "\n0 events written" in said


@pytest.mark.parametrize("old", ["20.10", "24.10"], indirect=True)
def test_a_server_that_does_not_know_the_place_is_another(node, old):
    migrate(node, old)
    old.events = [(place + 7, each) for place, each in old.events]
    assert "history has changed" in migrate(node, old, status=65)


def test_what_was_written_before_the_signal_comes_over(node, old):
    with follow(node, old, "--verify") as running:
        old.append(**event("order-1", 2, "t", {}))
        wait_until(lambda: status_of(node, "/streams/order-1/2") == 200, 30,
                   "the event comes over")
        old.append_transaction([event("last", n, "t", {}) for n in range(50)])
        running.send_signal(signal.SIGINT)
        assert ", 0 differ" in running.communicate(timeout=60)[0]
    assert running.returncode == 0
    assert_same(node, old)


def test_an_empty_page_from_before_the_signal_is_not_the_end(node, old):
    """The event is written, and the signal sent, while that page is on its way."""
    migrate(node, old)
    read_all = old.read_all

    def overtaken(options):
        page = list(read_all(options))
        if options.count > 1 and not old.of_stream("late"):
            old.append(**event("late", 0, "t", {}))
            running.send_signal(signal.SIGINT)
        return page

    old.read_all = overtaken
    with old.lock:  # until `running` is there
        running = follow(node, old)
    assert running.communicate(timeout=60)[0].startswith("1 events written")


def test_it_ends_though_others_go_on_writing(node, old):
    read_all = old.read_all

    def busy(options):
        with old.lock:
            name = f"busy-{len(old.events)}"
            old.append(**event(name, 0, "t", {}))
        return read_all(options)

    old.read_all = busy
    for _ in range(2):
        assert ", 0 differ" in migrate(node, old, "--verify")


@pytest.fixture
def cluster(old):
    """Three nodes with the same events; `old` leads."""
    with Kurrent() as second, Kurrent() as third:
        members = [old, second, third]
        for each in members:
            each.members, each.events, each.lock = members, old.events, old.lock
        yield members


def named(scheme, *nodes):
    return types.SimpleNamespace(
        url=f"{scheme}://{','.join(each.node for each in nodes)}/?tls=false")


def test_of_a_cluster_the_leader_is_found(node, cluster):
    leader, second, _ = cluster
    assert "resumes at event" in migrate(
        node, named("kurrentdb+discover", second), "--groups")
    assert STREAMS + "Read" not in second.asked
    assert_same(node, leader)


def test_a_follower_alone_gives_events(node, cluster):
    migrate(node, named("esdb", cluster[1]))
    assert cluster[0].asked == []
    assert_same(node, cluster[0])
    assert migrate(node, named("esdb", *cluster)).startswith("0 events written, 0 already")


def test_it_follows_the_new_leader(node, cluster):
    old, second, third = cluster
    with follow(node, named("esdb", old, second, third)) as running:
        wait_until(lambda: status_of(node, "/streams/order-1") == 200, 30, "it reads")
        old.stop()
        cluster[:] = third, second
        old.append(**event("order-1", 2, "t", {}))
        wait_until(lambda: status_of(node, "/streams/order-1/2") == 200, 30,
                   "the event comes from the new leader")
        running.terminate()
        running.communicate(timeout=60)
    assert running.returncode == 0
    assert_same(node, old)


def test_a_reader_of_links_finds_its_place(node, old):
    for n, link in enumerate(["1@order-4", "0@order-9", "7@nowhere"]):
        old.append_link("$ce-order", n, link)
    node.append("mine-1", {})  # so that the move renumbers
    migrate(node, old)
    for n, title in enumerate(["1@order-4", "0@order-9", "0@order-9"]):
        number = migrate(node, old, "--reader", f"$ce-order/{n}").strip()
        assert node.request(
            "GET", f"/streams/%24ce-order/{number}").json()["title"] == title


def test_a_reader_of_all_finds_its_position(node, old):
    old.append(**event("seen", 0, "t", {"n": 0}))
    for n in range(30):
        old.append(**event("$stats-0.0.0.0:2113", n, "$statsCollected", {}))
    old.append_transaction([event("seen", n, "t", {"n": n}) for n in (1, 2, 3)])
    migrate(node, old)
    for stream, number, unseen in (("seen", 0, [1, 2, 3]), ("seen", 2, [3]),
                                   ("$stats-0.0.0.0:2113", 29, [1, 2, 3])):
        here = int(migrate(node, old, "--reader", "$all/" + old.position(stream, number)))
        assert [json.loads(data)["n"] for data in events_of(
            read(node, start=here + 1, prefix=["seen"]))] == unseen
    assert migrate(node, old, "--reader", "$all/0") == "0\n"
    assert "'$all/1234'" in migrate(node, old, "--reader", "$all/x", status=65)


def add_groups_of_all(old, **filters):
    old.groups = [("$all", name) for name in filters]
    old.append(**event("$persistentSubscriptionConfig", 1, "$PersistentConfig", {
        "entries": [{"stream": "$all", "group": name, **({"filter": dict(zip(
            ("context", "type", "data"), wanted))} if wanted else {})}
                    for name, wanted in filters.items()]}))


def test_groups_of_all_go_on_where_they_stood_with_their_filters(node, old):
    for stream, kind in ("a.b-1", "x"), ("axb-1", "x"), ("c-1", "y"), ("a.b-2", "y"):
        old.append(**event(stream, 0, kind, {}))
    add_groups_of_all(old, plain=None, named=("streamid", "prefix", "z,a.b"),
                      typed=("eventtype", "regex", "^y$"), started=None,
                      late=("eventtype", "regex", "^[xy]$"))
    for name in "plain", "named":
        old.store_checkpoint("$all", name, old.position("a.b-1", 0))
    old.infos = {"typed": {"start": "C:0/P:0"}, "late": {"start": "C:-1/P:-1"},
                 "started": {"start": old.position("c-1", 0)}}
    migrate(node, old, "--groups")
    assert {name: first_message(node, "%24all", name) for _, name in old.groups} == {
        "plain": ["0@axb-1"], "named": ["0@a.b-2"], "typed": ["0@c-1"],
        "started": ["0@c-1"], "late": []}


def test_no_group_of_all_is_made_without_its_filter(node, old):
    add_groups_of_all(old, odd=("eventtype", "regex", "("))
    old.groups.append(("$all", "unknown"))
    said = migrate(node, old, "--groups", status=65)
    assert 'group "odd" of "$all" was not created' in said
    assert 'group "unknown" of "$all" was not created: its filter cannot be determined' in said


def test_groups_have_their_settings_and_their_places_in_an_index(node, old):
    for n, link in enumerate(["1@order-4", "0@order-9", "1@order-9"]):
        old.append_link("$ce-order", n, link)
    old.groups = [("$ce-order", "all")]
    old.infos = {"all": {"processed": "1", "resolve_links": True}}
    migrate(node, old, "--groups")
    config = node.request("GET", "/subscriptions/%24ce-order/all/info",
                          headers=ADMIN).json()["config"]
    assert (config["messageTimeoutMilliseconds"], config["maxRetryCount"],
            config["namedConsumerStrategy"]) == (700, 3, "Pinned")
    assert first_message(node, "%24ce-order", "all") == ["1@order-9"]


def test_the_password_in_an_address_is_kept_nowhere(node, old):
    address = f"esdb://a%40b:p:@/%3F%25%20%C3%A4@{old.node}?tls=false"
    config = node.data / "run/rill.json"
    with subprocess.Popen([BUILD / "store/rillctl", "--config", config, "migrate",
                           address, "--follow"], stdout=subprocess.DEVNULL) as running:
        wait_until(lambda: status_of(node, "/streams/order-1") == 200, 30, "it reads")
        with open(f"/proc/{running.pid}/cmdline", encoding="utf-8") as seen:
            assert f"esdb://a%40b:{'*' * 19}@{old.node}" in seen.read()
        running.terminate()
    assert "a@b" in old.logins
    assert "%C3%A4" not in rillctl(config, "export")[1]
