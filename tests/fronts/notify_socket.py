"""systemd's side of sd_notify(3): readiness, status and the file descriptor store."""

import os
import select
import socket
import subprocess
import sys
import uuid

from node import START_SECONDS

# Run in the child: moves the descriptors to 3 and up, as sd_listen_fds(3) expects.
PASS_DESCRIPTORS = """
import fcntl, os, sys
given = [int(fd) for fd in sys.argv[1].split()]
copies = [fcntl.fcntl(fd, fcntl.F_DUPFD_CLOEXEC, 3 + len(given)) for fd in given]
for fd in given:
    os.close(fd)
for target, fd in enumerate(copies, 3):
    os.dup2(fd, target)
os.environ.update(LISTEN_PID=str(os.getpid()), LISTEN_FDS=str(len(given)))
os.execvp(sys.argv[2], sys.argv[2:])
"""


class NotifySocket:
    """Starts programs as services of Type=notify.  All end with close()."""

    def __init__(self):
        self.name = f"rill-test-{uuid.uuid4()}"
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind("\0" + self.name)
        self.socket.settimeout(START_SECONDS)
        self.store = {}  # sockets by name
        self.processes = []

    def start(self, *command):
        """The process, which inherits what is in the store."""
        fds = [each.fileno() for each in self.store.values()]
        self.processes.append(subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", sys.executable, "-c", PASS_DESCRIPTORS,
             " ".join(map(str, fds)), *command], pass_fds=fds, stdin=subprocess.DEVNULL,
            env={**os.environ, "NOTIFY_SOCKET": "@" + self.name}))
        return self.processes[-1]

    def receive(self):
        """The next message, after doing what it asks."""
        data, fds, _, _ = socket.recv_fds(self.socket, 4096, 1)
        message = dict(line.split("=", 1) for line in data.decode().splitlines())
        if "FDSTORE" in message:
            assert ":" not in message["FDNAME"] and message["FDNAME"] not in self.store
            self.store[message["FDNAME"]] = socket.socket(fileno=fds[0])
        elif "FDSTOREREMOVE" in message:
            self.store.pop(message["FDNAME"]).close()
        return message

    def await_ready(self):
        """The message that says so."""
        while "READY" not in (message := self.receive()):
            continue
        return message

    def pending(self):
        """The messages that have arrived."""
        messages = []
        while select.select([self.socket], [], [], 0)[0]:
            messages.append(self.receive())
        return messages

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()
        for each in (self.socket, *self.store.values()):
            each.close()
