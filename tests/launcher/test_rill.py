"""rill: the program that runs an installed node, here with what was built."""

import json
import os
import pathlib
import pwd
import re
import shutil
import signal
import socket
import subprocess
import tempfile

import pytest

from kept import is_alive
from node import (BUILD, SOURCE, START_SECONDS, Node, children, free_port, program_of,
                  rillctl, wait_until)
from skips import machine_cannot

IN_NAMESPACES = ["unshare", "--user", "--map-root-user", "--pid", "--mount-proc",
                 "--fork", "--kill-child"]


@pytest.fixture
def place():
    """A folder that all users may come to."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="rill."))
    folder.chmod(0o755)
    yield folder
    shutil.rmtree(folder)


@pytest.fixture
def rill(place):
    """The program, with all that it starts beside it."""
    for program in ("launcher/rill", "cluster-agent/rill-agent", "gateway/rill-gateway",
                    "fcgi/rill.fcgi", "connector/rill-connector", "launcher/rill-tether"):
        (place / program).parent.mkdir(exist_ok=True)
        shutil.copy(BUILD / program, place / program)
    shutil.copytree(SOURCE / "www", place / "www", ignore=shutil.ignore_patterns("codemirror"))
    (place / "launcher/srcdir").write_text(str(place))
    for path in place.rglob("*"):
        path.chmod(0o755)
    return place / "launcher/rill"


class Rill(Node):
    """A node that rill runs; before stands what starts it."""

    def __init__(self, program, data, *options, before=()):
        super().__init__(data)
        self.start_with = [*before, program, "--port", str(self.port), *options]

    def command(self):
        return [*map(str, self.start_with), str(self.data)]

    def worker_pids(self):
        """Also of one that has pids of its own."""
        return [pid for pid in descendants(self.process.pid)
                if program_of(pid) == "rill.fcgi"]


@pytest.fixture
def run(rill, place):
    """run(*options, ...) starts a node in place/data; all end with the test."""
    nodes = []

    def start(*options, **more):
        nodes.append(Rill(rill, place / "data", *options, **more))
        nodes[-1].start()
        return nodes[-1]

    yield start
    for node in nodes:
        node.stop()


def test_it_serves_and_stops_and_says_all_that_its_programs_say(run):
    node = run()
    assert node.append("first", {"n": 1}).status == 201
    assert node.request("GET", "/web/").status == 200
    assert node.stop() == 0
    for name in "rill-agent[", "rill.fcgi[", "server started (lighttpd":
        assert name in node.output


def test_its_port_opens_only_when_rillctl_can_find_the_agent(rill, place) -> None:
    agent = place / "cluster-agent/rill-agent"
    real = agent.rename(agent.with_name("real"))
    agent.write_text(f'#!/bin/sh\nuntil [ -e {place}/go ]; do sleep 0.02; done\nexec {real} "$@"\n')
    agent.chmod(0o755)
    node = Rill(rill, place / "data")
    node.launch()
    try:
        wait_until(lambda: "store: waiting" in node.output, START_SECONDS, "a worker waits for the agent")
        assert not (node.data / "run/rill-gateway.pid").exists()
        (place / "go").touch()
        wait_until(node.answers, START_SECONDS, "the node serves")
        assert (node.data / "run/rill-gateway.pid").exists()
        status, said = rillctl(node.data / "run/rill.json", "import", os.devnull)
        assert status == 0, said
    finally:
        node.stop()


@pytest.mark.parametrize("value", ['"https://rill.example"', "https://rill.example"])
def test_the_public_address_can_be_set(run, value):
    node = run("--set", f"url={value}")
    member, = wait_until(lambda: node.request("GET", "/gossip").json().get("members"),
                         START_SECONDS, "the node lists itself")
    assert (member["externalHttpIp"], member["externalHttpPort"]) == ("rill.example", 443)


def test_each_port_takes_the_proxy_protocol_from_whom_it_is_told(run):
    tcp_port = free_port()
    node = run("--proxy", "127.0.0.5", "--proxy", "::1",
               "--tcp", str(tcp_port), "--tcp-proxy", "none")

    def ask(port):
        with socket.create_connection(("127.0.0.1", port), 60, ("127.0.0.5", 0)) as connection:
            connection.sendall(b"PROXY TCP4 192.0.2.7 192.0.2.1 5 6\r\n"
                               b"GET /ping HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n")
            return connection.makefile("rb").read()

    assert ask(node.port).startswith(b"HTTP/1.0 200 ")
    assert b"takes no PROXY header" in ask(tcp_port)


def test_it_says_which_value_of_a_repeated_option_counts(run):
    node = run("--workers", "3", "--workers", "1", "--set", "threads=9", "--set", "threads=7")
    assert len(node.worker_pids()) == 1
    assert json.loads((node.data / "run/rill.json").read_text())["threads"] == 7
    assert node.stop() == 0
    assert "--workers is repeated; using 1, not 3" in node.output
    assert "--set threads is repeated; using 7, not 9" in node.output


def test_it_and_make_run_find_each_others_stores(run, node_factory, tmp_path):
    """Its own lies where the units have theirs: in the folder itself."""
    node = run()
    assert node.append("kept", {"n": 1}).status == 201
    assert node.stop() == 0
    assert (node.data / "streams.db").exists()
    (tmp_path / "node0").symlink_to(node.data)
    other = node_factory()
    assert other.request("GET", "/streams/kept/0").status == 200
    assert other.stop() == 0
    assert not (node.data / "store").exists()

    other = node_factory()
    assert other.append("made", {"n": 1}).status == 201
    assert other.stop() == 0
    node.data.rename(tmp_path / "first")
    other.data.rename(node.data)
    assert run().request("GET", "/streams/made/0").status == 200


def test_it_can_be_the_first_process_of_a_container(run):
    if subprocess.run([*IN_NAMESPACES, "true"], stderr=subprocess.DEVNULL,
                      check=False).returncode:
        machine_cannot("make a namespace of processes")
    node = run(before=IN_NAMESPACES)
    first = children(node.process.pid)[0]
    worker, = node.worker_pids()
    keeper = parent(worker)
    os.kill(keeper, signal.SIGKILL)  # who leaves the worker to the first
    wait_until(lambda: not pathlib.Path(f"/proc/{worker}").exists(),
               START_SECONDS, "the orphan ends and is reaped")
    wait_until(node.answers, START_SECONDS, "another one serves")
    os.kill(first, signal.SIGTERM)
    assert node.process.wait(START_SECONDS) == 0, node.output
    assert node.output.endswith("rill: stopped\n")
    assert not is_alive(first)


def descendants(pid):
    for child in children(pid):
        yield child
        yield from descendants(child)


def parent(pid):
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(re.search(r"^PPid:\t(\d+)", status, re.M)[1])


@pytest.mark.parametrize("listen, others", [
    ("0.0.0.0", ["127.0.0.2"]), ("::", ["127.0.0.2", "::1"])])
def test_it_is_reached_by_any_name_and_links_have_that(run, listen, others):
    if ":" in listen and not has_ipv6():
        machine_cannot("speak IPv6")
    node = run("--listen", listen)
    assert node.append("first", {}).status == 201
    for address in others:
        with socket.create_connection((address, node.port)) as client:
            client.sendall(b"GET /streams/first HTTP/1.0\r\n"
                           b"Host: rill.example:8080\r\n\r\n")
            answer = client.makefile("rb").read()
        assert b'"http://rill.example:8080/streams/first' in answer


def has_ipv6():
    try:
        with socket.socket(socket.AF_INET6) as probe:
            probe.bind(("::1", 0))
    except OSError:
        return False
    return True


@pytest.fixture
def user():
    """Another one, whom root can be for a while."""
    if os.getuid() != 0:
        machine_cannot("run a program as another user: not root")
    return pwd.getpwnam("www-data")


def test_root_goes_on_as_the_owner_of_the_data(run, place, user):
    (place / "data").mkdir()
    os.chown(place / "data", user.pw_uid, user.pw_gid)
    node = run()
    assert node.append("first", {"n": 1}).status == 201
    assert node.stop() == 0
    assert {path.lstat().st_uid for path in node.data.rglob("*")} == {
        user.pw_uid}


def test_of_a_folder_that_it_may_not_write_to_it_names_owner_and_cure(
        rill, place, user):
    (place / "data").mkdir()
    done = subprocess.run(
        ["setpriv", f"--reuid={user.pw_uid}", "--clear-groups", rill,
         place / "data"], capture_output=True, text=True, check=False,
        timeout=START_SECONDS)
    assert done.returncode == 1
    assert "it belongs to root" in done.stderr
    assert f"chown -R {user.pw_uid} {place}/data" in done.stderr


def test_the_agent_does_so_too(rill, place, user):
    (place / "data").mkdir()
    for folder, cure in [("data", f"chown -R {user.pw_uid}"),
                         ("data/new", f"install -d -o {user.pw_uid}")]:
        (place / "rill.json").write_text(f'{{"data": "{place}/{folder}"}}')
        done = subprocess.run(
            ["setpriv", f"--reuid={user.pw_uid}", "--clear-groups",
             place / "cluster-agent/rill-agent", "--config", place / "rill.json"],
            capture_output=True, text=True, check=False, timeout=START_SECONDS)
        assert done.returncode != 0
        assert f"{cure} {place}/{folder}`" in done.stderr


def test_a_folder_beside_a_configuration_is_refused_with_both_remedies(rill, place) -> None:
    (place / "rill.json").write_text(f'{{"data": "{place}/production"}}')
    done = subprocess.run([rill, "--config", "rill.json", "staging"], cwd=place, capture_output=True, text=True, check=False, timeout=START_SECONDS)
    assert done.returncode != 0 and 'set "data" in a copy of that file, or leave out staging' in done.stderr


def test_it_tells_the_version_that_a_node_has(rill, node):
    said = subprocess.run([rill, "--version"], capture_output=True, text=True,
                          check=True).stdout
    assert said.splitlines() == [f"rill {node.request('GET', '/info').json()['rillVersion']}",
                                 "KurrentDB version 26.1.0 compatible"]
