"""The node's certificate: its formats, what is said of a bad one, reloads, and expiry."""

import os
import shutil
import signal
import subprocess
import time

import pytest

import tcp
from authority import DAY, Authority, openssl
from node import wait_until
from secured import SecureGateway

RELOADS = 'tls_reloads_total{outcome="completed"}'
BOM = b"\xef\xbb\xbf"
P12 = "pkcs12 -export -in chain.crt -inkey node.key"
CONVERSIONS = {
    "pkcs1.key": "rsa -in node.key -traditional",
    "pkcs1-secret.key": "rsa -in node.key -traditional -des3 -passout pass:sésame",
    "secret.key": "pkcs8 -topk8 -in node.key -passout pass:sésame",
    "der.key": "pkey -in node.key -outform DER",
    "der-secret.key": "pkcs8 -topk8 -in node.key -outform DER -passout pass:sésame",
    "other.der": "x509 -in other.crt -outform DER",
    "open.p12": f"{P12} -passout pass:",
    "secret.p12": f"{P12} -passout pass:sésame",
    "legacy.p12": f"{P12} -legacy -passout pass:sésame",
}


@pytest.fixture(scope="module")
def files(tmp_path_factory, authority):
    """files(certificate, key, password, ca) is a section.  Clients need the intermediate."""
    folder = tmp_path_factory.mktemp("files")
    middle = Authority(folder, "middle", authority)
    own, key = (path.read_bytes() for path in middle.node(rsa=True))
    other, other_key = (path.read_bytes() for path in authority.node())
    issuer = middle.own.certificate.read_bytes()
    for name, content in {
            "chain.crt": own + issuer, "node.key": key, "all.pem": key + issuer + own,
            "other.crt": other, "other.key": other_key, "cut.crt": own + issuer[:200],
            "windows.pem": (BOM + own + BOM + issuer + BOM + key).replace(b"\n", b"\r\n"),
            "indented.pem": (own + issuer + key).replace(b"\n", b"\n  "),
            "cr.pem": (own + issuer + key).replace(b"\n", b"\r"),
            "wide.crt": own.decode().encode("utf-16"), "empty": b"",
            "password": BOM + "sésame\r\n".encode(), "wrong": b"barley"}.items():
        (folder / name).write_bytes(content)
    for name, command in CONVERSIONS.items():
        openssl(*command.split(), "-out", name, folder=folder)
    (folder / "folder").mkdir()
    os.mkfifo(folder / "fifo")
    keys = ["certificate_file", "key_file", "password_file", "ca_file"]
    return lambda *names: {key: folder / name for key, name in zip(keys, names) if name != "-"}


@pytest.fixture
def refusal(worker, authority):
    def start(section):
        done = subprocess.run(SecureGateway(worker, authority, section).command, text=True,
                              capture_output=True, timeout=60, check=False)
        assert done.returncode == os.EX_CONFIG, done.stderr
        return done.stderr
    return start


@pytest.mark.parametrize("names", [
    "chain.crt node.key", "all.pem", "windows.pem", "indented.pem", "chain.crt pkcs1.key",
    "chain.crt pkcs1-secret.key password", "chain.crt secret.key password", "chain.crt der.key",
    "chain.crt der-secret.key password", "other.der other.key", "open.p12", "open.p12 - password",
    "secret.p12 - password", "legacy.p12 - password", "cr.pem"])
def test_a_format_is_read(make_secure, files, names):
    assert make_secure(tls=files(*names.split())).common_name() == "node"


def test_the_password_may_be_in_the_environment(make_secure, files, monkeypatch):
    monkeypatch.setenv("RILL_TLS_PASSWORD", "sésame")
    assert make_secure(tls=files("secret.p12")).common_name() == "node"


@pytest.mark.parametrize("names, sentence", [
    ("missing", "missing: No such file"),
    ("empty", "empty: it is empty"),
    ("folder", "folder: it is a folder"),
    ("fifo", "fifo: it is not a regular file"),
    ("wide.crt node.key", "wide.crt: it is in UTF-16"),
    ("node.key chain.crt", "node.key: it has no certificate"),
    ("cut.crt node.key", "cut.crt: one of its PEM blocks is damaged"),
    ("chain.crt", "chain.crt: it has no private key"),
    ("chain.crt other.crt", "other.crt: it has no private key"),
    ("chain.crt other.key", "chain.crt: it does not match the private key"),
    ("chain.crt secret.key", "secret.key: the key is encrypted"),
    ("chain.crt secret.key wrong", "secret.key: the password is wrong"),
    ("secret.p12", "secret.p12: the key is encrypted"),
    ("secret.p12 - wrong", "secret.p12: the password is wrong"),
    ("secret.p12 - missing", "missing: No such file"),
    ("all.pem - - folder", "folder: it has no .crt"),
    ("all.pem - - node.key", "node.key: it has no certificate")])
def test_a_bad_file_stops_the_start(refusal, files, names, sentence):
    assert sentence in refusal(files(*names.split()))


def test_client_certificates_need_the_nodes_own_root(refusal, authority, tmp_path):
    section = authority.section(ca_file=Authority(tmp_path).root, client_certificates=True)
    assert "client certificates need the root of" in refusal(section)


def test_sighup_reloads(make_secure):
    gateway = make_secure()
    gateway.process.send_signal(signal.SIGHUP)
    gateway.await_metric(RELOADS, 1)


def test_sighup_is_harmless_without_a_certificate(gateway):
    gateway.process.send_signal(signal.SIGHUP)
    wait_until(lambda: "no certificate to reload" in gateway.output, 60, "it is logged")


def test_a_swapped_link_is_noticed_and_open_connections_go_on(make_secure, authority, tmp_path):
    """That is how Kubernetes updates a secret."""
    (tmp_path / "..data").symlink_to(authority.node("old").key.parent)
    for name in ("own.crt", "own.key"):
        (tmp_path / name).symlink_to(f"..data/{name}")
    gateway = make_secure(tls={"certificate_file": "own.crt", "key_file": "own.key"})
    with tcp.Connection(gateway.tcp_port, tls=authority.context()) as connection:
        (tmp_path / "..next").symlink_to(authority.node("new").key.parent)
        (tmp_path / "..next").rename(tmp_path / "..data")
        gateway.await_metric(RELOADS, 1)
        assert gateway.common_name() == "new"
        assert connection.ask(tcp.PING).command == tcp.PONG


def test_half_a_new_pair_keeps_the_old_one(make_secure, authority):
    old, new = authority.node("old"), authority.node("new")
    gateway = make_secure(tls=authority.section(old))
    shutil.copy(new.certificate, old.certificate)
    gateway.process.send_signal(signal.SIGHUP)
    gateway.await_metric('tls_reloads_total{outcome="failed"}', 1)
    assert "the previous certificate stays in use" in gateway.output
    assert gateway.common_name() == "old"
    shutil.copy(new.key, old.key)
    gateway.await_metric(RELOADS, 1)
    assert gateway.common_name() == "new"


@pytest.mark.parametrize("days, warnings", [(40, []), (20, ["expires"]), (-1, ["expired"])])
def test_expiry_is_reported(make_secure, authority, days, warnings):
    expires = int(time.time()) + days * DAY
    gateway = make_secure(tls=authority.section(authority.node(expires=expires)))
    assert gateway.metrics()["tls_certificate_expiry_timestamp_seconds"] == expires
    assert [line.split()[-3] for line in gateway.output.splitlines()
            if "warn tls" in line] == warnings
