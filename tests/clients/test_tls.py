"""Official clients sign in at a node that has a certificate."""

import pytest

from authority import Authority
from events import started
from secure_node import SecureNode
from test_streams import event, ids, written
from test_tcp import NEW, command, run


@pytest.fixture(scope="session")
def secure_node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tls")
    with started(SecureNode(folder / "data", Authority(folder), tcp=True, password_cost=1,
                            sign_in="required")) as shared:
        yield shared


@pytest.fixture(scope="session")
def address(secure_node):
    return f"127.0.0.1:{secure_node.port}?tls=true&tlsCaFile={secure_node.authority.root}"


def assert_served(application):
    sent = event()
    assert ids(application.read(written(application, sent))) == [sent["id"]]


def test_with_a_password(start, address):
    assert_served(start(f"esdb://admin:changeit@{address}"))


def test_with_a_users_certificate(start, secure_node, address, language):
    """The Python clients insist on a password beside it."""
    who = "admin:changeit@" if language.startswith("python") else ""
    certificate, key = secure_node.authority.user("admin")
    assert_served(start(f"esdb://{who}{address}&userCertFile={certificate}&userKeyFile={key}"))


def test_by_the_tcp_protocol(secure_node):
    run(command(NEW, "with TLS", secure_node))
