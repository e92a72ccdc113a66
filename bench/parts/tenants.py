"""Many projections of fromAll(), as Akka.Persistence makes them: three for each tenant,
each of which passes over the other tenants' events.  A query waits 200 ms for its links."""

import contextlib
import http.client
import statistics
import time
from collections import Counter
from typing import Any

from events import ADMIN, event, write
from node import Node, program_of, wait_until
from parts.projection_starts import JAVASCRIPT
from parts.projections import IDLE_SECONDS, at_most, started
from processes import family, processor_seconds
from results import Part

EARLY, TENANTS, LATE = 5, 80, 11
VIEWS = "abc"
EVENTS = 5  # of a new tenant
LONE_APPENDS = 5
STEADY_APPENDS, STEADY_RATE = 100, 10
MAX_WAIT_MS, MAX_CPU_MS = 40, 30
OTHERS = f"beside {TENANTS * len(VIEWS)} projections"


def measure(bench: Any, part: Part) -> None:
    with started(bench) as node:
        assert node.request("GET", "/projections/any", headers=ADMIN).status == 200  # hashes the password
        measure_waits(part, node, "the first tenants after a start", range(EARLY))
        for tenant in range(EARLY, TENANTS):
            set_up(node, tenant)
        measure_appends(part, node, "a lone append", [1] * LONE_APPENDS)
        measure_appends(part, node, f"one of {STEADY_RATE} appends a second", [STEADY_APPENDS])
        measure_waits(part, node, f"new tenants {OTHERS}", range(TENANTS, TENANTS + LATE))


def set_up(node: Node, tenant: int) -> None:
    """A projection is created without the right to emit, and gets it by an update."""
    for view in views_of(tenant):
        source = ("fromAll().when({$any(s, e) {"
                  f" if (e.metadata && e.metadata.tenant === {tenant}) linkTo('{view}', e) }}}})")
        assert node.request("POST", f"/projections/continuous?name={view}", source, JAVASCRIPT).status == 201
        assert node.request("PUT", f"/projection/{view}/query?emit=yes", source, JAVASCRIPT).status == 200


def views_of(tenant: int) -> list[str]:
    return [f"view{tenant}{letter}" for letter in VIEWS]


def append(node: Node, tenant: int) -> None:
    write(node, f"cart-{tenant}", [event({"item": "x" * 200}, metadata={"tenant": tenant})])


def measure_waits(part: Part, node: Node, what: str, tenants: range) -> None:
    waits = [wait_of(node, tenant) for tenant in tenants]
    at_most(part, f"{what}: from the last append to all links, slowest", " ms", max(waits), MAX_WAIT_MS)
    part.add_figure(f"{what}: median", " ms", statistics.median(waits))
    part.add_figure(f"{what}: the first", " ms", waits[0])


def wait_of(node: Node, tenant: int) -> float:
    """Milliseconds.  Nothing waits for the projections to start."""
    with contextlib.ExitStack() as stack:
        feeds = []
        for view in views_of(tenant):
            client = http.client.HTTPConnection("127.0.0.1", node.port, timeout=60)
            stack.callback(client.close)
            client.request("GET", f"/streams/{view}", headers={"Accept": "text/event-stream"})
            feeds.append(client.getresponse())
        set_up(node, tenant)
        for _ in range(EVENTS):
            append(node, tenant)
        begun = time.monotonic()
        for feed in feeds:
            for _ in range(EVENTS):
                next(line for line in feed if b'"eventType"' in line)
        waited = time.monotonic() - begun
    time.sleep(1)
    return 1000 * waited


def measure_appends(part: Part, node: Node, what: str, bursts: list[int]) -> None:
    """The time includes the checkpoints of all projections, which follow each burst,
    but not what the node uses anyway while it waits for them."""
    await_quiet(node)
    idle = idle_ms_per_second(node)
    begun, before = time.monotonic(), cpu_ms(node)
    for burst in bursts:
        for _ in range(burst):
            append(node, 0)
            time.sleep(1 / STEADY_RATE)
        await_quiet(node)
    seconds = time.monotonic() - begun
    used = cpu_ms(node) - before - Counter({program: ms * seconds for program, ms in idle.items()})
    at_most(part, f"{what} {OTHERS}: the node's CPU time", " ms", sum(used.values()) / sum(bursts), MAX_CPU_MS)
    for program, ms in used.most_common(4):
        part.add_figure(f"{what}: of that, {program}", " ms", ms / sum(bursts))


def idle_ms_per_second(node: Node) -> dict[str, float]:
    before = cpu_ms(node)
    time.sleep(IDLE_SECONDS)
    return {program: ms / IDLE_SECONDS for program, ms in (cpu_ms(node) - before).items()}


def await_quiet(node: Node) -> None:
    """Until nothing has been written for longer than lies between two checkpoints."""
    def newest() -> bytes:
        return node.request("GET", "/streams/%24all/head/backward/1", headers={"Accept": "application/x-ndjson", **ADMIN}).body

    def is_quiet() -> bool:
        before = newest()
        time.sleep(2)
        return newest() == before

    wait_until(is_quiet, 600, "the projections have written their checkpoints")


def cpu_ms(node: Node) -> Counter[str]:
    """By program."""
    projector = node.pid_of("rill-projector")
    names = {**dict.fromkeys(family(projector), "its sandboxes"), projector: "rill-projector"}
    used: Counter[str] = Counter()
    for pid in family(node.process.pid):
        used[names.get(pid) or program_of(pid)] += 1000 * processor_seconds(pid)
    return used
