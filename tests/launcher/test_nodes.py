"""Nodes that rill runs by KurrentDB's settings, or by a rill.json."""

import glob
import json
import os
import re
import signal
import subprocess

import grpc
import pytest

import tcp
from authority import Authority
from calls import Client, event, events_of
from events import basic
from kept import is_alive
from node import START_SECONDS, children, rillctl, wait_until
from skips import machine_cannot
from users import call, command_path, create, knows

GREETED = "greetings/0"


@pytest.fixture
def db(tmp_path):
    return f"--db={tmp_path}/db"


def test_an_insecure_node_opens_every_protocol_and_says_so(launch, db):
    node = launch(db, EVENTSTORE_INSECURE="true")
    assert "*** INSECURE ***" in node.output
    assert call(node, "GET", "/streams/%24all", who=basic("admin", "wrong")).status == 200
    with Client(f"{node.host}:{node.port}") as client:
        client.append("$system", event(b"[1]"))
    with tcp.Connection(node.tcp_port) as connection:
        assert len(connection.read("$system").events) == 1


def test_an_insecure_node_serves_no_page_of_another_site(launch, db):
    node = launch(db, "--insecure", "--set", "url=http://own.example")
    foreign = [
        {"Origin": "http://other.example"}, {"Origin": "null"}, {"Origin": "http://127.0.0.1:1"},
        {"Referer": "http://other.example/"}, {"Sec-Fetch-Site": "cross-site"},
        {"Sec-Fetch-Site": "same-site"},
        {"Origin": "http://other.example", "Authorization": "Basic YWRtaW46Y2hhbmdlaXQ="},
        {"Host": "rebound.example", "Origin": "http://rebound.example"},
        {"Host": "rebound.example", "User-Agent": "Mozilla/5.0"}]
    own = [
        {"Host": "any.example"}, {"Origin": node.base}, {"Sec-Fetch-Site": "none"},
        {"Host": "own.example", "Referer": "http://own.example/web/"},
        {"Host": "events:2113", "Origin": "http://events:2113"},
        {"Host": "proxy.example", "Sec-Fetch-Site": "same-origin", "X-Forwarded-Proto": "https"}]
    for expected, cases in ((201, 200), own), ((401, 401), foreign):
        for headers in cases:
            assert (node.append("page", {}, headers=headers).status,
                    node.request("GET", "/streams/page/0", headers=headers).status
                    ) == expected, headers
    with Client(f"{node.host}:{node.port}") as client, pytest.raises(grpc.RpcError) as refused:
        client.read("page", headers=[("origin", "http://other.example")])
    assert refused.value.code() == grpc.StatusCode.PERMISSION_DENIED


def test_an_applications_variable_changes_nothing(launch, tmp_path):
    node = launch(tmp_path / "data", "--no-projector", until=GREETED, KURRENTDB_URL="esdb://x")
    assert "KURRENTDB_URL has no meaning" in node.output
    assert node.append("open", {}).status == 201


@pytest.mark.parametrize("flags, streams, endpoints", [
    ([], 401, 401), (["--allow-anonymous-stream-access"], 201, 401),
    (["--allow-anonymous-endpoint-access"], 401, 200)])
def test_anonymous_callers_get_what_the_settings_allow(launch, db, flags, streams, endpoints):
    node = launch(db, "--disable-tls", *flags)
    assert node.append("any", {}).status == streams
    assert node.request("GET", "/stats").status == endpoints
    assert node.request("GET", "/streams/%24all").status == 401
    assert node.request("GET", "/subscriptions").status == 401


def test_a_new_store_has_kurrentdbs_accounts(launch, db):
    node = launch(db, "--disable-tls", KURRENTDB_DEFAULT_ADMIN_PASSWORD=" pass ")
    admin = basic("admin", " pass ")
    listed = call(node, "GET", "/users/", who=admin).json()["data"]
    assert {user["loginName"]: user["groups"] for user in listed} == {
        "admin": ["$admins"], "ops": ["$ops"]}
    assert knows(node, create(node, "Ops", who=admin), "pass")
    assert knows(node, "ops", "changeit") and not knows(node, "admin", "changeit")


