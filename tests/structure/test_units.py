"""Units, a .c file and its header: each is needed, and a small one by more than one other."""

import collections
import re

import pytest

import source

SMALL_LINES = 150  # of a .c file that is not worth a module with one user

# Small ones that only one file of their folder includes, and why they stay apart.
APART = {
    "store/maintenance/backup/divergence": "it compares histories, and copies nothing",
    "store/maintenance/import/overlap": "it compares one event, and knows nothing of batches",
    "store/maintenance/repair/report": "every step adds to it, by repair.h",
    "store/maintenance/scavenge_walk": "an iterator, which knows nothing of removing",
    "cluster-agent/membership/node_status": "it decides nothing, unlike the coordinator",
    "cluster-agent/membership/progress": "about the other members, not this node's state",
    "cluster-agent/raft/log_progress": "a file of its own, with its own format",
    "cluster-agent/raft/log_witness": "likewise",
    "cluster-agent/transport/node_certificate": "rules that are tested without a connection",
    "fcgi/auth/password_checks": "a lock that knows nothing of passwords",
    "store/maintenance/user_indexes/scanner": "it runs in threads of its own",
    "store/read/search/name_prefixes": "a skip scan, which knows nothing of searches or rights",
    "store/read/search/tag_keys": "it reads the index of keys, whoever asks",
    "fcgi/http/metrics/connectors": "one family of metrics, like its neighbors",
    "gateway/tcp/transactions": "call.c uses it too, by requests.h",
    "launcher/settings/kurrentdb_auth": "one section of the options, like kurrentdb_network",
    "migrate/preflight": "several steps use it, by migration.h",
    "store/bdb/segments/read_ahead": "it runs in another thread, outside any transaction",
}

# What a program's main() begins is in a library, where tests can call it.
MAINS = {"cluster-agent/main", "connector/main", "fcgi/worker/main", "gateway/main", "launcher/main"}


def lines(path):
    return source.text(path).count("\n") if (source.TOP / path).exists() else 0


@pytest.fixture(scope="module")
def headers():
    return source.files(".h", folders=source.PROGRAM_FOLDERS)


@pytest.fixture(scope="module")
def used_once(headers):
    """{unit: its user}, where that is one file of the same folder."""
    users = collections.defaultdict(set)
    for path in source.files(".c", ".h", folders=source.PROGRAM_FOLDERS):
        for _, name in source.includes(path):
            users[name].add(str(path.with_suffix("")))
    found = {}
    for header in headers:
        unit = str(header.with_suffix(""))
        others = users[str(header)] - {unit}
        if len(others) == 1 and others.isdisjoint(MAINS):
            user = others.pop()
            if user.rpartition("/")[0] == str(header.parent):
                found[unit] = user
    return found


def test_a_small_unit_with_one_user_is_in_that_user(used_once):
    small = {unit for unit in used_once if lines(f"{unit}.c") < SMALL_LINES}
    assert small == set(APART)


# A declaration; the names of inline functions begin a line.
FUNCTION = re.compile(r"^(?!typedef|#)\w[\w *]*?\b(\w+)\(", re.M)


def words(paths):
    return collections.Counter(
        word for path in paths for word in re.findall(r"\w+", source.code(path)))


def is_for_tests(name, header):
    """Whether the comment on it says so."""
    return re.search(rf"[Ff]or tests[^/]*\*/\n[^;]*\b{name}\(", source.text(header))


def test_a_function_of_a_header_is_called_by_others(headers):
    """Or only by tests, if its comment says that it is for tests."""
    everywhere = words(source.files(".c", ".h", folders=source.PROGRAM_FOLDERS))
    in_tests = words(source.files(".c", ".h", folders=("tests",)))
    wrong = set()
    for header in headers:
        unit = header.with_suffix(".c")
        own = words([unit]) if (source.TOP / unit).exists() else {}
        for name in FUNCTION.findall(source.code(header)):
            if everywhere[name] <= 2 and not is_for_tests(name, header):
                wrong.add(f"{name}: nobody calls it")
            elif everywhere[name] == 1 + own.get(name, 0) and not in_tests[name]:
                wrong.add(f"{name}: static, since only {unit} calls it")
    assert wrong == set()
