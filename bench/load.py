"""Load for a server: wrk, and clients that fill a store fast."""

import base64
import contextlib
import functools
import http.client
import json
import os
import pathlib
import random
import re
import shutil
import signal
import socket
import subprocess
import threading
import time

from events import EVENTS, event, path
from node import BUILD

HERE = pathlib.Path(__file__).resolve().parent
# The build of these benchmarks.  BUILD is the one that is measured, which `beside` changes.
OWN_BUILD = pathlib.Path(os.environ.get("RILL_BENCH_BUILDDIR", BUILD)).resolve()
CLIENTS = OWN_BUILD / "tests/bench"
EVENT_BYTES = 300
PAD = "x" * (EVENT_BYTES - len('{"p":""}'))
FILLERS = 4
LOG_MB = 32
BALLAST_BYTES = 16 << 10
SPARE_SECONDS = 0.6  # for the agent to make the next log file
ENDLESS_SECONDS = 600  # of a load that is ended by whoever started it
REQUESTS_A_NUL = 8  # of counted.lua

# What a worker is asked with it is read from the store, not remembered.
ANEW = {"ES-ResolveLinkTos": "True"}
VARIANTS = 16


class Missing(Exception):
    """Something cannot take part, and why."""


def need(program):
    """Its path; Debian keeps servers where not every PATH leads."""
    found = shutil.which(program, path=os.environ.get("PATH", "") +
                         ":/usr/sbin:/sbin")
    if found is None:
        raise Missing(f"{program} is not installed")
    return found


def run(*command, **more):
    done = subprocess.run([str(part) for part in command], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          stdin=subprocess.DEVNULL, check=False, **more)
    if done.returncode != 0:
        raise RuntimeError(f"{command[0]} failed:\n{done.stdout}")
    return done.stdout


def figure(pattern, said):
    found = re.search(pattern, said)
    if found is None:
        raise RuntimeError("no figure in:\n" + said)
    return float(found[1])


def wrk_command(base, script, clients, seconds, *arguments):
    return [need("wrk"), f"-t{min(2, clients)}", f"-c{clients}",
            f"-d{seconds}", "--timeout", "400", "--latency", "-s",
            HERE / script, base, "--", *arguments]


def refusals(said):
    """How many requests had no answer or one that says no."""
    return sum(map(int, re.findall(
        r"(?:responses:|connect|read|write|timeout) (\d+)", said)))


def rate(said):
    """Requests a second, of what wrk has said; every one was answered."""
    if refusals(said):
        raise RuntimeError(said)
    return figure(r"Requests/sec:\s*([\d.]+)", said)


def wrk(base, script, clients, seconds, *arguments):
    return rate(run(*wrk_command(base, script, clients, seconds, *arguments)))


@contextlib.contextmanager
def background(*command):
    """A program that runs until the block ends, and must not fail before."""
    with subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", *map(str, command)], bufsize=0,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT) as process:
        try:
            yield process
            if process.poll():
                raise RuntimeError(f"{command[0]} failed:\n{process.stdout.read()}")
        finally:
            process.kill()


@contextlib.contextmanager
def wrk_load(base, clients, script, *arguments):
    """Gives a function that says the time, and how many requests were sent by then.
    None may be refused."""
    said = bytearray()

    def progress():
        said.extend(process.stdout.read() or b"")
        return time.monotonic(), REQUESTS_A_NUL * said.count(0)

    with background(*wrk_command(base, "counted.lua", clients, ENDLESS_SECONDS,
                                 REQUESTS_A_NUL, HERE / script, *arguments)) as process:
        os.set_blocking(process.stdout.fileno(), False)
        yield progress
        process.send_signal(signal.SIGINT)
        process.wait()
        progress()
    rate(said.replace(b"\0", b"").decode())


def read_arguments(where, streams, events=1, headers=None):
    """In where N becomes a stream's number, M an event's."""
    flat = [part for pair in (headers or {}).items() for part in pair]
    return ["get.lua", where, streams, events, *flat]


def append_arguments(streams, events=1):
    return ["post.lua", "/streams/load-N", streams, events, EVENT_BYTES]


def append_rate(base, clients, events, streams, seconds):
    """Events a second, in requests of so many."""
    script, *arguments = append_arguments(streams, events)
    return events * wrk(base, script, clients, seconds, *arguments)


def read_rate(base, clients, seconds, *what):
    """Requests a second."""
    script, *arguments = read_arguments(*what)
    return wrk(base, script, clients, seconds, *arguments)


def answer_bytes(port, where, headers=None):
    """How long an answer is on the wire, its head included."""
    head = "".join(f"{k}: {v}\r\n" for k, v in (headers or {}).items())
    with socket.create_connection(("127.0.0.1", port)) as s:
        s.sendall(f"GET {where} HTTP/1.1\r\nHost: 127.0.0.1:{port}\r\n{head}"
                  "Connection: close\r\n\r\n".encode())
        count = 0
        while got := s.recv(65536):
            count += len(got)
    return count


def pass_first_log(node):
    """Fill a new store's first log file, the only one that is not preallocated.

    The events do not compress, and are too small for a bulk load, whose log is not
    preallocated either.
    """
    per_mb = (1 << 20) // BALLAST_BYTES
    for n in range((LOG_MB + 1) * per_mb):
        if any(node.data.rglob("log.0000000002")):
            return
        noise = base64.b85encode(random.randbytes(BALLAST_BYTES)).decode()
        answer = node.append(f"ballast-{n // per_mb}", {"p": noise})
        if answer.status != 201:
            raise RuntimeError(f"{answer.status}: {answer.body!r}")
        if n == LOG_MB // 4 * per_mb:
            time.sleep(SPARE_SECONDS)


def name_of(stream):
    return f"load-{stream}"


def fill(node, streams, events, batch=100):
    """Append so many events to each of streams, whose numbers are given.  They
    grow side by side, a batch each in turn, as streams do."""
    work = ((stream, step) for step in range(0, events, batch)
            for stream in streams)
    lock, failed = threading.Lock(), []

    def take():
        with lock:
            return None if failed else next(work, None)

    def client():
        try:
            append_batches(node, iter(take, None), batch)
        except Exception as e:  # told by the caller's thread
            failed.append(e)

    threads = [threading.Thread(target=client) for _ in range(FILLERS)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    if failed:
        raise failed[0]


def append_batches(node, work, batch):
    connection = http.client.HTTPConnection(node.host, node.port)
    for stream, step in work:
        connection.request("POST", path(name_of(stream)),
                           body(stream % VARIANTS, step, batch),
                           {"Content-Type": EVENTS})
        answer = connection.getresponse()
        said = answer.read()
        if answer.status != 201:
            raise RuntimeError(f"{answer.status}: {said!r}")
    connection.close()


@functools.lru_cache(maxsize=VARIANTS)
def body(variant, step, count):
    """Ids are unique in a stream, so streams may share them."""
    return json.dumps([event({"p": PAD}, "benched") for _ in range(count)],
                      separators=(",", ":"))
