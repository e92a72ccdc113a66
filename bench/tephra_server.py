"""Tephra, a store with tags and conditions, as a contender.

`cargo install --locked tephra-server` builds it, given the protoc that it asks for.  The
server is `tephra-server` on the PATH, or what RILL_TEPHRA names.
"""

import json
import os
import pathlib
import subprocess

from contenders import START_SECONDS, accepts, end, serve
from load import CLIENTS, need, run
from node import free_port, wait_until

PROGRAM = os.environ.get("RILL_TEPHRA", "tephra-server")


class Tephra:
    """With its default settings."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder, self.port = folder, free_port()
        self.process: subprocess.Popen | None = None

    def start(self) -> None:
        self.process = serve(need(PROGRAM), "--bind", f"127.0.0.1:{self.port}",
                             "--data-dir", self.folder / "data")
        wait_until(lambda: accepts(("127.0.0.1", self.port)), START_SECONDS, "Tephra listens")

    def stop(self) -> None:
        end(self.process)

    def call(self, mode: str, clients: int, seconds: float, streams: int, count: int) -> dict:
        """What clients/tephra.c prints."""
        return json.loads(run(CLIENTS / "tephra", self.port, mode, clients, seconds,
                              streams, count))
