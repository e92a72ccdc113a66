"""The manual is about today: how releases differ stands in docs/upgrading.md alone."""

import re

import pytest

import source

UPGRADING = "docs/upgrading.md"
MEASURED = "docs/benchmarks.md"  # names the releases that a figure compares
PAGES = [str(path) for path in source.files(".md", folders=("docs",)) if str(path) != UPGRADING]

MINOR = int(re.search(r"AC_INIT\(\[\w+\], *\[0\.(\d+)", source.text("configure.ac"))[1])
EARLIER = "|".join(map(str, range(1, MINOR)))
# Not a part of an address or of another number, and not a duration such as "0.3 s".
OLD_RELEASE = re.compile(rf"(?<![\w.])(?<!sleep[ (])0\.(?:{EARLIER})(?:\.\d+)?(?!\.?\d|\s+m?s\b)")
OLD_PORT = re.compile(r"\b2114\b")


def lines_with(pattern, page):
    text = source.text(page)
    return [f"{page}:{text.count(chr(10), 0, found.start()) + 1}" for found in pattern.finditer(text)]


@pytest.mark.parametrize("text, is_release", [
    ("since 0.3, it", True), ("Rill 0.2.0 has", True), ("as in 0.3.", True), ("0.3 stores", True),
    ("10.0.0.3:7001", False), ("after 0.3 s", False), ("sleep 0.1; done", False),
    ("libraft 0.22", False), (f"rill_0.{MINOR}.0", False)])
def test_an_old_release_is_told_from_other_numbers(text, is_release):
    assert bool(OLD_RELEASE.search(text)) is is_release


def test_no_other_page_names_an_old_release():
    found = [line for page in PAGES if page != MEASURED for line in lines_with(OLD_RELEASE, page)]
    assert found == [], f"say what holds today, and move the rest to {UPGRADING}"


def test_no_other_page_names_the_port_of_an_upgraded_package():
    found = [line for page in ["README.md", *PAGES] for line in lines_with(OLD_PORT, page)]
    assert found == [], f"use another port in examples, or link to {UPGRADING}"
