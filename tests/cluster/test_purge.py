"""Events are erased or deleted, and a purge leaves no byte of them on any node.

RILL_MARKED sets how many events there are, RILL_KILLS how many nodes are killed during
the purge, and RILL_SEED repeats the choices of an earlier run.
"""

import concurrent.futures
import json
import os
import random
import signal
import time

import pytest

import groups
from events import ADMIN, JSON, event, get, path, set_metadata, write
from lab import Lab
from members import Appender, await_cluster, update_settings
from node import START_SECONDS, wait_until
from recorder import read_all
from residue import MARK, files_with_mark, marked_event, plain_event
from stores import assert_sound, rillctl

MARKED = int(os.environ.get("RILL_MARKED", "10000"))
KILLS = int(os.environ.get("RILL_KILLS", "4"))
SEED = int(os.environ.get("RILL_SEED", random.SystemRandom().randrange(10**9)))
ROUTE = "/admin/purge"
PURGE_SECONDS = 180
BATCH = 50
GROUPS = 5  # of streams, one for each way to get rid of an event


@pytest.fixture(scope="module")
def cluster(cluster):
    """Caches are small, so that buffers are reused, and all logs would be kept."""
    for node in cluster.nodes:
        node.stop()
        update_settings(node, cache_mb=8, backup_log_mb=1024, scavenge_hours=0)
    cluster.start()
    return cluster


def erase(node, **what):
    answer = node.request("POST", "/admin/erase", json.dumps(what), {"Content-Type": JSON, **ADMIN})
    assert answer.status == 200, answer.body
    return answer.json()["events"]


