"""A cluster of real nodes on machines of their own, and what may befall them.

Each node is an agent, a lighttpd with its workers, and a gateway, as on a server
of its own; the test plays systemd, which starts again what dies.
"""

import contextlib
import http.client
import json
import os
import pathlib
import shutil
import signal
import tempfile

from events import await_accounts
from kept import BIND, LIGHTTPD, Kept, gateway_before
from netns import PRIVATE, PUBLIC, Networks
from node import (BUILD, SOURCE, START_SECONDS, STOP_SECONDS, children,
                  program_of, rillctl, wait_until)
from patient import PatientNode
from releases import version_of
from wallclock import WallClock

HTTP_PORT, TCP_PORT, AGENT_PORT = 2113, 1113, 7001
HTTPS_PORT = 2443  # beside HTTP_PORT, if rill.json has a tls section
LAST_BYTES, LAST_LINES = 100_000, 40
ROLES = {"master": "master", "slave": "replica", "leader": "master", "follower": "replica"}
# For tests of something else than who is master, who then stays it, even if the
# machine stands still for a second.
CALM = {"heartbeat_ms": 500}


def signal_pid(pid, how):
    """False: it is gone."""
    try:
        os.kill(pid, how)
        return True
    except ProcessLookupError:
        return False


class ClusterNode(PatientNode):
    """One node of a lab."""

    def __init__(self, lab, machine, workers=1):
        super().__init__(lab.folder / str(machine.number), port=HTTP_PORT,
                         workers=workers)
        self.lab, self.machine = lab, machine
        self.host = machine.address(PUBLIC)
        self.agent = self.front = self.gateway = None
        self.more_environment = {}  # before configure()
        self.listen = f"{machine.address(PRIVATE)}:{AGENT_PORT}"  # likewise
        self.wrapper = []  # a command that runs each of its programs
        self.data.mkdir(parents=True)
        self.use(BUILD)
        self.clock = WallClock(self.data / "clock")
        self.has_clock = (lab.has_clocks and
                          self.clock.works_with(BUILD / "fcgi/rill.fcgi"))

    def use(self, build):
        """The programs of this build folder, from their next start on."""
        self.build = pathlib.Path(build)
        run = self.data / "run"
        run.mkdir(exist_ok=True)
        (run / "next").symlink_to(self.build / "fcgi/rill.fcgi")
        (run / "next").rename(run / "rill.fcgi")

    @property
    def environment(self):
        """Of agent and workers."""
        clock = self.clock.environment if self.has_clock else {}
        return {**clock, **self.more_environment}

    @property
    def config(self):
        return self.data / "run/rill.json"

    @property
    def front_config(self):
        return self.data / "run/lighttpd.conf"

    @property
    def store(self):
        return self.data / "store"

    @property
    def member(self):
        """Its entry in the list of nodes."""
        return {"listen": self.listen, "url": self.base}

    def store_event(self, stream, data):
        """Append it; the answer."""
        answer = self.append(stream, data)
        assert answer.status == 201, answer.body
        return answer

    def configure(self, members, **settings):
        """Write rill.json, and what lighttpd reads.  No members: alone."""
        for folder in ("run", "store"):
            (self.data / folder).mkdir(parents=True, exist_ok=True)
        text = {"data": str(self.store), "url": self.base, "cache_mb": 16,
                "backup_folder": str(self.data / "backup"), **self.usual_settings,
                **settings}
        if members:
            text["cluster"] = {"listen": self.member["listen"],
                               "nodes": members, **self.lab.cluster}
        self.config.write_text(json.dumps(text, indent=2))
        self.write_lighttpd_config()

    def write_lighttpd_config(self):
        """As run.sh makes it of www/lighttpd.conf.in."""
        run = self.data / "run"
        worker = run / "worker"
        worker.unlink(missing_ok=True)
        worker.symlink_to(BUILD / "launcher/rill-tether")
        environment = {"RILL_WORKER": run / "rill.fcgi",
                       "RILL_CONFIG": self.config, **self.environment}
        said = ", ".join(f'"{k}" => "{v}"' for k, v in environment.items())
        spawn = (f'"bin-path" => "./worker", "bin-environment" => ({said}), '
                 f'"min-procs" => {self.workers}, '
                 f'"max-procs" => {self.workers}, "kill-signal" => 15,')
        text = (SOURCE / "www/lighttpd.conf.in").read_text()
        for name, value in {"port": self.port, "folder": run,
                            "errorlog": run / "lighttpd.log",
                            "socket": self.lab.sockets / self.data.name,
                            "spawn": spawn}.items():
            text = text.replace(f"@{name}@", str(value))
        self.front_config.write_text(text.replace(
            '"127.0.0.1"', BIND % f"{self.lab.sockets}/{self.data.name}.http"))

    def keep(self, *command):
        return Kept(self.machine.enter(*self.wrapper, *command),
                    self.data / "run", self.log)

    def remove_worker_sockets(self):
        """As run.sh does.  A worker that was killed may listen until its last thread has
        ended, and lighttpd starts none for a socket that answers."""
        for socket in self.lab.sockets.glob(f"{self.data.name}-*"):
            socket.unlink(missing_ok=True)

    def launch(self):
        """Start what is not running."""
        if not self.agent:
            said = [f"{k}={v}" for k, v in self.environment.items()]
            self.agent = self.keep("env", *said,
                                   self.build / "cluster-agent/rill-agent",
                                   "--config", self.config)
        if not self.front:
            self.remove_worker_sockets()
            self.front = self.keep(LIGHTTPD, "-D", "-f", self.front_config)
        if not self.gateway:
            self.gateway = self.keep(*self.gateway_command())

    def gateway_command(self):
        plain, options = f"0.0.0.0:{self.port}", []
        if "tls" in json.loads(self.config.read_text()):
            plain += ",tls=off"
            options = ["--config", self.config, "--listen", f"0.0.0.0:{HTTPS_PORT}"]
        program, *usual = gateway_before(self.front_config, plain, f"0.0.0.0:{TCP_PORT}")
        return [program, *options, *usual]

    def start(self):
        self.launch()
        wait_until(self.answers, START_SECONDS, f"{self.base} answers")

    @property
    def is_up(self):
        return self.agent is not None

    def stop(self, how=signal.SIGTERM):
        """As systemd would; whatever is in hand is finished."""
        if self.front:
            workers = self.worker_pids()
            self.front.stop(signal.SIGINT)
            wait_until(lambda: not any(map(self.machine.holds, workers)),
                       STOP_SECONDS, "the workers end")
        if self.gateway:
            self.gateway.stop(signal.SIGTERM)
        if self.agent:
            self.agent.stop(how)
        self.agent = self.front = self.gateway = None

    def crash(self):
        """SIGKILL for everything on the machine; nothing starts it again."""
        programs = list(filter(None, [self.agent, self.front, self.gateway]))
        for kept in programs:
            kept.stopping.set()
        # The kills come one by one.  The agent goes first, or it could still tell the
        # cluster that the gateway has crashed, which has other effects than a lost node.
        for pid in self.machine.pids():
            if program_of(pid) == "rill-agent":
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
        self.machine.kill_all()
        for kept in programs:
            kept.stop(signal.SIGKILL)
        self.agent = self.front = self.gateway = None

    def pids_of(self, program):
        """Of agent, custodian, worker, keeper (which starts a worker again),
        lighttpd or gateway; none while it is down."""
        if not self.is_up:
            return []
        if program in ("agent", "lighttpd", "gateway"):
            return [self.pid_of(program)]
        if program == "custodian":
            return children(self.agent.pid)
        if program == "keeper":
            return children(self.front.pid)
        return self.worker_pids()

    def pid_of(self, program):
        return {"agent": self.agent, "lighttpd": self.front,
                "gateway": self.gateway}[program].pid

    def signal(self, program, how):
        """True when there was one to signal."""
        return any([signal_pid(pid, how) for pid in self.pids_of(program)])

    def kill_front(self):
        """lighttpd, and what it started: they share a control group."""
        workers = self.worker_pids()
        keepers = children(self.front.pid)
        self.remove_worker_sockets()
        for pid in [self.front.pid, *keepers, *workers]:
            signal_pid(pid, signal.SIGKILL)

    def last_words(self):
        """The end of its log; a line that repeats the one before is left out
        but for its time."""
        if not self.log.exists():
            return ""
        with open(self.log, "rb") as log:
            log.seek(max(0, self.log.stat().st_size - LAST_BYTES))
            lines = log.read().decode(errors="replace").splitlines()
        kept = [b for a, b in zip(["", *lines], lines)
                if a.partition(" ")[2] != b.partition(" ")[2]]
        return "\n".join(kept[-LAST_LINES:])

    def wipe(self):
        """A new disk.  The node is down."""
        assert not self.is_up
        shutil.rmtree(self.store)
        self.store.mkdir()

    def rillctl(self, *arguments):
        return rillctl(self.config, *arguments)

    def state(self):
        """What /info says; None when nothing does."""
        try:
            return self.request_once("GET", "/info", seconds=2).json()["state"]
        except (OSError, http.client.HTTPException, ValueError, KeyError):
            return None

    @property
    def role(self):
        return ROLES.get(self.state())

    @property
    def has_copy(self):
        """Up to 0.3 a node says that it is a replica before it has the store."""
        if version_of(self.build) in ("0.1", "0.2", "0.3") and self.role == "replica":
            return (self.store / "whole").exists()
        return self.role is not None

    def says_who_is_master(self):
        """Whether its master file does, which is for others than Rill."""
        try:
            line = json.loads((self.store / "master").read_text())
        except OSError:
            return False
        return (line["role"] == self.role
                and line.get("url") == self.lab.master.base)


