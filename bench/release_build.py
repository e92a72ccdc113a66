"""The release that targets refer to, built from git's history."""

import os
import shutil

from load import Missing, need, run
from node import BUILD, SOURCE

COMMIT, VERSION = "7a774c6c", "0.3.0"
FOLDER = BUILD.resolve() / "bench-results" / COMMIT


def find(named):
    """Its build folder: the one that is named, or one that is made once and kept."""
    if named:
        return checked(named.resolve())
    if not (FOLDER / "built").exists():
        build()
    return FOLDER / "build"


def checked(folder):
    try:
        said = run(folder / "store/rillctl", "--version")
    except OSError:
        said = ""
    if VERSION not in said.split():
        raise Missing(f"--release names no build of {VERSION}")
    return folder


def build():
    """With configure's defaults, which optimize."""
    git = [need("git"), "-C", SOURCE]
    try:
        run(*git, "cat-file", "-e", f"{COMMIT}:configure.ac")
    except RuntimeError:
        raise Missing(f"the source has no git history with {COMMIT}, "
                      "and --release names no build of it") from None
    print(f"  building {COMMIT} in {FOLDER}", flush=True)
    shutil.rmtree(FOLDER, ignore_errors=True)
    source, objects, archive = FOLDER / "source", FOLDER / "build", FOLDER / "source.tar"
    source.mkdir(parents=True)
    objects.mkdir()
    run(*git, "archive", "-o", archive, COMMIT)
    run("tar", "-xf", archive, "-C", source)
    archive.unlink()
    # Without what `make bench` and its caller pass on, such as CFLAGS.
    plain = {"PATH": os.environ["PATH"]}
    run("./autogen.sh", cwd=source, env=plain)
    run(source / "configure", cwd=objects, env=plain)
    run("make", f"-j{os.cpu_count()}", cwd=objects, env=plain)
    (FOLDER / "built").touch()
