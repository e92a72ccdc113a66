"""Consumer groups as gRPC clients have them."""

import grpc
import pytest

from calls import pb
from events import ADMIN, fill, new_name
from group_calls import GroupClient
from groups import answer_for, info, make, take
from test_write import refused, signed_in
from users import make_user

MISSING = "persistent-subscription-does-not-exist"


@pytest.fixture(scope="module")
def client(node):
    """Signed in as the administrator, with each call."""
    class Manager(GroupClient):
        def one(self, path, request, response, headers=()):
            return super().one(path, request, response, headers or signed_in())

    with Manager(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def stream():
    return new_name("work")


def test_a_group_has_the_settings_it_was_created_with(client, stream):
    client.create(stream, start=7, timeout_ms=1234, retries=3, consumers=5,
                  resolve_links=True, strategy=b"Pinned")
    told = client.info(stream)
    assert (told.stream, told.group) == (stream.encode(), b"billing")
    assert (told.start, told.timeout_ms, told.retries, told.most_consumers,
            told.resolve_links, told.strategy) == ("7", 1234, 3, 5, True, "Pinned")
    assert (told.live_buffer, told.buffer, told.batch) == (500, 500, 20)
    assert (told.processed, told.known, told.status) == ("", "", "Live")


@pytest.mark.parametrize("start,told", [
    ("start", "C:0/P:0"), ("end", "C:-1/P:-1"), (12, "C:12/P:12")])
def test_a_group_of_all_begins_at_a_position(node, client, stream, start, told):
    fill(node, stream, 12)  # a group cannot start beyond the end
    name = new_name("group")
    client.create(None, name, start=start)
    found = client.info(None, name)
    assert (found.stream, found.start) == (b"$all", told)
    client.remove(None, name)


@pytest.mark.parametrize("given,told", [
    ({"timeout_ticks": 70_000_000}, 7000), ({"timeout_ms": 0}, 0), ({}, 30000)])
def test_times_come_in_two_ways(client, stream, given, told):
    client.create(stream, **given)
    assert client.info(stream).timeout_ms == told


@pytest.mark.parametrize("given,told", [
    ({"strategy": b"PinnedByCorrelation"}, "PinnedByCorrelation"),
    ({"strategy": b"DispatchToSingle"}, "DispatchToSingle"),
    ({"old_strategy": "PINNED"}, "Pinned"),
    ({"old_strategy": "TO_SINGLE"}, "DispatchToSingle")])
def test_strategies_have_two_names(client, stream, given, told):
    client.create(stream, **given)
    assert client.info(stream).strategy == told


def test_an_error_has_both_names_even_if_one_is_empty(client, stream):
    _, trailers, _ = refused(client.info, stream, "")
    assert (trailers["exception"], trailers["stream-name"], trailers["group-name"]) == (
        MISSING, stream, "")


@pytest.mark.parametrize("given,why", [
    ({"batch": 500}, "must be greater"), ({"buffer": 0}, "bufferSize is 0"),
    ({"timeout_ms": -1}, "messageTimeoutMilliseconds is -1"),
    ({"strategy": b"ByWeight"}, "strategy")])
def test_impossible_settings_are_refused(client, stream, given, why):
    status, trailers, told = refused(client.create, stream, **given)
    assert (status, trailers["exception"]) == (
        grpc.StatusCode.INTERNAL, "persistent-subscription-failed")
    assert why in trailers["reason"] and trailers["reason"] in told and stream in told
    assert refused(client.info, stream)[0] == grpc.StatusCode.NOT_FOUND


def test_a_change_keeps_the_acl_that_http_gave(node, client, stream):
    make(node, stream, acl="ann", maxRetryCount=1)
    client.update(stream, retries=7)
    config = info(node, stream, ADMIN)["config"]
    assert (config["acl"], config["maxRetryCount"]) == ("ann", 7)


def test_who_asks_for_what_is_not_there_is_told_what(client, stream):
    for call in (client.update, client.remove, client.info, client.list,
                 lambda *a: client.empty_parked("ReplayParked", *a)):
        status, told, _ = refused(call, stream)
        assert (status, told["exception"], told["stream-name"]) == (
            grpc.StatusCode.NOT_FOUND, MISSING, stream)
    assert refused(client.info, stream)[1]["group-name"] == "billing"


def test_a_group_is_made_once_and_deleted_once(client, stream):
    client.create(stream)
    status, told, _ = refused(client.create, stream)
    assert (status, told["exception"]) == (
        grpc.StatusCode.ALREADY_EXISTS, "persistent-subscription-exists")
    client.remove(stream)
    assert refused(client.remove, stream)[1]["exception"] == MISSING


def test_groups_are_listed_of_a_stream_and_of_all(client, stream):
    for name in "ab":
        client.create(stream, name)
    assert [each.group for each in client.list(stream)] == [b"a", b"b"]
    assert {(stream.encode(), b"a"), (stream.encode(), b"b")} <= {
        (each.stream, each.group) for each in client.list()}


def test_counts_are_those_that_http_tells(node, client, stream):
    ids = fill(node, stream, 5)
    make(node, stream)
    take(node, stream, 3)
    answer_for(node, stream, ids[:1])
    answer_for(node, stream, ids[1:2], "nack", action="park")
    told = client.info(stream)
    assert (told.delivered, told.out, told.behind, told.parked,
            told.unanswered) == (3, 1, 2, 1, 1)
    assert (told.processed, told.known) == ("1", "4")


def park(node, stream, count):
    """Of so many events, all; what take() gives then is what was replayed."""
    ids = fill(node, stream, count)
    make(node, stream)
    take(node, stream, count)
    answer_for(node, stream, ids, "nack", action="park")
    return ids


def test_parked_messages_are_replayed_up_to_a_number(node, client, stream):
    ids = park(node, stream, 4)
    client.empty_parked("ReplayParked", stream, stop_at=3)
    assert take(node, stream) == ids[:3]
    client.empty_parked("ReplayParked", stream)
    assert take(node, stream) == ids[3:]


def test_parked_messages_are_forgotten_up_to_a_number(node, client, stream):
    ids = park(node, stream, 4)
    client.empty_parked("TruncateParked", stream, stop_at=3)
    assert client.info(stream).parked == 1
    client.empty_parked("ReplayParked", stream)
    assert take(node, stream) == ids[3:]
    answer_for(node, stream, ids[3:], "nack", action="park")
    client.empty_parked("TruncateParked", stream)
    assert client.info(stream).parked == 0
    client.empty_parked("TruncateParked", stream)


def test_who_may_not_write_the_settings_manages_nothing(node, client, stream):
    ann = signed_in(make_user(node)[1])
    client.create(stream)
    for call in (client.create, client.update, client.remove,
                 lambda *a, **m: client.empty_parked("TruncateParked", *a, **m)):
        status, told, _ = refused(call, stream, headers=ann)
        assert (status, told["exception"]) == (
            grpc.StatusCode.PERMISSION_DENIED, "access-denied")
    assert client.info(stream, headers=ann).group == b"billing"


def test_there_is_nothing_to_restart(node, client):
    client.ask("RestartSubsystem", pb.Nothing())
    ann = signed_in(make_user(node)[1])
    assert refused(client.ask, "RestartSubsystem", pb.Nothing(), ann)[0] \
        == grpc.StatusCode.PERMISSION_DENIED


def test_clients_learn_that_all_may_have_groups(client):
    found = {(each.service, each.method): list(each.features)
             for each in client.features().methods}
    service = "event_store.client.persistent_subscriptions.persistentsubscriptions"
    assert found[service, "create"] == ["stream", "all"]
    assert (service, "getinfo") in found


def wanted(regex=None, prefixes=(), of="stream"):
    """A filter, for create()."""
    return pb.FilterOptions(usual=pb.Nothing(), checkpoint_windows=1, **{
        of: pb.Expression(regex=(regex or "").encode(),
                          prefixes=[each.encode() for each in prefixes])})


@pytest.mark.parametrize("how,told", [
    ({"prefixes": ["a.b-", "c"]}, {"streamRegex": r"^(a\.b-|c)"}),
    ({"regex": r'^"\d$', "of": "type"}, {"typeRegex": r'^"\d$'})])
def test_a_filter_is_told_over_http_as_an_expression(node, client, how, told):
    name = new_name("group")
    client.create(None, name, wanted=wanted(**how))
    found = node.request("GET", f"/subscriptions/$all/{name}/info", headers=ADMIN)
    assert found.json()["config"]["filter"] == told
    client.update(None, name, retries=4)
    found = node.request("GET", f"/subscriptions/$all/{name}/info", headers=ADMIN)
    assert found.json()["config"]["filter"] == told


def test_a_filter_that_is_none_is_refused(client):
    for given in (wanted(regex="("), wanted(), wanted(regex="a" * 20_000)):
        assert refused(client.create, None, new_name("group"), wanted=given)[0] \
            == grpc.StatusCode.INVALID_ARGUMENT
