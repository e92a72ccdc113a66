"""The commands that somebody would guess work, and a mistyped one creates nothing."""

import json
import pathlib
import subprocess

import pytest

from events import fill
from node import BUILD, START_SECONDS, Node, rillctl as on_node, wait_until
from rillctl_client import assert_refused, rillctl, said


def admin(node: Node, *words: object, text: str = "") -> subprocess.CompletedProcess:
    return rillctl(node, *words, text=text, RILL_USER="admin", RILL_PASSWORD="changeit")


def shown(node: Node, *words: object) -> dict:
    line, = said(admin(node, *words, "--json"))
    return json.loads(line)


def test_a_stream_is_listed_set_shown_and_deleted(node: Node, name: str) -> None:
    fill(node, name, 2)
    fill(node, f"{name}-longer", 1)
    said(admin(node, "streams", "set", name, "$maxCount=5"))
    assert said(admin(node, "streams", "list", name)) == [name, f"{name}-longer"]
    assert shown(node, "stream", "show", name) == {"streamId": name, "currentVersion": 1, "metadata": {"$maxCount": 5}}
    said(admin(node, "streams", "delete", name))
    assert_refused(admin(node, "streams", "show", name), 66, "does not exist")


def test_an_action_without_a_stream_is_still_a_prefix(node: Node) -> None:
    fill(node, "settled-1", 1)
    assert said(admin(node, "streams", "set")) == ["settled-1"]
    assert_refused(admin(node, "streams", "delete"), 64, "lacks its stream")


def test_a_group_is_set_stopped_and_started(node: Node, name: str) -> None:
    said(admin(node, "group", "create", name, "g"))
    said(admin(node, "groups", "set", name, "g", "maxRetryCount=7"))
    assert shown(node, "groups", "show", name, "g")["config"]["maxRetryCount"] == 7
    for action, is_paused in ("stop", True), ("start", False), ("pause", True), ("resume", False):
        said(admin(node, "groups", action, name, "g"))
        assert ("Paused" in str(shown(node, "groups", "show", name, "g")["status"])) == is_paused


def test_an_index_from_its_creation_to_its_deletion(node: Node, tmp_path: pathlib.Path) -> None:
    file = tmp_path / "index.json"
    file.write_text(json.dumps({"fields": [{"name": "n", "selector": "r => r.value.n", "type": "INDEX_FIELD_TYPE_DOUBLE"}]}))
    said(admin(node, "indexes", "create", "by-n", file, "--disabled"))
    assert said(admin(node, "indexes", "list"))[1].startswith("by-n\tstopped\tcompiled\t")
    said(admin(node, "index", "start", "by-n"))
    wait_until(lambda: "started\tcompiled\t100%" in said(admin(node, "indexes", "show", "by-n"))[1], START_SECONDS, "it is filled")
    assert_refused(admin(node, "indexes", "create", "by-n", "-", text='{"filter": "r => true"}'), 65, "already exists")
    said(admin(node, "indexes", "stop", "by-n"))
    assert shown(node, "indexes", "show", "by-n")["state"] == "INDEX_STATE_STOPPED"
    said(admin(node, "indexes", "delete", "by-n"))
    for action in "show", "start":
        run = admin(node, "indexes", action, "by-n")
        assert_refused(run, 66, "by-n")
        assert "{" not in run.stderr


def test_an_index_needs_json_with_known_members(node: Node) -> None:
    assert_refused(admin(node, "indexes", "create", "a", "-", text="rec => true"), 65, "expected a JSON object")
    assert_refused(admin(node, "indexes", "create", "a", "-", text='{"filtre": "r => true"}'), 65, 'but no "filtre"')


@pytest.mark.parametrize("is_local", [True, False])
def test_an_account_keeps_what_is_not_set(node: Node, name: str, is_local: bool) -> None:
    where = ["--config", node.data / "run/rill.json"] if is_local else ["--url", node.base]
    said(admin(node, "users", "create", name, "--name", "Ann", "--group", "a", *where, text="secret\n"))
    said(admin(node, "user", "set", name, "--group", "b", "--group", "c", *where))
    said(admin(node, "user", "stop", name, *where))
    assert shown(node, "user", "show", name, *where) == {"login": name, "isDisabled": True, "groups": ["b", "c"], "name": "Ann"}
    said(admin(node, "user", "set", name, "--name", "Anna", *where))
    assert shown(node, "user", "show", name, *where)["groups"] == ["b", "c"]
    said(admin(node, "user", "set", name, "--group", "", *where))
    said(admin(node, "user", "start", name, *where))
    assert shown(node, "user", "show", name, *where) == {"login": name, "isDisabled": False, "groups": [], "name": "Anna"}
    assert_refused(admin(node, "user", "show", "nobody", *where), 67, "does not exist")


@pytest.mark.parametrize("command,word,hint", [
    ("backup", "status", '"rillctl status"'), ("backup", "lsit", '"backup list"'), ("backup", "verify", '"backup drill"'),
    ("backup", "now", "./now"), ("export", "help", "./help")])
def test_a_guessed_command_is_no_new_path(
        node: Node, tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch, command: str, word: str, hint: str) -> None:
    monkeypatch.chdir(tmp_path)
    status, output = on_node(node.data / "run/rill.json", command, word)
    assert (status, list(tmp_path.iterdir())) == (64, []) and hint in output


@pytest.mark.parametrize("words", [["./status"], ["shop"], ["create", "status"]])
def test_other_names_are_new_folders(node: Node, tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch, words: list[str]) -> None:
    monkeypatch.chdir(tmp_path)
    assert on_node(node.data / "run/rill.json", "backup", *words)[0] == 0
    assert (tmp_path / words[-1] / "backup.json").exists()


def test_rill_takes_no_command_for_a_data_folder(tmp_path: pathlib.Path) -> None:
    run = subprocess.run([BUILD / "launcher/rill", "strat"], cwd=tmp_path, text=True, check=False, timeout=START_SECONDS,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    assert (run.returncode, list(tmp_path.iterdir())) == (1, []) and "./strat" in run.stdout


def test_a_workstation_without_a_store_is_told_of_url(node: Node, tmp_path: pathlib.Path) -> None:
    (tmp_path / "rill.json").write_text('{"data": "no-store"}')
    assert_refused(rillctl(node, "status", RILL_CONFIG=str(tmp_path / "rill.json")), 66, 'add --url "$RILL_URL"')
