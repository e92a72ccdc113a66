"""The shop's parts of make bench, and the commands beside and latency, at a tiny scale.

No speed is asserted.
"""

import json
import pathlib
import re
import subprocess
import sys

from node import BUILD, SOURCE


def release(top: pathlib.Path, version: str) -> pathlib.Path:
    """This build, under the version of a release."""
    folder = top / version
    (folder / "store").mkdir(parents=True)
    (folder / "www").symlink_to(BUILD.resolve() / "www")
    (folder / "store/rillctl").write_text(
        f'#!/bin/sh\n[ "$1" = --version ] || exec {BUILD.resolve()}/store/rillctl "$@"\necho rillctl {version}\n')
    (folder / "store/rillctl").chmod(0o755)
    return folder


def command(*arguments: object) -> subprocess.CompletedProcess:
    return subprocess.run([sys.executable, SOURCE / "bench/run", *arguments],
                          capture_output=True, text=True, timeout=600, check=False)


def bench(folder: pathlib.Path, *arguments: object) -> subprocess.CompletedProcess:
    return command("--rounds=1", "--seconds=0", "--scale=0.0005", "--folder", folder, "--out", folder / "out",
                   *arguments)


def measured(folder: pathlib.Path, *arguments: object) -> dict:
    done = bench(folder, *arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return json.loads((folder / "out/speed.json").read_text())["parts"]


def test_each_target_gets_a_verdict_and_is_kept(tmp_path: pathlib.Path) -> None:
    worst = measured(tmp_path, "--release", release(tmp_path, "0.4.0"), "worst")["worst"]
    names = ["shop", "shop-growth", "shop-wide", "scavenge", "scavenge-idle", "recovery"]
    parts = measured(tmp_path, "--release", release(tmp_path, "0.5.0"), "--millions=11", "--keep", *names)
    assert list(parts) == [*names, "worst"] and parts["worst"] == worst
    assert [each["goal"] for each in worst["targets"]] == [0.8] * 6 + [0.5]
    goals = {each["label"]: each["goal"] for name in names for each in parts[name]["targets"]}
    assert goals["the first 500 events, against 0.5.0"] == 1.5
    assert goals["events 4,501 to 5,000, against the first"] == 0.7
    assert goals["events 5,001 to 5,500, against the first"] == 0.5
    assert goals["events 2,001 to 2,500 with 250 open streams, against the shop's first"] == 0.65
    assert goals["removing a tenth of 5,500 events amid appends, against 0.5.0"] == 3
    # A file system in memory counts no writes.
    assert len(goals) + len(parts["shop-growth"]["missing"]) == 13
    table = (tmp_path / "out/speed.md").read_text().partition("## Targets")[2].splitlines()
    for target in (target for part in parts.values() for target in part["targets"]):
        assert min(target["values"]) > 0
        line, = (line for line in table if line.startswith(f"| {target['label']} |"))
        assert line.endswith(("| met |", "| **missed** |"))


def test_an_append_rate_has_the_processor_time_and_the_writers_share(tmp_path: pathlib.Path) -> None:
    row = measured(tmp_path, "--alone", "shop")["shop"]["rows"][0]
    (us, share), = row["costs"]["Rill"]
    assert us > 0 and 0 < share < 1
    assert f" µs, writer {share:.0%})" in (tmp_path / "out/speed.md").read_text()


def test_beside_has_each_figure_of_both_builds(tmp_path: pathlib.Path) -> None:
    done = command("beside", BUILD, "shop", "--rounds=1", "--seconds=0", "--scale=0.0005", "--folder", tmp_path)
    rows = [line for line in done.stdout.splitlines() if line.startswith("| `shop`")]
    assert len(rows) == 5 and all(row.count("/s") == 2 for row in rows), done.stdout + done.stderr
    assert done.returncode == any("**worse**" in row for row in rows)


def test_latency_shows_the_work_that_ran_beside_the_appends(tmp_path: pathlib.Path) -> None:
    done = command("latency", "--minutes=0.1", "--rate=50", "--scale=0.0005", "--folder", tmp_path)
    assert done.returncode == 0, done.stdout + done.stderr
    assert "300 appends in" in done.stdout and "of 6 seconds" in done.stdout
    assert re.search(r"group: 1\d\d messages", done.stdout) and re.search(r"removed [1-9]", done.stdout)


def test_the_size_of_the_files_leaves_out_the_logs(tmp_path: pathlib.Path) -> None:
    rows = measured(tmp_path, "--millions=2", "shop-growth")["shop-growth"]["rows"]
    megabytes, = (row["samples"] for row in rows if "files" in row["samples"])
    assert 0.8 < megabytes["data and metadata"][0] < 1
    assert 0.1 < megabytes["files"][0] < 5


def test_a_folder_without_a_release_is_refused(tmp_path: pathlib.Path) -> None:
    done = bench(tmp_path, "--release", tmp_path, "shop")
    assert done.returncode == 2 and "is not a build of" in done.stderr
