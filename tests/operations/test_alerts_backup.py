"""The alert for a continuous backup, which takes a minute to fire."""

import contextlib
import pathlib
from collections.abc import Callable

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
