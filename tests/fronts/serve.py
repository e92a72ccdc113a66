#!/usr/bin/env python3
"""Run the fronts until SIGTERM or Ctrl-C, one agent and one worker for all.

usage: RILL_BUILDDIR=... serve.py

Prints a line for each that can be run here, its name and its address; then
"ready".
"""

import pathlib
import shutil
import signal
import sys

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent.parent / part)
                for part in ("support", "fronts")]

import pytest

import front
from events import await_accounts
from node import SOURCE, START_SECONDS, wait_until

def start_projector(backend, url):
    """Where users' projections are run; who runs it can read no other copy."""
    program = backend.folder / "projector"
    shutil.copytree(SOURCE / "projector", program)
    for path in [program, *program.rglob("*")]:
        path.chmod(0o755 if path.is_dir() else 0o644)
    process = front.start(
        [shutil.which("nodejs") or shutil.which("node"),
         program / "rill-projector.mjs", "--config", backend.config,
         "--url", url], backend.log, RILL_TETHER=str(backend.folder / "bin/rill-tether"))
    wait_until(lambda: "rill-projector: serves" in backend.log.read_text(),
               START_SECONDS, "rill-projector is there")
    return process


def serve(backend, servers):
    for kind in front.KINDS:
        server = kind(backend)
        try:
            server.start()
        except pytest.skip.Exception as reason:
            print(f"{server.name}: {reason}", file=sys.stderr)
            continue
        servers.append(server)
        await_accounts(server)
        print(server.name, server.base, flush=True)
    projector = start_projector(backend, servers[0].base)
    print("ready", flush=True)
    try:
        signal.pause()
    finally:
        front.end(projector)


def main():
    for number in signal.SIGTERM, signal.SIGINT:
        signal.signal(number, lambda *_: sys.exit(0))
    backend, servers = front.Backend(), []
    try:
        backend.start()
        serve(backend, servers)
    finally:
        for server in servers:
            server.stop()
        backend.stop()


if __name__ == "__main__":
    main()
