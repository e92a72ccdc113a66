"""The states of a node in which builds are compared."""

import collections
import contextlib
import os
import signal
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING

from calls import Client, read_request
from events import ADMIN, ATOM, JSON, get, path, started
from kept import is_alive
from node import START_SECONDS, Node, program_of, wait_until
from values import MAX_BODY_BYTES, MAX_EVENT_BYTES, TRUSTED, VALUES

if TYPE_CHECKING:
    from builds import Run


class PinnedNode(Node):
    """Node n of a run, which has the same folder and ports with either build."""

    values = {}  # in place of those in values.py

    def __init__(self, run, n=0, **settings):
        super().__init__(run.folder / f"node{n}", run.ports[n], build=run.build, **{
            "password_cost": 1, "durability": "os", "threads": 256, "stats": "ops",
            "hosts": ["proxy"], "trusted_auth": ["127.0.0.1"],
            "max_event_bytes": MAX_EVENT_BYTES,
            "max_body_bytes": MAX_BODY_BYTES, **settings, **run.settings})
        self.tcp_port, self.environment, self.master = run.ports[3 + n], run.environment, None
        # Node 0 is alone or the master, so its sweeps are those that write.
        self.sweep_file, self.masters_sweep_file = run.folder / f"sweep{n}", run.folder / "sweep0"

    def command(self):
        command = super().command()
        return ["env", *self.environment, f"RILL_SWEEP_FILE={self.sweep_file}",
                *command[:-1], "--tcp", str(self.tcp_port),
                *["--no-connector"] * (self.build / "connector").exists(),
                *["--no-projector"] * (not self.projector), command[-1]]

    def await_document(self, where, claim):
        def holds():
            answer = get(self, where, headers=ADMIN)
            return answer.status == 200 and claim(answer.json())
        wait_until(holds, START_SECONDS, f"{where} is as expected")

    def await_accounts(self) -> None:
        """A worker already serves while it writes the first accounts.  $users comes last."""
        last = path("$users", "1" if self.settings.get("kurrentdb_accounts") else "0")
        wait_until(lambda: get(self, last, ATOM, ADMIN).status == 200, START_SECONDS,
                   "the first accounts are written")

    def catch_up(self):
        """A read that requires the leader waits until a replica has what its master has."""
        if self.master and self.settings.get("strict_leader"):  # which refuses such a read
            get(self, "/auto-scavenge/status", headers=ADMIN)  # this waits in the same way
        elif self.master:
            with contextlib.suppress(Exception):
                self.master.read("fixed", count=1, headers=[("requires-leader", "true")])

    def settle(self, step):
        """Wait for what a step has set off, so that the next one meets the same store."""
        if any("scavenge" in each.operation.lower() for each in step.exchanges):
            self.await_document("/admin/scavenge", lambda report: not report["running"])
            wait_until(lambda: b"$scavengeStarted" not in get(
                self, path("$scavenges", "head"), "application/vnd.eventstore.atom+json", ADMIN).body,
                START_SECONDS, "its record is complete")
        if self.projector:
            self.await_document("/projections/any",
                                lambda found: all(map(self.is_idle, found["projections"])))
        self.catch_up()

    def sweep_groups(self) -> None:
        """Have the agent time out messages and write checkpoints now; see pin.c.  By itself
        it would do so once a real second, during whichever step was running."""
        deadline = time.monotonic() + START_SECONDS
        self.masters_sweep_file.touch()
        while self.masters_sweep_file.exists():
            assert time.monotonic() < deadline, "the agent does not sweep as pin.c expects"
            time.sleep(0.0005)  # wait_until() polls too slowly for every step
        self.catch_up()

    def is_idle(self, projection):
        """One that was enabled after a fault is "Running" before it has tried again."""
        def newest(stream):
            return get(self, path(stream, "head"), JSON, ADMIN).json()

        if projection["status"] != "Running" or projection["name"].startswith("$"):
            return True
        run = newest("$projection-" + projection["name"])["run"]
        return ((projection["mode"], projection["progress"]) == ("Continuous", 100)
                and "fault" not in newest("$projected-" + run))

    def restart_worker(self):
        worker, = self.worker_pids()
        os.kill(worker, signal.SIGTERM)
        wait_until(lambda: program_of(worker) is None and self.answers(), START_SECONDS,
                   "another worker serves")
        self.await_document("/users/admin", bool)


@contextlib.contextmanager
def alone(run, **settings):
    with started(PinnedNode(run, **settings)) as node:
        run.prepare(node)
        yield node


@contextlib.contextmanager
def with_projector(run):
    with alone(run, projector=True) as node:
        wait_until(lambda: "rill-projector: serves" in node.output, START_SECONDS, "it serves")
        yield node


@contextlib.contextmanager
def without_projector(run: "Run") -> Iterator[PinnedNode]:
    """Commands for a system projection need no projector, and would write in a static scene."""
    with alone(run) as node:
        usual, rare = VALUES["projection"]
        node.values = {"projection": ([name for name in usual if name[0] != "$"], rare)}
        yield node


