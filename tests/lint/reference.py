#!/usr/bin/env python3
"""Writes docs/reference and the keys in rill.json(5) from the tables of settings and routes, for `make reference`.

usage: reference.py BUILD

The pages are committed, so that a build never has to run what it has compiled.
tests/structure/test_man.py fails if one is out of date.
"""

import itertools
import json
import pathlib
import re
import subprocess
import sys
import textwrap
from collections.abc import Iterator

TOP = pathlib.Path(__file__).resolve().parents[2]
MAN_PAGE = "lib/config/rill.json.5"
MAN_BEGIN, MAN_END = '.\\" `make reference` writes these sections from lib/config/settings.c.\n', ".Sh EXAMPLES\n"
GROUPS = {"store": "The store and its backups", "http": "Requests", "tcp": "TCP clients", "access": "Access",
          "log": "The log", "otlp": "OpenTelemetry", "cluster": "Clusters"}
SECTIONS = {"tls": "The section tls", "issuers": "An issuer", "cluster": "The section cluster",
            "nodes": "An entry of nodes"}
# By enum route_callers, and in its order.
CALLERS = {"USUAL": "optional", "ANY": "always", "GOSSIP": "gossip", "STREAMS": "streams", "ENDPOINTS": "endpoints",
           "MONITORS": "endpoints", "ACCOUNTS": "optional*"}

SETTINGS_HEAD = """<!-- `make reference` writes this page from lib/config/settings.c. -->
# Settings

These are all the keys of `rill.json`, and of `rill --set`. [Configuration](../configuration.md) says where the file is,
and how to check it. A relative path starts from the folder of the file; with `--set`, from the current folder.
"""

ROUTES_HEAD = """<!-- `make reference` writes this page from fcgi/openapi.json and the tables of routes. -->
# Routes

These are all the HTTP routes and gRPC calls. [The OpenAPI document](../../fcgi/openapi.json), which a node serves at
`/openapi.json`, has their parameters and responses.

Whoever has signed in reaches every route, which then checks [roles and access lists](../access.md). The last column says
when an anonymous caller reaches it:

| Anonymous | Means |
|---|---|
| always | Whatever the [settings](settings.md#access) are |
| optional | Unless `sign_in` is `required`. With `*`, also unless `permissions` is `kurrentdb` |
| streams, endpoints | The same as optional, or if `anonymous_access` opens these |
| gossip | The same as endpoints, or if `anonymous_gossip` is true |
"""


def describe(row: dict) -> tuple[str, str]:
    """What a setting does, and what it can be."""
    must = re.sub(r'(\[.*\]|"[^"]*")', r"`\1`", row["must"])
    values = f"{must[0].upper()}{must[1:]}{', outside the data folder' if row['is_outside_data'] else ''}"
    values += f"; default `{row['initial']}`" if row["initial"] else ""
    values += f", or `{row['in_profile']}` with the profile kurrentdb" if row["in_profile"] else ""
    values += "; the same on all nodes" if row["is_shared"] else ""
    names = ", ".join(f"`{name}`" for name in (row["kurrentdb_names"] or "").split())
    return row["help"], f"{values}." + (f" From KurrentDB's {names}." if names else "")


def sections_of(rows: list[dict]) -> Iterator[tuple[str, list[dict]]]:
    for row in rows:
        if row["members"]:
            yield SECTIONS[row["name"]], row["members"]
            yield from sections_of(row["members"])


def chapters(settings: list[dict]) -> list[tuple[str, list[dict]]]:
    groups = [(title, [row for row in settings if row["group"] == group]) for group, title in GROUPS.items()]
    assert sum(len(rows) for _, rows in groups) == len(settings), "a setting has an unknown group"
    return [*groups, *sections_of(settings)]


def settings_page(settings: list[dict]) -> str:
    lines = [SETTINGS_HEAD]
    for title, rows in chapters(settings):
        lines.append(f"## {title}\n")
        for row in rows:
            lines.append(f"### `{row['name']}`\n")
            lines += [textwrap.fill(text, 120, break_on_hyphens=False, break_long_words=False) + "\n"
                      for text in describe(row)]
    return "\n".join(lines)


def as_roff(text: str) -> list[str]:
    bold = re.sub(r"`([^`]*)`", r"\\fB\1\\fR", text.replace("\\", "\\e"))
    return re.split(r"(?<=\.) (?=[A-Z]|\\fB)", bold)


def man_page(settings: list[dict]) -> str:
    lines = []
    for title, rows in chapters(settings):
        lines += [f".Sh {title.upper()}", ".Bl -tag -width Ds"]
        for row in rows:
            purpose, values = describe(row)
            lines += [f".It Cm {row['name']}", *as_roff(purpose), ".Pp", *as_roff(values)]
        lines.append(".El")
    head, rest = (TOP / MAN_PAGE).read_text().split(MAN_BEGIN)
    return head + MAN_BEGIN + "\n".join(lines) + "\n" + rest[rest.index(MAN_END):]


def http_tables() -> Iterator[str]:
    source = "".join(path.read_text() for path in (TOP / "fcgi/http").rglob("*.c"))
    callers = dict(re.findall(r'^    \{"(/[^"]*)",\s+CALLERS_(\w+),', source.replace('/**"', '/*"'), re.M))
    document = json.loads((TOP / "fcgi/openapi.json").read_text())
    for tag in document["tags"]:
        yield f"## {tag['name']}\n\n| Route | Does | Anonymous |\n|---|---|---|"
        for path, item in sorted(document["paths"].items()):
            who = CALLERS[callers[re.sub(r"\{\w+\}", "*", path)]]
            for method, operation in item.items():
                summary = re.sub(r"(?<![`\w])(\$[\w-]+)", r"`\1`", operation["summary"])
                if operation["tags"][0] == tag["name"]:
                    yield f"| `{method.upper()} {path}` | {summary} | {who} |"
        yield ""


def grpc_table(calls: dict[str, int]) -> Iterator[str]:
    words = list(CALLERS.values())
    rows = sorted((path[1:].partition("/")[0], words[who], path.rpartition("/")[2]) for path, who in calls.items()
                  if not path.endswith("*"))  # those only say that Rill lacks the service
    yield "## gRPC\n\n| Service | Calls | Anonymous |\n|---|---|---|"
    for (service, who), same in itertools.groupby(rows, lambda row: row[:2]):
        yield f"| `{service}` | {', '.join(name for *_, name in same)} | {who} |"
    yield ""


def pages(build: pathlib.Path) -> dict[str, str]:
    """What each file should contain."""
    tables = json.loads(subprocess.check_output([build / "tests/lint/print_tables"], timeout=30))
    return {MAN_PAGE: man_page(tables["settings"]),
            "docs/reference/settings.md": settings_page(tables["settings"]),
            "docs/reference/routes.md": "\n".join([ROUTES_HEAD, *http_tables(), *grpc_table(tables["calls"])])}


if __name__ == "__main__":
    for name, contents in pages(pathlib.Path(sys.argv[1]).resolve()).items():
        (TOP / name).write_text(contents)
