"""The alerts for a continuous backup, which are slow to fire."""

import contextlib
import pathlib
from collections.abc import Callable

from erasing import erase
from problems import await_problem, await_remedy, follow_advice
from prometheus import Prometheus
from shipping import await_shipped


def test_a_bucket_that_is_gone(node_factory: Callable, tmp_path: pathlib.Path) -> None:
    bucket = tmp_path / "bucket"
    node = node_factory(backup_url=str(bucket))
    await_shipped(node)
    bucket.rename(tmp_path / "away")
    bucket.touch()
    node.append("orders", {})
    with contextlib.closing(Prometheus(tmp_path / "prometheus", [node])) as prometheus:
        where = node, prometheus, "backup_late", "RillBackupLate"
        problem = await_problem(*where)
        assert f":{node.port} " in problem["alert"] and str(bucket) in problem["cause"]
        bucket.unlink()
        (tmp_path / "away").rename(bucket)
        await_remedy(*where)
        follow_advice(node, problem, "drill")


def test_a_node_without_its_stores_backup(node_factory: Callable, tmp_path: pathlib.Path) -> None:
    node = node_factory(backup_url=str(tmp_path / "bucket"))
    await_shipped(node)
    node.stop()
    del node.settings["backup_url"]
    node.start()
    with contextlib.closing(Prometheus(tmp_path / "prometheus", [node])) as prometheus:
        where = node, prometheus, "backup_off", "RillBackupOff"
        follow_advice(node, await_problem(*where), "detach")
        await_remedy(*where)


def test_two_stores_with_one_backup(node_factory: Callable, tmp_path: pathlib.Path) -> None:
    live = node_factory(backup_url=str(tmp_path / "bucket"))
    await_shipped(live)
    staging = node_factory(backup_url=str(tmp_path / "bucket"))
    await_shipped(staging)
    with contextlib.closing(Prometheus(tmp_path / "prometheus", [live, staging])) as prometheus:
        shared = live, prometheus, "backup_shared", "RillBackupShared"
        not_main = staging, prometheus, "backup_not_main", "RillBackupNotMain"
        await_problem(*shared)
        problem = await_problem(*not_main)
        live.stop()
        follow_advice(staging, problem, "choose")
        await_remedy(*not_main)


def test_a_bucket_that_has_lost_an_object(node_factory: Callable, tmp_path: pathlib.Path) -> None:
    bucket = tmp_path / "bucket"
    node = node_factory(backup_url=str(bucket))
    node.append("orders", {})
    await_shipped(node)
    before = set(bucket.glob("blobs/*/0"))
    erase(node, stream="orders", number=0)
    await_shipped(node)
    node.stop()
    (erasures,) = set(bucket.glob("blobs/*/0")) - before
    erasures.rename(tmp_path / "away")
    node.start()
    with contextlib.closing(Prometheus(tmp_path / "prometheus", [node])) as prometheus:
        where = node, prometheus, "backup_incomplete", "RillBackupIncomplete"
        assert erasures.parent.name in await_problem(*where)["cause"]
        (tmp_path / "away").rename(erasures)
        await_remedy(*where)
