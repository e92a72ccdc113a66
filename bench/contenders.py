"""What Rill is compared with.  Each starts and stops what it needs.

A contender that is not installed raises Missing, which says why.  Its
appending(clients) keeps a load running, and gives a function that says the time and
how many appends there have been by then.
"""

import concurrent.futures
import contextlib
import glob
import os
import pathlib
import pwd
import shutil
import signal
import socket
import subprocess
import tempfile
import threading
import time

from events import await_accounts
from kept import BIND, gateway_before
from load import CLIENTS, ENDLESS_SECONDS, EVENT_BYTES, Missing, answer_bytes, \
    append_arguments, background, figure, need, pass_first_log, run, wrk_load
from node import SOURCE, Node, free_port, wait_until

START_SECONDS = 60
STREAMS = 1000
RECORD_BYTES = 1024  # of the disk's log: about what an append costs Rill


def end(process, how=signal.SIGTERM):
    if process is not None and process.poll() is None:
        process.send_signal(how)
        process.wait(START_SECONDS)


def accepts(where):
    family = socket.AF_UNIX if isinstance(where, str) else socket.AF_INET
    with socket.socket(family) as s:
        return s.connect_ex(where) == 0


def serve(*command, **more):
    """Start a server that ends with this process."""
    return subprocess.Popen(
        ["setpriv", "--pdeathsig", "TERM", *map(str, command)],
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL, **more)


class PlainNode(Node):
    """Of any build: without the projector, and with a TCP port only if it asks for one."""

    def command(self):
        *command, data = super().command()
        return [*command, "--tcp", str(self.tcp_port or "off"), "--no-projector", data]


class Rill:
    """A node with the default settings."""

    def __init__(self, folder):
        self.node = Node(pathlib.Path(folder) / "node")

    def start(self):
        self.node.start()
        await_accounts(self.node)
        pass_first_log(self.node)

    def appending(self, clients, *request):
        """request: wrk's script and its arguments, if not those for one event."""
        return wrk_load(self.node.base, clients, *(request or append_arguments(STREAMS)))

    def stop(self):
        self.node.stop()


class Empty:
    """empty.c behind the lighttpd that `make run` sets up for Rill, and its gateway."""

    def __init__(self, folder, answer, threads=32, has_gateway=True):
        self.folder = pathlib.Path(folder)
        self.port = free_port()
        self.base = f"http://127.0.0.1:{self.port}"
        self.server = self.gateway = None
        self.answer = answer
        self.threads, self.has_gateway = threads, has_gateway
        self.sockets = tempfile.mkdtemp(prefix="rill-bench.")  # a short path

    def start(self):
        if not (CLIENTS / "empty").exists():
            raise Missing("tests/bench/empty is not built: make bench does")
        self.launch(0)
        head = answer_bytes(self.port, "/")
        end(self.gateway)
        end(self.server)
        self.launch(max(0, self.answer - head))

    def launch(self, count):
        self.folder.mkdir(parents=True, exist_ok=True)
        program = self.folder / "empty"
        program.write_text(f"#!/bin/sh\nexec {CLIENTS}/empty "
                           f"{count} {self.threads}\n")
        program.chmod(0o700)
        text = (SOURCE / "www/lighttpd.conf.in").read_text()
        for word, value in [
                ("port", self.port), ("folder", self.folder),
                ("web", self.folder), ("errorlog", self.folder / "error.log"),
                ("socket", f"{self.sockets}/s"),
                ("spawn", '"bin-path" => "./empty", "min-procs" => 1,\n'
                 '"max-procs" => 1,')]:
            text = text.replace(f"@{word}@", str(value))
        config, web = self.folder / "lighttpd.conf", f"{self.sockets}/http"
        config.write_text(text.replace('"127.0.0.1"', BIND % web) if self.has_gateway else text)
        self.server = serve(need("lighttpd"), "-D", "-f", "lighttpd.conf",
                            cwd=self.folder)
        if self.has_gateway:
            self.gateway = serve(*gateway_before(config, f"127.0.0.1:{self.port}"))
            wait_until(lambda: accepts(web), START_SECONDS, "lighttpd answers")
        wait_until(lambda: accepts(("127.0.0.1", self.port)), START_SECONDS, "the port is open")

    def appending(self, clients):
        return wrk_load(self.base, clients, *append_arguments(STREAMS))

    def stop(self):
        end(self.gateway)
        end(self.server)
        shutil.rmtree(self.sockets, ignore_errors=True)