class Customers:
    """Streams whose marked events lie among plain ones, which have to stay."""

    def __init__(self, name, dice):
        self.name, self.dice = name, dice
        self.plain = {}  # by stream: each event's id and data
        self.single = []  # the stream and number of events that are erased one by one
        self.tagged = 0

    def stream(self, kind, group):
        return f"{self.name}{kind}-{group}"

    def write_plain(self, node, stream, events):
        self.plain.setdefault(stream, {}).update(
            (e["eventId"], e["data"]) for e in events if "p" in e["data"])
        write(node, stream, events)

    def write_round(self, node, group):
        """4 * BATCH marked events, and one more."""
        dice = self.dice
        for kind in "deleted", "truncated", "erased":
            write(node, self.stream(kind, group), [
                marked_event(dice, metadata={"$correlationId": f"{MARK}{dice.randrange(999)}"})
                for _ in range(BATCH)])
        tags = [f"{self.name}:{MARK}", f"{MARK}:{dice.randrange(10**6)}"]
        mixed = [marked_event(dice, metadata={"$tags": tags}) if n % 2 else plain_event(dice)
                 for n in range(2 * BATCH)]
        self.write_plain(node, self.stream("mixed", group), mixed)
        self.tagged += BATCH
        stream = self.stream("single", group)
        self.single.append((stream, 2 * len(self.plain.get(stream, ()))))
        self.write_plain(node, stream, [marked_event(dice), plain_event(dice)])

    def write(self, node, count):
        for turn in range(count // (4 * BATCH)):
            self.write_round(node, turn % GROUPS)

    def forget(self, node):
        for group in range(GROUPS):
            assert node.request("DELETE", path(self.stream("deleted", group)),
                                headers={"ES-HardDelete": "true"}).status == 204
            set_metadata(node, self.stream("truncated", group), {"$tb": MARKED})
            assert erase(node, stream=self.stream("erased", group)) > 0
        assert erase(node, tag=f"{self.name}:{MARK}") == self.tagged
        for stream, number in self.single:
            assert erase(node, stream=stream, number=number) == 1

    def check(self, node):
        for stream, events in self.plain.items():
            found, size = {}, 200
            for first in range(0, 2 * len(events), size):
                page = get(node, path(stream, first, "forward", size) + "?embed=body").json()
                found.update((e["eventId"], json.loads(e["data"]))
                             for e in page["entries"] if not e.get("isRedacted"))
            assert found == events, stream


def report(lab):
    """The master's, or an empty one."""
    try:
        answer = lab.find_master().once.request("GET", ROUTE, headers=ADMIN)
    except (AttributeError, OSError):
        return {}
    return answer.json() if answer.status == 200 else {}


def await_purge(lab):
    wait_until(lambda: report(lab).get("isComplete"), PURGE_SECONDS, "all nodes have purged")


def fail_over(lab):
    former = lab.master
    former.crash()
    await_cluster([node for node in lab.nodes if node is not former], dead=[former])
    former.launch()
    lab.await_whole()


def kill_nodes(lab, dice, count):
    for _ in range(count):
        time.sleep(dice.uniform(0, 2))
        victim = dice.choice([*lab.nodes, lab.find_master() or lab.nodes[0]])
        victim.crash()
        victim.launch()
        lab.await_whole()


@pytest.mark.parametrize("kills", [0, KILLS])
@pytest.mark.fault_run
def test_no_byte_is_left_on_any_node_or_in_a_new_backup(healed, tmp_path, kills):
    print(f"RILL_SEED={SEED}")
    dice = random.Random(SEED + kills)
    customers = Customers(f"k{kills}", dice)
    appender = Appender(healed.nodes)
    appender.STREAM = f"appended-{kills}"
    with appender:
        customers.write(healed.master, MARKED // 2)
        assert rillctl(healed.master, "scavenge")[0] == 0  # which compacts
        fail_over(healed)
        customers.write(healed.master, MARKED // 2)
        customers.forget(healed.master)
        assert all(files_with_mark(node.store) for node in healed.nodes)
        assert healed.master.request("POST", ROUTE, headers=ADMIN).status == 202
        kill_nodes(healed, dice, kills)
        await_purge(healed)
    for n, node in enumerate(healed.nodes):
        assert rillctl(node, "backup", tmp_path / str(n))[0] == 0
        assert (files_with_mark(node.store), files_with_mark(tmp_path)) == ([], [])
    assert_sound(healed)
    appender.check(healed.nodes)
    for node in healed.nodes:
        customers.check(node)


def test_the_command_waits_for_a_node_that_falls_silent_while_it_purges(healed) -> None:
    """As one does whose store stays closed for seconds."""
    master, silent, earlier = healed.master, healed.followers[0], report(healed)["requested"]

    def states() -> dict[str, str]:
        answer = master.request("GET", ROUTE, headers=ADMIN)
        found = answer.json() if answer.status == 200 else {"nodes": []}
        return {node["url"]: node["state"] for node in found["nodes"] if found["requested"] != earlier}

    with concurrent.futures.ThreadPoolExecutor() as pool:
        command = pool.submit(rillctl, master, "purge")
        wait_until(lambda: states().get(silent.base) in ("purging", "complete"), PURGE_SECONDS, "it has begun")
        silent.machine.signal_all(signal.SIGSTOP)
        try:
            wait_until(lambda: set(states().values()) in ({"complete"}, {"complete", "away"}), PURGE_SECONDS, "the others have purged")
            concurrent.futures.wait([command], timeout=2)  # ten of its polls, at which it could give up
        finally:
            silent.machine.signal_all(signal.SIGCONT)
        assert command.result()[0] == 0, command.result()


@pytest.mark.fault_run
def test_a_node_that_was_away_purges_when_it_returns(healed):
    master, away = healed.master, healed.followers[0]
    write(master, "visitor", [marked_event(random.Random(SEED))])
    wait_until(lambda: "visitor" in {e.stream for e in read_all(away)}, START_SECONDS,
               "the replica has the event")
    away.stop()
    erase(master, stream="visitor")
    status, output, errors = rillctl(master, "purge")
    assert status == 75 and "a node is away" in errors
    assert f"{away.base}\taway" in output and output.count("complete") == 2
    assert [bool(files_with_mark(n.store)) for n in healed.nodes] == [
        n is away for n in healed.nodes]
    away.launch()
    await_purge(healed)
    assert files_with_mark(away.store) == []
    assert_sound(healed)


def test_a_deleted_group_leaves_its_tag_on_no_node(healed: Lab) -> None:
    master, tag = healed.master, f"mail:{MARK}"
    write(master, "tagged-1", [event(metadata={"$tags": [tag]})])
    groups.make(master, f"$tag-{tag}")
    assert master.request("DELETE", groups.group(f"$tag-{tag}"), headers=ADMIN).status == 200
    erase(master, tag=tag)
    assert rillctl(master, "purge")[0] == 0
    assert [files_with_mark(node.store) for node in healed.nodes] == [[]] * len(healed.nodes)
    assert_sound(healed)


def test_a_purge_changes_no_master_and_needs_no_recovery(healed: Lab) -> None:
    def recoveries() -> list[int]:
        return [node.output.count("recovered in") for node in healed.nodes]

    master, before = healed.master, recoveries()
    appender = Appender(healed.nodes)
    appender.STREAM = "appended-calmly"
    with appender:
        assert rillctl(master, "purge")[0] == 0
    assert (healed.find_master(), recoveries()) == (master, before)
    appender.check(healed.nodes)
