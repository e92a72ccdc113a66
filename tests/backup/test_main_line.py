"""The catalog records which store is the original, and a copy cannot take that from one that runs."""

import os
import re
import shutil
import subprocess

import pytest

from erasing import erase
from events import ADMIN
from node import BUILD, Node, wait_until
from releases import released
from shipping import (SECONDS, Site, await_line, await_log, await_serving, await_shipped, crash, ctl, fill, lose_disk,
                      metric, patient_forks, read, report, run_rillctl, succeeded, values, write)


def await_problem(node: Node, kind: str) -> dict:
    def find() -> dict | None:
        listed = node.request("GET", "/problems", headers=ADMIN).json()["problems"]
        return next((problem for problem in listed if problem["kind"] == kind), None)

    return wait_until(find, SECONDS, f"it has the problem {kind}")


def page_status(node: Node, position: int) -> int:
    return node.request("GET", f"/streams/%24all/{position}/forward/1",
                        headers={"Accept": "application/x-ndjson", **ADMIN}).status


def lines(site: Site) -> list[str]:
    return [timeline["line"] for timeline in site.timelines()]


def start_staging(site: Site, **settings) -> Node:
    with patient_forks():
        staging = site.shipper(**settings)
    wait_until(lambda: lines(site)[-1] == "side", SECONDS, "production answers")
    return staging


def clone(site: Site, node: Node) -> Node:
    copy = site.new_node(**{key: node.settings[key] for key in ("backup_url", "local_segments_mb")
                            if key in node.settings})
    node.stop()
    shutil.copytree(node.data / "store", copy.data / "store", symlinks=True)
    return copy


def offloading_node(site: Site, monkeypatch: pytest.MonkeyPatch) -> Node:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", "500000")
    node = site.shipper(local_segments_mb=1)
    fill(node, "old", 2000)
    wait_until(lambda: metric(node, "offloaded_bytes"), SECONDS, "it offloads")
    await_shipped(node)
    return node


def test_an_empty_node_follows_an_idle_original_and_not_the_copy_that_wrote_last(site: Site) -> None:
    live = site.shipper()
    write(live, "paid", 1)
    await_shipped(live)
    staging = start_staging(site)
    write(staging, "paid", "test")
    await_shipped(staging)
    lose_disk(live)
    live.start()
    assert values(live, "paid") == [1]
    await_line(live, "main")
    assert lines(site) == ["superseded", "side", "main"]


def test_both_stores_report_that_two_are_alive(site: Site) -> None:
    live = site.shipper()
    staging = start_staging(site)
    assert "timeline 2" in await_problem(live, "backup_shared")["cause"]
    staging.stop()
    staging.start()
    assert "backup choose 2" in await_problem(staging, "backup_not_main")["advice"]


def test_an_empty_node_goes_on_into_a_fork_that_nobody_has_answered(site: Site) -> None:
    node = site.shipper()
    with patient_forks():
        for n in range(2):
            lose_disk(node)
            node.start()
            write(node, "paid", n)
            await_shipped(node)
    lose_disk(node)
    node.start()
    assert values(node, "paid") == [0, 1]
    succeeded(ctl(node, "purge"))
    assert lines(site) == ["main"]


def test_a_parent_that_returns_after_a_takeover_is_a_dispute_until_a_person_chooses(site: Site) -> None:
    first = site.shipper()
    first.stop()
    second = site.shipper()
    await_line(second, "main")
    write(second, "paid", "second")
    await_shipped(second)
    first.start()
    write(first, "paid", "first")
    await_shipped(first)
    assert all("both claim" in await_problem(node, "backup_not_main")["cause"] for node in (first, second))
    done = ctl(second, "purge")
    assert done.returncode == os.EX_TEMPFAIL and "backup choose 2" in done.stderr
    lose_disk(first)
    first.launch()
    await_log(first, "rillctl backup choose")
    succeeded(run_rillctl("backup", "choose", 1, site.bucket.url))
    await_line(second, "side")
    await_line(first, "main")
    assert values(first, "paid") == ["first"]


def test_the_erasures_of_a_side_line_apply_only_to_itself(site: Site) -> None:
    live = site.shipper()
    write(live, "customer", "rehearsed", "asked")
    await_shipped(live)
    staging = start_staging(site)
    erase(staging, stream="customer", number=0)
    erase(live, stream="customer", number=1)
    await_shipped(staging)
    await_shipped(live)
    assert values(site.restore(), "customer") == ["rehearsed", None]
    assert values(site.restore("--timeline", 2), "customer") == [None, None]


