"""rillctl repair: what it saves, what it says is lost, and what it leaves alone."""

import json
import os
import pathlib
import shutil
import subprocess
from collections.abc import Iterator

import pytest

import damage_runs
import groups
import users
from erasing import erase
from events import ADMIN, await_accounts, event, path, post, set_metadata
from fault import HANG, Fault, started_with
from node import BUILD, Node, wait_until
from shipping import SECONDS, crash, ctl, fill, noise, read, segments, succeeded, values, write

PAGE = 4096
TABLES = ["streams.db", "projection_streams.db", "positions.db", "event_ids.db", "open_segment.db",
          "segments.db", "counters.db", "indexes.db", "subscriptions.db"]


def start_node(folder: pathlib.Path) -> Node:
    node = Node(folder, cache_mb=8, password_cost=1)
    node.start()
    await_accounts(node)
    return node


@pytest.fixture
def node(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Node]:
    """It closes a segment only when it purges."""
    monkeypatch.delenv("RILL_SEGMENT_BYTES", raising=False)
    node = start_node(tmp_path / "node")
    yield node
    if node.process.poll() is None:
        crash(node)
    print(node.output[-3000:])


def close_segment(node: Node) -> None:
    """Afterwards the log does not have its events either."""
    succeeded(ctl(node, "purge"))


def remove(node: Node, *patterns: str) -> None:
    for pattern in patterns:
        for file in (node.data / "store").glob(pattern):
            file.unlink()


def flip(file: pathlib.Path, at: int) -> None:
    data = bytearray(file.read_bytes())
    data[at] ^= 4
    file.write_bytes(data)


def stored(folder: pathlib.Path) -> dict[str, bytes]:
    return {file.name: file.read_bytes() for pattern in ("*.db", "log.*") for file in folder.glob(pattern)}


def repair(node: Node, *words: object) -> dict:
    report = json.loads(succeeded(ctl(node, "repair", "--json", *words)))
    assert report["outcome"] == "repaired"
    node.start()
    return report


def numbers_lost(report: dict, stream: str) -> list[int]:
    return [number for run in report["lostEvents"] if run["stream"] == stream
            for number in range(run["from"], run["to"] + 1)]


def fill_with_hole(node: Node) -> list[dict]:
    """The stream has events before and after a damaged block, and the node is stopped."""
    fill(node, "order-1", 100)
    close_segment(node)
    events = read(node, "order-1")
    node.stop()
    flip(segments(node)[0], 10 * PAGE + 100)
    return events


def test_a_sound_store_is_left_alone(node: Node) -> None:
    write(node, "order-1", 1)
    crash(node)
    before = stored(node.data / "store")
    assert "needs no repair" in succeeded(ctl(node, "repair", "--force"))
    assert stored(node.data / "store") == before
    assert not (node.data / "store/repairing").exists()


def test_a_running_node_is_refused(node: Node) -> None:
    done = ctl(node, "repair")
    assert done.returncode == os.EX_DATAERR and "stop it first" in done.stderr


@pytest.mark.parametrize("table", [table for table in TABLES if table != "subscriptions.db"])
def test_one_lost_table_costs_nothing_and_needs_no_force(node: Node, table: str) -> None:
    sent = [event({"v": n}) for n in range(40)]
    assert post(node, path("order-1"), sent).status == 201
    close_segment(node)
    write(node, "order-2", "open")
    before = read(node, "order-1"), read(node, "order-2"), read(node, "$ce-order")
    crash(node)
    remove(node, table)
    assert repair(node)["losses"] == []
    assert post(node, path("order-1"), sent, {"ES-ExpectedVersion": "-1"}).status == 201
    assert (read(node, "order-1"), read(node, "order-2"), read(node, "$ce-order")) == before


