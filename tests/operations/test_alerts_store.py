"""Problems and alerts that need a node of their own."""

import contextlib
import pathlib
import subprocess
from collections.abc import Callable, Iterator

import pytest

from events import ADMIN, await_accounts, started
from node import START_SECONDS, Node, noise, rillctl, wait_until
from problems import await_problem, await_remedy, config_of, follow_advice
from prometheus import Prometheus
from tokens import Key, KeyServer, issuer, key_set
from user_indexes import Index

GIB = 1 << 30


@pytest.fixture(name="watch")
def a_way_to_watch_a_node(tmp_path: pathlib.Path) -> Iterator[Callable[[Node], Prometheus]]:
    with contextlib.ExitStack() as stack:
        yield lambda node: stack.enter_context(contextlib.closing(Prometheus(tmp_path / "prometheus", [node])))


def segments(node: Node) -> list[pathlib.Path]:
    return sorted(node.data.glob("store/segment-*.db"))


def close_a_segment(node: Node) -> None:
    before = len(segments(node))
    wait_until(lambda: node.append("s", noise(2000)) and len(segments(node)) > before, START_SECONDS, "a segment is closed")


def test_a_shared_issuer_without_a_limit(node_factory: Callable, watch: Callable, tmp_path: pathlib.Path) -> None:
    (tmp_path / "keys").write_text(key_set(Key()))
    node = node_factory(issuers=[issuer(issuer="https://accounts.google.com", keys_file=str(tmp_path / "keys"))])
    problem = await_problem(node, watch(node), "issuer_unrestricted", "RillIssuerUnrestricted")
    assert "corp" in problem["alert"] and "any Google account" in problem["cause"]


def test_an_issuer_that_is_down(node_factory: Callable, watch: Callable) -> None:
    with KeyServer(Key()) as provider:
        provider.status = 503
        node = node_factory(issuers=[issuer(issuer=provider.url, refresh_seconds=1)])
        where = node, watch(node), "issuer_failing", "RillIssuerFailing"
        problem = await_problem(*where)
        assert "corp" in problem["alert"] and "503" in problem["cause"]
        provider.status = 200
        await_remedy(*where)


def test_a_backup_that_a_link_leads_into_the_data_folder(node_factory: Callable, tmp_path: pathlib.Path, watch: Callable) -> None:
    link = tmp_path / "link"
    node = node_factory(backup_folder=str(link / "backup"))
    link.symlink_to(node.data / "store")
    where = node, watch(node), "backup_misplaced", "RillBackupMisplaced"
    assert "backup_folder" in await_problem(*where)["alert"]
    link.unlink()
    await_remedy(*where)


def test_a_backup_into_the_data_folder_warns(node_factory: Callable, tmp_path: pathlib.Path) -> None:
    node = node_factory()
    for folder in node.data / "store/inside", tmp_path / "outside":
        status, said = rillctl(config_of(node), "backup", folder)
        assert status == 0 and ("would be lost with it" in said) == (folder.name == "inside"), said


def test_a_job_that_keeps_failing(tmp_path: pathlib.Path, watch: Callable) -> None:
    obstacle = tmp_path / "node/store/history.1"
    obstacle.mkdir(parents=True)
    with started(Node(tmp_path / "node")) as node:
        where = node, watch(node), "job_failing", "RillJobFailing"
        assert "stats-history" in await_problem(*where)["alert"]
        obstacle.rmdir()
        await_remedy(*where)


def test_a_disk_that_is_nearly_full(tmp_path: pathlib.Path, watch: Callable) -> None:
    disk = tmp_path / "disk"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={GIB}", "disk", disk], check=True)
    try:
        with started(Node(disk / "node", log=tmp_path / "log")) as node:
            where = node, watch(node), "disk_nearly_full", "RillDiskNearlyFull"
            assert "MiB of 1024 are free" in await_problem(*where)["cause"]
            subprocess.run(["mount", "-o", f"remount,size={2 * GIB}", disk], check=True)
            await_remedy(*where)
    finally:
        subprocess.run(["umount", "--lazy", disk], check=True)


def test_a_damaged_segment_is_repaired_and_set_aside(
        tmp_path: pathlib.Path, watch: Callable, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "30000")
    with started(Node(tmp_path / "node")) as node:
        await_accounts(node)
        prometheus = watch(node)
        close_a_segment(node)
        Index(node).create("rec => true")
        defined_at = node.request("GET", "/indexes/user", headers=ADMIN).json()["end"] - 1
        close_a_segment(node)
        close_a_segment(node)
        assert rillctl(config_of(node), "backup", tmp_path / "backup")[0] == 0
        node.stop()
        next(file for file in segments(node) if int(file.name.split("-")[2], 16) > defined_at).unlink()
        node.start()
        problem = await_problem(node, prometheus, "damaged", "RillSegmentDamaged")
        assert await_problem(node, prometheus, "check_failed", "RillCheckFailed")["name"] == "indexes"
        node.stop()
        follow_advice(node, problem, "repair", str(tmp_path / "backup"))
        node.start()
        await_remedy(node, prometheus, "damaged", "RillSegmentDamaged")
        await_remedy(node, prometheus, "check_failed", "RillCheckFailed")
        problem = await_problem(node, prometheus, "set_aside", "RillStoreSetAside")
        folder, = node.data.glob("store/set-aside/*")
        assert folder.name in follow_advice(node, problem, "set-aside")
        follow_advice(node, problem, "set-aside", folder.name, "--remove", "--force")
        await_remedy(node, prometheus, "set_aside", "RillStoreSetAside")
