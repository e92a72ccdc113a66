"""bench/run scale, at a tiny scale and without a memory limit.  No speed is asserted."""

import json
import pathlib
import shutil
import subprocess
import sys

from node import SOURCE


def run(folder: pathlib.Path, *arguments: str) -> subprocess.CompletedProcess:
    return subprocess.run(
        [sys.executable, SOURCE / "bench/run", "scale", "--scale=0.0005", "--memory-mb=0",
         "--keep", folder, *arguments], capture_output=True, text=True, timeout=600, check=False)


def table(folder: pathlib.Path, *arguments: str) -> dict[str, list[str]]:
    """The cells of each row, by its label."""
    done = run(folder, *arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    rows = [[cell.strip() for cell in line.split("|")[1:-1]]
            for line in done.stdout.splitlines() if line.startswith("| ")]
    return {label: cells for label, *cells in rows}


def test_the_parts_that_use_the_store_get_their_verdicts(tmp_path: pathlib.Path) -> None:
    rows = table(tmp_path, "--millions=1", "appends", "reads", "console", "find", "verify",
                 "start", "erase", "scavenge")
    for label in ("the slowest of 10,000", "the slowest page of the web UI", "`verify`",
                  "finding an event by its id", "start after a kill amid appends",
                  "erasing a customer, and the purge", "the scavenge: the slowest append"):
        assert rows[label][-1] in ("met", "**missed**")
    assert rows["`backup`"][-1] == "not measured"


def test_a_later_run_goes_on_with_the_store_and_the_table(tmp_path: pathlib.Path) -> None:
    table(tmp_path, "--millions=1", "find")
    first = json.loads((tmp_path / "figures.json").read_text())
    assert table(tmp_path, "--millions=2", "find")["Events"][:2] == ["500", "1,000"]
    assert "the store is larger" in run(tmp_path, "--millions=1", "find").stdout
    assert json.loads((tmp_path / "figures.json").read_text())[:1] == first


def test_a_backup_is_measured_at_the_cap_and_at_a_tenth_of_it(tmp_path: pathlib.Path) -> None:
    rows = table(tmp_path, "--millions=100", "--copy-millions=10", "backup")
    assert rows["Events"] == ["500", "5,000", "Target", "Result"]
    assert rows["its time for an event, against a tenth of the size"][2] == "≤ 1.3"


def test_publishing_replaces_the_table_of_the_results(tmp_path: pathlib.Path) -> None:
    for folder in "bench", "tests/support":
        shutil.copytree(SOURCE / folder, tmp_path / folder)
    table(tmp_path / "trial", "--millions=1", "find")
    shutil.copy(tmp_path / "trial/figures.json", tmp_path)
    printed = subprocess.run(
        [sys.executable, tmp_path / "bench/run", "scale", "--memory-mb=0", "--keep", tmp_path, "--publish", "table"],
        stdout=subprocess.PIPE, text=True, timeout=600, check=True).stdout
    assert "| Events | 500 |" in printed
    assert printed.strip() in (tmp_path / "bench/results/scale.md").read_text()


def test_a_trial_is_not_published(tmp_path: pathlib.Path) -> None:
    done = run(tmp_path, "--publish", "table")
    assert done.returncode == 2 and "cannot be published" in done.stderr
