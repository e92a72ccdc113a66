"""With use_tls, one certificate serves a node's clients and admits it to the cluster."""

import shutil
import signal

import pytest

import projections
from authority import Authority
from lab import CALM, HTTPS_PORT
from members import (address, await_cluster, await_log, await_stream, configure, listed,
                     update_settings)
from node import SOURCE
from rillctl_client import rillctl, said

NODEJS = shutil.which("nodejs") or shutil.which("node")


@pytest.fixture
def authority(tmp_path):
    return Authority(tmp_path)


def launch(node, tls, **section):
    nodes = node.lab.nodes
    configure(node, gossip_seeds=[f"{each.host}:{HTTPS_PORT}" for each in nodes],
              size=len(nodes), use_tls=True, **section)
    update_settings(node, tls=tls, url=f"https://{node.host}:{HTTPS_PORT}")
    node.launch()


def test_a_wildcard_admits_nodes_with_their_own_names(make_lab, authority):
    """As from a public CA, the certificates are for servers only."""
    nodes = make_lab(count=2).nodes
    for name, node in zip(["a.rill.test", "b.rill.test"], nodes):
        pair = authority.issue(name, f"extendedKeyUsage=serverAuth\nsubjectAltName=DNS:{name}")
        launch(node, authority.section(pair, ca_file=str(authority.root.parent)),
               common_name="*.rill.test")
    await_cluster(nodes).store_event("after", {})
    await_stream(nodes, "after")


@pytest.mark.parametrize("flaw, why", [("name", "does not have the nodes' common name"),
                                       ("CA", "unable to get local issuer certificate")])
def test_a_node_stays_out_until_its_certificate_is_replaced(make_lab, authority, tmp_path,
                                                            flaw, why):
    member, stranger = nodes = make_lab(count=2).nodes
    wrong = authority.node("admin") if flaw == "name" else Authority(tmp_path, "other").node()
    launch(member, authority.section())
    launch(stranger, authority.section(wrong))
    await_log(member, why)
    assert address(stranger) not in listed(member)

    right, custodian = authority.node(), stranger.pids_of("custodian")
    shutil.copy(right.certificate, wrong.certificate)
    await_log(stranger, "cluster: keeping the previous certificates")
    shutil.copy(right.key, wrong.key)
    await_cluster(nodes)
    assert stranger.pids_of("custodian") == custodian


def test_a_node_does_not_start_with_a_users_certificate(make_lab, authority):
    node, = make_lab(count=1).nodes
    launch(node, authority.section(authority.user("node")))
    await_log(node, "cannot identify this node: its certificate lacks the key usage serverAuth")


@pytest.mark.skipif(NODEJS is None, reason="nodejs is not installed")
def test_rillctl_and_the_projector_need_only_rill_json(make_lab, authority):
    """The certificates do not name the nodes' addresses."""
    nodes = make_lab(count=2, **CALM).nodes
    for node in nodes:
        launch(node, authority.section())
    master = await_cluster(nodes)
    replica, = set(nodes) - {master}
    program = master.keep(NODEJS, SOURCE / "projector/rill-projector.mjs",
                          "--config", master.config)
    try:
        await_log(master, "serves https://")
        projections.make(master, "count", "fromStream('s')" + projections.COUNT)
        assert said(rillctl("", "append", "s", text="{}", RILL_CONFIG=replica.config)) == ["0@s"]
        projections.await_state(master, "count", {"n": 1})
    finally:
        program.stop(signal.SIGTERM)
