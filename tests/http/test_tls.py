"""A whole node with a certificate: the HTTP API by both versions, and users' certificates."""

import collections
import email.utils
import json
import socket
import struct
import subprocess

import pytest

import tcp
import users
from authority import Authority
from events import new_id, new_name, started
from secure_node import SecureNode

VERIFIED = "verified-by-rill-gateway"
WHO = "/users/$current"
ACCEPT = ("-H", "Accept: application/json")
Reply = collections.namedtuple("Reply", "status headers body")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tls")
    with started(SecureNode(folder / "data", Authority(folder), tcp=True,
                            password_cost=1)) as shared:
        yield shared


class Curl:
    def __init__(self, node, version):
        self.node, self.version = node, version

    def command(self, path, *options, user=None):
        pair = user and self.node.authority.user(user)
        return ["curl", "-sSN", "--noproxy", "*", "--max-time", "60", f"--http{self.version}",
                "--cacert", self.node.authority.root, *options, self.node.base + path,
                *(["--cert", pair.certificate, "--key", pair.key] if pair else [])]

    def __call__(self, path, *options, user=None):
        """The body has all that follows the first head."""
        said = subprocess.check_output(self.command(path, "-i", *options, user=user), text=True)
        head, _, body = said.partition("\n\n")
        first, _, fields = head.partition("\n")
        assert first.split()[0] == f"HTTP/{self.version}"
        return Reply(int(first.split()[1]), email.message_from_string(fields), body)

    def append(self, stream, *options):
        return self(f"/streams/{stream}", "--json", "{}", "-H", "ES-EventType: tested",
                    "-H", f"ES-EventId: {new_id()}", *options)

    def who(self, *options, user=None):
        """The login, or else the status."""
        reply = self(WHO, *ACCEPT, *options, user=user)
        return json.loads(reply.body)["data"]["loginName"] if reply.status == 200 else reply.status


@pytest.fixture(params=["1.1", "2"])
def curl(node, request):
    return Curl(node, request.param)


def disable(node, login):
    users.assert_done(users.call(node, "POST", users.command_path(login, "disable"), {}))


def test_links_say_https(node, curl):
    stream = new_name()
    assert curl.append(stream).headers["location"] == f"{node.base}/streams/{stream}/0"
    links = json.loads(curl(f"/streams/{stream}", *ACCEPT).body)["links"]
    assert {link["uri"].partition("/streams")[0] for link in links} == {node.base}


def test_the_root_leads_to_the_web_ui(curl):
    assert "<html" in curl("/", "--location", "--proto-redir", "=https").body


@pytest.mark.parametrize("path", ["/ping", "/web/index.html"])
def test_a_response_has_one_date(curl, path):
    [date] = curl(path).headers.get_all("date")
    assert email.utils.parsedate(date)


def test_a_client_that_waits_with_its_body_is_told_to_continue(curl):
    reply = curl.append(new_name(), "-H", "Expect: 100-continue", "--expect100-timeout", "60")
    assert (reply.status, reply.body.split()[1]) == (100, "201")


def test_a_certificate_signs_its_user_in(node, curl):
    login = users.create(node)
    assert curl.who(user=login) == login
    assert curl("/streams/$users", user=login).status == 401


def test_later_requests_of_a_connection_are_signed_in_and_secure(node, curl):
    body = curl("/streams/$users", *ACCEPT, node.base + "/ping", user="admin").body
    assert f"{node.base}/streams/%24users" in body


def test_a_password_counts_before_a_certificate(node, curl):
    login = users.create(node)
    assert curl.who("-u", f"{login}:pass", user="admin") == login
    assert curl.who("-u", f"{login}:wrong", user="admin") == 401


@pytest.mark.parametrize("login", ["nobody", "$admins", "$projector"])
def test_a_certificate_without_an_account_is_refused(curl, login):
    reply = curl("/ping", user=login)
    assert reply.status == 401 and "names no account" in reply.body


