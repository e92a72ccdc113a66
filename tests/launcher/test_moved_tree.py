"""An installed tree runs wherever it is moved, also if its programs are started through the loader.

The node has no HOME, no program but Node.js in its PATH, and under root a user id without a name.
"""

import os
import pathlib
import re
import shlex
import shutil
import subprocess
import tempfile
from collections.abc import Iterator

import pytest

from connectors import Connector, Receiver
from node import BUILD, START_SECONDS, Node, children, program_of, wait_until
from projections import await_state, make
from skips import machine_cannot, require_user_namespaces

NAMELESS = 54321
AS_USER = [shutil.which("setpriv"), f"--reuid={NAMELESS}", f"--regid={NAMELESS}", "--clear-groups",
           "--pdeathsig", "TERM"] if os.getuid() == 0 else []


class MovedNode(Node):
    def __init__(self, place: pathlib.Path) -> None:
        super().__init__(place / """the data's "folder" \\ $b""", log=place / "log")
        self.tree = place / """the tree's "place" $a"""
        self.as_user = ["env", "-i", f"PATH={place}/path", *AS_USER]

    def program(self, name: str) -> pathlib.Path:
        return next(path for path in self.tree.rglob(name) if path.is_file() and os.access(path, os.X_OK))

    def command(self) -> list[str]:
        return [*self.as_user, str(self.program("rill")), "--port", str(self.port), "--tcp", "off", str(self.data)]

    def shell(self, line: str) -> subprocess.CompletedProcess:
        return subprocess.run([*self.as_user, "/bin/sh", "-c", line], stdin=subprocess.DEVNULL, cwd="/", text=True,
                              capture_output=True, timeout=START_SECONDS, check=False)


def put_behind_loader(program: pathlib.Path, real: pathlib.Path) -> None:
    loader = re.search(rb"/lib[\w/-]*/ld-[\w.-]+", program.read_bytes())[0].decode()
    program.rename(real)
    program.write_text(f"#!/bin/sh\nexec {shlex.join([loader, '--argv0', str(program), str(real)])} \"$@\"\n")
    program.chmod(0o755)


@pytest.fixture(name="node", scope="module", params=["directly", "through the loader"])
def moved_node(request: pytest.FixtureRequest) -> Iterator[MovedNode]:
    with tempfile.TemporaryDirectory(prefix="rill.") as folder:
        place = pathlib.Path(folder)
        place.chmod(0o777)
        node = MovedNode(place)
        subprocess.run(["make", "--silent", "-C", BUILD, "install", f"DESTDIR={place}/installed"],
                       env={"PATH": os.environ["PATH"]}, stdout=subprocess.DEVNULL, check=True)
        (place / "installed").rename(node.tree)
        (place / "path").mkdir()
        (place / "path/node").symlink_to(shutil.which("nodejs") or shutil.which("node"))
        if request.param != "directly":
            for name in "rill", "rillctl", "rill-agent", "rill-connector", "rill-gateway", "rill-tether", "rill.fcgi":
                put_behind_loader(node.program(name), place / f"real-{name}")
        node.start()
        yield node
        assert node.stop() == 0, node.output


# First, so that it shares the tree of the next tests.
@pytest.mark.parametrize("node", ["directly"], indirect=True)
def test_it_says_that_a_backslash_in_its_path_stops_projections(node: MovedNode) -> None:
    place = node.tree.with_name("other")
    place.mkdir()
    place.chmod(0o777)
    other = MovedNode(place)
    other.tree, other.as_user = place / "a\\b", node.as_user
    shutil.copytree(node.tree, other.tree, symlinks=True, copy_function=os.link)
    other.start()
    assert other.stop() == 0
    assert "Node.js refuses the backslash" in other.output


def test_it_serves_the_web_ui(node: MovedNode) -> None:
    assert node.request("GET", "/web/index.html").status == 200


def test_its_processes_have_their_names(node: MovedNode) -> None:
    names = {"rill-agent", "rill-connector", "rill-gateway"}
    assert program_of(node.process.pid) == "rill"
    wait_until(lambda: names <= set(map(program_of, children(node.process.pid))), START_SECONDS, "all have started")


def test_it_runs_a_projection(node: MovedNode) -> None:
    assert node.append("counted", {}).status == 201
    source = "fromStream('counted').when({$init: () => ({n: 0}), $any: (s) => { s.n++; }})"
    wait_until(lambda: make(node, "count", source).status == 201, START_SECONDS, "the projector takes it")
    await_state(node, "count", {"n": 1})


def test_the_connector_starts_itself_again_to_deliver(node: MovedNode) -> None:
    with Receiver() as receiver:
        connector = Connector(node).create(receiver.settings).start()
        connector.append({"n": 1})
        assert receiver.data(1) == [{"n": 1}]
        connector.stop()


def test_the_printed_command_reaches_the_node(node: MovedNode) -> None:
    wait_until(lambda: "user passwd admin" in node.output, START_SECONDS, "it has greeted")
    rillctl, = re.findall(r"  (\S.* --data .*) user passwd admin", node.output)
    done = node.shell(f"{rillctl} status")
    assert done.returncode == 0 and "position" in done.stdout, done.stderr


def test_rillctl_finds_rill(node: MovedNode) -> None:
    done = node.shell(shlex.join([str(node.program("rillctl")), "switch", "settings", "/missing.conf"]))
    assert "rill: cannot open /missing.conf" in done.stderr


def test_the_projector_is_linked_within_the_tree(node: MovedNode) -> None:
    assert node.program("rill-projector").resolve() == node.program("rill-projector.mjs")


def test_a_running_node_of_0_5_finds_its_scripts(node: MovedNode) -> None:
    assert node.shell(f"{shlex.quote(str(node.program('tied.sh')))} $$ /bin/echo hello; :").stdout == "hello\n"
    assert node.program("worker.sh").samefile(node.program("rill-tether"))


@pytest.mark.parametrize("linked", [["bin"], ["bin", "libexec"]], ids=["only the commands", "as by GNU Stow"])
def test_only_a_tree_that_is_linked_into_place_keeps_its_settings(node: MovedNode, tmp_path: pathlib.Path,
                                                                  linked: list[str]) -> None:
    require_user_namespaces()
    top = node.program("rillctl").parents[1]
    prefix = "/" / top.relative_to(node.tree)
    if prefix == pathlib.Path("/usr") or not prefix.is_dir():
        machine_cannot(f"mount over {prefix}")
    for folder in linked:
        shutil.copytree(top / folder, tmp_path / folder, copy_function=os.symlink)
    done = subprocess.run(["unshare", "-rmn", "sh", "-c", 'mount --bind "$0" "$1" && exec "$1/bin/rillctl" status',
                           tmp_path, prefix], env={"PATH": os.environ["PATH"]}, text=True, capture_output=True,
                          timeout=START_SECONDS, check=False)
    configured, = ["/" / path.relative_to(node.tree) for path in node.tree.rglob("rill/rill.json")]
    assert f"({configured if 'libexec' in linked else '/etc/rill/rill.json'} " in done.stderr
