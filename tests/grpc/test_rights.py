"""Rights in long calls, and who manages and sees consumer groups."""

import uuid

import json

import grpc
import pytest

import groups
from batches import Batch, error_of, part
from calls import event
from events import ADMIN, fill, new_name, set_metadata
from group_calls import GroupClient
from user_calls import SIGNED_IN, account_call, credentials
from users import make_user


@pytest.fixture(name="client")
def connected_client(node):
    with GroupClient(f"{node.host}:{node.port}") as client:
        yield client


def assert_denied(call, *arguments, **more):
    with pytest.raises(grpc.RpcError) as refused:
        call(*arguments, **more)
    assert refused.value.code() == grpc.StatusCode.PERMISSION_DENIED


def status_code(node, stream, who):
    return node.request("GET", groups.group(stream, "info"), headers=who).status


def test_an_append_in_parts_loses_a_right_that_is_taken_away_meanwhile(node, client, name):
    login, who = make_user(node, "writers")
    set_metadata(node, name, {"$acl": {"$w": "writers"}}, ADMIN)
    append_id = uuid.uuid4()
    with Batch(client, credentials(who)) as batch:
        batch.send(part(name, append_id=append_id, is_last=False))
        assert batch.append(new_name(), event()).HasField("appended")  # so the first part has arrived
        account_call(client, "Update", login, groups=[])
        batch.send(part(None, event(), append_id=append_id))
        assert error_of(batch.answer()) == "AccessDenied"
    assert node.request("GET", f"/streams/{name}/0").status == 404


def test_a_disabled_consumer_acknowledges_nothing(node, client, name):
    login, who = make_user(node)
    fill(node, name, 1)
    client.create(name, headers=SIGNED_IN)
    with client.consume(name, headers=credentials(who)) as consumer:
        [message] = consumer.take()
        account_call(client, "Disable", login)
        consumer.ack(message)
        with pytest.raises(grpc.RpcError) as refused:
            consumer.end()
    assert refused.value.code() == grpc.StatusCode.UNAUTHENTICATED
    with client.consume(name) as other:
        assert other.take()[0].event.id == message.event.id


def test_a_groups_acl_hides_its_status(node, client, name):
    (_, member), (_, other), (_, operator) = (make_user(node, each) for each in ("billing", "sales", "$ops"))
    groups.make(node, name, acl="billing")
    client.create(name, "open", headers=SIGNED_IN)
    assert [status_code(node, name, who) for who in ({}, other, member, operator, ADMIN)] == [401, 401, 200, 200, 200]
    assert_denied(client.info, name, headers=credentials(other))
    assert [each.group for each in client.list(name)] == [b"open"]
    assert len(client.list(name, headers=credentials(member))) == 2


def test_ops_manage_groups_on_streams_that_they_cannot_read(node, client, name):
    operator = credentials(make_user(node, "$ops")[1])
    fill(node, name, 1)
    set_metadata(node, name, {"$acl": {"$r": "$admins"}}, ADMIN)
    client.create(name, headers=operator)
    client.update(name, headers=operator, retries=3)
    assert client.info(name, headers=operator).retries == 3
    for method in ("ReplayParked", "TruncateParked"):
        client.empty_parked(method, name, headers=operator)
    with client.consume(name, headers=operator) as consumer:
        assert_denied(consumer.take)
    client.remove(name, headers=operator)


def status_by_kurrentdbs_rules(node, method, name, who, **settings):
    return node.request(method, groups.group(name) + "?rules=kurrentdb", json.dumps(settings),
                        {"Content-Type": "application/json", **who}).status


def test_by_http_ops_manage_groups_only_by_kurrentdbs_rules(node, name):
    _, operator = make_user(node, "$ops")
    assert groups.command(node, "PUT", name, operator).status == 401
    assert status_by_kurrentdbs_rules(node, "PUT", name, operator) == 201


def test_ops_cannot_open_a_stream_by_a_groups_acl(node, name):
    _, operator = make_user(node, "$ops")
    assert status_by_kurrentdbs_rules(node, "PUT", name, operator, acl="$ops") == 401
    groups.make(node, name, acl="billing")
    assert status_by_kurrentdbs_rules(node, "POST", name, operator, acl="$ops") == 401
    assert status_by_kurrentdbs_rules(node, "POST", name, operator, acl="billing", maxRetryCount=3) == 200


def test_anonymous_callers_do_not_learn_who_consumes(node, client, name):
    login, who = make_user(node)
    client.create(name, headers=SIGNED_IN)
    with client.consume(name, headers=credentials(who)) as consumer:
        consumer.begin()
        [shown] = client.info(name, headers=SIGNED_IN).consumers
        [hidden] = client.info(name).consumers
    assert shown.login.decode() == login and b"127.0.0.1" in getattr(shown, "from")
    assert hidden.login == b"" and b"127.0.0.1" not in getattr(hidden, "from")