class Disk:
    """A growing file that is flushed after each record, like a log."""

    def __init__(self, folder):
        self.path = pathlib.Path(folder) / "disk"

    def start(self):
        pass

    @contextlib.contextmanager
    def appending(self, _):
        """One writer, however many clients there are."""
        record, count, ended = b"x" * RECORD_BYTES, 0, threading.Event()

        def write():
            nonlocal count
            with self.path.open("wb", buffering=0) as file:
                while not ended.is_set():
                    file.write(record)
                    os.fdatasync(file)
                    count += 1
            self.path.unlink()

        with concurrent.futures.ThreadPoolExecutor(1) as other:
            writing = other.submit(write)
            try:
                yield lambda: (time.monotonic(), count)
            finally:
                ended.set()
        writing.result()

    def flushes(self, seconds):
        with self.appending(1) as progress:
            begin, before = progress()
            time.sleep(seconds)
            now, count = progress()
        return (count - before) / (now - begin)

    def stop(self):
        pass


# One file of its log lasts a turn.  A new cluster stalls to fill each further file
# with zeros, where one that has run for a while reuses old files.
POSTGRES_LOG_MB = 128

POSTGRES_TABLE = """
CREATE TABLE events (
    position bigserial PRIMARY KEY,
    stream text NOT NULL, number bigint NOT NULL,
    id uuid NOT NULL UNIQUE, type text NOT NULL, data text NOT NULL,
    created timestamptz NOT NULL DEFAULT now(),
    UNIQUE (stream, number));
"""

# Each client has a stream of its own and counts its numbers itself, so that
# nothing need be read and nobody waits for another.
POSTGRES_APPEND = """
\\set number :number + 1
INSERT INTO events (stream, number, id, type, data)
    VALUES ('load-' || :client_id, :number, gen_random_uuid(),
            'benched', :data);
"""

# By its own clock, since with many clients the answer may be long on its way.
POSTGRES_PROGRESS = b"""
SELECT extract(epoch FROM clock_timestamp()), last_value - 1 FROM events_position_seq;
"""


