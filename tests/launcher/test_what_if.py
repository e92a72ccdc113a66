"""--what-if is a start that stops before it serves."""

import json
import pathlib
from collections.abc import Callable

import pytest

from events import ADMIN, get

NODES = {"listen": "127.0.0.1:7001", "nodes": [{"listen": "127.0.0.1:7001", "url": "http://127.0.0.1:2113"}]}


@pytest.fixture(autouse=True)
def in_an_empty_folder(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def test_it_accepts_a_valid_file_and_creates_nothing(what_if: Callable, tmp_path: pathlib.Path) -> None:
    file = tmp_path / "rill.json"
    file.write_text('{"data": "data", "log_folder": "logs", "backup_url": "bucket"}')
    assert what_if("--config", file, TMPDIR=tmp_path).settings["data"] == str(tmp_path / "data")
    assert what_if("--config", file, "--dev", TMPDIR=tmp_path).status == 0
    assert list(tmp_path.iterdir()) == [file]


@pytest.mark.parametrize("flags,cause", [
    (["--set", "backup_dayz=3"], 'did you mean "backup_days"?'),
    (["--set", "threads=lots"], '"threads" must be a whole number'),
    (["--set", "backup_folder=data/backup"], "must not be inside"),
    (["--set", 'tls={"certificate_file": "missing.crt"}'], "missing.crt"),
    (["--set", "backup_url=bucket", "--set", "backup_key_file=missing.key"], "missing.key"),
    (["--set", f"cluster={json.dumps({**NODES, 'secret_file': 'missing.secret'})}"], "missing.secret"),
    (["--port", "7001", "--set", f"cluster={json.dumps(NODES)}"], "at which clients connect"),
    (["--tcp", "nonsense"], "TCP must be a port"),
    (["--proxy", "10.0.0.0/99"], "10.0.0.0/99"),
    (["--what-if=maybe"], "maybe"),
])
def test_it_refuses_what_a_start_refuses(what_if: Callable, flags: list[str], cause: str) -> None:
    assert cause in what_if("./data", *flags).refusal


def test_it_refuses_a_folder_that_cannot_be_created(what_if: Callable, tmp_path: pathlib.Path) -> None:
    (tmp_path / "file").touch()
    assert "Not a directory" in what_if("file/data").refusal
    (tmp_path / "link").symlink_to("not-mounted")
    assert "No such file" in what_if("link/data").refusal


def test_it_leaves_a_running_node_alone(what_if: Callable, node_factory: Callable) -> None:
    node = node_factory()
    generated = (node.data / "run/rill.json").read_text()
    outcome = what_if(node.data, "--port", str(node.port), "--set", "threads=5")
    assert outcome.settings["threads"] == 5 and "is in use" in outcome.said
    assert (node.data / "run/rill.json").read_text() == generated


def test_every_relative_path_starts_from_the_current_folder(launch: Callable, tmp_path: pathlib.Path) -> None:
    keys = "backup_folder", "backup_url", "log_folder", "connector_key_file"
    (tmp_path / "connector_key_file").write_text(32 * "k")
    node = launch(*(f"--set={key}={key}" for key in keys), tmp_path / "data", until="Ctrl-C")
    values = {each["name"]: each["value"] for each in get(node, "/info/options", headers=ADMIN).json()}
    assert [values[key] for key in keys] == [str(tmp_path / key) for key in keys]


def test_a_node_without_ping_finishes_its_start(launch: Callable, tmp_path: pathlib.Path) -> None:
    node = launch("--set", 'disabled_routes=["/ping"]', tmp_path / "data", until="Ctrl-C")
    assert get(node, "/ping").status == 404
