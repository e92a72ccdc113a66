"""Random indexes and events against Node.js, through kills and erasures.  Reads RILL_SEED and RILL_KILLS."""

import os
import signal
import time
from collections.abc import Callable

from events import ADMIN, await_accounts, event, write
from index_model import Model, await_projector
from node import Node, rillctl
from user_indexes import Index, field

SEED = os.environ.get("RILL_SEED", "1")
KILLS = int(os.environ.get("RILL_KILLS", "2"))


def crash(node: Node) -> None:
    os.killpg(node.process.pid, signal.SIGKILL)
    node.stop(signal.SIGKILL)
    node.start()
    await_accounts(node)


def assert_verifies(node: Node) -> None:
    status, said = rillctl(node.data / "run/rill.json", "verify")
    assert status == 0, said


def test_both_kinds_of_index_give_what_the_javascript_gives(node_factory: Callable) -> None:
    node, model = node_factory(projector=True, workers=2), Model(SEED)
    for _ in range(KILLS):
        await_projector(node)
        model.change(node, 8)
        time.sleep(model.chance.random())
        crash(node)
        model.check(node)
    assert model.compared > 0
    assert_verifies(node)


def test_compiled_conditions_give_what_the_javascript_gives(node_factory: Callable) -> None:
    node, model = node_factory(), Model(SEED)
    await_accounts(node)
    model.append(node, 100)
    for _ in range(150):
        source = f"rec => {model.condition(1)}"
        model.indexes.append(({"filter": source, "fields": []}, [Index(node).create(source).name]))
    model.check(node)
    assert model.compared > 1000


def test_a_long_history_gives_the_same_before_and_after_it_is_indexed(node_factory: Callable) -> None:
    node = node_factory()
    await_accounts(node)
    for first in range(0, 20000, 2000):
        write(node, "many", [event({"n": n % 10000}) for n in range(first, first + 2000)], ADMIN)
    index = Index(node).create("", field("n", kind="INT_32"))
    assert index.numbers(":9999") == index.numbers(":9999", back=True) == [9999, 19999]
    assert index.filled().numbers(":9999") == [9999, 19999]
    assert_verifies(node)
