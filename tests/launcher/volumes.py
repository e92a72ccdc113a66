"""What a node on KurrentDB's volume shows."""

import contextlib
import hashlib
import json
import os
import signal
import subprocess
from collections.abc import Sequence

from calls import Client
from chunks import Volume
from node import BUILD, START_SECONDS, children, wait_until

SERVING = "rill: serving"
MOVING = "moving KurrentDB's data"


def move_ahead(volume: Volume, status: int = 0, under: Sequence[object] = ()) -> str:
    """Returns all that rill said."""
    with volume.running():
        done = subprocess.run([*under, BUILD / "launcher/rill", "--move-ahead", volume.path],
                              text=True, check=False, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=START_SECONDS)
    assert done.returncode == status, done.stdout
    return done.stdout


def log_of(node):
    with Client(f"{node.host}:{node.port}") as client:
        return [m.event.event for m in client.read("log") if m.HasField("event")]


def history_of(node):
    return "".join(json.loads(e.data) for e in log_of(node))


def files_of(folder):
    return {path.name: (path.stat().st_mtime_ns, hashlib.md5(path.read_bytes()).digest())
            for path in folder.iterdir() if path.name != "rill"}


def is_ready(node):
    return node.request("GET", "/health/live").status == 204


def await_ready(node):
    node.await_line(SERVING)
    wait_until(lambda: is_ready(node), START_SECONDS, "the node is ready")
    return node


def pause_at(node, path):
    """Suspend rill, but not its programs, as soon as a file exists."""
    def has_come():
        node.process.send_signal(signal.SIGSTOP)
        if path.exists():
            return True
        node.process.send_signal(signal.SIGCONT)
        return False

    wait_until(has_come, START_SECONDS, f"{path} exists")


def family_of(pid):
    return [pid] + [each for child in children(pid) for each in family_of(child)]


def kill(node):
    """With all its programs, as a container is killed."""
    node.process.send_signal(signal.SIGSTOP)
    for pid in family_of(node.process.pid):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
