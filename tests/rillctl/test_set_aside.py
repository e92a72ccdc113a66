"""rillctl set-aside and import --append, on two histories that have a common beginning."""

import json
import shutil
import subprocess
from pathlib import Path
from typing import Callable, Iterator

import pytest

from events import (ADMIN, await_accounts, event, fill, get, link, path, set_metadata, started,
                    stored_ids, write)
from node import START_SECONDS, Node, rillctl, wait_until
from rillctl_client import RILLCTL
from test_manage import offered
from test_user import Terminal

REASON = "its history is not the cluster's"


def run(node: Node, *words: object, status: int = 0) -> str:
    found, said = rillctl(node.data / "run/rill.json", *map(str, words))
    assert found == status, said
    return said


def report(node: Node, *words: object) -> dict:
    return json.loads(run(node, "set-aside", "--json", *words))


def restart(node: Node, meanwhile: Callable[[], object]) -> None:
    node.stop()
    meanwhile()
    node.start()
    await_accounts(node)


def delete(node: Node, stream: str, hard: bool = False) -> None:
    assert node.request("DELETE", path(stream), headers={
        **ADMIN, "ES-HardDelete": str(hard)}).status == 204


def request_set_aside(node: Node) -> None:
    """As the agent of a cluster does before it restarts."""
    pending = node.data / "store/set-aside/pending-store"
    pending.mkdir(parents=True)
    (pending / "reason").write_text(REASON + "\n")


def diverge(node: Node, change: Callable[[], object]) -> str:
    """The change ends up only in a store that is set aside; returns its name."""
    store, backup = node.data / "store", node.data.parent / "backup"
    run(node, "backup", backup)
    change()
    restart(node, lambda: request_set_aside(node))

    def restore() -> None:
        for file in store.iterdir():
            if not file.is_dir():
                file.unlink()
        run(node, "restore", backup)

    restart(node, restore)
    folder, = (store / "set-aside").iterdir()
    return folder.name


@pytest.fixture
def own(tmp_path: Path) -> Iterator[Node]:
    with started(Node(tmp_path / "node", password_cost=1, scavenge_hours=0, cache_mb=16)) as node:
        yield node


@pytest.fixture
def lost(tmp_path: Path) -> Path:
    return tmp_path / "lost.ndjson"


def lines_of(file: Path) -> list[dict]:
    return [json.loads(line) for line in file.read_text().splitlines()]


def test_lost_events_are_shown_exported_and_appended_once(own: Node, lost: Path) -> None:
    common = fill(own, "orders", 3)
    retried, *missing = batch = [event({"n": n}) for n in range(601)]
    name = diverge(own, lambda: write(own, "orders", batch))
    newer = fill(own, "orders", 2)
    write(own, "orders", [retried])

    shown = report(own)
    row, = shown["streams"]
    assert (shown["name"], shown["reason"], shown["onlyHere"]) == (name, REASON, 600)
    assert [row[key] for key in ("stream", "events", "firstNumber", "lastNumber")] == [
        "orders", 600, 4, 603]
    assert "orders\t600\t4\t603\t" in run(own, "set-aside", name, "--export", lost)
    assert [line["id"] for line in lines_of(lost)] == [each["eventId"] for each in missing]
    assert "600 event(s) that the node lacks" in run(own, "set-aside", name, "--remove", status=65)

    assert "600 events written" in run(own, "import", "--append", lost)
    assert "600 lines skipped" in run(own, "import", "--append", lost)
    assert stored_ids(own, "orders") == common + newer + [each["eventId"] for each in batch]
    assert "no faults" in run(own, "verify")
    assert report(own, name, "--remove") == {"removed": name}
    assert list((own.data / "store/set-aside").iterdir()) == []


def test_what_the_node_has_removed_since_is_not_exported(own: Node, lost: Path) -> None:
    for count, stream in enumerate(["destroyed", "scavenged", "erased", "deleted", "last"], 1):
        fill(own, stream, count)
    name = diverge(own, lambda: None)
    delete(own, "destroyed", hard=True)
    delete(own, "last", hard=True)
    delete(own, "scavenged")
    run(own, "scavenge")
    delete(own, "deleted")
    (lost.parent / "password").write_text("changeit")
    run(own, "erase", "erased", "--all", "--reason", "asked", "--user", "admin",
        "--passfile", lost.parent / "password")
    shown = report(own, name, "--export", lost)
    assert [shown[key] for key in ("onlyHere", "scavenged", "erased", "deleted", "unknown")] == [
        0, 3, 3, 4, 5]
    assert lost.read_text() == ""


def test_other_data_under_the_same_id_is_another_event(own: Node) -> None:
    first = event({"price": 1})
    diverge(own, lambda: write(own, "orders", [first]))
    write(own, "orders", [{**first, "data": {"price": 2}}])
    assert report(own)["onlyHere"] == 1


def test_appending_keeps_acls_but_no_links_or_system_events(own: Node, lost: Path) -> None:
    def change() -> None:
        set_metadata(own, "closed", {"$acl": {"$r": "$admins"}})
        fill(own, "closed", 1)
        link(own, "links", "0@closed")
        write(own, "$own", [event()], ADMIN)
        write(own, "emitted", [event(metadata={"$projection": "p"})])

    report(own, diverge(own, change), "--export", lost)
    result = json.loads(run(own, "import", "--append", "--json", lost))
    assert (result["written"], result["leftOut"]) == (2, 3)
    assert get(own, path("closed", 0)).status == 401
    assert [row["stream"] for row in report(own)["streams"]] == ["links", "$own", "emitted"]


