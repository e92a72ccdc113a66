"""One log from all of a node's programs: its formats, its files and its recent lines."""

import json
import os
import pathlib
import re
import signal
from collections.abc import Callable

import pytest

from events import ADMIN, await_accounts, get
from node import START_SECONDS, Node, wait_until

LINE = r"\d{4}-\d\d-\d\dT[\d:.]{12}Z ([\w.-]+)\[\d+\] (debug|info|warn|error) [\w-]+: .+"
PROGRAMS = {"rill", "rill-agent", "rill.fcgi", "rill-gateway", "rill-projector", "lighttpd"}
TRACE = "4bf92f3577b34da6a3ce929d0e0e4736"


@pytest.fixture(name="run")
def a_whole_node(launch: Callable, tmp_path: pathlib.Path) -> Callable:
    return lambda *flags, until="serves http", **more: launch(
        tmp_path / "node0", *flags, until=until, KURRENTDB_INSECURE="true", **more)


def lines_after_a_crash(node: Node) -> list[str]:
    os.kill(*node.worker_pids(), signal.SIGKILL)
    node.await_line("the previous worker was killed by SIGKILL")
    node.stop()
    return node.output.splitlines()


def test_every_line_has_a_time_and_a_level(run: Callable) -> None:
    lines = lines_after_a_crash(run())
    assert [line for line in lines if not re.fullmatch(LINE, line)] == []
    assert {re.match(LINE, line)[1] for line in lines} >= PROGRAMS


def test_the_output_and_the_files_have_the_same_json(run: Callable, tmp_path: pathlib.Path) -> None:
    node = run("--workers=2", "--workers=1", KURRENTDB_LOG_CONSOLE_FORMAT="Json", KURRENTDB_LOG=tmp_path / "logs")
    lines = lines_after_a_crash(node)
    assert {json.loads(line)["Program"] for line in lines} >= PROGRAMS
    files = list(tmp_path.glob(f"logs/127.0.0.1-{node.port}-cluster-node/log2*.json"))
    assert sorted(line for file in files for line in file.read_text().splitlines()) == sorted(lines)
    assert [path.stat().st_mode & 0o777 for path in (files[0], files[0].parent)] == [0o644, 0o755]


def test_a_refusal_is_json_whatever_it_quotes(what_if: Callable) -> None:
    said = what_if(KURRENTDB_LOG_CONSOLE_FORMAT="json", KURRENTDB_NODE_PORT='"\\\n\udcff' + 'é"' * 2000).refusal
    errors = [line["@mt"] for line in map(json.loads, said.splitlines()) if line["@l"] == "Error"]
    assert errors[0].startswith('KURRENTDB_NODE_PORT="\\??é"')


def test_lower_levels_are_left_out(run: Callable) -> None:
    lines = lines_after_a_crash(run("--log-level=Warning", until="sign_in is off"))
    assert {re.match(LINE, line)[2] for line in lines} - {"error"} == {"warn"}


def test_the_journal_gets_priorities(run: Callable) -> None:
    node = run(under=["sh", "-c", 'JOURNAL_STREAM=$(stat -Lc %d:%i /proc/$$/fd/2) exec "$@"', "sh"])
    assert {(line[:3], re.match(LINE, line[3:])[2]) for line in node.output.splitlines()} == {("<6>", "info"), ("<4>", "warn")}


def test_full_files_are_continued_and_old_ones_removed(run: Callable, tmp_path: pathlib.Path) -> None:
    folder = tmp_path / "logs"
    folder.mkdir()
    for name in "log20200101.json", "log-stats20200101.json":
        (folder / name).touch()
    run(f"--set=log_folder={folder}", "--log-file-size=500", "--log-file-retention-count=3", "--log-file-interval=Infinite").stop()
    foreign, *own = sorted(folder.iterdir())
    assert foreign.name == "log-stats20200101.json"
    assert [bool(re.fullmatch(r"log_\d{3}\.json", path.name)) for path in own] == [True] * 3
    assert own[-1].read_text().endswith('"@mt":"stopped"}\n')


def test_unusable_settings_only_warn(run: Callable) -> None:
    node = run("--log=/dev/null/logs", "--log-level=Loud")
    assert "warn log: cannot write to /dev/null/logs" in node.output
    assert "--log-level=Loud is ignored" in node.output


def test_a_folder_that_was_removed_is_made_again(run: Callable, tmp_path: pathlib.Path) -> None:
    node = run(f"--set=log_folder={tmp_path}/logs")
    (tmp_path / "logs").rename(tmp_path / "old")
    node.stop()
    assert any('"@mt":"stopped"' in path.read_text() for path in (tmp_path / "logs").iterdir())