def test_segments_alone_keep_numbers_positions_and_protection(node: Node) -> None:
    set_metadata(node, "closed-1", {"$acl": {"$r": "$admins"}}, ADMIN)
    set_metadata(node, "short-1", {"$maxCount": 2}, ADMIN)
    for stream in "closed-1", "short-1", "soft-1", "hard-1", "person-1":
        write(node, stream, 0, 1, 2)
    for stream in "soft-1", "hard-1":
        node.request("DELETE", path(stream), headers={"ES-HardDelete": str(stream == "hard-1")})
    erase(node, stream="person-1")
    close_segment(node)
    before = {stream: read(node, stream) for stream in ("closed-1", "short-1", "person-1")}
    last = write(node, "unclosed-1", 1)
    node.stop()
    remove(node, *TABLES, "log.*", "flushed")
    assert "will recur" in " ".join(repair(node, "--force")["losses"])
    assert {stream: read(node, stream) for stream in before} == before
    assert [node.request("GET", path(each)).status for each in ("closed-1", "soft-1", "hard-1")] == [401, 404, 410]
    assert write(node, "short-1", 3) > last
    assert [line["eventNumber"] for line in read(node, "short-1")] == [2, 3]


@pytest.mark.parametrize("words,status", [([], os.EX_DATAERR), (["--dry-run"], 0), (["--dry-run", "--force"], 0)])
def test_nothing_is_given_up_without_force(node: Node, words: list[str], status: int) -> None:
    fill_with_hole(node)
    before = stored(node.data / "store")
    done = ctl(node, "repair", *words)
    assert done.returncode == status and " of order-1\n" in done.stdout
    assert stored(node.data / "store") == before


def test_a_lost_event_keeps_its_number_and_position(node: Node) -> None:
    before = fill_with_hole(node)
    originals = stored(node.data / "store")
    report = repair(node, "--force")
    lost, after = numbers_lost(report, "order-1"), read(node, "order-1")
    assert 0 < len(lost) < 30 and report["losses"] == []
    assert [line["eventNumber"] for line in after if line["eventType"] == "$lost"] == lost
    assert [line["position"] for line in after] == [line["position"] for line in before]
    assert [line for line in after if line["eventNumber"] not in lost] == [
        line for line in before if line["eventNumber"] not in lost]
    assert len(read(node, "$et-tested")) == len(before)
    assert stored(node.data / "store/set-aside" / report["setAside"]) == originals


def test_a_lost_run_is_marked_without_the_tables(node: Node) -> None:
    fill_with_hole(node)
    remove(node, *TABLES, "log.*")
    lost = numbers_lost(repair(node, "--force"), "order-1")
    assert [line["metadata"] for line in read(node, "order-1") if line["eventType"] == "$lost"] == [
        {"$lost": {"from": lost[0], "to": lost[-1]}}]


def test_a_cut_segment_keeps_its_first_blocks(node: Node) -> None:
    fill(node, "order-1", 100)
    close_segment(node)
    node.stop()
    os.truncate(segments(node)[0], 12 * PAGE)
    lost = numbers_lost(repair(node, "--force"), "order-1")
    assert lost[0] > 20 and lost[-1] == 99


def test_the_store_is_whole_again_afterwards(node: Node, tmp_path: pathlib.Path) -> None:
    fill_with_hole(node)
    report = repair(node, "--force")
    assert "repair-report.txt" in succeeded(ctl(node, "set-aside"))
    succeeded(ctl(node, "set-aside", report["setAside"], "--remove", "--force"))
    for words in ["purge"], ["verify"], ["backup", tmp_path / "backup"], ["export", tmp_path / "export"]:
        succeeded(ctl(node, *words))


def test_a_backup_fills_a_hole_although_its_files_have_other_names(node: Node, tmp_path: pathlib.Path) -> None:
    write(node, "person-1", "secret")
    fill(node, "order-1", 100)
    succeeded(ctl(node, "backup", tmp_path / "backup"))
    erase(node, stream="person-1")
    close_segment(node)
    before = read(node, "order-1")
    node.stop()
    remove(node, "segment-*")
    report = repair(node, "--force", tmp_path / "backup")
    assert read(node, "order-1") == before and numbers_lost(report, "order-1") == []
    assert "Erased events of person-1 may be back" in " ".join(report["losses"])


def test_an_erasure_is_repeated_on_a_backups_events(node: Node, tmp_path: pathlib.Path) -> None:
    write(node, "person-1", "secret")
    fill(node, "order-1", 100)
    succeeded(ctl(node, "backup", tmp_path / "backup"))
    erase(node, stream="person-1")
    close_segment(node)
    node.stop()
    flip(segments(node)[0], 2 * PAGE + 100)
    repair(node, tmp_path / "backup")
    assert values(node, "person-1") == [None]


