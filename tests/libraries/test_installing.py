"""The commands of docs/libraries.md install the clients from this repository's last commit."""

import importlib.util
import json
import os
import re
import shlex
import subprocess
import sys

import pytest
import rill

from node import SOURCE
from skips import machine_cannot

TSC = SOURCE / "tests/lint/node_modules/.bin/tsc"
IN_TYPESCRIPT = """
import { Client, type Event } from "rill-event-store";
const events: AsyncIterable<Event> = new Client().read("basket-1");
// @ts-expect-error
new Client().read(1);

import { startStore, type TemporaryStore } from "rill-event-store/testing";
const store: Promise<TemporaryStore> = startStore({ options: ["--tcp", "0"] });
// @ts-expect-error
startStore({ options: 1 });
"""


def run(command, folder, **environment):
    return subprocess.run(command, cwd=folder, env={**os.environ, **environment}, text=True,
                          stdout=subprocess.PIPE, timeout=300, check=True).stdout


@pytest.fixture(scope="module")
def printed(program):
    """The arguments of each tool's command."""
    if not (SOURCE / ".git").exists():
        machine_cannot("install by a git URL, since the source is not a git checkout")
    program("git")
    page = (SOURCE / "docs/libraries.md").read_text().replace("file:///path/to/rill", SOURCE.as_uri())
    return {tool: shlex.split(rest) for tool, rest in re.findall(r"^(pip|npm) (install .*)", page, re.M)}


@pytest.fixture(scope="module")
def npm_project(printed, program, tmp_path_factory):
    folder = tmp_path_factory.mktemp("npm")
    (folder / "package.json").write_text("{}")
    run([program("npm"), *printed["npm"], "--offline", "--no-audit", "--cache", folder / "cache"],
        folder)
    return folder


def test_pip_installs_a_typed_package(printed, tmp_path):
    if not importlib.util.find_spec("pip"):
        machine_cannot("run pip, which is not installed")
    run([sys.executable, "-m", "pip", *printed["pip"], "--no-index", "--no-cache-dir",
         "--target", tmp_path], tmp_path)
    where = run([sys.executable, "-c", "import rill; rill.Client(); print(rill.__file__)"], tmp_path)
    assert where == f"{tmp_path}/rill/__init__.py\n" and (tmp_path / "rill/py.typed").exists()


def test_npm_installs_the_client_and_none_of_the_server(npm_project, program):
    run([program("node"), "--input-type=module", "--eval",
         'import { Client } from "rill-event-store"; new Client();'], npm_project)
    assert not list(npm_project.glob("node_modules/**/*.c"))


def test_typescript_finds_the_types(npm_project):
    if not TSC.exists():
        machine_cannot("run tsc, which is not installed")
    (npm_project / "use.mts").write_text(IN_TYPESCRIPT)
    run([TSC, "--strict", "--noEmit", "--skipDefaultLibCheck", "--module", "nodenext", "use.mts"],
        npm_project)


def test_the_clients_have_the_servers_version():
    version = re.search(r"AC_INIT\(\[rill\], \[(.*?)\]", (SOURCE / "configure.ac").read_text())[1]
    assert rill.__version__ == json.loads((SOURCE / "package.json").read_text())["version"] == version
