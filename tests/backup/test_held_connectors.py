"""After a restore or an import, connectors wait: their destinations may still be the original's."""

import shutil
import subprocess

from connectors import Connector, Receiver, receiver
from events import ADMIN
from node import Node, wait_until
from shipping import (SECONDS, FolderBucket, Site, await_line, await_log, await_shipped, ctl, patient_forks,
                      run_rillctl, succeeded, write)

__all__ = ["receiver"]


def delivering(node: Node, receiver: Receiver) -> Connector:
    hook = Connector(node).create(receiver.settings).start()
    hook.append(1)
    hook.await_status(delivered=1)
    return hook


def new_node(site: Site, **settings: object) -> Node:
    return site.new_node(connector=True, **settings)


def started(node: Node) -> Node:
    node.start()
    return node


def restore(site: Site, source: object, **settings: object) -> tuple[Node, subprocess.CompletedProcess]:
    node = new_node(site, **settings)
    succeeded(done := run_rillctl("restore", source, "--to", node.data))
    return started(node), done


def restore_folder(site: Site, original: Node, **settings: object) -> tuple[Node, subprocess.CompletedProcess]:
    succeeded(ctl(original, "backup", folder := f"{original.data}.backup"))
    original.stop()
    return restore(site, folder, **settings)


def stalled(node: Node) -> dict[str, dict]:
    listed = node.request("GET", "/problems", headers=ADMIN).json()["problems"]
    return {each["name"]: each for each in listed if each["kind"] == "connector_stalled"}


def await_sent(receiver: Receiver, data: int) -> None:
    wait_until(lambda: data in receiver.data(0), SECONDS, f"{data} is delivered")


def check_waits_until_started(hook: Connector, receiver: Receiver, why: str) -> None:
    """Another connector shows that rill-connector has had its tasks, and the event."""
    with Receiver() as other:
        Connector(hook.node).create({**other.settings, "subscription:filter:expression": hook.id}).start()
        sent = len(receiver.requests)
        hook.append(2)
        other.accepted(1)
    assert hook.status["state"] == "CONNECTOR_STATE_STOPPED" and hook.pids() == [] and len(receiver.requests) == sent
    problem = stalled(hook.node)[hook.id]
    assert why in problem["cause"] and f"rillctl connectors start {hook.id}" in problem["advice"]
    hook.start()
    await_sent(receiver, 2)
    assert hook.id not in stalled(hook.node)


def test_after_a_restore_from_a_folder_connectors_wait_to_be_started(site: Site, receiver: Receiver) -> None:
    hook = delivering(started(new_node(site)), receiver)
    hook.node, done = restore_folder(site, hook.node)
    assert "connectors wait to be started" in done.stderr
    check_waits_until_started(hook, receiver, "waits to be started")


def test_a_store_that_never_becomes_the_main_line_can_start_its_connectors(site: Site, receiver: Receiver) -> None:
    hook = delivering(site.shipper(connector=True), receiver)
    await_shipped(hook.node)
    hook.node, done = restore(site, site.bucket.url)
    assert "connectors wait until the store is the backup's main line" in done.stderr
    check_waits_until_started(hook, receiver, "main line")


def test_imported_connectors_wait_to_be_started(site: Site, receiver: Receiver) -> None:
    hook = delivering(started(new_node(site)), receiver)
    succeeded(ctl(hook.node, "export", export := site.top / "export"))
    hook.node = started(new_node(site))
    succeeded(done := ctl(hook.node, "import", export))
    assert "wait to be started" in done.stderr
    check_waits_until_started(hook, receiver, "waits to be started")


def test_an_import_without_connectors_holds_none(site: Site, receiver: Receiver) -> None:
    source = started(new_node(site))
    assert source.append("order", 1).status == 201
    succeeded(ctl(source, "export", export := site.top / "export", "--stream", "order"))
    hook = delivering(started(new_node(site)), receiver)
    assert "connector" not in ctl(hook.node, "import", export).stderr
    assert hook.status["state"] == "CONNECTOR_STATE_RUNNING"


