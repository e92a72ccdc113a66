"""The settings sign_in and permissions, by every protocol; and the places of callers who are signed in."""

import contextlib

import grpc
import pytest

import groups
import tcp
from batches import Batch, error_of
from calls import event, events_of, read_request, trailers
from events import ADMIN, path, set_metadata, started, write
from events import event as http_event
from group_calls import GroupClient
from node import Node
from projection_calls import statistics
from sse import Feed, live_path
from user_calls import SIGNED_IN, change_password, credentials
from users import make_user


@contextlib.contextmanager
def serving(tmp_path_factory, **settings):
    with started(Node(tmp_path_factory.mktemp("sign-in") / "data", tcp=True, password_cost=1, **settings)) as node:
        with GroupClient(f"{node.host}:{node.port}") as node.client:
            write(node, "open-1", [http_event()], ADMIN)
            set_metadata(node, "open-1", {"$acl": {"$r": "$all", "$w": "$all"}}, ADMIN)
            groups.make(node, "open-1", acl="$all")
            yield node


@pytest.fixture(name="closed", scope="module")
def requiring_sign_in(tmp_path_factory):
    with serving(tmp_path_factory, sign_in="required") as node:
        yield node


@pytest.fixture(name="strict", scope="module")
def with_kurrentdbs_permissions(tmp_path_factory):
    with serving(tmp_path_factory, permissions="kurrentdb", max_feeds=2) as node:
        yield node


def assert_denied(call, *arguments, **more):
    with pytest.raises(grpc.RpcError) as refused:
        call(*arguments, **more)
    assert refused.value.code() == grpc.StatusCode.PERMISSION_DENIED
    assert trailers(refused.value)["exception"] == "access-denied"


def status_of(node, where, who=None):
    return node.request("GET", where, headers=who).status


@pytest.mark.parametrize("where", [
    "/streams/open-1", "/streams/open-1/0", "/streams", "/streams/$ce-open", "/streams/$all?stream=*",
    "/indexes/types", "/subscriptions", "/projections/any", "/stats", "/metrics"])
def test_http_serves_only_those_who_are_signed_in(closed, where):
    _, who = make_user(closed)
    for _ in range(3):  # until the worker has the response in its cache
        answer = closed.request("GET", where, headers=who)
        assert answer.status == 200
        assert "public" not in answer.headers.get("cache-control", "")
    assert status_of(closed, where) == 401


def test_probes_the_ui_and_discovery_stay_open(closed):
    for where in ("/ping", "/info", "/gossip", "/openapi.json", "/web/index.html"):
        assert status_of(closed, where) == 200, where
    assert closed.request("OPTIONS", "/streams/open-1").status == 200
    assert closed.client.features() and closed.client.gossip()


def test_grpc_denies_access_to_anonymous_callers(closed):
    client = closed.client
    assert_denied(client.read, "open-1")
    assert_denied(client.append, "open-1", event())
    assert_denied(client.info, "open-1")
    assert_denied(statistics, client, headers=(), all=True)
    assert_denied(change_password, client, "admin", "changeit", "other")
    assert len(events_of(client.read("open-1", headers=SIGNED_IN))) == 1


def test_a_batch_is_refused_append_by_append(closed):
    with Batch(closed.client) as batch:
        assert [error_of(batch.append("open-1", event())) for _ in range(2)] == ["AccessDenied"] * 2


def test_tcp_gets_the_result_that_its_clients_know(closed):
    with tcp.Connection(closed.tcp_port) as connection:
        assert connection.append("open-1", tcp.event()).result == tcp.DENIED
        assert connection.read("open-1").result == tcp.pb.TcpStreamRead.DENIED
        for call in (connection.send(tcp.SUBSCRIBE, tcp.pb.TcpSubscribe(stream=b"open-1")),
                     connection.consume("open-1")):
            assert connection.expect(tcp.DROPPED, call).reason == tcp.pb.TcpDropped.DENIED
        assert connection.append("signed-in", tcp.event(), who=tcp.ADMIN).result == tcp.DONE


def test_by_kurrentdbs_rules_groups_and_projections_need_an_account(strict):
    assert len(events_of(strict.client.read("open-1"))) == 1
    assert_denied(strict.client.list, "open-1")
    with strict.client.consume("open-1") as consumer:
        assert_denied(consumer.begin)
    _, who = make_user(strict)
    for where in ("/subscriptions", "/projections/any"):
        assert [status_of(strict, where), status_of(strict, where, who)] == [401, 200]


def test_by_kurrentdbs_rules_all_is_a_system_stream_with_a_filter_too(strict):
    login, who = make_user(strict)
    assert_denied(strict.client.read, headers=credentials(who), regex=".")
    write(strict, "$settings", [http_event({"$systemStreamAcl": {"$r": login}})], ADMIN)
    assert events_of(strict.client.read(headers=credentials(who), regex="."))
    assert status_of(strict, path("$all"), who) == 200
    assert status_of(strict, path("$user-admin"), who) == 401


def test_anonymous_subscribers_leave_the_places_of_those_who_are_signed_in(strict):
    with contextlib.ExitStack() as held:
        for who in ({}, ADMIN):
            for _ in range(2):
                held.enter_context(Feed(strict, live_path("open-1"), who)).caught_up()
            with pytest.raises(grpc.RpcError) as refused:
                next(strict.client.call_read(read_request("open-1"), credentials(who)))
            assert "max_feeds" in refused.value.details()


def test_an_anonymous_consumer_makes_room_for_one_that_is_signed_in(node, name):
    with GroupClient(f"{node.host}:{node.port}") as client:
        client.create(name, headers=SIGNED_IN, consumers=1)
        with client.consume(name) as stranger, contextlib.ExitStack() as held:
            stranger.begin()
            service = held.enter_context(client.consume(name, headers=SIGNED_IN)).begin()
            client.append(name, event(b"1"))
            assert service.take()[0].event.data == b"1"
            for surplus in (stranger, held.enter_context(client.consume(name, headers=SIGNED_IN))):
                with pytest.raises(grpc.RpcError) as refused:
                    surplus.take()
                assert trailers(refused.value)["exception"] == "maximum-subscribers-reached"