class Postgres:
    """A cluster of its own, with Debian's settings but for the sockets and the log."""

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.server = None

    def program(self, name):
        places = sorted(glob.glob(f"/usr/lib/postgresql/*/bin/{name}"))
        if not places:
            raise Missing(f"{name} of Debian's postgresql is not installed")
        return places[-1]

    def as_user(self):
        """PostgreSQL refuses to run as root."""
        if os.geteuid() != 0:
            return []
        user = pwd.getpwnam("postgres")
        os.chown(self.folder, user.pw_uid, user.pw_gid)
        return ["setpriv", f"--reuid={user.pw_uid}", f"--regid={user.pw_gid}",
                "--clear-groups"]

    def start(self):
        initdb = self.program("initdb")
        self.user = self.as_user()
        try:
            run(*self.user, initdb, "-D", self.folder / "data", "-U", "bench",
                "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync",
                f"--wal-segsize={POSTGRES_LOG_MB}", cwd="/")
        except RuntimeError as e:
            raise Missing(f"initdb does not work here: {e}") from e
        self.sockets = tempfile.mkdtemp(prefix="rill-bench.")
        os.chmod(self.sockets, 0o777)
        self.server = serve(
            *self.user, "setpriv", "--pdeathsig", "TERM",
            self.program("postgres"), "-D", self.folder / "data", "-k",
            self.sockets, "-h", "", "-c", "max_connections=300", cwd="/")
        wait_until(lambda: accepts(f"{self.sockets}/.s.PGSQL.5432"),
                   START_SECONDS, "PostgreSQL answers")
        wait_until(self.is_ready, START_SECONDS, "PostgreSQL is ready")
        (self.folder / "append.sql").write_text(POSTGRES_APPEND)

    def psql(self):
        return [self.program("psql"), "-qAtX", "-h", self.sockets, "-U", "bench",
                "-d", "postgres", "-v", "ON_ERROR_STOP=1"]

    def is_ready(self):
        try:
            run(*self.psql(), "-c", POSTGRES_TABLE)
        except RuntimeError:
            return False
        return True

    def pgbench(self, clients, seconds):
        return [self.program("pgbench"), "-nM", "prepared", "-h", self.sockets,
                "-U", "bench", f"-c{clients}", f"-j{min(2, clients)}", f"-T{seconds}",
                "-D", "number=0", "-D", "data=" + "x" * EVENT_BYTES,
                "-f", self.folder / "append.sql", "postgres"]

    @contextlib.contextmanager
    def appending(self, clients):
        def progress():
            psql.stdin.write(POSTGRES_PROGRESS)
            when, count = psql.stdout.readline().split(b"|")
            return float(when), int(count)

        with background(*self.psql()) as psql, \
                background(*self.pgbench(clients, ENDLESS_SECONDS)):
            yield progress

    def stop(self):
        if self.server is not None:
            end(self.server, signal.SIGQUIT)  # without a checkpoint
            shutil.rmtree(self.sockets, ignore_errors=True)


class Redis:
    """Streams, appendfsync always: an answer is on disk, as Rill's is."""

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.server = None

    def start(self):
        need("redis-benchmark")
        server = need("redis-server")
        self.port = free_port()
        self.server = serve(
            server, "--bind", "127.0.0.1", "--port", self.port, "--dir",
            self.folder, "--appendonly", "yes", "--appendfsync", "always",
            "--save", "", "--auto-aof-rewrite-percentage", 0)
        wait_until(lambda: accepts(("127.0.0.1", self.port)), START_SECONDS,
                   "Redis answers")

    @contextlib.contextmanager
    def appending(self, clients):
        with background(
                need("redis-benchmark"), "-p", self.port, "-c", clients, "-n", 10 ** 9,
                "--threads", min(2, clients), "-r", STREAMS, "--csv", "XADD",
                "load-__rand_int__", "*", "id", "x" * 16, "type", "benched",
                "data", "x" * EVENT_BYTES):
            yield self.progress

    def progress(self):
        said = run(need("redis-cli"), "-p", self.port, "INFO")
        return (figure(r"server_time_usec:(\d+)", said) / 1e6,
                figure(r"total_commands_processed:(\d+)", said))

    def stop(self):
        end(self.server)


class Etcd:
    """Keys over HTTP, each written in a transaction that finds it absent:
    what an expected version is to Rill.  An answer is on disk."""

    def __init__(self, folder):
        self.folder = pathlib.Path(folder)
        self.server = None

    def start(self):
        server = need("etcd")
        self.port = free_port()
        self.base = f"http://127.0.0.1:{self.port}"
        peers = f"http://127.0.0.1:{free_port()}"
        self.server = serve(
            server, "--data-dir", self.folder, "--log-level", "error",
            "--listen-client-urls", self.base, "--advertise-client-urls",
            self.base, "--listen-peer-urls", peers,
            "--initial-advertise-peer-urls", peers, "--initial-cluster",
            f"default={peers}", "--quota-backend-bytes", 8 << 30)
        wait_until(lambda: accepts(("127.0.0.1", self.port)), START_SECONDS,
                   "etcd listens")
        answer_bytes(self.port, "/version")  # comes once it has elected itself

    def appending(self, clients):
        return wrk_load(self.base, clients, "etcd.lua")

    def stop(self):
        end(self.server)
