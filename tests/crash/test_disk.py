"""A disk that is full, or that cannot be written: what is said, what is kept."""

import json
import os
import resource
import signal
import uuid

import pytest

from clients import ADMIN
from node import BUILD, START_SECONDS, children, noise, wait_until

RECOVERY_SECONDS = 60


def read_numbers(node, stream):
    """What append_until_refused() has put there; a disk may be full before it
    begins, since the agent makes the next log file ahead."""
    answer = node.request("GET", f"/streams/{stream}/0/forward/4096?embed=body",
                          headers={**ADMIN, "Accept": "application/json"})
    if answer.status == 404:
        return []
    assert answer.status == 200, answer.body
    return [json.loads(entry["data"])["n"]
            for entry in reversed(answer.json()["entries"])]


def append_until_refused(node, stream):
    """How many were acknowledged, and the refusal."""
    for n in range(4000):
        answer = node.append(stream, {"n": n, "ballast": noise(50000)}, headers=ADMIN)
        if answer.status != 201:
            return n, answer
    raise AssertionError("the disk does not fill up")


def limit_files(pids, size):
    """As ulimit -f does."""
    for pid in pids:
        hard = resource.prlimit(pid, resource.RLIMIT_FSIZE)[1]
        resource.prlimit(pid, resource.RLIMIT_FSIZE, (size, hard))


def test_a_limit_on_file_sizes_is_named_and_ends_nobody(parts):
    parts.start()
    assert takes_appends(parts)
    pids = [*parts.custodian_pids(), *parts.worker_pids()]
    limit_files(pids, 48 << 20)
    count, refusal = append_until_refused(parts, "ballast")
    assert refusal.status == 503 and b"ulimit -f" in refusal.body
    assert "ulimit -f" in parts.output
    assert count > 0 and read_numbers(parts, "ballast") == list(range(count))
    limit_files(pids, resource.RLIM_INFINITY)
    assert takes_appends(parts)
    assert pids == [*parts.custodian_pids(), *parts.worker_pids()]


def takes_appends(node):
    return node.append("after", {}).status == 201


def check_whole(node):
    status, said = node.box.run(BUILD / "store/rillctl", "--config",
                                node.data / "run/rill.json", "verify")
    assert status == 0 and "no faults" in said, said


def test_a_full_disk_is_told_and_loses_nothing(boxed):
    node = boxed(megabytes=64)
    node.start()
    count, refusal = append_until_refused(node, "ballast")
    assert refusal.status == 503, (refusal.status, refusal.body, node.output)
    assert b"disk is full" in refusal.body
    assert "retry-after" in refusal.headers
    # Reading goes on.
    stored = read_numbers(node, "ballast")
    assert count > 0 and stored == list(range(count)), node.output


def test_a_node_works_again_once_there_is_room(boxed):
    """A system stream may use up the reserve too."""
    node = boxed(megabytes=180)
    node.start()
    node.box.fill(spare_bytes=8 << 20)
    count, refusal = append_until_refused(node, "$ballast")
    assert refusal.status == 503, (refusal.status, refusal.body, node.output)
    node.box.make_room()
    wait_until(lambda: takes_appends(node), RECOVERY_SECONDS,
               "appends are taken again:\n" + node.output)
    assert read_numbers(node, "$ballast") == list(range(count))
    check_whole(node)
    assert node.stop() == 0, node.output
    check_whole(node)


def test_a_node_started_on_a_full_disk_waits_for_room(boxed):
    node = boxed(megabytes=180)
    node.box.fill(spare_bytes=1 << 20)
    node.start()
    wait_until(lambda: "no space left on the disk" in node.output,
               START_SECONDS, "the worker says so")
    wait_until(lambda: b"disk is full" in node.append("early", {}).body,
               START_SECONDS, "clients are told")
    node.box.make_room()
    wait_until(lambda: takes_appends(node), RECOVERY_SECONDS,
               "appends are taken:\n" + node.output)


def test_where_regions_are_files_an_agent_waits_for_their_room(boxed):
    node = boxed(megabytes=300)
    (node.box.inside / "data/store").mkdir(parents=True)
    (node.box.inside / "data/store/regions-in-files").touch()
    node.box.fill(spare_bytes=1 << 20)
    node.start()
    wait_until(lambda: "the disk is full" in node.output, START_SECONDS,
               "the agent says so")
    assert node.append("early", {}).status == 503
    node.box.make_room()
    wait_until(lambda: takes_appends(node), RECOVERY_SECONDS,
               "appends are taken:\n" + node.output)


def test_scavenging_a_full_disk_is_refused_and_reads_go_on(boxed):
    """It writes to the log, and a log without room takes the store down."""
    node = boxed(megabytes=180)
    node.start()
    assert node.append("kept", {"n": 0}).status == 201
    wait_until(lambda: "default password" in node.output, START_SECONDS,
               "there are accounts")
    node.box.fill(spare_bytes=1 << 20)
    for _ in range(3):
        status, said = node.box.run(
            BUILD / "store/rillctl", "--config", node.data / "run/rill.json",
            "scavenge")
        assert status != 0 and "64 MiB of free space" in said, said
        assert read_numbers(node, "kept") == [0]
    answer = node.request("POST", "/admin/scavenge", headers=ADMIN)
    assert answer.status == 503 and b"64 MiB of free space" in answer.body
    assert "must be recovered" not in node.output, node.output
    node.box.make_room()
    wait_until(lambda: takes_appends(node), RECOVERY_SECONDS,
               "appends are taken:\n" + node.output)


