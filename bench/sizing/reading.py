"""Reads whose data is in no cache: those of applications, and those of the web UI."""

import os
import pathlib
import random
import statistics
import time
from collections.abc import Iterator

from events import ADMIN, JSON, path
from load import Missing, figure
from sizing.shop_store import Order, ShopStore
from sizing.table import Figure

SAMPLES, ID_SAMPLES = 25, 3
PAGE, UI_PAGE = 20, 50
MAX_PAGE_MS = 1000
GROUPS = ["/subscriptions/%24ce-order/bench", "/subscriptions/%24all/bench"]


def feed(stream: str, *page: object) -> str:
    return path(stream, *(page or ("head", "backward", UI_PAGE))) + "?embed=body"


def time_cold(store: ShopStore, requests: list[str]) -> float:
    """Milliseconds for all, one after the other."""
    store.evict_files()
    begun = time.monotonic()
    for where in requests:
        store.get(where)
    return 1000 * (time.monotonic() - begun)


def count_disk_reads(folder: pathlib.Path) -> int:
    """Those of all processes: the kernel counts only bytes for each."""
    device = folder.stat().st_dev
    counters = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    if not counters.exists():
        raise Missing(f"the kernel counts no reads for the file system of {folder}")
    return int(counters.read_text().split()[0])


def sample_read(store: ShopStore, where: str) -> tuple[float, float, float]:
    """Reads from the disk, the worker's KiB of them, and milliseconds."""
    io = pathlib.Path(f"/proc/{store.worker_pids()[0]}/io")

    def look() -> tuple[int, float]:
        return count_disk_reads(store.folder), figure(r"read_bytes: (\d+)", io.read_text()) / 1024

    before, ms, after = look(), time_cold(store, [where]), look()
    return after[0] - before[0], after[1] - before[1], ms


def measure_reads(store: ShopStore) -> Iterator[Figure]:
    orders = [store.choose_order() for _ in range(SAMPLES)]
    positions = random.choices(range(store.count_events() - PAGE), k=SAMPLES)
    numbers = random.choices(range(store.count_entries("$ce-order") - PAGE), k=SAMPLES)
    for label, requests in {
            "a stream": [feed(each.stream, 0, "forward", PAGE) for each in orders],
            "a page of `$all`": [feed("$all", f"{n:016X}" * 2, "forward", PAGE) for n in positions],
            "a page of a category": [feed("$ce-order", n, "forward", PAGE) for n in numbers],
            "a page of a tag": [feed(f"$tag-{each.tag}", 0, "forward", PAGE) for each in orders],
    }.items():
        store.empty_caches()
        reads, kib, ms = map(statistics.median, zip(*(sample_read(store, r) for r in requests)))
        yield Figure(f"{label}: reads from disk", reads)
        yield Figure(f"{label}: their size", kib, " KiB")
        yield Figure(f"{label}: time", ms, " ms")
    yield Figure("events on that page of a tag", statistics.median(
        len(store.read(f"$tag-{each.tag}", 0, "forward", PAGE)) for each in orders))


def list_pages(order: Order) -> dict[str, list[str]]:
    """What the views of www/web/js/app.js ask for when they open."""
    node = ["/info", "/gossip", "/metrics", "/stats/history?seconds=3600", "/admin/backup",
            "/admin/default-password", "/projections/all-non-transient",
            feed("$all", 0, "forward", 1)]
    streams, categories = f"/streams?system=false&count={UI_PAGE}", "/indexes/categories?count=500"
    types = "/indexes/types?count=500"
    return {
        "overview": [*node, "/subscriptions", "/streams?order=recent&system=false&count=6"],
        "node": [*node, "/clients", "/admin/scavenge", "/admin/purge"],
        "recent streams": [f"{streams}&order=recent", categories],
        "streams by name": [f"{streams}&order=name&prefix=order-8", categories],
        "streams of a category": [f"{streams}&order=recent&prefix=payment-", categories],
        "streams with a type": [f"{streams}&order=recent&type=cartOpened", categories],
        "a stream": [feed(order.stream), types],
        "its metadata": [path(order.stream, "metadata"), path(order.stream, "access")],
        "an event": [feed(order.stream, 8, "forward", 2), "/indexes/tags",
                     feed(f"$bc-{order.correlation_id}", 0, "forward", UI_PAGE)],
        "`$all`": [feed("$all"), types],
        "`$all` until a time": [feed("$all") + f"&until={order.time}", types],
        "a category": [feed("$ce-order"), types],
        "categories": [categories, types, "/indexes/tags", "/projections/any"],
        "search box": ["/streams?prefix=order&count=8", "/indexes/categories?prefix=order&count=4",
                       "/indexes/types?prefix=order&count=4"],
        "groups": ["/subscriptions"],
        "a group": [f"{GROUPS[0]}/info", f"{GROUPS[0]}/parked"],
        "projections": ["/projections/any"],
        "users": ["/users/"]}


def measure_console(store: ShopStore) -> Iterator[Figure]:
    """Two groups have the whole store ahead of them."""
    pages = list_pages(store.choose_order())
    for group in GROUPS:
        answer = store.request("PUT", group, '{"startFrom": 0}', {**ADMIN, "Content-Type": JSON})
        assert answer.status in (201, 409), answer.body
    store.empty_caches()
    times = {name: time_cold(store, requests) for name, requests in pages.items()}
    print("  " + "; ".join(f"{name} {ms:,.0f} ms" for name, ms in times.items()))
    yield Figure("the slowest page of the web UI", max(times.values()), " ms", at_most=MAX_PAGE_MS)
    yield Figure("`/stats` and `/metrics`", time_cold(store, ["/stats", "/metrics"]), " ms")
    begun = time.monotonic()
    store.rillctl("status")
    yield Figure("`rillctl status`", 1000 * (time.monotonic() - begun), " ms")
    for group in GROUPS:
        store.request("DELETE", group, headers=ADMIN)


def time_search(store: ShopStore, order: Order) -> float:
    """Milliseconds to search the whole store."""
    store.evict_files()
    begun, where = time.monotonic(), f"/events/{order.event_id}"
    pages = [store.get(where).json()]
    while "from" in pages[-1]:
        pages.append(store.get(f"{where}?from={pages[-1]['from']}").json())
    assert [each["streamId"] for page in pages for each in page["events"]] == [order.stream]
    return 1000 * (time.monotonic() - begun)


def measure_find(store: ShopStore) -> Iterator[Figure]:
    orders = [store.choose_order() for _ in range(ID_SAMPLES)]
    store.empty_caches()
    yield Figure("finding an event by its id", max(time_search(store, each) for each in orders),
                 " ms", at_most=MAX_PAGE_MS)
