"""A store for your tests. It is installed as rill.testing; see docs/testing.md.

    class Bookings(unittest.TestCase):
        @classmethod
        def setUpClass(cls):
            cls.store = rill.testing.TemporaryStore()
            cls.addClassCleanup(cls.store.stop)

        def setUp(self):
            self.store.reset()

With pytest, ask for the fixture `rill_store` instead.
"""

from __future__ import annotations

import base64
import contextlib
import http.client
import json
import os
import pathlib
import re
import shutil
import socket
import ssl
import subprocess
import sys
import tempfile
from typing import Any
from urllib.parse import urlsplit

_BUNDLED = pathlib.Path(__file__).parent.parent / "rill_server/bin/rill"
_OPTIONS = ["--temporary", "--port", "0", "--tcp", "off"]
# On loopback, --insecure alone would leave HTTP under access control.
_FULL_ACCESS = ["--insecure", "--set", "sign_in=off"]
# These are meant for the application, or for a real server. rill would take KurrentDB's as
# settings, and the projector would run with the tests' loaders, debugger and coverage. It may
# need the certificates, though, to reach a node with TLS.
_NOT_INHERITED = re.compile(r"(KURRENTDB|EVENTSTORE)[_:]|NODE_(?!EXTRA_CA_CERTS$)", re.IGNORECASE)


class StoreError(Exception):
    """The store did not start, reset or stop. The message ends with its log."""


class TemporaryStore:
    """Starts an empty store on a free port, and returns once it takes appends.

    `options` are further arguments of rill, such as "--tcp", "0". `timeout` is the number of
    seconds that the start, a reset or the stop may take.

    Every client has full access, unless "--dev" is among the options. Then the store requires TLS
    and sign-in. connection_string names its authority and signs in as admin. So does reset(), which
    fails if a test has changed admin's password, or while wrong ones have admin throttled.

    The store and its files go with stop(), or with this process, however that ends. The
    program is $RILL_PROGRAM, or else the one in this package, or else `rill` on the PATH.
    """

    connection_string: str
    """For KurrentDB's gRPC clients."""
    url: str
    """For HTTP, and for rill.Client."""
    tcp: str | None
    """HOST:PORT for TCP clients, with the options "--tcp", "0"."""
    data: pathlib.Path
    pid: int

    def __init__(self, *options: str, timeout: float = 60) -> None:
        self._timeout = timeout
        self._program = _find_program()
        # Unlike a pipe, a file never fills up. It has no name, so kill -9 leaves nothing behind.
        with tempfile.NamedTemporaryFile() as named:  # TemporaryFile() would not set O_APPEND
            self._log_file = open(named.name, "a+b")
        self._log_start = 0
        self._last_log = ""
        with contextlib.ExitStack() as on_failure:
            on_failure.callback(self._log_file.close)
            with self._spawn(options) as channel:
                on_failure.callback(self._end_process)
                ready = self._await_ready(channel)
            on_failure.pop_all()
        self.connection_string, self.url = ready["connectionString"], ready["url"]
        self.tcp, self.data, self.pid = ready["tcp"], pathlib.Path(ready["data"]), ready["pid"]

    def __enter__(self) -> TemporaryStore:
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def __repr__(self) -> str:
        return f"<TemporaryStore {getattr(self, 'url', 'that has not started')}>"

    def reset(self) -> None:
        """Make the store as new. It keeps its address, so clients can be used again.

        Close subscriptions first: one that reconnects resumes at its old position, and skips events.
        """
        # By now another test's store may have the port.
        if self._process.poll() is not None:
            raise self._error("cannot be reset, because it has stopped")
        self._log_start = os.fstat(self._log_file.fileno()).st_size
        login = urlsplit(self.connection_string).netloc.rpartition("@")[0]
        headers = {"Authorization": f"Basic {base64.b64encode(login.encode()).decode()}"} if login else {}
        try:
            with contextlib.closing(self._connect()) as connection:
                connection.request("POST", "/admin/reset", headers=headers)
                response = connection.getresponse()
                text = response.read().decode(errors="replace").strip()
        except (OSError, http.client.HTTPException) as error:
            raise self._error(f"did not answer the reset: {error}") from None
        if response.status != 204:
            raise self._error(f"refused the reset with status {response.status}: {text}")

    def log(self) -> str:
        """What the node has logged since its start, or since the last reset began."""
        if self._log_file.closed:
            return self._last_log
        descriptor = self._log_file.fileno()
        length = os.fstat(descriptor).st_size - self._log_start
        return os.pread(descriptor, length, self._log_start).decode(errors="replace")

    def stop(self) -> None:
        """Stop the store, which removes its files. A second call does nothing."""
        was_orderly = self._end_process()
        self._last_log = self.log()
        self._log_file.close()
        if not was_orderly:
            raise self._error(f"did not stop within {self._timeout:g} s, and was killed")

    def _connect(self) -> http.client.HTTPConnection:
        url = urlsplit(self.url)
        if url.scheme == "http":
            return http.client.HTTPConnection(url.netloc, timeout=self._timeout)
        authority = self.connection_string.partition("&tlsCaFile=")[2] or None
        return http.client.HTTPSConnection(url.netloc, timeout=self._timeout,
                                           context=ssl.create_default_context(cafile=authority))

    def _spawn(self, options: tuple[str, ...]) -> socket.socket:
        """Returns the socket on which the node will say that it is ready."""
        ours, theirs = socket.socketpair()
        access = [] if "--dev" in options else _FULL_ACCESS
        command = [self._program, *_OPTIONS, *access, "--ready-fd", str(theirs.fileno()),
                   "--parent", str(os.getpid()), *options]
        environment = {name: value for name, value in os.environ.items()
                       if not _NOT_INHERITED.match(name)}
        try:
            # In a session of its own, so that Ctrl-C in a debugger does not reach it.
            self._process = subprocess.Popen(
                command, env=environment, stdin=subprocess.DEVNULL, stdout=self._log_file,
                stderr=self._log_file, pass_fds=[theirs.fileno()], start_new_session=True)
        except OSError as error:
            ours.close()
            raise self._error(f"cannot be run: {error.strerror}") from None
        finally:
            theirs.close()
        return ours

    def _await_ready(self, channel: socket.socket) -> dict[str, Any]:
        channel.settimeout(self._timeout)
        try:
            with channel.makefile("rb") as lines:
                line = lines.readline()
            if not line:
                raise self._error(f"did not start (exit status {self._process.wait(self._timeout)})")
        except (socket.timeout, subprocess.TimeoutExpired):
            raise self._error(f"did not start within {self._timeout:g} s") from None
        ready: dict[str, Any] = json.loads(line)
        return ready

    def _end_process(self) -> bool:
        """False if it had to be killed."""
        self._process.terminate()
        try:
            self._process.wait(self._timeout)
        except subprocess.TimeoutExpired:
            self._process.kill()
            self._process.wait()
            return False
        return True

    def _error(self, what: str) -> StoreError:
        return StoreError(f"{self._program} {what}\n{self.log()}".rstrip())


def _find_program() -> str:
    if named := os.environ.get("RILL_PROGRAM"):
        return named
    if sys.platform != "linux":
        raise StoreError("Rill runs only on Linux. Run the tests in a Linux container, or start "
                         "Rill's image with Testcontainers: see docs/testing.md in Rill's manual.")
    if found := str(_BUNDLED) if _BUNDLED.exists() else shutil.which("rill"):
        return found
    raise StoreError("This copy of rill-event-store has only the client, and rill is not on the "
                     "PATH. Install the wheel that contains the server, or set RILL_PROGRAM.")
