"""The manual stays short, and what the programs and the README say about it stays true."""

import re

import source

MAX_WORDS = 45_000
SECTIONS = ["Security", "Breaking", "Added", "Fixed"]
PAGES = source.files(".md", folders=("docs",))


def test_the_manual_is_short() -> None:
    words = sum(len(source.text(page).split()) for page in ["README.md", *PAGES])
    assert len(PAGES) > 0 and words <= MAX_WORDS


def test_the_pages_that_the_source_names_exist() -> None:
    files = source.files(".c", ".h", ".1", ".5", ".8", folders=source.PROGRAM_FOLDERS)
    named = {name for file in files for name in re.findall(r"\b[a-z][a-z/-]*\.md\b", source.text(file))}
    assert "moving-in.md" in named
    assert {name.removeprefix("docs/") for name in named} - {page.name for page in PAGES} == set()


def test_each_change_is_one_line_in_a_section() -> None:
    releases = source.text("CHANGES.md").split("\n## ")[1:]
    assert releases
    for release in releases:
        _, *lines = filter(None, release.splitlines())
        headings = [line for line in lines if not line.startswith("- ")]
        assert lines[0] in headings
        assert headings == [f"### {name}" for name in SECTIONS if f"### {name}" in lines]


def test_the_readme_has_the_ratios_of_the_benchmarks() -> None:
    claimed = re.findall(r"([\d.]+) times", source.text("README.md"))
    measured = re.findall(r"\*\*([\d.]+)×", source.text("docs/benchmarks.md"))
    assert claimed and claimed == measured[:len(claimed)]
