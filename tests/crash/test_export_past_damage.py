"""An export of a damaged store has all that can be read, and says what it lacks."""

import dataclasses
import json
import os
import pathlib
import shutil
from collections.abc import Callable, Iterator
from typing import Any

import pytest

import groups
import users
from backups import batch, config
from events import ADMIN, basic, event, get, path, post, set_metadata, started
from node import START_SECONDS, Node, rillctl, wait_until

Line = dict[str, Any]
SOURCES = ["order-9", "$ce-order", "$all"]


def run(node: Node, *words: object, status: int = 0) -> str:
    found, output = rillctl(config(node), *words)
    assert found == status, output
    return output


def load(file: pathlib.Path) -> list[Line]:
    return [json.loads(line) for line in file.read_text().splitlines()]


def events_in(file: pathlib.Path) -> list[Line]:
    return [line for line in load(file) if "number" in line]


def segments(folder: pathlib.Path) -> list[pathlib.Path]:
    return sorted((folder / "store").glob("segment-*.db"))


def new_node(folder: pathlib.Path) -> Node:
    return Node(folder, password_cost=1, scavenge_hours=0)


@pytest.fixture(scope="module", name="sound")
def a_stopped_store_and_its_export(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    folder = tmp_path_factory.mktemp("sound")
    with started(new_node(folder)) as node:
        for stream in "closed", "deleted", "dead":
            batch(node, stream, 2)
        for n in range(20):
            assert batch(node, f"order-{n}", 20, 600).status == 201
            if n == 9:
                change_settings(node)
        wait_until(lambda: len(segments(folder)) > 2, START_SECONDS, "segments are closed")
        for source in SOURCES:
            groups.make(node, source, startFrom=0)
        run(node, "export", folder / "export")
    return folder


def change_settings(node: Node) -> None:
    set_metadata(node, "closed", {"$acl": {"$r": "sales"}})
    assert node.request("DELETE", path("deleted")).status == 204
    assert node.request("DELETE", path("dead"), headers={"ES-HardDelete": "true"}).status == 204


def flip_blocks(files: list[pathlib.Path]) -> None:
    data = bytearray(files[1].read_bytes())
    data[2 * 4096 + 100] ^= 1
    files[1].write_bytes(data)


def remove_all(files: list[pathlib.Path]) -> None:
    for file in files:
        file.unlink()


DAMAGE: dict[str, Callable[[list[pathlib.Path]], None]] = {
    "flipped": flip_blocks,
    "cut": lambda files: os.truncate(files[1], 3 * 4096),
    "gone": lambda files: remove_all(files[1:])}


@dataclasses.dataclass
class Damaged:
    node: Node
    export: pathlib.Path
    said: str
    lost: list[Line]


def copy_of(sound: pathlib.Path, folder: pathlib.Path) -> Node:
    shutil.copytree(sound / "store", folder / "store", ignore=shutil.ignore_patterns("__db.*"))
    return new_node(folder)


@pytest.fixture(scope="module", name="damaged", params=DAMAGE)
def a_damaged_node_and_its_export(
        request: pytest.FixtureRequest, sound: pathlib.Path,
        tmp_path_factory: pytest.TempPathFactory) -> Iterator[Damaged]:
    folder = tmp_path_factory.mktemp("damaged")
    node = copy_of(sound, folder)
    DAMAGE[request.param](segments(folder))
    with started(node):
        said = run(node, "export", folder / "export", status=65)
        lost = [line for line in load(folder / "export") if line.get("lost")]
        yield Damaged(node, folder / "export", said, lost)


def place(line: Line) -> tuple[str, int, int]:
    return line["stream"], line["number"], line["position"]


def test_every_event_is_there_or_marked(sound: pathlib.Path, damaged: Damaged) -> None:
    whole, found = events_in(sound / "export"), events_in(damaged.export)
    assert list(map(place, found)) == list(map(place, whole))
    assert all(ours == theirs or ours["lost"] for ours, theirs in zip(found, whole, strict=True))
    for line in damaged.lost:
        if line["stream"].startswith("order-"):
            assert get(damaged.node, path(line["stream"], line["number"])).status == 500


def test_what_it_lacks_is_named(damaged: Damaged) -> None:
    first = damaged.lost[0]
    count = sum(line["stream"] == first["stream"] for line in damaged.lost)
    assert f'"{first["stream"]}": {count} event(s) with numbers from {first["number"]} ' \
        in damaged.said
    assert f"lacks {len(damaged.lost)} event(s)" in damaged.said
    assert "rillctl repair" in damaged.said


def test_an_earlier_export_stays(damaged: Damaged, tmp_path: pathlib.Path) -> None:
    (tmp_path / "x").write_text("the last copy")
    assert "x.incomplete" in run(damaged.node, "export", tmp_path / "x", status=65)
    assert (tmp_path / "x").read_text() == "the last copy"
    assert load(tmp_path / "x.incomplete") == load(damaged.export)


def test_one_stream_has_the_same_lines(damaged: Damaged, tmp_path: pathlib.Path) -> None:
    for stream in damaged.lost[0]["stream"], "closed", "dead":
        names = stream, "$$" + stream
        expected = [line for line in events_in(damaged.export) if line["stream"] in names]
        run(damaged.node, "export", "--stream", stream, tmp_path / stream,
            status=65 if any(line.get("lost") for line in expected) else 0)
        assert events_in(tmp_path / stream) == expected


@pytest.mark.parametrize("options", [(), ("--category", "order")])
def test_rows_go_past_it(
        damaged: Damaged, tmp_path: pathlib.Path, options: tuple[str, ...]) -> None:
    run(damaged.node, "export", "--rows", *options, tmp_path / "rows", status=65)
    assert [row["record_id"] for row in load(tmp_path / "rows") if row["category"] == "order"] == [
        line["id"] for line in events_in(damaged.export)
        if line["stream"].startswith("order-") and "lost" not in line]


def read_over_http(node: Node, query: str) -> tuple[list[Line], bytes]:
    """The lines, and the body of the request that failed."""
    found: list[Line] = []
    while True:
        start = found[-1]["position"] + 1 if found else 0
        answer = node.request("GET", f"/admin/export/{start}?links=marked{query}", headers=ADMIN)
        if answer.status != 200 or not answer.body:
            return found, answer.body
        found += map(json.loads, answer.body.splitlines())


def test_http_goes_past_it_only_if_asked_to(damaged: Damaged) -> None:
    expected = events_in(damaged.export)
    assert read_over_http(damaged.node, "&lost=marked") == (expected, b"")
    found, refusal = read_over_http(damaged.node, "")
    assert found == expected[:expected.index(damaged.lost[0])]
    assert b"rillctl repair" in refusal


def test_an_import_marks_the_losses_and_opens_nothing(
        sound: pathlib.Path, damaged: Damaged, tmp_path: pathlib.Path) -> None:
    with started(new_node(tmp_path)) as node:
        for _ in range(2):
            said = run(node, "import", damaged.export, status=65)
            assert f"lacks {len(damaged.lost)} events" in said
        first = next(line for line in damaged.lost if line["stream"].startswith("order-"))
        page = get(node, path(first["stream"]) + "?embed=rich").json()
        assert len(page["entries"]) == 20
        assert page["entries"][19 - first["number"]]["eventType"] == "$lost"
        assert [get(node, path(stream)).status for stream in ("closed", "deleted", "dead")] == \
            [401, 404, 410]
        for source in SOURCES:
            assert groups.take(node, source, 1, ADMIN)
        (tmp_path / "x").write_text(json.dumps(next(
            line for line in events_in(sound / "export") if place(line) == place(first))))
        assert "damaged or lost here" in run(node, "import", tmp_path / "x", status=65)
        run(node, "verify")


def test_a_store_that_has_the_events_needs_no_stand_ins(
        sound: pathlib.Path, damaged: Damaged, tmp_path: pathlib.Path) -> None:
    with started(copy_of(sound, tmp_path)) as node:
        assert "cannot be known.\n0 events written" in run(node, "import", damaged.export)


@pytest.mark.parametrize("options", [(), ("--append",)])
def test_an_import_says_that_the_stores_own_copy_is_damaged(
        sound: pathlib.Path, damaged: Damaged, tmp_path: pathlib.Path,
        options: tuple[str, ...]) -> None:
    lost = place(next(line for line in damaged.lost if line["stream"].startswith("order-")))
    line = next(line for line in events_in(sound / "export") if place(line) == lost)
    (tmp_path / "x").write_text(json.dumps(line))
    said = run(damaged.node, "import", *options, tmp_path / "x", status=65)
    assert "1 skipped events are damaged" in said and "rillctl repair" in said


def export_without_segments(node: Node, file: pathlib.Path) -> None:
    """Lose all that the node has now."""
    for _ in range(2):
        known = segments(node.data)
        assert batch(node, "filler", 60, 600).status == 201
        wait_until(lambda known=known: segments(node.data) != known, START_SECONDS,
                   "a segment is closed")
    remove_all(segments(node.data))
    run(node, "export", file, status=65)


OPEN = dict.fromkeys(["$r", "$w", "$d", "$mr", "$mw"], ["$all"])
POLICY_MODE = "$authorization-policy-settings"
OPEN_RULES = {
    "$settings": ({"$userStreamAcl": OPEN}, "settings"),
    "$policies": ({"streamPolicies": {"open": OPEN}, "streamRules": [], "defaultStreamRules":
                   {"userStreams": "open", "systemStreams": "open"}}, "$policy-updated"),
    POLICY_MODE: ({"streamAccessPolicyType": "streampolicy"}, "$authorization-policy-changed")}


def write_rules(node: Node, *streams: str) -> None:
    for stream in streams:
        assert post(node, path(stream), [event(*OPEN_RULES[stream])], ADMIN).status == 201


def test_lost_rules_of_access_leave_it_to_administrators(tmp_path: pathlib.Path) -> None:
    with started(new_node(tmp_path / "old")) as old:
        write_rules(old, "$settings", "$settings", "$policies", "$policies")
        write_rules(old, POLICY_MODE)
        mode = event({"streamAccessPolicyType": "acl"}, OPEN_RULES[POLICY_MODE][1])
        assert post(old, path(POLICY_MODE), [mode], ADMIN).status == 201
        export_without_segments(old, tmp_path / "export")
    lost = {line["stream"]: line for line in events_in(tmp_path / "export")}
    with started(new_node(tmp_path / "new")) as node:
        batch(node, "order-1", 1)
        ann = basic(users.create(node), "pass")
        for stream, rules in [("$settings", ["$settings"]),
                              ("$policies", ["$policies", POLICY_MODE]),
                              (POLICY_MODE, ["$policies"])]:
            write_rules(node, *rules)
            assert get(node, path("order-1"), headers=ann).status == 200
            (tmp_path / "line").write_text(json.dumps(lost[stream]))
            run(node, "import", tmp_path / "line", status=65)
            assert get(node, path("order-1"), headers=ann).status == 401


def test_a_store_that_has_moved_in_goes_past_its_first_event(
        sound: pathlib.Path, tmp_path: pathlib.Path) -> None:
    export = tmp_path / "export"
    with started(copy_of(sound, tmp_path / "first")) as first, \
            started(new_node(tmp_path / "moved")) as moved:
        (tmp_path / "password").write_text("changeit")
        run(moved, "migrate", first.base, "--user", "admin", "--passfile", tmp_path / "password")
        export_without_segments(moved, export)
    assert load(export)[0]["type"] == "$header"
    with started(new_node(tmp_path / "new")) as node:
        assert "All else was imported" in run(node, "import", export, status=65)
        assert len(get(node, path("order-19")).json()["entries"]) == 20
        assert get(node, path("$all"), headers=ADMIN).status != 200
        run(node, "user", "delete", "admin")
        run(node, "verify")
