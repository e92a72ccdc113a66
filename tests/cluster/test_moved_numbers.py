"""Replicas have the positions and index numbers that the master preserved."""

import json
import uuid
from pathlib import Path

from calls import Client
from chunks import Event, Folder, link
from lab import Lab
from node import START_SECONDS, Node, wait_until

FAR, FLOOR = 2**40, 2**41


def line(stream, number, kind, position, data):
    return json.dumps({"stream": stream, "number": number, "type": kind, "data": data,
                       "position": position, "id": str(uuid.uuid4())}) + "\n"


EXPORT = "".join([
    line("$migration-numbering", 0, "$header", 0, {
        "store": str(uuid.uuid4()), "end": FAR + 1, "eventsEnd": FAR + 1, "floor": FLOOR,
        "irregularEnd": 0, "unindexedEnd": 0, "byteOffsets": True}),
    line("order-1", 1, "Placed", FAR, {}),
    line("$migration-numbering", 1, "$index", FAR, {
        "index": "$ce-order", "entries": [[200, 900, "order-1", 0], [500, FAR, "order-1", 1]]})])


def entries(node):
    with Client(f"{node.host}:{node.port}", START_SECONDS) as client:
        return [(m.event.event.number, m.event.event.commit - 1)
                for m in client.read("$ce-order") if m.HasField("event")]


def test_a_replica_that_takes_over_goes_on_with_the_numbers(lab, tmp_path):
    (tmp_path / "export").write_text(EXPORT)
    master, others = lab.master, lab.followers
    status, output = master.rillctl("import", tmp_path / "export")
    assert status == 0, output
    master.stop()
    others[0].store_event("order-1", {})
    wait_until(lambda: len(entries(others[0])) == 3, START_SECONDS, "the append can be read")
    position = entries(others[0])[-1][1]
    assert position > FLOOR  # the exported store may have used those
    for node in others:
        wait_until(lambda node=node: entries(node) == [(200, 900), (500, FAR), (501, position)],
                   START_SECONDS, "the node has the numbers")
        assert node.rillctl("verify")[0] == 0


def test_gossip_tells_positions_from_events(lab, tmp_path):
    def members():
        return lab.master.request("GET", "/gossip").json()["members"]

    (tmp_path / "export").write_text(EXPORT)
    assert lab.master.rillctl("import", tmp_path / "export")[0] == 0
    wait_until(lambda: {m["lastCommitPosition"] for m in members()} == {FAR},
               START_SECONDS, "all have the event")
    assert all(0 < FAR - m["skippedPositions"] < 20 for m in members())


def test_a_folder_moves_into_a_running_cluster(lab, tmp_path):
    """Its one transaction is many entries of the Raft log."""
    with Folder(tmp_path / "db") as folder:
        moved = folder.append("order-1", *(Event(data=bytes(10_000)) for _ in range(2000)))
        folder.append("$ce-order", *map(link, moved))
    status, output = lab.master.rillctl("migrate", folder.path)
    assert status == 0, output
    for node in lab.followers:
        wait_until(lambda node=node: entries(node) == [(e.number, e.commit - 1) for e in moved],
                   START_SECONDS, "the node has the numbers")
        assert node.rillctl("verify")[0] == 0


def test_a_cluster_that_was_filled_ahead_finishes_under_another_master(lab: Lab,
                                                                       tmp_path: Path) -> None:
    def orders(node: Node) -> list[tuple[int, int, bytes]]:
        with Client(f"{node.host}:{node.port}", START_SECONDS) as client:
            events = [m.event.event for m in client.read("order-1") if m.HasField("event")]
        return [(e.number, e.commit, e.data) for e in events]

    folder = Folder(tmp_path / "db", chunk_size=4096)
    old = [folder.append("order-1", Event(data=n))[0] for n in range(200)]
    master, others = lab.master, lab.followers
    with folder.running():
        status, output = master.rillctl("migrate", folder.path, "--ahead")
    assert status == 0, output
    folder.scavenge(0, 1, {old[n].prepare for n in (0, 1, 5, 6)})
    folder.redact(old[9])
    master.stop()
    status, output = lab.master.rillctl("migrate", folder.path)
    assert status == 0 and "comparing 1 chunk file " in output, output
    expected = [(e.number, e.commit, e.data) for e in folder.events]
    for node in others:
        wait_until(lambda node=node: orders(node) == expected, START_SECONDS, "it has the log")
        assert node.rillctl("verify")[0] == 0
