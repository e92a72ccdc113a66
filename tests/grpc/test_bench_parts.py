"""The parts shop and worst of make bench, at a tiny scale.  No speed is asserted."""

import json
import pathlib
import subprocess
import sys

import pytest

from node import BUILD, SOURCE


@pytest.fixture
def release(tmp_path: pathlib.Path) -> pathlib.Path:
    """This build, under the version of the release."""
    folder = tmp_path / "release"
    (folder / "store").mkdir(parents=True)
    (folder / "www").symlink_to(BUILD.resolve() / "www")
    (folder / "store/rillctl").write_text("#!/bin/sh\necho rillctl 0.4.0\n")
    (folder / "store/rillctl").chmod(0o755)
    return folder


def bench(folder: pathlib.Path, *arguments: object) -> subprocess.CompletedProcess:
    return subprocess.run(
        [sys.executable, SOURCE / "bench/run", "--rounds=1", "--seconds=0", "--scale=0.0005",
         "--folder", folder, "--out", folder / "out", *arguments],
        capture_output=True, text=True, timeout=600, check=False)


def measured(folder: pathlib.Path, *arguments: object) -> dict:
    done = bench(folder, *arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads((folder / "out/speed.json").read_text())["parts"]


def test_each_target_gets_a_verdict_and_is_kept(
        tmp_path: pathlib.Path, release: pathlib.Path) -> None:
    worst = measured(tmp_path, "--release", release, "worst")["worst"]
    parts = measured(tmp_path, "--release", release, "--millions=11", "--keep", "shop")
    assert list(parts) == ["shop", "worst"] and parts["worst"] == worst
    assert [each["goal"] for each in worst["targets"]] == [0.8] * 6 + [0.5]
    goals = {each["label"]: each["goal"] for each in parts["shop"]["targets"]}
    assert goals["the first 500 events, against 0.4.0"] == 3
    assert goals["events 4,501 to 5,000, against the first"] == 0.7
    assert goals["events 5,001 to 5,500, against the first"] == 0.5
    # A file system in memory counts no writes.
    assert len(goals) + len(parts["shop"]["missing"]) == 10
    table = (tmp_path / "out/speed.md").read_text().partition("## Targets")[2].splitlines()
    for target in parts["shop"]["targets"] + worst["targets"]:
        assert min(target["values"]) > 0
        line, = (line for line in table if line.startswith(f"| {target['label']} |"))
        assert line.endswith(("| met |", "| **missed** |"))


def test_the_size_of_the_files_leaves_out_the_logs(
        tmp_path: pathlib.Path, release: pathlib.Path) -> None:
    rows = measured(tmp_path, "--release", release, "--millions=2", "shop")["shop"]["rows"]
    megabytes, = (row["samples"] for row in rows if "files" in row["samples"])
    assert 0.8 < megabytes["data and metadata"][0] < 1
    assert 0.1 < megabytes["files"][0] < 5


def test_a_folder_without_a_release_is_refused(tmp_path: pathlib.Path) -> None:
    done = bench(tmp_path, "--release", tmp_path, "shop")
    assert done.returncode == 2 and "is not a build of" in done.stderr
