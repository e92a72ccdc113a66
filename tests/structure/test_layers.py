"""Who includes what: the layers of the design, tested."""

import pytest

import source

ALLOWED = {
    "lib": {"lib"},
    "store": {"lib", "protocol", "store"},
    "cluster-agent": {"cluster-agent", "lib", "protocol", "store"},
    "connector": {"connector", "lib", "store"},
    "fcgi": {"fcgi", "lib", "protocol", "store"},
    "gateway": {"gateway", "lib", "protocol"},
    "launcher": {"launcher", "lib", "migrate", "store"},
    "migrate": {"lib", "migrate", "protocol", "store"},
    "rillctl": {"lib", "migrate", "protocol", "rillctl", "store"},
}


def test_a_layer_includes_only_itself_and_what_is_below():
    wrong = []
    for path in source.files(".c", ".h", folders=ALLOWED):
        for kind, name in source.includes(path):
            folder, slash, _ = name.partition("/")
            if kind == '"' and slash and folder not in ALLOWED[path.parts[0]]:
                wrong.append(f"{path} includes {name}")
    assert wrong == []


def sees(header):
    """The files that include a system's header, themselves or by ours."""
    needs = {str(path): {name for _, name in source.includes(path)}
             for path in source.files(".c", ".h", folders=ALLOWED)}
    found, more = set(), {header}
    while more:
        found |= more
        more = {path for path, names in needs.items() if names & more} - found
    return found - {header}


@pytest.mark.parametrize("header,folder", [("db.h", "store/bdb/"),
                                           ("fcgiapp.h", "fcgi/"),
                                           ("libpq-fe.h", "connector/postgres/"),
                                           ("librdkafka/rdkafka.h", "connector/kafka.c"),
                                           ("nghttp2/nghttp2.h", "gateway/"),
                                           ("openssl/ssl.h", ("cluster-agent/", "gateway/",
                                                              "lib/tls/", "rillctl/")),
                                           ("pcre2.h", "lib/regex/pattern.c"),
                                           ("raft.h", "cluster-agent/"),
                                           ("uv.h", "gateway/")])
def test_only_one_folder_sees_the_library(header, folder):
    seen = sees(header)
    assert seen, f"nobody includes <{header}>"
    wrong = sorted(path for path in seen if not path.startswith(folder))
    assert wrong == [], f"only {folder} may see <{header}>"


def test_no_header_needs_itself():
    """The headers of the project include each other without a cycle."""
    needs = {str(path): [name for kind, name in source.includes(path)
                         if kind == '"']
             for path in source.files(".h")}
    done = set()

    def walk(header, trail):
        assert header not in trail, "cycle: " + " -> ".join([*trail, header])
        if header in done:
            return
        for name in needs.get(header, []):
            walk(name, [*trail, header])
        done.add(header)

    for header in needs:
        walk(header, [])


def test_project_headers_are_named_from_the_top():
    wrong = [f"{path}: {name}" for path in source.files(".c", ".h")
             for kind, name in source.includes(path)
             if kind == '"' and name != "config.h"
             and not name.endswith((".inc", ".pb-c.h"))  # made by make
             and not (source.TOP / name).is_file()]
    assert wrong == []


def test_a_c_file_begins_with_config_h_and_has_its_own_header():
    wrong = []
    for path in source.files(".c", folders=ALLOWED):
        included = source.includes(path)
        if not included or included[0] != ('"', "config.h"):
            wrong.append(f"{path} does not include config.h first")
        header = path.with_suffix(".h")
        if (source.TOP / header).is_file() and ('"', str(header)) not in included:
            wrong.append(f"{path} does not include {header}")
    assert wrong == []


def test_every_header_compiles_alone():
    complaints = map(source.compile_alone, source.files(".h"))
    assert [text for text in complaints if text] == []
