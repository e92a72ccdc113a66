"""tests/slow.txt names tests that exist, and only make check leaves them out."""

import subprocess

import pytest

import source

LISTED = [line for line in source.text("tests/slow.txt").splitlines() if not line.startswith("#")]


def test_every_listed_test_exists() -> None:
    assert LISTED
    for line in LISTED:
        file, _, name = line.partition("::")
        assert (f"def {name}(" if name else "def test_") in source.text(f"tests/{file}"), line


def test_a_listed_test_has_the_marker() -> None:
    case = next(line for line in LISTED if line.startswith("grpc/") and "::" in line)
    statuses = [subprocess.run([source.BUILD / "tests/pytest.sh", case, "--collect-only", "-m", marks],
                               capture_output=True, timeout=120).returncode
                for marks in ("slow", "not slow")]
    assert statuses == [pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED]
