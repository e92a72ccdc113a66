"""A purge of a lone node: what is left in its files, and in its backups."""

import concurrent.futures
import json
import random
import socket
import threading

import pytest

from events import (ADMIN, assert_refused, get, new_name, path, set_metadata, started,
                    stored_ids, write)
from node import START_SECONDS, Node, rillctl, wait_until
from residue import files_with_mark, marked_event, plain_event

ROUTE = "/admin/purge"
PURGE_SECONDS = 120


@pytest.fixture(scope="module")
def own(tmp_path_factory):
    """Its cache is so small that new pages get the buffers of old ones."""
    with started(Node(tmp_path_factory.mktemp("purged"), scavenge_hours=0, cache_mb=4,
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


def test_pages_that_are_made_during_a_purge_inherit_nothing(own):
    stopping = threading.Event()

    def append():
        dice = random.Random(2)
        while not stopping.is_set():
            write(own, new_name(), [plain_event(dice) for _ in range(3)])

    with concurrent.futures.ThreadPoolExecutor() as pool:
        appending = pool.submit(append)
        try:
            delete_marked(own, 30)
            assert "complete" in done(own, "purge")
        finally:
            stopping.set()
        appending.result()
    assert files_with_mark(own.data) == []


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


def test_a_compaction_leaves_nothing_between_the_buffers_of_the_cache(own):
    for batches in 30, 1, 10, 1, 1:
        delete_marked(own, batches)
        done(own, "scavenge")
        assert files_with_mark(own.data) == []


def test_a_purge_compacts_nothing(own):
    kept, _ = delete_marked(own, 10)
    # Or the file would end in free pages, which go at once.
    write(own, kept, [plain_event(random.Random(n)) for n in range(1000)])
    done(own, "purge")
    await_purge(own)
    last = get(own, "/admin/scavenge", headers=ADMIN).json()["last"]
    assert last["events"] >= 1000 and last["bytesAfter"] >= last["bytesBefore"]
