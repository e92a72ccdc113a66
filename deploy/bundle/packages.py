#!/usr/bin/env python3
"""Puts the archive's folder into the client library's wheel, or into its npm package.

usage: packages.py FOLDER FILE

FILE ends in .whl or .tgz, and is named as the package names itself.
"""

import gzip
import io
import json
import os
import pathlib
import sys
import tarfile
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
SOURCE = HERE.parent.parent
sys.dont_write_bytecode = True
sys.path.insert(0, str(SOURCE / "clients/python"))

import wheel_backend  # noqa: E402

SUMMARY = "The Rill event store, its client, and fixtures for tests"
# Rill's own, CodeMirror's, and those that ask the most of whoever passes the package on.
# The rest is in DOC/licenses, for each package that DOC/packages.tsv lists.
LICENSE = ("BSD-2-Clause AND MIT AND Sleepycat AND LGPL-2.1-or-later AND LGPL-3.0-or-later "
           "AND LicenseRef-Debian-packages")
DOC = "share/doc/rill"
COMMANDS = ("rill", "rillctl")
NPM_CPUS = {"x86_64": "x64", "aarch64": "arm64"}


def files_in(folder: pathlib.Path) -> dict[str, pathlib.Path]:
    return {str(path.relative_to(folder)): path for path in sorted(folder.rglob("*")) if path.is_file()}


def architecture(folder: pathlib.Path) -> str:
    name = folder.name.rpartition("-")[2]
    if name not in NPM_CPUS:
        sys.exit(f"make bundle: the wheel and the npm package are for {' and '.join(NPM_CPUS)}, not {name}")
    return name


def make_wheel(folder: pathlib.Path, into: pathlib.Path) -> str:
    wheel = wheel_backend.Wheel(SUMMARY, LICENSE)
    # It brings its own C library, so the host's does not matter.
    wheel.platforms = [f"{kind}_{architecture(folder)}" for kind in ("manylinux2014", "musllinux_1_1")]
    wheel.files["rill_server/__init__.py"] = HERE / "rill_server.py"
    wheel.files.update({f"rill_server/{name}": path for name, path in files_in(folder).items()})
    wheel.entry_points += ["[console_scripts]", *(f"{name} = rill_server:{name}" for name in COMMANDS)]
    for name, path in files_in(folder / DOC).items():
        if name in ("LICENSE", "packages.tsv") or name.startswith("licenses/"):
            wheel.files[f"{wheel_backend.DIST_INFO}/licenses/{name}"] = path
            wheel.metadata.append(f"License-File: {name}")
    return wheel.write(into)


def make_npm_package(folder: pathlib.Path, into: pathlib.Path) -> str:
    manifest = json.loads((SOURCE / "package.json").read_text())
    files = {name: SOURCE / name for name in [*manifest["files"], "LICENSE"]}
    files.update({f"server/{name}": path for name, path in files_in(folder).items()})
    files.update({f"bin/{name}": HERE / "npm-command" for name in COMMANDS})
    manifest.update(
        description=f"{SUMMARY}. The licences of its libraries are in server/{DOC}/licenses.",
        license=LICENSE, os=["linux"], cpu=[NPM_CPUS[architecture(folder)]],
        files=[*manifest["files"], "server"], bin={name: f"bin/{name}" for name in COMMANDS})
    name = f"{manifest['name']}-{manifest['version']}-linux-{architecture(folder)}.tgz"
    with gzip.GzipFile(into / name, "wb", compresslevel=6, mtime=0) as packed:
        with tarfile.open(fileobj=packed, mode="w") as archive:
            add_to_tar(archive, "package.json", f"{json.dumps(manifest, indent=2)}\n".encode(), 0o644)
            for place, path in files.items():
                add_to_tar(archive, place, path.read_bytes(), 0o755 if path.stat().st_mode & 0o100 else 0o644)
    return name


def add_to_tar(archive: tarfile.TarFile, place: str, data: bytes, mode: int) -> None:
    entry = tarfile.TarInfo(f"package/{place}")
    entry.size, entry.mode = len(data), mode
    archive.addfile(entry, io.BytesIO(data))


def main(folder: pathlib.Path, file: pathlib.Path) -> None:
    if not (folder / "bin/rill").is_file():
        sys.exit(f"make bundle: {folder} has no bin/rill; run make bundle-folder")
    make = {".whl": make_wheel, ".tgz": make_npm_package}[file.suffix]
    file.parent.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=file.parent) as work:
        name = make(folder, pathlib.Path(work))
        if name != file.name:
            sys.exit(f"make bundle: the package calls itself {name}, not {file.name}; "
                     "configure.ac, package.json and rill.py must have the same version")
        os.replace(pathlib.Path(work, name), file)


if __name__ == "__main__":
    if len(sys.argv) != 3 or not sys.argv[2].endswith((".whl", ".tgz")):
        sys.exit(__doc__)
    main(*map(pathlib.Path, sys.argv[1:]))
