"""The files of deploy/, with the connection strings that they and the manual give."""

import re
import shutil

import pytest

import compose_file
from node import SOURCE
from stateful_set import StatefulSet

RETRIES = "&maxDiscoverAttempts=300"  # until a leader is elected
PROJECTED = {"append": "ok", "project": {"n": 1}}


@pytest.fixture
def shipped(tmp_path):
    return shutil.copytree(SOURCE / "deploy", tmp_path / "deploy",
                           ignore=shutil.ignore_patterns("certs"))


def connection_in(path):
    return re.search(r"kurrentdb://\S+", path.read_text())[0]


def test_the_compose_file_for_one_node(deploy, shipped):
    path = shipped / "single-node/compose.yaml"
    deployment = deploy(compose_file.read(path, {}), path.parent).up()
    assert deployment.client(connection_in(path), "append", "project") == PROJECTED


def test_the_compose_file_for_three_nodes(deploy, shipped):
    path = shipped / "cluster/compose.yaml"
    passwords = {"ADMIN_PASSWORD": "first-secret", "OPS_PASSWORD": "second-secret"}
    connection = connection_in(path).replace("PASSWORD", "first-secret") + RETRIES
    deployment = deploy(compose_file.read(path, passwords), path.parent).up()
    assert deployment.client(connection, "append", "project") == PROJECTED
    assert deployment["node1"].execute("ls", "/certs/ca").stdout == "ca.crt\n"
    deployment.down()
    deployment.up().assert_serves(connection, earlier=1)


def test_the_stateful_set(deploy, shipped, make_certificates, tmp_path):
    certs = make_certificates("rill,rill.default.svc,*.rill.default.svc")
    files = {"tls.crt": "rill/node.crt", "tls.key": "rill/node.key", "ca.crt": "ca/ca.crt"}
    pods = StatefulSet(shipped / "kubernetes/rill.yaml", {
        "rill-tls": {key: (certs / path).read_text() for key, path in files.items()},
        "rill-passwords": {"admin": "first-secret", "ops": "second-secret"}}).pods()
    connection = ("kurrentdb+discover://admin:first-secret@rill.default.svc:2113"
                  "?tlsCaFile=certs/ca/ca.crt" + RETRIES)
    deployment = deploy(pods, tmp_path).up()
    assert deployment.client(connection, "append", "project") == PROJECTED
    assert "rill-2.rill.default.svc" in deployment["rill-0"].execute("rillctl", "cluster").stdout
    deployment.down()
    deployment.up().assert_serves(connection, earlier=1)
