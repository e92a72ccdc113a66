"""The fixtures of docs/testing.md, with this build's rill.  tests/package/fixtures.sh runs them
from the wheel and the npm package."""

import json
import os
import pathlib
import re
import shlex
import signal
import subprocess
import sys
import zipfile
from collections.abc import Callable

import pytest
import wheel_backend

from node import BUILD, SOURCE, STOP_SECONDS, read_proc, wait_until
from skips import machine_cannot

RILL = BUILD / "launcher/rill"
SECONDS = 120
# Each starts a store, with the options that it is given, and prints where it is.
BEGINNINGS = {"python": """
import json, sys
from rill.testing import TemporaryStore
store = TemporaryStore(*sys.argv[1:])
print(json.dumps({"pid": store.pid, "data": str(store.data)}), flush=True)
""", "javascript": """
import { startStore } from "rill-event-store/testing";
const store = await startStore({ options: process.argv.slice(2) });
console.log(JSON.stringify(store));
"""}


class Project:
    """An empty one, into which the client libraries are installed without the server."""

    def __init__(self, folder: pathlib.Path, nodejs: Callable[[], str]) -> None:
        self.folder, self.nodejs = folder, nodejs
        with zipfile.ZipFile(folder / wheel_backend.build_wheel(str(folder))) as wheel:
            wheel.extractall(folder / "site")
        (folder / "node_modules").mkdir()
        (folder / "node_modules/rill-event-store").symlink_to(SOURCE)
        self.environment = {**os.environ, "PYTHONPATH": str(folder / "site"), "RILL_PROGRAM": str(RILL),
                            "PYTEST_DISABLE_PLUGIN_AUTOLOAD": ""}

    def script(self, language: str, text: str) -> list[str]:
        file = self.folder / ("script.py" if language == "python" else "script.mjs")
        file.write_text(text)
        return [sys.executable if language == "python" else self.nodejs(), str(file)]

    def run(self, *command: str, **variables: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(command, cwd=self.folder, env={**self.environment, **variables},
                              capture_output=True, text=True, timeout=SECONDS, check=False)

    def pytest(self, text: str, *options: str) -> subprocess.CompletedProcess[str]:
        (self.folder / "test_it.py").write_text(text)
        return self.run(sys.executable, "-m", "pytest", "-W", "error", "test_it.py", *options)


@pytest.fixture
def project(tmp_path: pathlib.Path, program: Callable[[str], str]) -> Project:
    return Project(tmp_path, lambda: program("node"))


@pytest.fixture(params=BEGINNINGS)
def language(request: pytest.FixtureRequest) -> str:
    return request.param


def await_end(store: dict) -> None:
    # An orphan that nobody has reaped yet has no command line.
    wait_until(lambda: not read_proc(f"{store['pid']}/cmdline") and not os.path.exists(store["data"]),
               STOP_SECONDS, "the store and its folder are gone")


def test_pytest_resets_the_store_and_shows_its_log_for_a_failure(project: Project) -> None:
    done = project.pytest("""
import pytest, rill

@pytest.mark.parametrize("turn", range(2))
def test_empty(rill_store, turn):
    assert rill_store.tcp
    with rill.Client(rill_store.url) as client:
        client.append("basket-1", rill.NewEvent("filled"), expected_version=rill.NO_STREAM)

def test_failing(rill_store):
    with open(f"/proc/{rill_store.pid}/fd/2", "a") as log:
        print("last", "words", file=log)
    assert False
""", "-o", "rill_options=--tcp 0")
    assert "1 failed, 2 passed" in done.stdout, done.stdout
    log = done.stdout.partition("Captured log of Rill")[2]
    assert "last words" in log and "kurrentdb://" not in log


def test_pytest_shows_why_the_store_did_not_start(project: Project) -> None:
    done = project.pytest("def test_it(rill_store): pass", "-o", "rill_options=--workers 0")
    assert "1 error" in done.stdout and "WORKERS must be a number" in done.stdout, done.stdout


def test_the_plugin_loads_nothing_until_it_is_used(project: Project) -> None:
    done = project.pytest("import sys\n"
                          "def test_it(): assert 'pytest_rill' in sys.modules and 'rill' not in sys.modules")
    assert done.returncode == 0, done.stdout


def test_node_resets_the_store(project: Project) -> None:
    done = project.run(*project.script("javascript", BEGINNINGS["javascript"] + """
import { Client, NO_STREAM } from "rill-event-store";
const client = new Client(store.url);
await client.append("basket-1", { type: "filled" }, { expectedVersion: NO_STREAM });
await store.reset();
await client.append("basket-1", { type: "filled" }, { expectedVersion: NO_STREAM });
"""))
    assert done.returncode == 0, done.stderr


def test_a_store_that_was_stopped_is_gone_and_refuses_a_reset(project: Project, language: str) -> None:
    done = project.run(*project.script(language, BEGINNINGS[language] + {
        "python": "store.stop(); store.stop(); assert not store.data.exists(); store.reset()",
        "javascript": 'await store.stop(); await store.stop(); import { existsSync } from "node:fs";'
                      "if (!existsSync(store.data)) await store.reset();"}[language]))
    assert "cannot be reset, because it has stopped" in done.stderr


def test_a_forgotten_store_ends_with_its_process(project: Project, language: str) -> None:
    done = project.run(*project.script(language, BEGINNINGS[language]))
    assert done.returncode == 0, done.stderr
    await_end(json.loads(done.stdout))


def test_a_store_ends_when_the_whole_test_run_is_killed(project: Project, language: str) -> None:
    wait = {"python": "sys.stdin.read()", "javascript": "process.stdin.resume();"}[language]
    with subprocess.Popen(project.script(language, BEGINNINGS[language] + wait), env=project.environment,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True) as run:
        store = json.loads(run.stdout.readline())
        assert read_proc(f"{store['pid']}/cmdline") and os.path.exists(store["data"])
        os.killpg(run.pid, signal.SIGKILL)
    await_end(store)


def test_a_store_outlives_the_thread_that_started_it(project: Project) -> None:
    done = project.run(*project.script("python", """
import concurrent.futures, rill.testing
with concurrent.futures.ThreadPoolExecutor() as threads:
    store = threads.submit(rill.testing.TemporaryStore).result()
with store:
    store.reset()
    rill.Client(store.url, retry_for=0).append("basket-1", rill.NewEvent("filled"))
"""))
    assert done.returncode == 0, done.stderr


def test_rill_comes_from_the_path_and_ignores_the_applications_variables(project: Project, language: str) -> None:
    done = project.run(*project.script(language, BEGINNINGS[language]), RILL_PROGRAM="",
                       PATH=f"{RILL.parent}:{os.environ['PATH']}", KURRENTDB_DB=str(project.folder / "real"),
                       EventStore__ClusterSize="3")
    assert done.returncode == 0, done.stderr
    await_end(json.loads(done.stdout))


def test_the_projector_is_spared_the_variables_of_the_test_runner(project: Project, language: str) -> None:
    recorder = project.folder / "recorder"
    recorder.write_text("#!/bin/sh\nenv >environment\n")
    recorder.chmod(0o755)
    project.run(*project.script(language, BEGINNINGS[language]), RILL_PROGRAM=str(recorder),
                NODE_OPTIONS="--no-warnings", NODE_V8_COVERAGE="coverage", NODE_TEST_CONTEXT="child",
                NODE_EXTRA_CA_CERTS=os.devnull)
    environment = (project.folder / "environment").read_text()
    assert re.findall(r"^NODE_\w+", environment, re.MULTILINE) == ["NODE_EXTRA_CA_CERTS"]


@pytest.mark.parametrize("options, status", [([], "200"), (["--set", "sign_in=optional"], "401")],
                         ids=["default", "optional"])
def test_http_needs_no_account_unless_the_options_say_so(project: Project, language: str, options: list[str],
                                                         status: str) -> None:
    done = project.run(*project.script(language, BEGINNINGS[language] + {
        "python": "import http.client; web = http.client.HTTPConnection(store.url.removeprefix('http://'))\n"
                  "web.request('GET', '/streams/%24all'); print(web.getresponse().status)",
        "javascript": "console.log(`${(await fetch(`${store.url}/streams/%24all`)).status}`);"}[language]), *options)
    assert done.stdout.split()[-1:] == [status], done.stderr


def test_access_rights_hold_for_kurrentdbs_clients_across_a_reset(project: Project, language: str) -> None:
    client = SOURCE / {"python": ".clients/python/kurrentdbclient",
                       "javascript": "tests/clients/node/node_modules/@kurrent"}[language]
    if not client.exists():
        machine_cannot("run tests/clients/install.sh")
    (project.folder / "node_modules" / client.name).symlink_to(client)
    done = project.run(*project.script(language, BEGINNINGS[language] + {"python": """
from kurrentdbclient import KurrentDBClient, NewEvent, StreamState
for login in ["admin:changeit@", "ops:changeit@"] * 2:
    with KurrentDBClient(store.connection_string.replace("admin:changeit@", login)) as client:
        try:
            client.append_to_stream("$secret", events=NewEvent("told", b"{}"), current_version=StreamState.NO_STREAM)
            print("allowed")
        except Exception as error:
            print(type(error).__name__)
    if login.startswith("ops"):
        store.reset()
""", "javascript": """
import { jsonEvent, KurrentDBClient, NO_STREAM } from "@kurrent/kurrentdb-client";
for (const login of Array(2).fill(["admin:changeit@", "ops:changeit@"]).flat()) {
  const client = KurrentDBClient.connectionString(store.connectionString.replace("admin:changeit@", login));
  console.log(await client.appendToStream("$secret", jsonEvent({ type: "told", data: {} }), { streamState: NO_STREAM })
    .then(() => "allowed", (error) => error.constructor.name));
  await client.dispose();
  if (login.startsWith("ops")) await store.reset();
}
"""}[language]), "--dev", PYTHONPATH=f"{project.environment['PYTHONPATH']}:{client}")
    assert done.returncode == 0, done.stderr
    assert done.stdout.splitlines()[1:] == ["allowed", "AccessDeniedError"] * 2


def test_the_manuals_curl_command_resets_the_store(project: Project, program: Callable[[str], str]) -> None:
    arguments = re.search(r"`curl (.*?)`", (SOURCE / "docs/testing.md").read_text())[1]
    done = project.run(*project.script("python", """
import subprocess, sys, rill, rill.testing
with rill.testing.TemporaryStore() as store, rill.Client(store.url) as client:
    client.append("basket-1", rill.NewEvent("filled"), expected_version=rill.NO_STREAM)
    subprocess.run([word.replace("URL", store.url) for word in sys.argv[1:]], check=True)
    client.append("basket-1", rill.NewEvent("filled"), expected_version=rill.NO_STREAM)
"""), program("curl"), *shlex.split(arguments))
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("variables, options, said", [
    ({}, ["--workers", "0"], "WORKERS must be a number"),
    ({"RILL_PROGRAM": "/no/such/rill"}, [], "/no/such/rill "),
    ({"RILL_PROGRAM": "", "PATH": "/no/such"}, [], "rill is not on the PATH")], ids=["option", "named", "none"])
def test_a_failed_start_says_why(project: Project, language: str, variables: dict[str, str],
                                 options: list[str], said: str) -> None:
    done = project.run(*project.script(language, BEGINNINGS[language]), *options, **variables)
    assert done.returncode == 1 and said in done.stderr.partition("Error: ")[2], done.stderr


def test_a_start_that_hangs_is_ended(project: Project, language: str) -> None:
    silent = project.folder / "silent"
    silent.write_text(f"#!/bin/sh\nexec sleep {2 * SECONDS}\n")
    silent.chmod(0o755)
    text = BEGINNINGS[language].replace("*sys.argv[1:]", "timeout=0.2").replace(
        "options: process.argv.slice(2)", "timeout: 200")
    assert "did not start within" in project.run(*project.script(language, text), RILL_PROGRAM=str(silent)).stderr


def test_other_systems_are_pointed_to_containers(project: Project, language: str) -> None:
    pretend = {"python": "import sys, rill.testing; sys.platform = 'darwin'",
               "javascript": 'Object.defineProperty(process, "platform", { value: "darwin" });'}[language]
    done = project.run(*project.script(language, pretend + BEGINNINGS[language]), RILL_PROGRAM="")
    assert "Testcontainers" in done.stderr.partition("Error: ")[2]
