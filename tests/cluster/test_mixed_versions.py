"""A cluster of 0.4 is upgraded, runs both versions meanwhile, and loses nothing."""

import pathlib
import shutil
from collections.abc import Callable

import pytest

from events import (ADMIN, ATOM, assert_refused, event, fill, get, path, set_metadata, stored_ids,
                    write)
from lab import CALM, ClusterNode, Lab
from members import address, await_log
from releases import released
from rolling import Clients, restart_agent, restart_workers
from stores import (append_each, append_mib, assert_sound, await_agent, await_events,
                    await_master_among, rillctl)
from test_upgrade import (CUT_OFF, Belongings, launch_upgraded, start_fresh, stop_all,
                          upgrade_in_place, without_copies)

LOG_KEEP_MB = 4
OTHER_VERSION = "run different versions of Rill"


@pytest.fixture
def old(make_lab: Callable[..., Lab]) -> Lab:
    lab = make_lab(log_keep_mb=LOG_KEEP_MB, **CALM)
    start_fresh(lab, released("0.4"))
    return lab


def upgrade(node: ClusterNode) -> None:
    upgrade_in_place(node)
    node.lab.await_whole()


def make_master(node: ClusterNode) -> None:
    """The third node is away meanwhile, so that the master has no choice."""
    lab = node.lab
    if (master := lab.master) is not node:
        third, = set(lab.nodes) - {master, node}
        third.stop()
        assert rillctl(master, "step-down")[0] == 0
        await_master_among([node])
        third.launch()
        lab.await_whole()


@pytest.mark.parametrize("end", ["stop", "crash"])
def test_all_are_upgraded_at_once_with_one_behind_and_none_copies(old: Lab, end: str) -> None:
    belongings = Belongings(old)
    master, (behind, ahead) = old.master, old.followers
    getattr(behind, end)()
    ids = append_each(master, "missed", 20)
    getattr(ahead, end)()
    getattr(master, end)()
    with without_copies(*old.nodes):
        launch_upgraded(behind, ahead)
        await_master_among([behind, ahead])
        await_events(behind, "missed", ids)
        launch_upgraded(master)
        belongings.assert_kept()


def move_tables(source: pathlib.Path, target: pathlib.Path, how: Callable[..., object]) -> None:
    target.mkdir(exist_ok=True)
    for file in [*source.glob("*.db"), *source.glob("log.*")]:
        how(file, target / file.name)


def test_acknowledged_entries_that_no_table_has_are_applied_after_the_conversion(old: Lab) -> None:
    """The tables are not flushed, so a power failure may take them back this far."""
    belongings = Belongings(old)
    stop_all(old)
    for node in old.nodes:
        move_tables(node.store, node.data / "earlier", shutil.copy)
    old.start()
    ids = append_each(old.master, "late", 40)
    for node in old.nodes:
        node.crash()
        move_tables(node.store, node.data / "lost", shutil.move)
        move_tables(node.data / "earlier", node.store, shutil.move)
    with without_copies(*old.nodes):
        launch_upgraded(*old.nodes)
        belongings.assert_kept()
    assert [stored_ids(node, "late") for node in old.nodes] == [ids] * 3


@pytest.mark.parametrize("turn", [0, 1, 2], ids=["first", "second", "last"])
@pytest.mark.fault_run
def test_appends_go_on_whenever_the_master_has_its_turn(old: Lab, turn: int) -> None:
    belongings = Belongings(old)
    order = old.followers
    order.insert(turn, old.master)
    with Clients(old, count=3, forgives=CUT_OFF, stay=True) as clients:
        for node in order:
            upgrade(node)
            clients.await_progress(of=any)
        clients.await_progress()
    belongings.assert_kept()
    clients.assert_stored_once(old.master)


@pytest.mark.fault_run
def test_the_versions_take_turns_as_master_and_keep_one_history(old: Lab) -> None:
    first, (upgraded, last) = old.master, old.followers
    upgrade(upgraded)
    ids = []
    with without_copies(*old.nodes):
        for node in (upgraded, first, upgraded):
            make_master(node)
            ids += append_each(node, "s", 3)
        upgrade(first)
        make_master(first)
        ids += append_each(first, "s", 3)
        upgrade(last)
        assert_sound(old)
        assert stored_ids(last, "s") == ids


@pytest.mark.parametrize("newer", ["replica", "master"])
def test_a_replica_of_the_other_version_reads_and_says_why_it_cannot_write(
        old: Lab, newer: str) -> None:
    master, (replica, third) = old.master, old.followers
    upgrade(upgraded := replica)
    if newer == "master":
        master, replica = replica, master
        make_master(master)
    assert replica.once.append("s", {}).status == 503
    assert upgraded.output.count(OTHER_VERSION) == 1
    status, _, errors = rillctl(replica, "remove-node", address(third))
    assert status != 0 and OTHER_VERSION in errors
    await_events(replica, "s", fill(master, "s", 1))


