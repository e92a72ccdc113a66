"""The manual stays short, and what the programs and the README say about it stays true."""

import re

import source

MAX_WORDS = 45_000
PAGES = source.files(".md", folders=("docs",))


def test_the_manual_is_short() -> None:
    words = sum(len(source.text(page).split()) for page in ["README.md", *PAGES] if "reference/" not in str(page))
    assert len(PAGES) > 0 and words <= MAX_WORDS


def test_the_pages_that_the_source_names_exist() -> None:
    files = source.files(".c", ".h", ".1", ".5", ".8", folders=source.PROGRAM_FOLDERS)
    named = {name for file in files for name in re.findall(r"\b[a-z][a-z/-]*\.md\b", source.text(file))}
    assert "moving-in.md" in named
    assert {name.removeprefix("docs/") for name in named} - {str(page).removeprefix("docs/") for page in PAGES} == set()


def test_the_readme_has_the_figures_of_the_benchmarks() -> None:
    claimed, measured = (set(re.findall(r"(?:\| [\d*][^|]* ){3}\|$", source.text(page), re.M))
                         for page in ("README.md", "docs/benchmarks.md"))
    assert claimed and claimed <= measured


def test_each_guarantee_names_tests_that_exist() -> None:
    promises = re.findall(r"^- .*(?:\n  .*)*", source.text("docs/guarantees.md"), re.M)
    assert promises
    for promise in promises:
        tests = re.findall(r"`(tests/[^`:]+)(?:::(\w+))?`", promise)
        assert tests, promise
        for path, function in tests:
            assert (f"def {function}(" if function else "def test_") in source.text(path), (path, function)


def test_each_release_begins_with_five_highlights() -> None:
    releases = source.text("CHANGES.md").split("\n## ")[1:]
    assert releases
    for release in releases:
        assert re.match(r".*\n\n### Highlights\n\n(?:- .*\n){5}\n### ", release), release.splitlines()[0]


def test_the_web_ui_has_a_sentence_for_each_action_of_the_audit_log() -> None:
    cells = re.findall(r"^\| ([^|]*)\|", source.text("docs/audit.md"), re.M)
    listed = {action for cell in cells for action in re.findall(r"`([A-Z]\w+)`", cell)}
    assert "AccountCreated" in listed
    assert listed - set(re.findall(r'(\w+): "', source.text("www/web/js/audit/sentences.js"))) == set()
