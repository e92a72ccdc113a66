"""A cluster under load, with kills, failovers and a failing bucket; then it loses all disks.

RILL_FAULTS and RILL_RESTORES say how many.  It prints how many seconds of appends were lost.
"""

import concurrent.futures
import contextlib
import datetime
import http.client
import os
import random
import signal
import threading
import time
import uuid

import pytest

from node import Node, children, noise, wait_until
from shipping import (SECONDS, Site, await_log, await_master, await_shipped, crash, ctl, lose_disk, read,
                      succeeded, values, write)

FAULTS = int(os.environ.get("RILL_FAULTS", 4))
RESTORES = int(os.environ.get("RILL_RESTORES", 4))


class Load:
    def __init__(self, nodes: list[Node]) -> None:
        self.nodes = nodes
        self.acked: dict[str, float] = {}  # when, by event id
        self.is_over = threading.Event()
        self.threads = [threading.Thread(target=self.append_on) for _ in range(3)]

    def append_on(self) -> None:
        while not self.is_over.wait(0.01):
            event_id = str(uuid.uuid4())
            length = 30_000 if random.random() < 0.03 else 200  # the journal packs whole blocks
            with contextlib.suppress(OSError, http.client.HTTPException):
                if random.choice(self.nodes).append(f"order-{random.randrange(50)}", {"v": noise(length)},
                                                    event_id=event_id).status == 201:
                    self.acked[event_id] = time.time()

    def await_more(self, n: int) -> None:
        wanted = len(self.acked) + n
        wait_until(lambda: len(self.acked) >= wanted, SECONDS, "appends go on")

    def __enter__(self) -> "Load":
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_) -> None:
        self.is_over.set()
        for thread in self.threads:
            thread.join()


def inject(kind: int, site: Site, load: Load, dice: random.Random) -> None:
    master = await_master(load.nodes)
    site.bucket.set_reachable(dice.random() < 0.5)
    load.await_more(dice.randrange(100))
    if kind < 2:
        victim = master if kind == 0 else dice.choice(load.nodes)
        crash(victim)
        load.await_more(30)
        victim.start()
    else:
        for pid in master.worker_pids() if kind == 2 else children(master.pid_of("rill-agent")):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
    site.bucket.set_reachable(True)
    load.await_more(100)


def ticks(line: dict) -> int:
    seconds, _, fraction = line["updated"].rstrip("Z").partition(".")
    return int(datetime.datetime.fromisoformat(seconds).timestamp()) * 10**7 + int(f"{fraction:0<7}")


def check_moment(site: Site, node: Node, events: list[dict], index: int) -> None:
    """By time, the rest of the commit comes too: its events are a tick apart."""
    by_time = index % 2 == 0
    done = site.try_restore(node, "--until", events[index]["updated" if by_time else "position"])
    assert done.returncode == 0, done.stdout + done.stderr
    while by_time and index + 1 < len(events) and ticks(events[index + 1]) == ticks(events[index]) + 1:
        index += 1
    node.start()
    assert read(node) == events[:index + 1]
    lose_disk(node)


@pytest.mark.fault_run
def test_random_moments_are_exact_and_a_lost_cluster_comes_back(site: Site, monkeypatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "100000")
    dice = random.Random(os.environ.get("RILL_SEED"))
    nodes = site.cluster()
    with Load(nodes) as load:
        for number in range(FAULTS):
            inject(number % 4, site, load, dice)
        safe = set(load.acked)
        events = read(master := await_master(nodes))
        await_shipped(master)
        load.await_more(dice.randrange(100, 400))
        for node in sorted(nodes, key=lambda node: node is not master):
            lose_disk(node)
    assert len(site.timelines()) == 1
    moments = [(site.new_node(), dice.randrange(10, len(events))) for _ in range(RESTORES)]
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda moment: check_moment(site, moment[0], events, moment[1]), moments))
    for node in nodes:
        node.launch()
    restored = {line["eventId"] for line in read(await_master(nodes))}
    assert safe <= restored
    lost = [when for event_id, when in load.acked.items() if event_id not in restored]
    print(f"lost {len(lost)} of {len(load.acked)} appends: {max(lost, default=0) - min(lost, default=0):.2f} s")


def test_a_majority_of_empty_nodes_waits_for_the_last_one(site: Site) -> None:
    nodes = site.cluster()
    write(master := await_master(nodes), "cart-1", 1)
    await_shipped(master)
    for node in nodes:
        lose_disk(node)
    for node in nodes[:2]:
        node.launch()
    await_log(nodes[0], "the restored backup is used only if none has a store")
    nodes[2].launch()
    write(master := await_master(nodes), "cart-1", 2)
    await_shipped(master)
    assert values(master, "cart-1") == [1, 2] and len(site.timelines()) == 2


def test_a_cluster_does_not_open_a_store_from_kurrentdb_to_anonymous_clients(site: Site) -> None:
    node = site.shipper()
    (node.data / "store/move.json").write_text("{}")
    write(node, "cart-1", 1)
    succeeded(ctl(node, "purge"))  # for a new snapshot
    lose_disk(node)
    nodes = site.launch_cluster()
    await_log(nodes[0], 'set "sign_in" on all members')
    for each in nodes:
        crash(each)
    master = await_master(site.cluster(sign_in="required"))
    assert values(master, "cart-1") == [1]
    assert master.request("GET", "/streams/cart-1").status == 401
