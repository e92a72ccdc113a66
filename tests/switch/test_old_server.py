"""The old server of these tests differs from a Rill where KurrentDB does."""

import base64
import json
from collections.abc import Iterator

import grpc
import pytest

from batches import Batch, error_of, part
from calls import NOTHING, event, events_of, pb
from kurrentdb_disguise import old_hash
from node import rillctl, wait_until
from old_server import OldServer
from switching import SECONDS
from user_calls import account_call

Code = grpc.StatusCode


@pytest.fixture(scope="module")
def old(tmp_path_factory) -> Iterator[OldServer]:
    server = OldServer(tmp_path_factory.mktemp("old") / "db")
    server.start()
    account_call(server.client, "Create", "eve", password="hers", full_name="Eve")
    yield server
    server.stop()
    assert not server.proxy.violations


def failure(call, *arguments, **more) -> grpc.RpcError:
    with pytest.raises(grpc.RpcError) as raised:
        call(*arguments, **more)
    return raised.value


def put(old: OldServer, stream: str, document: dict, kind: str = "$metadata") -> bytes:
    data = json.dumps(document).encode()
    assert old.client.append(stream, event(data, kind)).HasField("appended")
    return data


def append(old: OldServer, stream: str, data: bytes = b"{}") -> int:
    return old.client.append(stream, event(data)).appended.position.commit


def test_a_move_takes_it_for_kurrentdb(old, new, name):
    position = append(old, name)
    status, said = rillctl(new.config, "migrate", old.url, "--verify")
    assert status == 0, said
    assert new.client_as("eve", "hers").read(name)[0].event.event.commit == position > 1000


@pytest.mark.parametrize("path", ["/rill.Export/Groups",
                                  "/kurrentdb.protocol.v2.streams.StreamsService/AppendSession"])
def test_it_lacks_calls_that_rill_has(old, path):
    assert failure(old.client.one, path, NOTHING, pb.Nothing).code() == Code.UNIMPLEMENTED


def test_only_a_records_own_position_is_valid(old, name):
    position = append(old, name, b"[1]")
    assert events_of(old.client.read(start=position)) == [b"[1]"]
    for wrong in position + 1, position + 1000:
        assert "InvalidPosition" in failure(old.client.read, start=wrong).details()
    old.client.create(None, name, start=position + 1)
    assert "no record's position" in old.proxy.violations.pop()


def test_a_rollback_leaves_lost_positions_invalid(old, name):
    kept = append(old, name)
    old.snapshot()
    lost = append(old, name)
    old.roll_back()
    assert lost < [append(old, name) for _ in range(2)][-1]
    assert len(events_of(old.client.read(start=kept))) == 3
    assert "InvalidPosition" in failure(old.client.read, start=lost).details()


def test_a_half_closed_batch_loses_answers_but_writes(old, name, monkeypatch):
    with Batch(old.client) as batch:
        assert batch.append(name, event()).HasField("appended")
        closed = old.proxy.closed_batches
        # The next answer waits on its way out, so the others are outstanding at the close.
        monkeypatch.setattr(old.proxy, "show_appended", lambda _: wait_until(
            lambda: old.proxy.closed_batches > closed, SECONDS, "the batch is half-closed"))
        for _ in range(20):
            batch.send(part(name, event()))
        assert len(batch.end()) <= 1
    assert len(events_of(old.client.read(name))) == 21


def test_an_append_that_times_out_may_be_written(old, name):
    old.proxy.timeout_every = 1
    with Batch(old.client) as batch:
        assert [error_of(batch.append(name, event())) for _ in range(2)] == ["Timeout"] * 2
    assert [failure(append, old, name).code() for _ in range(2)] == [Code.ABORTED] * 2
    old.proxy.timeout_every = 0
    wait_until(lambda: len(events_of(old.client.read(name))) == 2, SECONDS, "half of them are written")


def test_a_retry_on_a_deleted_stream_is_a_violation(old, name):
    first = event()
    old.client.append(name, first, version="no_stream")
    old.client.delete(name)
    old.client.append(name, first, version="no_stream")
    assert "again" in old.proxy.violations.pop()


