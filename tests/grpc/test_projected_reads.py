"""The calls of a journal such as Akka.Persistence, whose queries read what a projection has linked."""

import itertools
import json
import os
import signal
from collections.abc import Iterator

import pytest

from calls import Client, event, events_of
from events import new_name
from node import Node, children, read_proc, wait_until
from projection_calls import create, update
from projections import SECONDS

# The last event takes longer than a read does.
LINKER = """fromAll().when({$any(s, e) {
  if (e.metadata?.tenant !== 'TENANT') return;
  for (const end = Date.now() + e.metadata.ms; Date.now() < end;);
  linkTo(e.metadata.target, e);
}})"""


@pytest.fixture(scope="module")
def client(projecting: Node) -> Iterator[Client]:
    with Client(f"{projecting.host}:{projecting.port}") as connected:
        yield connected


@pytest.fixture
def tenant(client: Client) -> str:
    """Its projection is created, and only then allowed to emit."""
    name = new_name()
    source = LINKER.replace("TENANT", name)
    create(client, name, source)
    update(client, name, source, emits=True)
    return name


def persist(client: Client, tenant: str, target: str, count: int = 1, ms: int = 0) -> None:
    metadata = json.dumps({"tenant": tenant, "target": target, "ms": ms}).encode()
    client.append(f"actor@{tenant}", *(event(b'"%s"' % (b"x" * 1000), metadata=metadata) for _ in range(count)))


def linked(client: Client, target: str, **options: int) -> int:
    return len(events_of(client.read(target, links=True, **options)))


@pytest.mark.parametrize("earlier", [2, 150], ids=["one page", "several pages"])
def test_a_read_right_after_an_append_has_its_link(client: Client, tenant: str, earlier: int) -> None:
    """The wait is bounded, so a busy machine may need another round."""
    targets = (f"tagged{n}@{tenant}" for n in itertools.count())

    def is_complete() -> bool:
        target = next(targets)
        persist(client, tenant, target, earlier)
        wait_until(lambda: linked(client, target) == earlier, SECONDS, "the earlier events are linked")
        persist(client, tenant, target, ms=100)
        return linked(client, target) == earlier + 1

    wait_until(is_complete, SECONDS, "a read has waited for the last link")


def test_a_count_still_limits_the_read(client: Client, tenant: str) -> None:
    target = f"tagged@{tenant}"
    persist(client, tenant, target, 2)
    wait_until(lambda: linked(client, target) == 2, SECONDS, "both are linked")
    persist(client, tenant, target, 3, ms=20)
    assert linked(client, target, count=3) in (2, 3)


@pytest.mark.parametrize("stamp", ['"missing"', "7", '"\\ud800"'])
def test_metadata_that_names_no_projection_changes_nothing(client: Client, stamp: str) -> None:
    stream = new_name()
    client.append(stream, event(metadata=f'{{"$projection":{stamp}}}'.encode()))
    assert linked(client, stream) == 1


def test_a_read_ends_although_the_projector_is_frozen(projecting: Node, client: Client, tenant: str) -> None:
    stream = new_name()
    projector, = (pid for pid in children(projecting.process.pid) if b"rill-projector" in read_proc(f"{pid}/cmdline"))
    os.kill(projector, signal.SIGSTOP)
    try:
        client.append(stream, event(metadata=json.dumps({"$projection": tenant}).encode()))
        assert linked(client, stream) == 1
    finally:
        os.kill(projector, signal.SIGCONT)
