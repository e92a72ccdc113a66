"""A lab whose disks and clocks can fail, and how to tell that a cluster is whole."""

import concurrent.futures
import contextlib
import http.client
import json
import os
import socket
import subprocess
import time

from disks import Disk
from lab import ClusterNode, Lab
from node import BUILD, use_tiny_segments

# The rows of a cluster in counters.db say how far a node has applied the log.  That
# moves with every election, also with those of nodes that are being stopped.
EQUAL_COUNTERS = {b"next".hex()}
# The other files are a node's own.  rillctl verify checks that they fit these.
REPLICATED_TABLES = ("streams.db", "counters.db", "indexes.db", "subscriptions.db")


class FaultLab(Lab):
    """Every node has a disk of disks.py, and a clock of its own if that is possible."""

    def __init__(self, folder, count, programs=None, **cluster):
        use_tiny_segments()
        super().__init__(folder, count, workers=2, clocks=True, **cluster)
        for node in self.nodes:
            node.use(programs or node.build)
            node.disk = Disk(node.data, node.store)
            more = node.disk.environment()
            if node.has_clock:
                more["LD_PRELOAD"] += ":" + node.clock.environment["LD_PRELOAD"]
            node.more_environment = more
            node.configure([each.member for each in self.nodes], password_cost=1)


class Processes:
    """Those of a node.  Beside busy clients, a look at every process of the computer
    takes longer than a fault lasts, so those of other machines are remembered."""

    def __init__(self, node):
        self.node, self.foreign = node, set()
        self.outside = os.readlink("/proc/thread-self/ns/net")  # where all of them begin

    def all(self):
        machine = self.node.machine
        listed = {int(name) for name in os.listdir("/proc") if name.isdigit()}
        found, foreign = [], self.foreign & listed | {machine.holder.pid}
        for pid in listed - foreign:
            with contextlib.suppress(OSError):
                space = os.readlink(f"/proc/{pid}/ns/net")
                if space == machine.space:
                    found.append(pid)
                elif space != self.outside:
                    foreign.add(pid)
        self.foreign = foreign
        return found

    def of(self, program):
        """As pids_of() of the node."""
        if program not in ("custodian", "keeper", "worker"):
            return self.node.pids_of(program)
        found = {}
        for pid in self.all():
            with contextlib.suppress(OSError), open(f"/proc/{pid}/stat", "rb", 0) as stat:
                name, _, rest = stat.read(200).partition(b"(")[2].rpartition(b")")
                found[pid] = name, int(rest.split()[1])
        if program == "worker":
            return sorted(pid for pid, (name, _) in found.items() if name == b"rill.fcgi")
        parent = self.node.pid_of("agent" if program == "custodian" else "lighttpd")
        return sorted(pid for pid in found if found[pid][1] == parent)


def ask_agent(node, seconds=2, **request):
    """The result or the refusal; {} if neither came."""
    folder = os.open(node.store, os.O_RDONLY)  # the path of a Unix socket is short
    try:
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(seconds)
            control.connect(f"/proc/self/fd/{folder}/agent.socket")
            control.sendall(json.dumps(request).encode() + b"\n")
            with control.makefile() as lines:
                return next((said for said in map(json.loads, lines)
                             if said["is"] != "progress"), {})
    except (OSError, ValueError):
        return {}
    finally:
        os.close(folder)


def master_file(node):
    """When it was written, and the role that it names."""
    try:
        with open(node.store / "master", "rb") as file:
            return os.fstat(file.fileno()).st_mtime_ns, json.load(file)["role"]
    except (OSError, ValueError):
        return 0, None


def latest_master(nodes):
    """The one that became master last, or None.  No node has to answer."""
    said = {node: master_file(node) for node in nodes}
    return max((node for node in nodes if said[node][1] == "master"),
               key=said.get, default=None)


def voters(node):
    """The addresses of those who vote, as this node sees it.  Up to 0.3 all do."""
    return sorted(member.get("listen", "") for member in
                  ask_agent(node, command="cluster").get("members", [])
                  if member.get("isVoter", True))


def has_stream(node: ClusterNode, stream: str) -> bool:
    """In its own tables; False also if it does not answer."""
    try:
        return node.request_once("GET", f"/streams/{stream}/0", seconds=1,
                                 headers={"Accept": "application/json"}).status == 200
    except (OSError, http.client.HTTPException):
        return False


def why_not_whole(lab):
    """None when there is one master, all others serve as replicas, and every node
    knows that all of them vote."""
    roles = for_each(lambda node: node.role, lab.nodes)
    if roles.count("master") != 1 or None in roles:
        return f"the roles are {roles}"
    everybody = sorted(node.member["listen"] for node in lab.nodes)
    for node in lab.nodes:
        if (found := voters(node)) != everybody:
            return f"node {node.data.name} has the voters {found}"
        if node.build != BUILD and not node.has_copy:
            return f"node {node.data.name} lacks the store"
    return None


def seconds_until(why_not, seconds, what, begun):
    """How long after begun why_not() returns None; an error if that is too long."""
    why = None
    while last := why_not():
        why = last
        if time.monotonic() > begun + seconds:
            break
        time.sleep(0.05)
    taken = time.monotonic() - begun
    assert taken <= seconds, f"not {what} within {seconds} s: {why}"
    return taken


def describe(lab):
    """Lines about what each node knows and runs, for a cluster that is stuck."""
    for node in lab.nodes:
        yield f"node {node.data.name}: {node.state()} {ask_agent(node, command='cluster')}"
        pids = ",".join(map(str, node.machine.pids()))
        yield subprocess.run(["ps", "-o", "pid,ppid,stat,etimes,wchan:20,comm", "-p", pids],
                             capture_output=True, text=True, check=False).stdout


def for_each(work, nodes):
    """All at once.  Not for starting programs, which end with the thread that did."""
    with concurrent.futures.ThreadPoolExecutor(len(nodes)) as pool:
        return list(pool.map(work, nodes))


def read_tables(node):
    """{file: {key: value}}, in hexadecimal, of the tables that all nodes have alike.  The
    store must have been recovered by verify()."""
    tables = {}
    for path in map(node.store.joinpath, REPLICATED_TABLES):
        said = subprocess.run(["db5.3_dump", path], cwd=node.data, capture_output=True,
                              text=True, check=True).stdout
        rows = said.partition("HEADER=END\n")[2].split("\n")[:-2]
        tables[path.name] = {key.strip(): value.strip()
                             for key, value in zip(rows[::2], rows[1::2], strict=True)
                             if path.name != "counters.db" or key.strip() in EQUAL_COUNTERS}
    assert all(tables.get(name) for name in ("streams.db", "counters.db")), list(tables)
    return tables


def verify(node):
    """What rillctl has against the store of a node that was stopped, or None."""
    done = subprocess.run([node.build / "store/rillctl", "--config", node.config, "verify"],
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          timeout=120, check=False)
    if done.returncode == 0 and "no faults" in done.stdout:
        return None
    return f"rillctl verify at node {node.data.name}: {done.stdout}"
