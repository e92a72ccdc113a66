""".ci/twice: what it makes of tests that fail once, or again."""

import os
import pathlib
import re
import subprocess
import sys
from collections.abc import Callable

import pytest

import source

TWICE = source.TOP / ".ci" / "twice"

# A make that runs the tests of its folder as ours does, by the same driver.
MAKEFILE = f"""
TESTS = tests/unit/t_program tests/http.t
check:
	@failed=0; for test in $(TESTS); do \\
	    sh {source.TOP}/build-aux/tap-driver.sh --test-name $$test \\
		--log-file $${{test%.t}}.log --trs-file $${{test%.t}}.trs \\
		-- ./$$test || failed=1; \\
	    grep -q ':global-test-result: PASS' $${{test%.t}}.trs || failed=1; \\
	done; touch test-suite.log; exit $$failed
"""

PASSES = "echo ok 1 - it works; echo 1..1"
FAILS = "echo not ok 1 - it works; echo '# for a reason'; echo 1..1; exit 1"
# Each run is told of in "runs".
PROGRAM = """#!/bin/sh
echo "$0 $RILL_CASE" >>runs
"""
SUITE = """
[ -n "$RILL_CASE" ] || echo "ok 1 - http/test_a.py::test_well"
echo "not ok 2 - http/test_a.py::test_ill[a b] (setup)"
echo "# for a reason"
echo 1..2; exit 1
"""


def once(first, then):
    """A program that does something else when it is run again."""
    return f"if [ ! -e $0.ran ]; then touch $0.ran; {first}\nelse {then}\nfi"


@pytest.fixture
def run(tmp_path):
    """run(program, suite) is what .ci/twice says: (first, again, runs)."""
    def run_both(program, suite=PASSES, suite_name="http.t"):
        (tmp_path / "Makefile").write_text(MAKEFILE.replace("http.t", suite_name))
        for name, text in (("unit/t_program", program), (suite_name, suite)):
            path = tmp_path / "tests" / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(PROGRAM + text)
            path.chmod(0o755)
        (tmp_path / "kept").mkdir()
        # Without what a make that runs these very tests was told.
        environment = {"PATH": os.environ["PATH"]}
        said = [subprocess.run([TWICE, *arguments], cwd=tmp_path, text=True,
                               capture_output=True, env=environment)
                for arguments in (["first", "kept", ".", "make", "check"],
                                  ["again", "kept"])]
        return *said, (tmp_path / "runs").read_text().splitlines()[2:]
    return run_both


def test_what_passes_at_once_is_not_run_again(run):
    first, again, runs = run(PASSES)
    assert (first.returncode, again.returncode) == (0, 0)
    assert (again.stdout, runs) == ("", [])


def test_what_passes_the_second_time_is_told_of(run):
    first, again, runs = run(once(FAILS, PASSES))
    assert (first.returncode, again.returncode) == (0, 0)
    assert again.stdout.startswith("FLAKY: tests/unit/t_program\n")
    assert "# for a reason" in again.stdout
    assert runs == ["./tests/unit/t_program "]


def test_what_fails_twice_fails_the_run(run):
    first, again, _ = run(FAILS)
    assert (first.returncode, again.returncode) == (0, 1)
    assert "failed twice: tests/unit/t_program\n" in again.stderr


def test_of_a_suite_only_the_test_that_failed_is_run_again(run):
    _, again, runs = run(PASSES, once(SUITE, PASSES))
    assert runs == ["./tests/http.t http/test_a.py::test_ill[a b]"]
    assert re.fullmatch(r"FLAKY: http/test_a.py::test_ill\[a b\]\n"
                        r"not ok 2 .*\n(FAIL: .*\n)?# for a reason\n1..2\n\n",
                        again.stdout)


@pytest.mark.parametrize("end", ["exit 124", "kill -9 $$", "echo 'Bail out!'"])
def test_a_suite_that_was_ended_is_run_as_a_whole(run, end):
    _, again, runs = run(PASSES, once(SUITE.replace("exit 1", end), PASSES), "tcp.t")
    assert runs == ["./tests/tcp.t "]
    assert again.stdout.startswith("FLAKY: tests/tcp.t\n")


@pytest.mark.parametrize("suite", ["cluster.t", "crash.t", "simulation/t_simulation",
                                   "unit/cluster-agent/raft/t_log"])
def test_the_cluster_and_crashes_get_no_second_try(run: Callable, suite: str) -> None:
    _, again, runs = run(PASSES, once(SUITE, PASSES), suite)
    assert (again.returncode, runs) == (1, [])
    assert "# for a reason" in again.stderr


@pytest.mark.parametrize("marker", ["cluster", "fault_run"])
def test_a_marked_test_gets_no_second_try(run: Callable, tmp_path: pathlib.Path,
                                          marker: str) -> None:
    (tmp_path / "suite").mkdir()
    (tmp_path / "suite/test_a.py").write_text(
        f"import pytest\n@pytest.mark.{marker}\n"
        "def test_marked(): assert 0\ndef test_plain(): assert 0\n")
    tests = source.TOP / "tests"
    _, again, runs = run(PASSES, once(
        f"RILL_TAP=1 PYTHONPATH={tests}:{tests}/support "
        f"{sys.executable} -B -m pytest -p conftest --rootdir . suite", PASSES))
    assert (again.returncode, runs) == (1, ["./tests/http.t suite/test_a.py::test_plain"])


def test_an_ended_suite_with_marked_tests_gets_no_second_try(run: Callable) -> None:
    _, again, runs = run(PASSES, once("exit 124", PASSES), "launcher.t")
    assert (again.returncode, runs) == (1, [])


def test_what_no_test_is_to_blame_for_fails_at_once(tmp_path):
    said = subprocess.run([TWICE, "first", tmp_path, tmp_path, "sh", "-c", "exit 2"])
    assert said.returncode == 2