def test_a_start_frees_one_connector_until_the_next_restore(site: Site, receiver: Receiver) -> None:
    first, second = delivering(node := started(new_node(site)), receiver), delivering(node, receiver)
    first.node = second.node = restore_folder(site, node)[0]
    first.start()
    second.do("PUT", "/settings", second.status["settings"])
    first.node.stop()
    first.node.start()
    first.append(2)
    await_sent(receiver, 2)
    assert list(stalled(first.node)) == [second.id]
    assert set(stalled(restore_folder(site, first.node)[0])) == {first.id, second.id}


def test_stopping_a_held_connector_ends_its_problem(site: Site, receiver: Receiver) -> None:
    hook = delivering(started(new_node(site)), receiver)
    hook.node = restore_folder(site, hook.node)[0]
    hook.stop()
    assert stalled(hook.node) == {} and "errorDetails" not in hook.status


def test_a_restore_does_not_speak_of_connectors_to_a_store_without_any(site: Site) -> None:
    assert restore_folder(site, started(new_node(site)))[1].stderr == ""


def test_connectors_resume_once_the_store_is_the_main_line(site: Site, receiver: Receiver) -> None:
    hook = delivering(site.shipper(connector=True), receiver)
    await_shipped(hook.node)
    hook.node.stop()
    hook.node = restore(site, site.bucket.url, backup_url=site.bucket.url)[0]
    hook.append(2)
    await_sent(receiver, 2)
    assert stalled(hook.node) == {}


def test_the_connectors_of_a_clone_that_has_found_its_twin_wait(site: Site, receiver: Receiver) -> None:
    hook = delivering(site.shipper(connector=True), receiver)
    original, clone = hook.node, new_node(site, backup_url=site.bucket.url)
    original.stop()
    shutil.copytree(original.data / "store", clone.data / "store", symlinks=True,
                    ignore=shutil.ignore_patterns("*.socket"))
    await_shipped(started(original))
    with patient_forks():
        hook.node = started(clone)
    wait_until(lambda: hook.id in stalled(clone) and hook.pids() == [], SECONDS, "it has stopped")
    check_waits_until_started(hook, receiver, "main line")


def test_a_backup_of_its_own_does_not_free_the_connectors_of_a_copy(site: Site, receiver: Receiver) -> None:
    hook = delivering(site.shipper(connector=True), receiver)
    await_shipped(hook.node)
    (own := site.top / "own").mkdir()
    hook.node = restore(site, site.bucket.url, backup_url=str(own))[0]
    wait_until(lambda: "waits to be started" in stalled(hook.node)[hook.id]["cause"], SECONDS, "it needs a person")
    check_waits_until_started(hook, receiver, "waits to be started")


def test_the_connectors_of_a_clone_wait_once_the_running_original_disputes_it(site: Site, receiver: Receiver) -> None:
    (site.top / "own").mkdir()
    route = FolderBucket(site.top / "own")
    route.folder = site.bucket.folder
    route.set_reachable(True)
    hook = delivering(original := started(new_node(site, backup_url=route.url)), receiver)
    await_shipped(original)
    original.stop()
    hook.node = clone = new_node(site, backup_url=site.bucket.url)
    shutil.copytree(original.data / "store", clone.data / "store", symlinks=True,
                    ignore=shutil.ignore_patterns("*.socket"))
    await_shipped(started(original))
    route.set_reachable(False)
    await_log(original, "reading the catalog fails")
    shutil.copy(original.data / "store/run-ids", clone.data / "store")  # as if it had been cloned while it ran
    write(started(clone), "order", "test")
    await_shipped(clone)
    route.set_reachable(True)
    await_line(original, "disputing")
    wait_until(lambda: hook.id in stalled(clone) and hook.pids() == [], SECONDS, "it has stopped")
    assert stalled(original) == {}
