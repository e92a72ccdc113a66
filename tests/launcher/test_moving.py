"""A node that is started on KurrentDB's data folder moves in by itself.

RILL_KILLS is how many moves are killed at a random moment; RILL_SEED chooses those.
"""

import base64
import fcntl
import hashlib
import json
import os
import random
import shutil
import signal
import subprocess
import tarfile
import time

import grpc
import pytest

import tcp
from calls import Client, event
from chunks import Event, Volume
from node import START_SECONDS, rillctl, wait_until
from skips import kurrentdb_sample, machine_cannot
from users import call, knows
from volumes import (MOVING, SERVING, await_ready, files_of, history_of, is_ready,
                     kill, log_of, pause_at)

LONG = "abcdefghij" * 300
COPYING = "rill/moving/store/streams.db"


@pytest.fixture
def db(tmp_path):
    return tmp_path / "db"


@pytest.fixture
def start(launch, db):
    return lambda *flags, **how: launch("--insecure", f"--db={db}", *flags, **how)


@pytest.fixture
def refusal(start):
    """What a node says that does not start."""
    def output():
        node = start(until="")
        assert node.process.wait(START_SECONDS) == 1, node.output
        assert SERVING not in node.output
        return node.output

    return output


def test_events_keep_their_positions_and_kurrentdb_its_files(start, db):
    volume = Volume(db, chunk_size=4096).live(LONG[:100])
    before = files_of(db)
    node = start()
    assert [e.commit for e in log_of(node)] == [e.commit for e in volume.events]
    assert node.append("log", "!").status == 201
    assert node.stop() == 0
    again = start()
    assert history_of(again) == LONG[:100] + "!" and MOVING not in again.output
    assert files_of(db) == before and not (db / "rill/moving").exists()


def test_a_move_keeps_to_the_logs_format(start, db):
    Volume(db).live(LONG[:10])
    node = start("--log-console-format=Json")
    node.stop()
    assert "rillctl" in {json.loads(line)["Program"] for line in node.output.splitlines()}


def test_a_real_folder_moves_in(launch, db):
    with tarfile.open(kurrentdb_sample("source-db.tar.gz")) as archive:
        archive.extractall(db.parent)
    node = launch("--disable-tls", f"--db={db}")
    assert knows(node, "admin", "Adm1n-s3cret") and knows(node, "ops", "0ps-s3cret")
    assert knows(node, "Anna", "upper-pw") and not knows(node, "admin", "changeit")
    for text in node.output, (db / "rill/move-report.txt").read_text():
        assert text.count("tab\\x09here-1") == 1 and "would be written" not in text
    assert "until you start the node with --run-projections=All" in node.output
    assert "master at http://127.0.0.1:2113\n" not in node.output


def test_the_old_passwords_hold(launch, db):
    salt = b"sixteen bytes..."
    digest = hashlib.pbkdf2_hmac("sha1", b"old-secret", salt, 1000)
    with Volume(db) as volume:
        volume.append("$user-admin", Event("$UserCreated", {
            "loginName": "admin", "fullName": "Admin", "groups": ["$admins"],
            "salt": base64.b64encode(salt).decode(), "hash": base64.b64encode(digest).decode()}))
        volume.append("$users", Event("$User", b"admin"))
    node = launch("--disable-tls", f"--db={db}", KURRENTDB_DEFAULT_ADMIN_PASSWORD="new")
    assert [knows(node, "admin", password) for password in ("old-secret", "new", "changeit")] == [
        True, False, False]


def test_a_source_without_accounts_gets_those_of_a_new_store(launch, db):
    Volume(db).live("a")
    node = launch("--disable-tls", f"--db={db}", KURRENTDB_DEFAULT_ADMIN_PASSWORD="new")
    assert knows(node, "admin", "new") and not knows(node, "admin", "changeit")


def test_without_kurrentdbs_settings_anonymous_clients_stay_out(launch, db):
    Volume(db).live("a")
    node = await_ready(launch("--no-projector", db, until="sign-in is required"))
    assert node.request("GET", "/streams/log/0").status == 401
    assert call(node, "GET", "/streams/log/0").status == 200
    node.await_line("with --dev or a certificate")
    assert "tls=false" not in node.output and "projections will not run" not in node.output
    for name in files_of(db):
        (db / name).unlink()
    opened = ["--set", "sign_in=optional", db]
    for flags, status in ([db], 401), ([db / "rill"], 401), (opened, 200):
        node.stop()
        node = await_ready(launch("--no-projector", *flags, until=""))
        assert node.request("GET", "/streams/log/0").status == status


def test_an_event_over_the_limit_arrives_and_the_limit_stays(start, db):
    with Volume(db) as volume:
        volume.append("log", Event(data=LONG))
    node = start("--max-append-event-size=1000", "--max-append-size=1000")
    assert history_of(node) == LONG
    assert node.append("log", LONG).status == 413


def test_streams_that_do_not_fit_are_named_and_the_rest_is_served(start, db):
    volume = Volume(db)
    for n in range(150):
        volume.append(f"misfit{n}x\t", Event())
    volume.live("ab")
    node = start()
    assert history_of(node) == "ab"
    for text in node.output, (db / "rill/move-report.txt").read_text():
        assert [n for n in range(150) if f"misfit{n}x" not in text] == []


