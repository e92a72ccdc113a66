"""A node on a volume that lacks something, by the library of tests/fault/volume.c.

tests/package/file_systems.sh tries real file systems.
"""

import contextlib
import fcntl
import itertools
import os
import pathlib
import re
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterator

import pytest

import sanitizers
from node import BUILD, START_SECONDS, Node, rillctl, wait_until

LIBRARY = BUILD / "tests/fault/volume.so"
AGENT = BUILD / "cluster-agent/rill-agent"
OTHER_MACHINE = "another".ljust(63)


class OnVolume(Node):
    """Its folder lacks what `lacks` names.  `mount` is its file system's type and options."""

    def __init__(self, folder: pathlib.Path, lacks: str, mount: str, **options: object) -> None:
        super().__init__(folder / "volume", **options)
        self.lacks, self.mount, self.store = lacks, mount, self.data / "store"
        self.config = self.data / "run/rill.json"

    def preload(self) -> list[str]:
        assert LIBRARY.is_file(), f"{LIBRARY} is missing: make check builds it"
        command = ["env", f"LD_PRELOAD={LIBRARY}", f"RILL_VOLUME={self.data}",
                   f"RILL_VOLUME_LACKS={self.lacks}"]
        if not self.mount:
            return command
        mounts = self.data.with_name("mountinfo")
        kind, options = self.mount.split()
        mounts.write_text(re.sub(" - .*", f" - {kind} server:/ {options}",
                                 pathlib.Path("/proc/self/mountinfo").read_text()))
        return [*command, f"RILL_VOLUME_MOUNTS={mounts}"]

    def command(self) -> list[str]:
        return [*self.preload(), *super().command()]

    def agent_command(self) -> list[object]:
        """The agent alone, as systemd starts it."""
        self.store.mkdir(parents=True, exist_ok=True)
        self.config = self.data.with_name("rill.json")
        self.config.write_text(f'{{"data": "{self.store}"}}')
        return [*self.preload(), AGENT, "--config", self.config]

    def runtime_folder(self) -> pathlib.Path:
        return pathlib.Path((self.store / "sockets").read_text().strip())

    def kill(self) -> None:
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()
        wait_until(lambda: not self.answers(), START_SECONDS, "the node is gone")

    def refusal(self) -> str:
        self.launch()
        assert self.process.wait(START_SECONDS) != 0
        return self.output


@pytest.fixture
def on_volume(tmp_path: pathlib.Path) -> Iterator[Callable[..., OnVolume]]:
    nodes = []

    def make(lacks: str = "", mount: str = "", **options: object) -> OnVolume:
        nodes.append(OnVolume(tmp_path, lacks, mount, **options))
        return nodes[-1]

    yield make
    for node in nodes:
        node.stop()


def sockets_in(folder: pathlib.Path) -> set[str]:
    return {path.name for path in folder.rglob("*") if path.is_socket()}


def run(*command: object) -> subprocess.CompletedProcess:
    return subprocess.run(command, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          env={**os.environ, **sanitizers.environment()}, timeout=START_SECONDS)


def test_all_sockets_go_to_a_private_folder_that_ends_with_the_node(on_volume: Callable) -> None:
    node = on_volume("sockets,hard-links,symbolic-links,fallocate", projector=True, connector=True)
    node.start()
    runtime = node.runtime_folder()
    expected = {"agent.socket", "projector.socket", "connector.socket", "http.socket"}
    wait_until(lambda: expected <= sockets_in(runtime), START_SECONDS, "all programs listen")
    assert runtime.stat().st_mode & 0o777 == 0o700
    assert not sockets_in(node.data)
    assert node.append("order-1", {}).status == 201
    assert rillctl(node.config, "scavenge")[0] == 0
    node.stop()
    assert not runtime.exists()


def test_a_killed_nodes_folder_moves_between_both_kinds_of_volume(on_volume: Callable) -> None:
    node = on_volume()
    for number, node.lacks in enumerate(["sockets", "sockets", "", "sockets"]):
        node.start()
        assert node.append("order-1", {}, headers={"ES-ExpectedVersion": str(number - 1)}).status == 201
        assert rillctl(node.config, "scavenge")[0] == 0
        assert (node.store / "sockets").exists() == bool(node.lacks)
        assert node.lacks or "agent.socket" in sockets_in(node.store)
        if number < 3:
            node.kill()


def test_a_copy_of_the_folder_does_not_lead_to_the_original(on_volume: Callable, tmp_path: pathlib.Path) -> None:
    node = on_volume("sockets")
    node.start()
    copy = tmp_path / "copy"
    copy.mkdir()
    shutil.copy(node.store / "sockets", copy)
    (copy / "rill.json").write_text(f'{{"data": "{copy}"}}')
    status, said = rillctl(copy / "rill.json", "scavenge")
    assert status != 0 and "No agent is running" in said


