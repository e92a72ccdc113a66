"""A newer export is imported over an older state of its store."""

import dataclasses
import json
import pathlib
from collections.abc import Iterator

import pytest

import groups
import users
from erasing import erase, lines, redacted
from events import ADMIN, event, fill, get, new_id, path, post, set_metadata, started, write
from node import Node, rillctl

STREAMS = ["grown", "deleted", "unchanged", "long", "dead", "truncated", "counted", "aged",
           "reopened", "recreated", "erased", "sensor-1", "new"]


def run(node: Node, *words: object, status: int = 0) -> str:
    found, output = rillctl(node.data / "run/rill.json", *words)
    assert found == status, output
    return output


def new_node(folder: pathlib.Path) -> Node:
    return Node(folder, password_cost=1, scavenge_hours=0)


def delete(node: Node, stream: str, is_hard: bool = False) -> None:
    headers = {**ADMIN, "ES-HardDelete": str(is_hard)}
    assert node.request("DELETE", path(stream), headers=headers).status == 204


def save(file: pathlib.Path, *documents: dict[str, object]) -> pathlib.Path:
    file.write_text("".join(json.dumps(document) + "\n" for document in documents))
    return file


def add_old_events(node: Node, file: pathlib.Path, first: int) -> None:
    run(node, "import", save(file, *(
        {"stream": stream, "number": first + n, "id": new_id(), "type": "t", "data": {},
         "created": "2020-01-01T00:00:00Z"} for stream in ("aged", "sensor-1") for n in range(3))))


def change_everything(node: Node, login: str) -> None:
    for stream in set(STREAMS) - {"unchanged", "aged", "sensor-1"}:
        fill(node, stream, 3)
    for stream in "deleted", "unchanged", "long", "recreated":
        delete(node, stream)
    set_metadata(node, "dead", {"$maxCount": 5})
    delete(node, "dead", is_hard=True)
    for stream in "truncated", "reopened":
        set_metadata(node, stream, {"$tb": 6})
    set_metadata(node, "counted", {"$maxCount": 2})
    set_metadata(node, "aged", {"$maxAge": 86400})
    retention = {"$categoryRetention": {"sensor": {"$maxAge": 86400}}}
    assert post(node, path("$settings"), [event(retention)], ADMIN).status == 201
    erase(node, stream="erased", number=1)
    users.assert_done(users.call(node, "DELETE", users.user_path(login)))
    groups.make(node, "truncated")
    run(node, "scavenge")
    set_metadata(node, "reopened", {})
    fill(node, "recreated", 1)


@dataclasses.dataclass
class History:
    source: Node
    folder: pathlib.Path
    login: str


@pytest.fixture(scope="module", name="history")
def two_states_of_a_store(tmp_path_factory: pytest.TempPathFactory) -> Iterator[History]:
    folder = tmp_path_factory.mktemp("history")
    with started(new_node(folder / "source")) as node:
        users.create(node, "ann")
        for stream in set(STREAMS) - {"new", "aged", "sensor-1"}:
            fill(node, stream, 3)
        write(node, "long", [event({"n": n}) for n in range(1500)])
        add_old_events(node, folder / "old", 0)
        set_metadata(node, "dead", {"$maxCount": 9})
        groups.make(node, "deleted")
        run(node, "backup", folder / "backup")
        run(node, "export", folder / "older")
        add_old_events(node, folder / "old", 3)
        change_everything(node, "ann")
        run(node, "export", folder / "newer")
        yield History(node, folder, "ann")


@pytest.fixture(scope="module", name="restored")
def the_backup_with_the_newer_export(history: History) -> Iterator[Node]:
    (history.folder / "restored").mkdir()
    run(history.source, "restore", history.folder / "backup",
        "--to", history.folder / "restored/store")
    with started(new_node(history.folder / "restored")) as node:
        run(node, "import", history.folder / "newer")
        yield node


def shown(node: Node, stream: str) -> object:
    status = get(node, path(stream), headers=ADMIN).status
    return status, status == 200 and [
        (line["eventNumber"], line["eventId"], line["data"]) for line in lines(node, stream)]


def next_numbers(node: Node) -> dict[str, int]:
    found = map(json.loads, run(node, "export").splitlines())
    return {line["stream"]: line["nextNumber"] for line in found if "nextNumber" in line}


def test_every_stream_shows_what_the_newer_store_shows(history: History, restored: Node) -> None:
    assert {stream: shown(restored, stream) for stream in STREAMS} == \
        {stream: shown(history.source, stream) for stream in STREAMS}
    run(restored, "verify")


def test_events_that_no_limit_hides_any_more_stay_and_are_named(tmp_path: pathlib.Path) -> None:
    with started(new_node(tmp_path / "source")) as source, started(new_node(tmp_path / "older")) as older:
        for stream in "lifted", "limited", "whole":
            fill(source, stream, 3)
        run(source, "export", tmp_path / "export")
        run(older, "import", tmp_path / "export")
        for stream in "lifted", "limited":
            set_metadata(source, stream, {"$tb": 2})
        fill(source, "new", 3)
        run(source, "scavenge")
        set_metadata(source, "lifted", {})
        run(source, "export", tmp_path / "export")
        assert '1 stream(s), such as "lifted", begin earlier' in run(older, "import", tmp_path / "export")
        assert len(lines(older, "lifted")) == 3


def test_emptied_streams_go_on_at_their_numbers(history: History, restored: Node) -> None:
    expected = next_numbers(history.source)
    assert expected["long"] == 1506 and next_numbers(restored) == expected


def test_what_was_erased_or_deleted_since_is_so(history: History, restored: Node) -> None:
    assert redacted(restored, "erased") == [1]
    assert not users.knows(restored, history.login, "pass")


def test_it_can_be_repeated(history: History, restored: Node) -> None:
    assert run(restored, "import", history.folder / "newer").startswith("0 events written")


def test_a_store_that_may_be_another_loses_only_hidden_events(
        history: History, tmp_path: pathlib.Path) -> None:
    with started(new_node(tmp_path)) as node:
        fill(node, "other", 1)
        run(node, "import", history.folder / "older")
        for _ in range(2):
            said = run(node, "import", history.folder / "newer", status=65)
            assert '1 streams, such as "reopened"' in said
            assert [stream for stream in STREAMS if shown(node, stream) !=
                    shown(history.source, stream)] == ["reopened"]
            assert len(lines(node, "reopened")) == 3
        delete(node, "reopened")
        run(node, "import", history.folder / "newer")
        assert next_numbers(node)["reopened"] == 6
        run(node, "verify")


@pytest.mark.parametrize("stream", [
    "$erasures", "$scavenges", "$projections-p-ann-result", f"$projected-{new_id()}/ann"],
    ids=["erasures", "scavenges", "results", "states"])
def test_streams_whose_numbers_may_recur_go_on_behind_the_stores_events(
        restored: Node, tmp_path: pathlib.Path, stream: str) -> None:
    ids = [new_id(), new_id()]
    for one in *ids, ids[1]:
        run(restored, "import", save(tmp_path / "x", {
            "stream": stream, "number": 0, "id": one, "type": "t", "data": {}}))
    found = map(json.loads, run(restored, "export", "--stream", stream).splitlines())
    assert [line["id"] for line in found][-2:] == ids
