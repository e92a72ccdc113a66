"""What clients and other nodes see of KurrentDB's settings."""

import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import grpc
import pytest

import groups
import tcp
from authority import DAY, Authority, Pair, openssl
from calls import Client, event, trailers
from events import basic
from node import START_SECONDS, Node, free_port, wait_until
from rillctl_client import rillctl
from users import call

GENEROUS_TIMEOUTS = "--projection-compilation-timeout=60000", "--projection-execution-timeout=60000"


@pytest.fixture
def start(launch: Callable, tmp_path: Path) -> Callable:
    return lambda *flags: launch(f"--db={tmp_path}/db", *flags)


def client_of(node: Node, root: Path | None = None) -> Client:
    return Client(f"{node.host}:{node.port}", certificate=root and root.read_bytes())


def as_pkcs12(pair: Pair, password: str) -> Path:
    path = pair.key.with_name("bundle.pfx")
    openssl("pkcs12", "-export", "-in", pair.certificate, "-inkey", pair.key, "-out", path,
            "-passout", f"pass:{password}")
    return path


def test_pings_follow_the_interval_and_not_the_timeout(start: Callable) -> None:
    node = start("--insecure", "--keep-alive-interval=1000", "--keep-alive-timeout=3600000")
    settings, ping = bytes.fromhex("000000 04 00 00000000"), bytes.fromhex("000008 06 00 00000000")
    with socket.create_connection((node.host, node.port), START_SECONDS) as connection:
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + settings)
        received = b""
        while ping not in received:
            assert (more := connection.recv(1024))
            received += more


def test_a_tcp_client_that_ignores_heartbeats_is_dropped(start: Callable) -> None:
    node = start("--insecure", "--ext-tcp-heartbeat-interval=200",
                 "--TcpPlugin:NodeHeartbeatTimeout=2000")
    with tcp.Connection(node.tcp_port, name=None) as connection:
        commands = [each.command for each in iter(connection.receive, None)]
    assert len(commands) > 1 and set(commands) == {tcp.HEARTBEAT}


def test_ops_manage_groups_by_http(start: Callable) -> None:
    node, ops = start("--disable-tls"), basic("ops", "changeit")
    assert [groups.command(node, method, "jobs", ops).status
            for method in ("PUT", "POST", "DELETE")] == [201, 200, 200]
    assert groups.command(node, "PUT", "jobs", ops, acl="$ops").status == 401


@pytest.mark.parametrize("flag, off", [
    ("--disable-admin-ui", {"/admin/scavenge/last", "/web/index.html", "/ui/cluster"}),
    ("--disable-stats-on-http", {"/stats/tcp", "/metrics"}), ("--disable-gossip-on-http", {"/gossip"}),
    ("--enable-atom-pub-over-http=false", {"/streams/s/0"})])
def test_a_part_of_http_can_be_turned_off(start: Callable, flag: str, off: set[str]) -> None:
    node = start("--insecure", flag)
    with client_of(node) as client:
        client.append("s", event())
        assert client.gossip().members
    for path in ("/admin/scavenge/last", "/web/index.html", "/stats/tcp", "/metrics", "/gossip",
                 "/streams/s/0", "/admin/purge"):
        assert node.request("GET", path).status == (404 if path in off else 200), path
    assert node.request("GET", "/ui/cluster").status == (404 if "/ui/cluster" in off else 302)


def test_projections_run_without_atompub_and_beyond_the_event_limit(start: Callable) -> None:
    node = start("--insecure", "--enable-atom-pub-over-http=false", "--run-projections=All",
                 "--max-append-event-size=1000", *GENEROUS_TIMEOUTS)
    source = "fromStream('in').when({$any: () => emit('out', 'big', {a: 'a'.repeat(2000)})})"
    assert node.request("POST", "/projections/continuous?name=p&emit=true", source,
                        {"Content-Type": "application/json"}).status == 201
    with tcp.Connection(node.tcp_port) as connection:
        connection.append("in", tcp.event())
        wait_until(lambda: connection.read("out").events, START_SECONDS, "it emits")


def test_gossip_can_require_sign_in(start: Callable) -> None:
    node = start("--disable-tls", "--override-anonymous-endpoint-access-for-gossip=false")
    assert (node.request("GET", "/gossip").status, call(node, "GET", "/gossip").status) == (401, 200)
    with client_of(node) as client, pytest.raises(grpc.RpcError) as refused:
        client.gossip()
    assert refused.value.code() == grpc.StatusCode.PERMISSION_DENIED


