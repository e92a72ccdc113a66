"""tests/slow.txt and tests/nightly.txt name tests that exist, and only the right runs leave them out."""

import os
import subprocess

import pytest

import lists
import source

SLOW, NIGHTLY = lists.read("slow.txt"), lists.read("nightly.txt")


def is_selected(test: str, marks: str = "", nightly: str = "") -> bool:
    status = subprocess.run([source.BUILD / "tests/pytest.sh", test, "--collect-only", "-m", marks],
                            env={**os.environ, "RILL_NIGHTLY": nightly}, capture_output=True, timeout=120).returncode
    assert status in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED)
    return status == pytest.ExitCode.OK


def test_every_listed_test_exists() -> None:
    assert SLOW and NIGHTLY
    for line in SLOW + NIGHTLY:
        file, _, name = line.partition("::")
        text = source.text(f"tests/{file}")
        assert not name or "*" in name or f"def {name.partition('[')[0]}(" in text, line


def test_a_slow_test_has_the_marker() -> None:
    test = next(line for line in SLOW if line.startswith("grpc/") and "::" in line)
    assert is_selected(test, "slow") and not is_selected(test, "not slow")


def test_a_nightly_test_runs_unless_it_is_turned_off() -> None:
    test = next(line for line in NIGHTLY if line.startswith("crash/") and "::test_" in line)
    assert is_selected(test) and not is_selected(test, nightly="no")


def test_ci_runs_every_file_that_make_check_runs() -> None:
    other_suites = ("operations/", "s3/", "sinks/")
    assert {line for line in NIGHTLY if line.endswith(".py") and not line.startswith(other_suites)} <= set(SLOW)


@pytest.mark.parametrize("line, expected", [
    ("a.py", True), ("a.py::test_b", True), ("a.py::test_b[0.2-c]", True), ("a.py::*-c]", True),
    ("a.py::test_", False), ("a.py::*[0.2]", False), ("b.py::*-c]", False)])
def test_what_a_line_stands_for(line: str, expected: bool) -> None:
    assert lists.names(line, "a.py::test_b[0.2-c]") == expected
