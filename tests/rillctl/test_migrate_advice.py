"""Who gives rillctl migrate an address that does not work is told what to type."""

import re
import shlex
import socket
import socketserver
import subprocess
import threading

import pytest

from event_store import EventStore
from kurrent import Kurrent
from node import BUILD, free_port


@pytest.fixture
def rehearse(tmp_path):
    """Returns all that was said, and each address that it was told to type."""
    (tmp_path / "rill.json").write_text(f'{{"data": "{tmp_path}"}}')

    def run(words, status=0, password="changeit"):
        done = subprocess.run(
            [BUILD / "store/rillctl", "--config", "rill.json", "migrate", "--dry-run",
             *shlex.split(words)], env={"RILL_PASSWORD": password}, cwd=tmp_path,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120,
            check=False)
        assert done.returncode == status, done.stdout
        return done.stdout, re.findall(r"^  rillctl migrate (.*)", done.stdout, re.M)

    return run


@pytest.mark.parametrize("server,has_tls,typed,status,better", [
    (Kurrent, False, "esdb://admin@{}", 69, "'esdb://admin@{}?tls=false'"),
    (Kurrent, False, "http://{} --user admin", 66, "'esdb://admin@{}?tls=false'"),
    (Kurrent, False, "https://{} --user admin", 69, "'esdb://admin@{}?tls=false'"),
    (Kurrent, True, "esdb://admin@{}?tls=false&tlsCaFile=ca.crt", 69,
     "'esdb://admin@{}?tlsCaFile=ca.crt'"),
    (Kurrent, True, "http://{} --user admin --cacert ca.crt", 69,
     "'esdb://admin@{}?tlsCaFile=ca.crt'"),
    (EventStore, False, "esdb://admin@{}", 69, "http://{} --user admin"),
    (EventStore, False, "esdb://admin@{}?tls=false", 69, "http://{} --user admin"),
    (EventStore, True, "esdb://admin@{}?tlsCaFile=ca.crt", 69,
     "https://{} --user admin --cacert ca.crt"),
    (Kurrent, False, "grpc://admin@{}?tls=false", 65, "'esdb://admin@{}?tls=false'"),
    (Kurrent, False, "esdb://{}?tls=false", 77, "'esdb://admin@{}?tls=false'"),
    (Kurrent, False, "'esdb://bob:pass phrase@{}?tls=false'", 77,
     "'esdb://admin@{}?tls=false'")])
def test_what_it_is_told_to_type_works(rehearse, tmp_path, server, has_tls, typed,
                                       status, better):
    with server(certificate=tmp_path / "ca.crt" if has_tls else None) as old:
        node = f"127.0.0.1:{old.port}"
        assert rehearse(typed.format(node), status)[1] == [better.format(node)]
        assert "events would be written" in rehearse(better.format(node))[0]


def test_the_advice_says_that_it_lacks_the_other_options(rehearse) -> None:
    with Kurrent() as old:
        assert "?tls=false'\n  (add any other options that you gave)\n" in rehearse(f"esdb://admin@{old.node} --closed", 69)[0]


def test_both_ways_around_an_unknown_certificate_work(rehearse, tmp_path):
    with Kurrent(certificate=tmp_path / "ca.crt") as old:
        said, ways = rehearse(f"kurrentdb://admin@{old.node}", 69)
        assert "self-signed certificate" in said and old.asked == []
        assert ways == [f"'esdb://admin@{old.node}?{option}'"
                        for option in ("tlsCaFile=ca.crt", "tlsVerifyCert=false")]
        for way in ways:
            rehearse(way)


@pytest.mark.parametrize("address,sentence", [
    ("localhost:{}?tlsCaFile=ca.crt", "host name that is in the certificate"),
    ("127.0.0.1:{}?tlsCaFile=none.crt", "PEM files that this user can read"),
    ("127.0.0.1:{}?tlsCaFile=rill.json", "PEM files that this user can read"),
    ("127.0.0.1:{}?tlsCaFile=ca.crt&userCertFile=none.crt", "PEM files that this")])
def test_a_certificate_that_does_not_fit_is_refused(rehearse, tmp_path, address, sentence):
    with Kurrent(certificate=tmp_path / "ca.crt") as old:
        assert sentence in rehearse("esdb://admin@" + address.format(old.port), 69)[0]
        assert old.asked == []


@pytest.mark.parametrize("version", ["20.10", "24.10"])
def test_a_wrong_password_is_named(rehearse, version):
    with Kurrent(version) as old:
        said = rehearse(f"{old.url} --user admin", 77, password="secret")[0]
    assert "rejected the login admin or its password" in said
    assert "RILL_PASSWORD" in said and "secret" not in said


