"""The machines of a run: three members, a spare one, and the servers that they depend on.

Each machine is a network namespace, in which `rill` runs without capabilities.  The other servers listen in the run's own.
"""

import contextlib
import dataclasses
import json
import os
import pathlib
import secrets
import shutil
import signal
import ssl
import subprocess
import time

from authority import DAY, Authority
from history import Finding
from netns import CLIENT, NETWORKS, PRIVATE, PUBLIC, Machine, Networks, run
from operated_postgres import OperatedPostgres
from seaweed import KEY_ID, SECRET, S3Bucket, Seaweed
from tokens import Key, KeyServer

HOST = f"{NETWORKS[PUBLIC]}.{CLIENT}"
PORT, AGENT_PORT = 2113, 7001
PASSWORD = "a year's password"
SMALL_DISK = "4G"
COMMAND_SECONDS = 600
# A year's worth of segments closes within an hour, and a takeover needs 18 seconds instead of 60.
ENVIRONMENT = {"RILL_SEGMENT_BYTES": str(128 << 10), "RILL_WATCH_MS": "3000",
               "RILL_ADMIN_PASSWORD": PASSWORD, "RILL_USER": "admin", "RILL_PASSWORD": PASSWORD,
               "AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_EC2_METADATA_DISABLED": "true"}


@dataclasses.dataclass(frozen=True)
class Programs:
    rill: pathlib.Path
    rillctl: pathlib.Path

    @classmethod
    def below(cls, folder: pathlib.Path) -> "Programs":
        """The prefix of an installation, or a build folder."""
        if (folder / "bin/rill").exists():
            return cls(folder / "bin/rill", folder / "bin/rillctl")
        return cls(folder / "launcher/rill", folder / "store/rillctl")


class Member:
    """A machine, with its disk, its settings and the programs that are installed there."""

    def __init__(self, folder: pathlib.Path, machine: Machine, programs: Programs) -> None:
        self.folder, self.machine, self.programs = folder, machine, programs
        self.name, self.host = f"node {machine.number}", machine.address(PUBLIC)
        self.url, self.listen = f"https://{self.host}:{PORT}", f"{machine.address(PRIVATE)}:{AGENT_PORT}"
        self.disk, self.config, self.log = folder / "disk", folder / "rill.json", folder / "log"
        self.data = self.disk / "data"
        self.settings: dict = {}
        self.process: subprocess.Popen | None = None  # None: it is meant to be down
        self.disk.mkdir(parents=True)

    @property
    def environment(self) -> dict[str, str]:
        return {**ENVIRONMENT, "PATH": f"{self.programs.rillctl.parent}:{os.environ['PATH']}", "HOME": str(self.folder)}

    def configure(self, settings: dict) -> None:
        self.settings = settings
        self.config.write_text(json.dumps({"data": str(self.data), "url": self.url, **settings}, indent=2))

    def start(self, *options: str, **variables: str) -> None:
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                self.machine.enter("setpriv", "--bounding-set=-all", "--pdeathsig", "TERM", self.programs.rill,
                                   "--config", self.config, "--listen", self.host, "--tcp", "off", *options),
                env=self.environment | variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def stop(self) -> None:
        self.process.terminate()
        try:
            self.process.wait(60)
        except subprocess.TimeoutExpired:
            raise Finding(f"{self.name} does not stop") from None
        self.process = None

    def crash(self) -> None:
        self.machine.signal_all(signal.SIGSTOP)
        self.machine.kill_all()
        if self.process:
            self.process.wait()
        self.process = None

    def wipe(self) -> None:
        shutil.rmtree(self.data, ignore_errors=True)

    def launch(self, *command: object) -> subprocess.Popen:
        """A command that the operator types on this machine."""
        return subprocess.Popen(self.machine.enter(*command), env=self.environment | {"RILL_CONFIG": str(self.config)},
                                cwd=self.folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)

    def attempt(self, *command: object) -> subprocess.CompletedProcess:
        with self.launch(*command) as process:
            try:
                said, complaint = process.communicate(timeout=COMMAND_SECONDS)
            except subprocess.TimeoutExpired:
                process.kill()
                raise Finding(f"{command} does not end on {self.name}") from None
        with open(self.folder / "commands", "a") as record:
            print(time.strftime("%T"), *command, f"-> {process.returncode}\n{said[:3000]}{complaint[:3000]}", file=record)
        return subprocess.CompletedProcess(command, process.returncode, said, complaint)

    def rillctl(self, *arguments: object, with_notices: bool = False) -> str:
        """It must succeed."""
        done = self.attempt("rillctl", *arguments)
        if done.returncode != 0:
            raise Finding(f"{done.args} ends with {done.returncode} on {self.name}: {done.stdout[-1000:]}{done.stderr[-1000:]}")
        return done.stdout + done.stderr * with_notices

    def segments(self) -> list[pathlib.Path]:
        """Oldest first, with the stubs of those that are offloaded."""
        return sorted(self.data.glob("segment-*.db"))


