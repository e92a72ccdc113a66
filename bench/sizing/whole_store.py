"""Jobs that go through every event."""

import json
import os
import sys
import tempfile
import time
from collections.abc import Iterator

from load import HERE, run
from node import BUILD
from sizing.shop_store import ShopStore
from sizing.table import Figure

MIN_RATE = 200_000


def rate(label: str, events: int, seconds: float) -> Figure:
    return Figure(label, events / seconds, "/s", at_least=MIN_RATE, must_scale=True)


def time_rillctl(store: ShopStore, label: str, *arguments: object) -> Figure:
    store.empty_caches()
    events, begun = store.count_events(), time.monotonic()
    store.rillctl(*arguments)
    return rate(label, events, time.monotonic() - begun)


def measure_verify(store: ShopStore) -> Iterator[Figure]:
    yield time_rillctl(store, "`verify`", "verify")


def measure_backup(store: ShopStore) -> Iterator[Figure]:
    with tempfile.TemporaryDirectory(dir=store.folder, prefix="backup.") as folder:
        yield time_rillctl(store, "a full backup", "backup", folder)


def run_script(store: ShopStore, label: str, script: str, *arguments: object) -> Figure:
    """It makes stores of its own, and has the memory limit to itself."""
    store.stop()
    said = run(*store.limited, sys.executable, HERE / script, "--json", *arguments,
               env={**os.environ, "TMPDIR": str(store.folder)})
    result = json.loads(said.splitlines()[-1])
    print(f"  {result}")
    return rate(label, result["events"], result["seconds"])


def measure_move(store: ShopStore, events: int) -> Iterator[Figure]:
    yield run_script(store, "moving in from a folder", "move_in.py", "--events", events, BUILD)


def measure_member(store: ShopStore, events: int) -> Iterator[Figure]:
    yield run_script(store, "a new member", "join.py", "--events", events, "--folder", store.folder)
