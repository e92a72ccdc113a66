"""--copy: a store that reads its original's backup, and writes nothing to the outside."""

import json
import pathlib
import socket
import subprocess

import pytest

from connectors import Connector, Receiver
from erasing import erase
from events import ADMIN
from node import BUILD, Node, free_port, wait_until
from releases import released
from residue import MARK, files_with_mark
from shipping import (SECONDS, Site, SiteNode, await_log, await_master, await_shipped, crash, ctl, fill, metric,
                      run_rillctl, segments, serves, succeeded, values, write)


class Copy(SiteNode):
    def command(self) -> list[str]:
        return [*super().command(), "--copy"]


def with_settings_of(site: Site, original: Node, kind: type[Node] = Copy, **more: object) -> Node:
    site.nodes.append(kind(site.top / f"copy{len(site.nodes)}", connector=original.connector,
                           **{**original.settings, **more}))
    return site.nodes[-1]


def clone(site: Site, original: Node, **more: object) -> Node:
    """The original is stopped, so whatever changes the bucket afterwards is the copy."""
    original.stop()
    copy = with_settings_of(site, original, **more)
    subprocess.run(["cp", "-a", original.data, copy.data], check=True)
    copy.start()
    return copy


def without_option(site: Site, copy: Node, **options: object) -> Node:
    copy.stop()
    site.nodes.append(SiteNode(copy.data, log=site.top / f"again{len(site.nodes)}.log", connector=copy.connector,
                               **copy.settings, **options))
    return site.nodes[-1]


def restart_without_option(site: Site, copy: Node, **options: object) -> Node:
    (node := without_option(site, copy, **options)).start()
    return node


def is_copy(node: Node) -> bool:
    return node.request("GET", "/info", headers={"Accept": "application/json"}).json().get("isCopy", False)


def problems(node: Node) -> list[str]:
    return [each["kind"] for each in node.request("GET", "/problems", headers=ADMIN).json()["problems"]]


def files_of(folder: pathlib.Path) -> dict[pathlib.Path, bytes]:
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def test_a_copy_reads_and_purges_offloaded_events_and_leaves_the_bucket(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "1000000")
    original = site.shipper(local_segments_mb=1)
    write(original, "customer", MARK)
    fill(original, "old", 3000)
    wait_until(lambda: metric(original, "offloaded_bytes"), SECONDS, "a segment is offloaded")
    await_shipped(original)
    copy = clone(site, original)
    before = site.bucket.objects()
    assert segments(copy)[0].stat().st_size < 100_000 and values(copy, "customer") == [MARK]
    erase(copy, stream="customer")
    done = ctl(copy, "purge")
    assert done.returncode == 0 and f"do not reach the original store or its backup at {site.bucket.url}" in done.stderr
    assert values(copy, "customer") == [None] and files_with_mark(copy.data) == []
    assert problems(copy) == []
    copy.stop()
    assert site.bucket.objects() == before
    original.start()
    assert values(original, "customer") == [MARK]


def test_an_empty_copy_restores_the_backup_and_ships_nothing(site: Site) -> None:
    original = site.shipper()
    write(original, "order", 1)
    await_shipped(original)
    original.stop()
    before = site.bucket.objects()
    copy = with_settings_of(site, original)
    copy.start()
    write(copy, "order", 2)
    assert values(copy, "order") == [1, 2]
    copy.stop()
    assert site.bucket.objects() == before


def test_a_copy_says_what_it_is(site: Site) -> None:
    node = site.new_node(copy=True)
    node.start()
    assert is_copy(node) and "this node is a copy" in node.output
    for where in (["--data", node.data], ["--url", node.base]):
        assert "\ncopy        yes" in succeeded(run_rillctl("status", *where))
        assert json.loads(succeeded(run_rillctl("status", "--json", *where)))["isCopy"]


def test_a_folder_stays_a_copy_until_its_mark_is_removed(site: Site) -> None:
    copy = clone(site, site.shipper())
    before = site.bucket.objects()
    again = restart_without_option(site, copy)
    write(again, "order", 1)
    assert is_copy(again)
    again.stop()
    assert site.bucket.objects() == before
    (copy.data / "store/is-copy").unlink()
    real = restart_without_option(site, copy)
    await_shipped(real)
    assert not is_copy(real) and site.bucket.objects() != before


