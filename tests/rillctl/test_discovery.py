"""rillctl finds the nodes that rill runs.  They are in a network namespace of their own."""

import contextlib
import json
import os
import shutil
import subprocess

import pytest

import skips
from node import BUILD, START_SECONDS, wait_until
from rillctl_client import RILLCTL, SECONDS, assert_refused, said

PATH = {"PATH": os.environ["PATH"] + ":/usr/sbin:/sbin"}
HANG_UP = """import socket
server = socket.create_server(("127.0.0.1", 2113))
print(flush=True)
while True:
    server.accept()[0].close()"""


class Machine:
    def __init__(self, folder, stack):
        skips.require_user_namespaces()
        self.folder, self.stack, self.inside = folder, stack, []
        # In the build folder, rillctl would default to the node of an earlier make run.
        self.program = shutil.copy(RILLCTL, folder / "rillctl")
        holder = self.start("unshare", "--user", "--map-root-user", "--net", "sh", "-c",
                            "ip link set lo up && echo && exec cat")
        assert holder.stdout.readline() == b"\n"
        self.inside = ["nsenter", "--target", str(holder.pid), "--user", "--net",
                       "--preserve-credentials"]

    def start(self, *command, output=subprocess.PIPE):
        process = self.stack.enter_context(subprocess.Popen(
            [*self.inside, "setpriv", "--pdeathsig", "TERM", *command], env=PATH,
            cwd=self.folder, stdin=subprocess.PIPE, stdout=output, stderr=subprocess.STDOUT))
        self.stack.callback(process.terminate)
        return process

    def rill(self, name, *options):
        log = self.folder / f"{name}.log"
        with log.open("w") as output:
            process = self.start(BUILD / "launcher/rill", "--no-projector", "--tcp", "off",
                                 *options, name, output=output)
        wait_until(lambda: "Write an event" in log.read_text() or process.poll() is not None,
                   START_SECONDS, "the node serves")
        assert process.poll() is None, log.read_text()
        return process

    def rillctl(self, *words, program=None, **variables):
        return subprocess.run([*self.inside, program or self.program, *words], input="{}", text=True,
                              env={**PATH, **variables}, cwd=self.folder, capture_output=True,
                              start_new_session=True, timeout=SECONDS)


@pytest.fixture(scope="module")
def one(tmp_path_factory):
    """With TLS, at another port than usual, and with a url that leads nowhere."""
    with contextlib.ExitStack() as stack:
        machine = Machine(tmp_path_factory.mktemp("one"), stack)
        machine.rill("my data", "--dev", "--port", "4000", "--set", "url=https://127.0.0.1:9")
        yield machine


@pytest.fixture(scope="module")
def two(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        machine = Machine(tmp_path_factory.mktemp("two"), stack)
        machine.rill("a", "--port", "4001")
        machine.rill("b", "--port", "4002")
        yield machine


@pytest.fixture
def empty(tmp_path):
    with contextlib.ExitStack() as stack:
        yield Machine(tmp_path, stack)


ADMIN = {"RILL_USER": "admin", "RILL_PASSWORD": "changeit"}


def test_the_only_node_is_found_by_clients_and_by_local_commands(one):
    assert said(one.rillctl("append", "found", **ADMIN)) == ["0@found"]
    assert json.loads(said(one.rillctl("export", "--stream", "found"))[0])["stream"] == "found"


def test_its_certificate_is_trusted_at_its_url(one):
    said(one.rillctl("streams", "--url", "https://127.0.0.1:4000", **ADMIN))


def test_a_server_at_the_usual_port_stays_the_default_and_the_other_is_named(one):
    other = one.start("/usr/bin/python3", "-c", HANG_UP)
    other.stdout.readline()
    try:
        client, local = one.rillctl("groups", "list"), one.rillctl("status")
    finally:
        other.terminate()
        other.wait()
    assert_refused(client, 69, f"--data '{one.folder}/my data'  (https://127.0.0.1:4000)")
    assert "using http://127.0.0.1:2113" in client.stderr
    assert local.returncode == 0 and "not the one at port 2113" in local.stderr


@pytest.mark.parametrize("file", ["run", "run/url", "run/rill.json"])
def test_files_that_others_can_write_get_no_password(one, file):
    path = one.folder / "my data" / file
    mode = path.stat().st_mode
    path.chmod(mode | 0o002)
    try:
        assert_refused(one.rillctl("streams", **ADMIN), 78, "controlled by another user")
        assert_refused(one.rillctl("streams", "--data", "my data", **ADMIN), 77,
                       "use --url https://127.0.0.1:4000")
    finally:
        path.chmod(mode)


@pytest.mark.parametrize("command", [["append", "s"], ["status"]])
def test_of_two_nodes_neither_is_chosen(two, command):
    assert_refused(two.rillctl(*command), 78, "several nodes are running; add one of these:\n"
                   f"  --data {two.folder}/a  (http://127.0.0.1:4001)\n"
                   f"  --data {two.folder}/b  (http://127.0.0.1:4002)\n")


def test_the_folder_names_one_of_them(two):
    said(two.rillctl("append", "only-b", "--data", "b", RILL_URL="http://127.0.0.1:4001"))
    assert said(two.rillctl("streams", "only", "--data", "a")) == []
    assert said(two.rillctl("streams", "only", RILL_CONFIG="b/run/rill.json")) == ["only-b"]
    assert len(said(two.rillctl("export", "--stream", "only-b", "--data", "b/"))) == 1


def test_the_node_of_make_run_comes_first_and_the_other_is_named(two, tmp_path):
    (tmp_path / "store").mkdir()
    (tmp_path / "var").symlink_to(two.folder / "a")
    program = shutil.copy(RILLCTL, tmp_path / "store")
    for command in ["append", "built"], ["export", "--stream", "built"]:
        run = two.rillctl(*command, program=program)
        assert run.returncode == 0 and run.stderr.endswith(
            f"add:\n  --data {two.folder}/b  (http://127.0.0.1:4002)\n")


def test_running_nodes_are_completed(two):
    assert said(two.rillctl("complete", "--", "rillctl status --data ", "")) == [
        f"{two.folder}/a", f"{two.folder}/b"]


def test_without_a_node_it_says_what_to_type(one, empty):
    assert_refused(empty.rillctl("groups", "list"), 69,
                   'start a node with "rill DIR", or name one')
    assert_refused(empty.rillctl("status", "--data", "."), 78, "rill has never run there")
    # Its files are there, but its address means nothing on this machine.
    assert_refused(empty.rillctl("streams", "--data", one.folder / "my data"), 69,
                   "no node is running in")
