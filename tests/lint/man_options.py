#!/usr/bin/env python3
"""Writes the options in each man page from its program's --help, for `make man-options`.

usage: man_options.py BUILD

The pages are committed, so that a build never has to run what it has compiled.
tests/structure/test_man.py fails if one is out of date.
"""

import pathlib
import re
import subprocess
import sys

TOP = pathlib.Path(__file__).resolve().parents[2]
PAGES = {
    "cluster-agent/rill-agent": "cluster-agent/rill-agent.8",
    "connector/rill-connector": "connector/rill-connector.8",
    "fcgi/rill.fcgi": "fcgi/rill.fcgi.8",
    "gateway/rill-gateway": "gateway/rill-gateway.8",
    "launcher/rill": "launcher/rill.1",
    "projector/rill-projector.mjs": "projector/rill-projector.8",
    "store/rillctl": "rillctl/rillctl.1",
    "www/rill-setup": "www/rill-setup.8",
}
MORE_HELP = {"store/rillctl": ["all"]}
BEGIN = '.\\" `make man-options` writes this list from --help.\n.Bl -tag -width Ds\n'
# Two spaces or a line break end an option and its argument.
OPTION = re.compile(r"^  --([a-z-]+)(?: (\S+))?((?:  .*)?(?:\n   .*)*)$", re.M)


def as_mdoc(help_text: str) -> str:
    options = OPTION.findall(help_text)
    if len(options) != help_text.count("\n  --"):
        raise ValueError("put two spaces between an option and its description")
    lines = []
    for name, argument, about in options:
        lines.append(f".It Fl -{name}" + (f" Ar {argument}" if argument else ""))
        text = " ".join(about.split()).replace("\\", "\\e")
        lines += re.split(r"(?<=\.) (?=[A-Z])", text[0].upper() + text[1:] + ".")
    return "\n".join(lines) + "\n"


def updated(program: str, build: pathlib.Path) -> str:
    """The program's page, with the options that it has now."""
    command = ["node", TOP / program] if program.endswith(".mjs") else [build / program]
    help_text = subprocess.check_output([*command, "--help", *MORE_HELP.get(program, ())], text=True, timeout=30)
    head, rest = (TOP / PAGES[program]).read_text().split(BEGIN)
    return head + BEGIN + as_mdoc(help_text) + rest[rest.index(".El\n"):]


if __name__ == "__main__":
    for each, page in PAGES.items():
        (TOP / page).write_text(updated(each, pathlib.Path(sys.argv[1]).resolve()))
