"""bench/run kurrentdb, at a tiny scale, against a Rill with KurrentDB's settings.  No speed is asserted."""

import os
import pathlib
import subprocess
import sys
from collections.abc import Iterator

import pytest

from authority import Authority
from calls import event
from events import started
from node import SOURCE, free_port
from old_server import LaunchedNode
from secure_node import SecureNode


@pytest.fixture
def server(tmp_path: pathlib.Path) -> Iterator[LaunchedNode]:
    node = LaunchedNode(tmp_path / "theirs", "--no-projector", "--no-connector")
    try:
        node.start()
        yield node
    finally:
        node.stop()


def bench(folder: pathlib.Path, url: str, *arguments: str, **environment: str) -> subprocess.CompletedProcess:
    return subprocess.run(
        [sys.executable, SOURCE / "bench/run", "kurrentdb", "--url", url, "--rounds=1", "--seconds=0",
         "--scale=0.0005", "--folder", folder, "--out", folder, *arguments], env={**os.environ, **environment},
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=600,
        check=False)


def users_streams(server: LaunchedNode) -> set[bytes]:
    return {each.event.event.stream.name for each in server.client.read(regex=r"^[^$]") if each.HasField("event")}


def test_both_servers_get_every_row_and_nothing_else_is_touched(server: LaunchedNode, tmp_path: pathlib.Path) -> None:
    done = bench(tmp_path, server.url, "--yes", f"--pid={server.process.pid}", KURRENTDB_DB=str(server.data))
    assert done.returncode == 0, done.stdout
    table = (tmp_path / "kurrentdb.md").read_text()
    rows = [line.split(" | ") for line in table.splitlines() if line.startswith("| ")][1:]
    assert len(rows) == 10 and all(float(row[3].rstrip(" |")) >= 0 for row in rows)
    assert "µs" in rows[0][1] and "µs, writer" in rows[0][2]
    assert "changeit" not in done.stdout + table
    assert all(name.startswith(b"rillbench_") for name in users_streams(server))

    again = bench(tmp_path, server.url)
    assert "This appends 750 events" in again.stdout and "Give --yes" in again.stdout


def test_a_server_that_is_in_use_is_refused(server: LaunchedNode, tmp_path: pathlib.Path) -> None:
    server.client.append("invoice-1", event())
    done = bench(tmp_path, server.url, "--yes")
    assert done.returncode == 1 and "it has the stream 'invoice-1'" in done.stdout
    assert users_streams(server) == {b"invoice-1"}


def test_likely_mistakes_get_a_sentence_without_the_password(server: LaunchedNode, tmp_path: pathlib.Path) -> None:
    for url, sentence in [
            (f"kurrentdb://admin:s3cret@{server.address}?tls=false", "does not accept that login and password"),
            (f"kurrentdb://admin:s3cret@{server.address}", "Add tls=false"),
            (f"kurrentdb://admin:s3cret@127.0.0.1:{free_port()}", "cannot connect"),
            (f"kurrentdb://admin:s3cret/@{server.address}", "must look like")]:
        done = bench(tmp_path, url, "--yes")
        assert done.returncode == 1 and sentence in done.stdout and "s3cret" not in done.stdout, done.stdout


def test_wrong_options_are_refused_before_anything_is_written(server: LaunchedNode, tmp_path: pathlib.Path) -> None:
    for arguments, environment, sentence in [
            ([f"--pid={os.getpid()}"], {}, "has started this benchmark"),
            ([f"--out={__file__}"], {}, "is a file"),
            ([], {"RILL_BUILDDIR": str(tmp_path)}, "there is no build of Rill")]:
        done = bench(tmp_path, server.url, "--yes", *arguments, **environment)
        assert done.returncode == 2 and sentence in done.stdout, done.stdout
    assert not users_streams(server)


def test_tls_needs_a_certificate_that_is_trusted(tmp_path: pathlib.Path) -> None:
    authority = Authority(tmp_path)
    with started(SecureNode(tmp_path / "theirs", authority)) as node:
        url = f"kurrentdb://admin:changeit@localhost:{node.port}"
        assert "Add tlsCaFile=FILE" in bench(tmp_path, url, "--yes").stdout
        done = bench(tmp_path, f"{url}?tlsCaFile={authority.root}", "--yes")
    assert done.returncode == 0 and "with TLS" in done.stdout, done.stdout