def test_delete_drops_the_acl(old, name):
    put(old, "$$" + name, {"$acl": {"$r": "hr"}})
    append(old, name)
    assert failure(old.client_as("eve", "hers").read, name).code() == Code.PERMISSION_DENIED
    old.client.delete(name)
    append(old, name, b"[2]")
    assert events_of(old.client_as("eve", "hers").read(name)) == [b"[2]"]


@pytest.mark.parametrize("stream, document", [
    ("$${}-1", {"$acl": {"$r": "hr"}, "$maxCount": None}), ("$$$ce-{}", {"$categoryAcl": {"$r": "hr"}})])
def test_metadata_without_effect_reads_as_it_was_written(old, name, stream, document):
    category = name.replace("-", "")
    data = put(old, stream.format(category), document)
    append(old, category + "-1")
    assert events_of(old.client_as("eve", "hers").read(category + "-1")) == [b"{}"]
    assert events_of(old.client.read(stream.format(category))) == [data]


def test_an_appended_account_needs_the_old_hash_and_a_notification(old, name):
    account = {"loginName": name, "fullName": name, "groups": []}
    hashed = {"salt": base64.b64encode(b"salt").decode(), "hash": old_hash(b"hers", b"salt")}
    client = old.client_as(name, "hers")
    put(old, "$user-" + name, {**account, "password": json.loads(old.proxy.newest("$user-eve").data)["password"]},
        "$UserCreated")
    assert failure(client.read, name).code() == Code.UNAUTHENTICATED
    put(old, "$user-" + name, {**account, **hashed}, "$UserUpdated")
    client.read(name)
    put(old, "$user-" + name, {**account, **hashed, "disabled": True}, "$UserUpdated")
    client.read(name)
    put(old, "$users-password-notifications", {"loginName": name}, "$PasswordChanged")
    assert failure(client.read, name).code() == Code.UNAUTHENTICATED
    assert len(events_of(old.client.read("$user-" + name))) == 3


def test_a_repeated_link_shifts_the_numbers_of_a_category(old):
    start = append(old, "twice-1", b"[1]")
    old.repeat_link("twice")
    append(old, "twice-1", b"[2]")
    assert events_of(old.client.read("$ce-twice", links=True)) == [b"[1]", b"[1]", b"[2]"]
    assert events_of(old.client.read("$ce-twice")) == [b"0@twice-1", b"0@twice-1", b"1@twice-1"]
    assert events_of(old.client.read(start=start)) == [b"[1]", b"[2]"]


def test_links_can_be_records_of_all(old, monkeypatch):
    monkeypatch.setattr(old.proxy.disguise, "has_links_in_all", True)
    start = append(old, "linked-1", b"[1]")
    old.repeat_link("linked")
    log = old.client.read(start=start)
    assert events_of(log) == [b"[1]", b"0@linked-1", b"0@linked-1"]
    link = log[1].event.position
    assert events_of(old.client.read(start=link, count=1)) == [b"0@linked-1"]
    assert events_of(old.client.read(start=link, count=1, back=True)) == [b"[1]"]
    assert old.client.read(start="end", count=1, back=True)[0] == log[2]


def test_a_scavenge_leaves_the_last_event_of_a_deleted_stream_in_all(old, name):
    start = append(old, name, b"[1]")
    append(old, name, b"[2]")
    old.client.delete(name)
    old.scavenge()
    assert events_of(old.client.read(start=start, count=1)) == [b"[2]"]
    assert not events_of(old.client.read(name))


def test_a_group_on_all_reports_the_shown_positions(old, name):
    position = append(old, name)
    old.client.create(None, name, start=position, stored_least=1, stored_most=1)
    with old.client.consume(None, name, buffer=1) as consumer:
        message, = consumer.take()
        consumer.ack(message)
        wait_until(lambda: old.client.info(None, name).processed, SECONDS, "it has a checkpoint")
    text = f"C:{position}/P:{position}"
    assert (message.event.commit, old.client.info(None, name).start) == (position, text)
    assert json.loads(events_of(old.client.read(f"$persistentsubscription-$all::{name}-checkpoint"))[0]) == text
