"""Faults of a real node make the shipped alerts fire, and the manual's remedies end them."""

import contextlib
import json
import pathlib
import shutil
import time
from collections.abc import Callable, Iterator

import pytest

from authority import DAY, Authority
from connectors import Connector, Receiver
from events import ADMIN, await_accounts, started
from node import START_SECONDS, Node, noise, rillctl, wait_until
from prometheus import SECONDS, Prometheus
from secure_node import SecureNode

SCRIPT = {**ADMIN, "Content-Type": "application/javascript"}


@pytest.fixture(name="node", scope="module")
def a_node_with_sidecars(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    top = tmp_path_factory.mktemp("alerts")
    with started(SecureNode(top / "node", Authority(top), projector=True, connector=True,
                            backup_folder=str(top / "backup"))) as node:
        wait_until(lambda: "rill-projector: serves" in node.output, START_SECONDS, "the projector runs")
        yield node


@pytest.fixture(name="prometheus", scope="module")
def its_prometheus(node: Node) -> Iterator[Prometheus]:
    with contextlib.closing(Prometheus(node.data.with_name("prometheus"), [node])) as made:
        yield made


def restart(node: Node, has_sidecars: bool) -> None:
    node.stop()
    node.projector = node.connector = has_sidecars
    node.start()


def test_a_certificate_that_expires(node: SecureNode, prometheus: Prometheus) -> None:
    def install(days: int) -> None:
        pair = node.authority.node(expires=time.time() + days * DAY)
        shutil.copy(pair.certificate, node.settings["tls"]["certificate_file"])
        shutil.copy(pair.key, node.settings["tls"]["key_file"])

    install(3)
    assert "expires in 2d 23h" in prometheus.await_alert("RillCertificateExpiring")
    install(90)
    prometheus.await_end("RillCertificateExpiring")


def test_a_backup_stays_overdue_until_one_succeeds(node: Node, prometheus: Prometheus) -> None:
    config, mark = node.data / "run/rill.json", node.data / "store/backed_up"
    folder = pathlib.Path(node.settings["backup_folder"])
    assert rillctl(config, "backup")[0] == 0
    mark.write_text(json.dumps({**json.loads(mark.read_text()), "endedAt": "2020-01-01T00:00:00Z"}))
    restart(node, has_sidecars=True)
    shutil.rmtree(folder)
    folder.touch()
    assert node.request("POST", "/admin/backup", headers=ADMIN).status < 300
    prometheus.await_alert("RillBackupFailing")
    prometheus.await_alert("RillBackupOverdue")
    folder.unlink()
    assert rillctl(config, "backup")[0] == 0
    prometheus.await_end("RillBackupOverdue")
    prometheus.await_end("RillBackupFailing")


def test_a_projection_that_has_faulted(node: Node, prometheus: Prometheus) -> None:
    source = 'fromStream("bad").when({$any() { throw new Error("no"); }})'
    assert node.request("POST", "/projections/continuous?name=thrower", source, SCRIPT).status == 201
    node.append("bad", {})
    assert "thrower" in prometheus.await_alert("RillProjectionFaulted")


def test_a_connector_that_cannot_deliver(node: Node, prometheus: Prometheus) -> None:
    with Receiver() as receiver:
        receiver.decide = lambda _: 503
        connector = Connector(node).create({"instanceTypeName": "http-sink", "url": receiver.url}).start("/start/0")
        node.append(connector.id, {})
        assert connector.id in prometheus.await_alert("RillConnectorFailing")
        receiver.decide = lambda _: 200
        prometheus.await_end("RillConnectorFailing")


def test_sidecars_that_do_not_run(node: Node, prometheus: Prometheus) -> None:
    assert node.request("POST", "/projections/continuous?name=idle", 'fromStream("a").when({})', SCRIPT).status == 201
    Connector(node).create({"instanceTypeName": "http-sink", "url": node.base}).start()
    restart(node, has_sidecars=False)
    assert "idle" in prometheus.await_alert("RillProjectionStalled")
    prometheus.await_alert("RillConnectorStalled")
    restart(node, has_sidecars=True)
    prometheus.await_end("RillProjectionStalled")
    prometheus.await_end("RillConnectorStalled")


def test_every_rule_can_be_evaluated(prometheus: Prometheus) -> None:
    wait_until(lambda: {rule["health"] for rule in prometheus.get("rules")["groups"][0]["rules"]} == {"ok"},
               SECONDS, "no rule has an error")


class SmallDisk(Node):
    def command(self) -> list[str]:
        self.data.mkdir()
        return ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs -o size=200m disk "$0" && exec "$@"',
                str(self.data), *super().command()]

    def has_workers(self) -> bool:
        return True  # their pid files are out of sight


def test_a_disk_that_fills_up(tmp_path: pathlib.Path) -> None:
    with started(SmallDisk(tmp_path / "node")) as node, \
            contextlib.closing(Prometheus(tmp_path / "prometheus", [node])) as prometheus:
        def appends_until(alert: str, size: int) -> Callable[[], bool]:
            return lambda: node.append("large", noise(size)) and alert in prometheus.firing()

        await_accounts(node)
        wait_until(appends_until("RillDiskWillFill", 100_000), SECONDS, "the growth is noticed")
        assert "RillAppendsFailing" not in prometheus.firing()
        wait_until(appends_until("RillAppendsFailing", 4_000_000), SECONDS, "appends fail")
