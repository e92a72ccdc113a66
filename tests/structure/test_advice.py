"""What configure and autogen.sh advise when something is missing, on Debian and elsewhere."""

import os
import pathlib
import platform
import re
import shutil
import subprocess

import pytest

import source

VERSION = re.findall(r"AC_INIT\(\[rill\], \[(.*?)\]", source.text("configure.ac"))[0]
ARCHIVE = f"rill-{VERSION}-linux-{platform.machine()}.tar.xz"

DEBIAN = 'ID=debian\nVERSION_ID="12"\n'
UBUNTU = 'ID=ubuntu\nID_LIKE=debian\nVERSION_ID="22.04"\n'
RHEL = 'ID="rhel"\nVERSION_ID="9.4"\n'

# An apt that lacks one package, and whose libraft is too old.  sudo runs nothing.
FAKE_APT = {
    "apt-get": ":",
    "apt-cache": 'case $2 in python3-zstandard) ;; *) echo "  Candidate: 0.18" ;; esac',
    "dpkg": "exit 1",
    "pkg-config": "exit 1",
    "id": "echo 1000",
    "sudo": 'echo "sudo $*"',
    "autoreconf": ":",
}


def run(folder: pathlib.Path, release: str, *command: str,
        **variables: str) -> subprocess.CompletedProcess[str]:
    (folder / "os-release").write_text(release)
    return subprocess.run(
        command, cwd=folder, text=True, capture_output=True, timeout=120, check=False,
        env={"PATH": os.environ["PATH"], "RILL_OS_RELEASE": str(folder / "os-release"), **variables})


def configure_without_libraries(folder: pathlib.Path, release: str) -> str:
    """Through links, since configure refuses a source folder that is a build folder too."""
    (folder / "source").mkdir()
    for name in "configure", "configure.ac", "build-aux", "deploy", "lib":
        (folder / "source" / name).symlink_to(source.TOP / name)
    done = run(folder, release, "source/configure", "--quiet", PKG_CONFIG_LIBDIR=str(folder))
    assert done.returncode == 1
    return done.stderr


def autogen(folder: pathlib.Path, release: str, fakes: dict[str, str],
            *options: str) -> subprocess.CompletedProcess[str]:
    """It finds no program but the fakes, and a few that change nothing."""
    programs = folder / "bin"
    programs.mkdir()
    for name in "sh", "sed", "dirname", "uname", "grep", "head":
        (programs / name).symlink_to(shutil.which(name) or name)
    for name, script in fakes.items():
        (programs / name).write_text(f"#!/bin/sh\n{script}\n")
        (programs / name).chmod(0o755)
    return run(folder, release, f"{source.TOP}/autogen.sh", *options, PATH=str(programs))


def names_archive(text: str) -> bool:
    return ARCHIVE in text and "docs/archive.md" in text


@pytest.mark.parametrize("release, is_advised", [
    (DEBIAN, False), ("ID=debian\n", False), ('ID=debian\nVERSION_ID="11"\n', True), (UBUNTU, True), ("", True),
], ids=["Debian 12", "Debian testing", "Debian 11", "Ubuntu", "unknown"])
def test_only_a_recent_debian_needs_no_archive(tmp_path: pathlib.Path, release: str, is_advised: bool) -> None:
    done = run(tmp_path, release, f"{source.TOP}/deploy/archive-advice.sh")
    assert (done.returncode, names_archive(done.stdout)) == (0, is_advised)


def test_configure_names_the_package_on_debian(tmp_path: pathlib.Path) -> None:
    said = configure_without_libraries(tmp_path, DEBIAN)
    assert "libcjose-dev" in said and "--install-deps" in said and ARCHIVE not in said


def test_configure_names_the_version_and_the_archive_elsewhere(tmp_path: pathlib.Path) -> None:
    said = configure_without_libraries(tmp_path, RHEL)
    assert re.search(r"cjose [\d.]+ or later", said) and names_archive(said)
    assert "Debian" not in said and "--install-deps" not in said


@pytest.mark.parametrize("options", [[], ["--install-deps=run"]], ids=["plain", "install"])
def test_autogen_names_the_archive_where_there_is_no_apt(tmp_path: pathlib.Path, options: list[str]) -> None:
    done = autogen(tmp_path, RHEL, {}, *options)
    assert done.returncode == 1 and names_archive(done.stderr) and "apt-get" not in done.stderr


def test_autogen_installs_what_ubuntu_has_and_names_the_rest(tmp_path: pathlib.Path) -> None:
    done = autogen(tmp_path, UBUNTU, FAKE_APT, "--install-deps")
    [installed] = re.findall(r"^sudo .* install (.*)", done.stdout, re.M)
    assert done.returncode == 0
    assert "libuv1-dev" in installed and "python3-zstandard" not in installed
    assert "does not offer: python3-zstandard." in done.stderr
    assert "not as a cluster" in done.stderr and names_archive(done.stderr)


def test_autogen_leaves_nothing_out_on_debian(tmp_path: pathlib.Path) -> None:
    done = autogen(tmp_path, DEBIAN, FAKE_APT, "--install-deps")
    assert re.search(r"^sudo .* install .*python3-zstandard", done.stdout, re.M)
    assert ARCHIVE not in done.stderr
