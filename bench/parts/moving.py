"""How fast rillctl migrate brings what another Rill on this machine has."""

import re
import time

from load import fill
from node import rillctl
from parts.sizes import running
from results import Row

STREAMS, EVENTS = 1000, 100
MIN_RATE, MIN_BY_GRPC = 10_000, 50_000


def measure(bench, part):
    with running(bench) as old:
        fill(old, range(1, STREAMS + 1), EVENTS, EVENTS)
        row = bench.compare(Row("", "/s"), [("events", lambda _: move(bench, old.base))])
    part.judge("`rillctl migrate` from a Rill on this machine: at least "
               f"{MIN_RATE:,} events/s",
               row.cell("events"), row.median("events") >= MIN_RATE)


def measure_grpc(bench, part):
    with running(bench) as old:
        fill(old, range(1, STREAMS + 1), 3 * EVENTS, EVENTS)
        row = bench.compare(Row("events of 300 bytes", "/s"), [
            ("gRPC", lambda _: move(bench, f"esdb://{old.host}:{old.port}?tls=false")),
            ("HTTP", lambda _: move(bench, old.base))],
            warm_up=False)  # each run is a new process that fills a new store
    part.add(row)
    part.judge("`rillctl migrate` over gRPC from a Rill on this machine: at least "
               f"{MIN_BY_GRPC:,} events/s",
               row.cell("gRPC"), row.median("gRPC") >= MIN_BY_GRPC)


def move(bench, address):
    """Events a second, into a new store."""
    with running(bench) as new:
        login = new.data / "login"
        login.write_text("changeit\n")
        begun = time.monotonic()
        status, said = rillctl(new.data / "run/rill.json", "migrate", address,
                               "--user", "admin", "--passfile", login)
        took = time.monotonic() - begun
    assert status == 0, said
    count = int(re.search(r"([\d,]+) events written", said)[1].replace(",", ""))
    assert count >= STREAMS * EVENTS, said
    return count / took