def test_rillctl_says_why_it_cannot_reach_the_sockets(on_volume: Callable) -> None:
    node = on_volume("sockets")
    node.start()
    # An agent that is still starting would make the folder again.
    wait_until(lambda: node.request("GET", "/health/live").status == 204, START_SECONDS, "it is live")
    runtime = node.runtime_folder()
    hidden = runtime.rename(f"{runtime}.hidden")  # as it is for a second container
    try:
        for command in "status", "verify", "scavenge", "export":
            status, said = rillctl(node.config, command)
            assert status != 0 and "cannot hold Unix sockets" in said, (command, said)
        status, said = rillctl(node.config, "repair")
        assert status != 0 and "stop it first" in said
    finally:
        hidden.rename(runtime)
    assert node.append("order-1", {}).status == 201


def test_rillctl_leaves_the_store_cleanly_where_signals_interrupt_writes(on_volume: Callable) -> None:
    node = on_volume()
    node.start()
    node.lacks = "patience"
    done = run(*node.preload(), BUILD / "store/rillctl", "--config", node.config, "verify")
    assert done.returncode == 0 and "Interrupted" not in done.stdout, done.stdout


def test_the_agent_alone_uses_systemds_runtime_folder(on_volume: Callable) -> None:
    node = on_volume("sockets")
    with tempfile.TemporaryDirectory(dir="/tmp") as runtime, subprocess.Popen(
            ["env", f"RUNTIME_DIRECTORY={runtime}", *node.agent_command()]) as agent:
        try:
            wait_until(lambda: rillctl(node.config, "scavenge")[0] == 0, START_SECONDS, "the agent answers")
            assert sockets_in(pathlib.Path(runtime)) == {"agent.socket"}
        finally:
            agent.terminate()


@pytest.mark.parametrize("lacks, named", [
    ("locks", "file locks (No locks available)"),
    ("exclusion", "file locks (they exclude nobody)"),
    ("mappings", "shared writable mappings"),
    ("file-flushes", "fdatasync of files"),
    ("folder-flushes", "fsync of folders"),
    ("replacing", "a rename that replaces a file")])
def test_a_start_names_what_is_missing(on_volume: Callable, lacks: str, named: str) -> None:
    node = on_volume(lacks, mount="fuse rw")
    assert f"lacks {named}" in node.refusal()
    assert not list(node.store.glob("probe*"))


@pytest.mark.parametrize("mount, option", [
    ("nfs rw,vers=3,nolock,local_lock=all", "nolock"),
    ("nfs4 rw,vers=4.1,local_lock=posix", "local_lock=posix"),
    ("cifs rw,nobrl", "nobrl"),
    ("nfs4 rw,vers=4.1,local_lock=none", None),
    ("ocfs2 rw,nolock", None)])
def test_local_locks_on_a_file_server_are_a_problem(on_volume: Callable, mount: str, option: str | None) -> None:
    node = on_volume(mount=mount)
    node.agent_command()
    said = run(*node.preload(), BUILD / "store/rillctl", "--config", node.config, "status", "--json").stdout
    assert ("locks_local" in said) == (option is not None), said
    assert option is None or f"mounted with {option}." in said


def write_lease(node: OnVolume, state: object) -> None:
    """As another machine does."""
    node.store.mkdir(parents=True, exist_ok=True)
    with open(os.open(node.store / "lease", os.O_WRONLY | os.O_CREAT), "w") as file:
        file.write(f"{OTHER_MACHINE} {state:<16}\n")


@contextlib.contextmanager
def other_machine_running(node: OnVolume) -> Iterator[None]:
    stop = threading.Event()

    def renew() -> None:
        for number in itertools.count(1):
            write_lease(node, number)
            if stop.wait(0.1):
                return

    write_lease(node, 0)
    thread = threading.Thread(target=renew)
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


@pytest.mark.parametrize("kind, has_lease", [
    ("fuse.sshfs", True), ("virtiofs", True), ("9p", True), ("vboxsf", True), ("ext4", False), ("overlay", False)])
def test_only_a_folder_that_may_be_shared_has_a_lease(on_volume: Callable, kind: str, has_lease: bool) -> None:
    node = on_volume(mount=f"{kind} rw")
    node.agent_command()
    with other_machine_running(node):
        said = run(*node.preload(), BUILD / "store/rillctl", "--config", node.config, "status").stdout
    assert ("running on another machine" in said) == has_lease, said


