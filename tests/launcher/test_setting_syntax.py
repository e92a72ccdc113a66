"""KurrentDB's ways of writing a setting: lists, references, YAML's documents and JSON files."""

import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

from skips import machine_cannot

CLUSTER = "Insecure: true\nClusterSize: 3\n"


@pytest.fixture
def with_yaml(what_if: Callable, tmp_path: Path) -> Callable:
    def run(text: str, **variables: str) -> object:
        (tmp_path / "conf").write_text(text)
        return what_if("--config", tmp_path / "conf", **variables)
    return run


@pytest.fixture
def with_json(what_if: Callable, tmp_path: Path) -> Callable:
    """Runs rill in a mount namespace that has these files in /opt/kurrentdb."""
    under = ["unshare", "--user", "--map-root-user", "--mount", "sh", "-c",
             'mount --bind "$0" /opt && exec "$@"', tmp_path]
    if subprocess.run([*under, "true"], check=False).returncode:
        machine_cannot("make a mount namespace")
    (tmp_path / "kurrentdb/config").mkdir(parents=True)

    def run(files: dict[str, str], encoding: str = "utf-8") -> object:
        for name, text in files.items():
            (tmp_path / "kurrentdb" / name).write_text(text, encoding)
        return what_if("--disable-tls", under=under)
    return run


@pytest.mark.parametrize("text, variables, seeds", [
    ("", {"__10": "c:1", "__2": "b:1", "__0": "a:1"}, ["a:1", "b:1", "c:1"]),
    ("GossipSeed: ['a:1', 'b:1']", {"__1": "c:1"}, ["a:1", "c:1"]),
    ("GossipSeed: ['a:1', 'b:1']", {"": "c:1"}, ["c:1"]),
    ("GossipSeed: a:1", {"__0": "c:1"}, ["a:1"]),
    ("GossipSeed: {1: 'b:1', 0: 'a:1'}", {}, ["a:1", "b:1"])])
def test_a_list_is_merged_by_item_unless_it_is_given_whole(
        with_yaml: Callable, text: str, variables: dict[str, str], seeds: list[str]) -> None:
    named = {f"KURRENTDB_GOSSIP_SEED{suffix}": value for suffix, value in variables.items()}
    assert with_yaml(CLUSTER + text, **named).settings["cluster"]["gossip_seeds"] == seeds


def test_a_value_can_refer_to_a_variable(what_if: Callable, tmp_path: Path) -> None:
    assert f"its data in {tmp_path}/" in what_if(EVENTSTORE_DB="${env:DISK}", DISK=tmp_path).said


def test_a_reference_to_a_missing_variable_stops_the_start(what_if: Callable) -> None:
    assert "DISK, which is not set" in what_if(EVENTSTORE_DB="${env:DISK}").refusal


def test_an_empty_variable_removes_an_optional_setting(with_yaml: Callable) -> None:
    assert "url" not in with_yaml(
        "Insecure: true\nGossipSeed: ['a:1', 'b:1']\nNodeHostAdvertiseAs: a\nNodePortAdvertiseAs: 1",
        KURRENTDB_GOSSIP_SEED="", KURRENTDB_NODE_HOST_ADVERTISE_AS="",
        KURRENTDB_NODE_PORT_ADVERTISE_AS="0").settings


def test_an_empty_variable_does_not_move_the_store(with_yaml: Callable, tmp_path: Path) -> None:
    assert f"data in {tmp_path}/" in with_yaml(f"Dev: true\nDb: {tmp_path}", KURRENTDB_DB="").said


@pytest.mark.parametrize("flags, variables", [
    (["MaxAppendSize=4096"], {}), (["/MaxAppendSize=4096"], {}), (["--max-append-size=0x1000"], {}),
    ([], {"KurrentDB:MaxAppendSize": "4096"})])
def test_dotnets_spellings_are_understood(
        what_if: Callable, flags: list[str], variables: dict[str, str]) -> None:
    assert what_if("--dev", *flags, **variables).settings["max_append_bytes"] == 4096


def test_only_the_first_yaml_document_counts(with_yaml: Callable) -> None:
    outcome = with_yaml("---\nDev: true\n---\nInsecure: true\n")
    assert outcome.settings["sign_in"] == "required"
    assert "conf:4: this document is ignored" in outcome.said


