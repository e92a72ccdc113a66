"""What Makefile.am lists, and the files.am that it includes, is what there is; and
what the programs are linked with."""

import re
import subprocess

import pytest

import source

MAKEFILE = source.text("Makefile.am")
FOLDERS = "|".join([*source.PROGRAM_FOLDERS, "tests/unit"])
LISTED = set(re.findall(rf"\b(?:{FOLDERS})/[\w./-]+", MAKEFILE + "".join(
    source.text(name) for name in re.findall(r"^include (\S+)", MAKEFILE, re.M))))


def test_every_source_file_is_listed():
    there = source.files(".c", ".h", folders=source.PROGRAM_FOLDERS)
    assert [str(path) for path in there if str(path) not in LISTED] == []


def test_every_listed_source_file_is_there():
    listed = [name for name in LISTED if name.endswith((".c", ".h"))]
    assert [name for name in listed if not (source.TOP / name).is_file()] == []


def test_every_file_of_the_tests_in_c_is_listed():
    """A program of one file is listed by its own name, without the .c."""
    there = source.files(".c", ".h", folders=("tests/unit",))
    assert [str(path) for path in there
            if not {str(path), str(path.with_suffix(""))} & LISTED] == []


def test_every_file_of_the_tests_in_python_is_in_a_suite() -> None:
    lists = re.findall(r"^(?:other_)?suites = (.*)", source.text("tests/files.am").replace("\\\n", ""), re.M)
    folders = {str(path.parent) for path in source.files(".py", folders=["tests"])
               if path.match("test_*") and "node_modules" not in path.parts}
    assert folders == {f"tests/{suite}" for suite in " ".join(lists).split()}


@pytest.mark.parametrize("program", ["fcgi/rill.fcgi", "gateway/rill-gateway", "store/rillctl"])
def test_only_the_agent_needs_the_libraries_of_a_cluster(program):
    dynamic = subprocess.run(["readelf", "--dynamic", source.BUILD / program], text=True,
                             timeout=30, capture_output=True, check=True).stdout
    needed = set(re.findall(r"\(NEEDED\).*\[lib([\w-]+)", dynamic))
    assert "c" in needed
    assert "raft" not in needed
    assert program != "fcgi/rill.fcgi" or "ssl" not in needed  # tokens need libcrypto


def test_the_debian_package_has_the_version_of_the_programs():
    version = re.search(r"AC_INIT\(\[rill\], \[(.*?)\]", source.text("configure.ac"))[1]
    assert source.text("debian/changelog").startswith(f"rill ({version}) ")
    assert f"rill_{version}_" in source.text("docs/install.md")
