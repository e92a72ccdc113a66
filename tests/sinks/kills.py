#!/usr/bin/python3
"""Delivers events to all destinations from a cluster of three, under kills.

usage: PYTHONPATH=tests/support RILL_BUILDDIR=build tests/sinks/kills.py EVENTS KILLS [LOADER]

Each round appends its share of the events, and then kills something with SIGKILL while they are
being delivered.  LOADER is a program that appends them instead, as "LOADER PORT fill FROM TO".
"""

import collections
import contextlib
import functools
import http.client
import os
import pathlib
import random
import re
import signal
import sys
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator

from connectors import Connector, ask
from destinations import Kafka, Postgres, Webhooks, kill_tree, output_of
from events import await_accounts, event
from node import Node, children, free_port, wait_until

VICTIMS = ["connectors", "master", "postgres", "supervisor", "webhooks", "kafka"]


@contextlib.contextmanager
def cluster(folder: pathlib.Path) -> Iterator[list[Node]]:
    (secret := folder / "secret").write_text(os.urandom(32).hex())
    secret.chmod(0o600)
    nodes = [Node(folder / str(n), connector=True) for n in range(3)]
    members = [{"listen": f"127.0.0.1:{free_port()}", "url": node.base} for node in nodes]
    with contextlib.ExitStack() as stack:
        for node, member in zip(nodes, members):
            node.settings["cluster"] = {"listen": member["listen"], "nodes": members, "secret_file": str(secret)}
            node.launch()
            stack.callback(node.stop)
        await_accounts(master_of(nodes))
        yield nodes


def master_of(nodes: list[Node]) -> Node:
    def leads(node: Node) -> bool:
        with contextlib.suppress(OSError, ValueError, http.client.HTTPException):
            return node.request("GET", "/info").json()["state"] == "master"
        return False
    return wait_until(lambda: next(filter(leads, nodes), None), 120, "there is a master")


def append_events(node: Node, first: int, end: int) -> None:
    streams = collections.defaultdict(list)
    for n in range(first, end):
        streams[f"order-{n % 97}"].append(event({"n": n}))
    body = {"append": [{"stream": name, "events": events} for name, events in streams.items()]}
    wait_until(lambda: ask(node, "POST", "/streams", body).status == 201, 120, "the events are appended")


def count_in_order(deliveries: Iterable[list[str]]) -> tuple[int, int]:
    """How many events there are, and how many repeats.  None may come before its predecessor."""
    seen, repeats = collections.Counter(), 0
    for stream, number in deliveries:
        assert int(number) <= seen[stream], f"{number}@{stream} came before {seen[stream]}"
        repeats += int(number) < seen[stream]
        seen[stream] += int(number) == seen[stream]
    return sum(seen.values()), repeats


class Trial:
    def __init__(self, nodes: list[Node], postgres: Postgres, kafka: Kafka, webhooks: Webhooks) -> None:
        self.nodes, self.postgres, self.kafka, self.webhooks = nodes, postgres, kafka, webhooks
        self.topic = os.urandom(8).hex()
        # The primary key would hide a repeat.
        sql = "ALTER TABLE rill_rows DROP CONSTRAINT rill_rows_pkey, ADD arrival bigserial"
        replica = next(node for node in nodes if node is not master_of(nodes))
        wait_until(replica.answers, 120, "a replica answers")
        await_accounts(replica)
        for name, settings in {"rows": {**postgres.settings, "sql": sql}, "messages": {**kafka.settings, "topic": self.topic},
                               "requests": webhooks.settings}.items():
            Connector(replica, name).do("POST", "", {"settings": settings})
            Connector(replica, name).start()

    def kill(self, victim: str) -> None:
        master = master_of(self.nodes)
        if victim == "master":
            kill_tree(master.process)
            master.start()
        elif victim in ("connectors", "supervisor"):
            runners = wait_until(lambda: children(master.pid_of("rill-connector")), 120, "connectors run")
            for pid in runners if victim == "connectors" else [master.pid_of("rill-connector")]:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
        else:
            getattr(self, victim).kill()
            getattr(self, victim).start()

    def has_caught_up(self) -> bool:
        time.sleep(0.2)
        answer = ask(master_of(self.nodes), "GET", "/connectors")
        items = answer.json()["items"] if answer.status == 200 else [{}]
        assert all(each.get("state") != "CONNECTOR_STATE_STOPPED" and not each.get("parked") for each in items), items
        return all(each.get("lag") == 0 for each in items)

    def run(self, append: Callable[[Node, int, int], object], events: int, kills: int) -> dict[str, tuple[int, int]]:
        chance = random.Random(os.environ.get("RILL_SEED"))
        for n in range(kills):
            append(master_of(self.nodes), n * events // kills, (n + 1) * events // kills)
            time.sleep(chance.uniform(0, 0.05))
            self.kill(VICTIMS[n % len(VICTIMS)])
        wait_until(self.has_caught_up, 120 + events // 1000, "all is delivered")
        found = {
            "postgres": count_in_order(row.split("|") for row in self.postgres.rows("SELECT stream, number FROM rill_rows ORDER BY arrival")),
            "kafka": count_in_order(re.match(r"(\S+) .*stream-revision=(\d+)", line).groups() for line in self.kafka.messages(self.topic, "%k %h")),
            "webhooks": count_in_order(line.split() for line in (self.webhooks.folder / "log").read_text().splitlines())}
        assert found["postgres"] == (events, 0) and found["kafka"][0] == found["webhooks"][0] == events, found
        assert sum(len(Connector(node, "rows").pids()) for node in self.nodes) == 1
        return found


def run_loader(program: str, node: Node, first: int, end: int) -> None:
    output_of(program, node.port, "fill", first, end)


def main(events: str, kills: str, loader: str = "") -> None:
    with tempfile.TemporaryDirectory() as folder, Postgres() as postgres, Kafka() as kafka, Webhooks() as webhooks, \
            cluster(pathlib.Path(folder)) as nodes:
        append = functools.partial(run_loader, loader) if loader else append_events
        for name, (count, repeats) in Trial(nodes, postgres, kafka, webhooks).run(append, int(events), int(kills)).items():
            print(f"{name}: {count} events in order, {repeats} repeats")


if __name__ == "__main__":
    main(*sys.argv[1:]) if len(sys.argv) in (3, 4) else sys.exit(__doc__)