def test_a_clone_that_starts_second_gives_way(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    live = offloading_node(site, monkeypatch)
    copy = clone(site, live)
    live.start()
    await_shipped(live)
    with patient_forks():
        copy.start()
    await_shipped(copy)
    wait_until(lambda: lines(site) == ["main", "side"], SECONDS, "production answers")
    assert copy.request("DELETE", "/streams/old").status == 204
    done = ctl(copy, "purge")
    assert done.returncode == os.EX_TEMPFAIL and "Another store is the original" in done.stderr
    assert len(read(live, "old")) == len(read(site.restore(), "old")) == 2000


def test_a_node_takes_its_hold_back_from_a_clone_of_its_running_disk(site: Site) -> None:
    live = site.shipper()
    copy = clone(site, live)
    live.start()
    await_shipped(live)
    shutil.copy(live.data / "store/run-ids", copy.data / "store")
    with patient_forks():
        copy.start()
    wait_until(lambda: len(site.timelines()[0]["holds"]) == 2, SECONDS, "both have a hold")
    crash(copy)
    done = ctl(live, "purge")
    assert done.returncode == os.EX_TEMPFAIL
    command = re.search(r"`rillctl (backup release-hold \d+)`", done.stderr)[1]
    assert command in await_problem(live, "backup_shared")["advice"]
    succeeded(ctl(live, *command.split()))
    succeeded(ctl(live, "purge"))


def test_restarts_and_kills_keep_one_hold_and_one_timeline(site: Site) -> None:
    node = site.shipper()
    for is_reachable in True, False, False, True:
        crash(node)
        site.bucket.set_reachable(is_reachable)
        node.start()
    await_shipped(node)
    assert [len(timeline["holds"]) for timeline in site.timelines()] == [1]
    assert site.catalog()["format"] == 2


def test_an_emptied_folder_is_no_fresh_start(site: Site) -> None:
    node = site.shipper()
    site.bucket.folder.rename(site.top / "unmounted")
    site.bucket.folder.mkdir()
    assert "rillctl backup detach" in await_problem(node, "backup_incomplete")["advice"]
    wait_until(lambda: report(node)["safeUntil"] is None, SECONDS, "nothing is called safe")
    assert site.bucket.objects() == {}
    succeeded(ctl(node, "backup", "detach"))
    write(node, "paid", 1)
    await_shipped(node)
    assert values(site.restore(), "paid") == [1]


def test_another_stores_backup_in_its_place_is_not_called_safe(site: Site) -> None:
    site.shipper().stop()
    site.bucket.folder.rename(site.top / "other")
    site.bucket.folder.mkdir()
    node = site.shipper()
    write(node, "paid", 1)
    node.stop()
    site.bucket.folder.rename(site.top / "own")
    (site.top / "other").rename(site.bucket.folder)
    node.start()
    assert "another store" in await_problem(node, "backup_incomplete")["cause"]
    wait_until(lambda: report(node)["safeUntil"] is None, SECONDS, "nothing is called safe")


def test_a_store_misses_its_backup_until_it_is_detached(site: Site) -> None:
    node = site.shipper()
    node.stop()
    del node.settings["backup_url"]
    node.start()
    await_problem(node, "backup_off")
    assert metric(node, "backup_failing") == 1
    succeeded(ctl(node, "backup", "detach"))
    wait_until(lambda: ctl(node, "status", "--check").returncode == 0, SECONDS, "it has no problem")


def test_commits_wait_for_the_interval_but_not_beyond_a_purge(site: Site) -> None:
    node = site.shipper(backup_interval_s=3600)
    write(node, "paid", 1)
    assert values(site.restore(), "paid") == []
    succeeded(ctl(node, "purge"))
    assert values(site.restore(), "paid") == [1]


def test_an_erasure_does_not_wait_for_the_interval(site: Site) -> None:
    node = site.shipper(backup_interval_s=3600)
    write(node, "customer", "private")
    erase(node, stream="customer", number=0)
    wait_until(lambda: site.catalog()["erasures"], SECONDS, "the erasure is shipped")


def test_commits_are_shipped_before_they_fill_the_journal(site: Site) -> None:
    node = site.shipper(backup_interval_s=3600, backup_journal_mb=8)
    before = set(site.bucket.folder.glob("commits/*/*"))
    fill(node, "old", 3000)
    wait_until(lambda: set(site.bucket.folder.glob("commits/*/*")) != before, SECONDS, "it ships")


def test_a_purge_says_that_it_waits_for_the_takeover(site: Site) -> None:
    node = site.shipper()
    lose_disk(node)
    with patient_forks():
        node.start()
    await_line(node, "pending")
    with subprocess.Popen([BUILD / "store/rillctl", "--config", node.data / "run/rill.json", "purge"],
                          stderr=subprocess.PIPE, text=True) as purge:
        said = purge.stderr.readline()
        purge.terminate()
    assert "has been silent for a minute" in said


def test_an_upgraded_store_continues_the_timeline_of_0_5(site: Site) -> None:
    node = site.shipper(build=released("0.5"))
    write(node, "paid", 1)
    node.stop()
    node.build = BUILD
    node.start()
    write(node, "paid", 2)
    await_shipped(node)
    wait_until(lambda: site.catalog()["format"] == 2, SECONDS, "the format rises")
    assert lines(site) == ["main"] and values(site.restore(), "paid") == [1, 2]


def test_nobody_takes_over_from_a_store_on_0_5_without_a_person(site: Site) -> None:
    site.shipper(build=released("0.5"))
    staging = site.shipper()
    assert "backup choose 2" in await_problem(staging, "backup_not_main")["advice"]
    wait_until(lambda: site.catalog()["timelines"][1]["pulse"] > 3, SECONDS, "the time for a takeover has passed")
    assert lines(site) == ["main", "pending"]
    assert "backup choose 2" in ctl(staging, "purge").stderr
    succeeded(ctl(staging, "backup", "choose", 2))
    wait_until(lambda: lines(site) == ["main"], SECONDS, "the purge has deleted the former timeline")


def test_a_copy_lists_no_erasures_where_0_5_would_take_them_for_the_originals(site: Site) -> None:
    live = site.shipper(build=released("0.5"))
    write(live, "customer", "private")
    await_shipped(live)
    staging = site.shipper()
    erase(staging, stream="customer", number=0)
    await_shipped(staging)
    assert site.catalog()["erasures"] == []
    live.stop()
    succeeded(ctl(staging, "backup", "choose", 2))
    wait_until(lambda: site.catalog()["erasures"], SECONDS, "the main line lists them")


def test_a_copy_leaves_the_catalog_readable_for_an_original_on_0_5(site: Site) -> None:
    live = site.shipper(build=released("0.5"))
    staging = site.shipper()
    staging.stop()
    live.stop()
    live.start()
    write(live, "paid", 1)
    await_shipped(live)
    assert values(site.restore(), "paid") == [1]


def test_a_rollback_that_shows_only_later_refuses_the_lost_positions(site: Site) -> None:
    live = site.shipper()
    old = clone(site, live)
    live.start()
    lost = write(live, "paid", 1, 2, 3)
    await_shipped(live)
    live.stop()
    site.bucket.set_reachable(False)
    old.start()
    await_serving(old)
    site.bucket.set_reachable(True)
    assert "Timeline 1 has commits" in await_problem(old, "backup_shared")["cause"]
    assert write(old, "other", 1) > lost and values(old, "other") == [1]
    assert page_status(old, lost) == 400
    assert values(site.restore("--timeline", 1), "paid") == [1, 2, 3]


def test_a_second_restore_refuses_the_positions_of_a_first_that_shipped_nothing(site: Site) -> None:
    site.shipper().stop()
    lost = write(site.restore(), "paid", 1)
    again = site.restore()
    kept = write(again, "paid", 2)
    assert [page_status(again, position) for position in (lost, kept)] == [400, 200]


@pytest.mark.parametrize("loses_disk", [False, True])
def test_the_chosen_store_refuses_the_positions_of_the_other(site: Site, loses_disk: bool) -> None:
    first = site.shipper()
    first.stop()
    second = site.shipper()
    await_line(second, "main")
    lost = write(second, "paid", 1)
    second.stop()
    succeeded(run_rillctl("backup", "choose", 1, site.bucket.url))
    succeeded(run_rillctl("backup", "forget", 2, site.bucket.url, "--force"))
    if loses_disk:
        lose_disk(first)
    first.start()
    await_shipped(first)
    assert write(first, "paid", 2) > lost and page_status(first, lost) == 400
