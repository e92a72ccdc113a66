"""Appends: alone, until a kill, and while events are removed."""

import json
import statistics
import time
from collections.abc import Callable, Iterator

import workloads
from events import ADMIN, JSON
from load import Missing
from parts import calls
from parts.grown_shop import file_bytes
from parts.growth import kill_all, restart
from processes import family
from sizing.shop_store import TIMEOUT_SECONDS, ShopStore
from sizing.table import Figure

SHORT_RUNS = 10  # of 10,000 appends
KILL_SECONDS = (9, 14, 19, 29)  # of appends: different moments between checkpoints
ALONE_SECONDS = 15
DELETERS = 32
DELETED_DIGITS = (3, 8, 1, 6, 4, 9)  # in which the numbers of all streams but orders end


def measure_appends(store: ShopStore) -> Iterator[Figure]:
    yield Figure("events, with those that measurements have added", store.count_events())
    start, step = store.reserve_events().start, max(1, store.million // 100)
    filled = store.last_million or workloads.fill(store, store.shop, start, start + store.million)
    yield Figure("appends, the last million", filled.rate, "/s")
    if store.progress.first_rate is not None:
        yield Figure("against the first", filled.rate / store.progress.first_rate, at_least=0.5)
    yield Figure("the slowest of that million", filled.slowest_ms, " ms")
    yield Figure("the slowest of 10,000", statistics.median(
        workloads.fill(store, store.shop, n, n + step).slowest_ms
        for n in store.reserve_events()[:SHORT_RUNS * step:step]), " ms", at_most=100)


def measure_start(store: ShopStore) -> Iterator[Figure]:
    store.stop()
    yield Figure("files without logs", file_bytes(store.data / "store") / 1e9, " GB")
    store.evict_files()
    yield Figure("start after a clean stop", restart(store), " s", at_most=1)
    times = []
    for seconds in KILL_SECONDS:
        with store.appending():
            time.sleep(seconds * store.progress.scale)
            kill_all(store, family(store.process.pid))
        times.append(restart(store))
    yield Figure("start after a kill amid appends", max(times), " s", at_most=10)


def amid_appends(store: ShopStore, jobs: dict[str, Callable[[], object]]) -> Iterator[Figure]:
    """One job after the other.  The appends before them warm the caches up, and are the baseline."""
    for _ in range(2):
        with store.appending() as finish:
            time.sleep(ALONE_SECONDS * store.progress.scale)
            alone = finish()
    for label, job in jobs.items():
        with store.appending() as finish:
            begun = time.monotonic()
            job()
            yield Figure(label, time.monotonic() - begun, " s", at_most=60)
            during = finish()
        yield Figure(f"{label}: appends, against their rate before", during.rate / alone.rate,
                     at_least=0.5)
        yield Figure(f"{label}: the slowest append", during.slowest_ms, " ms", at_most=1000)


def measure_erase(store: ShopStore) -> Iterator[Figure]:
    order = store.choose_order()

    def erase_and_purge() -> None:
        for opened in store.read(f"$tag-{order.tag}", 0, "forward", 1000):
            answer = store.request(
                "POST", "/admin/erase", json.dumps({"stream": opened["streamId"]}),
                {**ADMIN, "Content-Type": JSON}, TIMEOUT_SECONDS)
            assert answer.status == 200, answer.body
        store.rillctl("purge")
        assert store.read(order.stream, 0, "forward", 1)[0]["isRedacted"]

    return amid_appends(store, {"erasing a customer, and the purge": erase_and_purge})


def measure_scavenge(store: ShopStore) -> Iterator[Figure]:
    progress = store.progress
    if progress.deleted_tenths == len(DELETED_DIGITS):
        raise Missing("earlier runs have deleted all streams that this store can spare")
    first = DELETED_DIGITS[progress.deleted_tenths]
    streams = progress.millions * store.million // workloads.STREAM_EVENTS
    progress.deleted_tenths += 1
    store.save_progress()

    def scavenge() -> None:
        report = json.loads(store.rillctl("scavenge", "--json"))
        assert report["events"] > 0, report
        progress.scavenged += report["events"]
        store.save_progress()

    return amid_appends(store, {
        "deleting a tenth of the streams": lambda: calls.make(
            store.port, "shop-delete", 1, min(DELETERS, streams // 10), 0, 0, f"{first}..{streams}"),
        "the scavenge": scavenge})
