"""Applications in several languages that use KurrentDB's clients, and do what a test tells.

Each reads commands from its standard input, one a line, and answers each with a
line: {"do": "read", "stream": "order-42", "count": 1} with {"events": [...]}.  What a
command takes and answers stands at Application, and the way to each language's
client in its folder, in about a hundred lines.  An error is {"error": ..., "text": ...}:
"wrong version", "no stream", "tombstone", "denied", "check failed", or the name that the
client has for it.

With $TOKEN_FILE, Go's and Node's sign in with the bearer token in that file.

install.sh gets the clients; a language that is not here is skipped.
"""

import json
import os
import pathlib
import queue
import shutil
import subprocess
import sys
import threading

from node import SOURCE
from skips import machine_cannot

HERE = pathlib.Path(__file__).resolve().parent
INSTALLED = SOURCE / ".clients"
SECONDS = 60


def nodejs(package):
    needs(HERE / "node/node_modules" / package)
    return [program("node", "nodejs"), HERE / "node/application.mjs", package]


def python(package):
    folder = INSTALLED / "python" / package
    needs(folder)
    return ["env", f"PYTHONPATH={folder}", sys.executable,
            HERE / "python/application.py", package]


def go():
    needs(INSTALLED / "go/main.go", HERE / "go/main.go")
    return [INSTALLED / "go/application"]


def java():
    folder = INSTALLED / "java"
    needs(folder / "Application.java", HERE / "java/Application.java")
    return [program("java"), "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp",
            f"{folder}:{folder}/*", "Application"]


def rust():
    needs(INSTALLED / "rust/main.rs", HERE / "rust/src/main.rs")
    return [INSTALLED / "rust/debug/application"]


def needs(path, source=None):
    """What install.sh gets; or the source that it built, which must be today's."""
    if not path.exists():
        machine_cannot(f"use KurrentDB's clients, which tests/clients/install.sh gets ({path.relative_to(SOURCE)})")
    assert source is None or path.read_bytes() == source.read_bytes(), (
        f"{source} has changed: run tests/clients/install.sh")


def program(*names):
    for path in filter(None, map(shutil.which, names)):
        return path
    return machine_cannot(f"run {names[0]}, which is not installed")


LANGUAGES = {
    "node-kurrentdb": lambda: nodejs("@kurrent/kurrentdb-client"),
    "node-eventstore": lambda: nodejs("@eventstore/db-client"),
    "python-kurrentdb": lambda: python("kurrentdbclient"),
    "python-eventstore": lambda: python("esdbclient"),
    "go": go,
    "java": java,
    "rust": rust,
}


class Application:
    """One of them at work, with a connection of its own.

    Events are written as {"id", "type", "metadata", and "data" (JSON) or "bytes"
    (Base64)}, and come back with "stream", "number" and "position" beside it.  What a
    stream is expected to be is a number, "any", "none" or "exists".

    append(stream, events, expect)     {"number": that of the last}
    read(stream, back, start, count)   {"events"}; of all streams without one
    delete(stream, expect), tombstone(stream, expect), keep(stream, count)
    kept(stream)                       {"count": how many events it keeps}
    crowd(streams, event)              {"numbers"}; appended to all of them at once
    together(parts)                    {"position"}; each has stream, events, expect
    record(stream, event, check, expect)
                                       {"position"}; if the stream `check` is as expected
    linked(stream)                     {"ids"} of the events that its links point to
    indexed(name)                      {"ids"}, by read_index(), which only Python has
    project(name, source)              makes a projection
    computed(name)                     {"state"} of it
    unproject(name)                    stops and deletes it
    follow(stream, after, prefixes)    for ever, as told at news()
    group(stream, name, prefixes)      a consumer group of its events; without a stream
                                       of those to come whose streams begin so
    consume(stream, name, answers)     {"events", "retries"}: a message for each answer,
                                       which is "ack", "retry", "park", or "" for none
    replay(stream, name)               what was parked comes again
    """

    def __init__(self, language, connection):
        command = [*LANGUAGES[language](), connection]
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *map(str, command)], text=True,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, env={**os.environ})
        self.lines = queue.Queue()
        threading.Thread(target=self.listen, daemon=True).start()

    def listen(self):
        for line in self.process.stdout:
            self.lines.put(json.loads(line))
        self.lines.put({"error": "the application ended"})

    def tell(self, command, **more):
        told = {"do": command, **more}
        self.process.stdin.write(json.dumps(told) + "\n")
        self.process.stdin.flush()

    def __getattr__(self, command):
        def do(stream=None, **more):
            self.tell(command, **({"stream": stream} if stream else {}), **more)
            return self.hear()
        return do

    def hear(self):
        return self.lines.get(timeout=SECONDS)

    def news(self, until):
        """What a follower tells: {"event"}, {"checkpoint": its position}, {"live": true}
        when it has all there is, {"lost": why} before it subscribes again behind the
        last.  Up to the first for which until() holds."""
        heard = []
        while not heard or not until(heard[-1]):
            heard.append(self.hear())
            assert "error" not in heard[-1], heard
        return heard

    def end(self):
        self.process.kill()
        self.process.wait()
        self.process.stdin.close()
