"""What runs the tests does not take a skip, a sanitizer's report or a failed step for a pass."""

import os
import pathlib
import re
import subprocess
import sys

import pytest

import sanitizers
import source

SKIPPED = "ok 1 - http/test_a.py::test_b # SKIP this machine cannot: fly (no wings)\n1..1\n"


def summarize(folder: pathlib.Path, allowed: str) -> subprocess.CompletedProcess:
    (folder / "test_a.log").write_text(SKIPPED)
    (folder / "allowed").write_text(allowed)
    return subprocess.run([sys.executable, source.TOP / "tests/summary.py", "--allowed", "allowed", "test_a.log"],
                          cwd=folder, capture_output=True, text=True, timeout=60, check=False)


def test_a_listed_skip_passes_and_is_counted(tmp_path: pathlib.Path) -> None:
    done = summarize(tmp_path, "# It has none.\nhttp/*: fly *\n")
    assert (done.returncode, done.stdout.splitlines()[-1].split()) == (0, ["1", "fly"])


@pytest.mark.parametrize("allowed", ["", "grpc/*: fly *\n", "http/*: swim\n"])
def test_any_other_skip_fails(tmp_path: pathlib.Path, allowed: str) -> None:
    done = summarize(tmp_path, allowed)
    assert done.returncode == 1 and "not allowed: http/test_a.py::test_b" in done.stdout


def run_with_plugin(folder: pathlib.Path, action: str) -> subprocess.CompletedProcess:
    """Tests that pass, each of which first does that."""
    (folder / "plugin.py").write_text(f"import pytest, subprocess\ndef pytest_runtest_call(): {action}")
    return subprocess.run([source.BUILD / "tests/pytest.sh", "tests/structure/test_steady.py", "-p", "plugin",
                           "-k", "standstill", "--basetemp", folder / "base"],
                          env={**os.environ, "PYTHONPATH": str(folder)},
                          capture_output=True, text=True, timeout=120, check=False)


def test_a_skip_that_does_not_blame_the_machine_fails_its_file(tmp_path: pathlib.Path) -> None:
    done = run_with_plugin(tmp_path, "pytest.skip('later')")
    assert done.returncode == 1 and done.stdout.startswith("not ok 1 ")


@pytest.fixture
def faulty(tmp_path: pathlib.Path) -> pathlib.Path:
    """A program of which UBSan reports."""
    subprocess.run([*source.CC, "-w", "-fsanitize=undefined", "-x", "c", "-o", tmp_path / "faulty", "-"],
                   input="int main(int n, char **v) { return n << 40; }", text=True, timeout=120, check=True)
    return tmp_path / "faulty"


def run_as_unit_test(script: str) -> subprocess.CompletedProcess:
    return subprocess.run([sys.executable, "-B", source.TOP / "tests/unit/run.py", "sh", "-c", script],
                          capture_output=True, text=True, timeout=60, check=False)


def test_a_sanitizers_report_on_a_child_fails_a_unit_test(faulty: pathlib.Path) -> None:
    done = run_as_unit_test(f"'{faulty}'; exit 0")
    assert done.returncode == 1
    assert re.match("Bail out! a sanitizer found a fault: .*shift exponent", done.stdout)


@pytest.mark.parametrize("script, status", [("exit 0", 0), ("exit 3", 3), ("kill -KILL $$", 137)])
def test_a_unit_test_keeps_its_status(script: str, status: int) -> None:
    assert run_as_unit_test(script).returncode == status


def test_a_sanitizers_report_fails_a_file_whose_tests_pass(tmp_path: pathlib.Path, faulty: pathlib.Path) -> None:
    done = run_with_plugin(tmp_path, f"subprocess.run('{faulty}')")
    assert done.returncode == 1
    assert re.search(r"^not ok \d+ - a sanitizer found a fault: .*shift exponent", done.stdout, re.M)


KILLED = "==7==Unable to get registers from thread 6.\n"
REFUSED = "==6==WARNING: AddressSanitizer failed to allocate 0x4000000000000004 bytes\n"


@pytest.mark.parametrize("text, is_fault", [
    ("", False), (KILLED, False), (REFUSED, False),
    (KILLED + "==6==ERROR: LeakSanitizer: detected memory leaks\n", True),
], ids=["empty", "killed", "refused", "leak"])
def test_what_a_test_has_provoked_from_a_sanitizer_is_no_fault(
        monkeypatch: pytest.MonkeyPatch, text: str, is_fault: bool) -> None:
    monkeypatch.setattr(os, "environ", dict(os.environ))
    reports = sanitizers.Reports()
    (reports.folder / "report.7").write_text(text)
    assert reports.take() == [text] * is_fault


def run_steps(folder: pathlib.Path, bad: str) -> subprocess.CompletedProcess:
    """As .ci/run does: a step with these commands, and then one that passes."""
    (folder / "logs").mkdir()
    script = f"""set -euo pipefail; work=$PWD; . "$0"
        step_bad() {{ {bad}; }}
        step_good() {{ touch ran; }}
        run_steps 1 bad good
        print_results
        ! has_failed"""
    return subprocess.run(["bash", "-c", script, source.TOP / ".ci/queue.sh"], cwd=folder,
                          capture_output=True, text=True, timeout=60, check=False)


def test_a_step_fails_at_its_first_failed_command_and_the_others_still_run(tmp_path: pathlib.Path) -> None:
    done = run_steps(tmp_path, "false | cat; touch went-on")
    assert done.returncode == 1 and " s: bad. " in done.stdout.splitlines()[-1]
    assert sorted(path.name for path in tmp_path.iterdir()) == ["logs", "ran"]


def test_a_failed_run_ends_with_the_failed_assertions(tmp_path: pathlib.Path) -> None:
    done = run_steps(tmp_path, r"printf '%s\n' 'not ok 1 - sum' '# E   assert 1 == 2' 'ok 2 - other'; false")
    assert done.stdout.splitlines()[-3:-1] == ["not ok 1 - sum", "# E   assert 1 == 2"]
