"""UmaDB, a store with tags and conditions, as a contender.

`pip install umadb` in a virtual environment gives its server and its client.  The
server is `umadb` on the PATH, or what RILL_UMADB names; the client for queries runs in
the python3 beside it.
"""

import os
import pathlib
import socket
import subprocess

from load import EVENT_BYTES, HERE, Missing, need, run
from node import START_SECONDS, STOP_SECONDS, free_port, wait_until

PROGRAM = os.environ.get("RILL_UMADB", "umadb")


class UmaDB:
    """With its default settings."""

    def __init__(self, folder):
        self.folder, self.port = folder, free_port()
        self.process = self.python = None

    def start(self):
        program = pathlib.Path(need(PROGRAM)).resolve()
        self.python = program.with_name("python3")
        with open(self.folder / "umadb.log", "wb") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", program, "--listen",
                 f"127.0.0.1:{self.port}", "--db-path", self.folder / "uma.db"],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until(self.listens, START_SECONDS, "UmaDB listens")

    def enrol(self):
        """Give it the enrolments of one school."""
        try:
            run(self.python, "-c", "import umadb")
        except (OSError, RuntimeError) as e:
            raise Missing("there is no python3 with UmaDB's client beside umadb") from e
        self.load("fill", 0, 1)

    def listens(self):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def stop(self):
        self.process.terminate()
        self.process.wait(STOP_SECONDS)

    def pids(self):
        return [self.process.pid]

    def load(self, case, seconds, clients):
        """How many requests were answered."""
        return int(run(self.python, HERE / "umadb_client.py", f"http://127.0.0.1:{self.port}",
                       case, seconds, clients, EVENT_BYTES))
