"""What befalls a cluster: faults at random, several at a time, each undone.

They come in rounds.  The faults of a round begin within a moment of each other, and
most last less than a second; together they may well take the majority away.  After the
round, appends must be acknowledged again before the next one begins.

The seed decides the rounds, the times and the dice of each fault.  Which node is master
or free just then is up to the machine, so a seed repeats a run only roughly.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import json
import os
import random
import signal
import threading
import time
import uuid

import damage
from fault_lab import (Processes, ask_agent, has_stream, latest_master, master_file,
                       seconds_until, voters, why_not_whole)
from lab import AGENT_PORT, ClusterNode, signal_pid
from links import Links
from long_links import TUN, long_links
from node import START_SECONDS
from wallclock import CACHE_SECONDS, forget_the_dead

AT_ONCE = (2, 5)  # faults in a round
SPREAD_SECONDS = 0.5  # within which they begin
LASTING_SECONDS = (0.05, 0.9)
WATCH_SECONDS = 2  # for what a fault is aimed at
STANDSTILL_SECONDS = 6  # a process that hangs for so long counts as dead
START_UP_SECONDS = 5  # the same, if a node has to start first
BALLAST = json.dumps("x" * 400_000)

# What runs on a node; "keeper" starts a worker again.
PROGRAMS = ["agent", "custodian", "worker", "keeper", "lighttpd", "gateway"]

# weight: how often it is in the deck.  needs: "disk", "clock", "tun" or None.  is_change:
# it takes a vote away, so the cluster must be whole before, and a round has only one.
# is_aimed: it needs a master, so it begins before the others of its round.
Kind = collections.namedtuple("Kind", "weight needs is_change is_aimed")
KINDS = {}


def kind(weight=1, needs=None, is_change=False, is_aimed=False):
    def register(method):
        KINDS[method.__name__] = Kind(weight, needs, is_change, is_aimed)
        return method
    return register


def watch(claim, seconds=WATCH_SECONDS):
    """The value of claim() as soon as it is true; None if it never is."""
    end = time.monotonic() + seconds
    while not (value := claim()) and time.monotonic() < end:
        time.sleep(0.002)
    return value or None


def signal_all(pids, how):
    for pid in pids:
        signal_pid(pid, how)


def content(path):
    try:
        return path.read_bytes()
    except OSError:
        return None


class Fault:
    """One fault.  The method of its kind makes it, lets it last, and undoes it.

    A method returns the name to count it by, if that is another: what it was aimed at
    did not come about.
    """

    def __init__(self, nemesis, name, seed):
        self.nemesis, self.name = nemesis, name
        self.lab, self.load, self.nodes = nemesis.lab, nemesis.load, nemesis.lab.nodes
        self.processes, self.random = nemesis.processes, random.Random(seed)
        self.shuffled = self.random.sample(self.nodes, len(self.nodes))
        self.is_at_master = self.random.random() < 0.5
        self.held = contextlib.ExitStack()

    def make(self):
        time.sleep(0 if KINDS[self.name].is_aimed else self.random.uniform(0, SPREAD_SECONDS))
        with self.held:
            counted = getattr(self, self.name)() or self.name
            self.tell("is over")
        return counted

    def tell(self, what, *nodes):
        self.nemesis.tell(" ".join([f"{self.name}: {what}", *(n.data.name for n in nodes)]))

    def last(self, share=1):
        time.sleep(share * self.random.uniform(*LASTING_SECONDS))

    def order(self, master=False):
        """The nodes in the order of preference: the master first, or as often last."""
        found, is_first = latest_master(self.nodes), master or self.is_at_master
        return sorted(self.shuffled, key=lambda node: (node is found) != is_first)

    def take(self, count=1, master=False, part="machine"):
        """Nodes that no other fault has, or whose disks none has, for this one.  With
        master the first is that, also if it has to be waited for."""
        def choose(free):
            order = self.order(master)
            nodes = [node for node in order if node in free][:count]
            return len(nodes) == count and (not master or nodes[0] is order[0]) and nodes

        return self.held.enter_context(self.nemesis.claim(part, choose))

    def others(self, node):
        return [other for other in self.nodes if other is not node]

    def minority(self):
        return self.random.randint(1, len(self.nodes) // 2)

    def majority(self):
        return self.random.randint(len(self.nodes) // 2 + 1, len(self.nodes))

    # Processes

    def send(self, program, how):
        """To one process of that program; returns its pid."""
        node, = self.take()
        pids = watch(lambda: self.processes[node].of(program), START_SECONDS)
        assert pids, f"node {node.data.name} has no {program}"
        self.tell(f"{how.name} for the {program} of", node)
        signal_pid(pid := self.random.choice(pids), how)
        return pid

    @kind(2)
    def kill_agent(self):
        self.send("agent", signal.SIGKILL)

    @kind(2)
    def kill_custodian(self):
        self.send("custodian", signal.SIGKILL)

    @kind(2)
    def kill_worker(self):
        self.send("worker", signal.SIGKILL)

    @kind()
    def kill_keeper(self):
        self.send("keeper", signal.SIGKILL)

    @kind()
    def kill_gateway(self):
        self.send("gateway", signal.SIGKILL)

    @kind()
    def kill_lighttpd(self):
        """With what it has started, which shares its control group."""
        node, = self.take()
        self.tell("at", node)
        node.remove_worker_sockets()
        signal_all([pid for program in ("lighttpd", "keeper", "worker")
                    for pid in self.processes[node].of(program)], signal.SIGKILL)

    @kind()
    def stop_agent(self):
        self.send("agent", signal.SIGTERM)

    @kind()
    def step_down(self):
        node = self.order(master=True)[0]
        self.tell(f"{ask_agent(node, 1, command='step_down')} at", node)

    @kind(2)
    def pause_process(self):
        pid = self.send(self.random.choice(PROGRAMS + ["custodian"]), signal.SIGSTOP)
        self.last()
        if self.nemesis.is_long and self.random.random() < 0.03:
            time.sleep(STANDSTILL_SECONDS)
        signal_pid(pid, signal.SIGCONT)

    # Machines

    def stop_all(self, nodes):
        pids = [pid for node in nodes for pid in self.processes[node].all()]
        signal_all(pids, signal.SIGSTOP)
        return pids

    def freeze(self, *nodes):
        """Returns what wakes them."""
        pids = self.stop_all(nodes)
        self.tell("paused", *nodes)
        return lambda: (signal_all(pids, signal.SIGCONT), self.tell("woken", *nodes))

    def put_down(self, *nodes, is_power_cut=False):
        """All their processes die in the same moment."""
        pids = self.stop_all(nodes)
        self.tell("down", *nodes)
        for node in nodes:
            for kept in (node.agent, node.front, node.gateway):
                kept.stopping.set()
        signal_all(pids, signal.SIGKILL)
        for node in nodes:
            node.crash()
        for node in nodes if is_power_cut else ():
            self.tell(f"{node.disk.lose_power(self.random)} were unflushed at", node)

    def bring_up(self, *nodes):
        self.tell("up", *nodes)
        for node in nodes:
            node.launch()

    def bring_up_before(self, master, nodes):
        """The old master follows when there is a new one.  False: there was none."""
        since = time.time_ns()
        self.bring_up(*nodes)
        is_replaced = watch(lambda: (new := latest_master(self.others(master))) and
                            master_file(new)[0] > since, START_UP_SECONDS)
        self.bring_up(master)
        return bool(is_replaced)

    @kind(2)
    def crash(self, count=1, is_power_cut=False):
        nodes = self.take(count)
        self.put_down(*nodes, is_power_cut=is_power_cut)
        self.last(0.5)
        self.bring_up(*nodes)

    @kind(needs="disk")
    def power_cut(self):
        self.crash(self.minority(), is_power_cut=True)

    @kind(2, needs="disk", is_aimed=True)
    def power_cut_of_majority(self):
        """Half of the time the master comes back last, so that the replicas' disks must
        have all that was acknowledged."""
        if not self.is_at_master:
            self.crash(self.majority(), is_power_cut=True)
            return
        master, *others = self.take(self.majority(), master=True)
        self.put_down(master, *others, is_power_cut=True)
        self.bring_up_before(master, others)

    @kind(2)
    def pause_machine(self):
        wake = self.freeze(*self.take(self.minority()))
        self.last()
        wake()

    @kind(2, is_aimed=True)
    def pause_in_election(self):
        """The master is paused until another node has voted, or has won.  Then that one
        is paused, and the old master goes on."""
        master, = self.take(master=True)
        others = self.others(master)
        look = self.random.choice([lambda node: content(node.store / "raft/state"),
                                   lambda node: master_file(node)[1] == "master"])
        before = {node: look(node) for node in others}
        wake_master = self.freeze(master)
        moved = watch(lambda: [node for node in others if look(node) != before[node]])
        wake = self.freeze(*(moved or [])[:1])
        wake_master()
        self.held.close()
        self.last()
        wake()
        return None if moved else "pause_machine"

    @kind(is_aimed=True)
    def replica_away(self):
        """Replicas miss one append.  The master dies, and they come back first."""
        master, *away = self.take(len(self.nodes) // 2 + 1, master=True)
        with self.load.held():
            self.put_down(*away)
            missed = watch(lambda: self.load.append(master.host, "missed"), 1)
            self.put_down(master)
            is_replaced = self.bring_up_before(master, away)
        return None if missed and is_replaced else "crash"

    # The network between the agents

    def cut(self, senders, receivers, both_ways=False, port=None):
        pairs = [(a.machine, b.machine) for a in senders for b in receivers if a is not b]
        if both_ways:
            pairs += [pair[::-1] for pair in pairs]
        with self.nemesis.links.cut(pairs, port):
            self.tell(" ".join(["from", *(node.data.name for node in senders), "to"]),
                      *receivers)
            self.last(1.5)

    def halves(self):
        nodes, count = self.order(), self.minority()
        return self.random.sample([nodes[:count], nodes[count:]], 2)

    @kind(2)
    def split_agents(self):
        self.cut(*self.halves(), both_ways=True)

    @kind()
    def cut_link(self):
        """Two do not hear each other, and the others hear both."""
        one, other, *_ = self.order()
        self.cut([one], [other], both_ways=True)

    @kind(3)
    def cut_one_way(self):
        """Packets, or only connections, get through in one direction."""
        self.cut(*self.halves(), port=self.random.choice([None, AGENT_PORT]))

    @kind(2, needs="tun", is_aimed=True)
    def long_link(self) -> None:
        """Between two halves, or between all: then several transactions are in flight."""
        self.take(len(self.nodes), part="link")
        pairs = self.random.choice([itertools.product(*self.halves()),
                                    itertools.combinations(self.nodes, 2)])
        round_trip_ms = self.random.choice([20, 20, 80])
        # `ip` runs on the machines, where another fault would kill it.
        with self.nemesis.claim("machine", lambda free: free == self.nodes and free):
            self.held.enter_context(
                long_links([(a.machine, b.machine) for a, b in pairs], round_trip_ms))
        self.tell(f"round trips of {round_trip_ms} ms")
        time.sleep(SPREAD_SECONDS)
        self.last(1.5)

    # Disks and clocks

    def take_disk(self):
        node, = self.take(part="disk")
        self.tell("at", node)
        return node.disk

    @kind(2, needs="disk")
    def full_disk(self):
        disk = self.take_disk()
        disk.set_full(True)
        self.last(1.5)
        disk.set_full(False)

    @kind(2, needs="disk")
    def slow_disk(self):
        disk = self.take_disk()
        disk.delay_flushes(self.random.choice([20, 100, 400]))
        self.last(1.5)
        disk.delay_flushes(0)

    @kind(needs="disk")
    def hung_disk(self):
        with self.take_disk().hung():
            self.last(1.5)

    @kind(needs="disk")
    def failing_disk(self):
        call, error = self.random.choice([("pwrite", "ENOSPC"), ("fdatasync", "EIO")])
        with self.take_disk().armed("", call, error, 1, times=self.random.choice([1, 20])):
            self.last()

    @kind(2, needs="clock")
    def clock_jump(self):
        """It is set right again after a later round."""
        node, = self.take(part="clock")
        seconds = self.random.choice([-86400, -60, -2, 2, 60, 86400])
        self.tell(f"{seconds:+d} s at", node)
        node.clock.set(seconds)
        self.nemesis.jumped[node] = time.monotonic()

    # Flipped bits and old snapshots.  Each may cost a node its vote, like a wiped disk.

    def flip_among(self, node: ClusterNode, extents: list[damage.Extent]) -> str | None:
        if not extents:
            return "crash"
        extent = self.random.choice(extents)
        size = self.random.choice([extent.size, min(extent.size, damage.OVERHEAD)])
        extent.flip(bit := self.random.randrange(8 * size))
        node.disk.settle()
        self.tell(f"bit {bit} from byte {extent.offset} of {extent.path.name} at", node)
        return None

    @kind(2, needs="disk", is_change=True)
    def flip_in_log(self) -> str | None:
        """In the last entry, in one that the tables may lack, or in any."""
        node, = self.take()
        self.put_down(node, is_power_cut=self.random.random() < 0.7)
        records = damage.log_records(node.store)
        counted = self.flip_among(node, records[self.random.choice([-1, -10, 0]):])
        self.bring_up(node)
        return counted

    @kind(needs="disk", is_change=True, is_aimed=True)
    def flip_in_bare_majority(self) -> str | None:
        """Replicas miss an append, and all others lose their power.  One of those has a
        bit flipped in that entry, and comes back first, with the ones that lack it."""
        master, node, *others = self.take(len(self.nodes), master=True)
        away, rest = others[:len(self.nodes) // 2], [master, *others[len(self.nodes) // 2:]]
        stream = f"missed-{uuid.uuid4()}"
        with self.load.held():
            self.put_down(*away)
            watch(lambda: self.load.append(master.host, stream), 1)
            self.put_down(node, *rest, is_power_cut=True)
        counted = self.flip_among(node, [each for each in damage.log_records(node.store)[-20:]
                                         if stream.encode() in each.read()])
        since = time.time_ns()
        self.bring_up(node, *away)
        watch(lambda: (new := latest_master([node, *away])) and master_file(new)[0] > since)
        self.bring_up(*rest)
        return counted

    @kind(needs="disk", is_change=True)
    def flip_in_vote(self) -> None:
        node, = self.take()
        self.put_down(node, is_power_cut=self.random.random() < 0.7)
        self.flip_among(node, damage.vote_slots(node.store))
        self.bring_up(node)

    def replicate_to(self, nodes: list[ClusterNode]) -> bool:
        """Append an event; whether all these nodes have applied it in time."""
        stream = f"barrier-{uuid.uuid4()}"

        def has_arrived() -> bool:
            self.load.append(self.random.choice(nodes).host, stream)
            time.sleep(0.05)
            return all(has_stream(node, stream) for node in nodes)

        return bool(watch(has_arrived, START_UP_SECONDS))

    @kind(3, needs="disk", is_change=True)
    def old_snapshot(self) -> str | None:
        """A data folder goes back by a moment, or to this fault's last visit.  The node
        cannot know, and may vote for any other.  So that no event may be lost by that,
        all others must first have what it confirmed."""
        node, = self.take()
        snapshot = node.data / "snapshot"
        self.put_down(node, is_power_cut=self.random.random() < 0.5)
        if not snapshot.exists() or self.random.random() < 0.3:
            damage.take_snapshot(node.store, snapshot)
            self.bring_up(node)
            self.replicate_to([node])
            self.put_down(node)
        if is_safe := self.replicate_to(self.others(node)):
            damage.swap_with_snapshot(node.store, snapshot)
            node.disk.settle()
            self.tell("set back", node)
        self.bring_up(node)
        return None if is_safe else "crash"

    # Copies and members

    def empty(self, node):
        self.put_down(node)
        node.wipe()
        node.disk.settle()
        self.tell("wiped", node)

    def outrun(self, master):
        """Append until the master's log no longer has what was its end.  False: other
        faults were in the way."""
        newest = max(master.store.glob("raft/*.log"))

        def is_gone():
            if not self.load.append(master.host, "ballast", BALLAST):
                time.sleep(0.05)
            return watch(lambda: not newest.exists(), 0.05)

        return watch(is_gone)

    @kind(needs="disk", is_change=True)
    def wipe(self):
        node, = self.take()
        self.empty(node)
        self.bring_up(node)

    @kind(2, needs="disk", is_change=True, is_aimed=True)
    def kill_during_copy(self):
        """A replica needs a copy, since it was wiped or has missed too much.  It dies or
        loses its power while the copy comes or is put in place, or the master dies."""
        master, node = self.take(2, master=True)
        can_outrun = self.lab.cluster["log_keep_mb"] == 1
        is_wiped = self.random.random() < 0.5 or not can_outrun
        (self.empty if is_wiped else self.put_down)(node)
        # A wiped node needs no copy while the master's log has its beginning.
        needs_copy = is_wiped and not any(master.store.glob(f"raft/{'0' * 19}?.log"))
        needs_copy = needs_copy or can_outrun and self.outrun(master)
        self.bring_up(node)
        stage = self.random.choice(["*", "complete", "moving"])
        if not (needs_copy and watch(lambda: any(node.store.glob("copy/*")), START_UP_SECONDS)):
            return "wipe" if is_wiped else "crash"
        watch(lambda: any(node.store.glob(f"copy/{stage}")), 1)
        self.tell(f"copy/ has {sorted(path.name for path in node.store.glob('copy/*'))} at", node)
        time.sleep(self.random.choice([0, 0.01, 0.1]) * self.random.random())
        victim = self.random.choice([node, node, master])
        self.put_down(victim, is_power_cut=self.random.random() < 0.6)
        self.bring_up(victim)
        return None if is_wiped else "kill_during_copy_over_old_store"

    @kind(2, needs="disk", is_change=True, is_aimed=True)
    def kill_during_change(self):
        """A node is removed, loses its vote, or is added again, and the master or that
        node dies meanwhile.  After the round the node is added, until it votes."""
        master, other = self.take(2, master=True)
        node = self.nemesis.to_add = self.random.choice([master, other, other])
        address = node.member["listen"]
        request = self.random.choice([{"command": "remove"},
                                      {"command": "add", "votes": False}])
        if self.random.random() < 0.5:
            self.tell(f"{request}: {ask_agent(master, 1, address=address, **request)} for", node)
            request = {"command": "add", "votes": True}
        custodians = {each: self.processes[each].of("custodian") for each in (master, node)}
        victim = self.random.choice([master, master, node])
        self.tell(f"{request} for", node)
        killer = threading.Timer(self.random.choice([0.003, 0.03]) * self.random.random(),
                                 signal_all, [custodians[victim], signal.SIGKILL])
        killer.start()
        answer = ask_agent(master, 1, address=address, **request)
        killer.join()
        self.tell(f"{answer}; killed the custodian of", victim)
        if self.random.random() < 0.5:
            self.put_down(victim, is_power_cut=True)
            self.bring_up(victim)


class Nemesis:
    """Makes faults, and counts them.

    Within so many seconds after a round, appends must be acknowledged, and the cluster
    must be whole if that is waited for.
    """

    def __init__(self, lab, load, seed, seconds=START_SECONDS):
        self.lab, self.load, self.seconds = lab, load, seconds
        self.random = random.Random(f"{seed}/faults")
        self.links = Links([node.machine for node in lab.nodes])
        self.processes = {node: Processes(node) for node in lab.nodes}
        has = {None: True, "disk": all(hasattr(node, "disk") for node in lab.nodes),
               "clock": all(node.has_clock for node in lab.nodes),
               "tun": os.access(TUN, os.R_OK | os.W_OK)}
        self.kinds = [name for name, k in KINDS.items() if has[k.needs]]
        self.deck = []  # all are dealt before any comes again
        self.is_long = False
        self.counts = collections.Counter()
        self.waits = collections.defaultdict(list)  # seconds, by what was waited for
        self.claimed, self.released = set(), threading.Condition()
        self.jumped = {}  # node: when
        self.to_add = None  # a node that was told to leave
        self.ended = None  # when the last round did; None: it has been whole since
        self.timeline = lab.folder / "faults.log"

    def tell(self, text):
        now = time.time()
        with open(self.timeline, "a", encoding="utf-8") as log:
            log.write(f"{time.strftime('%H:%M:%S', time.gmtime(now))}.{int(now % 1 * 1000):03} "
                      f"{time.monotonic():.3f} {text}\n")

    @contextlib.contextmanager
    def claim(self, part, choose):
        """The nodes that choose() picks of those whose part is free, as soon as it does."""
        with self.released:
            nodes = self.released.wait_for(lambda: choose(
                [node for node in self.lab.nodes if (node, part) not in self.claimed]))
            self.claimed |= (mine := {(node, part) for node in nodes})
        try:
            yield nodes
        finally:
            with self.released:
                self.claimed -= mine
                self.released.notify_all()

    def deal(self, most):
        """The kinds of a round."""
        names, size = [], min(most, self.random.randint(*AT_ONCE))
        while len(names) < size:
            if not self.deck:
                self.deck = [name for name in self.kinds
                             for _ in range(KINDS[name].weight if self.is_long else 1)]
                self.random.shuffle(self.deck)
            if sum(KINDS[name].is_change for name in [*names, self.deck[-1]]) > 1:
                break
            names.append(self.deck.pop())
        return names

    def run(self, seconds=0, faults=0):
        """For so long, or so many; with neither, each kind once."""
        self.is_long = bool(seconds or faults)
        end = time.monotonic() + seconds
        faults = faults or (float("inf") if seconds else len(self.kinds))
        # Programs end with the thread that started them, so these stay with the lab.
        self.lab.threads = concurrent.futures.ThreadPoolExecutor(max(AT_ONCE))
        with contextlib.closing(self.links):
            while not self.load.troubles and (left := faults - self.counts.total()) > 0:
                self.round(self.deal(left))
                if seconds and time.monotonic() > end:
                    break
        self.set_clocks_right(0)
        self.await_whole()

    def round(self, names):
        if any(KINDS[name].is_change for name in names):
            self.await_whole()
        self.tell(f"--- {' '.join(names)}")
        faults = [Fault(self, name, self.random.getrandbits(64)) for name in names]
        made = [self.lab.threads.submit(fault.make) for fault in faults]
        concurrent.futures.wait(made)
        self.counts.update(each.result() for each in made)
        self.ended = time.monotonic()
        self.set_clocks_right(2 * CACHE_SECONDS)
        if self.to_add:
            self.await_whole()
            return
        self.load.await_progress(self.seconds)
        self.tell("appends are acknowledged")
        self.waits["appends"].append(time.monotonic() - self.ended)

    def set_clocks_right(self, after_seconds):
        for node, when in list(self.jumped.items()):
            if time.monotonic() >= when + after_seconds:
                self.tell(f"the clock is right at {node.data.name}")
                node.clock.set(0)
                del self.jumped[node]
        forget_the_dead()

    def why_not_whole(self):
        if self.to_add and (master := latest_master(self.lab.nodes)):
            address = self.to_add.member["listen"]
            if address not in voters(master):
                answer = ask_agent(master, command="add", address=address, votes=True)
                self.tell(f"add {address}: {answer}")
        why = why_not_whole(self.lab) or self.load.why_no_append(self.lab.nodes)
        self.tell(why or "whole")
        return why

    def await_whole(self):
        """The time counts from the end of the last fault.  The clients are held: on a busy
        machine, asking all nodes beside their threads takes seconds."""
        if self.ended is None:
            return
        with self.load.held():
            taken = seconds_until(self.why_not_whole, self.seconds, "whole", self.ended)
        self.waits["whole"].append(taken)
        self.ended = self.to_add = None
