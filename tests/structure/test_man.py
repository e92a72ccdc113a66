"""The manual pages say what the programs and rill.json know."""

import json
import re
import runpy
import subprocess

import pytest

import source

man_options = runpy.run_path(str(source.TOP / "tests/lint/man_options.py"))
PAGES = man_options["PAGES"]
CONF_PAGE = "lib/config/rill.json.5"


def printed_by(program, option):
    return subprocess.run([source.BUILD / program, option], text=True, timeout=30,
                          capture_output=True, check=True).stdout


def help_of(program):
    return printed_by(program, "--help")


def listed_keys(page):
    return set(re.findall(r"^\.It Cm ([a-z_]+)", page, re.M))


@pytest.mark.parametrize("program", PAGES)
def test_a_page_has_the_options_of_its_programs_help(program: str) -> None:
    page = source.text(PAGES[program])
    assert ".It Fl -help\n" in page
    assert page == man_options["updated"](program, source.BUILD), "run make man-options"


def test_a_description_may_begin_on_the_next_line() -> None:
    assert man_options["as_mdoc"]("usage\n  --to DIR\n      one. Two\n      more\n  --all  rest\n") == (
        ".It Fl -to Ar DIR\nOne.\nTwo more.\n.It Fl -all\nRest.\n")


def test_an_option_that_cannot_be_parsed_is_not_left_out() -> None:
    with pytest.raises(ValueError, match="two spaces"):
        man_options["as_mdoc"]("usage\n  --to DIR restore there\n")


def test_every_command_of_rillctl_is_in_its_page():
    page = source.text(PAGES["store/rillctl"])
    commands = set(re.findall(r"^\.It Cm ([a-z-]+)", page, re.M))
    printed = help_of("store/rillctl")
    assert commands
    assert all(re.search(rf"\b{command}\b", printed) for command in commands)


@pytest.mark.parametrize("program", [each for each in PAGES if not each.endswith(".mjs")])
def test_version_is_the_one_configured(program):
    config = (source.BUILD / "config.h").read_text()
    version = re.search(r'#define PACKAGE_VERSION "(.*)"', config).group(1)
    assert version in printed_by(program, "--version")


def test_the_reference_pages_have_todays_settings_and_routes() -> None:
    pages = runpy.run_path(str(source.TOP / "tests/lint/reference.py"))["pages"](source.BUILD)
    assert {"data", "heartbeat_ms", "audience", "tcp_host"} <= listed_keys(pages[CONF_PAGE])
    assert "| `POST /streams/{stream}` |" in pages["docs/reference/routes.md"]
    assert [name for name, text in pages.items() if source.text(name) != text] == [], "run make reference"


def test_the_example_uses_known_keys():
    example = json.loads(source.text("lib/config/rill.json"))
    assert set(example) <= listed_keys(source.text(CONF_PAGE))


@pytest.mark.parametrize("page", [*PAGES.values(), CONF_PAGE])
def test_mandoc_finds_no_fault(page):
    run = subprocess.run([source.MANDOC, "-Tlint", "-Wwarning", source.TOP / page],
                         capture_output=True, text=True)
    assert run.stdout + run.stderr == ""