def test_a_backup_that_met_the_damage_has_kept_the_sound_one(node: Node, tmp_path: pathlib.Path) -> None:
    fill(node, "order-1", 100)
    succeeded(ctl(node, "backup", tmp_path / "backup"))
    close_segment(node)
    before = read(node, "order-1")
    flip(segments(node)[0], 10 * PAGE + 100)
    assert ctl(node, "backup", tmp_path / "backup").returncode == os.EX_DATAERR
    node.stop()
    repair(node, tmp_path / "backup")
    assert read(node, "order-1") == before


@pytest.mark.parametrize("count", [3, 40], ids=["ids in the row", "ids in their table"])
@pytest.mark.parametrize("way", ["restore", "rollback"])
def test_a_history_that_was_undone_does_not_come_back(
        node: Node, tmp_path: pathlib.Path, way: str, count: int) -> None:
    fill(node, "order-1", 100)
    close_segment(node)
    (tmp_path / "restored").mkdir()
    if way == "restore":
        succeeded(ctl(node, "backup", tmp_path / "monday"))
        succeeded(ctl(node, "restore", tmp_path / "monday", "--to", tmp_path / "restored/store"))
    else:
        node.stop()
        shutil.copytree(node.data / "store", tmp_path / "restored/store")
        node.start()
    write(node, "order-2", *["undone"] * count)
    succeeded(ctl(node, "backup", tmp_path / "tuesday"))
    restored = start_node(tmp_path / "restored")
    write(restored, "order-2", *["actual"] * count)
    close_segment(restored)
    restored.stop()
    remove(restored, "segment-*")
    done = ctl(restored, "repair", "--force", tmp_path / "tuesday")
    if way == "rollback":
        assert done.returncode == os.EX_DATAERR and "went its own way" in done.stderr
        return
    succeeded(done)  # the restore has recorded those positions as lost
    restored.start()
    try:
        assert len(read(restored, "order-1")) == 100 and "undone" not in str(read(restored))
    finally:
        restored.stop()


def test_an_export_spares_the_one_that_has_what_was_given_up(node: Node, tmp_path: pathlib.Path) -> None:
    export = tmp_path / "export"
    fill(node, "order-1", 100)
    close_segment(node)
    succeeded(ctl(node, "export", export))
    sound = export.read_bytes()
    node.stop()
    flip(segments(node)[0], 10 * PAGE + 100)
    repair(node, "--force")
    for _ in range(2):
        succeeded(ctl(node, "export", export))
    assert [file.read_bytes() for file in tmp_path.glob("export.kept-*")] == [sound]


def test_what_was_given_up_comes_back_by_a_restore_and_an_import(node: Node, tmp_path: pathlib.Path) -> None:
    fill(node, "order-1", 100)
    close_segment(node)
    succeeded(ctl(node, "backup", tmp_path / "backup"))
    before = values(node, "order-1")
    node.stop()
    flip(segments(node)[0], 10 * PAGE + 100)
    repair(node, "--force")
    write(node, "order-1", "later")
    succeeded(ctl(node, "export", tmp_path / "export"))
    node.stop()
    assert "restore the backup" in succeeded(ctl(node, "repair", tmp_path / "backup"))
    succeeded(ctl(node, "restore", tmp_path / "backup", "--to", tmp_path / "restored"))
    restored = start_node(tmp_path / "restored")
    done = ctl(restored, "import", tmp_path / "export")
    after = values(restored, "order-1")
    succeeded(ctl(restored, "verify"))
    restored.stop()
    assert (done.returncode, after) == (0, [*before, "later"]) and "cannot be known" in done.stderr


def test_an_erased_tag_stays_so_although_its_stream_has_lost_more(node: Node) -> None:
    write(node, "order-1", "ann", **{"$tags": ["who:ann"]})
    fill(node, "order-1", 100)
    close_segment(node)
    erase(node, tag="who:ann")
    node.stop()
    flip(segments(node)[-1], 10 * PAGE + 100)
    remove(node, "segments.db")
    assert numbers_lost(repair(node, "--force"), "order-1") != []
    assert read(node, "order-1")[0]["isRedacted"]


