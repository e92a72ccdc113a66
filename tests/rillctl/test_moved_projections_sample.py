"""The projections of a real KurrentDB, and those of a Rill, resume by each way in."""

import contextlib
import json
import os
import shutil
import signal
import types

import pytest

from events import ADMIN, basic, event, set_metadata, started, write
from migration import migrate
from node import children, rillctl, wait_until
from patient import PatientNode
from projections import SECONDS, await_fault, await_state, command, data_of, make, state, status
from recorded import SAMPLE_LOGIN

pytestmark = pytest.mark.skipif(not (shutil.which("nodejs") or shutil.which("node")),
                                reason="nodejs is not installed")

RUNNING = ("totals", "readings", "per-customer", "big-orders", "by-region", "mails", "alerts",
           "numbers", "named-result", "was-reset")
OUTPUT = ("outbox", "receipts", "alerts", "bigorders", "allinvoices", "region-north", "shipmentcount",
          "$projections-totals-result", "$projections-per-customer-result",
          "$projections-per-customer-c2-result", "$projections-per-customer-partitions")


def new_node(folder, projector=True):
    return started(PatientNode(folder, password_cost=1, scavenge_hours=0, projector=projector))


def run(node, *arguments, expected=0):
    found, output = rillctl(node.data / "run/rill.json", *arguments)
    assert found == expected, output
    return output


def exported(node):
    return [line for line in map(json.loads, run(node, "export").splitlines()) if "id" in line]


def enable(node, name):
    wait_until(lambda: command(node, name, "enable").status == 200, SECONDS, "it is enabled")


def use_usual_password(node):
    assert node.request("POST", "/users/admin/command/reset-password", '{"newPassword": "changeit"}',
                        {"Content-Type": "application/json", **basic(*SAMPLE_LOGIN)}).status == 200


def assert_resumed(node, records):
    wait_until(lambda: all(status(node, name)["progress"] == 100 for name in RUNNING), SECONDS,
               "they have caught up")
    assert state(node, "totals") == state(node, "totals", what="result") == {"n": 45, "sum": 2421}
    assert state(node, "numbers") == {"next": 10}
    assert state(node, "readings", "sensor-1") == {"n": 22}
    assert state(node, "per-customer", "c1") == {"sum": 170}
    assert (status(node, "stopped")["status"], state(node, "stopped")) == ("Stopped", {"n": 25})
    assert "bad event" in await_fault(node, "faulted") and state(node, "faulted") == {"n": 2}
    assert node.request("GET", "/projection/removed", headers=ADMIN).status == 404
    assert [(e["stream"], e["number"], e["position"] + 1) for e in exported(node) if e["stream"] in OUTPUT] == \
        [(r["stream"], r["revision"], r["commit"]) for r in records if r["stream"] in OUTPUT]

    write(node, "order-99", [event({"amount": 1}, "OrderPlaced")], ADMIN)
    await_state(node, "numbers", {"next": 11})
    await_state(node, "totals", {"n": 46, "sum": 2422})
    assert [data["number"] for data in data_of(node, "receipts")] == list(range(1, 11))


def kill_engines(node):
    killed = False
    for pid in children(node.pid_of("rill-projector")):
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
            killed = True
    return killed


def test_from_the_folder_though_processes_are_killed(tmp_path, sample_folder, sample_records):
    with new_node(tmp_path / "new") as node:
        assert "12 of 12 projections" in run(node, "migrate", sample_folder, "--verify", expected=65)
        wait_until(lambda: kill_engines(node), SECONDS, "an engine has started")
        use_usual_password(node)
        wait_until(lambda: any(status(node, name)["progress"] >= 0 for name in RUNNING), SECONDS,
                   "one has begun")
        os.kill(node.pid_of("rill-projector"), signal.SIGKILL)
        assert_resumed(node, sample_records)


def test_from_the_server_and_through_an_export(tmp_path, sample_server, sample_records):
    with new_node(tmp_path / "first", False) as node:
        migrate(node, sample_server, status=65)
        run(node, "export", tmp_path / "lines")
    with new_node(tmp_path / "second") as node:
        run(node, "import", tmp_path / "lines")
        use_usual_password(node)
        assert state(node, "totals") == {"n": 45, "sum": 2421}
        assert status(node, "totals")["position"] == "$ce-order: 70"
        for name in (*RUNNING, "faulted"):
            enable(node, name)
        assert_resumed(node, sample_records)


def test_from_a_rill_without_any_event_of_its_own(tmp_path):
    source = "fromCategory('a').when({$init: () => ({n: 0}), $any: (s) => { s.n++ }}).outputState()"
    with new_node(tmp_path / "old") as old, new_node(tmp_path / "new") as node:
        wait_until(lambda: make(old, "gone", source, enabled="no").status == 201, SECONDS, "it is made")
        old.request("DELETE", "/projection/gone", headers=ADMIN)
        make(old, "count", source)
        command(old, "count", "reset")
        write(old, "a-1", [event({}) for _ in range(3)])
        await_state(old, "count", {"n": 3})
        command(old, "count", "disable")
        set_metadata(old, "a-1", {"$maxCount": 1})
        run(old, "scavenge")
        migrate(node, types.SimpleNamespace(url=old.base), "--verify")
        here, there = ({(e["id"], e["position"]) for e in exported(each) if "$project" in e["stream"]}
                       for each in (node, old))
        assert here <= there
        enable(node, "count")
        write(node, "a-1", [event({})])
        await_state(node, "count", {"n": 4})
        assert data_of(node, "$projections-count-result") == [{"n": n + 1} for n in range(4)]
