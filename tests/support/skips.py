"""The one reason for which a test may be skipped: the machine cannot do it.

Everything else that the tests need is installed, and a test that is skipped for want of
it counts as failed; see tap.py.  CI accepts only the skips that .ci/skips lists.
"""

import functools
import pathlib
import subprocess

import pytest

from node import SOURCE

MACHINE = "this machine cannot: "


def machine_cannot(what):
    pytest.skip(MACHINE + what)


@functools.cache
def has_user_namespaces() -> bool:
    """Containers, chroots and package builders usually refuse them, even to root."""
    return subprocess.run(["unshare", "--map-root-user", "--mount", "--net", "true"],
                          stderr=subprocess.DEVNULL, check=False).returncode == 0


def require_user_namespaces() -> None:
    if not has_user_namespaces():
        machine_cannot("make user namespaces")


def kurrentdb_sample(name: str) -> pathlib.Path:
    """A file that a real server wrote.  These lie beside the source, if anywhere."""
    path = SOURCE.parent / "shared/kurrentdb" / name
    if not path.exists():
        machine_cannot("read the samples in ../shared")
    return path


def reason(report):
    """Why the machine could not, of a skipped test's report; else None."""
    if not report.skipped or not isinstance(report.longrepr, tuple):
        return None
    text = report.longrepr[2].removeprefix("Skipped: ")
    return text if text.startswith(MACHINE) else None
