"""rill-tether as a parent's helper.  test_run.py has how it keeps a worker."""

import os
import pathlib
import resource
import subprocess

import pytest

from node import BUILD

TETHER = BUILD / "launcher/rill-tether"


def tether(*words: object) -> subprocess.CompletedProcess:
    return subprocess.run([TETHER, *map(str, words)], env={"PATH": os.environ["PATH"]}, text=True,
                          capture_output=True, timeout=60, check=False)


@pytest.mark.parametrize("options,expected", [
    ([], "Parent death signal: TERM"), (["--sandbox"], "Parent death signal: KILL"), (["--sandbox"], "no_new_privs: 1")])
def test_the_program_is_tied_to_the_parent(options: list[str], expected: str) -> None:
    assert expected in tether(*options, os.getpid(), "setpriv", "--dump").stdout


def test_nothing_runs_if_the_parent_has_gone_already(tmp_path: pathlib.Path) -> None:
    assert tether(os.getppid(), "touch", tmp_path / "ran").returncode == 127
    assert not (tmp_path / "ran").exists()


def test_a_missing_program_is_named() -> None:
    done = tether(os.getpid(), "/missing")
    assert (done.returncode, done.stderr) == (127, "rill-tether: cannot run /missing: No such file or directory\n")


def test_it_sets_both_limits_of_a_process() -> None:
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE) as cat:
        assert tether("--limit", cat.pid, "fsize=0", f"data={1 << 33}").returncode == 0
        assert resource.prlimit(cat.pid, resource.RLIMIT_FSIZE) == (0, 0)
        assert resource.prlimit(cat.pid, resource.RLIMIT_DATA) == (1 << 33, 1 << 33)
        assert "cannot limit files" in tether("--limit", cat.pid, "files=0").stderr


@pytest.mark.parametrize("words", ["", "1", "x true", "--sandbox", "--limit", "--limit 0 core=0"])
def test_a_wrong_command_line_is_refused(words: str) -> None:
    done = tether(*words.split())
    assert done.returncode == 64 and done.stderr.startswith("usage:")
