"""Which client certificates name a user to the worker."""

import queue
import shutil
import ssl
import time

import pytest

import http2
import tcp
from authority import DAY, Authority
from node import wait_until


@pytest.fixture
def roots(tmp_path, authority):
    """A folder with a link to the root, and what else may lie beside it."""
    (folder := tmp_path / "roots").mkdir()
    (folder / "ca.crt").symlink_to(authority.root)
    (folder / "gone.crt").symlink_to("nowhere")
    (folder / "..data").mkdir()
    shutil.copy(authority.own.key, folder / "ca.key")
    shutil.copy(authority.own.key, folder / "ca-key.pem")
    return folder


@pytest.fixture
def gateway(make_secure, authority, roots):
    return make_secure(tls=authority.section(ca_file=roots, client_certificates=True))


@pytest.fixture
def login_of(worker):
    """login_of(gateway, pair) is what the worker is told, or None."""
    told = queue.Queue()
    worker.handlers["/who"] = lambda request: told.put(request.parameters)

    def ask(gateway, pair, **how):
        with gateway.connect(user=pair, **how) as client:
            client.sendall(http2.PREFACE + http2.frame(http2.SETTINGS) + http2.frame(
                http2.HEADERS, http2.END_HEADERS | http2.END_STREAM, 1, http2.fields("/who")))
            client.recv(1)
            return told.get(timeout=60).get("SSL_CLIENT_S_DN_CN")
    return ask


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_the_common_name_is_the_login(gateway, authority, login_of, version):
    assert login_of(gateway, authority.user("zoë"), version=version) == "zoë"


def test_a_certificate_is_optional(gateway, login_of):
    assert login_of(gateway, None) is None


def test_certificates_count_only_with_the_setting(make_secure, authority, login_of):
    assert login_of(make_secure(), authority.user("anna")) is None


@pytest.mark.parametrize("name, extensions, cause", [
    ("admin", "extendedKeyUsage=clientAuth,serverAuth", "not serverAuth"),
    ("admin", "basicConstraints=CA:FALSE", "must have clientAuth"),
    ("anna/CN=admin", "extendedKeyUsage=clientAuth", "exactly one common name")])
def test_other_certificates_name_nobody(gateway, login_of, name, extensions, cause):
    assert login_of(gateway, gateway.authority.issue(name, extensions)) is None
    assert cause in gateway.output


def test_a_client_need_not_send_the_nodes_intermediate(make_secure, authority, login_of):
    middle = Authority(authority.folder, "middle", authority)
    node = middle.node()
    node.certificate.write_text(node.certificate.read_text() + middle.own.certificate.read_text())
    gateway = make_secure(tls=middle.section(node, client_certificates=True))
    assert login_of(gateway, middle.user("anna")) == "anna"


def test_an_unknown_root_of_the_same_name_fails_the_handshake(gateway, login_of, tmp_path):
    with pytest.raises(ssl.SSLError, match="unknown ca"):
        login_of(gateway, Authority(tmp_path).user("admin"))


def test_another_trusted_root_names_nobody(gateway, login_of, roots, tmp_path):
    other = Authority(tmp_path, "other")
    shutil.copy(other.root, roots / "other.pem")
    gateway.await_metric('tls_reloads_total{outcome="completed"}', 1)
    assert login_of(gateway, other.user("admin")) is None
    assert "its root is not that of the node" in gateway.output


def test_an_expired_certificate_fails_the_handshake(gateway, authority, login_of):
    with pytest.raises(ssl.SSLError, match="certificate expired"):
        login_of(gateway, authority.user("anna", expires=time.time() - DAY))
    wait_until(lambda: "certificate has expired" in gateway.output, 60, "it is logged")


def test_a_connection_ends_when_its_certificate_expires(gateway, authority):
    def connect():
        """None if the machine was too slow for this certificate."""
        context = authority.context(authority.user("anna", expires=time.time() + 1))
        try:
            return tcp.Connection(gateway.tcp_port, tls=context)
        except (OSError, AssertionError):
            return None

    with wait_until(connect, 60, "it connects") as connection:
        def has_ended():
            try:
                return connection.send(tcp.PING) and not connection.receive()
            except ssl.SSLError:
                return True

        wait_until(has_ended, 60, "it ends")
