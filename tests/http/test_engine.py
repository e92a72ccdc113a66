"""The tests of rill-projector's engine, which are JavaScript themselves."""

import shutil
import subprocess
from pathlib import Path

import pytest

from node import SOURCE

NODE = shutil.which("nodejs") or shutil.which("node")
FILES = sorted(SOURCE.glob("tests/projector/*.test.mjs"))


@pytest.mark.skipif(NODE is None, reason="nodejs is not installed")
@pytest.mark.parametrize("file", FILES, ids=lambda file: file.name)
def test_the_engine_does_what_its_own_tests_say(file: Path) -> None:
    done = subprocess.run(
        [NODE, "--test", file],
        stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=300,
        check=False)
    assert done.returncode == 0, done.stdout + done.stderr
