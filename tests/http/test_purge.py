"""A purge of a lone node: what is left in its files, and in its backups."""

import concurrent.futures
import contextlib
import json
import os
import pathlib
import random
import re
import signal
import socket
import threading
import time
from collections.abc import Iterator

import pytest

from events import (ADMIN, JSON, assert_refused, event, get, new_name, path, set_metadata, started,
                    stored_ids, write)
from node import START_SECONDS, Node, children, rillctl, wait_until
from residue import FRAME, MARK, contents, files_with_mark, has_mark, marked_event, plain_event

ROUTE = "/admin/purge"
PURGE_SECONDS = 120
LOG_FILE_BYTES = 32 << 20
KILLS = int(os.environ.get("RILL_KILLS", "6"))
LARGE_TABLES = ["streams.db", "indexes.db", "positions.db", "event_ids.db", "subscriptions.db"]


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    """Its cache is so small that new pages get the buffers of old ones."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("RILL_SEGMENT_BYTES", "200000")
        with started(Node(tmp_path_factory.mktemp("purged"), workers=2, scavenge_hours=0, cache_mb=4,
                          backup_log_mb=1024)) as node:
            yield node


def done(node, *arguments):
    status, said = rillctl(node.data / "run/rill.json", *arguments)
    assert status == 0, said
    return said


def delete_marked(node, batches=1):
    """Write marked events between plain ones, and delete them; the plain ones' ids."""
    dice, kept, gone = random.Random(1), new_name("kept"), new_name("gone")
    for _ in range(batches):
        write(node, kept, [plain_event(dice) for _ in range(100)])
        write(node, gone, [marked_event(dice) for _ in range(100)])
    assert node.request("DELETE", path(gone), headers={"ES-HardDelete": "true"}).status == 204
    assert files_with_mark(node.data / "store") != []
    return kept, stored_ids(node, kept)


def report(node):
    return get(node, ROUTE, headers=ADMIN).json()


def await_purge(node):
    wait_until(lambda: report(node)["isComplete"], PURGE_SECONDS, "the purge is complete")
    wait_until(lambda: get(node, "/admin/scavenge", headers=ADMIN).json()["running"] is None,
               START_SECONDS, "its pass is over")


@contextlib.contextmanager
def appending(node: Node) -> Iterator[dict[str, list[str]]]:
    """Append to new streams meanwhile, none of which may fail; gives the ids by stream."""
    stopping, written = threading.Event(), {}

    def append(seed: int) -> None:
        dice = random.Random(seed)
        while not stopping.is_set():
            stream, events = new_name(), [plain_event(dice) for _ in range(3)]
            write(node, stream, events)
            written[stream] = [e["eventId"] for e in events]

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(append, seed) for seed in range(2)]
        try:
            yield written
        finally:
            stopping.set()
        for writer in writers:
            writer.result()


def kill_custodian(node: Node) -> None:
    """The agent's child, which has the store open.  Returns when the next one has recovered the store."""
    recoveries = node.output.count("recovered in")
    os.kill(children(node.pid_of("rill-agent"))[0], signal.SIGKILL)
    wait_until(lambda: node.output.count("recovered in") > recoveries
               and get(node, ROUTE, headers=ADMIN).status == 200, START_SECONDS, "the store is recovered")


def test_a_new_node_has_not_been_purged(own):
    assert (report(own)["requested"], report(own)["isComplete"]) == (None, False)
    assert done(own, "purge-status") == "no purge has been requested\n"


@pytest.mark.parametrize("method", ["GET", "POST"])
def test_only_operators_may_ask(own, method):
    assert_refused(own.request(method, ROUTE), 401)


def test_deleted_events_leave_every_file(own):
    kept, ids = delete_marked(own, 20)
    answer = own.request("POST", ROUTE, headers=ADMIN)
    assert (answer.status, answer.json()["isComplete"]) == (202, False)
    await_purge(own)
    assert report(own) == {"requested": answer.json()["requested"], "isComplete": True,
                           "nodes": [{"url": own.base, "state": "complete"}]}
    assert files_with_mark(own.data) == []
    assert stored_ids(own, kept) == ids
    assert "no faults" in done(own, "verify")


