"""The audit log has copies of the store, what is deleted along with something else, and its own switching off."""

import pathlib
from collections.abc import Callable

import pytest

import groups
import projections
from audit_log import STREAM, await_record, records
from erasing import erase
from events import ADMIN, await_accounts, event, get, path, started, write
from node import Node, wait_until
from rillctl_client import rillctl, said
from users import create, make_user

LINES = "application/x-ndjson"


def restart(node: Node, **settings: object) -> None:
    node.stop()
    node.settings.update(settings)
    node.start()
    await_accounts(node)


def actions(node: Node) -> list[str]:
    return [record["action"] for record in records(node)]


def locally(node: Node, *words: object, text: str = "") -> None:
    said(rillctl(node, *words, "--data", node.data, text=text, SUDO_USER="ann", RILL_URL=""))


def test_backups_and_exports_on_the_node_and_by_http(node_factory: Callable, tmp_path: pathlib.Path) -> None:
    node = node_factory(audit=True, workers=2, backup_folder=str(tmp_path / "usual"))
    write(node, "order-1", [event({"name": "classified"})])
    locally(node, "backup", tmp_path / "backup")
    locally(node, "export", "--stream", "order-1")
    locally(node, "export", "--rows", "--where", "/name=classified")
    assert node.request("POST", "/admin/backup", "").status == 401
    assert node.request("POST", "/admin/backup", "", ADMIN).status == 202
    assert get(node, "/admin/export/0", LINES).status == 401
    assert get(node, "/admin/export/0", LINES, ADMIN).status == 200
    await_record(node, protocol="HTTP", address="127.0.0.1", node=node.base)
    assert [(each["action"], each["user"], each.get("stream"), each.get("rows")) for each in records(node)] == [
        ("BackupRequested", "$local:ann", None, None), ("ExportRequested", "$local:ann", "order-1", None),
        ("ExportRequested", "$local:ann", None, True), ("BackupRequested", "admin", None, None), ("ExportRequested", "admin", None, None)]
    assert "classified" not in str(records(node))


@pytest.mark.parametrize("route", ["1", "streams", "groups", "indexes"])
def test_further_pages_of_an_export_leave_one_record(node: Node, route: str) -> None:
    login, who = make_user(node, "$admins")
    for _ in range(10):
        assert get(node, f"/admin/export/{route}", LINES, who).status == 200
    node.request("POST", "/admin/scavenge", "", who)
    await_record(node, user=login, action="ScavengeRequested")
    assert len(records(node, user=login, action="ExportRequested")) in (1, 2)  # another hour may have begun


@pytest.mark.parametrize("protocol", ["HTTP", "gRPC"])
def test_a_migration_is_recorded_at_its_source_and_still_verifies(node_factory: Callable, protocol: str) -> None:
    old, new = node_factory(audit=True), node_factory()
    write(old, "order-1", [event()])
    source = old.base if protocol == "HTTP" else f"esdb://{old.host}:{old.port}?tls=false"
    locally(new, "migrate", source, "--user", "admin", "--passfile", "/dev/stdin", "--verify", text="changeit\n")
    await_record(old, action="ExportRequested", user="admin", protocol=protocol)


def test_a_groups_streams_go_with_it(node: Node, name: str) -> None:
    write(node, name, [event(), event()])
    groups.make(node, name, kurrentdbRules=True, checkPointAfterMilliseconds=0, minCheckPointCount=1, maxCheckPointCount=1)
    first, second = groups.take(node, name)
    groups.answer_for(node, name, [first])
    groups.answer_for(node, name, [second], "nack", action="park")
    gone = [f"$persistentsubscription-{name}::billing-{end}" for end in ("parked", "checkpoint")]
    wait_until(lambda: all(get(node, path(stream), headers=ADMIN).status == 200 for stream in gone), 60, "both streams exist")
    groups.command(node, "DELETE", name)
    assert [each for each in records(node, action="StreamDeleted") if name in each["stream"]] == [
        {"action": "StreamDeleted", "user": "admin", "stream": stream, "hard": False, "with": "group", "group": "billing"} for stream in gone]