def test_http_caching_can_be_turned_off(start: Callable) -> None:
    node = start("--insecure", "--disable-http-caching")
    node.append("s", {})
    headers = node.request("GET", "/streams/s/0").headers
    assert headers["cache-control"] == "max-age=0, no-cache, must-revalidate"


@pytest.mark.parametrize("limit, by_http", [("append-size", 201), ("append-event-size", 413)])
def test_a_size_limit_applies_where_it_does_in_kurrentdb(
        start: Callable, limit: str, by_http: int) -> None:
    node = start("--insecure", f"--max-{limit}=1000")
    with client_of(node) as client, pytest.raises(grpc.RpcError) as refused:
        client.append("grpc", event(b"1" * 2000))
    assert trailers(refused.value)["exception"] == f"maximum-{limit}-exceeded"
    assert node.append("http", {"a": "a" * 2000}).status == by_http
    with tcp.Connection(node.tcp_port) as connection:
        connection.append("tcp", tcp.event(b"1" * 2000))
        assert len(connection.read("tcp").events) == 1


def test_the_scavenge_history_has_the_given_age(start: Callable) -> None:
    node = start("--insecure", "--scavenge-history-max-age=2")
    assert call(node, "POST", "/admin/scavenge").status == 200
    wait_until(lambda: call(node, "GET", "/streams/%24scavenges").status == 200, START_SECONDS,
               "it is recorded")
    assert call(node, "GET", "/streams/%24scavenges/metadata").json()["$maxAge"] == 2 * DAY


@pytest.mark.parametrize("has_key_file", [False, True])
def test_each_file_has_its_own_password(start: Callable, tmp_path: Path, has_key_file: bool) -> None:
    ca, key = Authority(tmp_path), tmp_path / "key"
    pair = ca.node()
    openssl("pkcs8", "-topk8", "-in", pair.key, "-out", key, "-passout", "pass:two")
    node = start(f"--certificate-file={as_pkcs12(pair, 'one')}", "--certificate-password=one",
                 f"--certificate-private-key-file={key if has_key_file else ''}",
                 "--certificate-private-key-password=two")
    with client_of(node, ca.root) as client:
        assert client.gossip().members


@pytest.mark.parametrize("has_expired", [False, True], ids=["missing", "expired"])
def test_the_dev_certificate_is_written_and_outlasts_the_store(
        start: Callable, tmp_path: Path, has_expired: bool) -> None:
    if has_expired:
        as_pkcs12(Authority(tmp_path).node(expires=time.time() - DAY), "").rename(tmp_path / "dev.pfx")
    flags = "--dev", "--mem-db", f"--dev-cert-path={tmp_path}/dev.pfx"
    assert start(*flags).stop() == 0
    root = (tmp_path / "dev.crt").rename(tmp_path / "trusted")
    with client_of(start(*flags), root) as client:
        assert client.gossip().members
    assert (tmp_path / "dev.crt").read_bytes() == root.read_bytes()


def test_a_node_without_client_auth_can_be_admitted(launch: Callable, tmp_path: Path) -> None:
    ca, ports = Authority(tmp_path), [free_port(), free_port()]
    renewed = ca.issue("node", "extendedKeyUsage=serverAuth\nsubjectAltName=IP:127.0.0.1")
    nodes = [launch(f"--db={tmp_path}/{port}", "--cluster-size=2", f"--node-port={port}",
                    f"--replication-port={free_port()}", f"--gossip-seed=127.0.0.1:{other}",
                    f"--certificate-file={pair.certificate}",
                    f"--certificate-private-key-file={pair.key}",
                    f"--trusted-root-certificates-path={ca.root}",
                    "--disable-client-auth-eku-validation", until="")
             for pair, port, other in zip((ca.node(), renewed), ports, reversed(ports))]
    for node in nodes:
        node.await_line("master: https")


@pytest.mark.parametrize("timeout, heartbeat", [(1300, 1000), (60_000, 2500)])
def test_replication_heartbeats_set_the_election_timeout(
        what_if: Callable, timeout: int, heartbeat: int) -> None:
    outcome = what_if("--insecure", "--cluster-size=3", "--gossip-seed=b:1",
                      f"--int-tcp-heartbeat-timeout={timeout}")
    assert outcome.settings["cluster"]["heartbeat_ms"] == heartbeat


def test_a_projection_faults_at_the_given_state_size(start: Callable) -> None:
    node = start("--insecure", "--run-projections=All", "--max-projection-state-size=100",
                 *GENEROUS_TIMEOUTS)
    node.append("in", {})
    source = "fromStream('in').when({$any: () => ({a: 'a'.repeat(200)})})"
    assert node.request("POST", "/projections/continuous?name=p", source,
                        {"Content-Type": "application/json"}).status == 201
    wait_until(lambda: "Faulted" in call(node, "GET", "/projection/p").json()["status"],
               START_SECONDS, "it faults")


