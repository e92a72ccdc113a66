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
        "chronicler": "a thread of its own",
        "commands": "the table of what the agent can be asked",
        "custodian": "a process of its own",
        "group_timer": "a thread of its own",
        "lease": "only arithmetic, for the three files that share raft_node.h",
        "member_report": "a document of its own",
        "node_certificate": "rules that need no connection, and are tested by themselves",
        "own_status": "what a node says of itself, not what it does",
        "requests": "the threads that serve connections",
        "scavenge_timer": "a thread of its own",
        "seed_query": "the only code of the agent that sees HTTP",
        "seeds": "threads of their own",
    },
    "fcgi/auth": {
        "checks": "a lock that knows nothing of passwords",
        "throttle": "counts failures, and is tested by a clock of its own",
    },
    "fcgi/grpc": {
        "batch_error": "a table of errors of its own",
        "compression": "inflates requests, and knows nothing of their framing",
        "group_info": "a message of its own",
        "group_settings": "a message of its own",
        "memory_streams": "streams that are not in the store",
        "read_event": "a message of its own",
        "record": "a message of its own",
        "response_gzip": "changes a finished body, and knows nothing of its call",
        "status_details": "a format of its own",
    },
    "fcgi/http": {
        "append_list": "a format of its own",
        "dashboard_metrics": "KurrentDB's names, which change apart from Rill's",
        "description": "a document of its own",
        "namesakes": "a way to append that only CloudEvents need",
        "projection_doc": "reads JSON with our parser, whose names clash with jansson's",
        "stream_list": "a list, not a stream",
        "xml_in": "a format of its own, which is fuzzed by itself",
    },
    "fcgi/server": {
        "base_url": "needs no request, and is tested by itself",
        "duplex": "all layers use it, by request.h",
        "failure": "all layers use it, by request.h",
        "headers": "sorts what web servers say, and is tested by itself",
        "lookout": "the threads that watch, not what is parked",
        "streaming": "all layers use it, by request.h",
    },
    "fcgi/service": {
        "procfs": "the only code that knows the formats of /proc",
        "deliveries": "a data structure that knows nothing of requests",
    },
    "fcgi/worker": {
        "anonymous": "the list of what is open to everybody",
        "crew": "the threads, not the process",
        "stats_stream": "a thread's own loop, which serves no request",
    },
    "gateway": {
        "http1_proxy": "connections whose protocol is known",
        "listen_socket": "binds and inherits sockets, and serves no connection",
        "proxy_header": "needs no connection, and is fuzzed by itself",
        "tls_handshake": "connections that are not encrypted yet",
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
        "greeting": "only prints",
        "json_file": "a format of its own",
        "kurrentdb_log": "the only code of rill that reads KurrentDB's records",
        "kurrentdb_network": "the settings for addresses and clusters",
        "own_certificate": "keeps OpenSSL out of the greeting",
        "programs": "the only code that knows where Rill is installed",
        "setting_table": "a table",
        "yaml_file": "the only code that sees libyaml",
    },
    "store/base": {
        "conf_choices": "all layers use it, by conf.h",
        "dialect": "writes an expression again, and knows nothing of matching",
        "unicode_blocks": "a table",
    },
    "store/bdb": {
        "cache_gaps": "knows the library's allocator, and nothing of pages",
    },
    "store/ctl": {
        "batch": "sends events, and knows nothing of files",
        "data_folder": "looks at one folder, and knows nothing of what is running",
        "line_event": "a format of its own",
        "lines": "reads files and pipes, and knows nothing of JSON",
        "http_perform": "how libcurl waits, not what is asked",
    },
    "store/ctl/migrate": {
        "folder_reader": "prints nothing, and is fuzzed by itself",
        "properties": "a format of its own",
        "rill_indexes": "fetches and compares indexes, not events",
        "group_parked": "copies and compares events, not groups",
        "compare": "counts and prints, and asks nobody",
        "mark": "all steps use it, by migration.h",
        "preflight": "all steps use it, by migration.h",
    },
    "store/node": {
        "batch": "what runs in the transaction, and may run again",
        "lot": "what becomes of jobs, which needs no thread or queue",
    },
    "store/streams": {
        "index_rewrite": "knows blocks, and nothing of links",
        "index_visibility": "decides about rights, and reads no event",
        "interleave": "only sorts, and is tested by itself",
        "repeat": "the rules for event ids, of which there are two sets",
        "result_access": "reads events and definitions, where access.c reads only lists",
    },
    "store/subscriptions": {
        "backlog": "an estimate that needs no group, only its feed",
        "parked_place": "a search that only reads",
        "dispatch": "decides about one message, and walks nothing",
        "holders": "reads with other rights than the rest of a status",
        "managing": "the tasks that change a group's settings",
        "taking": "one kind of task",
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
