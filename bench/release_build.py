"""The releases that targets refer to, built from git's history."""

import os
import pathlib
import shutil

from load import Missing, need, run
from node import BUILD, SOURCE

COMMITS = {"0.3.0": "7a774c6c", "0.4.0": "14369bb2", "0.5.0": "33b8189b"}


def find(version: str, named: list[pathlib.Path]) -> pathlib.Path:
    """Its build folder: one of those that are named, or one that is made once and kept."""
    for folder in named:
        if version_of(folder) == version:
            return folder.resolve()
    folder = BUILD.resolve() / "bench-results" / COMMITS[version]
    if not (folder / "built").exists():
        build(COMMITS[version], folder)
    return folder / "build"


def version_of(folder: pathlib.Path) -> str | None:
    """None unless it is a build of one of the releases."""
    try:
        said = run(folder.resolve() / "store/rillctl", "--version")
    except (OSError, RuntimeError):
        return None
    return next((word for word in said.split() if word in COMMITS), None)


def build(commit: str, folder: pathlib.Path) -> None:
    """With configure's defaults, which optimize."""
    git = [need("git"), "-C", SOURCE]
    try:
        run(*git, "cat-file", "-e", f"{commit}:configure.ac")
    except RuntimeError:
        raise Missing(f"the source has no git history with {commit}, "
                      "and no build of it is named") from None
    print(f"  building {commit} in {folder}", flush=True)
    shutil.rmtree(folder, ignore_errors=True)
    source, objects, archive = folder / "source", folder / "build", folder / "source.tar"
    source.mkdir(parents=True)
    objects.mkdir()
    run(*git, "archive", "-o", archive, commit)
    run("tar", "-xf", archive, "-C", source)
    archive.unlink()
    # Without what `make bench` and its caller pass on, such as CFLAGS.
    plain = {"PATH": os.environ["PATH"]}
    run("./autogen.sh", cwd=source, env=plain)
    run(source / "configure", cwd=objects, env=plain)
    run("make", f"-j{os.cpu_count()}", cwd=objects, env=plain)
    (folder / "built").touch()
