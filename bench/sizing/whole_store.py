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
    yield Figure("events in the store that is copied", store.count_events())
    with tempfile.TemporaryDirectory(dir=store.folder, prefix="backup.") as folder:
        yield time_rillctl(store, "a full backup", "backup", folder)


def run_command(store: ShopStore, command: str, *arguments: object) -> dict:
    """It runs nodes of its own, which have the memory limit to themselves."""
    store.stop()
    said = run(*store.limited, sys.executable, HERE / "run", command, "--json", *arguments,
               env={**os.environ, "TMPDIR": str(store.folder)})
    return json.loads(said.splitlines()[-1])


def measure_move(store: ShopStore, events: int) -> Iterator[Figure]:
    result = run_command(store, "move-in", "--ahead", "--events", events, BUILD)
    yield rate("moving in from a folder", events, result["seconds"])
    yield Figure("its peak on the disk, against the folder",
                 result["peak_disk_bytes"] / result["folder_bytes"], at_most=1)
    yield Figure("the switch, after copying ahead", result["switch_seconds"], " s")
    yield Figure("the open chunk, which it copies", result["open_chunk_bytes"] / (1 << 20), " MiB")


def measure_member(store: ShopStore) -> Iterator[Figure]:
    events = store.count_events()
    result = run_command(store, "join", "--events", events, "--store", store.data / "store",
                         "--folder", store.folder)
    yield rate("a new member", events, result["seconds"])
