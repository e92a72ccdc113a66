"""A node whose data folder is a small disk of its own.

The disk is a tmpfs in a mount namespace that only the box's processes see, so
nothing is left behind and no privileges are needed.
"""

import errno
import fcntl
import os
import pathlib
import signal
import subprocess

from node import Node
from skips import require_user_namespaces


class Box:
    """A mount namespace in which folder is a file system of its own."""

    def __init__(self, folder, megabytes):
        require_user_namespaces()
        self.folder = pathlib.Path(folder)
        self.folder.mkdir()
        self.holder = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "unshare", "-rm", "sh", "-c",
             'mount -t tmpfs -o "size=$1m" rill "$2" && echo mounted && read _',
             "box", str(megabytes), str(self.folder)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT, text=True)
        said = self.holder.stdout.readline()
        assert said == "mounted\n", said

    @property
    def inside(self):
        """The folder, as the box's processes see it."""
        return pathlib.Path(f"/proc/{self.holder.pid}/root{self.folder}")

    def enter(self, *command):
        """A command line that runs command in the box."""
        # Entering clears the parent-death signal.
        return ["nsenter", "-t", str(self.holder.pid), "-U", "-m",
                "--preserve-credentials", "setpriv", "--pdeathsig", "TERM",
                *map(str, command)]

    def run(self, *command):
        """Its exit status, and all that it said."""
        done = subprocess.run(
            self.enter(*command), stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=60, check=False)
        return done.returncode, done.stdout

    def remount(self, options: str) -> None:
        """mount would pass the owner's uid again, which means nothing in here unless it is 0."""
        status, said = self.run("mount", "--options-mode", "ignore", "-o", f"remount,{options}", self.folder)
        assert status == 0, said

    def free_bytes(self):
        disk = os.statvfs(self.inside)
        return disk.f_bavail * disk.f_frsize

    def fill(self, spare_bytes=0):
        """Use up the disk, but for so much.  The node may do so meanwhile."""
        with open(self.inside / "filler", "ab", buffering=0) as filler:
            while (chunk := self.free_bytes() - spare_bytes) > 0:
                try:
                    filler.write(bytes(min(1 << 20, chunk)))
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise

    def room(self, store: str = "data/store") -> int:
        """The bytes that are free, or ballast.  Under its lock, the ballast stays as it is."""
        with open(self.inside / store / "ballast", "ab") as ballast:
            fcntl.flock(ballast, fcntl.LOCK_EX)
            return self.free_bytes() + os.fstat(ballast.fileno()).st_size

    def leave_only(self, spare_bytes: int, store: str = "data/store") -> None:
        """Use up the ballast too.  The node takes what is free while the filler grows."""
        while self.room(store) > spare_bytes:
            os.truncate(self.inside / store / "ballast", 0)
            self.fill(spare_bytes)

    def make_room(self):
        (self.inside / "filler").unlink()

    def close(self):
        self.holder.send_signal(signal.SIGKILL)
        self.holder.wait()
        self.holder.stdin.close()
        self.holder.stdout.close()


class BoxedNode(Node):
    """A node with its data in a box; its log is outside."""

    def __init__(self, box, **options):
        super().__init__(box.folder / "data", **options)
        self.box = box

    def command(self):
        return self.box.enter(*super().command())

    def pid_of(self, program):
        run = self.box.inside / "data/run"
        return int((run / f"{program}.pid").read_text())