def test_release_0_5_does_not_serve_a_copy_until_it_is_a_real_store(site: Site) -> None:
    build = released("0.5")
    copy = clone(site, site.shipper())
    before = site.bucket.objects()
    (old := without_option(site, copy, build=build)).launch()
    await_log(old, "cannot start")
    crash(old)
    assert site.bucket.objects() == before
    (copy.data / "store/is-copy").unlink()
    del copy.settings["backup_url"]
    real = restart_without_option(site, copy)
    assert serves(restart_without_option(site, real, build=build))


@pytest.mark.parametrize("is_continuous", [True, False])
def test_restore_makes_a_copy(site: Site, is_continuous: bool) -> None:
    original = site.shipper()
    write(original, "order", 1)
    await_shipped(original)
    succeeded(ctl(original, "backup", site.top / "folder"))
    node = with_settings_of(site, original, Node)
    done = run_rillctl("restore", site.bucket.url if is_continuous else site.top / "folder", "--to", node.data, "--copy")
    assert done.returncode == 0 and "the store is a copy" in done.stderr
    node.start()
    assert values(node, "order") == [1] and is_copy(node)


def test_a_wrong_path_does_not_turn_the_running_original_into_a_copy(site: Site) -> None:
    original = site.shipper()
    store = original.data / "store"
    (settings := site.top / "staging.json").write_text(json.dumps({"data": str(store), "copy": True}))
    agent = subprocess.run([BUILD / "cluster-agent/rill-agent", "--config", settings], capture_output=True, text=True,
                           timeout=SECONDS, check=False)
    assert "already managing" in agent.stderr
    assert "already holds a store" in run_rillctl("restore", site.bucket.url, "--to", store, "--copy").stderr
    assert not (store / "is-copy").exists()


def test_rillctl_does_not_change_the_bucket_for_a_copy(site: Site) -> None:
    copy = clone(site, site.shipper())
    before = site.bucket.objects()
    plain = site.top / "plain.json"  # as with the units, only the folder knows
    plain.write_text(json.dumps({"data": str(copy.data / "store"), "backup_url": site.bucket.url}))
    for where in (["--data", copy.data], ["--config", plain], ["--config", plain, site.bucket.url]):
        done = run_rillctl("backup", "forget", 1, "--force", *where)
        assert done.returncode != 0 and "is a copy, so the backup was not changed" in done.stderr
    assert succeeded(ctl(copy, "backup", "list"))
    assert site.bucket.objects() == before


def test_a_copy_backs_up_only_into_a_new_folder(site: Site) -> None:
    configured, named = site.top / "configured", site.top / "named"
    original = site.new_node(backup_folder=str(configured))
    original.start()
    write(original, "order", 1)
    succeeded(ctl(original, "backup", named))
    before = files_of(named)
    copy = clone(site, original)
    write(copy, "order", 2)
    answer = copy.request("POST", "/admin/backup", headers=ADMIN)
    assert answer.status == 409 and b"is a copy" in answer.body
    for words in ([], [configured], [named], [named, "--full"]):
        done = ctl(copy, "backup", *words)
        assert done.returncode != 0 and "is a copy" in done.stderr
    assert files_of(named) == before and not configured.exists()
    assert problems(copy) == []
    succeeded(ctl(copy, "backup", site.top / "new"))


def test_a_copy_of_a_member_runs_alone_with_the_cluster_in_its_settings(site: Site) -> None:
    nodes = site.cluster()
    write(master := await_master(nodes), "order", 1)
    copy = clone(site, master)
    master.start()  # the copy has not taken its port
    write(copy, "order", "test")
    write(await_master(nodes), "order", 2)
    assert values(copy, "order") == [1, "test"] and problems(copy) == []
    wait_until(lambda: all(values(node, "order") == [1, 2] for node in nodes), SECONDS, "the members agree")
    assert [each["httpEndPointPort"] for each in gossip(copy)] == [copy.port]