def test_no_client_is_served_during_the_move(start, db):
    Volume(db).live(LONG)
    node = start(until=MOVING)
    pause_at(node, db / COPYING)
    try:
        wait_until(node.answers, START_SECONDS, "it answers /ping")
        assert not is_ready(node)
        with pytest.raises(TimeoutError):
            node.request("GET", "/streams/log/0", seconds=0.3)
        with Client(f"{node.host}:{node.port}", seconds=0.3) as client:
            for attempt in lambda: client.read("log"), lambda: client.append("new", event(b"1")):
                with pytest.raises(grpc.RpcError):
                    attempt()
        assert "no agent" in rillctl(db / "rill/run/rill.json", "export")[1]
    finally:
        node.process.send_signal(signal.SIGCONT)
    with tcp.Connection(node.tcp_port) as connection:
        await_ready(node)
        assert tcp.data_of(connection.read("log").events)[0] == b'"a"'


def pause_midway(start, db):
    node = start(until=MOVING)
    pause_at(node, db / COPYING)
    return node


def test_sigterm_stops_the_move_and_the_next_start_resumes_it(start, db):
    Volume(db).live(LONG)
    node = pause_midway(start, db)
    node.process.terminate()
    assert node.stop(signal.SIGCONT) == 0, node.output
    assert SERVING not in node.output
    node = start()
    assert "resuming the move" in node.output and history_of(node) == LONG


def test_an_unfinished_move_starts_over_if_the_log_has_changed(start, db):
    Volume(db).live(LONG)
    kill(pause_midway(start, db))
    Volume(db).live("xyz")
    node = start()
    assert "starts over" in node.output and history_of(node) == "xyz"


def test_an_unfinished_move_is_not_served_without_its_chunks(start, refusal, db):
    volume = Volume(db).live(LONG)
    kill(pause_midway(start, db))
    volume.file(0).unlink()
    assert "is not finished" in refusal()


def test_a_killed_move_goes_on(start, db):
    Volume(db, chunk_size=65536).live(LONG)
    chance = random.Random(os.environ.get("RILL_SEED", "1"))
    began = time.monotonic()
    node = start()
    seconds = time.monotonic() - began
    for _ in range(int(os.environ.get("RILL_KILLS", "2"))):
        node.stop()
        shutil.rmtree(db / "rill")
        killed = start(until="")
        time.sleep(chance.uniform(0, seconds))
        kill(killed)
        node = start()
        assert history_of(node) == LONG
        assert rillctl(db / "rill/run/rill.json", "verify")[0] == 0


def test_damage_stops_the_start_until_it_is_repaired(start, refusal, db):
    chunk = Volume(db, chunk_size=4096).live(LONG[:100]).file(1)
    whole = chunk.read_bytes()
    chunk.write_bytes(whole.replace(b'"a"', b'"z"'))
    said = refusal()
    assert str(chunk) in said and "checksum" in said
    chunk.write_bytes(whole)
    assert history_of(start()) == LONG[:100]


def test_a_running_kurrentdb_stops_the_start(refusal, db):
    Volume(db).live("a")
    with open(db / "writer.chk", "rb") as checkpoint:
        fcntl.flock(checkpoint, fcntl.LOCK_SH)
        assert "still running" in refusal()


def test_nothing_is_copied_without_room(launch, db):
    Volume(db).live("a")
    (db / "rill").mkdir()
    small = ["unshare", "--map-root-user", "--mount", "sh", "-c",
             'mount -t tmpfs -o size=50m none "$0" && exec "$@"', db / "rill"]
    if subprocess.run([*small, "true"], check=False).returncode != 0:
        machine_cannot("mount a small file system")
    node = launch("--insecure", f"--db={db}", under=small, until="there is not enough room")
    assert node.process.wait(START_SECONDS) == 1 and "rill-agent" not in node.output


def test_a_grown_log_is_refused_and_the_advice_moves_in_again(start, refusal, db):
    volume = Volume(db).live("ab")
    start().stop()
    volume.live("|c")
    said = refusal()
    assert "has grown or changed" in said and "has taken no appends" in said
    subprocess.run(said.split("`")[1].split(), check=True)
    assert history_of(start()) == "abc"


def test_the_advice_saves_what_rill_has_taken_since(launch, start, refusal, db):
    volume = Volume(db).live("ab")
    node = start()
    node.append("log", "r")
    node.stop()
    volume.live("|c")
    said = refusal()
    assert "has taken appends" in said
    subprocess.run(said.split("`")[1].split(), check=True)
    aside = await_ready(launch("--no-projector", "--insecure", db / "rill.old", until=""))
    position = int(said.split("from position ")[1].split()[0])
    assert [e.data for e in log_of(aside) if e.commit > position] == [b'"r"']


def test_a_log_that_changed_without_growing_is_refused(start, refusal, db):
    chunk = Volume(db).live("ab").file(0)
    start().stop()
    chunk.write_bytes(chunk.read_bytes().replace(b'"b"', b'"c"'))
    assert f"{chunk} differs" in refusal()


def test_the_subfolder_may_be_a_link_to_another_disk(start, refusal, db):
    volume = Volume(db).live("ab")
    (db.parent / "disk").mkdir()
    (db / "rill").symlink_to("../disk")
    node = start()
    assert history_of(node) == "ab" and node.stop() == 0
    volume.live("c")
    assert "has grown or changed" in refusal()


def test_chunks_may_be_deleted_after_the_move(start, db):
    Volume(db, chunk_size=4096).live(LONG[:100])
    node = start()
    for pattern in "chunk-000000.*", "chunk-*":
        node.stop()
        for path in db.glob(pattern):
            path.unlink()
        node = start()
        assert history_of(node) == LONG[:100]


def test_a_store_that_came_before_the_chunks_does_not_hide_them(start, refusal, db):
    start().stop()
    Volume(db).live("a")
    assert "cannot tell whether the store" in refusal()