def test_the_search_finds_a_mark_that_is_compressed(own: Node) -> None:
    """It is at the end of a frame of several pages."""
    stream, dice = new_name(), random.Random(6)
    write(own, stream, [event({"s": dice.randbytes(20000).hex() + MARK}), *(plain_event(dice) for _ in range(50))])
    done(own, "purge")
    found = files_with_mark(own.data / "store")
    assert len(found) == 1 and found[0].startswith("segment-")
    assert MARK.encode() not in (own.data / "store" / found[0]).read_bytes()
    assert own.request("DELETE", path(stream)).status == 204
    done(own, "purge")
    assert files_with_mark(own.data) == []


def test_the_search_finds_it_in_the_open_segment_the_log_and_the_cache(own: Node) -> None:
    stream, dice = new_name(), random.Random(7)
    write(own, stream, [event({"s": dice.randbytes(20000).hex() + MARK})])
    found = files_with_mark(own.data / "store")
    own.stop()  # which writes the cache to the tables
    own.start()
    found += files_with_mark(own.data / "store")
    assert {name.split(".")[0] for name in found} == {"open_segment", "log", "__db"}
    assert own.request("DELETE", path(stream)).status == 204
    done(own, "purge")
    assert files_with_mark(own.data) == []


def test_erased_tags_and_correlation_ids_leave_every_file(own: Node) -> None:
    stream, dice = new_name(), random.Random(8)
    write(own, stream, [marked_event(dice, metadata={"$tags": [f"{MARK}:{n}"], "$correlationId": f"{MARK}{n}"})
                        for n in range(1000)])
    assert get(own, path(f"$tag-{MARK}:7"), headers=ADMIN).status == 200
    erased = own.request("POST", "/admin/erase", json.dumps({"stream": stream}), {"Content-Type": JSON, **ADMIN})
    assert erased.json()["events"] == 1000
    done(own, "purge")
    assert files_with_mark(own.data) == []
    assert get(own, path(f"$tag-{MARK}:7"), headers=ADMIN).status == 404


def test_appends_wait_through_a_purge(own: Node) -> None:
    recoveries = own.output.count("recovered in")
    with appending(own) as written:
        for batches in 10, 1, 1:
            delete_marked(own, batches)
            assert "complete" in done(own, "purge")
    assert files_with_mark(own.data) == []
    assert {stream: stored_ids(own, stream) for stream in written} == written
    assert own.output.count("recovered in") == recoveries


def fill_large_tables(node: Node) -> None:
    dice = random.Random(9)
    for _ in range(20):
        write(node, new_name(), [event({"s": MARK * 3 + dice.randbytes(10000).hex()}, metadata={
            "$tags": [f"t:{dice.random()}" for _ in range(20)]}) for _ in range(40)])


def large_tables_with_events(node: Node) -> list[str]:
    """No purge rewrites those."""
    def has_events(table: pathlib.Path) -> bool:
        return has_mark(table) or bool(FRAME.search(data := table.read_bytes()) or re.search(rb"[0-9a-f]{64}", data))

    return [name for name in LARGE_TABLES if has_events(node.data / "store" / name)]


def test_new_pages_inherit_no_events_from_the_cache(tmp_path: pathlib.Path) -> None:
    with started(Node(tmp_path / "node", cache_mb=4)) as node:
        fill_large_tables(node)
    assert large_tables_with_events(node) == []


def test_pages_that_a_recovery_makes_inherit_no_events(tmp_path: pathlib.Path) -> None:
    """They have never left the first cache, and do not fit into the second."""
    with started(Node(tmp_path / "node", cache_mb=128)) as node:
        fill_large_tables(node)
        os.kill(node.pid_of("rill-agent"), signal.SIGKILL)
    with started(Node(node.data, cache_mb=4)):
        pass
    assert large_tables_with_events(node) == []


