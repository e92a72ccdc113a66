"""The programs of docs/clients.md, run as they are printed."""

import os
import re
import shutil
import subprocess
import sys

import pytest

from applications import HERE, INSTALLED, needs, program
from events import new_name
from node import SOURCE

PRINTED = "127.0.0.1:2113"
PROGRAMS = dict(re.findall(r"^```(\w+)\n(.*?)^```$", (SOURCE / "docs/clients.md").read_text(),
                           re.M | re.S))
SECONDS = 300  # to build what others have not built yet


def js(folder, text):
    needs(HERE / "node/node_modules")
    (folder / "node_modules").symlink_to(HERE / "node/node_modules")
    (folder / "order.mjs").write_text(text)
    return [program("node", "nodejs"), "order.mjs"]


def python(folder, text):
    needs(INSTALLED / "python/kurrentdbclient")
    (folder / "order.py").write_text(text)
    return ["env", f"PYTHONPATH={INSTALLED}/python/kurrentdbclient", sys.executable, "order.py"]


def go(folder, text):
    needs(INSTALLED / "go/main.go")
    for name in "go.mod", "go.sum":
        shutil.copy(HERE / "go" / name, folder)
    (folder / "main.go").write_text(text)
    return ["env", "GOPROXY=off", program("go"), "run", "."]


def java(folder, text):
    needs(INSTALLED / "java/Application.java")
    (folder / "Booking.java").write_text(text)
    return [program("java"), "-XX:TieredStopAtLevel=1", "-cp", f"{INSTALLED}/java/*", "Booking.java"]


def rust(folder, text):
    """With a name of its own beside the application, whose packages it shares."""
    needs(INSTALLED / "rust/main.rs")
    for name in "Cargo.toml", "Cargo.lock":
        packages = (HERE / "rust" / name).read_text()
        (folder / name).write_text(packages.replace('name = "application"', 'name = "order"'))
    (folder / "src").mkdir()
    (folder / "src/main.rs").write_text(text)
    return ["env", f"CARGO_TARGET_DIR={INSTALLED}/rust", program("cargo"), "run",
            "--quiet", "--offline"]


@pytest.mark.parametrize("write", [js, python, go, java, rust], ids=lambda each: each.__name__)
def test_a_program_runs_as_printed(write, node, tmp_path):
    text = PROGRAMS[write.__name__]
    assert PRINTED in text
    text = text.replace(PRINTED, f"127.0.0.1:{node.port}")
    command = write(tmp_path, text.replace("booking-17", new_name("booking")))
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True,
                          env={**os.environ}, timeout=SECONDS, check=False)
    assert done.returncode == 0, done.stderr
    assert re.fullmatch(r"booking-confirmed .*total.*19\.9.*\n", done.stdout), done.stdout