def test_files_can_be_turned_off(what_if: Callable) -> None:
    assert "log_folder" not in what_if("--insecure", "--log=/logs", "--disable-log-file").settings


def test_a_requests_lines_have_a_valid_trace_id(node_factory: Callable) -> None:
    node, valid = node_factory(log_requests=True), f"00-{TRACE}-00f067aa0ba902b7-00"
    headers = {valid: True, f"01{valid[2:]}-more": True, f"{valid}-more": False, f"ff{valid[2:]}": False,
               valid.upper(): False, valid.replace(TRACE, "0" * 32): False, valid.replace("4", '"'): False, "00": False}
    for n, (header, is_valid) in enumerate(headers.items()):
        node.append("orders", {}, headers={"traceparent": header, "X-Request-Id": f"r{n}"})
        assert f"id=r{n} {f'trace_id={TRACE} ' * is_valid}status=201" in node.output, header


def test_the_recent_log_has_the_last_lines_after_a_restart(node_factory: Callable) -> None:
    node = node_factory(log_requests=True)
    for n in range(300):
        get(node, "/ping", headers={"X-Request-Id": f"r{n}"})
    node.stop()
    node.settings = {}
    node.start()
    lines = get(node, "/admin/log", headers=ADMIN).json()["lines"]
    numbers = [int(line["RequestId"][1:]) for line in lines if line.get("RequestId", "").startswith("r")]
    assert len(numbers) > 200 and numbers == list(range(300 - len(numbers), 300))
    assert get(node, "/admin/log").status == 401


def test_no_recent_log_is_kept_with_event_data(node_factory: Callable) -> None:
    node = node_factory(log_event_data=True)
    await_accounts(node)
    assert get(node, "/admin/log", headers=ADMIN).json() == {"isKept": False, "lines": []}
    assert not list(node.data.rglob("recent_log*"))


def test_each_setting_says_where_it_came_from(launch: Callable, tmp_path: pathlib.Path) -> None:
    (tmp_path / "rill.json").write_text('{"data": "data", "purge_hours": 5}')
    node = launch("--config", tmp_path / "rill.json", "--set=threads=8", "--max-append-size=99999", "--insecure",
                  KURRENTDB_LOG_LEVEL="Information", KURRENTDB_OPEN_TELEMETRY__OTLP__HEADERS="key=s3cret")
    wait_until(node.answers, START_SECONDS, "it serves")
    options = {each["name"]: (each["value"], each["configurationSource"]) for each in get(node, "/info/options").json()}
    assert options.items() >= {
        "purge_hours": ("5", str(tmp_path / "rill.json")), "threads": ("8", "--set"), "backup_days": ("7", "default"),
        "max_append_bytes": ("99999", "--max-append-size"), "log_level": ("info", "KURRENTDB_LOG_LEVEL"),
        "state_names": ("leader", "KurrentDB's default"), "Insecure": ("true", "--insecure")}.items()
    assert "s3cret" not in str(options) + node.output


def test_the_limits_of_projections_are_listed_though_they_are_not_given(launch: Callable, tmp_path: pathlib.Path) -> None:
    node = launch(f"--db={tmp_path}/db", "--insecure", "--run-projections=All", KURRENTDB_PROJECTION_EXECUTION_TIMEOUT="900")
    wait_until(node.answers, START_SECONDS, "it serves")
    options = {each["name"]: (each["value"], each["configurationSource"]) for each in get(node, "/info/options").json()}
    assert options.items() >= {
        "ProjectionExecutionTimeout": ("900", "KURRENTDB_PROJECTION_EXECUTION_TIMEOUT"),
        "ProjectionCompilationTimeout": ("500", "KurrentDB's default"),
        "MaxProjectionStateSize": ("16777216", "KurrentDB's default")}.items()


def test_kurrentdbs_collector_is_reached_by_grpc_unless_it_says_otherwise(what_if: Callable) -> None:
    flags = "--insecure", "--open-telemetry:otlp:endpoint=http://127.0.0.1:4318/v1/metrics"
    assert what_if(*flags).settings.items() >= {"otlp_endpoint": "http://127.0.0.1:4318", "otlp_protocol": "grpc"}.items()
    assert what_if(*flags, "--open-telemetry:otlp:protocol=HttpProtobuf").settings["otlp_protocol"] == "http/protobuf"