def test_a_default_password_replaces_changeit_and_nothing_else(launch, db):
    assert launch(db, "--insecure").stop() == 0
    given = {"KURRENTDB_DEFAULT_ADMIN_PASSWORD": "first"}
    node = launch(db, "--disable-tls", **given)
    assert call(node, "POST", command_path("admin", "reset-password"),
                {"newPassword": "second"}, who=basic("admin", "first")).status == 200
    assert node.stop() == 0
    assert knows(launch(db, "--disable-tls", **given), "admin", "second")


def test_an_older_store_gets_ops_only_with_a_password(launch, node_factory):
    old = node_factory()
    assert knows(old, "admin", "changeit") and old.stop() == 0
    node = launch("--disable-tls", KURRENTDB_DB=old.data)
    assert call(node, "GET", "/users/ops").status == 404 and node.stop() == 0
    node = launch("--disable-tls", KURRENTDB_DB=old.data, KURRENTDB_DEFAULT_OPS_PASSWORD="given")
    assert knows(node, "ops", "given")


def test_given_passwords_move_to_another_node(launch, db, tmp_path):
    old = launch("--disable-tls", "--workers=2", f"--db={tmp_path}/old",
                 KURRENTDB_DEFAULT_ADMIN_PASSWORD="one", KURRENTDB_DEFAULT_OPS_PASSWORD="two")
    new = launch("--disable-tls", db)
    status, said = rillctl(tmp_path / "db/rill/run/rill.json", "migrate", "--verify",
                           f"esdb://admin:one@{old.host}:{old.port}?tls=false")
    assert status == 0, said
    assert knows(new, "admin", "one") and knows(new, "ops", "two")


def test_the_printed_dev_certificate_is_trusted_and_lasts(launch, db):
    first = launch(db, "--dev")
    with open(re.search(r"tlsCaFile=(\S+)", first.output)[1], "rb") as file:
        authority = file.read()
    for command in re.findall(r"rill:   (curl .*)$", first.output, re.M):
        subprocess.run(command + " --fail", shell=True, check=True, capture_output=True)
    assert first.stop() == 0
    again = launch(db, "--dev")
    assert "admin:PASSWORD" in again.output and "admin:changeit" not in again.output
    with Client(f"localhost:{again.port}", certificate=authority) as client:
        read = client.read("greetings", headers=[("authorization", "Basic YWRtaW46Y2hhbmdlaXQ=")])
    assert events_of(read) == [b'{"hello": "world"}']


def test_a_dev_certificate_of_a_clock_that_was_ahead_is_replaced(launch, db) -> None:
    assert launch(db, "--dev", LD_PRELOAD=glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")[0], FAKETIME="+365d",
                  FAKETIME_DONT_FAKE_MONOTONIC="1", FAKETIME_FORCE_MONOTONIC_FIX="0").stop() == 0
    node = launch(db, "--dev")
    with open(re.search(r"tlsCaFile=(\S+)", node.output)[1], "rb") as file:
        authority = file.read()
    with Client(f"localhost:{node.port}", certificate=authority) as client:
        assert client.read("none", headers=[("authorization", "Basic YWRtaW46Y2hhbmdlaXQ=")])


@pytest.mark.parametrize("is_self_signed", [True, False])
def test_the_printed_commands_fit_an_own_certificate(launch, tmp_path, is_self_signed):
    """Its name is in no DNS.  Without url, it is taken from the certificate."""
    names = "subjectAltName=DNS:*.other.example,DNS:rill.example"
    ca, settings = Authority(tmp_path), {"data": "here", "sign_in": "required"}
    if is_self_signed:
        ca.own = None
        pair = ca.issue("node", names)
        settings |= {"url": "https://a.other.example", "tls": {
            "certificate_file": str(pair.certificate), "key_file": str(pair.key)}}
    else:
        settings["tls"] = ca.section(ca.issue("node", names), ca_file=str(ca.root.parent))
    (config := tmp_path / "rill.json").write_text(json.dumps(settings))
    node = launch("--no-projector", "--config", config, until=GREETED)
    host, folder = ("a.other.example", pair.certificate.parent) if is_self_signed else (
        "rill.example", ca.root.parent)
    assert f"admin:changeit@{host}:{node.port}?tls=true&tlsCaFile={folder}/" in node.output
    assert ("send clients to https://a.other.example (" in node.output) == is_self_signed
    read = [subprocess.run(command + " --fail --noproxy '*'", shell=True, check=True,
                           capture_output=True).stdout
            for command in re.findall(r"rill:   (curl .*)$", node.output, re.M)]
    assert b"world" in read[1]