def test_an_erased_tag_stays_so_whatever_the_size_of_its_event(node: Node, tmp_path: pathlib.Path) -> None:
    for size in range(50):
        write(node, f"person-{size}", "x" * size, **{"$tags": ["a"]})
    write(node, "order-1", "kept", **{"$tags": ["b"]})
    succeeded(ctl(node, "backup", tmp_path / "backup"))
    fill(node, "order-2", 100)
    erase(node, tag="a")
    close_segment(node)
    node.stop()
    flip(segments(node)[0], 2 * PAGE + 100)
    repair(node, "--force", tmp_path / "backup")
    assert [values(node, f"person-{size}") for size in range(50)] == [[None]] * 50
    assert values(node, "order-1") == ["kept"]


def test_an_erasure_whose_rule_is_gone_is_reported(node: Node, tmp_path: pathlib.Path) -> None:
    def set_rules(*rules: dict[str, str]) -> None:
        assert post(node, path("$settings"), [event({"$tagRules": rules})], ADMIN).status == 201

    set_rules({"category": "person", "tag": "who", "from": "/v"})
    wait_until(lambda: node.request("GET", path("$tag-who:a"), headers=ADMIN).status != 503, SECONDS, "it is indexed")
    write(node, "person-1", "a")
    succeeded(ctl(node, "backup", tmp_path / "backup"))
    fill(node, "order-1", 100)
    erase(node, tag="who:a")
    close_segment(node)
    set_rules()
    node.stop()
    flip(segments(node)[0], 2 * PAGE + 100)
    report = repair(node, "--force", tmp_path / "backup")
    assert "Up to 1 erased event(s) may be back" in " ".join(report["losses"] + report["notes"])


def test_a_backup_from_before_an_earlier_repair_is_accepted(node: Node, tmp_path: pathlib.Path) -> None:
    fill(node, "order-1", 100)
    close_segment(node)
    succeeded(ctl(node, "backup", tmp_path / "backup"))
    node.stop()
    os.truncate(segments(node)[0], 12 * PAGE)
    repair(node, "--force")
    before = read(node, "order-1")
    node.stop()
    flip(segments(node)[0], 2 * PAGE + 100)
    repair(node, tmp_path / "backup")
    assert read(node, "order-1") == before


def test_an_account_whose_creation_is_lost_is_listed(node: Node) -> None:
    fill(node, "order-1", 60)
    users.create(node, "bob")
    fill(node, "order-1", 60)
    close_segment(node)
    users.assert_done(users.call(node, "POST", users.command_path("bob", "reset-password"), {"newPassword": "new"}))
    users.assert_done(users.call(node, "POST", users.command_path("admin", "reset-password"),
                                 {"newPassword": "changeit"}))
    node.stop()
    remove(node, "segment-*")
    repair(node, "--force")
    assert [user["loginName"] for user in json.loads(users.call(node, "GET", "/users/").body)["data"]] == [
        "admin", "bob"]


def test_another_stores_backup_is_refused(node: Node, tmp_path: pathlib.Path) -> None:
    other = start_node(tmp_path / "other")
    fill(other, "order-1", 100)
    succeeded(ctl(other, "backup", tmp_path / "backup"))
    other.stop()
    fill_with_hole(node)
    done = ctl(node, "repair", "--force", tmp_path / "backup")
    assert done.returncode == os.EX_DATAERR and "another store" in done.stderr


def test_what_was_erased_stays_so_without_the_table_that_hid_it(node: Node) -> None:
    write(node, "person-1", "a", "b")
    write(node, "order-1", "ann", **{"$tags": ["who:ann"]})
    write(node, "order-1", "bob", **{"$tags": ["who:bob"]})
    erase(node, stream="person-1", number=1)
    erase(node, tag="who:ann")
    node.stop()
    remove(node, "segments.db")
    repair(node)
    assert (values(node, "person-1"), values(node, "order-1")) == (["a", None], [None, "bob"])


