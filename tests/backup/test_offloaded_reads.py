"""What reading offloaded events costs, and what needs no bucket."""

import concurrent.futures
import contextlib
import datetime
import fcntl
import json
import os
import pathlib
import shutil
import signal
from collections.abc import Iterator

import pytest

import groups
import releases
from erasing import ask, erase, redacted
from events import ADMIN, JSON, event, path, post
from node import BUILD, Node, noise, rillctl, wait_until
from shipping import (SECONDS, Site, await_log, await_shipped, ctl, fill, metric, read, segments, succeeded,
                      values, write)
from tagged import append_unless, item, post_json, tagged
from test_offloading import await_offloaded, restart, segments_of_two_chunks, write_history

__all__ = ["segments_of_two_chunks"]

CHUNK = 2 << 20


def cached(node: Node) -> list[int]:
    """The sizes of what was fetched since the start."""
    return [file.stat().st_size for file in (node.data / "store/cache").glob("*-*") if not file.suffix]


def first_object(site: Site) -> pathlib.Path:
    return site.bucket.folder / "blobs" / site.catalog()["segments"][0]["blob"] / "0"


def get(node: Node, stream: str, number: int) -> int:
    return node.request("GET", path(stream, number), headers={"Accept": JSON, **ADMIN}).status


def offload_all_so_far(node: Node) -> None:
    fill(node, "old", 6500)
    await_offloaded(node)
    await_shipped(node)


def set_max_age(node: Node, stream: str, seconds: int) -> None:
    answer = node.request("POST", path(stream, "metadata"), json.dumps({"$maxAge": seconds}),
                          {"Content-Type": JSON, "ES-EventId": "00000000-0000-4000-8000-000000000001", **ADMIN})
    assert answer.status == 201, answer.body


@pytest.mark.parametrize("has_key", [False, True])
def test_one_event_costs_about_its_block_and_no_changed_byte_is_served(site: Site, has_key: bool) -> None:
    (key := site.top / "key").write_text("0123456789abcdef" * 2)
    node = site.shipper(local_segments_mb=1, **({"backup_key_file": str(key)} if has_key else {}))
    offload_all_so_far(node)
    restart(node)
    assert get(node, "old", 1000) == 200
    (part,) = (node.data / "store/cache").glob("*-*")
    blob, index, offset, size = part.name.split("-")
    assert int(size) < 40_000
    node.stop()
    # This is in the header of a page, which no checksum of a block covers.
    with open(site.bucket.folder / "blobs" / blob / index, "r+b") as file:
        at = 32 + (int(offset) // 4096 + 1) * 4096
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, at)[0] ^ 1]), at)
    node.start()
    assert (get(node, "old", 1000), get(node, "old", 200)) == (503, 200)
    await_log(node, "is damaged, or was changed")


def test_a_walk_fetches_whole_chunks(site: Site) -> None:
    node = site.shipper(local_segments_mb=1)
    events = write_history(node)
    restart(node)
    assert read(node) == events
    assert CHUNK in cached(node) and len(cached(node)) < 40  # of some 170 blocks


def test_a_page_that_is_larger_than_the_cache_is_read(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "8000000")
    node = site.shipper(local_segments_mb=1, max_event_bytes=1 << 20)
    sent = [noise(900_000) for _ in range(4)] * 20
    for value in sent:
        write(node, "large", value)
    wait_until(lambda: (metric(node, "offloaded_bytes") or 0) > 36 << 20, SECONDS, "most is offloaded")
    restart(node)
    assert values(node, "large") == sent
    assert sum(cached(node)) < 34 << 20


def test_a_group_delivers_events_that_lie_far_apart(site: Site) -> None:
    node = site.shipper(local_segments_mb=1)
    for n in range(60):
        write(node, "sparse", n)
        write(node, "between", noise(30_000), noise(30_000))
    offload_all_so_far(node)
    restart(node)
    groups.make(node, "sparse")
    answer = node.request("GET", groups.group("sparse", 60), headers={"Accept": groups.MESSAGES})
    assert answer.status == 200 and answer.json()["entries"]


@contextlib.contextmanager
def opens_waiting(file: pathlib.Path) -> Iterator[None]:
    before = signal.signal(signal.SIGIO, signal.SIG_IGN)
    with open(file, "r+b") as leased:

        def take_lease() -> bool:
            with contextlib.suppress(BlockingIOError):
                return fcntl.fcntl(leased, fcntl.F_SETLEASE, fcntl.F_WRLCK) == 0
            return False

        wait_until(take_lease, SECONDS, "nobody else has the object open")
        yield
    signal.signal(signal.SIGIO, before)


