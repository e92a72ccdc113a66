"""One mechanism for one job: what marks each job appears in one place."""

import re

import pytest

import source

DATA_FOLDER = "lib/files/data_folder.h"
FILE_NAMES = re.findall(r'#define \w+ +("\w+\.\w*")', source.text(DATA_FOLDER))

OWNERS = {
    "fcgi/worker/route.c": r"\br->as_kurrentdb =|as_kurrentdb = true[,}]|a->as_kurrentdb = true",
    "lib/array_size.h": r"sizeof\((\w+)\) / sizeof\((\*\1|\(?\1\)?\[0\])\)",
    "lib/net/fastcgi.c": r"contentLengthB[01]|\.padding =",
    "lib/net/host_roots.c": r"_set_default_(verify_)?paths\([^3]|ca-certificates\.crt",
    "lib/program_path.c": r'"/proc/self/exe"',
    "lib/net/http_client.c": r"\bcurl_(easy|global)_init\(|CURLOPT_PROXY\b",
    "lib/spawn.c": r"(?<![\w\"])(v?fork|posix_spawnp?|popen|exec[lv]p?e?)\([^2)]",
    "lib/thread.c": r"\bpthread_create\(\s*[\w&]",
    "store/maintenance/hot_copy.c": r"\benv_copy_(first_log|log_end)\(env\b",
    "lib/net/unix_socket.c": r"\bsocket\(\s*AF_UNIX",
    "lib/prometheus.c": r"# HELP ",
    DATA_FOLDER: "|".join(map(re.escape, FILE_NAMES)),
}

EXEMPT = {
    # No request's choice: the copies of a restored stream keep ids that it still knows.
    ("fcgi/worker/route.c", "store/maintenance/one_stream/stream_restore.c"),
    # It sends datagrams, and unix_socket has streams.
    ("lib/net/unix_socket.c", "lib/systemd.c"),
}


@pytest.mark.parametrize("owner", OWNERS)
def test_only_its_owner_does_a_job(owner: str) -> None:
    assert [str(path) for path in source.files(".c", ".h", folders=source.PROGRAM_FOLDERS)
            if re.search(OWNERS[owner], source.text(path)) and (owner, str(path)) not in EXEMPT] == [owner]