def test_a_replica_says_that_the_master_is_too_old_for_its_scavenge_call(old: Lab) -> None:
    upgrade(replica := old.followers[0])
    cause = "runs an older version of Rill"
    assert_refused(replica.once.request("POST", "/admin/scavenge", "", ADMIN), 503, cause)
    assert cause in replica.request("GET", "/admin/scavenge", headers=ADMIN).json()["masterError"]
    assert cause in replica.output


def test_an_older_replica_follows_a_scavenge(old: Lab) -> None:
    upgrade(master := old.followers[0])
    make_master(master)
    fill(master, "s", 3)
    assert rillctl(master, "scavenge")[0] == 0
    assert [rillctl(node, "verify")[0] for node in old.nodes] == [0] * 3


def test_indexes_are_trimmed_only_when_all_members_are_upgraded(old: Lab) -> None:
    def entries() -> set[int]:
        return {len(get(node, path(index, 0, "forward", 100) + "?rules=kurrentdb",
                        headers=ADMIN).json()["entries"])
                for node in old.nodes for index in ("$ce-a", "$tag-x")}

    upgrade(master := old.followers[0])
    make_master(master)
    set_metadata(master, "a-1", {"$maxCount": 1})
    write(master, "a-1", [event(metadata={"$tags": "x"}) for _ in range(641)])
    assert rillctl(master, "scavenge")[0] == 0
    last = fill(master, "last", 1)
    for node in old.followers:
        await_events(node, "last", last)
    assert entries() == {100}
    for node in old.followers:
        upgrade(node)
    assert rillctl(old.master, "purge", "--remove-set-aside")[1].count("complete") == 3
    assert entries() == {65}
    assert_sound(old)


@pytest.mark.parametrize("misses_election", [False, True])
@pytest.mark.fault_run
def test_a_node_that_needs_a_copy_gets_it_once_the_master_is_upgraded(
        old: Lab, misses_election: bool) -> None:
    """0.4 did not record where a term ended, so a store of an earlier one is set aside."""
    master, (behind, ahead) = old.master, old.followers
    await_events(behind, "s", fill(master, "s", 1))
    behind.stop()
    if misses_election:
        assert rillctl(master, "step-down")[0] == 0
        master, ahead = await_master_among([ahead]), master
    append_mib(master, "large", 3 * LOG_KEEP_MB)
    ids = append_each(master, "missed", 3)
    launch_upgraded(behind)
    await_log(behind, OTHER_VERSION)
    upgrade_in_place(ahead)
    upgrade_in_place(master)
    assert_sound(old)
    assert stored_ids(behind, "missed") == ids
    assert len(list((behind.store / "set-aside").iterdir())) == 1 + misses_election


@pytest.mark.parametrize("role", ["master", "replica"])
@pytest.mark.parametrize("newer", ["agent", "workers"])
@pytest.mark.fault_run
def test_workers_beside_an_agent_of_the_other_version_answer_503(
        old: Lab, newer: str, role: str) -> None:
    ids = fill(old.master, "s", 1)
    node = old.master if role == "master" else old.followers[0]
    if newer == "agent":
        restart_agent(node)
    else:
        restart_workers(node)
    await_agent(node)
    assert node.once.append("s", {}).status == 503
    assert get(node.once, path("s"), ATOM).status == 503
    upgrade(node)
    ids += fill(old.master, "s", 1)
    for each in old.nodes:
        await_events(each, "s", ids)


@pytest.mark.parametrize("upgraded", [1, 3], ids=["before_any_entry", "after_an_election"])
def test_the_old_version_refuses_a_members_folder_and_leaves_it_whole(
        old: Lab, upgraded: int) -> None:
    node = old.nodes[0]
    await_events(node, "s", ids := append_each(old.master, "s", 3))
    stop_all(old)
    launch_upgraded(*old.nodes[:upgraded])
    await_agent(node)
    if upgraded > 1:
        old.await_whole()
    node.crash()

    def raft_files() -> dict[str, bytes]:
        return {file.name: file.read_bytes() for file in (node.store / "raft").iterdir()}

    before = raft_files()
    with without_copies(node):
        node.use(released("0.4"))
        node.launch()
        await_log(node, "cannot start: a record is damaged")
        node.crash()
        assert raft_files() == before
        launch_upgraded(*old.nodes)
        assert_sound(old)
        assert stored_ids(node, "s") == ids
