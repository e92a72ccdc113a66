"""What a test suite's fixture needs of rill: a free port, a word when it is ready, and nothing left behind."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator

import pytest

import calls
import tcp
from node import START_SECONDS, STOP_SECONDS, rillctl, wait_until
from temporary import QUIET, Temporary, processes_of

CLUSTER = "cluster=" + json.dumps({"listen": "127.0.0.1:7001", "gossip_seeds": ["127.0.0.1:7002"], "size": 3})


@pytest.fixture
def folder(tmp_path: pathlib.Path) -> pathlib.Path:
    return tmp_path / "tmp"


@pytest.fixture
def parent() -> Iterator[subprocess.Popen]:
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as process:
        yield process
        process.kill()


def test_nodes_start_side_by_side_and_take_appends_when_they_say_so(folder: pathlib.Path) -> None:
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(Temporary(folder, "--insecure", *QUIET)) for _ in range(4)]
        for node in nodes:
            assert node.ready().append("first", {}, headers={"ES-ExpectedVersion": "-1"}).status == 201
        assert sorted(folder.iterdir()) == sorted(node.data for node in nodes)
    assert [node.process.returncode for node in nodes] == [0] * 4
    assert not list(folder.iterdir()) and not processes_of(folder)


def test_everything_names_the_ports_that_were_chosen(folder: pathlib.Path) -> None:
    with Temporary(folder, "--insecure", "--tcp", "127.0.0.1:0", *QUIET).ready() as node:
        address = f"127.0.0.1:{node.port}"
        assert node.facts["connectionString"] == f"kurrentdb://{address}?tls=false"
        assert node.facts["pid"] == node.process.pid
        assert f"serving http://{address}," in node.output and f"tcp://{node.facts['tcp']}," in node.output
        [member] = node.request("GET", "/gossip?format=json").json()["members"]
        assert (member["httpEndPointPort"], member["externalTcpPort"]) == (node.port, node.tcp_port)
        with calls.Client(address) as client:
            client.append("by-grpc", calls.event())
        with tcp.Connection(node.tcp_port) as connection:
            assert len(connection.read("by-grpc").events) == 1
        assert "by-grpc" in rillctl(node.data / "run/rill.json", "streams")[1]


def test_a_start_that_fails_closes_the_descriptor_without_a_line(folder: pathlib.Path) -> None:
    with Temporary(folder, "--set", 'tls={"certificate_file": "missing.crt"}', *QUIET) as node:
        assert node.pipe.read() == ""
        assert node.process.wait(STOP_SECONDS) == 1 and "missing.crt" in node.output
    assert not list(folder.iterdir()) and not processes_of(folder)


@pytest.mark.parametrize("moment", ["as it starts", "once it is ready"])
def test_nothing_outlives_a_parent_that_is_killed(folder: pathlib.Path, parent: subprocess.Popen, moment: str) -> None:
    with Temporary(folder, parent=parent.pid) as node:
        if moment == "once it is ready":
            node.ready()
        wait_until(lambda: list(folder.iterdir()), START_SECONDS, "the folder is made")
        parent.kill()
        assert node.process.wait(STOP_SECONDS) == 0
        assert not list(folder.iterdir()) and not processes_of(folder)


def test_it_outlives_the_thread_that_started_it(folder: pathlib.Path) -> None:
    started: list[Temporary] = []
    thread = threading.Thread(target=lambda: started.append(Temporary(folder, *QUIET)))
    thread.start()
    thread.join()
    with started[0].ready() as node:
        assert node.append("later", {}).status == 201


def test_no_process_outlives_rill_and_the_next_start_removes_its_folder(folder: pathlib.Path) -> None:
    with Temporary(folder).ready() as killed:
        killed.stop(signal.SIGKILL)
    wait_until(lambda: not processes_of(folder), STOP_SECONDS, "its processes end")
    with Temporary(folder, *QUIET).ready() as node:
        assert list(folder.iterdir()) == [node.data]


def test_a_killed_nodes_folder_stays_once_it_is_copied_moved_or_used(folder: pathlib.Path) -> None:
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(Temporary(folder, *QUIET)) for _ in range(4)]
        for node in [node.ready() for node in nodes]:
            node.stop(signal.SIGKILL)
    wait_until(lambda: not processes_of(folder), STOP_SECONDS, "their processes end")
    served, verified, moved, replaced = (node.data for node in nodes)
    moved = moved.rename(folder / "rill-temporary.backup")
    shutil.copytree(replaced.rename(folder.parent / "original"), replaced, ignore=shutil.ignore_patterns("*.socket*"))
    rillctl(verified / "run/rill.json", "verify")
    with Temporary(folder, *QUIET, store=str(served)).ready() as lasting:
        assert lasting.append("real", {}).status == 201
    with Temporary(folder, *QUIET).ready() as node:
        assert set(folder.iterdir()) == {served, verified, moved, replaced, node.data}


@pytest.mark.parametrize("flags, cause", [
    (["--temporary", "./data"], "the data folder ./data"),
    (["--temporary", "--insecure", "--db", "/somewhere"], "the data folder /somewhere"),
    (["--temporary", "--set", CLUSTER], "a cluster"),
    (["--temporary", "--set", "backup_url=s3://bucket"], "a backup"),
    (["--temporary", "--copy"], "need a data folder"),
    (["./data", "--port", "0", "--set", CLUSTER], "must keep their addresses"),
    (["--temporary", "--ready-fd", "99"], "not open for writing"),
    (["--temporary", "--ready-fd", "1"], "from 3 to"),
    (["--temporary", "--parent", str(2**31 - 1)], "no such process"),
])
def test_a_likely_mistake_is_refused(what_if: Callable, flags: list[str], cause: str) -> None:
    assert cause in what_if(*flags).refusal


def test_it_ignores_the_settings_of_an_installed_node(what_if: Callable, tmp_path: pathlib.Path) -> None:
    (config := tmp_path / "rill.json").write_text(json.dumps({"data": os.fspath(tmp_path / "real"), "threads": 3}))
    assert "threads" not in what_if("--temporary", "--port", "0", RILL_CONFIG=str(config)).settings
