"""A folder that was copied or moved: every program acts on the one that it is given."""

import json
import os
import pathlib
import shutil
import subprocess

import pytest

from chunks import Volume
from node import BUILD, SOURCE, START_SECONDS, wait_until
from rillctl_client import RILLCTL, assert_refused, said
from skips import machine_cannot
from users import call
from volumes import SERVING, await_ready, history_of, is_ready, kill, pause_at


def rillctl(*words, **variables) -> subprocess.CompletedProcess:
    return subprocess.run([RILLCTL, *words], input="{}", env=variables, text=True,
                          capture_output=True, timeout=START_SECONDS, check=False)


def store_of(*words, **variables) -> pathlib.Path:
    """The folder that rillctl takes for the store."""
    done = rillctl("status", "--json", *words, **variables)
    assert done.stdout, done.stderr
    return pathlib.Path(json.loads(done.stdout)["data"])


def copy(original: pathlib.Path, *options: str) -> pathlib.Path:
    subprocess.run(["cp", "-a", *options, original, original.with_name("copy")], check=True)
    return original.with_name("copy")


@pytest.fixture
def serve(launch):
    return lambda *flags: await_ready(launch("--no-projector", *flags, until=SERVING))


@pytest.fixture
def make_run(node_factory):
    def start():
        node = node_factory()
        wait_until(lambda: is_ready(node), START_SECONDS, "the node is ready")
        return node

    return start


@pytest.fixture
def stopped(serve, tmp_path):
    """The folder of a node with one event."""
    node = serve(tmp_path / "original")
    assert node.append("log", "a").status == 201 and node.stop() == 0
    return tmp_path / "original"


@pytest.fixture(params=["rill", "called store", "make run", "kurrentdb"])
def layout(request, serve, make_run, tmp_path):
    """A stopped node's folder, and where its rill.json and its store are in that."""
    folder = tmp_path / ("store" if request.param == "called store" else "original")
    if request.param == "make run":
        node = make_run()
        found = node.data, "run/rill.json", "store"
    elif request.param == "kurrentdb":
        Volume(folder).live("a")
        node, found = serve(folder), (folder, "rill/run/rill.json", "rill")
    else:
        node, found = serve(folder), (folder, "run/rill.json", ".")
    assert node.stop() == 0
    return found


def test_every_way_to_name_a_copy_leads_to_the_copy(layout, tmp_path):
    original, config, store = layout
    other = copy(original)
    (tmp_path / "link").symlink_to(other / config)
    assert {store_of("--data", other), store_of("--data", other / store),
            store_of("--config", other / config), store_of(RILL_CONFIG=tmp_path / "link")} == {
                other / store}
    assert store_of("--data", original) == original / store


def test_a_folder_is_whole_at_a_new_path(layout, tmp_path):
    moved = layout[0].rename(tmp_path / "new name")
    assert said(rillctl("verify", "--data", moved))[0].endswith("no faults")


def test_a_copy_without_tables_has_faults_and_gets_no_empty_ones(layout):
    other = copy(layout[0])
    for table in list(other.rglob("*.db")):
        table.unlink()
    done = rillctl("verify", "--data", other)
    assert done.returncode == 65 and "streams.db is missing" in done.stdout, done.stderr
    assert list(other.rglob("*.db")) == []


@pytest.mark.parametrize("table", ["indexes.db", "subscriptions.db"])
def test_one_missing_table_is_a_fault(stopped, table):
    (stopped / table).unlink()
    done = rillctl("verify", "--data", stopped)
    assert done.returncode == 65 and f"{stopped / table} is missing" in done.stdout


def test_no_command_on_a_copy_reaches_the_running_original(stopped, serve, tmp_path):
    other = copy(stopped)
    node = serve(stopped)
    shutil.copy(stopped / "run/rill.json", other / "run")  # with the port that it has now
    for words in ["backup", tmp_path / "backup"], ["export"], ["scavenge"], ["append", "log"]:
        assert_refused(rillctl(*words, "--data", other), 69, "is running")
        assert_refused(rillctl(*words, "--config", other / "run/rill.json"), 69, "is running")
        assert_refused(rillctl(*words, RILL_CONFIG=other / "run/rill.json"), 69, "is running")
    assert history_of(node) == "a"


def test_an_agent_on_a_copys_settings_opens_the_copy(stopped, serve):
    other = copy(stopped)
    assert serve(stopped).append("log", "b").status == 201
    with subprocess.Popen([BUILD / "cluster-agent/rill-agent", "--config",
                           other / "run/rill.json"]) as agent:
        try:
            wait_until(lambda: rillctl("status", "--data", other).returncode == 0,
                       START_SECONDS, "the copy is open")
            assert len(said(rillctl("export", "--stream", "log", "--data", other))) == 1
        finally:
            agent.terminate()


