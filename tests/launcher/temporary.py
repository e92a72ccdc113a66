"""A node as a test suite's fixture starts it: temporary, on a free port."""

import json
import os
import pathlib
import subprocess
from typing import Any

import sanitizers
from node import BUILD, Node, read_proc

RILL = BUILD / "launcher/rill"
QUIET = "--no-projector", "--no-connector"


class Temporary(Node):
    """Its store is in a folder below this one, which several may share."""

    def __init__(self, folder: pathlib.Path, *flags: str, store: str = "--temporary", parent: int = 0) -> None:
        folder.mkdir(exist_ok=True)
        reader, writer = os.pipe()
        super().__init__(folder, port=-1, log=folder.parent / f"temporary-{os.urandom(4).hex()}.log")
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [RILL, store, "--port", "0", "--ready-fd", str(writer), "--parent", str(parent or os.getpid()), *flags],
                env={**sanitizers.environment(), "TMPDIR": str(folder)}, pass_fds=[writer],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        os.close(writer)
        self.pipe = open(reader, encoding="utf-8")
        self.facts: dict[str, Any] = {}

    def ready(self) -> "Temporary":
        line = self.pipe.read()
        assert line.count("\n") == 1, self.output
        self.facts = json.loads(line)
        self.data = pathlib.Path(self.facts["data"])
        self.port = int(self.facts["url"].rpartition(":")[2])
        self.tcp_port = self.facts["tcp"] and int(self.facts["tcp"].rpartition(":")[2])
        return self

    def __enter__(self) -> "Temporary":
        return self

    def __exit__(self, *_: object) -> None:
        self.pipe.close()
        self.stop()


def processes_of(folder: pathlib.Path) -> list[bytes]:
    """The command lines of all that the nodes of this folder have started, whoever has adopted them."""
    mark = f"TMPDIR={folder}".encode()
    return [read_proc(f"{pid}/cmdline") for pid in os.listdir("/proc")
            if pid.isdigit() and mark in read_proc(f"{pid}/environ").split(b"\0")]
