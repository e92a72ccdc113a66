"""A container without an engine: a service's command as process 1 of new namespaces."""

import contextlib
import collections
import dataclasses
import os
import pathlib
import signal
import subprocess

import netns
from node import START_SECONDS, STOP_SECONDS, children, wait_until

ENTER_ROOT = pathlib.Path(__file__).resolve().with_name("enter_root.sh")
# Those that both Docker and Podman leave to root.
CAPABILITIES = ("chown", "dac_override", "fowner", "fsetid", "kill", "net_bind_service",
                "setfcap", "setgid", "setpcap", "setuid", "sys_chroot")

# A volume that does not exist yet is filled from the image; any other folder starts empty.
Mount = collections.namedtuple("Mount", "source target mode is_volume", defaults=("rw", False))


@dataclasses.dataclass
class Service:
    """What a compose file or a pod says about one container.  None: as the image has it."""

    name: str
    environment: dict
    entrypoint: list = None
    arguments: list = ()
    health_check: list = None
    user: str = "root"
    drops_capabilities: bool = False
    is_read_only: bool = False
    mounts: list = ()
    ports: list = ()  # (published, the container's)
    aliases: list = ()
    address: str = None
    is_job: bool = False  # it must complete before the others start


class Container:
    def __init__(self, image, service, folder):
        self.image, self.service, self.folder = image, service, folder
        self.network = netns.Space()
        self.process = None
        (folder / "layer").mkdir(parents=True)
        (folder / "log").touch()

    @property
    def output(self):
        return (self.folder / "log").read_text(errors="replace")

    def mount_arguments(self, hosts):
        for target, source in self.image.borrowed.items():
            yield from (source, target, "ro")
        mounts = [Mount(self.folder / f"{n:064x}/_data", path, is_volume=True)
                  for n, path in enumerate(self.image.volumes)]
        mounts += [Mount(hosts, "/etc/hosts", "ro"), *self.service.mounts]
        for target, mount in sorted({each.target: each for each in mounts}.items()):
            if mount.is_volume:
                self.image.make_volume(mount.source, target)
            elif not os.path.exists(mount.source):
                os.makedirs(mount.source)
            yield from (mount.source, target, mount.mode)

    def as_user(self, command):
        """The command line with the service's user, capabilities and environment."""
        uid, gid = self.image.ids(self.service.user)
        kept = () if self.service.drops_capabilities else CAPABILITIES
        environment = {"HOSTNAME": self.service.name, "HOME": "/",
                       **self.image.environment, **self.service.environment}
        return ["/usr/bin/setpriv", f"--reuid={uid}", f"--regid={gid}", "--clear-groups",
                "--bounding-set=" + ",+".join(["-all", *kept]), "--inh-caps=-all",
                "/usr/bin/env", "-i", *map("=".join, environment.items()), *command]

    def start(self, hosts):
        service = self.service
        entrypoint = self.image.entrypoint if service.entrypoint is None else service.entrypoint
        # Two PID namespaces: a process 1 that changes its user loses its parent-death
        # signal, but it still ends with the outer namespace.
        command = self.network.enter(
            "setpriv", "--pdeathsig", "KILL", "unshare", "--pid", "--kill-child",
            "unshare", "--pid", "--fork", "--mount", "--uts", "--ipc",
            ENTER_ROOT, self.image.root, self.folder / "layer", service.name,
            "ro" if service.is_read_only else "rw", *self.mount_arguments(hosts), "--",
            *self.as_user([*entrypoint, *service.arguments]))
        with open(self.folder / "log", "ab") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    @property
    def pid(self):
        """Of its process 1, once that is in the container's root."""
        def find():
            assert self.process.poll() is None, f"{self.service.name} exited:\n{self.output}"
            return [pid for outer in children(self.process.pid) for pid in children(outer)
                    if not os.path.exists(f"/proc/{pid}/root{self.folder}/log")]
        return wait_until(find, START_SECONDS, "the container starts")[0]

    @property
    def uid(self):
        status = pathlib.Path(f"/proc/{self.pid}/status").read_text()
        return int(status.partition("Uid:")[2].split()[0])

    def execute(self, *command):
        """As `docker exec` does."""
        return subprocess.run(
            ["nsenter", f"--target={self.pid}", "--net", "--mount", "--pid", "--uts", "--ipc",
             "--root", "--wdns=/", *self.as_user(command)], stdin=subprocess.DEVNULL,
            capture_output=True, text=True, timeout=START_SECONDS, check=False)

    def is_healthy(self):
        check = self.service.health_check or self.image.health_check
        return self.execute(*check).returncode == 0

    def stop(self):
        """As `docker stop` does; returns the exit status."""
        os.kill(self.pid, signal.SIGTERM)
        return self.process.wait(STOP_SECONDS)

    def remove(self):
        if self.process and self.process.poll() is None:
            for outer in children(self.process.pid) or [self.process.pid]:
                with contextlib.suppress(ProcessLookupError):  # it has just exited
                    os.kill(outer, signal.SIGKILL)
            self.process.wait()
        self.network.release()