def test_the_projector_refuses_a_copys_settings(stopped):
    done = subprocess.run(
        [shutil.which("nodejs") or "node", SOURCE / "projector/rill-projector.mjs", "--config",
         copy(stopped) / "run/rill.json"], capture_output=True, text=True, timeout=START_SECONDS,
        check=False)
    assert done.returncode == 1
    assert f"was written for the node in {stopped}" in done.stdout + done.stderr


def test_rill_finds_the_store_and_the_certificate_of_moved_settings(launch, tmp_path):
    assert launch("--dev", tmp_path / "before").stop() == 0
    after = (tmp_path / "before").rename(tmp_path / "after")
    launch("--no-projector", "--config", after / "run/rill.json", until=SERVING)
    assert str(tmp_path / "before") not in (after / "run/rill.json").read_text()
    assert not (tmp_path / "before").exists()


def test_an_unfinished_move_resumes_at_a_new_path(launch, tmp_path):
    Volume(tmp_path / "before").live("abc" * 1000)
    node = launch("--insecure", f"--db={tmp_path}/before", until="moving")
    pause_at(node, tmp_path / "before/rill/moving/store/streams.db")
    kill(node)
    (tmp_path / "before").rename(tmp_path / "after")
    node = launch("--insecure", f"--db={tmp_path}/after")
    assert "resuming the move" in node.output and history_of(node) == "abc" * 1000


def test_settings_that_were_copied_alone_still_name_their_store(stopped, tmp_path):
    (tmp_path / "run").mkdir()
    assert store_of("--config", shutil.copy(stopped / "run/rill.json", tmp_path / "run")) == stopped


@pytest.mark.parametrize("linked", ["run", "store"])
def test_a_subfolder_on_another_disk_is_not_taken_for_a_copy(make_run, tmp_path, linked):
    target = tmp_path / "disk" / ("run" if linked == "run" else "events")
    target.mkdir(parents=True)
    (tmp_path / "node0").mkdir()
    (tmp_path / "node0" / linked).symlink_to(target)
    node = make_run()
    assert store_of("--config", node.data / "run/rill.json") == (node.data / "store").resolve()
    assert node.stop() == 0
    other = copy(node.data, *["--dereference"] * (linked == "store"))
    assert store_of("--data", other) == other / "store"


def test_a_folder_without_settings_is_checked_but_not_written_to(stopped):
    shutil.rmtree(stopped / "run")
    assert said(rillctl("verify", "--data", stopped))[0].endswith("no faults")
    assert_refused(rillctl("import", "--data", stopped), 78, "needs the node's settings")


@pytest.mark.parametrize("option", ["--data", "--to"])
def test_a_restore_needs_no_settings(stopped, serve, tmp_path, option):
    serve(stopped)
    said(rillctl("backup", tmp_path / "backup", "--data", stopped))
    said(rillctl("restore", tmp_path / "backup", option, tmp_path / "new", RILL_CONFIG="/nowhere"))
    assert history_of(serve(tmp_path / "new")) == "a"


@pytest.mark.parametrize("target", ["db", "elsewhere"])
def test_a_restored_store_from_kurrentdb_still_requires_sign_in(serve, tmp_path, target):
    Volume(tmp_path / "db").live("a")
    node = serve(tmp_path / "db")
    assert call(node, "DELETE", "/streams/log").status == 204
    for kind in "a full", "an incremental":
        assert kind in said(rillctl("backup", tmp_path / "backup", "--data", tmp_path / "db"))[0]
    assert node.stop() == 0
    shutil.rmtree(tmp_path / "db/rill")
    said(rillctl("restore", tmp_path / "backup", "--data", tmp_path / target))
    node = serve(tmp_path / target)
    assert node.request("GET", "/streams/log").status == 401
    assert call(node, "GET", "/streams/log").status == 404, "it has moved in again"


def test_what_root_creates_in_a_store_belongs_to_the_stores_owner(stopped):
    if os.geteuid() != 0:
        machine_cannot("give files to another user, which takes root")
    for name in "agent.lock", "indexes.db", "subscriptions.db":
        (stopped / name).unlink()
    (stopped / "regions-in-files").touch()
    subprocess.run(["chown", "-R", "1001:1002", stopped], check=True)
    said(rillctl("verify", "--data", stopped))
    assert all((stopped / name).exists() for name in ("agent.lock", "indexes.db", "__db.001"))
    assert {(path.lstat().st_uid, path.lstat().st_gid) for path in stopped.iterdir()} == {
        (1001, 1002)}