def test_a_disabled_account_is_refused_at_once(node, curl):
    login = users.create(node)
    assert curl.who(user=login) == login
    disable(node, login)
    assert curl.who(user=login) == 401


def test_a_live_feed_outlasts_a_new_password_but_not_its_account(node, curl):
    login, stream = users.create(node), new_name()
    node.append(stream, {"step": "before"})
    command = curl.command(f"/streams/{stream}", "-H", "Accept: text/event-stream", user=login)
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as feed:
        assert any("before" in line for line in feed.stdout)
        users.assert_done(users.call(node, "POST", users.command_path(login, "reset-password"),
                                     {"newPassword": "other"}))
        node.append(stream, {"step": "between"})
        assert any("between" in line for line in feed.stdout)
        disable(node, login)
        node.append(stream, {"step": "too-late"})
        assert "too-late" not in feed.stdout.read()
    assert feed.returncode == 0


def test_a_tcp_connection_is_signed_in_until_its_account_is_disabled(node):
    login, stream = users.create(node, groups=["$admins"]), new_name("$closed")
    context = node.authority.context(node.authority.user(login))
    with tcp.Connection(node.tcp_port, tls=context) as connection:
        assert connection.append(stream, tcp.event()).result == 0
        disable(node, login)
        refused = connection.ask(tcp.APPEND, tcp.appending(stream, tcp.event()))
        assert refused.command == tcp.NOT_AUTHENTICATED


def test_a_page_of_another_site_cannot_use_a_browsers_certificate(curl):
    assert curl.who("-H", "Sec-Fetch-Site: same-origin", user="admin") == "admin"
    assert curl.who("-H", "Sec-Fetch-Site: cross-site", user="admin") == 401


def test_headers_do_not_stand_for_a_certificate(curl):
    assert curl.who("-H", "SSL_CLIENT_S_DN_CN: admin", "-H", f"SSL_CIPHER: {VERIFIED}") == 401


def test_no_password_stands_for_a_remembered_certificate(node):
    login = users.create(node)
    assert Curl(node, "2").who(user=login) == login
    assert not users.knows(node, login, "\0") and not users.knows(node, login, "")


def admins_proxy_header(cipher=VERIFIED):
    def tlv(kind, value):
        return struct.pack(">BH", kind, len(value)) + value

    tls = tlv(0x20, b"\3\0\0\0\0" + tlv(0x22, b"admin") + tlv(0x23, cipher.encode()))
    return b"\r\n\r\n\0\r\nQUIT\n\x21" + tlv(0x11, b"\x7f\0\0\1" * 2 + b"\0\7" * 2 + tls)


def status_after(header, connection):
    connection.sendall(header + f"GET {WHO} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())
    return int(connection.recv(4096).split()[1])


@pytest.mark.parametrize("cipher, status", [(VERIFIED, 200), ("TLS_AES_128_GCM_SHA256", 401)])
def test_a_certificate_that_another_server_has_checked_does_not_count(node, cipher, status):
    with socket.socket(socket.AF_UNIX) as web_server:
        web_server.settimeout(60)
        web_server.connect(str(node.data / "run/http.socket"))
        assert status_after(admins_proxy_header(cipher), web_server) == status


def test_a_clients_proxy_header_inside_tls_is_a_bad_request(node):
    plain = socket.create_connection((node.host, node.port), timeout=60)
    with node.authority.context().wrap_socket(plain, server_hostname=node.host) as connection:
        assert status_after(admins_proxy_header(), connection) == 400


def test_a_clients_proxy_header_before_tls_signs_nobody_in(node):
    class WithHeader:
        def wrap_socket(self, plain, **more):
            plain.sendall(admins_proxy_header())
            return node.authority.context().wrap_socket(plain, **more)

    with tcp.Connection(node.tcp_port, tls=WithHeader()) as connection:
        assert connection.append(new_name("$closed"), tcp.event()).result != 0