@pytest.mark.parametrize("text, cause", [
    ("a: " + "[" * 200_000, ":1: nested more than"), ("{a: " * 50_000, ":1: nested more than"),
    ("- " * 100_000, ":1: nested more than"), ("a: 1\n---\n" + "[" * 200_000, ":3: nested more"),
    ("a: [" + "".join(f"&{i} ," for i in range(30_000)), "too many")], ids=lambda text: text[:8])
def test_yaml_is_limited_before_it_is_loaded(with_yaml: Callable, text: str, cause: str) -> None:
    assert cause in with_yaml(text).refusal


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_json_has_comments_and_trailing_commas(with_json: Callable, encoding: str) -> None:
    outcome = with_json({"config/a.json": r"""// a "quote
        { /* two
        lines *//**/ "KurrentDB": {"Log": "/none//a\"/*b*/,}", "GossipSeed": ["a:1", /**/ ],
          "MaxAppendSize": 7, // "MaxAppendSize": 8
        },}"""}, encoding)
    assert outcome.settings["max_append_bytes"] == 7
    assert 'a.json:3: Log=/none//a"/*b*/,}' in outcome.said


@pytest.mark.parametrize("files, size", [
    ({"config/a.json": '{"MaxAppendSize": 1, "Serilog": 2}'}, 1),
    ({"logconfig.json": '{"KurrentDB": {"MaxAppendSize": 1}, "MaxAppendSize": 2}'}, 1),
    ({"config/a.json": '{"KurrentDB:MaxAppendSize": 1}',
      "config/b.json": '{"KurrentDB": {"MaxAppendSize": "2"}}',
      "config/c.json": '{"EventStore": {"MaxAppendSize": 3}}'}, 2)])
def test_json_files_have_kurrentdbs_precedence(
        with_json: Callable, files: dict[str, str], size: int) -> None:
    assert with_json(files).settings["max_append_bytes"] == size


@pytest.mark.parametrize("text, cause", [
    ("{\n/* open", ":2: the comment is not closed"), ('/*\n*/{"a" 1}', ":2: invalid JSON"),
    ('{"a":' * 50_000, "64"), ("[]", "expected an object"), ('{"Db": [1]}', "expected text"),
    (r'{"Db": "a\u0000"}', "expected text")], ids=lambda text: text[:8])
def test_bad_json_is_refused_with_its_cause(with_json: Callable, text: str, cause: str) -> None:
    assert cause in with_json({"config/a.json": text}).refusal


@pytest.mark.parametrize("first, second", [("", "Db: {}"), ("Db: /none", "KurrentDB:\n  Db: {}"),
                                           ("MemDb: true", "MemDb: false")])
def test_a_later_document_that_chooses_another_store_stops_the_start(
        with_yaml: Callable, tmp_path: Path, first: str, second: str) -> None:
    text = f"Dev: true\n{first}\n---\n{second.format(tmp_path)}"
    assert "is not in the first document" in with_yaml(text).refusal
    assert with_yaml(text, KURRENTDB_DB="/none", KURRENTDB_MEM_DB="false").status == 0


def test_a_store_that_another_json_file_names_is_not_left_behind(with_json: Callable, tmp_path: Path) -> None:
    files = {"config/a.json": '{"KurrentDB": {"Db": "/opt/new"}}', "config/b.json": '{"Db": "/opt/old"}'}
    (tmp_path / "old/rill").mkdir(parents=True)
    assert "/opt/old has one" in with_json(files).refusal
    (tmp_path / "new/rill").mkdir(parents=True)
    assert with_json(files).status == 0


def test_a_store_under_an_unresolved_reference_is_not_left_behind(
        what_if: Callable, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "${env:DISK}/rill").mkdir(parents=True)
    monkeypatch.chdir(tmp_path)
    assert "${env:DISK} has one" in what_if(EVENTSTORE_DB="${env:DISK}", DISK=tmp_path).refusal


def test_a_kestrel_variable_alone_changes_nothing(launch: Callable, tmp_path: Path) -> None:
    node = launch(tmp_path / "data", until="master", Kestrel__Limits__MaxConcurrentConnections="2")
    assert "Kestrel" not in node.output


@pytest.mark.parametrize("value, warns", [("true", True), ("false", False)])
def test_an_ignored_setting_that_users_notice_is_a_warning(what_if: Callable, value: str, warns: bool) -> None:
    assert ("WARNING: --enable-unix-socket" in what_if("--dev", f"--enable-unix-socket={value}").said) == warns