def test_appending_stops_where_it_would_undo_the_nodes_changes(own: Node, lost: Path) -> None:
    def change() -> None:
        delete(own, "hard", hard=True)
        delete(own, "soft")
        set_metadata(own, "limited", {"$maxCount": 1})
        set_metadata(own, "both", {"owner": "old"})
        fill(own, "gone", 1)

    for stream in "hard", "soft", "limited", "gone":
        fill(own, stream, 2)
    name = diverge(own, change)
    set_metadata(own, "both", {"owner": "new"})
    delete(own, "gone")
    report(own, name, "--export", lost)
    for line, why in zip(lost.read_text().splitlines(), [
            "deleted for good", "hidden", "hidden", "other metadata", "is deleted"], strict=True):
        lost.write_text(line)
        assert why in run(own, "import", "--append", lost, status=65)
    assert report(own)["onlyHere"] == 5


def test_any_stopped_folder_is_compared_but_not_removed(own: Node, tmp_path: Path) -> None:
    with started(Node(tmp_path / "other", password_cost=1)) as other:
        fill(other, "theirs", 2)
        assert "is in use" in run(own, "set-aside", other.data, status=74)
    assert "theirs\t2\t0\t1\t" in run(own, "set-aside", other.data)
    for word in other.data / "store", "..":
        run(own, "set-aside", word, "--remove", "--force", status=66)
    assert "neither" in run(own, "set-aside", tmp_path, status=66)


def test_a_damaged_store_is_neither_exported_nor_removed(own: Node, lost: Path) -> None:
    restart(own, lambda: request_set_aside(own))
    folder, = (own.data / "store/set-aside").iterdir()
    (folder / "positions.db").unlink()
    assert "positions.db is missing" in run(own, "set-aside", folder.name, "--export", lost, status=74)
    assert list(lost.parent.glob("lost*")) == []
    assert "--force" in run(own, "set-aside", folder.name, "--remove", status=74)


def test_all_stores_are_listed_and_completed(own: Node) -> None:
    assert "nothing is set aside" in run(own, "set-aside")
    for stream in "first", "second":
        fill(own, stream, 1)
        restart(own, lambda: request_set_aside(own))
    shown = [json.loads(line) for line in run(own, "set-aside", "--json").splitlines()]
    assert [each["streams"][-1]["stream"] for each in shown] == ["first", "second"]
    assert [name.strip() for name in offered(own, f"--data {own.data} set-aside ", "")] == [
        each["name"] for each in shown]
    assert f"rillctl set-aside {shown[0]['name']}" in own.output


def test_an_interrupted_move_is_finished_and_takes_no_staged_copy(own: Node) -> None:
    store = own.data / "store"

    def interrupt() -> None:
        request_set_aside(own)
        (store / "copy").mkdir()
        for file in [*store.glob("*.db"), *store.glob("log.*")]:
            shutil.copy(file, store / "copy")
        (store / "copy/complete").touch()
        (store / "streams.db").rename(store / "set-aside/pending-store/streams.db")
        (store / "set-aside/pending-store/positions.db").hardlink_to(store / "positions.db")

    fill(own, "orders", 2)
    restart(own, interrupt)
    assert stored_ids(own, "orders") == []
    assert "no faults" in run(own, "verify")
    subprocess.run([RILLCTL, "verify", "--data", report(own)["folder"]], check=True)
    assert "orders\t2\t" in run(own, "set-aside")


def test_a_purge_is_incomplete_until_the_store_is_removed(own: Node) -> None:
    restart(own, lambda: request_set_aside(own))
    assert "rillctl set-aside" in run(own, "purge", status=75)
    status = json.loads(run(own, "purge-status", "--json"))
    assert (status["isComplete"], status["nodes"][0]["state"]) == (False, "set-aside")
    run(own, "set-aside", report(own)["name"], "--remove", "--force")
    assert json.loads(run(own, "purge-status", "--json"))["isComplete"]


@pytest.mark.parametrize("table", [
    "streams.db", "open_segment.db", "indexes.db", "subscriptions.db", "segments.db"])
def test_a_lost_table_is_not_created_empty(own: Node, table: str, tmp_path: Path) -> None:
    ids, file = fill(own, "orders", 2), own.data / "store" / table
    own.stop()
    file.rename(tmp_path / table)
    own.launch()
    wait_until(lambda: f"{table} is missing" in own.output, START_SECONDS, "the agent refuses")
    assert not file.exists()
    restart(own, lambda: (tmp_path / table).rename(file))
    assert stored_ids(own, "orders") == ids


@pytest.mark.parametrize("words", [["rejoin"], ["rebuild-cluster", "--force"]])
@pytest.mark.parametrize("answer, said", [("", "nothing was changed"), ("y", "not in a cluster")])
def test_a_terminal_is_asked_first(node: Node, words: list[str], answer: str, said: str) -> None:
    terminal = Terminal([RILLCTL, *words, "--data", str(node.data)])
    terminal.wait_for("[y/N] ")
    terminal.type(answer + "\n")
    assert terminal.end() != 0 and said in terminal.shown
