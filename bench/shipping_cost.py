"""What a continuous backup costs, with the shop's events and a real S3 server on this machine.

  appends     nodes without a backup, with a folder and with S3 take turns, so that all of
              them meet the same noise.  The S3 server gets only idle CPU time, since
              it would not share the node's cores in production
  offloaded   reads $all from the disk, and again with room for a tenth of the segments.
              Then it restores the whole store

Run tests/s3/install.sh first, and make tests/bench/calls.
"""

import argparse
import contextlib
import os
import pathlib
import secrets
import statistics
import time

import seaweed
import shipping
import workloads
from load import run
from node import BUILD, Node, wait_until
from parts.shop import read_once
from sizing.shop_store import ShopStore

TURN_EVENTS = 100_000


def measure_appends(top: pathlib.Path, backup: dict, millions: float) -> None:
    nodes = {"no backup": Node(top / "plain"), "S3": Node(top / "s3", **backup),
             "a folder": Node(top / "folder", **backup | {"backup_url": str(top / "bucket")})}
    rates: dict[str, list[float]] = {name: [] for name in nodes}
    with contextlib.ExitStack() as stack:
        for node in nodes.values():
            stack.callback(node.stop)
            node.start()
            if node.settings:
                shipping.await_shipped(node)
        for start in range(0, int(millions * 10**6), TURN_EVENTS):
            for name, node in nodes.items():
                rates[name].append(workloads.fill(node, workloads.shop(1), start, start + TURN_EVENTS).rate)
                time.sleep(1)  # for its checkpoint
                if node.settings:
                    shipping.await_shipped(node)
    for name, own in rates.items():
        ratios = [rate / plain for rate, plain in zip(own, rates["no backup"])]
        print(f"{name}: {statistics.harmonic_mean(own):,.0f}/s; median ratio {statistics.median(ratios):.3f}, "
              f"from {min(ratios):.2f} to {max(ratios):.2f}")


def segment_mb(node: Node) -> int:
    return sum(file.stat().st_size for file in shipping.segments(node)) >> 20


def measure_restore(store: ShopStore) -> None:
    """It has a million events to replay after the snapshot."""
    start = store.reserve_events().start
    workloads.fill(store, store.shop, start, start + store.million)
    shipping.await_shipped(store)
    events = store.count_events()
    store.stop()
    began = time.monotonic()
    print(run(BUILD / "store/rillctl", "restore", store.settings["backup_url"],
              "--key", store.settings["backup_key_file"], "--to", store.folder / "restored"))
    print(f"{events:,} events restored and verified in {time.monotonic() - began:.0f} s")


def measure_offloaded(top: pathlib.Path, backup: dict, millions: float) -> None:
    store = ShopStore(top, 1, [])
    with contextlib.ExitStack() as stack:
        stack.callback(store.stop)
        store.serve()
        store.grow(int(millions))
        events, limit = store.count_events(), segment_mb(store) // 10
        store.settings.update(backup)
        store.empty_caches()
        began = time.monotonic()
        shipping.await_shipped(store)
        print(f"{events:,} events uploaded in {time.monotonic() - began:.0f} s")
        print(f"with the caches as the upload left them: {read_once(store, 'all', events):,.0f}/s")
        store.empty_caches()
        print(f"with {segment_mb(store):,} MiB on the disk: {read_once(store, 'all', events):,.0f}/s")
        store.settings.update(local_segments_mb=limit)
        store.empty_caches()
        began = time.monotonic()
        wait_until(lambda: segment_mb(store) <= limit, shipping.SECONDS, "the rest is offloaded")
        print(f"offloaded in {time.monotonic() - began:.0f} s")
        store.empty_caches()
        print(f"with {segment_mb(store):,} MiB on the disk: {read_once(store, 'all', events):,.0f}/s")
        measure_restore(store)


def main() -> None:
    parts = {"appends": measure_appends, "offloaded": measure_offloaded}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("part", choices=parts)
    parser.add_argument("folder", type=pathlib.Path, help="a new one; it is kept")
    parser.add_argument("--millions", type=float, default=1)
    options = parser.parse_args()
    top = options.folder.resolve()
    (top / "weed").mkdir(parents=True)
    (top / "key").write_text(secrets.token_hex())
    os.environ.update(AWS_ACCESS_KEY_ID=seaweed.KEY_ID, AWS_SECRET_ACCESS_KEY=seaweed.SECRET, no_proxy="*")
    shipping.SECONDS = 3600
    weed = seaweed.Seaweed(top / "weed")
    try:
        if options.part == "appends":
            run("chrt", "--all-tasks", "--idle", "--pid", 0, weed.process.pid)
        parts[options.part](top, {"backup_url": f"s3://ready/rill?endpoint=http://127.0.0.1:{weed.port}",
                                  "backup_key_file": str(top / "key")}, options.millions)
    finally:
        weed.stop()
