"""How fast connectors catch up, beside COPY and kcat, and their latency once they are live.

DATA is the folder of a stopped node with the events to deliver; the run appends to it.  KIND is
postgres, kafka or webhooks.  Everything has default settings, and runs on this machine.
"""

import argparse
import contextlib
import pathlib
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator

from connectors import Connector, Receiver
from destinations import Destination, Kafka, Postgres, output_of
from events import started
from node import Node

LIVE_EVENTS = 200


@contextlib.contextmanager
def running(node: Node, settings: dict, start: str) -> Iterator[Connector]:
    connector = Connector(node)
    connector.do("POST", "", {"settings": settings})
    try:
        yield connector.start(start)
    finally:
        connector.stop()
        connector.do("DELETE")


def catch_up(node: Node, settings: dict) -> tuple[int, float]:
    """Events, and their rate.  A shorter interval shows the end sooner; while it is behind, that changes nothing."""
    began = time.monotonic()
    with running(node, {**settings, "autocommit:interval": 500}, "/start/0") as connector:
        while connector.status["lag"] > 0:
            time.sleep(0.2)
        seconds = time.monotonic() - began
        connector.stop()
        return (events := connector.status["delivered"]), events / seconds


def rate_of(events: int, work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return events / (time.monotonic() - began)


def print_latency(node: Node, settings: dict, arrivals: Callable[[], list[float]]) -> None:
    """From just before each append is sent."""
    sent = []
    with running(node, settings, "/start") as connector:
        connector.await_status(state="CONNECTOR_STATE_RUNNING")
        time.sleep(2)
        for n in range(LIVE_EVENTS):
            sent.append(time.time())
            connector.append({"n": n, "text": "x" * 800})
            time.sleep(0.03)
        delays = sorted(1000 * (end - start) for start, end in zip(sent, arrivals(), strict=True))
    print(f"  live: median {statistics.median(delays):.1f} ms, 99th percentile {delays[-2]:.1f} ms")


def postgres(node: Node) -> None:
    with Postgres() as server:
        events, rate = catch_up(node, {**server.settings, "table": "delivered"})
        server.rows(f"COPY delivered TO '{server.folder}/rows'; TRUNCATE delivered")
        server.rows("CHECKPOINT")
        peer = rate_of(events, lambda: server.rows(f"COPY delivered FROM '{server.folder}/rows'"))
        print(f"PostgreSQL: {events} events at {rate:,.0f}/s; COPY {peer:,.0f}/s; ratio {rate / peer:.2f}")
        for sql in ("DROP TABLE delivered", "ALTER SYSTEM SET track_commit_timestamp = on", "CHECKPOINT"):
            server.rows(sql)
        server.stop()
        server.start()
        print_latency(node, {**server.settings, "table": "live"}, lambda: [*map(float, server.rows(
            "SELECT extract(epoch FROM pg_xact_commit_timestamp(xmin)) FROM live ORDER BY position"))])


def kafka(node: Node) -> None:
    """kcat sends the same keys and values with the same compression.  Its headers cannot vary."""
    server = Kafka("-server")
    server.command += ["--override", "log.message.timestamp.type=LogAppendTime"]
    with server:
        catch_up(node, {**server.settings, "topic": "warm-up"})
        events, rate = catch_up(node, {**server.settings, "topic": "delivered"})
        with open(server.folder / "lines", "wb") as lines:
            subprocess.run([*server.kcat, "-C", "-e", "-t", "delivered", "-K", "\t"], stdout=lines, check=True)
        produce = [*server.kcat, "-P", "-t", "peer", "-K", "\t", "-X", "enable.idempotence=true",
                   "-X", "compression.type=zstd", "-X", "compression.level=6", "-l", lines.name]
        headers = output_of(*server.kcat, "-C", "-c", 1, "-t", "delivered", "-f", "%h").split(",")
        print(f"Kafka: {events} events at {rate:,.0f}/s")
        for kind, options in {"without headers": [], "with one event's headers": [f"-H{each}" for each in headers]}.items():
            peer = rate_of(events, lambda: output_of(*produce, *options))
            print(f"  kcat {kind}: {peer:,.0f}/s; ratio {rate / peer:.2f}")
        print_latency(node, {**server.settings, "topic": "live"}, lambda: [int(ms) / 1000 for ms in server.messages("live", "%T")])


def webhooks(node: Node) -> None:
    """The receiver is an nginx that only answers, since it shares the processors."""
    server = Destination()
    (server.folder / "nginx.conf").write_text("daemon off; master_process off; pid pid; error_log stderr; events {} "
                                              f"http {{ access_log off; client_max_body_size 0; server {{ listen 127.0.0.1:{server.port}; return 204; }} }}")
    server.command = ["/usr/sbin/nginx", "-p", server.folder, "-c", "nginx.conf"]
    with server, Receiver() as receiver:
        for size in (1, 100):
            events, rate = catch_up(node, {**receiver.settings, "url": f"http://127.0.0.1:{server.port}", "batchSize": size,
                                           "signature:secret": "whsec_" + "a" * 32})
            print(f"Webhooks, signed, batchSize {size}: {events} events at {rate:,.0f}/s")
        offset = time.time() - time.monotonic()
        print_latency(node, receiver.settings, lambda: [each.time + offset for each in receiver.accepted(LIVE_EVENTS)])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("data", metavar="DATA")
    parser.add_argument("kinds", metavar="KIND", nargs="*")
    options = parser.parse_args()
    data, kinds = options.data, options.kinds
    with started(Node(pathlib.Path(data).resolve(), connector=True)) as node:
        for measure in (postgres, kafka, webhooks):
            if not kinds or measure.__name__ in kinds:
                measure(node)