def test_readers_wait_their_turn_and_leave_threads_to_others(site: Site) -> None:
    node = site.shipper(local_segments_mb=1, threads=4)
    offload_all_so_far(node)
    restart(node)
    assert get(node, "old", 6499) == 200

    def count_threads() -> int:
        return len(os.listdir(f"/proc/{node.worker_pids()[0]}/task"))

    before = count_threads()
    with concurrent.futures.ThreadPoolExecutor(40) as pool:
        with opens_waiting(first_object(site)):
            readers = [pool.submit(get, node, "old", 30 * n) for n in range(40)]
            wait_until(lambda: count_threads() >= before + 32, SECONDS, "more readers wait than have a turn")
            write(node, "recent", 1)
            assert not any(reader.done() for reader in readers)
        assert [reader.result() for reader in readers] == [200] * 40


def test_conditions_need_no_bucket(site: Site) -> None:
    node = site.shipper(local_segments_mb=1)
    events = [tagged("course:1", event_type="opened"), tagged("course:2", event_type="closed"),
              tagged("course:3", event_type="closed")]
    assert post_json(node, "/streams", {"append": [{"stream": "courses", "events": events}]}).status == 201
    closed = read(node, "courses")[1]["position"]
    offload_all_so_far(node)
    erase(node, stream="courses", number=2)
    site.bucket.set_reachable(False)
    restart(node)
    answers = [append_unless(node, "enrolments", [tagged(tag)], item(tag, types=["closed"]))
               for tag in ("course:1", "course:2", "course:3")]
    assert [answer.status for answer in answers] == [201, 409, 201]
    assert answers[1].json()["failed"][0]["matched"] == {"position": closed}


def test_a_rewrite_with_old_ids_needs_no_bucket(site: Site) -> None:
    node, old = site.shipper(local_segments_mb=1), event({"n": 1})
    where = path("order") + "?rules=kurrentdb"
    assert post(node, where, [old]).status == 201
    offload_all_so_far(node)
    filler = [event() for _ in range(5000)]
    for n in range(20):
        assert post(node, path(f"visit{n}"), filler).status == 201
    assert node.request("DELETE", path("order")).status == 204
    site.bucket.set_reachable(False)
    restart(node)
    for _ in range(2):
        assert post(node, where, [{**old, "data": {"n": 2}}]).status == 201
    assert (get(node, "order", 1), get(node, "order", 2)) == (200, 404)


def test_the_retry_of_an_offloaded_event_that_has_not_expired_writes_nothing(site: Site) -> None:
    node, paid = site.shipper(local_segments_mb=1), event({"n": 1})
    (lines := site.top / "lines").write_text(json.dumps({
        "stream": "first-in-segment", "number": 0, "id": event()["eventId"], "type": "t", "data": {},
        "created": "2020-01-01T00:00:00Z"}) + "\n")
    assert rillctl(node.data / "run/rill.json", "import", lines)[0] == 0
    where = path("order") + "?rules=kurrentdb"
    assert post(node, where, [paid]).status == 201
    offload_all_so_far(node)
    filler = [event() for _ in range(5000)]
    for n in range(20):
        assert post(node, path(f"visit{n}"), filler).status == 201
    set_max_age(node, "order", 3600)
    site.bucket.set_reachable(False)
    restart(node)
    assert post(node, where, [paid]).status == 201
    assert get(node, "order", 1) == 404


def test_recent_events_of_an_old_stream_need_no_bucket(site: Site) -> None:
    node = site.shipper(local_segments_mb=1)
    set_max_age(node, "ledger", 10**8)
    write(node, "ledger", "old")
    offload_all_so_far(node)
    site.bucket.set_reachable(False)
    restart(node)
    since = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    write(node, "ledger", "new")
    for where in (path("ledger", 1), path("ledger", 1, "forward", 20), path("ledger", "head", "backward", 1),
                  path("$all", 0, "forward", 20) + f"?since={since}"):
        answer = node.request("GET", where, headers={"Accept": "application/vnd.eventstore.atom+json", **ADMIN})
        assert answer.status == 200 and b"1@ledger" in answer.body, where