class Lab:
    """Three nodes or more, or one that is alone.

    Only who sets the nodes' clocks asks for clocks: libfaketime has a lock that
    a process may die with.
    """

    def __init__(self, folder, count=3, workers=1, *, alone=False,
                 clocks=False, **cluster):
        self.folder = pathlib.Path(folder)
        self.has_clocks = clocks
        self.cluster = cluster
        self.networks = Networks(count)
        # The path of a Unix socket is short.
        self.sockets = pathlib.Path(tempfile.mkdtemp(prefix="rill-lab."))
        self.nodes = [ClusterNode(self, m, workers)
                      for m in self.networks.machines]
        members = [] if alone else [node.member for node in self.nodes]
        for node in self.nodes:
            node.configure(members)

    def start(self):
        for node in self.nodes:
            node.launch()
        self.await_whole()
        for node in self.nodes:
            wait_until(node.says_who_is_master, START_SECONDS,
                       f"{node.base} knows the master")
            await_accounts(node)

    def await_whole(self, seconds=START_SECONDS):
        """All are up, one is master, and all others know it and have its store."""
        def whole():
            roles = [node.role for node in self.nodes]
            return (roles.count("master") == 1 and None not in roles and
                    all(node.has_copy for node in self.nodes))
        wait_until(whole, seconds, "every node has a role and the store")

    def find_master(self):
        """The node that says so; of two the later is the true one."""
        masters = [node for node in self.nodes if node.role == "master"]
        return masters[0] if len(masters) == 1 else None

    @property
    def master(self):
        return wait_until(self.find_master, START_SECONDS, "there is a master")

    @property
    def followers(self):
        master = self.master
        return [node for node in self.nodes if node is not master]

    def at(self, url):
        """The node that has this URL."""
        return next(node for node in self.nodes
                    if url.startswith(node.base + "/"))

    def tell(self):
        """What the nodes said last: for pytest to show of a failed test."""
        for node in self.nodes:
            print(f"--- {node.base}\n{node.last_words()}")

    def close(self):
        for node in self.nodes:
            node.machine.signal_all(signal.SIGCONT)
            node.crash()
        self.networks.close()
        shutil.rmtree(self.sockets, ignore_errors=True)
