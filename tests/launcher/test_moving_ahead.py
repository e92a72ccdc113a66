"""rill --move-ahead fills the staging store beside a running KurrentDB.

tests/rillctl/test_migrate_ahead.py has what the server may do to its chunks meanwhile.
RILL_KILLS is how many runs are killed at a random moment; RILL_SEED chooses those.
"""

import json
import os
import random
import signal
import socket
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

import pytest

from chunks import Event, Volume
from node import BUILD, START_SECONDS, rillctl
from skips import machine_cannot
from volumes import files_of, history_of, kill, move_ahead, pause_at

OLD = "abcdefghij" * 20


@pytest.fixture
def volume(tmp_path: Path) -> Volume:
    return Volume(tmp_path / "db", chunk_size=4096).live(OLD)


@pytest.fixture
def start(launch: Callable, volume: Volume) -> Callable:
    return lambda *flags, **how: launch("--insecure", f"--db={volume.path}", *flags, **how)


def test_the_start_copies_only_what_the_passes_have_left(start: Callable, volume: Volume) -> None:
    move_ahead(volume)
    volume.live(OLD).complete_chunk()
    move_ahead(volume)
    volume.live("xyz")
    node = start()
    assert "move: 3 events written, 0 already present" in node.output
    assert history_of(node) == OLD + OLD + "xyz"
    assert node.append("log", "!").status == 201
    assert not (volume.path / "rill/moving").exists()


def test_kurrentdb_keeps_its_port_and_its_files(start: Callable, volume: Volume) -> None:
    with volume.running(), socket.create_server(("127.0.0.1", 0)) as taken:
        before = files_of(volume.path)
        run = start("--move-ahead", f"--node-port={taken.getsockname()[1]}", until="done.")
        assert run.process.wait(START_SECONDS) == 0
    assert files_of(volume.path) == before


def test_status_lists_the_move(start: Callable, volume: Volume) -> None:
    volume.live(OLD * 50)
    run = start("--move-ahead", until="")
    pause_at(run, volume.path / "rill/run/rillctl.pid")
    status = subprocess.run([BUILD / "store/rillctl", "status", "--json", "--data", volume.path],
                            check=False, stdout=subprocess.PIPE, timeout=START_SECONDS)
    run.process.send_signal(signal.SIGCONT)
    assert [job["kind"] for job in json.loads(status.stdout)["jobs"]] == ["move"]


def test_the_report_has_what_every_pass_left_out(start: Callable, volume: Volume) -> None:
    volume.append("early\t", Event())
    move_ahead(volume.live(OLD))
    with volume:
        volume.append("late\t", Event())
    start()
    report = (volume.path / "rill/move-report.txt").read_text()
    assert "early\\x09" in report and "late\\x09" in report


def test_a_truncated_log_starts_the_move_over(start: Callable, volume: Volume) -> None:
    move_ahead(volume)
    volume.truncate(volume.events[100].commit)
    volume.live("|" + "z" * 200)
    node = start()
    assert "starts over" in node.output and history_of(node) == OLD[:100] + "z" * 200


def test_a_start_that_comes_too_early_keeps_the_copy(start: Callable, volume: Volume) -> None:
    volume.complete_chunk()
    move_ahead(volume)
    with volume.running():
        assert start(until="still running").process.wait(START_SECONDS) == 1
    volume.live("x")
    assert "move: 1 events written" in start().output


def test_a_store_that_has_served_is_left_alone(start: Callable, volume: Volume) -> None:
    start().stop()
    assert "there is a store in" in move_ahead(volume, status=1)


def test_a_folder_without_chunks_is_refused(launch: Callable, tmp_path: Path) -> None:
    run = launch("--move-ahead", tmp_path / "typo", until="needs KurrentDB's data folder")
    assert run.process.wait(START_SECONDS) == 1 and not (tmp_path / "typo").exists()


def test_kurrentdb_is_left_room_for_its_next_chunks(volume: Volume) -> None:
    small = ["unshare", "--map-root-user", "--mount", "sh", "-c",
             'cd "$0" && mount -t tmpfs -o size=500m none "$0" && cp ./* "$0" && exec "$@"',
             volume.path]
    if subprocess.run([*small, "true"], check=False).returncode != 0:
        machine_cannot("mount a small file system")
    assert "not enough room beside" in move_ahead(volume, status=1, under=small)


def test_killed_runs_lose_nothing(start: Callable, volume: Volume) -> None:
    chance = random.Random(os.environ.get("RILL_SEED", "1"))
    kills = int(os.environ.get("RILL_KILLS", "3"))
    began = time.monotonic()
    move_ahead(volume)
    seconds = time.monotonic() - began
    for flags in [["--move-ahead"]] * (kills - 1) + [[]]:
        volume.live(OLD).scavenge(0, volume.chunk - 1, {e.prepare for e in volume.events[:10]})
        killed = start(*flags, until="")
        time.sleep(chance.uniform(0, seconds))
        kill(killed)
        assert "starts over" not in killed.output
    node = start()
    assert "starts over" not in node.output
    assert history_of(node) == (OLD * (kills + 1))[10 * kills:]
    assert rillctl(volume.path / "rill/run/rill.json", "verify")[0] == 0