class Postgres(OperatedPostgres):
    def __init__(self) -> None:
        super().__init__()
        self.command[self.command.index("127.0.0.1")] = HOST
        with open(self.folder / "data/pg_hba.conf", "a") as rules:
            print("host all all samenet scram-sha-256", file=rules)


class Deployment(contextlib.ExitStack):
    """The last member's disk is smaller than the others', and can be filled."""

    def __init__(self, folder: pathlib.Path, programs: Programs) -> None:
        super().__init__()
        self.folder = folder
        self.networks = Networks(4)
        self.callback(self.networks.close)
        *self.members, self.spare = (Member(folder / str(each.number), each, programs) for each in self.networks.machines)
        run("mount", "-t", "tmpfs", "-o", f"size={SMALL_DISK}", "small", self.members[-1].disk)
        self.callback(run, "umount", "--lazy", self.members[-1].disk)
        (folder / "authority").mkdir()
        self.authority = Authority(folder / "authority", expires=time.time() + 3650 * DAY)
        self.start_servers()
        for member in [*self.members, self.spare]:
            self.callback(member.crash)  # before their servers, so that the logs end with what went wrong
        self.secret = folder / "cluster.secret"
        self.change_secret(self.secret)
        for member in [*self.members, self.spare]:
            self.renew_certificate(member)
            member.configure(self.settings_of(member))

    def start_servers(self) -> None:
        (self.folder / "s3").mkdir()
        s3 = Seaweed(self.folder / "s3")
        self.callback(s3.stop)
        self.bucket = self.enter_context(S3Bucket(s3, host=HOST))
        self.other_way = self.enter_context(S3Bucket(s3, host=HOST))  # to the same bucket, which no outage closes
        self.other_way.url = self.other_way.url.replace(self.other_way.name, self.bucket.name)
        self.postgres = self.enter_context(Postgres())
        self.postgres.url = self.postgres.url.replace("127.0.0.1", HOST)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(*self.issue(HOST, 3650))
        self.key = Key(name="first")
        self.issuer = self.enter_context(KeyServer(self.key, tls=tls, host=HOST))

    def issue(self, host: str, days: int) -> tuple[pathlib.Path, pathlib.Path]:
        return self.authority.issue("rill", f"extendedKeyUsage=serverAuth,clientAuth\nsubjectAltName=IP:{host}",
                                    time.time() + days * DAY)

    def renew_certificate(self, member: Member, days: int = 3650) -> None:
        for source, name in zip(self.issue(member.host, days), ("node.crt", "node.key")):
            shutil.copy(source, member.folder / name)

    @staticmethod
    def change_secret(file: pathlib.Path) -> None:
        file.touch(0o600)
        file.write_text(secrets.token_hex(32))

    def settings_of(self, member: Member, priority: int = 0) -> dict:
        """0.5 has them all."""
        return {
            "cache_mb": 32, "sign_in": "required", "backup_url": self.bucket.url, "local_segments_mb": 2,
            "tls": {"certificate_file": str(member.folder / "node.crt"), "key_file": str(member.folder / "node.key"),
                    "ca_file": str(self.authority.root)},
            "issuers": [{"name": "corp", "issuer": self.issuer.url, "audience": "rill", "ca_file": str(self.authority.root),
                         "groups": {"sales": "sales", "hr": "hr", "guest": "guest", "ops": "$ops"}, "refresh_seconds": 10}],
            "cluster": {"listen": member.listen, "secret_file": str(self.secret), "heartbeat_ms": 500, "priority": priority,
                        "nodes": [{"listen": each.listen, "url": each.url} for each in self.members]}}

    def token(self, *roles: str, **claims: object) -> str:
        return self.key.sign(**{"iss": self.issuer.url, "sub": "-".join(roles) or "stranger", "roles": list(roles), **claims})