def lose_newest_metadata(node: Node) -> None:
    """An older document of secret-1 survives.  The newest closes it, and is alone in a damaged block."""
    set_metadata(node, "secret-1", {"$maxCount": 1}, ADMIN)
    write(node, "secret-1", 0, 1)
    fill(node, "order-1", 60)
    set_metadata(node, "secret-1", {"$acl": {"$r": "$admins"}, "note": noise(100_000)}, ADMIN)
    fill(node, "order-1", 60)
    node.stop()
    with started_with({"RILL_SEGMENT_BYTES": "80000"}):  # a purge would scavenge the older one
        node.start()
    wait_until(lambda: segments(node), SECONDS, "the segment is closed")
    node.stop()
    remove(node, "log.*")
    flip(segments(node)[0], 20 * PAGE + 100)  # packed, the fill ends near page 13, and the note near 31


def test_lost_metadata_comes_back_from_the_streams_record(node: Node) -> None:
    lose_newest_metadata(node)
    assert "written again" in " ".join(repair(node, "--force")["notes"])
    assert node.request("GET", path("secret-1")).status == 401
    assert node.append("secret-1", {"v": 2}).status == 201


def test_a_stream_whose_access_list_is_lost_is_closed(node: Node) -> None:
    lose_newest_metadata(node)
    remove(node, "streams.db")
    assert "the metadata of secret-1" in " ".join(repair(node, "--force")["losses"])
    assert node.request("GET", path("secret-1")).status == node.append("secret-1", {}).status == 401
    assert values(node, "secret-1") == [0, 1]


def test_a_lost_admin_does_not_get_the_default_password(node: Node) -> None:
    fill(node, "order-1", 100)
    close_segment(node)
    node.stop()
    flip(segments(node)[0], 2 * PAGE + 100)
    remove(node, *TABLES, "log.*")
    assert "rillctl user passwd admin" in " ".join(repair(node, "--force")["losses"])
    assert node.request("GET", path("$all"), headers=ADMIN).status != 200
    subprocess.run([BUILD / "store/rillctl", "--data", node.data, "user", "passwd", "admin"],
                   input=b"changeit\n", check=True)
    wait_until(lambda: node.request("GET", path("$all"), headers=ADMIN).status == 200, SECONDS, "admin signs in")


def test_groups_and_index_numbers_outlast_the_other_tables(node: Node) -> None:
    write(node, "order-0", "gone")
    node.request("DELETE", path("order-0"), headers={"ES-HardDelete": "True"})
    write(node, "order-1", 0, 1, 2)
    close_segment(node)
    groups.make(node, "$ce-order")
    groups.answer_for(node, "$ce-order", groups.take(node, "$ce-order", 2, ADMIN)[:1], headers=ADMIN)
    before = read(node, "$ce-order"), groups.info(node, "$ce-order", ADMIN)["totalInFlightMessages"]
    node.stop()
    remove(node, "positions.db", "event_ids.db", "segments.db")
    repair(node)
    assert (read(node, "$ce-order"), groups.info(node, "$ce-order", ADMIN)["totalInFlightMessages"]) == before


def test_a_group_on_a_renumbered_index_is_paused(node: Node) -> None:
    set_metadata(node, "order-1", {"$maxCount": 1}, ADMIN)
    write(node, "order-1", 0, 1, 2)
    close_segment(node)
    groups.make(node, "$ce-order")
    assert groups.take(node, "$ce-order", headers=ADMIN)
    node.stop()
    remove(node, "indexes.db")
    assert ctl(node, "repair").returncode == os.EX_DATAERR
    assert "group $ce-order::billing" in " ".join(repair(node, "--force")["losses"])
    assert groups.take(node, "$ce-order", headers=ADMIN) == []
    assert groups.control(node, "$ce-order", "resume").status == 200
    assert len(groups.take(node, "$ce-order", headers=ADMIN)) == 1


def test_events_after_a_hole_in_the_log_come_back(node: Node) -> None:
    for n in range(60):
        write(node, "order-1", f"number-{n}-")
    crash(node)
    log = max(node.data.glob("store/log.*"))
    flip(log, log.read_bytes().index(b"number-30-"))
    remove(node, "open_segment.db")
    assert numbers_lost(repair(node, "--force"), "order-1") == [30]
    assert len(read(node, "order-1")) == 60


