"""make run: what it prints, and how it starts and stops."""

import contextlib
import ctypes
import os
import re
import signal
import socket
import subprocess

import pytest

import fastcgi
from kept import is_alive
from node import BUILD, START_SECONDS, Node, children, free_port, wait_until


def keepers_of(node):
    """lighttpd's children, each a rill-tether."""
    return children(node.pid_of("lighttpd"))


def processes_of(node):
    """The pids of everything a running node consists of."""
    programs = map(node.pid_of, ["rill-agent", "lighttpd", "rill-gateway"])
    return [node.process.pid, *programs, *node.worker_pids()]


def refusal(node):
    """Start a node that cannot start; what it says."""
    node.launch()
    assert node.process.wait(START_SECONDS) == 1
    return node.output


def test_the_printed_commands_write_an_event_and_read_it(node):
    wait_until(lambda: node.output.count("  curl ") == 2, START_SECONDS,
               "the greeting")
    commands = re.findall(r"^  (curl .*)$", node.output, re.M)
    answers = [subprocess.run(command, shell=True, text=True, check=True,
                              capture_output=True).stdout
               for command in commands]
    assert " 201 " in answers[0].splitlines()[0]
    assert " 200 " in answers[1].splitlines()[0]
    assert "world" in answers[1]


def stop_and_check(node, end):
    pids = processes_of(node)
    assert len(pids) == 5 and all(map(is_alive, pids))
    end()
    assert node.process.wait(START_SECONDS) == 0, node.output
    assert [pid for pid in pids if is_alive(pid)] == []
    assert node.output.endswith("stopped\n")


def test_sigterm_stops_everything(node_factory):
    node = node_factory()
    stop_and_check(node, node.process.terminate)


def test_ctrl_c_stops_everything(node_factory):
    node = node_factory()
    stop_and_check(node, lambda: os.killpg(node.process.pid, signal.SIGINT))


PR_SET_CHILD_SUBREAPER = 36


@contextlib.contextmanager
def orphans_left_as_they_are():
    """As in a container whose process 1 waits for nobody."""
    libc = ctypes.CDLL(None, use_errno=True)
    assert libc.prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == 0
    try:
        yield
    finally:
        libc.prctl(PR_SET_CHILD_SUBREAPER, 0, 0, 0, 0)


def test_it_stops_in_a_container_that_reaps_nobody(node_factory):
    with orphans_left_as_they_are():
        node = node_factory()
        orphans = keepers_of(node)
        status = node.stop()
        assert not any(os.path.exists(f"/proc/{pid}") for pid in orphans)
    assert status == 0, node.output


def test_it_starts_again_with_what_was_written(node_factory):
    node = node_factory()
    assert node.append("kept", {"n": 1}).status == 201
    assert node.stop() == 0
    node.start()
    assert node.request("GET", "/streams/kept/0").status == 200


@pytest.mark.parametrize("program", ["rill-agent", "lighttpd", "rill-gateway"])
def test_when_one_dies_the_others_are_stopped_too(node_factory, program):
    node = node_factory()
    pids = processes_of(node)
    os.kill(node.pid_of(program), signal.SIGKILL)
    assert node.process.wait(START_SECONDS) == 1
    assert f"{program} exited unexpectedly (SIGKILL)" in node.output
    wait_until(lambda: not any(map(is_alive, pids)), START_SECONDS,
               "everything ends")


@pytest.mark.parametrize("workers", [1, 2])
@pytest.mark.fault_run
def test_a_worker_sh_that_is_killed_is_replaced(node_factory, workers):
    node = node_factory(workers=workers)
    for _ in range(3):
        doomed = keepers_of(node)[0]
        os.kill(doomed, signal.SIGKILL)
        wait_until(lambda: doomed not in keepers_of(node)
                   and len(keepers_of(node)) == workers
                   and len(node.worker_pids()) == workers and node.answers(),
                   START_SECONDS, "there are as many workers again")
    assert node.append("kept", {}).status == 201
    assert node.stop() == 0, node.output


def test_what_a_killed_make_run_has_left_is_ended(node_factory):
    node = node_factory()
    assert node.append("kept", {}).status == 201
    left = [*keepers_of(node), *node.worker_pids()]
    agent = node.pid_of("rill-agent")
    doomed = [node.process.pid, node.pid_of("lighttpd"),
              node.pid_of("rill-gateway"), agent, *children(agent)]
    for how in signal.SIGSTOP, signal.SIGKILL:
        for pid in doomed:
            os.kill(pid, how)
    node.process.wait()
    assert all(map(is_alive, left))
    node.start()
    assert not any(map(is_alive, left))
    assert node.request("GET", "/streams/kept/0").status == 200


def test_a_port_in_use_is_refused_with_a_sentence(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        said = refusal(Node(tmp_path / "node", port=port))
    assert f"port {port} of 127.0.0.1 is in use" in said


def test_the_last_port_is_answered_with_the_one_before(tmp_path):
    with socket.create_server(("127.0.0.1", 65535), reuse_port=True):
        assert "PORT=65534" in refusal(Node(tmp_path / "node", port=65535))


def test_a_data_folder_in_use_is_refused_with_a_sentence(node, tmp_path):
    second = Node(tmp_path / "second", port=free_port())
    second.data.symlink_to(node.data)
    assert "still uses" in refusal(second)


def test_a_data_folder_that_cannot_be_made_is_refused(tmp_path):
    (tmp_path / "file").write_text("")
    said = refusal(Node(tmp_path / "file" / "data", log=tmp_path / "log"))
    assert "cannot create the data folder" in said


def test_a_wrong_setting_is_refused_by_its_key(tmp_path):
    node = Node(tmp_path / "node", threads="many")
    said = refusal(node)
    assert '"threads" must be a whole number from 1 to 1024, not "many"' in said


def listen(node, path):
    """Start a worker that cannot listen there; what it says."""
    run = subprocess.run(
        [str(BUILD / "fcgi/rill.fcgi"), "--listen", str(path), "--config",
         str(node.data / "run/rill.json")], stdin=subprocess.DEVNULL,
        stderr=subprocess.PIPE, text=True, timeout=START_SECONDS)
    assert run.returncode == 71
    return run.stderr


def test_where_a_worker_cannot_listen_is_told_and_left_as_it_is(node, tmp_path):
    (tmp_path / "file").write_text("kept")
    assert "is not a socket" in listen(node, tmp_path / "file")
    assert (tmp_path / "file").read_text() == "kept"
    assert "No such file" in listen(node, tmp_path / "none/socket")
    assert "at most 107 bytes" in listen(node, tmp_path / ("x" * 108))
    worker = fastcgi.Worker(node, tmp_path / "socket")
    worker.start()
    try:
        assert "is already listening there" in listen(node, worker.address)
        assert worker.answers_or_died()
    finally:
        assert worker.stop() == 0
    assert not worker.address.exists()


def test_a_worker_takes_over_the_socket_of_a_dead_one(node, tmp_path):
    with socket.socket(socket.AF_UNIX) as dead:
        dead.bind(str(tmp_path / "socket"))
    worker = fastcgi.Worker(node, tmp_path / "socket")
    worker.start()
    assert worker.stop() == 0


def test_a_data_folder_may_have_a_long_name_with_blanks(tmp_path):
    node = Node(tmp_path / ("long name " * 12).strip())
    try:
        node.start()
    finally:
        assert node.stop() == 0
