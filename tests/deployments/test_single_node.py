"""One node, started with nothing but the settings of a KurrentDB deployment."""

import json
import subprocess

import pytest

import tcp
from node import START_SECONDS, wait_until

PLAIN = "kurrentdb://127.0.0.1:2113?tls=false"
PROJECTED = {"append": "ok", "project": {"n": 1}}


def secure(credentials="admin:changeit@", ca="certs/ca/ca.crt"):
    return f"kurrentdb://{credentials}localhost:2113?tlsCaFile={ca}"


def get(container, path):
    done = container.execute("curl", "-sS", "--fail", "http://db:2113" + path)
    assert done.returncode == 0, f"{path}: {done.stderr}"
    return done.stdout


def test_flags_alone_start_a_node_that_runs_projections(compose):
    assert compose("flags").up().client(PLAIN, "append", "project") == PROJECTED


def test_a_node_is_ready_for_every_usual_wait_once_it_logs_that_it_leads(compose):
    deployment = compose("insecure")
    db = deployment.start(*deployment.services)
    wait_until(lambda: "IS LEADER... SPARTA!" in db.output, START_SECONDS, "it leads")
    assert db.is_healthy()
    for path in "/health/live", "/stats", "/ping", "/gossip", "/web/index.html":
        get(db, path)
    assert json.loads(get(db, "/info"))["state"] == "leader"
    assert deployment.client(PLAIN, "last_of_all") == {"last_of_all": 1}


def test_a_client_that_waits_only_for_the_open_port_is_served(compose):
    deployment = compose("insecure")
    db = deployment.start(*deployment.services)
    done = db.execute("bash", "-c", """
        until : </dev/tcp/db/2113; do sleep 0.01; done 2>/dev/null
        curl -sS --fail 'http://db:2113/streams/$all' -H 'Accept: application/json'""")
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("file", ["version-5", "version-21"])
def test_the_settings_of_older_versions_serve_tcp_clients(compose, file):
    compose(file).up()
    with tcp.Connection(1113, who=tcp.ADMIN) as connection:
        connection.append("order-1", tcp.event(b'{"n": 1}'))
        assert tcp.data_of(connection.read("order-1").events) == [b'{"n": 1}']


def test_a_node_of_version_5_calls_itself_master(compose):
    db = compose("version-5").up()["db"]
    wait_until(lambda: json.loads(get(db, "/info"))["state"] == "master",
               START_SECONDS, "it is master")


def test_discovery_leads_to_the_mapped_port(compose):
    results = compose("mapped-port").up().client(
        "kurrentdb+discover://127.0.0.1:32113?tls=false", "append", "members")
    assert results == {"append": "ok", "members": {"localhost:32113": "NODE_STATE_LEADER"}}


def test_certificates_of_es_gencert_serve_clients_and_projections(compose, make_certificates):
    make_certificates("db")
    deployment = compose("tls").up()
    assert deployment.client(secure("admin:first-secret@"), "append", "project") == PROJECTED


def test_a_secure_node_refuses_clients_without_its_password(compose, make_certificates):
    make_certificates("db")
    deployment = compose("tls").up()
    anonymous = deployment["db"].execute("curl", "-ksi", "https://db:2113/streams/order-1")
    assert anonymous.stdout.split()[1] == "401"
    assert "Unauthenticated" in deployment.client(secure(), "count")["count"]


@pytest.fixture
def pkcs12(make_certificates):
    folder = make_certificates("db")
    subprocess.run(["openssl", "pkcs12", "-export", "-in", "db/node.crt", "-inkey",
                    "db/node.key", "-passout", "pass:two words", "-out", "node.p12"],
                   cwd=folder, check=True)
    (folder / "node.p12").chmod(0o644)


def test_a_pkcs12_file_serves_clients(compose, pkcs12):
    compose("pkcs12").up().assert_serves(secure())


@pytest.mark.parametrize("prefix", ["KURRENTDB", "EVENTSTORE"])
def test_rillctl_trusts_a_pkcs12_file_without_its_authority(docker, pkcs12, prefix):
    docker(f"docker run --name db -v ./certs:/certs -e {prefix}_CERTIFICATE_FILE=/certs/node.p12 "
           f"-e '{prefix}_CERTIFICATE_PASSWORD=two words' -e RILL_PASSWORD=changeit rill")
    assert "ops" in docker("docker exec db rillctl user list --user admin")


def test_dev_mode_serves_clients_that_trust_its_certificate(compose):
    compose("dev").up().assert_serves(secure(ca="volumes/data/rill/certificates/ca.crt"))