@pytest.mark.parametrize("level, ours", [("NoCompression", "off"), ("1", "fastest")])
def test_the_compression_level_is_a_name_or_a_number(what_if: Callable, level: str, ours: str) -> None:
    assert what_if("--dev", f"--compression-level={level}").settings["grpc_compression"] == ours


def test_a_connection_beyond_kestrels_limit_waits_for_another_to_end(launch: Callable, tmp_path: Path) -> None:
    node = launch(f"--db={tmp_path}/db", "--insecure", "--no-connector", Kestrel__Limits__MaxConcurrentConnections=1)
    with client_of(node) as first:
        assert first.gossip().members
        second = socket.create_connection((node.host, node.port), START_SECONDS)
        second.sendall(b"GET /ping HTTP/1.0\r\n\r\n")
        node.await_line("limit: reached: connections")
    with second:
        assert second.recv(12).endswith(b" 200")


@pytest.mark.parametrize("limit", ["append-size", "append-event-size"])
def test_grpc_counts_the_event_type_as_utf16(start: Callable, limit: str) -> None:
    kind = "type\N{EURO SIGN}\N{GRINNING FACE}"
    room = 1000 - len(kind.encode("utf-16-le"))
    with client_of(start("--insecure", f"--max-{limit}=1000")) as client:
        client.append("s", event(b"1" * room, kind))
        with pytest.raises(grpc.RpcError) as refused:
            client.append("s", event(b"1" * (room + 1), kind))
    assert trailers(refused.value)["exception"] == f"maximum-{limit}-exceeded"


def test_statistics_are_written_to_a_stream(start: Callable) -> None:
    node = start("--disable-tls", "--write-stats-to-db", "--stats-period-sec=1")
    stream = f"/streams/%24stats-{node.host}:{node.port}"
    wait_until(lambda: call(node, "GET", f"{stream}/1").status == 200, START_SECONDS, "there are two")
    assert call(node, "GET", f"{stream}/1").json().keys() == call(node, "GET", "/stats?group=false").json().keys()
    assert call(node, "GET", f"{stream}/metadata").json() == {"$maxAge": 10 * DAY}


def projector_command(node: Node) -> list[str]:
    children = Path(f"/proc/{node.process.pid}/task/{node.process.pid}/children").read_text().split()
    commands = (Path(f"/proc/{pid}/cmdline").read_text() for pid in children)
    return next((each.split("\0")[:-1] for each in commands if "rill-projector" in each), [])


def test_a_transient_projection_expires_unless_it_is_read(start: Callable) -> None:
    """The setting is in minutes, so the test runs rill's command again with a shorter time."""
    first = start("--insecure", "--run-projections=All", "--projections-query-expiry=2", *GENEROUS_TIMEOUTS)
    wait_until(lambda: projector_command(first), START_SECONDS, "the projector runs")
    command = projector_command(first)
    assert command[-2:] == ["--query-expiry", "120000"] and first.stop() == 0
    node = start("--insecure")

    def exists(path: str) -> bool:
        return call(node, "GET", f"/projection/{path}").status == 200

    with subprocess.Popen([*command[:-1], "4000", "--url", node.base]) as projector:
        try:
            wait_until(lambda: call(node, "GET", "/info").json()["projectionsMode"] == "All", START_SECONDS, "it serves")
            for mode, name in ("onetime", "lasting"), ("transient", "read"), ("transient", "idle"):
                assert node.request("POST", f"/projections/{mode}?name={name}", "fromStream('in').when({$any() {}})",
                                    {"Content-Type": "application/json"}).status == 201
            wait_until(lambda: exists("read/state") and not exists("idle"), START_SECONDS, "it expires")
            assert exists("read") and exists("lasting")
        finally:
            projector.terminate()


def test_rillctl_follows_a_reference_to_the_certificates_password(launch: Callable, tmp_path: Path) -> None:
    variables = {"KURRENTDB_CERTIFICATE_PASSWORD": "${env:SECRET}", "SECRET": "one"}
    launch(f"--db={tmp_path}/db", f"--certificate-file={as_pkcs12(Authority(tmp_path).node(), 'one')}", **variables)
    done = rillctl("", "streams", "--data", tmp_path / "db/rill", RILL_USER="admin", RILL_PASSWORD="changeit",
                   **variables)
    assert done.returncode == 0, done.stderr
