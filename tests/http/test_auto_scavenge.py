"""/auto-scavenge, and the options of /admin/scavenge."""

import pathlib
import re
from collections.abc import Iterator

import pytest

from auto_scavenge import await_state, logs_held, make_due, results, send, status
from events import ADMIN, JSON, assert_refused, fill, get, set_metadata, started
from node import START_SECONDS, Node, wait_until
from users import make_user


@pytest.fixture(name="own")
def node_with_two_hidden_events(tmp_path: pathlib.Path) -> Iterator[Node]:
    with started(Node(tmp_path, password_cost=1)) as node:
        fill(node, "cut", 3)
        set_metadata(node, "cut", {"$maxCount": 1})
        yield node


def await_pass(node: Node, which: str) -> dict[str, object]:
    wait_until(lambda: get(node, "/admin/scavenge", headers=ADMIN).json()[which], START_SECONDS, f"a pass is {which}")
    return get(node, "/admin/scavenge", headers=ADMIN).json()[which]


def test_a_schedule_and_its_pause_survive_a_restart(own: Node) -> None:
    assert status(own) == {"state": "NotConfigured", "schedule": None, "timeUntilNextCycle": None}
    assert send(own, "configure", {"schedule": " */20  0-23 29 feb Sat,0,1"}) == 200
    assert [send(own, "pause"), send(own, "pause")] == [200, 200]
    own.stop()
    own.start()
    await_state(own, "Paused")
    assert [send(own, "resume"), send(own, "resume")] == [200, 200]
    found = status(own)
    assert re.fullmatch(r"\d+\.\d\d:\d\d:\d\d(\.\d{7})?", found.pop("timeUntilNextCycle"))
    assert found == {"state": "Waiting", "schedule": "0,20,40 * 29 2 0-1,6"}


def test_a_scavenge_that_is_due_removes_and_purges(own: Node) -> None:
    make_due(own)
    assert await_pass(own, "last")["events"] == 2
    await_state(own, "Waiting")
    assert status(own)["timeUntilNextCycle"] != "00:00:00"
    assert get(own, "/admin/purge", headers=ADMIN).json()["isComplete"]


def test_a_pause_stops_the_scavenge_and_resuming_completes_it(own: Node) -> None:
    with logs_held(own.data / "store"):
        make_due(own)
        await_pass(own, "running")
        assert status(own)["state"] == "InProgress"
        assert send(own, "pause") == 202
        await_state(own, "Paused")
    assert send(own, "resume") == 200
    wait_until(lambda: results(own) == ["Stopped", "Success"], START_SECONDS, "both are recorded")
    await_state(own, "Waiting")


def test_accounts_may_look_and_operators_may_change(own: Node) -> None:
    user, operator = make_user(own)[1], make_user(own, "$ops")[1]
    for word in "enabled", "status":
        assert [get(own, f"/auto-scavenge/{word}", headers=who).status for who in ({}, user)] == [401, 200]
    for word in "configure", "pause", "resume":
        assert [send(own, word, {"schedule": "0 0 29 2 *"}, who) for who in (user, operator)] == [401, 200]


def test_a_setting_turns_it_off(node: Node, tmp_path: pathlib.Path) -> None:
    with started(Node(tmp_path, auto_scavenge=False)) as off:
        assert [get(n, "/auto-scavenge/enabled", headers=ADMIN).json()["enabled"] for n in (node, off)] == [True, False]
        assert send(off, "pause") == 404


@pytest.mark.parametrize("body, sentence", [
    ("", "must be an object"), ('{"schedule": 5}', "must be an object"), ('{"schedule": }', "column 14"),
    ('{"schedule": ""}', "five fields"), ('{"schedule": "0 24 * * *"}', "hours must be 0 to 23")])
def test_a_bad_schedule_is_refused(node: Node, body: str, sentence: str) -> None:
    assert_refused(node.request("POST", "/auto-scavenge/configure", body, {"Content-Type": JSON, **ADMIN}), 400, sentence)


@pytest.mark.parametrize("query, removed", [("syncOnly=True", 0), ("syncOnly=false&throttlePercent=50&threads=1", 2)])
def test_a_scavenge_removes_events_unless_it_only_syncs(own: Node, query: str, removed: int) -> None:
    assert own.request("POST", f"/admin/scavenge?{query}", "", ADMIN).status == 200
    done = await_pass(own, "last")
    assert (done["events"], done["error"]) == (removed, None)


@pytest.mark.parametrize("option", ["throttlePercent=101", "syncOnly=1", "threads=0", "startFromChunk=-1", "threshold=x"])
def test_a_bad_option_is_refused_by_kurrentdbs_rules(node: Node, option: str) -> None:
    assert_refused(node.request("POST", f"/admin/scavenge?rules=kurrentdb&{option}", "", ADMIN), 400, option.split("=")[0])