def test_sighup_reloads_the_certificate(launch, db):
    node = launch(db, "--dev")
    loads = node.output.count(" tls: ")
    node.process.send_signal(signal.SIGHUP)
    wait_until(lambda: node.output.count(" tls: ") > loads, START_SECONDS, "the gateway reloads")
    assert node.process.poll() is None


def test_a_store_in_memory_is_gone_at_the_stop(launch, db, tmp_path):
    (temporary := tmp_path / "tmp").mkdir()
    node = launch(db, "--insecure", "--mem-db", TMPDIR=temporary)
    assert node.append("brief", {}).status == 201
    assert list(temporary.glob("*/streams.db")) and node.stop() == 0
    assert not list(temporary.iterdir()) and not (tmp_path / "db").exists()


def test_a_tmpdir_that_is_too_long_for_sockets_does_no_harm(launch, tmp_path):
    (temporary := tmp_path / ("t" * 100)).mkdir()
    assert launch("--insecure", "--mem-db", TMPDIR=temporary).append("s", {}).status == 201


def test_the_next_start_removes_only_a_killed_nodes_store(launch, tmp_path):
    living, killed = (launch("--insecure", "--mem-db", TMPDIR=tmp_path) for _ in range(2))
    folders = [re.search(r"data in (\S+);", node.output)[1] for node in (living, killed)]
    doomed = [killed.process.pid]
    for pid in doomed:
        doomed += children(pid)
    killed.process.kill()
    wait_until(lambda: not any(map(is_alive, doomed)), START_SECONDS, "its programs exit")
    launch("--insecure", "--mem-db", TMPDIR=tmp_path)
    assert list(map(os.path.exists, folders)) == [True, False]


@pytest.mark.parametrize("flags", [[], ["--insecure", "--db"]])
def test_kurrentdbs_folder_without_its_chunks_is_left_alone(launch, tmp_path, flags):
    (folder := tmp_path / "db").mkdir()
    (folder / "writer.chk").touch()
    node = launch(*flags, folder, until="none of its chunks")
    assert node.process.wait(START_SECONDS) == 1
    assert os.listdir(folder) == ["writer.chk"]


def test_db_does_not_hide_a_store_that_was_in_use(what_if, node_factory, db):
    old = node_factory()
    assert f"there is a store in {old.data}" in what_if("--insecure", db, old.data).refusal


@pytest.mark.parametrize("by_variable", [False, True])
def test_it_reads_rill_json(launch, tmp_path, by_variable):
    (config := tmp_path / "rill.json").write_text(json.dumps({"data": "here", "sign_in": "required"}))
    flags, variables = ([], {"RILL_CONFIG": config}) if by_variable else (["--config", config], {})
    node = launch("--no-projector", *flags, until=GREETED, **variables)
    assert node.append("closed", {}).status == 401
    assert knows(node, "admin", "changeit") and (tmp_path / "here/streams.db").exists()


def test_the_health_check_fails_where_no_node_runs(launch, db):
    alone = ["unshare", "--user", "--map-root-user", "--net"]
    if subprocess.run([*alone, "true"], check=False).returncode:
        machine_cannot("make a network namespace")
    rill = os.readlink(f"/proc/{launch(db, '--insecure').process.pid}/exe")
    done = subprocess.run([*alone, rill, "--health-check"], capture_output=True, check=False)
    assert (done.returncode, done.stderr) == (1, b"rill: no node is serving here\n")


def test_a_compose_service_may_have_an_underscore_in_its_name(node, name):
    answer = node.append(name, {}, headers={"Host": "event_store:2113"})
    assert answer.headers["location"].startswith("http://event_store:2113/streams/")
