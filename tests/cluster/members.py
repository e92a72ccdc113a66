"""For tests in which only some nodes of a lab are members, and that changes."""

import http.client
import itertools
import json
import threading
import uuid

from events import await_accounts
from node import START_SECONDS, wait_until

BETWEEN_APPENDS_SECONDS = 0.02


def address(node):
    """As rillctl and the other nodes know it."""
    return json.loads(node.config.read_text())["cluster"]["listen"]


def configure(node, **section):
    """Write its rill.json, with this as "cluster"."""
    node.configure([])
    update_settings(node, cluster={"listen": node.member["listen"], **node.lab.cluster, **section})


def update_settings(node, **settings):
    node.config.write_text(json.dumps(json.loads(node.config.read_text()) | settings, indent=2))


def share_hosts_file(nodes, folder):
    """Returns a file that they read as /etc/hosts."""
    path = folder / "hosts"
    path.touch()
    for node in nodes:
        node.wrapper = ["unshare", "--mount", "sh", "-c",
                        'mount --bind "$0" /etc/hosts && exec "$@"', path]
    return path


def launch(nodes, among=None, **section):
    """Start them with a list of nodes: among, or else themselves."""
    for node in nodes:
        configure(node, nodes=[each.member for each in among or nodes], **section)
        node.launch()


def form(nodes, **section):
    """Make a cluster of them; its master."""
    launch(nodes, **section)
    return await_cluster(nodes)


def listed(node):
    """What rillctl cluster says there, by address; nothing while the agent starts."""
    status, said = node.rillctl("cluster", "--json")
    lines = [line for line in said.splitlines() if not line.startswith("rillctl: ")]
    rows = map(json.loads, lines) if status == 0 else []
    return {row["listen"]: row for row in rows}


def await_heard(node, other):
    """Returns what node says of the other."""
    wait_until(lambda: "role" in listed(node).get(address(other), {}), START_SECONDS,
               f"{node.base} hears {other.base}")
    return listed(node)[address(other)]


def await_cluster(voters, others=(), dead=()):
    """All of these say that they are the members, and serve; returns the master."""
    nodes = [*voters, *others]
    expected = {address(node): node not in others for node in [*nodes, *dead]}

    def master_of(node):
        rows = {at: row for at, row in listed(node).items() if row["isMember"]}
        if {at: row["isVoter"] for at, row in rows.items()} != expected:
            return None
        roles = [rows[address(each)].get("role", "") for each in nodes]
        if sorted(roles) != ["master"] + ["replica"] * (len(nodes) - 1):
            return None
        return nodes[roles.index("master")]

    def agreed():
        master = master_of(nodes[0])
        return master and all(master_of(node) is master for node in nodes[1:]) and master

    master = wait_until(agreed, START_SECONDS, f"the members are {expected}")
    for node in nodes:
        await_accounts(node)
    return master


def command(node, *words):
    """What a command of rillctl says that must succeed."""
    status, said = node.rillctl(*words)
    assert status == 0, said
    return said


def refusal(node, *words):
    """What one says that must fail."""
    status, said = node.rillctl(*words)
    assert status != 0, said
    return said


def await_log(node, text):
    wait_until(lambda: text in node.output, START_SECONDS, f"{node.base} logs: {text}")


def gossip(node):
    """The members that /gossip has, by URL."""
    return {f"http://{each['externalHttpIp']}:{each['externalHttpPort']}": each
            for each in node.request("GET", "/gossip").json()["members"]}


def has(node, stream):
    return node.request("GET", f"/streams/{stream}/0").status == 200


def await_stream(nodes, stream):
    for node in nodes:
        wait_until(lambda: has(node, stream), START_SECONDS, f"{node.base} has {stream}")


def start_alone(node):
    """Without a "cluster" section, on the store that it has."""
    node.stop()
    node.configure([])
    node.start()
    await_accounts(node)


def write_alone(node, stream):
    """Give it a store with an event; it is down afterwards."""
    start_alone(node)
    node.store_event(stream, {})
    node.stop()


class Appender:
    """A client that appends to these nodes in turn, and repeats what fails."""

    STREAM = "appended"

    def __init__(self, nodes):
        self.nodes = [node.once for node in nodes]
        self.acknowledged = []  # event ids
        self.refused = []  # what no retry can mend
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run, daemon=True)

    def __enter__(self):
        self.thread.start()
        self.await_more()
        return self

    def __exit__(self, failure, *_):
        try:
            if failure is None:
                self.await_more()
        finally:
            self.stopping.set()
            self.thread.join()

    def run(self):
        event_id = str(uuid.uuid4())
        for node in itertools.cycle(self.nodes):
            if self.stopping.wait(BETWEEN_APPENDS_SECONDS):
                return
            try:
                answer = node.append(self.STREAM, {}, event_id=event_id, headers={
                    "ES-ExpectedVersion": str(len(self.acknowledged) - 1)})
            except (OSError, http.client.HTTPException):
                continue
            if answer.status == 201:
                self.acknowledged.append(event_id)
                event_id = str(uuid.uuid4())
            elif answer.status < 500:
                self.refused.append((node.base, answer.status, answer.body))

    def await_more(self):
        enough = len(self.acknowledged) + len(self.nodes) + 1
        wait_until(lambda: len(self.acknowledged) >= enough or self.refused, START_SECONDS,
                   "appends go on")
        assert self.refused == []

    def check(self, nodes):
        """Each has every acknowledged event once, in order."""
        from recorder import read_all  # here: tests/operations has a protobuf that it cannot load

        def ids(node):
            found = [event.event_id for event in read_all(node) if event.stream == self.STREAM]
            return found[:len(self.acknowledged)]

        for node in nodes:
            wait_until(lambda: ids(node) == self.acknowledged, START_SECONDS,
                       f"{node.base} has all that was acknowledged")
