"""The gateway's layers: what is shared, HTTP/2 and TCP side by side on it, and the top."""

import graphlib
import subprocess

import pytest

import source
from test_folders import parts

HALVES = {"http2", "tcp"}
# The files above the halves, and what each may use besides the shared files.
TOP = {
    "main": {"listener"},
    "listener": {"protocol_detection", "tcp", "tls/handshake"},
    "tls/handshake": {"protocol_detection", "tcp"},
    "protocol_detection": {"http2"},
}


def layer(path):
    """A half, a file of the top, or "shared"."""
    name = path.removeprefix("gateway/")
    folder = name.partition("/")[0]
    return folder if folder in HALVES else name if name in TOP else "shared"


def forbidden(uses):
    return sorted(f"{user} uses {used}" for user, all_used in uses.items() for used in all_used
                  if layer(used) not in {"shared", layer(user), *TOP.get(layer(user), ())})


@pytest.fixture(scope="module")
def includes():
    """{unit: the other units of the gateway that its .c or .h includes}"""
    found = {}
    for path in source.files(".c", ".h", folders=["gateway"]):
        unit = str(path.with_suffix(""))
        found.setdefault(unit, set()).update(
            {name.removesuffix(".h") for _, name in source.includes(path)
             if name.startswith("gateway/")} - {unit})
    return found


@pytest.fixture(scope="module")
def objects():
    """{unit: what its object file defines and needs}"""
    units = [path.with_suffix("") for path in source.files(".c", folders=["gateway"])]
    return dict(zip(map(str, units), parts([source.BUILD / f"{unit}.o" for unit in units])))


@pytest.fixture(scope="module")
def links(objects):
    """{unit: the units whose symbols it needs}"""
    return {user: {used for used, other in objects.items() if part.needs & other.defines}
            for user, part in objects.items()}


def test_only_the_top_includes_a_half(includes):
    assert "gateway/tcp/session" in includes["gateway/listener"]
    assert forbidden(includes) == [], "what both halves need belongs beside them"


def test_only_the_top_calls_a_half(links):
    assert "gateway/tcp/session" in links["gateway/listener"]
    assert forbidden(links) == [], "what both halves need belongs beside them"


@pytest.mark.parametrize("user, used", [
    ("tcp/call", "http2/call"), ("http2/call", "tcp/frame"), ("upstream/worker_pool", "tcp/session"),
    ("gateway", "listener"), ("http2/session", "protocol_detection")])
def test_a_forbidden_use_is_found(user, used):
    assert forbidden({f"gateway/{user}": {f"gateway/{used}"}}) != []


def test_no_files_call_each_other_in_a_circle(links):
    graphlib.TopologicalSorter(links).prepare()  # its CycleError names the files


def test_no_files_outside_the_halves_include_each_other_in_a_circle(includes):
    """Inside a half, a call includes the struct of the session that holds it."""
    graphlib.TopologicalSorter(
        {unit: used for unit, used in includes.items() if layer(unit) not in HALVES}).prepare()


@pytest.fixture
def ignored_results(objects, tmp_path):
    """ignored_results(path): the compiler's complaints about results of nghttp2 left unused."""
    names = {name for part in objects.values() for name in part.needs
             if name.startswith("nghttp2_")}
    prelude = tmp_path / "prelude.h"
    prelude.write_text("#include <nghttp2/nghttp2.h>\n" + "".join(
        f"__typeof__({name}) {name} __attribute__((warn_unused_result));\n" for name in names))

    def complaints(path):
        said = subprocess.run(
            [*source.CC, "-std=c11", "-D_GNU_SOURCE", f"-I{source.BUILD}", f"-I{source.TOP}",
             *source.CPPFLAGS, "-include", prelude, "-c", path, "-o", tmp_path / "out.o"],
            text=True, capture_output=True, check=True).stderr
        return [line for line in said.splitlines() if "-Wunused-result" in line]
    return complaints


def test_no_result_of_nghttp2_is_ignored(objects, ignored_results):
    users = [unit for unit, part in objects.items()
             if any(name.startswith("nghttp2_") for name in part.needs)]
    ignored = [line for unit in users for line in ignored_results(source.TOP / f"{unit}.c")]
    assert ignored == [], "pass it to http2_succeeded()"


def test_an_ignored_result_is_found(ignored_results, tmp_path):
    path = tmp_path / "careless.c"
    path.write_text("void f(nghttp2_session *s) { nghttp2_submit_ping(s, 0, 0); }")
    assert len(ignored_results(path)) == 1