def emitting(node: Node, name: str) -> None:
    """A projection with an emitted stream, and results for the partition ann."""
    wait_until(lambda: "rill-projector: serves" in node.output, 60, "the projector runs")
    write(node, name, [event({"mail": "ann"})])
    source = f"fromStream('{name}').partitionBy(e => e.body.mail).when({{$any(s, e) {{ emit('copy{name}', 'copied', {{}}); return e.body }}}}).outputState()"
    assert projections.make(node, name, source, emit="yes", trackemittedstreams="yes").status == 201
    projections.await_state(node, name, {"mail": "ann"}, partition="ann")


def test_emitted_streams_go_with_a_projection(node: Node, name: str) -> None:
    emitting(node, name)
    login, who = make_user(node, "$admins")
    projections.command(node, name, "disable")
    assert node.request("DELETE", f"/projection/{name}?deleteEmittedStreams=yes", headers=who).status == 200
    assert await_record(node, stream=f"copy{name}") == {
        "action": "StreamDeleted", "user": login, "stream": f"copy{name}", "hard": False, "with": "projection"}
    assert await_record(node, stream=f"$projections-{name}-emittedstreams", action="StreamDeleted")["user"] == "$node"


def test_a_reset_hides_earlier_output(node: Node, name: str) -> None:
    emitting(node, name)
    assert records(node, stream=f"copy{name}") == []
    projections.command(node, name, "reset")
    assert await_record(node, stream=f"copy{name}", action="StreamTruncated")["truncateBefore"] == 1


def test_results_go_with_an_erasure_and_leave_no_partitions_name(node: Node, name: str) -> None:
    emitting(node, name)
    erase(node, stream=name, includingCopies=True)
    found, = records(node, action="StreamDeleted", user="admin", **{"with": "erasure"})
    assert found["stream"] == "$projections-*"


def test_switching_off_and_on_is_recorded_once_each(node_factory: Callable) -> None:
    node = node_factory(audit=True, workers=2)
    create(node)
    restart(node)
    restart(node, audit=False)
    off = await_record(node, action="AuditLogDisabled", user="$node", node=node.base)
    create(node)
    restart(node)
    restart(node, audit=True)
    assert await_record(node, action="AuditLogEnabled", node=node.base)["time"] > off["time"]
    assert actions(node) == ["AccountCreated", "AuditLogDisabled", "AuditLogEnabled"]


def test_a_store_that_never_had_the_log_gets_no_record_of_its_start(node_factory: Callable) -> None:
    node = node_factory()
    create(node)
    restart(node)
    assert not (node.data / "store/audit").exists()
    restart(node, audit=True)
    node.request("POST", "/admin/scavenge", "", ADMIN)
    await_record(node, action="ScavengeRequested")
    assert actions(node) == ["ScavengeRequested"]


def test_a_restored_log_that_is_served_off_says_so_once_it_is_on(node_factory: Callable, tmp_path: pathlib.Path) -> None:
    node = node_factory(audit=True)
    create(node)
    locally(node, "backup", tmp_path / "backup")
    said(rillctl(node, "restore", tmp_path / "backup", "--to", tmp_path / "restored", RILL_URL=""))
    with started(Node(tmp_path / "restored")) as restored:
        wait_until(lambda: "switched off" in restored.output, 60, "it has noticed")
        restart(restored)
        assert records(restored) == records(node)
        restart(restored, audit=True)
        await_record(restored, action="AuditLogEnabled")
        assert actions(restored)[-3:] == ["StoreRestored", "AuditLogDisabled", "AuditLogEnabled"]


def test_switching_off_takes_no_position_during_a_move(node_factory: Callable, tmp_path: pathlib.Path) -> None:
    old, new = node_factory(), node_factory(audit=True)
    write(old, "order-1", [event()])
    await_accounts(new)
    locally(new, "migrate", old.base, "--user", "admin", "--passfile", "/dev/stdin", text="changeit\n")
    new.stop()
    new.log = tmp_path / "later.log"
    new.settings["audit"] = False
    new.start()
    wait_until(lambda: "a move may still go on" in new.output, 60, "the records wait")
    assert get(new, path(STREAM), headers=ADMIN).status == 404
    write(new, "order-1", [event()])
    await_record(new, action="AuditLogDisabled")
