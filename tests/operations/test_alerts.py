"""Faults of a real node show as problems and make the shipped alerts fire, and the advice ends them."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import time
from collections.abc import Callable, Iterator

import pytest

from authority import CA, DAY, Authority, openssl
from connectors import Connector, Receiver
from events import ADMIN, await_accounts, event, path, post, started
from groups import answer_for, make, take
from node import START_SECONDS, Node, noise, rillctl, wait_until
from problems import await_problem, await_remedy, config_of, follow_advice, listed
from prometheus import SECONDS, Prometheus
from secure_node import SecureNode
from stream_policies import OFF
from user_indexes import Index, computed

SCRIPT = {**ADMIN, "Content-Type": "application/javascript"}


@pytest.fixture(name="node", scope="module")
def a_node_with_sidecars(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Node]:
    top = tmp_path_factory.mktemp("alerts")
    node = SecureNode(top / "node", Authority(top), projector=True, connector=True, backup_folder=str(top / "backup"))
    node.settings["tls"]["ca_file"] = str(shutil.copy(node.authority.root, top / "roots.crt"))  # a test changes it
    with started(node):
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


def install_certificate(node: SecureNode, days: int) -> None:
    pair = node.authority.node(expires=time.time() + days * DAY)
    shutil.copy(pair.certificate, node.settings["tls"]["certificate_file"])
    shutil.copy(pair.key, node.settings["tls"]["key_file"])


def test_a_certificate_that_expires(node: SecureNode, prometheus: Prometheus) -> None:
    where = node, prometheus, "certificate_expiring", "RillCertificateExpiring"
    install_certificate(node, 3)
    assert await_problem(*where)["name"] == node.settings["tls"]["certificate_file"]
    wait_until(lambda: "expires in 2d 23h" in prometheus.await_alert(where[3]), SECONDS, "the gateway has loaded it")
    install_certificate(node, 90)
    await_remedy(*where)


def test_a_certificate_that_is_gone(node: SecureNode, prometheus: Prometheus) -> None:
    where = node, prometheus, "certificate_unusable", "RillCertificateUnusable"
    pathlib.Path(node.settings["tls"]["certificate_file"]).unlink()
    assert "No such file" in await_problem(*where)["cause"]
    install_certificate(node, 90)
    await_remedy(*where)


def test_a_certificate_that_was_renewed_without_its_key(node: SecureNode, prometheus: Prometheus) -> None:
    where = node, prometheus, "certificate_unusable", "RillCertificateUnusable"
    shutil.copy(node.authority.node().certificate, node.settings["tls"]["certificate_file"])
    assert "does not match the private key" in await_problem(*where)["cause"]
    install_certificate(node, 90)
    await_remedy(*where)


@pytest.mark.parametrize("cause, options", [("password", ["-newkey", "rsa:2048", "-passout", "pass:unknown"]),
                                            ("too small", ["-newkey", "rsa:512", "-nodes"])])
def test_a_renewal_that_the_gateway_refuses(node: SecureNode, cause: str, options: list[str]) -> None:
    tls = node.settings["tls"]
    openssl("req", "-x509", *options, "-subj", "/CN=node", "-keyout", tls["key_file"], "-out", tls["certificate_file"])
    assert cause in listed(node, "certificate_unusable")[0]["cause"]
    install_certificate(node, 90)
    assert not listed(node, "certificate_unusable")


def test_an_expired_certificate_that_the_chain_does_not_need(node: SecureNode) -> None:
    with open(node.settings["tls"]["certificate_file"], "ab") as chain:
        chain.write(node.authority.issue("retired", CA, expires=time.time() - DAY).certificate.read_bytes())
    assert not listed(node, "certificate_unusable")
    install_certificate(node, 90)


def test_a_root_in_use_that_expires_beside_its_successor(tmp_path: pathlib.Path) -> None:
    old, roots = Authority(tmp_path, expires=time.time() + DAY), tmp_path / "roots"
    roots.mkdir()
    shutil.copy(old.root, roots / "old.crt")
    shutil.copy(Authority(tmp_path, "next").root, roots / "next.crt")
    node = SecureNode(tmp_path / "node", old)
    node.settings["tls"]["ca_file"] = str(roots)
    with started(node):
        assert [each["name"] for each in listed(node, "certificate_expiring")] == [str(roots)]
        shutil.rmtree(roots)
        assert [each["name"] for each in listed(node, "certificate_unusable")] == [str(roots)]


def test_a_key_in_the_certificates_file_that_is_lost_or_locked(tmp_path: pathlib.Path) -> None:
    authority, both, password = Authority(tmp_path), tmp_path / "both.pem", tmp_path / "password"
    pair = authority.node()

    def install(*key_options: str) -> None:
        both.write_bytes(pair.certificate.read_bytes() + openssl("pkey", "-in", pair.key, *key_options))

    password.write_text("right")
    install("-aes256", "-passout", "pass:right")
    node = SecureNode(tmp_path / "node", authority)
    node.settings["tls"] = {"certificate_file": str(both), "password_file": str(password)}
    with started(node):
        for cause, options in ("no private key", ["-noout"]), ("password", ["-aes256", "-passout", "pass:wrong"]):
            assert not listed(node, "certificate_unusable")
            install(*options)
            assert cause in listed(node, "certificate_unusable")[0]["cause"]
            install()


def test_an_authority_that_expires(node: SecureNode, prometheus: Prometheus) -> None:
    where = node, prometheus, "certificate_expiring", "RillCertificateExpiring"
    root = pathlib.Path(node.settings["tls"]["ca_file"])
    sound, late = root.read_bytes(), node.authority.node(expires=time.time() + DAY).certificate.read_bytes()
    root.write_bytes(late)
    assert await_problem(*where)["name"] == str(root)
    root.write_bytes(late + sound)
    await_remedy(*where)


def test_a_backup_that_fails_in_a_cron_job(node: Node, prometheus: Prometheus) -> None:
    where = node, prometheus, "backup_failing", "RillBackupFailing"
    assert rillctl(node.data / "run/rill.json", "backup", node.log / "backup")[0] != 0
    problem = await_problem(*where)
    assert "Not a directory" in problem["cause"]
    follow_advice(node, problem, "backup")
    await_remedy(*where)


def test_a_backup_stays_overdue_until_one_succeeds(node: Node, prometheus: Prometheus) -> None:
    config, mark = node.data / "run/rill.json", node.data / "store/backed_up"
    folder = pathlib.Path(node.settings["backup_folder"])
    assert rillctl(config, "backup")[0] == 0
    mark.write_text(json.dumps({**json.loads(mark.read_text()), "endedAt": "2020-01-01T00:00:00Z"}))
    restart(node, has_sidecars=True)
    shutil.rmtree(folder)
    folder.touch()
    assert node.request("POST", "/admin/backup", headers=ADMIN).status < 300
    assert str(folder) in await_problem(node, prometheus, "backup_failing", "RillBackupFailing")["cause"]
    overdue = await_problem(node, prometheus, "backup_overdue", "RillBackupOverdue")
    assert overdue["since"].startswith("2020-01-02T02:00:00")
    folder.unlink()
    follow_advice(node, overdue, "backup")
    await_remedy(node, prometheus, "backup_overdue", "RillBackupOverdue")
    await_remedy(node, prometheus, "backup_failing", "RillBackupFailing")


def test_a_projection_that_has_faulted(node: Node, prometheus: Prometheus) -> None:
    where = node, prometheus, "projection_faulted", "RillProjectionFaulted"
    source = 'fromStream("bad").when({$any() { throw new Error("no way"); }})'
    assert node.request("POST", "/projections/continuous?name=thrower", source, SCRIPT).status == 201
    node.append("bad", {})
    problem = await_problem(*where)
    assert "thrower" in problem["alert"] and "no way" in problem["cause"]
    follow_advice(node, problem, "source")
    file = node.data.with_name("p.js")
    file.write_text(file.read_text().replace("throw", "void"))
    follow_advice(node, problem, "change")
    await_remedy(*where)


def test_a_connector_that_cannot_deliver(node: Node, prometheus: Prometheus) -> None:
    where = node, prometheus, "connector_failing", "RillConnectorFailing"
    with Receiver() as receiver:
        receiver.decide = lambda _: 503
        connector = Connector(node).create({"instanceTypeName": "http-sink", "url": receiver.url}).start("/start/0")
        node.append(connector.id, {})
        problem = await_problem(*where)
        assert connector.id in problem["alert"] and "503" in problem["cause"]
        receiver.decide = lambda _: 200
        follow_advice(node, problem, "restart")
        await_remedy(*where)
        connector.stop()


def test_a_connector_whose_key_is_lost(node: Node, prometheus: Prometheus) -> None:
    where = node, prometheus, "connector_misconfigured", "RillConnectorMisconfigured"
    connector = Connector(node).create({"instanceTypeName": "http-sink", "url": "http://127.0.0.1:1/?key=1"})
    (node.data / "store/connector.key").write_text("f" * 64)
    assert connector.id in await_problem(*where)["alert"]
    connector.do("PUT", "/settings", {**connector.status["settings"], "url": "http://127.0.0.1:1/?key=2"})
    await_remedy(*where)


def test_a_webhook_whose_group_is_stopped(node: Node, prometheus: Prometheus) -> None:
    where = node, prometheus, "connector_stalled", "RillConnectorStalled"
    with Receiver() as receiver:
        connector = Connector(node).create({"instanceTypeName": "http-sink", "url": receiver.url}).start()
        pause = f"/subscriptions/$all/$connector-{connector.id}/pause"
        wait_until(lambda: node.request("POST", pause, "", ADMIN).status == 200, SECONDS, "its group is stopped")
        follow_advice(node, await_problem(*where), "start")
        await_remedy(*where)
        connector.stop()


@pytest.mark.parametrize("stream", ["it's $paid", "-dash"])
def test_a_group_that_has_parked_a_message(node: Node, prometheus: Prometheus, stream: str) -> None:
    where = node, prometheus, "messages_parked", "RillMessagesParked"
    node.append(stream, {})
    make(node, stream)
    answer_for(node, stream, take(node, stream), "nack", action="park")
    problem = await_problem(*where)
    assert f"billing on {stream} " in problem["alert"]
    assert f"\t{stream}\t0\t" in follow_advice(node, problem, "list")
    follow_advice(node, problem, "replay")
    await_remedy(*where)


def test_a_group_whose_index_is_stopped(node: Node, prometheus: Prometheus) -> None:
    where = node, prometheus, "group_stalled", "RillGroupStalled"
    index = Index(node).create("rec => true")
    make(node, "$all", filter={"streamRegex": f"^\\$idx-user-{index.name}"})
    with Receiver() as receiver:
        webhook = Connector(node).create({"instanceTypeName": "http-sink", "url": receiver.url,
                                          "subscription:filter:expression": f"$idx-user-{index.name}"}).start()
        info = f"/subscriptions/$all/$connector-{webhook.id}/info"
        wait_until(lambda: node.request("GET", info, headers=ADMIN).status == 200, SECONDS, "the webhook has its group")
        webhook.stop()
    index.do("POST", "/stop")
    assert index.name in follow_advice(node, await_problem(*where), "show")
    assert [each["name"] for each in listed(node, "group_stalled")] == ["billing"]
    index.do("POST", "/start")
    await_remedy(*where)


def test_an_index_whose_filter_always_throws(node: Node, prometheus: Prometheus) -> None:
    where = node, prometheus, "index_failing", "RillIndexFailing"
    node.append("crate-1", {})
    index = Index(node).create("rec => rec.value.crate.kg > 1")
    problem = await_problem(*where)
    assert problem["name"] == index.name and "last event that it has failed on" in follow_advice(node, problem, "show")
    index.do("DELETE")
    await_remedy(*where)


def test_a_policy_that_is_ignored(node: Node, prometheus: Prometheus) -> None:
    where = node, prometheus, "policy_ignored", "RillPolicyIgnored"
    stream, kind, data = OFF
    for given in "-changed", kind:
        assert post(node, path(stream) + "?rules=kurrentdb", [event(data, given)], ADMIN).status == 201
        (await_remedy if given == kind else await_problem)(*where)


def test_sidecars_that_do_not_run(node: Node, prometheus: Prometheus) -> None:
    assert node.request("POST", "/projections/continuous?name=idle", 'fromStream("a").when({})', SCRIPT).status == 201
    index = Index(node).create(computed("rec => true"))
    with Receiver() as receiver:
        connector = Connector(node).create({"instanceTypeName": "http-sink", "url": receiver.url}).start()
        restart(node, has_sidecars=False)
        alerts = {f"{what}_stalled": f"Rill{what.title()}Stalled" for what in ("projection", "index", "connector")}
        names = [await_problem(node, prometheus, *each)["name"] for each in alerts.items()]
        assert names[0] in ("idle", "thrower") and names[1:] == [index.name, connector.id]
        restart(node, has_sidecars=True)
        for each in alerts.items():
            await_remedy(node, prometheus, *each)
        connector.stop()


def test_an_agent_that_cannot_be_asked(node: Node, prometheus: Prometheus) -> None:
    where = node, prometheus, "agent_silent", "RillAgentSilent"
    (node.data / "store/agent.socket").unlink()
    await_problem(*where)
    restart(node, has_sidecars=True)
    await_remedy(*where)


def test_a_gateway_that_hangs(node: Node, prometheus: Prometheus) -> None:
    """The settings are a copy, as those that rill is given, and their URL leads elsewhere."""
    config = node.data.with_name("given.json")
    config.write_text(json.dumps(json.loads(config_of(node).read_text()) | {"url": f"http://{prometheus.address}"}))
    os.kill(node.pid_of("rill-gateway"), signal.SIGSTOP)
    try:
        status, said = rillctl(config, "status", "--check")
        assert status == 1 and " not_serving: " in said and node.base in said, said
        prometheus.await_alert("RillNodeDown")
    finally:
        os.kill(node.pid_of("rill-gateway"), signal.SIGCONT)
    assert " not_serving: " not in rillctl(config, "status")[1]
    prometheus.await_end("RillNodeDown")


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
