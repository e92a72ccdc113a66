"""migrate --ahead copies a folder whose server goes on writing, scavenging and truncating.

RILL_SEED chooses what the server does at random, and RILL_PASSES for how many passes.
"""

import base64
import contextlib
import hashlib
import os
import random
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from calls import Client, event
from chunks import HEADER, Event, Folder, Recorded, link
from events import ADMIN, basic, started
from node import BUILD, START_SECONDS, Node, rillctl

LOGIN = [("authorization", ADMIN["Authorization"])]
DIVERGED = "does not continue what was copied ahead"
REFUSED = 65
CHUNK_ID = 18  # an offset in the header


@pytest.fixture
def node(tmp_path: Path) -> Iterator[Node]:
    with started(Node(tmp_path / "new", password_cost=1, scavenge_hours=0)) as new:
        yield new
        run(new, "verify")


@pytest.fixture
def folder(tmp_path: Path) -> Folder:
    return Folder(tmp_path / "db", chunk_size=4096)


def run(node: Node, *words: object, status: int = 0) -> str:
    found, output = rillctl(node.data / "run/rill.json", *words)
    assert found == status, output
    return output


def ahead(node: Node, folder: Folder, *options: str, status: int = 0) -> str:
    with folder.running():
        return run(node, "migrate", folder.path, "--ahead", *options, status=status)


def finish(node: Node, folder: Folder, *options: str, status: int = 0) -> str:
    folder.flush()
    return run(node, "migrate", folder.path, *options, status=status)


def fill(folder: Folder, count: int, stream: str = "order-1") -> list[Recorded]:
    """Append events one by one, and close their chunk."""
    added = [folder.append(stream, Event(data={"n": n}))[0] for n in range(count)]
    folder.complete_chunk()
    return added


