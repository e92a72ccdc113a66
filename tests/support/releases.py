"""The programs of earlier releases, which tests upgrade from.

RILL_RELEASED names their build folders, with spaces between them, and
RILL_FIRST_RELEASE that of 0.1.
"""

import functools
import os
import pathlib
import re
import subprocess

from node import SOURCE
from skips import machine_cannot


@functools.cache
def version_of(build):
    """Major and minor, such as "0.2"."""
    said = subprocess.run([build / "cluster-agent/rill-agent", "--version"],
                          capture_output=True, text=True, check=True).stdout
    return said.split()[-1].rpartition(".")[0]


def released(version):
    """The build folder of that version; without one the test is skipped."""
    variable = "RILL_FIRST_RELEASE" if version == "0.1" else "RILL_RELEASED"
    for build in map(pathlib.Path, os.environ.get(variable, "").split()):
        if version_of(build) == version:
            return build
    return machine_cannot(f"upgrade: {variable} names no build of {version}")


def put_old_files_back(store: pathlib.Path) -> None:
    """Undo the conversion of a stopped node's store, with the manual's commands."""
    manual = (SOURCE / "docs/upgrading.md").read_text()
    commands = re.search(r"### Taking a single node back.*?```sh\n(.*?)```", manual, re.S)[1]
    subprocess.run(["sh", "-ec", commands], cwd=store, check=True)