def gossip(node: Node) -> list[dict]:
    return node.request("GET", "/gossip", headers={"Accept": "application/json"}).json()["members"]


def test_the_agent_of_a_copy_ignores_the_cluster_without_the_launcher(site: Site) -> None:
    members = [{"listen": f"127.0.0.1:{free_port()}", "url": f"http://127.0.0.1:{free_port()}"} for _ in range(3)]
    (store := site.top / "store").mkdir()
    (store / "projector.key").write_text(key := "a" * 64)
    (store / "master.new").touch()  # as a crash of 0.5 leaves it
    (settings := site.top / "rill.json").write_text(json.dumps(
        {"data": str(store), "cache_mb": 16, "copy": True, "cluster": {"listen": members[0]["listen"], "nodes": members}}))
    with subprocess.Popen([BUILD / "cluster-agent/rill-agent", "--config", settings]) as agent:
        try:
            wait_until((store / "master").exists, SECONDS, "it has a role")
            assert json.loads((store / "master").read_text())["url"] == "http://127.0.0.1:2113"
            assert key.encode() not in files_of(store).values()
        finally:
            agent.terminate()


def test_a_copy_does_not_take_its_url_from_the_members_in_its_file(site: Site) -> None:
    members = [{"listen": f"127.0.0.1:{free_port()}", "url": f"http://127.0.0.1:{free_port()}"} for _ in range(3)]
    (settings := site.top / "rill.json").write_text(json.dumps(
        {"data": "store", "cluster": {"listen": members[0]["listen"], "nodes": members}}))
    shown = subprocess.run([BUILD / "launcher/rill", "--config", settings, "--copy", "--what-if", "--port", str(free_port())],
                           capture_output=True, text=True, timeout=SECONDS, check=True).stdout
    assert '"copy": true' in shown and members[0]["url"] not in shown and not (site.top / "store").exists()


def test_a_copy_sends_no_telemetry(site: Site) -> None:
    with socket.create_server(("127.0.0.1", free_port())) as collector, Receiver() as witness:
        copy = site.new_node(copy=True, otlp_endpoint=f"http://127.0.0.1:{collector.getsockname()[1]}", otlp_seconds=1)
        copy.start()
        site.new_node(otlp_endpoint=witness.url, otlp_seconds=1).start()
        witness.accepted(2)
        copy.stop()
        collector.setblocking(False)
        with pytest.raises(BlockingIOError):
            collector.accept()


def test_a_copy_delivers_nothing_and_its_connectors_wait_once_it_is_real(site: Site) -> None:
    with Receiver() as receiver:
        original = site.new_node(connector=True)
        original.start()
        hook = Connector(original).create(receiver.settings).start()
        hook.append(1)
        hook.await_status(delivered=1)
        hook.node = copy = clone(site, original)
        hook.append(2)
        hook.await_error("is a copy")
        for command in ("/start", "/reset", "/test"):
            answer = hook.ask("POST", command)
            assert answer.status == 400 and b"is a copy" in answer.body
        assert problems(copy) == [] and metric(copy, "connectors_failing") == 0
        copy.stop()
        (copy.data / "store/is-copy").unlink()
        hook.node = restart_without_option(site, copy)
        hook.await_error("waits to be started")
        assert len(receiver.requests) == 1
        hook.start()
        wait_until(lambda: 2 in receiver.data(0), SECONDS, "it delivers")


def test_rill_connector_reaches_no_host_from_a_copy_even_when_asked_directly(site: Site) -> None:
    copy = site.new_node(copy=True)
    copy.start()
    ours, theirs = socket.socketpair()
    with Receiver() as receiver, ours, theirs:
        ours.sendall(json.dumps({"test": Connector(copy).create(receiver.settings).id}).encode() + b"\n")
        subprocess.run([BUILD / "connector/rill-connector", "--config", copy.data / "run/rill.json", "--test"],
                       stdin=theirs, timeout=SECONDS, check=True)
        assert "connector_hosts" in json.loads(ours.recv(4096))["message"] and receiver.requests == []