def drop(folder: Folder, events: list[Recorded]) -> None:
    """Scavenge them, and touch no other chunk."""
    for number in {e.prepare // folder.chunk_size for e in events}:
        folder.scavenge(number, number, {e.prepare for e in events})


def read(node: Node, stream: str | None = None, **more: object) -> list:
    with Client(f"{node.host}:{node.port}") as client:
        return [m.event.event for m in client.read(stream, headers=LOGIN, **more)
                if m.HasField("event")]


def here(node: Node) -> list[tuple[int, bytes]]:
    """From $all, which also shows hidden events."""
    return [(e.number, e.data) for e in read(node, prefix=["order-"])]


def there(folder: Folder) -> list[tuple[int, bytes]]:
    return [(e.number, e.data) for e in folder.events if e.stream.startswith("order-")]


def test_passes_copy_closed_chunks_and_keep_positions_and_numbers(node: Node,
                                                                  folder: Folder) -> None:
    first = folder.append("order-1", Event())
    ahead(node, folder)
    assert here(node) == []
    closed = first + fill(folder, 99)
    folder.next_number["$ce-order"] = 7
    last = folder.append("order-1", Event())
    assert "0 differ" in ahead(node, folder, "--verify")
    assert here(node) == there(folder)[:100]
    folder.append("$ce-order", *map(link, closed + last))
    assert "1 events written, 0 already" in finish(node, folder, "--verify")
    assert [(e.number, e.commit) for e in read(node, "$ce-order")] == [
        (e.number + 7, e.commit) for e in closed + last]


def test_the_last_pass_reads_no_copied_record_wherever_the_folder_is(node: Node,
                                                                     folder: Folder) -> None:
    fill(folder, 100)
    ahead(node, folder)
    for number in range(folder.chunk):
        with open(folder.file(number), "r+b") as file:
            file.seek(HEADER)
            file.write(bytes(500))
    folder.path = folder.path.rename(folder.path.with_name("elsewhere"))
    fill(folder, 3)
    finish(node, folder)
    assert here(node) == there(folder)


def test_damage_is_not_taken_for_a_scavenge(node: Node, folder: Folder) -> None:
    fill(folder, 100)
    folder.file(1).write_bytes(folder.file(1).read_bytes().replace(b'"n"', b'"m"'))
    assert "checksum does not match" in ahead(node, folder, status=REFUSED)


def test_appends_and_transactions_wait_for_their_last_chunk(node: Node, folder: Folder) -> None:
    transaction = folder.begin("order-2")
    folder.write(transaction, *(Event(data=n) for n in range(50)))
    fill(folder, 1)
    folder.append("order-1", *(Event(data=n) for n in range(100)))
    ahead(node, folder)
    assert here(node) == there(folder)[:1]
    folder.commit(transaction)
    finish(node, folder, "--verify")
    assert here(node) == there(folder)


def test_scavenged_events_stay_gone_when_their_limit_is_lifted(node: Node, folder: Folder) -> None:
    old = fill(folder, 100)
    limit = folder.set_metadata("order-1", {"$maxCount": 5})
    folder.complete_chunk()
    ahead(node, folder)
    folder.set_metadata("order-1", {})
    folder.scavenge(0, folder.chunk - 1, {e.prepare for e in [*old[:95], limit]})
    assert "96 events removed" in finish(node, folder, "--verify")
    assert [e.number for e in read(node, "order-1")] == [95, 96, 97, 98, 99]


def test_a_changed_chunk_is_compared_only_once(node: Node, folder: Folder) -> None:
    old = fill(folder, 100)
    ahead(node, folder)
    drop(folder, old[:3])
    assert "comparing 1 chunk file " in ahead(node, folder)
    assert "comparing" not in finish(node, folder)


def test_a_scavenge_that_skips_a_chunk_leaves_a_gap(node: Node, folder: Folder) -> None:
    fill(folder, 5)
    gone = fill(folder, 5)
    ahead(node, folder)
    folder.append("order-1", Event())
    drop(folder, gone)
    ahead(node, folder)
    finish(node, folder, "--verify")
    assert here(node) == there(folder)


def test_a_deleted_stream_loses_its_events(node: Node, folder: Folder) -> None:
    gone = fill(folder, 5)
    ahead(node, folder)
    folder.delete("order-1")
    drop(folder, gone)
    finish(node, folder, "--verify")
    assert here(node) == there(folder)


def test_a_redaction_reaches_an_event_that_was_committed_chunks_later(node: Node,
                                                                      folder: Folder) -> None:
    transaction = folder.begin("order-2")
    folder.write(transaction, Event(data="secret", metadata={"$correlationId": "c"}))
    fill(folder, 200)
    secret, = folder.commit(transaction)
    fill(folder, 1)
    ahead(node, folder)
    assert read(node, "order-2")[0].data == b'"secret"'
    folder.redact(secret)
    finish(node, folder, "--verify")
    assert here(node) == there(folder) and read(node, "order-2")[0].data == b""


def test_a_transaction_that_spills_into_a_scavenged_chunk_stays(node: Node,
                                                                folder: Folder) -> None:
    transaction = folder.begin("order-2")
    folder.write(transaction, *(Event(data=n) for n in range(5000)))
    folder.commit(transaction)
    folder.complete_chunk()
    later = fill(folder, 5)
    ahead(node, folder)
    drop(folder, later[:2])
    assert "2 events removed" in finish(node, folder)
    assert here(node) == there(folder)


@pytest.mark.parametrize("count, is_scavenged", [(0, False), (90, False), (90, True)])
def test_copied_events_that_were_truncated_are_noticed(node: Node, folder: Folder, count: int,
                                                       is_scavenged: bool) -> None:
    old = fill(folder, 100)
    ahead(node, folder)
    folder.truncate(old[50].commit)
    folder.epoch()
    fill(folder, count)
    if is_scavenged:
        folder.scavenge(0, folder.chunk - 1, {old[0].prepare})
    assert DIVERGED in finish(node, folder, status=REFUSED)


def test_a_truncated_access_list_is_noticed(node: Node, folder: Folder) -> None:
    fill(folder, 3)
    opening = folder.set_metadata("order-1", {"$acl": {"$r": "$all"}})
    folder.complete_chunk()
    ahead(node, folder)
    folder.truncate(opening.commit)
    folder.epoch()
    fill(folder, 3)
    assert DIVERGED in finish(node, folder, status=REFUSED)


def test_a_truncation_after_the_copied_events_does_no_harm(node: Node, folder: Folder) -> None:
    folder.append("order-1", Event())
    unreplicated = folder.append("order-1", *(Event() for _ in range(50)))
    ahead(node, folder)
    folder.truncate(unreplicated[0].commit)
    folder.epoch()
    fill(folder, 3)
    finish(node, folder, "--verify")
    assert here(node) == there(folder)


@pytest.mark.parametrize("count", [0, 9])
def test_a_stream_that_went_with_its_tombstone_is_noticed(node: Node, folder: Folder,
                                                          count: int) -> None:
    gone = fill(folder, 3)
    ahead(node, folder)
    drop(folder, gone)
    folder.next_number["order-1"] = 0
    fill(folder, count)
    assert DIVERGED in finish(node, folder, status=REFUSED)


def test_another_log_is_refused_and_changes_nothing(node: Node, folder: Folder) -> None:
    other = Folder(folder.path.with_name("other"), chunk_size=4096)
    fill(folder, 100)
    drop(other, fill(other, 200)[:50])
    ahead(node, folder)
    assert DIVERGED in ahead(node, other, status=REFUSED)
    finish(node, folder)
    assert here(node) == there(folder)


def set_up_server(folder: Folder, name: str) -> None:
    """Make this the only group, Anna's password, and the stream that a projection reads."""
    salt = bytes(16)
    folder.append("$user-anna", Event("$UserUpdated", {
        "loginName": "anna", "fullName": "Anna", "groups": ["$admins"],
        "salt": base64.b64encode(salt).decode(),
        "hash": base64.b64encode(hashlib.pbkdf2_hmac("sha1", name.encode(), salt, 1000)).decode()}))
    folder.append("$persistentSubscriptionConfig", Event("$PersistentConfig", {"entries": [{
        "stream": "order-1", "group": name, "namedConsumerStrategy": "RoundRobin",
        "liveBufferSize": 500, "historyBufferSize": 500, "readBatchSize": 20}]}))
    folder.append("$projections-count", Event("$ProjectionUpdated", {
        "handlerType": "JS", "query": f"fromStream('{name}')", "mode": "Continuous",
        "enabled": True, "epoch": -1, "runAs": {"name": "$system"}}))


def test_groups_projections_and_accounts_are_those_of_the_end(node: Node, folder: Folder) -> None:
    folder.append("$projections-$all", Event("$ProjectionCreated", b"count"))
    set_up_server(folder, "early")
    old = fill(folder, 10)
    ahead(node, folder)
    drop(folder, old[:1])
    set_up_server(folder, "late")
    folder.append("$persistentsubscription-order-1::late-checkpoint",
                  Event("$SubscriptionCheckpoint", 6))
    assert "resumes at event 7" in finish(node, folder, "--verify")
    groups = node.request("GET", "/subscriptions", headers=ADMIN).json()
    assert [group["groupName"] for group in groups] == ["late"]
    assert b"fromStream('late')" in read(node, "$projection-count")[-1].data
    assert [node.request("GET", "/users/anna", headers=basic("anna", password)).status
            for password in ("early", "late")] == [401, 200]


def test_an_upgrade_between_passes_makes_logins_case_sensitive(node: Node, folder: Folder) -> None:
    folder.epoch(b"{}")
    for _ in range(2):
        fill(folder, 1)
        assert "case-sensitive" not in ahead(node, folder)
    folder.epoch()
    fill(folder, 1)
    assert "case-sensitive" in finish(node, folder)


def test_all_that_a_real_server_wrote_compares_as_unchanged(sample_folder: Path,
                                                            tmp_path: Path) -> None:
    path = sample_folder
    with started(Node(tmp_path / "new", scavenge_hours=0)) as node:
        run(node, "migrate", path, "--ahead", status=REFUSED)  # some names do not fit
        for chunk in sorted(path.glob("chunk-*"))[:-1]:
            content = bytearray(chunk.read_bytes()[:-16])
            content[CHUNK_ID] ^= 1
            chunk.unlink()
            chunk.write_bytes(content + hashlib.md5(content).digest())
        said = rillctl(node.data / "run/rill.json", "migrate", path, "--verify")[1]
        assert "comparing 3 chunk files" in said and "\n0 events removed and 0 redacted" in said
        assert set(re.findall(r"compared, (\d+) differ", said)) == {"0"}, said
        run(node, "verify")


def test_a_store_in_use_is_refused(node: Node, folder: Folder) -> None:
    fill(folder, 1)
    with Client(f"{node.host}:{node.port}") as client:
        client.append("new", event())
    assert "no application has appended" in ahead(node, folder, status=REFUSED)


def test_every_pass_needs_the_same_streams(node: Node, folder: Folder) -> None:
    fill(folder, 1)
    ahead(node, folder, "--stream", "order-*")
    assert "the same --stream" in finish(node, folder, status=REFUSED)


@contextlib.contextmanager
def background_pass(node: Node, folder: Folder) -> Iterator[subprocess.Popen]:
    """It stalls after 4 KiB of warnings, until the block ends."""
    command = [BUILD / "store/rillctl", "--config", node.data / "run/rill.json", "migrate",
               folder.path, "--ahead"]
    with folder.running(), subprocess.Popen(command, bufsize=0, pipesize=4096,
                                            stdout=subprocess.DEVNULL,
                                            stderr=subprocess.PIPE) as process:
        yield process
        said = process.communicate(timeout=START_SECONDS)[1]
    assert process.returncode == 0, said[-1000:]


def test_chunks_may_be_merged_and_deleted_while_they_are_read(node: Node, tmp_path: Path) -> None:
    folder = Folder(tmp_path / "db")
    for n in range(100):
        folder.set_metadata(f"{n}-" + "x" * 200, {"$acl": 5})
    old = [folder.append("order-1", Event(data=bytes(100_000)))[0] for _ in range(250)]
    folder.complete_chunk()
    with background_pass(node, folder) as process:
        assert b"event 0 of" in process.stderr.readline()
        folder.scavenge(0, folder.chunk - 1, {e.prepare for e in old[:-1]})
    assert 1 < len(here(node)) < len(old)
    finish(node, folder)
    assert here(node) == there(folder)


def act_at_random(folder: Folder, chance: random.Random) -> None:
    transaction = folder.begin("order-slow")
    for _ in range(chance.randrange(30)):
        events = [Event(data=chance.random()) for _ in range(chance.randint(1, 5))]
        if chance.random() < 0.1:
            folder.write(transaction, *events)
        else:
            folder.append(f"order-{chance.randrange(8)}", *events)
    folder.commit(transaction)
    folder.flush()
    starts = sorted(int(path.stem[6:]) for path in folder.path.glob("chunk-*"))
    at = chance.randrange(len(starts) - 1)
    first, end = starts[at], chance.choice(starts[at + 1:at + 3])
    old = [e for e in folder.events if first <= e.prepare // folder.chunk_size < end
           and e.number + 1 < folder.next_number[e.stream]]
    if old and chance.random() < 0.3:
        folder.redact(chance.choice(old))
    else:
        folder.scavenge(first, end - 1, {e.prepare for e in old if chance.random() < 0.5})


def test_the_store_ends_up_with_the_log_whatever_happens_meanwhile(node: Node,
                                                                   folder: Folder) -> None:
    chance = random.Random(os.environ.get("RILL_SEED", "1"))
    fill(folder, 100)
    for _ in range(int(os.environ.get("RILL_PASSES", "6"))):
        with background_pass(node, folder):
            for _ in range(10):
                act_at_random(folder, chance)
    finish(node, folder, "--verify")
    assert here(node) == there(folder)