def test_whether_a_stream_has_results_is_never_guessed(site: Site) -> None:
    node = site.shipper(local_segments_mb=1)
    set_max_age(node, "totals", 10**8)
    definition = {"definition": {"options": {"resultStreamName": "totals"}}}
    assert post(node, path("$projection-totals"), [event(definition, "$ProjectionUpdated")], ADMIN).status == 201
    write(node, "totals", "old", **{"$projection": "a stamp"})
    offload_all_so_far(node)
    write(node, "totals", "new")
    site.bucket.set_reachable(False)
    restart(node)
    assert node.request("GET", path("totals", 1), headers={"Accept": JSON}).status == 503


def write_copy(node: Node, cause: dict, origin: str) -> None:
    """As a projection emits it."""
    assert post(node, path("$projection-p"), [event({"definition": {}}, "$ProjectionUpdated")], ADMIN).status == 201
    write(node, "copies", origin, **{"$s": {origin: 0}, "$causedBy": cause["eventId"], "$projection": "p"})


def test_an_erasure_that_cannot_look_for_copies_keeps_the_tag_that_finds_them(site: Site) -> None:
    node, ordered = site.shipper(local_segments_mb=1), tagged("customer:7")
    assert post(node, path("ann"), [ordered]).status == 201
    offload_all_so_far(node)
    write_copy(node, ordered, "ann")
    restart(node)
    assert get(node, "ann", 0) == 200  # its block is cached from now on, unlike those between it and its copy
    site.bucket.set_reachable(False)
    assert ask(node, {"tag": "customer:7", "includingCopies": True}).status == 503
    site.bucket.set_reachable(True)
    wait_until(lambda: ask(node, {"tag": "customer:7", "includingCopies": True}).status == 200, SECONDS, "the repeat succeeds")
    assert redacted(node, "ann") == redacted(node, "copies") == [0]


def test_a_copy_is_not_erased_because_its_origin_cannot_be_fetched(site: Site) -> None:
    node, shared = site.shipper(local_segments_mb=1), event({"n": 1})
    assert post(node, path("bob"), [shared]).status == 201
    offload_all_so_far(node)
    assert post(node, path("ann"), [shared]).status == 201
    write_copy(node, shared, "bob")
    site.bucket.set_reachable(False)
    restart(node)
    assert ask(node, {"stream": "ann", "includingCopies": True}).status == 503
    assert redacted(node, "copies") == []


def test_a_node_without_backup_url_says_that_it_needs_the_bucket(site: Site) -> None:
    node = site.new_node()
    node.start()
    fill(node, "old", 6500)
    events = read(node)
    wait_until(lambda: len(segments(node)) > 1, SECONDS, "the snapshot will have segments")
    restart(node, backup_url=site.bucket.url, local_segments_mb=1)
    await_shipped(node)
    restored = site.new_node()
    succeeded(site.try_restore(restored, "--config", node.data / "run/rill.json"))
    restored.start()
    await_log(restored, '"backup_url" is not set')
    wait_until(lambda: metric(restored, "offloaded_bytes"), SECONDS, "the metric shows it")
    assert b"only the bucket has them" in restored.request("GET", "/problems", headers=ADMIN).body
    assert read(restored) == events


def test_a_folder_with_stubs_is_compared_with_the_node(site: Site) -> None:
    other = site.shipper(local_segments_mb=1)
    write_history(other)
    other.stop()
    node = site.new_node()
    node.start()
    found = json.loads(succeeded(ctl(node, "set-aside", other.data / "store", "--json")))
    assert {each["stream"]: each["events"] for each in found["streams"]}["old"] == 6500


def test_this_version_and_0_5_read_each_others_stubs(site: Site) -> None:
    node = site.new_node(backup_url=site.bucket.url, local_segments_mb=1, build=releases.released("0.5"))
    node.start()
    events = write_history(node)
    node.stop()
    for folder in node.data, site.bucket.folder:
        shutil.copytree(folder, f"{folder}.old", ignore=shutil.ignore_patterns("__db.*", "*.socket", "*.sock"))
    released, node.build = node.build, BUILD
    node.start()
    assert get(node, "old", 1000) == 200 and CHUNK in cached(node)
    assert read(node) == events
    restart(node, local_segments_mb=0)
    wait_until(lambda: segments(node)[0].stat().st_size > CHUNK, SECONDS, "the segment is recalled")
    restart(node, local_segments_mb=1)
    await_offloaded(node)
    node.stop()
    stub = segments(node)[0].read_bytes()
    for folder in node.data, site.bucket.folder:
        shutil.rmtree(folder)
        os.rename(f"{folder}.old", folder)
    assert len(stub) > segments(node)[0].stat().st_size
    segments(node)[0].write_bytes(stub)
    node.build = released
    node.start()
    assert read(node) == events