def test_nothing_starts_beside_another_machines_node(on_volume: Callable) -> None:
    node = on_volume(mount="fuse.sshfs rw")
    with other_machine_running(node):
        assert "a node on another machine uses" in node.refusal()
        assert "another rill-agent" in run(*node.agent_command()).stdout
        repair = run(*node.preload(), BUILD / "store/rillctl", "--config", node.config, "repair")
        assert repair.returncode != 0
        for command in "export", "scavenge", "verify":
            done = run(*node.preload(), BUILD / "store/rillctl", "--config", node.config, command)
            assert done.returncode != 0 and "running on another machine" in done.stdout, done.stdout
    assert not list(node.store.glob("*.db"))


def test_a_node_takes_over_from_a_killed_one_and_stops_when_it_is_replaced(on_volume: Callable) -> None:
    node = on_volume(mount="nfs rw,nolock")
    node.start()
    assert node.append("order-1", {}).status == 201
    node.stop()
    write_lease(node, 7)
    with open(max(node.store.glob("log.*")), "rb") as log, open(node.store / "lease", "rb") as lease:
        node.start()
        wait_until(lambda: all(os.fstat(file.fileno()).st_nlink == 0 for file in (log, lease)),
                   START_SECONDS, "the killed node's files are cut off")
    assert "waiting up to 10 s" in node.output
    assert node.append("order-1", {}, headers={"ES-ExpectedVersion": "0"}).status == 201
    wait_until(lambda: b'rill_problem{kind="locks_local"} 1' in node.request("GET", "/metrics").body,
               START_SECONDS, "the problem shows")
    with other_machine_running(node):
        assert node.process.wait(START_SECONDS) != 0
    assert "another machine has taken over" in node.output


def family_of(pid: int) -> list[int]:
    children = (int(word) for file in pathlib.Path(f"/proc/{pid}/task").glob("*/children")
                for word in file.read_text().split())
    return [pid, *(member for child in children for member in family_of(child))]


def test_a_replaced_node_that_wakes_changes_nothing(on_volume: Callable) -> None:
    node = on_volume(mount="nfs rw,nolock")
    node.start()
    assert node.append("order-1", {}).status == 201

    def folder() -> tuple[set[pathlib.Path], list[int]]:
        files = sorted([*node.store.glob("log.*"), *node.store.glob("[a-z]*.db")])
        return set(node.data.rglob("*")), [file.stat().st_mtime_ns for file in files]

    family = family_of(node.process.pid)
    try:
        for pid in family:
            os.kill(pid, signal.SIGSTOP)
        write_lease(node, "released")
        time.sleep(1.25)  # as a successor does before it touches the folder
        assert "another machine" in run(*node.command()).stdout, "a second start must not win the lease back"
        before = folder()
        node.process.terminate()
    finally:
        for pid in reversed(family):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGCONT)
    assert node.process.wait(START_SECONDS) == os.EX_TEMPFAIL
    assert folder() == before


def test_a_node_that_stops_gives_up_its_lease(on_volume: Callable) -> None:
    node = on_volume(mount="nfs4 rw,local_lock=none")
    node.start()
    assert "released" not in (node.store / "lease").read_text()
    node.stop()
    assert "released" in (node.store / "lease").read_text()


def test_rillctl_does_not_replace_a_node_that_may_be_paused(on_volume: Callable) -> None:
    node = on_volume(mount="nfs rw,nolock")
    node.start()
    node.stop()
    write_lease(node, 7)
    for command in "verify", "repair":
        done = run(*node.preload(), BUILD / "store/rillctl", "--config", node.config, command)
        assert done.returncode != 0 and "may only be paused" in " ".join(done.stdout.split()), done.stdout
    assert (node.store / "lease").read_text().startswith(OTHER_MACHINE)
    (node.store / "lease").unlink()
    assert run(*node.preload(), BUILD / "store/rillctl", "--config", node.config, "verify").returncode == 0


def test_rillctl_knows_a_paused_node_by_its_lock(on_volume: Callable) -> None:
    node = on_volume(mount="nfs4 rw,local_lock=none")
    node.agent_command()
    write_lease(node, 7)
    with open(node.store / "agent.lock", "w") as lock:
        fcntl.lockf(lock, fcntl.LOCK_EX)
        done = run(*node.preload(), BUILD / "store/rillctl", "--config", node.config, "verify")
    assert done.returncode != 0 and "running on another machine" in done.stdout, done.stdout


def test_a_start_that_fails_gives_up_its_lease(on_volume: Callable) -> None:
    node = on_volume(mount="nfs4 rw,local_lock=none")
    write_lease(node, "released")
    with socket.create_server(("127.0.0.1", 0)) as taken:
        done = run(*node.preload(), BUILD / "launcher/rill", "--port", str(taken.getsockname()[1]), node.store)
    assert done.returncode != 0 and "in use" in done.stdout, done.stdout
    record = (node.store / "lease").read_text()
    assert "released" in record and not record.startswith(OTHER_MACHINE)
