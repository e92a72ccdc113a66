"""The agent finds damage in closed segments, and in a cluster mends it from another member."""

import json
import pathlib
import random
import shutil
from collections.abc import Callable

import pytest

from events import ADMIN, JSON, event, get, path, write
from lab import CALM, ClusterNode, Lab
from members import Appender, await_log, command, update_settings
from metrics import Scrape
from node import START_SECONDS, wait_until
from stores import assert_sound

SEGMENT_BYTES = 30_000
EVENTS = 150  # of about 1 KB when packed, so that several segments close
BLOCK_EVENTS = 13  # at most, in a block of 24 KiB
PAGE = 4096
IN_HEADER = PAGE + 40
IN_FIRST_BLOCK = 2 * PAGE + 100
IN_LATER_BLOCK = 5 * PAGE + 100


def start(make_lab: Callable, **options: object) -> Lab:
    lab = make_lab(**options)
    for node in lab.nodes:
        node.more_environment = {"RILL_SEGMENT_BYTES": str(SEGMENT_BYTES)}
    lab.start()
    return lab


def segments(node: ClusterNode) -> list[pathlib.Path]:
    return sorted(node.store.glob("segment-*.db"))


def fill_segments(lab: Lab) -> list[str]:
    """Returns the data of the events of stream s, most of which are in closed segments."""
    dice = random.Random(1)
    texts = [dice.randbytes(1000).hex() for _ in range(EVENTS)]
    for at in range(0, EVENTS, 10):
        write(lab.master, "s", [event({"t": text}) for text in texts[at:at + 10]])
    for node in lab.nodes:
        wait_until(lambda: sum(file.stat().st_size for file in segments(node)) > EVENTS * 800,
                   START_SECONDS, f"{node.base} closes its segments")
    return texts


def read_texts(node: ClusterNode) -> list[str | int | None]:
    """For each event its text, None if it has none, or the status of a failure."""
    answers = (get(node, path("s", n), JSON) for n in range(EVENTS))
    return [a.status if a.status >= 400 else a.json().get("t") if a.body.startswith(b"{") else None
            for a in answers]


def flip(file: pathlib.Path, at: int) -> None:
    with open(file, "r+b") as f:
        f.seek(at)
        byte = f.read(1)[0]
        f.seek(at)
        f.write(bytes([byte ^ 4]))


def await_damage(node: ClusterNode, is_damaged: bool) -> None:
    def problems() -> set[str]:
        return {labels["kind"] for labels, value in Scrape(node).select("rill_problem") if value}

    wait_until(lambda: node.state() and ("damaged" in problems()) == is_damaged, START_SECONDS,
               f"{node.base} reports damage: {is_damaged}")


def await_mended(node: ClusterNode, file: pathlib.Path) -> None:
    await_log(node, f"mended {file.name}")
    await_damage(node, False)


def test_a_lone_node_reports_damage_until_the_file_is_replaced(
        make_lab: Callable, tmp_path: pathlib.Path) -> None:
    lab = start(make_lab, count=1, alone=True)
    node, texts = lab.master, fill_segments(lab)
    node.stop()
    file = segments(node)[0]
    sound = shutil.copy(file, tmp_path)
    flip(file, IN_LATER_BLOCK)
    node.start()
    await_damage(node, True)
    assert f"{file.name}: the data at byte" in node.output
    assert "rillctl repair" in node.rillctl("status")[1]

    failures = [got for got, text in zip(read_texts(node), texts) if got != text]
    assert set(failures) == {500} and len(failures) <= BLOCK_EVENTS
    node.store_event("other", {})

    node.stop()
    node.start()
    await_damage(node, True)
    shutil.copy(sound, file)
    await_damage(node, False)
    assert read_texts(node) == texts


def test_a_scrape_reports_damage_that_has_hit_its_account(make_lab: Callable) -> None:
    lab = start(make_lab, count=1, alone=True)
    node = lab.master
    fill_segments(lab)
    node.stop()
    segments(node)[0].unlink()
    update_settings(node, sign_in="required")
    node.start()
    await_damage(node, True)
    assert Scrape(node).names == {"rill_up", "rill_role", "rill_problem"}
    assert node.request_once("GET", "/metrics").status == 401


def test_a_lone_node_mends_what_is_stored_twice(make_lab: Callable) -> None:
    lab = start(make_lab, count=1, alone=True)
    node, texts = lab.master, fill_segments(lab)
    node.stop()
    file = segments(node)[0]
    sound = file.read_bytes()
    flip(file, IN_HEADER)
    node.start()
    await_mended(node, file)
    assert file.read_bytes()[2 * PAGE:6 * PAGE] == sound[2 * PAGE:6 * PAGE]
    assert read_texts(node) == texts


@pytest.mark.parametrize("harm", [lambda file: flip(file, IN_LATER_BLOCK), pathlib.Path.unlink],
                         ids=["flipped", "deleted"])
def test_a_cluster_mends_a_segment_while_it_takes_appends(make_lab: Callable,
                                                          harm: Callable) -> None:
    lab = start(make_lab, **CALM)
    # These take little room in the segment, but several answers of the other node.
    write(lab.master, "large", [event("x" * 100_000) for _ in range(10)])
    texts = fill_segments(lab)
    node, other = lab.followers
    node.stop()
    file = segments(node)[0]
    harm(file)
    with Appender([lab.master, other]):
        node.start()
        await_mended(node, file)
    assert read_texts(node) == texts
    assert_sound(lab)


def test_a_read_that_fails_has_the_master_mend_its_segment(make_lab: Callable) -> None:
    lab = start(make_lab, **CALM)
    master, texts = lab.master, fill_segments(lab)
    file = segments(master)[0]
    file.write_bytes(b"")
    master.kill_front()  # its workers remember blocks
    wait_until(master.answers, START_SECONDS, "the master has new workers")
    wait_until(lambda: read_texts(master) == texts, START_SECONDS, "it has all events again")
    await_mended(master, file)


def test_damage_is_reported_until_a_member_with_the_events_is_back(make_lab: Callable) -> None:
    lab = start(make_lab, **CALM)
    texts = fill_segments(lab)
    master, (node, sound) = lab.master, lab.followers
    for each in sound, node, master:
        each.stop()
    files = {each: segments(each)[0] for each in (node, master)}
    for each, file in files.items():
        file.unlink()
        each.launch()
    await_log(node, "The other node cannot read these events.")
    await_damage(node, True)
    sound.launch()
    for each, file in files.items():
        await_mended(each, file)
        assert read_texts(each) == texts


@pytest.mark.parametrize("is_away", [False, True], ids=["before", "while_it_is_away"])
def test_mending_does_not_bring_back_an_erased_event(make_lab: Callable, is_away: bool) -> None:
    lab = start(make_lab, **CALM)
    texts: list[str | None] = [*fill_segments(lab)]
    master, node = lab.master, lab.followers[0]
    if is_away:
        node.stop()
    answer = master.request("POST", "/admin/erase", json.dumps({"stream": "s", "number": 0}),
                            {"Content-Type": JSON, **ADMIN})
    assert answer.status == 200, answer.body
    texts[0] = None
    if not is_away:
        wait_until(lambda: read_texts(node) == texts, START_SECONDS, "the replica has erased it")
        command(master, "purge")
        node.stop()
    file = segments(node)[0]
    flip(file, IN_FIRST_BLOCK)
    node.start()
    await_mended(node, file)
    assert read_texts(node) == texts
    assert_sound(lab)
