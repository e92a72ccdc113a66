"""Each folder calls only its own layer and those below."""

import pathlib
import subprocess

import pytest

import source

# Layers from the bottom up, each with its folders.  A subfolder that is not named belongs
# to its parent's layer.
STACKS = {
    "store": ["lib", "store/events", "store/audit", "store/settings", "store/bdb",
              "store/access store/index store/read store/write", "store/groups",
              "store/process", "store/accounts", "store/connectors store/projections",
              "store/problems", "store/maintenance"],
    "fcgi": ["fcgi/server", "fcgi/auth", "fcgi/service", "fcgi/http", "fcgi/grpc", "fcgi/tcp",
             "fcgi/worker"],
    "rillctl": ["migrate/kurrentdb", "migrate", "rillctl/options rillctl/terminal", "rillctl/client", "rillctl"],
}

DEFINED = set("TDRBCV")


class Part:
    """What the compiler made of a file."""

    def __init__(self) -> None:
        self.defines: set[str] = set()  # what others can use
        self.needs: set[str] = set()    # what others must have


def parts(paths):
    found = {str(path): Part() for path in paths}
    listed = subprocess.run(["nm", "-A", "-P", *found], text=True, check=True,
                            stdout=subprocess.PIPE).stdout
    for line in listed.splitlines():
        path, _, rest = line.partition(": ")
        name, kind = rest.split()[:2]
        if kind in DEFINED:
            found[path].defines.add(name)
        elif kind == "U":
            found[path].needs.add(name)
    return list(found.values())


def level(path: pathlib.Path, stack: list[str]) -> int:
    """The index of a file's layer; -1 for a file outside the stack."""
    levels = {pathlib.Path(folder): index
              for index, layer in enumerate(stack) for folder in layer.split()}
    return next((levels[folder] for folder in path.parents if folder in levels), -1)


def calls_upwards(build: pathlib.Path, files: list[pathlib.Path], stack: list[str]) -> list[str]:
    found = dict(zip(files, parts([build / file.with_suffix(".o") for file in files])))
    where = {name: file for file, part in found.items() for name in part.defines}
    return [f"{file} uses {name} of {where[name]}"
            for file, part in found.items() for name in sorted(part.needs & where.keys())
            if level(where[name], stack) > level(file, stack)]


@pytest.mark.parametrize("stack", STACKS.values(), ids=STACKS)
def test_no_layer_calls_one_above_it(stack: list[str]) -> None:
    files = [file for file in source.files(".c") if level(file, stack) >= 0]
    assert {level(file, stack) for file in files} == set(range(len(stack)))
    assert calls_upwards(source.BUILD, files, stack) == []


def test_a_call_upwards_is_found(tmp_path: pathlib.Path) -> None:
    texts = {pathlib.Path("low/sub/a.c"): "int above(void); int f(void) { return above(); }",
             pathlib.Path("high/b.c"): "int above(void) { return 1; }"}
    for file, text in texts.items():
        (tmp_path / file.parent).mkdir(parents=True)
        subprocess.run([*source.CC, "-x", "c", "-c", "-", "-o", tmp_path / file.with_suffix(".o")],
                       input=text, text=True, check=True)
    assert calls_upwards(tmp_path, [*texts], ["low", "high"]) == [
        "low/sub/a.c uses above of high/b.c"]
    assert calls_upwards(tmp_path, [*texts], ["high", "low"]) == []


@pytest.mark.parametrize("stack", STACKS.values(), ids=STACKS)
def test_no_layer_includes_one_above_it(stack: list[str]) -> None:
    """Types and constants come from below as well."""
    assert [f"{file} includes {name}"
            for file in source.files(".c", ".h") for _, name in source.includes(file)
            if 0 <= level(file, stack) < level(pathlib.Path(name), stack)] == []


@pytest.mark.parametrize("top", STACKS)
def test_every_file_is_in_a_layer(top: str) -> None:
    assert [file for file in source.files(".c", ".h", folders=[top])
            if level(file, STACKS[top]) < 0] == []