def test_a_repair_can_be_killed_at_any_step(node: Node, tmp_path: pathlib.Path) -> None:
    """The next repair or start goes on from there."""
    write(node, "order-1", 1, 2)
    close_segment(node)
    node.stop()
    remove(node, "streams.db")
    store = node.data / "store"
    damaged = shutil.copytree(store, tmp_path / "damaged", symlinks=True)
    fault = Fault(tmp_path, store)
    for nth in range(1, 100, 5):
        shutil.rmtree(store)
        shutil.copytree(damaged, store, symlinks=True)
        with fault.armed("rillctl", "rename", HANG, nth):
            process = subprocess.Popen([BUILD / "store/rillctl", "--data", node.data, "repair"],
                                       env={**os.environ, **fault.environment()})
            wait_until(lambda: fault.hits or process.poll() is not None, SECONDS, "it hangs or ends")
            process.kill()
            has_ended = process.wait() == 0
        if not (store / "repairing/decided").exists():
            assert has_ended or stored(store) == stored(damaged)
            wait_until(lambda: ctl(node, "repair").returncode == 0, SECONDS, "its child has ended")
        else:
            assert ctl(node, "repair", "--dry-run").returncode != 0 and (store / "repairing/decided").exists()
        node.start()
        assert values(node, "order-1") == [1, 2] and not (store / "repairing").exists()
        node.stop()
        assert [stored(folder) for folder in store.glob("set-aside/*")] == [stored(damaged)]
        if has_ended:
            break
    assert has_ended and nth > 20


@pytest.mark.fault_run
def test_any_damage_is_named_and_repaired(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """RILL_DAMAGES runs, from RILL_SEED on."""
    monkeypatch.setenv("RILL_SEGMENT_BYTES", str(damage_runs.SEGMENT_BYTES))
    used, first = damage_runs.UsedStore(tmp_path), int(os.environ.get("RILL_SEED", "1"))
    for seed in range(first, first + int(os.environ.get("RILL_DAMAGES", "12"))):
        damage_runs.run(used, seed)


ADDRESS = [{"field": "/v/address", "value": "a value that is longer"}]


def back_up_a_person(node: Node, folder: pathlib.Path) -> None:
    write(node, "person-1", {"address": "Storgatan", "total": 1}, {"total": 2}, **{"$tags": ["who:ann"]})
    fill(node, "order-1", 100)
    succeeded(ctl(node, "backup", folder))


def lose_the_person(node: Node, is_record_lost: bool) -> None:
    close_segment(node)
    node.stop()
    if is_record_lost:
        remove(node, "indexes.db")
        assert "numbers in indexes" in " ".join(repair(node, "--force")["losses"])
        node.stop()
    flip(segments(node)[0], 2 * PAGE + 100)


@pytest.mark.parametrize("choice, is_record_lost", [({"tag": "who:ann"}, False), ({"stream": "person-1"}, True)])
def test_a_backup_brings_no_erased_field_back_and_takes_no_other(
        node: Node, tmp_path: pathlib.Path, choice: dict, is_record_lost: bool) -> None:
    back_up_a_person(node, tmp_path / "backup")
    erase(node, **choice, fields=ADDRESS)
    lose_the_person(node, is_record_lost)
    repair(node, tmp_path / "backup")
    assert values(node, "person-1") == [{"address": ADDRESS[0]["value"], "total": 1}, {"total": 2}]


def test_fields_that_no_record_leads_to_are_reported(node: Node, tmp_path: pathlib.Path) -> None:
    back_up_a_person(node, tmp_path / "backup")
    erase(node, tag="who:ann", fields=ADDRESS)
    lose_the_person(node, is_record_lost=True)
    assert "Erased fields may be back" in " ".join(repair(node, "--force", tmp_path / "backup")["losses"])


def test_a_restored_copy_lacks_the_fields_whose_record_was_lost(node: Node, tmp_path: pathlib.Path) -> None:
    back_up_a_person(node, tmp_path / "backup")
    erase(node, tag="who:ann", fields=ADDRESS)
    node.stop()
    remove(node, "indexes.db")
    repair(node, "--force")
    erase(node, stream="person-1", number=0, fields=["/v/total"])
    said = succeeded(ctl(node, "restore", tmp_path / "backup", "--stream", "person-1", "--as", "person-2"))
    assert "1 with erased fields" in said and values(node, "person-2") == values(node, "person-1")