def administer(node, *arguments):
    status, said = node.box.run(BUILD / "store/rillctl", "--config",
                                node.data / "run/rill.json", *arguments)
    assert status == 0, said + node.output
    return said


def segment_sizes(node):
    return [path.stat().st_size for path in node.box.inside.glob("data/store/segment-*.db")]


def append_megabytes(node, stream, count):
    """The status of the first append that is refused, or 201."""
    for _ in range(count):
        answer = node.request("POST", f"/streams/{stream}", os.urandom(1 << 20), {
            "Content-Type": "application/octet-stream", "ES-EventType": "large",
            "ES-EventId": str(uuid.uuid4())})
        if answer.status != 201:
            assert b"disk is full" in answer.body, (answer.body, node.output)
            return answer.status
    return 201


@pytest.mark.parametrize("closed, still_open", [([], 80), ([80], 0), ([45, 45, 45], 0)],
                         ids=["open", "closed", "too-many-to-merge"])
def test_appends_leave_room_to_purge_large_segments(boxed, monkeypatch, closed, still_open):
    """Their megabytes are more than what the reserve has to spare for the log."""
    monkeypatch.setenv("RILL_SEGMENT_BYTES", str(200 << 20))
    monkeypatch.setenv("RILL_PASSWORD", "changeit")
    node = boxed(megabytes=700)
    node.start()
    for megabytes in closed:
        assert append_megabytes(node, "kept", megabytes) == 201
        assert append_megabytes(node, "gone", 4) == 201
        administer(node, "purge")
    assert len(segment_sizes(node)) == len(closed)
    assert append_megabytes(node, "kept", still_open) == 201
    assert append_megabytes(node, "person", 1) == 201
    # The next agent has to measure the segments anew.
    assert node.stop() == 0
    node.start()
    wait_until(lambda: takes_appends(node), RECOVERY_SECONDS, "appends are taken")

    def is_refused():
        node.box.fill(spare_bytes=node.box.free_bytes() - (4 << 20))
        return not takes_appends(node)

    wait_until(is_refused, RECOVERY_SECONDS, "appends are refused")
    assert node.request("DELETE", "/streams/gone", headers=ADMIN).status == 204
    administer(node, "--user", "admin", "erase", "person", "--all")
    assert "complete" in administer(node, "purge")
    kept = sum(closed) + still_open
    assert sum(segment_sizes(node)) >> 20 in (kept, kept + 1)
    assert "must be recovered" not in node.output, node.output
    check_whole(node)


def test_appends_resume_when_a_scavenge_has_made_room(boxed):
    node = boxed(megabytes=300)
    node.start()
    assert append_megabytes(node, "gone", 300) == 503
    assert node.request("DELETE", "/streams/gone", headers=ADMIN).status == 204
    administer(node, "scavenge")
    wait_until(lambda: append_megabytes(node, "later", 1) == 201, RECOVERY_SECONDS,
               "appends are taken again")
    assert append_megabytes(node, "later", 20) == 201


def test_a_crash_on_a_full_disk_does_not_take_reads_down(boxed):
    """What recovery needs is what the last one's shared memory gives back."""
    node = boxed(megabytes=180)
    node.start()
    assert node.append("kept", {"n": 0}).status == 201
    # Only the first log file of all has a hole, until it is recovered.
    assert node.stop() == 0
    node.start()
    assert node.append("kept", {"n": 1}).status == 201
    node.box.fill(spare_bytes=1 << 20)
    os.kill(children(node.pid_of("rill-agent"))[0], signal.SIGKILL)
    wait_until(lambda: node.output.count("recovered in") == 3,
               RECOVERY_SECONDS, "the store is recovered:\n" + node.output)
    assert read_numbers(node, "kept") == [0, 1]


def make_read_only(node, yes):
    node.box.remount("ro" if yes else "rw")


def test_an_agent_refuses_data_it_cannot_write(boxed):
    node = boxed(megabytes=180)
    node.start()
    assert node.append("kept", {}).status == 201
    assert node.stop() == 0
    make_read_only(node, True)
    status, said = node.box.run(BUILD / "cluster-agent/rill-agent", "--config",
                                node.data / "run/rill.json")
    assert status != 0
    assert "cannot be written: Read-only file system" in said
    make_read_only(node, False)
    node.start()
    assert node.request("GET", "/streams/kept/0").status == 200


def test_a_worker_refuses_data_it_cannot_write(boxed, tmp_path):
    node = boxed(megabytes=180)
    node.start()
    assert node.stop() == 0
    make_read_only(node, True)
    status, said = node.box.run(
        BUILD / "fcgi/rill.fcgi", "--config", node.data / "run/rill.json",
        "--listen", tmp_path / "worker.socket")
    assert status != 0
    assert "store: Read-only file system" in said


def test_make_run_refuses_data_it_cannot_write(boxed):
    node = boxed(megabytes=180)
    make_read_only(node, True)
    node.launch()
    assert node.process.wait(START_SECONDS) == 1
    assert "its volume is read-only" in node.output
    make_read_only(node, False)
    node.start()
    assert takes_appends(node)
