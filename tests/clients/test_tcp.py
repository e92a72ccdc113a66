"""Node's client of the TCP protocol: the newest, and one that knows only Event Store 4 and 5.

The scenarios stand in node/tcp.mjs; the examples of docs/tcp-clients.md run as they are printed.
"""

import re
import socket
import subprocess

import pytest

from applications import HERE, SECONDS, needs, program
from events import new_name, started
from node import SOURCE, Node, free_port, wait_until

NEW, OLD = "node-eventstore-client", "node-eventstore-client-0.2"
PRINTED = dict(re.findall(r"^```(\w+)\n(.*?)^```$",
                          (SOURCE / "docs/tcp-clients.md").read_text(), re.M | re.S))


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tcp")
    with started(Node(folder / "data", tcp=True, password_cost=1)) as shared:
        yield shared


def command(package, scenario, node, port=None):
    needs(HERE / "node/node_modules" / package)
    return [program("node", "nodejs"), HERE / "node/tcp.mjs", package, scenario,
            str(port or node.tcp_port), str(node.port)]


def run(words, **more):
    done = subprocess.run(words, capture_output=True, text=True, timeout=2 * SECONDS,
                          check=False, **more)
    assert done.returncode == 0, done.stderr
    return done.stdout


@pytest.mark.parametrize("package", [NEW, OLD])
@pytest.mark.parametrize("scenario", [
    "what is written is read", "errors have their names", "a transaction is one append",
    "catching up loses and repeats nothing while two protocols write",
    "catching up goes on behind any checkpoint", "a group's messages are acknowledged",
    "the node is found by gossip"])
def test_a_scenario(package, scenario, node):
    run(command(package, scenario, node))


def test_catch_up_subscriptions_go_on_across_a_restart(node):
    with subprocess.Popen(command(NEW, "across a restart", node), stdout=subprocess.PIPE,
                          text=True) as application:
        try:
            assert application.stdout.readline() == "restart\n"
            node.stop()
            node.start()
            assert application.wait(2 * SECONDS) == 0
        finally:
            application.kill()


def test_the_program_of_the_page_runs(node, tmp_path):
    needs(HERE / "node/node_modules" / NEW)
    (tmp_path / "node_modules").symlink_to(HERE / "node/node_modules")
    (tmp_path / "order.mjs").write_text(PRINTED["js"].replace("1113", str(node.tcp_port))
                                        .replace("rental-23", new_name("rental")))
    assert run([program("node", "nodejs"), "order.mjs"], cwd=tmp_path) == (
        'rental-started {"total":19.9}\n')


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def test_haproxy_does_tls_as_the_page_says(node, tmp_path):
    port, pair = free_port(), tmp_path / "pair.pem"
    pair.write_text(run([program("openssl"), "req", "-x509", "-newkey", "ec", "-pkeyopt",
                         "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=localhost",
                         "-keyout", "-"]))
    (tmp_path / "haproxy.cfg").write_text(
        PRINTED["haproxy"].replace(" :1115", f" 127.0.0.1:{port}")
        .replace(":1113 ", f":{node.tcp_port} ").replace("/etc/haproxy/rill.pem", str(pair)))
    with subprocess.Popen([program("haproxy", "/usr/sbin/haproxy"), "-db", "-f",
                           tmp_path / "haproxy.cfg"]) as proxy:
        try:
            wait_until(lambda: listens(port), SECONDS, "HAProxy listens")
            run(command(NEW, "with TLS", node, port))
        finally:
            proxy.kill()