@pytest.mark.fault_run
def test_a_purge_goes_on_after_a_kill_at_any_moment(own: Node) -> None:
    dice = random.Random(os.environ.get("RILL_SEED"))
    begun = time.monotonic()
    done(own, "purge")
    seconds = time.monotonic() - begun
    for _ in range(KILLS):
        kept, ids = delete_marked(own)
        own.request("POST", ROUTE, headers=ADMIN)
        time.sleep(dice.uniform(0, seconds))
        kill_custodian(own)
        assert max(len(contents(log)) for log in (own.data / "store").glob("log.*")) <= LOG_FILE_BYTES
        await_purge(own)
        assert files_with_mark(own.data) == []
        assert stored_ids(own, kept) == ids
    assert "no faults" in done(own, "verify")


def test_a_damaged_segment_keeps_a_purge_from_completing(tmp_path: pathlib.Path) -> None:
    dice = random.Random(10)
    with started(Node(tmp_path / "node", scavenge_hours=0)) as node:
        write(node, "gone", [marked_event(dice)])
        write(node, "kept", [event({"p": dice.randbytes(2000).hex()}) for _ in range(50)])
        done(node, "purge")
        segment, = (node.data / "store").glob("segment-*.db")
        sound = segment.read_bytes()
        with open(segment, "r+b") as file:
            file.seek(10 * 4096 + 100)
            file.write(b"damage")
        assert node.request("DELETE", path("gone")).status == 204
        node.request("POST", ROUTE, headers=ADMIN)
        wait_until(lambda: "the purge cannot complete" in node.output, PURGE_SECONDS, "it says why")
        assert (report(node)["isComplete"], report(node)["nodes"][0]["state"]) == (False, "blocked")
        node.stop()
        segment.write_bytes(sound)
        node.start()
        await_purge(node)
        assert files_with_mark(node.data) == []


def test_kurrentdbs_scavenge_call_purges_what_was_truncated(own):
    stream, dice = new_name(), random.Random(3)
    write(own, stream, [marked_event(dice), plain_event(dice)])
    set_metadata(own, stream, {"$tb": 1})
    assert own.request("POST", "/admin/scavenge?rules=kurrentdb", headers=ADMIN).status == 200
    wait_until(lambda: get(own, "/admin/scavenge/last", headers=ADMIN).json()["scavengeResult"]
               == "Success", PURGE_SECONDS, "the scavenge has succeeded")
    assert files_with_mark(own.data) == []


def test_the_next_backup_replaces_one_that_has_the_events(own, tmp_path):
    kept, _ = delete_marked(own)
    done(own, "backup", tmp_path)
    assert files_with_mark(tmp_path) != []
    done(own, "purge")
    assert "it was purged" in done(own, "backup", tmp_path)
    write(own, kept, [plain_event(random.Random(4))])
    assert "incremental" in done(own, "backup", tmp_path)
    assert files_with_mark(tmp_path) == []


def test_a_purge_waits_for_a_backup_that_is_running(own):
    delete_marked(own)
    with socket.socket(socket.AF_UNIX) as backup:
        backup.connect(str(own.data / "store/agent.socket"))
        backup.sendall(b'{"command": "hold", "what": "logs"}\n')
        assert json.loads(backup.recv(4096))["held"]
        own.request("POST", ROUTE, headers=ADMIN)
        wait_until(lambda: "waiting for a backup" in own.output, PURGE_SECONDS, "it waits")
        assert report(own)["nodes"][0]["state"] == "purging"
    await_purge(own)
    assert files_with_mark(own.data) == []


def test_http_caches_keep_events_no_longer_than_the_setting_says(tmp_path):
    with started(Node(tmp_path / "node", http_cache_seconds=60)) as node:
        write(node, "brief", [plain_event(random.Random(5))])
        set_metadata(node, "brief", {"$cacheControl": 3600})
        for where in path("brief"), path("brief", 0), path("brief", 0, "forward", 1):
            assert get(node, where).headers["cache-control"] == "max-age=60, public"


def test_a_request_outlives_the_node(own):
    delete_marked(own, 5)
    requested = own.request("POST", ROUTE, headers=ADMIN).json()["requested"]
    own.stop()
    own.start()
    await_purge(own)
    assert report(own)["requested"] == requested
    assert files_with_mark(own.data) == []


def test_one_scavenge_after_another_leaves_nothing(own):
    for batches in 10, 1, 1:
        delete_marked(own, batches)
        done(own, "scavenge")
        assert files_with_mark(own.data) == []
