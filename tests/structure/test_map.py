"""What the pages for people who change Rill name is there: HACKING.md, docs/fastcgi.md."""

import re

import pytest

import source

PAGES = ("HACKING.md", "docs/fastcgi.md")
FOLDERS = source.PROGRAM_FOLDERS + ("projector", "tests", "bench", "www", "docs")
MADE = {"store/rillctl", "tests/pytest.sh"}  # by make
SUFFIXES = ("", ".c", ".h")  # a unit goes by its name alone

CODE = re.compile(r"`([^`\n]+)`")
LINK = re.compile(r"\]\((?!http)([^)#]+)")
PATH = re.compile(rf"(?:{'|'.join(FOLDERS)})/[\w./*-]*")
FILE = re.compile(r"[\w*-]+\.[ch]")
FUNCTION = re.compile(r"\w+\(\)")


def named(page, pattern):
    """What stands by itself between backquotes."""
    return sorted({name for name in CODE.findall(source.text(page)) if pattern.fullmatch(name)})


def is_there(path):
    return path in MADE or any(any(source.TOP.glob(path + suffix)) for suffix in SUFFIXES)


@pytest.mark.parametrize("page", PAGES)
def test_its_paths_lead_somewhere(page):
    folder = (source.TOP / page).parent
    lost = [path for path in named(page, PATH) if not is_there(path.rstrip("/"))]
    lost += [link for link in LINK.findall(source.text(page)) if not (folder / link).exists()]
    assert lost == [], "say in the page where it is now"


@pytest.mark.parametrize("page", PAGES)
def test_its_files_and_functions_are_there(page):
    paths = source.files(".c", ".h")
    code = "\n".join(map(source.text, paths))
    missing = [name for name in named(page, FILE)
               if not any(path.match(name) for path in paths)]
    missing += [name for name in named(page, FUNCTION)
                if not re.search(rf"\b{name[:-2]}\(", code)]
    assert missing == [], "say in the page what it is called now"


def test_make_can_make_what_people_are_told_to():
    """In `make this that`, and in the lines of a block."""
    text = source.text("HACKING.md")
    told = " ".join(re.findall(r"(?:`|\n)make ([^`#\n]+)", text)).split()
    goals = {word for word in told if re.fullmatch("[a-z][a-z-]+", word)}
    goals |= set(re.findall(r"\bcheck-\w+", text))
    rules = "".join(map(source.text, ["Makefile.am", *source.files(".am", folders=["tests", "bench"])]))
    words = set(re.findall(r"[\w-]+", rules))
    suites = {f"check-{path.parent.name}" for path in source.TOP.glob("tests/*/test_*.py")
              if path.parent.name in words}
    assert goals - words - suites == set()


def test_the_words_of_the_glossary_are_still_in_the_code():
    rows = source.text("HACKING.md").split("## Words")[1].split("\n## ")[0]
    words = [word for row in re.findall(r"^\| ([a-z].*?) \|", rows, re.M)
             for word in row.split(", ")]
    paths = source.files(".c", ".h", folders=source.PROGRAM_FOLDERS)
    text = re.sub(r"[\W_]+", " ", " ".join(map(source.text, paths))).lower()
    assert len(words) > 20
    assert [word for word in words if f" {word.replace('-', ' ')} " not in text] == []
