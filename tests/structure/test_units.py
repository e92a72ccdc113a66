"""Units, a .c file and its header: each is needed, and by more than one other."""

import collections
import re

import pytest

import source
from test_sizes import MAX_FILE_LINES

# Those that a single file of their room uses, and why they are files all the same.  The
# list is to become shorter.
APART = {
    "cluster-agent": {
        "commands": "the table of what the agent can be asked",
        "custodian": "a process of its own",
    },
    "cluster-agent/membership": {
        "member_report": "a document of its own",
        "own_status": "what a node says of itself, not what it does",
        "seed_query": "the only code of the agent that sees HTTP",
    },
    "cluster-agent/raft": {
        "lease": "only arithmetic, for the three files that share raft_node.h",
    },
    "cluster-agent/transport": {
        "node_certificate": "rules that need no connection, and are tested by themselves",
    },
    "fcgi/auth": {
        "checks": "a lock that knows nothing of passwords",
        "throttle": "counts failures, and is tested by a clock of its own",
    },
    "fcgi/grpc": {
        "compression": "inflates requests, and knows nothing of their framing",
        "response_gzip": "changes a finished body, and knows nothing of its call",
        "status_details": "a format of its own",
    },
    "fcgi/grpc/messages": {
        "read_event": "a message of its own",
    },
    "fcgi/grpc/services": {
        "memory_streams": "streams that are not in the store",
    },
    "fcgi/http/metrics": {
        "kurrentdb_names": "KurrentDB's names, which change apart from Rill's",
    },
    "fcgi/http/routes": {
        "stream_list": "a list, not a stream",
    },
    "fcgi/server": {
        "base_url": "needs no request, and is tested by itself",
        "failure": "all layers use it, by request.h",
    },
    "fcgi/server/waiting": {
        "watcher": "the threads that watch, not what is parked",
    },
    "fcgi/service": {
        "deliveries": "a data structure that knows nothing of requests",
    },
    "fcgi/service/stats": {
        "procfs": "the only code that knows the formats of /proc",
    },
    "fcgi/worker": {
        "anonymous": "the list of what is open to everybody",
        "thread_pool": "the threads, not the process",
        "stats_stream": "a thread's own loop, which serves no request",
    },
    "gateway": {
        "http1_proxy": "connections whose protocol is known",
        "listen_socket": "binds and inherits sockets, and serves no connection",
        "proxy_header": "needs no connection, and is fuzzed by itself",
    },
    "gateway/http2": {
        "web_ui": "speaks to the web server, not to a worker",
        "request_headers": "needs no connection, and is fuzzed by itself",
        "status_details": "a format of its own",
    },
    "gateway/tcp": {
        "transactions": "what no worker has heard of yet, with limits of its own",
    },
    "launcher": {
        "banner": "only prints",
        "own_certificate": "keeps OpenSSL out of the greeting",
        "programs": "the only code that knows where Rill is installed",
    },
    "launcher/move": {
        "kurrentdb_log": "the only code of rill that reads KurrentDB's records",
    },
    "launcher/settings": {
        "json_file": "a format of its own",
        "kurrentdb_network": "the settings for addresses and clusters",
        "table": "a table",
        "yaml_file": "the only code that sees libyaml",
    },
    "lib/config": {
        "choices": "all layers use it, by conf.h",
    },
    "lib/regex": {
        "dotnet_syntax": "writes an expression again, and knows nothing of matching",
        "unicode_blocks": "a table",
    },
    "migrate": {
        "verify_events": "counts and prints, and asks nobody",
        "checkpoint": "all steps use it, by migration.h",
        "preflight": "all steps use it, by migration.h",
    },
    "migrate/groups": {
        "parked": "copies and compares events, not groups",
    },
    "migrate/kurrentdb": {
        "properties": "a format of its own",
    },
    "rillctl/client": {
        "data_folder": "looks at one folder, and knows nothing of what is running",
        "http_perform": "how libcurl waits, not what is asked",
    },
    "rillctl/commands": {
        "append_batch": "sends events, and knows nothing of files",
        "line_event": "a format of its own",
    },
    "store/access": {
        "result_streams": "reads events and definitions, where access.c reads only lists",
    },
    "store/bdb": {
        "cache_gaps": "knows the library's allocator, and nothing of pages",
    },
    "store/groups": {
        "backlog": "an estimate that needs no group, only its feed",
        "in_flight": "reads with other rights than the rest of a status",
        "lifecycle": "the tasks that change a group's settings",
    },
    "store/groups/delivery": {
        "dispatch": "decides about one message, and walks nothing",
        "fetch": "one kind of task",
    },
    "store/groups/parked": {
        "link": "a search that only reads",
    },
    "store/index": {
        "rewrite": "knows blocks, and nothing of links",
    },
    "store/process/writer": {
        "batch": "what runs in the transaction, and may run again",
        "commit_group": "what becomes of jobs, which needs no thread or queue",
    },
    "store/read": {
        "index_visibility": "decides about rights, and reads no event",
    },
    "store/write": {
        "interleave": "only sorts, and is tested by itself",
        "idempotency": "the rules for event ids, of which there are two sets",
    },
}

# What a program's main() begins is in a library, where tests can call it.
MAINS = {"cluster-agent/main", "fcgi/worker/main", "gateway/main", "launcher/main"}


def lines(path):
    return source.text(path).count("\n") if (source.TOP / path).exists() else 0


@pytest.fixture(scope="module")
def headers():
    return source.files(".h", folders=source.PROGRAM_FOLDERS)


@pytest.fixture(scope="module")
def used_once(headers):
    """{unit: its user}, where that is one file of the same room."""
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


def test_what_one_file_of_its_room_uses_is_in_that_file(used_once):
    apart = {f"{room}/{name}" for room, names in APART.items() for name in names}
    wrong = [f"{unit} goes into {user}.c, which alone uses it"
             for unit, user in used_once.items()
             if unit not in apart
             and lines(f"{unit}.c") + lines(f"{unit}.h") + lines(f"{user}.c")
             <= MAX_FILE_LINES]
    assert wrong == []


def test_whatever_is_apart_still_has_one_user(used_once):
    gone = [f"take {room}/{name} out of APART" for room, names in APART.items()
            for name in names if f"{room}/{name}" not in used_once]
    assert gone == []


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
