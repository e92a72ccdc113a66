"""The manual's links lead somewhere, and README.md leads to all of its pages."""

import re
import urllib.parse

import pytest

import source

README = source.TOP / "README.md"
PAGES = [README, source.TOP / "HACKING.md", source.TOP / "CHANGES.md", source.TOP / "SECURITY.md",
         *(source.TOP / path for path in source.files(".md", folders=("clients", "docs"))
           if "node_modules" not in path.parts)]

FENCED = re.compile(r"^ *```.*?^ *```$", re.M | re.S)
CODE = re.compile(r"`[^`\n]+`")
TARGET = re.compile(r"\]\(([^)\s]+)[^)]*\)|^\[[^\]]+\]: +(\S+)|\b(?:src|href)=\"([^\"]+)\"", re.M)
HEADING = re.compile(r"^#{1,6} +(.+)$", re.M)


def links(text):
    """(path, anchor) of each relative link outside code; either may be empty."""
    found = TARGET.findall(CODE.sub("code", FENCED.sub("", text)))
    urls = (urllib.parse.urlsplit("".join(forms)) for forms in found)
    return [(urllib.parse.unquote(url.path), url.fragment)
            for url in urls if not url.scheme and not url.netloc]


def anchors(text):
    """The names that GitHub and GitLab give to the headings."""
    found = set()
    for heading in HEADING.findall(FENCED.sub("", text)):
        words = re.sub(r"\]\([^)]*\)", "", heading.strip().lower())
        name = first = re.sub(r"[^\w -]", "", words).replace(" ", "-")
        count = 0
        while name in found:
            count += 1
            name = f"{first}-{count}"
        found.add(name)
    return found


def target_of(page, path):
    return (page.parent / path).resolve() if path else page


def is_broken(page, path, anchor):
    target = target_of(page, path)
    if not target.exists():
        return True
    return bool(anchor) and target.suffix == ".md" and anchor not in anchors(source.text(target))


def test_links_are_found_outside_code():
    text = ("[a](a.md#x) ![b](b%20c.png 'title') [c](https://example.org/c.md) [`d`](#d)\n"
            "`e[0](f)`\n```js\ng[0](h)\n```\n[i]: i.md\n<img src=\"j.svg\">\n")
    assert links(text) == [("a.md", "x"), ("b c.png", ""), ("", "d"), ("i.md", ""), ("j.svg", "")]


def test_headings_become_anchors():
    text = "# A stream's `$acl`\n```sh\n# comment\n```\n## Limits\n## [Limits](x.md)\n"
    assert anchors(text) == {"a-streams-acl", "limits", "limits-1"}


@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(source.TOP)))
def test_its_links_lead_somewhere(page):
    broken = [f"{path}#{anchor}".rstrip("#") for path, anchor in links(source.text(page))
              if is_broken(page, path, anchor)]
    assert broken == [], "link to a file, and to a heading, that exists"


def test_the_readme_leads_to_every_page():
    unreached, waiting = set(PAGES) - {README}, [README]
    while waiting:
        page = waiting.pop()
        reached = unreached & {target_of(page, path) for path, _ in links(source.text(page))}
        unreached -= reached
        waiting += reached
    assert sorted(str(page.relative_to(source.TOP)) for page in unreached) == [], (
        "link to it from README.md, or from a page that README.md leads to")
