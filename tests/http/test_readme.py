"""The sessions that README.md and the pages of docs/ show, run as they are printed.

A reader tries the pages in any order, on one store.  So all of them run on one
node, and in reverse on another: each page runs before and after each other one.
A page that fails in only one order shares a name with another, or depends on it.
"""

import concurrent.futures

import pytest

from console_sessions import SECONDS, agrees, assert_as_printed, blocks, run, steps
from events import started
from node import SOURCE, Node, wait_until

PAGES = [page for page in [SOURCE / "README.md", *sorted(SOURCE.glob("docs/**/*.md"))]
         if "```console\n" in page.read_text()]
ORDERS = {"forward": PAGES, "reverse": PAGES[::-1]}


@pytest.mark.parametrize("printed, expected, same", [
    ("a\r\n", "a", True), ("a b c", "a ... c", True), ("a", "b", False),
    ("1\n2\n3\n", "1\n...\n3", True), ("1\n3", "1\n2\n3", False),
    ("Content-Length: 7", "Content-Length: 12", True),
    ("Date: Sun, 22 Nov 2026 05:25:42 GMT",
     "Date: Mon, 01 Jan 2024 00:00:00 GMT", True),
    ("ES-CurrentVersion: 1", "ES-CurrentVersion: 2", False),
    ("a.c", "abc", False)])
def test_outputs_are_compared_as_they_should_be(printed, expected, same):
    assert agrees(printed, expected) is same


def test_a_session_is_found_in_its_blocks():
    text = "```console\n$ a \\\n> b\nout\n\nmore\n$ c\n```\n```sh\n$ d\n```\n"
    assert sum(map(steps, blocks(text)), []) == [
        ("a \\\nb", "out\n\nmore"), ("c", "")]


def test_the_readme_shows_a_session():
    assert PAGES[0].name == "README.md"


def run_all(pages, top):
    """On a new node.  Returns its port, and the folder of each page."""
    folders = {page: top / f"{number}-{page.stem}" for number, page in enumerate(pages)}
    with started(Node(top / "node", projector=True, password_cost=1)) as node:
        wait_until(lambda: "rill-projector: serves" in node.output, SECONDS,
                   "rill-projector is there")
        for page, folder in folders.items():
            folder.mkdir()
            run(page, node, folder)
    return node.port, folders


@pytest.fixture(scope="module")
def runs(tmp_path_factory):
    """Both orders, side by side."""
    with concurrent.futures.ThreadPoolExecutor() as threads:
        return {order: threads.submit(run_all, pages, tmp_path_factory.mktemp(order))
                for order, pages in ORDERS.items()}


@pytest.mark.parametrize("order", ORDERS)
@pytest.mark.parametrize("page", PAGES, ids=lambda page: str(page.relative_to(SOURCE)))
def test_a_session_runs_as_printed(runs, page, order):
    port, folders = runs[order].result()
    assert_as_printed(page, port, folders[page])
