"""How soon a projection writes after it is created, changed or enabled, and what idle
ones cost.  Akka.Persistence creates one with $any for each of its queries."""

import contextlib
import http.client
import statistics
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from events import ADMIN
from node import Node
from parts.projections import (
    IDLE_SECONDS, at_most, await_handled, command, processes, started, total_mb)
from processes import family, processor_seconds
from results import Part

IN_A_ROW, MAX_MS = 30, 30
IDLE, MAX_IDLE_MB = 200, 300
JAVASCRIPT = {"Content-Type": "application/javascript", **ADMIN}


def measure(bench: Any, part: Part) -> None:
    names = [f"p{n}" for n in range(IDLE)]
    row = names[:IN_A_ROW]
    with started(bench) as node:
        prepare(node, row)
        for what, run in ("creating", time_create), ("changing", time_change), \
                ("enabling", time_enable):
            measure_row(part, node, f"{what} {IN_A_ROW} projections of one type each",
                        [partial(run, node, name) for name in row])
    with started(bench) as node:
        prepare(node, names)
        measure_row(part, node, f"creating {IN_A_ROW} projections with $any",
                    [partial(time_create, node, name, "$any") for name in row])
        for name in names[IN_A_ROW:]:
            time_create(node, name, "$any")
        for name in names:
            await_handled(node, name, IDLE)
        time.sleep(IDLE_SECONDS)
        what = f"{IDLE} idle projections"
        at_most(part, f"{what}: memory in all (PSS)", " MB", total_mb(node, "Pss"), MAX_IDLE_MB)
        part.add_figure(f"{what}: sum of resident memory", " MB", total_mb(node, "Rss"))
        part.add_figure(f"{what}: processes", "", len(processes(node)))


def prepare(node: Node, names: list[str]) -> None:
    """An event for each, and a first login, which hashes the password."""
    for name in names:
        append(node, name)
    assert node.request("GET", "/projections/any", headers=ADMIN).status == 200
    time.sleep(IDLE_SECONDS)


def measure_row(part: Part, node: Node, what: str, runs: list[Callable[[], float]]) -> None:
    before = cpu_ms(node)
    times = [run() for run in runs]
    used = cpu_ms(node) - before
    at_most(part, f"{what}: from the call to the first link, slowest", " ms", max(times), MAX_MS)
    part.add_figure(f"{what}: median", " ms", statistics.median(times))
    part.add_figure(f"{what}: the node's CPU time for each", " ms", used / len(runs))


def cpu_ms(node: Node) -> float:
    return 1000 * sum(map(processor_seconds, family(node.process.pid)))


def source(name: str, target: str, handler: str = "") -> str:
    return (f"fromAll().when({{{handler or name}(s, e) {{"
            f" if (e.eventType === '{name}') linkTo('{target}', e) }}}})")


def append(node: Node, name: str) -> None:
    assert node.append(f"input-{name}", {}, event_type=name).status == 201


def time_create(node: Node, name: str, handler: str = "") -> float:
    def create() -> None:
        assert node.request("POST", f"/projections/continuous?name={name}&emit=yes",
                            source(name, f"first-{name}", handler), JAVASCRIPT).status == 201

    return time_to_link(node, f"first-{name}", create)


def time_change(node: Node, name: str) -> float:
    """This includes an append, since the old source would handle an earlier one."""
    def change() -> None:
        assert node.request("PUT", f"/projection/{name}/query?emit=yes",
                            source(name, f"second-{name}"), JAVASCRIPT).status == 200
        append(node, name)

    return time_to_link(node, f"second-{name}", change)


def time_enable(node: Node, name: str) -> float:
    command(node, name, "disable")
    append(node, name)
    return time_to_link(node, f"second-{name}", partial(command, node, name, "enable"))


def time_to_link(node: Node, stream: str, call: Callable[[], None]) -> float:
    """Milliseconds from the start of the call until a subscriber has a new event."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", node.port, timeout=60)) as client:
        client.request("GET", f"/streams/{stream}", headers={"Accept": "text/event-stream"})
        feed = client.getresponse()
        next(line for line in feed if line.startswith(b"event: caught-up"))
        begun = time.monotonic()
        call()
        next(line for line in feed if b'"eventType"' in line)
        return 1000 * (time.monotonic() - begun)
