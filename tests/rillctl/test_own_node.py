"""rillctl and rill-projector recognize their own node by the tls section of rill.json."""

import contextlib
import json
import shutil
import socketserver
import ssl
import subprocess
import threading

import pytest

from authority import Authority, openssl
from node import SOURCE, Node, wait_until
from projections import COUNT
from rillctl_client import SECONDS, assert_refused, environment, rillctl, said

NODEJS = shutil.which("nodejs") or shutil.which("node")
NAME = "node.rill.test"  # never looked up: the programs get --url
TRIES = 3  # of the projector, which reads the roots after its first


class Server(socketserver.TCPServer):
    """Notes for each connection whether a request came, and the client's certificate."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), None)
        self.base = f"https://127.0.0.1:{self.server_address[1]}"
        self.requests, self.context, self.peer = [], None, None

    def present(self, pair):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*pair)
        self.context, self.requests = context, []

    def finish_request(self, request, _):
        requests, context, received = self.requests, self.context, b""
        with contextlib.suppress(OSError), context.wrap_socket(request, True) as connection:
            self.peer = connection.getpeercert()
            received = connection.recv(65536)
            connection.sendall(b"HTTP/1.0 404 Not Found\r\nContent-Length: 0\r\n\r\n")
        requests.append(received != b"")

    def is_trusted(self, tries=1):
        wait_until(lambda: any(self.requests) or len(self.requests) >= tries, SECONDS,
                   "the client connects")
        return any(self.requests)


@pytest.fixture
def server():
    with Server() as made:
        threading.Thread(target=made.serve_forever, args=[0.01], daemon=True).start()
        yield made
        made.shutdown()


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("authority"))


def issue(authority, name=NAME):
    return authority.issue("node", f"subjectAltName=DNS:{name}")


def write_config(folder, url=f"https://{NAME}", **section):
    path = folder / "rill.json"
    path.write_text(json.dumps({"data": ".", "url": url, "tls": section}, default=str))
    return path


@contextlib.contextmanager
def projector(server, config, **variables):
    if not NODEJS:
        pytest.skip("nodejs is not installed")
    with subprocess.Popen([NODEJS, SOURCE / "projector/rill-projector.mjs", "--config", config,
                           "--url", server.base], env=environment(server, **variables)) as process:
        try:
            yield
        finally:
            process.kill()


@pytest.fixture(params=["rillctl", "projector"])
def trusts(request, server, tmp_path):
    """Whether the program, with this tls section, sends anything to the server."""
    def run(variables=None, **section):
        config = write_config(tmp_path, **section)
        if request.param == "rillctl":
            rillctl(server, "streams", RILL_CONFIG=config, **variables or {})
            return server.is_trusted()
        with projector(server, config, **variables or {}):
            return server.is_trusted(TRIES)
    return run


@pytest.mark.parametrize("form", ["PEM", "DER"])
def test_the_certificate_alone_is_enough(trusts, server, authority, tmp_path, form):
    server.present(pair := issue(authority, "any.rill.test"))
    openssl("x509", "-in", pair.certificate, "-outform", form, "-out", tmp_path / "own")
    assert trusts(certificate_file="own", key_file="missing")


@pytest.mark.parametrize("options, password", [
    ([], {"password_file": "password"}),
    (["-legacy"], {"variables": {"RILL_TLS_PASSWORD": "secret"}})])
def test_it_may_be_in_pkcs12(trusts, server, authority, tmp_path, options, password):
    server.present(pair := issue(authority))
    (tmp_path / "password").write_bytes(b"secret\r\n")
    openssl("pkcs12", "-export", *options, "-in", pair.certificate, "-inkey", pair.key,
            "-passout", "pass:secret", "-out", tmp_path / "own.p12")
    assert trusts(certificate_file="own.p12", **password)


def test_without_the_file_the_chain_and_the_urls_name_count(trusts, server, authority):
    server.present(issue(authority))
    assert trusts(certificate_file="missing", ca_file=authority.root.parent)


def test_a_certificate_of_the_ca_for_the_address_counts(trusts, server, authority):
    server.present(authority.node())
    assert trusts(**authority.section(issue(authority)))


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
def test_another_server_of_the_same_ca_gets_nothing(trusts, server, authority, version):
    server.present(issue(authority, "other.rill.test"))
    server.context.maximum_version = version
    assert not trusts(**authority.section(issue(authority)))


def test_the_right_name_from_another_ca_gets_nothing(trusts, server, authority, tmp_path):
    server.present(issue(Authority(tmp_path)))
    assert not trusts(**authority.section(issue(authority)))


def test_the_projector_follows_a_replaced_certificate(server, authority, tmp_path):
    old, new = issue(authority), issue(authority)
    shutil.copy(old.certificate, tmp_path / "own")
    server.present(old)
    with projector(server, write_config(tmp_path, certificate_file="own")):
        assert server.is_trusted(TRIES)
        shutil.copy(new.certificate, tmp_path / "own")
        for pair, is_trusted in (old, True), (new, True), (old, False):
            server.present(pair)
            assert server.is_trusted(TRIES) == is_trusted


def test_rillctl_signs_in_with_a_certificate(server, authority, tmp_path):
    server.present(pair := issue(authority))
    server.context.load_verify_locations(authority.root)
    server.context.verify_mode = ssl.CERT_REQUIRED
    user = authority.user("ann")
    config = write_config(tmp_path, server.base, certificate_file=pair.certificate)
    rillctl(server, "streams", "--config", config, "--cert", user.certificate, "--key", user.key)
    assert server.is_trusted()
    assert server.peer["subject"] == ((("commonName", "ann"),),)


@pytest.mark.skipif(not NODEJS, reason="nodejs is not installed")
@pytest.mark.parametrize("sign_in", ["required", "off"])
def test_a_real_node_runs_a_projection_that_rillctl_creates(authority, tmp_path, sign_in):
    node = Node(tmp_path / "node", projector=True, sign_in=sign_in,
                tls=authority.section(issue(authority), client_certificates=True))
    admin = authority.user("admin")
    login = ["--cert", admin.certificate, "--key", admin.key] if sign_in == "required" else []
    (tmp_path / "count.js").write_text("fromStream('s')" + COUNT)

    def run(*words):
        return rillctl("", *words, *login, "--config", node.data / "run/rill.json", text="{}")

    node.launch()
    try:
        wait_until(lambda: "serves https://" in node.output and run("streams").returncode == 0,
                   SECONDS, "the node and its projector serve")
        said(run("append", "s"))
        said(run("projections", "create", "count", tmp_path / "count.js"))
        wait_until(lambda: json.loads(run("projections", "state", "count").stdout.strip() or "0")
                   == {"n": 1}, SECONDS, "the event is counted")
    finally:
        node.stop()
        print(node.output)


@pytest.mark.parametrize("option, status, why", [
    ("--cert", 65, "needs an address with TLS"), ("--key", 65, "--key needs --cert"),
    ("--config", 78, "/missing")])
def test_rillctl_refuses_an_option_that_it_cannot_use(server, option, status, why):
    plain = server.base.replace("https", "http")
    assert_refused(rillctl(plain, "streams", option, "/missing"), status, why)
