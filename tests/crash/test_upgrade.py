"""A store that an earlier release wrote gets its indexes while it serves, and
while the agent that makes them is killed again and again.

RILL_FIRST_RELEASE is the build folder of Rill 0.1, the only release without indexes.
"""

import os
import re
import shutil
import signal

from events import ATOM, event, get, path, post, write
from node import START_SECONDS, Node, wait_until
from skips import machine_cannot

RELEASED = os.environ.get("RILL_FIRST_RELEASE")
KILLS = int(os.environ.get("RILL_KILLS", "5"))
BATCHES, BATCH = 10, 10000


def fill_released(data):
    node = Node(data, build=RELEASED)
    node.start()
    for n in range(BATCHES):
        write(node, f"order-{n % 7}", [event() for _ in range(BATCH)])
    assert node.stop() == 0, node.output


def titles(node):
    """Of all events of the category; None while it is not complete."""
    found, at = [], 0
    while True:
        page = get(node, path("$ce-order", at, "forward", 4096), ATOM)
        if page.status == 503:
            return None
        assert page.status == 200, page.body
        entries = page.json()["entries"]
        if not entries:
            return found
        found += [entry["title"] for entry in reversed(entries)]
        at += len(entries)


def start_with(node, store):
    """Start it with this store in place of its own, which it has not seen."""
    node.write_configuration()
    shutil.rmtree(node.data / "store")
    store.rename(node.data / "store")
    node.start_agent()
    node.start_front()
    wait_until(node.answers, START_SECONDS, "the node answers")


def reached(node):
    """How far the indexes are; beyond all positions when they are complete."""
    answer = get(node, path("$ce-order"), ATOM)
    if answer.status == 200:
        return 2 * BATCHES * BATCH
    told = re.search(rb"have reached position (\d+) of \d+", answer.body)
    return int(told[1]) if told else 0


def append(node):
    """Until it is acknowledged: a kill may take the worker along."""
    events = [event()]
    wait_until(lambda: post(node, path("order-new"), events).status == 201,
               START_SECONDS, "an event is taken")


def kill_amid_work(node, before):
    """What was done before the append is on the disk with it."""
    at = wait_until(lambda: max(reached(node) - before, 0), START_SECONDS,
                    "they go on")
    append(node)
    custodian, = wait_until(node.custodian_pids, START_SECONDS,
                            "there is an agent")
    os.kill(custodian, signal.SIGKILL)
    return before + at


def test_an_older_store_gets_its_indexes_whatever_dies(parts, tmp_path):
    if RELEASED is None:
        machine_cannot("upgrade: RILL_FIRST_RELEASE names no build of Rill 0.1")
    fill_released(tmp_path / "released")
    start_with(parts, tmp_path / "released/store")
    at = 0
    for _ in range(KILLS):
        at = kill_amid_work(parts, at) if at <= BATCHES * BATCH else at
    wanted = [f"{n // 7 * BATCH + i}@order-{n % 7}"
              for n in range(BATCHES) for i in range(BATCH)]
    wanted += [f"{n}@order-new" for n in range(KILLS)]
    found = wait_until(lambda: titles(parts), START_SECONDS,
                       "the category is complete")
    assert found == wanted
    status, said = parts.rillctl("verify")
    assert status == 0, said