class EarlyRefusal(socketserver.StreamRequestHandler):
    """As libcurl 7.88 sees a refusal that overtakes the body: a reset, unless the call has no body."""

    def send_frame(self, kind: int, flags: int, stream: bytes, payload: bytes) -> None:
        self.wfile.write(len(payload).to_bytes(3) + bytes([kind, flags]) + stream + payload)

    def handle(self) -> None:
        data, headers, reset, settings, end_stream, end_headers = 0, 1, 3, 4, 1, 4
        if not self.request.recv(3, socket.MSG_PEEK).startswith(b"PRI"):
            return
        self.rfile.read(24)
        self.send_frame(settings, 0, bytes(4), b"")
        while len(head := self.rfile.read(9)) == 9:
            payload = self.rfile.read(int.from_bytes(head[:3]))
            if head[3] == data and payload:
                self.send_frame(reset, 0, head[5:], bytes([0, 0, 0, 2]))
            elif head[3] in (data, headers) and head[4] & end_stream:
                self.send_frame(headers, end_stream | end_headers, head[5:], b"\x08\x03401")


def test_a_refusal_that_overtakes_the_request_is_named(rehearse):
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), EarlyRefusal) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            said = rehearse(f"esdb://admin@127.0.0.1:{server.server_address[1]}?tls=false", 77)[0]
        finally:
            server.shutdown()
    assert "rejected the login admin" in said


def test_a_password_file_may_come_from_windows(rehearse, tmp_path):
    (tmp_path / "password").write_bytes(b"changeit\r\n")
    with Kurrent() as old:
        rehearse(f"{old.url} --user admin --passfile password", password="another")


def test_no_password_is_sent_where_tls_was_wanted_and_is_not_there(rehearse):
    with Kurrent() as old:
        rehearse(f"esdb://admin@{old.node}", 69)
    assert old.logins == [None]


def test_a_closed_port_is_not_the_usual_one(rehearse):
    assert rehearse(f"esdb://admin@127.0.0.1:{free_port()}", 69)[1] == \
        ["'esdb://admin@127.0.0.1:2113'"]


def test_nor_is_one_that_hangs_up_as_that_of_tcp_does(rehearse):
    with socketserver.TCPServer(("127.0.0.1", 0), socketserver.BaseRequestHandler) as tcp:
        threading.Thread(target=tcp.serve_forever, args=(0.02,), daemon=True).start()
        told = rehearse(f"esdb://127.0.0.1:{tcp.server_address[1]}?tls=false", 69)[1]
        tcp.shutdown()
    assert told == ["'esdb://127.0.0.1:2113?tls=false'"]


def test_of_several_nodes_one_that_is_down_hides_no_advice(rehearse):
    with Kurrent() as old:
        nodes = f"{old.node},127.0.0.1:{free_port()}"
        (better,) = rehearse(f"esdb://admin@{nodes}", 69)[1]
        assert better == f"'esdb://admin@{nodes}?tls=false'"
        rehearse(better)


def test_nor_does_it_hide_a_certificate_that_is_not_trusted(rehearse, tmp_path):
    with Kurrent(certificate=tmp_path / "ca.crt") as old:
        old.has_atom = True
        ways = rehearse(f"esdb://admin@{old.node},127.0.0.1:{free_port()}", 69)[1]
        assert "tlsCaFile=ca.crt" in ways[0]
        rehearse(ways[0])


def test_a_cluster_may_call_its_nodes_otherwise_than_their_certificates(rehearse, tmp_path):
    with Kurrent(certificate=tmp_path / "ca.crt") as old:
        old.members, old.advertised = [old, old], b"localhost"
        rehearse(f"esdb+discover://admin@{old.node}?tlsCaFile=ca.crt")


@pytest.mark.parametrize("address", [
    "ESDB://admin@{}/?TLS=False", "kdb://admin:changeit@{}?tls=false&",
    "kurrent+discover://{}?tls=false --user admin",
    "kurrentdb://admin@{}?nodePreference=follower&tls=false&connectionName=a@b"])
def test_addresses_are_taken_as_clients_take_them(rehearse, address):
    with Kurrent() as old:
        assert "events would be written" in rehearse(address.format(old.node))[0]


@pytest.mark.parametrize("address,sentence", [
    ("tcp://admin:secret@old:1113", "rillctl migrate 'esdb://admin@old:2113'"),
    ("tcp://[::1]", "rillctl migrate 'esdb://[::1]:2113'"),
    ("esdb://", "list up to 16 hosts"), ("esdb://old:0", "list up to 16 hosts"),
    ("esdb://old:65536", "list up to 16 hosts"), ("esdb://[", "list up to 16 hosts"),
    ("esdb://old,", "list up to 16 hosts"), ("esdb://old/path", "list up to 16 hosts"),
    ("esdb://" + ",".join(17 * ["old"]), "list up to 16 hosts"),
    ("esdb://admin:secret?1@old", "write ? as %3F"),
    ("esdb://admin:1?secret@old", "unknown option"),
    ("esdb://old?tsl=false", 'unknown option "tsl"; valid options are tls,'),
    ("esdb://old?tls=no", "tls must be true or false"),
    ("esdb://ann@old --user bob", "the address and --user disagree")])
def test_what_is_no_address_is_refused(rehearse, address, sentence):
    said = rehearse(address, 65)[0]
    assert sentence in said and "secret" not in said
