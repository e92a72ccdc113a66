#!/usr/bin/env python3
"""Linters for every script of the project: shellcheck, pyflakes and eslint, and tsc
--checkJs for the modules of the web UI, of rill-projector and of the JavaScript client.

usage: lint.py [FILE]...

"known" counts the remarks that may stay, as "FILE RULE COUNT".  That list only shrinks:
a remark that is new fails, and so does a line for one that has gone.
"""

import collections
import json
import pathlib
import re
import subprocess
import sys
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
TOP = HERE.parent.parent
KNOWN = "tests/lint/known"
TOOLS = HERE / "node_modules/.bin"
TYPES = [TOOLS / "tsc", "--allowJs", "--checkJs", "--strict"]
IN_NODE = ["--target", "es2022", "--module", "nodenext", "--moduleResolution", "nodenext",
           "--lib", "es2022", "--typeRoots", HERE / "node_modules/@types", "--types", "node"]
IN_BROWSER = ["--target", "es2022", "--module", "es2022", "--moduleResolution", "bundler",
              "--lib", "es2022,dom,dom.iterable"]
# The modules that users import: where each runs, and its declarations for TypeScript.
CLIENTS = {"clients/javascript/rill.mjs": (IN_BROWSER, "clients/javascript/rill.d.mts"),
           "clients/javascript/testing.cjs": (IN_NODE, "clients/javascript/testing.d.cts")}

Remark = collections.namedtuple("Remark", "file line rule text")


def scripts():
    """All that git has or would take, except what is bundled from others' packages."""
    listed = subprocess.run(["git", "ls-files", "--cached", "--others",
                             "--exclude-standard"], cwd=TOP, check=True, text=True,
                            stdout=subprocess.PIPE).stdout
    return [name for name in listed.splitlines()
            if (TOP / name).is_file() and not name.startswith("www/web/vendor/")]


def language(name):
    """Of a script: "shell", "python" or "javascript"; else None."""
    for ending, found in ((r"\.(sh|bash)(\.in)?", "shell"), (r"\.py", "python"),
                          (r"\.[cm]?js", "javascript")):
        if re.search(ending + "$", name):
            return found
    with open(TOP / name, "rb") as file:
        first = file.readline()
    called = re.match(rb"#!.*[/ ](?:((?:ba|da)?sh)|python3)\b", first)
    return called and ("shell" if called[1] else "python")


def said(command, files):
    if not files:
        return ""
    run = subprocess.run([*command, *files], cwd=TOP, text=True, stdout=subprocess.PIPE)
    if run.returncode and not run.stdout:
        sys.exit(f"{command[0]} did not work")
    return run.stdout


def shellcheck(files):
    for line in said(["shellcheck", "--severity=warning", "--format=gcc"],
                     files).splitlines():
        file, number, _, text = line.split(":", 3)
        yield Remark(file, number, re.search(r"\[(SC\d+)\]$", text)[1], text)


def pyflakes(files):
    for line in said(["pyflakes3"], files).splitlines():
        file, number, _, text = line.split(":", 3)
        source = (TOP / file).read_text().splitlines()[int(number) - 1]
        if "unused" not in text or "noqa: F401" not in source:
            yield Remark(file, number, "pyflakes", text)


def eslint(files):
    command = [TOOLS / "eslint", "--config", HERE / "eslint.config.js", "--format=json"]
    for file in json.loads(said(command, files) or "[]"):
        for message in file["messages"]:
            yield Remark(str(pathlib.Path(file["filePath"]).relative_to(TOP)),
                         message["line"], message["ruleId"], message["message"])


def types(where, files, output=("--noEmit",)):
    for found in re.finditer(r"^(.+?)\((\d+),\d+\): (.*)",
                             said([*TYPES, *where, *output], files), re.M):
        yield Remark(found[1], found[2], "types", found[3])


def client_types(module, where, declarations):
    """The declarations for TypeScript are generated.  Stale ones are replaced, and fail."""
    kept = TOP / declarations
    with tempfile.TemporaryDirectory() as folder:
        yield from types(where, [module],
                         ["--declaration", "--emitDeclarationOnly", "--outDir", folder])
        fresh = (f"// Generated from {pathlib.Path(module).name} by `make lint`. Do not edit.\n"
                 f"{pathlib.Path(folder, kept.name).read_text()}")
    if kept.read_text() != fresh:
        kept.write_text(fresh)
        yield Remark(declarations, 1, "stale", "was out of date: commit the new version")


def remarks(files):
    kinds = collections.defaultdict(list)
    for name in files:
        kinds[language(name)].append(name)
    yield from shellcheck(kinds["shell"])
    yield from pyflakes(kinds["python"])
    yield from eslint(kinds["javascript"])
    for module in CLIENTS.keys() & files:
        yield from client_types(module, *CLIENTS[module])
    # What a source runs beside has no types: it takes whatever it is given.
    yield from types(IN_NODE, [name for name in kinds["javascript"]
                               if name.startswith(("connector/", "projector/", "clients/javascript/example"))
                               and not name.endswith(("/projection_api.js", "/engine/events.js"))])
    yield from types(IN_BROWSER, [name for name in kinds["javascript"]
                                  if name.startswith("www/web/")])
    print("looked at", ", ".join(f"{len(kinds[kind])} files of {kind}"
                                 for kind in ("shell", "python", "javascript")))


def known():
    lines = [line.split() for line in (TOP / KNOWN).read_text().splitlines()]
    return {(file, rule): int(count) for file, rule, count in lines}


def main(names):
    found = collections.defaultdict(list)
    for remark in sorted(set(remarks(names or scripts())), key=str):
        found[remark.file, remark.rule].append(remark)
    may_stay = {key: count for key, count in known().items()
                if not names or key[0] in names}
    failed = 0
    for key in sorted(found.keys() | may_stay.keys()):
        there, expected = len(found[key]), may_stay.get(key, 0)
        if there > expected:
            print(*(f"{remark.file}:{remark.line}: {remark.text} ({remark.rule})"
                    for remark in found[key]), sep="\n")
        if there < expected:
            print(f"{' '.join(key)}: {there} remarks, no longer {expected}: "
                  + (f"say so in {KNOWN}" if there else f"take the line out of {KNOWN}"))
        failed |= there != expected
    return failed


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