@contextlib.contextmanager
def with_max_feeds(run):
    """A feed has taken the only place that there is.  An anonymous one would leave a reserve
    for signed-in callers, which each step would free at its own pace."""
    with alone(run, max_feeds=1) as node, Client(f"{node.host}:{node.port}") as client:
        client.seconds = None  # the feed lasts as long as the scene
        call = client.call_read(read_request("fixed"), [("authorization", ADMIN["Authorization"])])
        next(call)
        yield node


@contextlib.contextmanager
def with_full_disk(run):
    with alone(run) as node:
        (node.data / "store/full").touch()  # see pin.c
        wait_until(lambda: node.append("fixed", {}, headers={"ES-ExpectedVersion": "9"}).status
                   == 503, START_SECONDS, "the disk is full")
        yield node


@contextlib.contextmanager
def without_agent(run):
    """run.sh is suspended, since it would stop the rest of the node."""
    with alone(run) as node:
        # Each password that the worker has not seen would hold up all others for seconds,
        # and the gateway keeps an anonymous TCP write until the store is back.
        admin = ("admin", "changeit")
        node.values = {"who": ([TRUSTED] * 4 + [None, admin], []), "tcp-writer": ([admin], [])}
        agent = node.pid_of("rill-agent")
        node.process.send_signal(signal.SIGSTOP)
        try:
            os.kill(agent, signal.SIGTERM)
            wait_until(lambda: not is_alive(agent) and get(node, "/streams/fixed").status == 503,
                       START_SECONDS, "the store is closed")
            yield node
        finally:
            node.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def replica(run, has_master=True, **settings):
    """Node 2 of three.  Node 0 is the master, by its priority."""
    secret = run.folder / "secret"
    secret.touch(0o600)
    secret.write_text("s" * 64)
    members = [{"listen": f"127.0.0.1:{run.ports[6 + n]}", "tcp_port": run.ports[3 + n],
                "url": f"http://127.0.0.1:{run.ports[n]}"} for n in range(3)]
    nodes = [PinnedNode(run, n, cluster={
        "listen": members[n]["listen"], "secret_file": str(secret), "nodes": members,
        "heartbeat_ms": 1000, "priority": int(n == 0)}, **settings) for n in range(3)]
    node = nodes[2]
    with contextlib.ExitStack() as stack:
        for each in nodes:
            stack.callback(each.stop)
            each.launch()
        for each in nodes:
            wait_until(each.answers, START_SECONDS, "the node serves")
        node.await_document("/gossip", lambda gossip: [
            each["state"] for each in gossip["members"]] in (
                ["Master", "Slave", "Slave"], ["Leader", "Follower", "Follower"]))
        node.await_document("/users/admin", bool)
        node.master = stack.enter_context(Client(f"{node.host}:{node.port}"))
        run.prepare(node)
        if not has_master:
            # A subscriber beyond the end would wait for a master.
            node.values = {"number": ([0], []), "position": ([0, 5], [])}
            node.master = None
            nodes[1].stop()
            nodes[0].stop()
            node.await_document("/gossip", lambda gossip: sum(
                each["isAlive"] for each in gossip["members"]) == 1)
            node.await_document("/info", lambda info: info["state"] != "slave")
        yield node


# share: of all requests.  is_static: nothing can be written, so steps run side by side,
# as many of them wait for seconds.
Scene = collections.namedtuple("Scene", "start share topics is_static")
STORE = ["streams", "groups", "accounts", "node", "two-way"]
# The settings that make a node behave as KurrentDB does.
KURRENTDB = {"permissions": "kurrentdb", "kurrentdb_accounts": True, "kurrentdb_limits": True,
             "strict_leader": True, "strict_schemas": True, "strict_url": True,
             "state_names": "leader", "dashboard_metrics": "both"}
SCENES = {
    "node": Scene(alone, 0.56, STORE + ["live"], False),
    "projector": Scene(with_projector, 0.05, ["projections"], False),
    "timeouts": Scene(without_projector, 0.04, ["projections", "timeouts"], True),
    "max-feeds": Scene(with_max_feeds, 0.03, ["streams"], False),
    "disk-full": Scene(with_full_disk, 0.05,
                       ["streams", "groups", "accounts", "two-way"], True),
    "replica": Scene(replica, 0.15, STORE + ["live"], False),
    "kurrentdb": Scene(lambda run: alone(run, sign_in="required", **KURRENTDB), 0.15,
                       STORE + ["live"], False),
    "kurrentdb-replica": Scene(lambda run: replica(run, **KURRENTDB), 0.08, STORE, False),
    "no-master": Scene(lambda run: replica(run, False), 0.06, STORE + ["projections"], True),
    # A two-way call is refused here in one of two ways, by when its first message arrives.
    "no-agent": Scene(without_agent, 0.06,
                      ["streams", "groups", "accounts", "node", "projections"], True),
}
