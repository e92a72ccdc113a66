"""On long links, a master has several transactions in flight.

RILL_PIPELINE_FAULTS says how many faults the history has.
"""

import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import uuid
from collections.abc import Callable

import pytest

import fault_runs
from events import stored_ids
from history import NO_STREAM
from lab import CALM, ClusterNode, Lab
from links import Links
from long_links import long_links
from netns import Client
from node import START_SECONDS, wait_until
from protocols import Appended, Http, Refused
from recorder import Load
from stores import append_each, append_mib, assert_sound
from test_faults import SEED

ROUND_TRIP_MS = 20
SLOW_COMMITS = 10  # after which the master knows that the links are long
FAULTS = int(os.environ.get("RILL_PIPELINE_FAULTS", "5"))


def far_apart(lab: Lab) -> contextlib.AbstractContextManager[None]:
    return long_links(itertools.combinations(lab.networks.machines, 2), ROUND_TRIP_MS)


def append(node: ClusterNode, expected: int, event_id: str) -> Appended | Refused:
    with contextlib.closing(Http(node.host, START_SECONDS)) as client:
        return client.append("s", expected, [event_id], data=f'"{event_id}"')


def await_in_log(node: ClusterNode, text: str) -> None:
    wait_until(lambda: any(text.encode() in segment.read_bytes()
                           for segment in node.store.glob("raft/*.log")),
               START_SECONDS, "the event is in the Raft log")


def test_an_append_builds_on_one_that_no_reader_sees_yet(make_lab: Callable[..., Lab]) -> None:
    lab = make_lab(heartbeat_ms=2000)  # the lease outlasts the cut
    lab.start()
    master, ids = lab.master, [str(uuid.uuid4()) for _ in range(3)]
    with (far_apart(lab), contextlib.closing(Links(lab.networks.machines)) as links,
          concurrent.futures.ThreadPoolExecutor(len(ids)) as threads):
        append_each(master, "first", SLOW_COMMITS)
        appends = []
        with links.cut([(master.machine, node.machine) for node in lab.followers]):
            for expected, event_id in zip([NO_STREAM, 0, 1], ids):
                appends.append(threads.submit(append, master, expected, event_id))
                await_in_log(master, event_id)
            assert master.request("GET", "/streams/s/0").status == 404
            assert not any(each.done() for each in appends)
        assert [each.result().first for each in appends] == [0, 1, 2]
        assert stored_ids(master, "s") == ids


def test_large_and_forwarded_appends_get_their_turn(make_lab: Callable[..., Lab]) -> None:
    lab = make_lab(workers=2, **CALM)
    lab.start()
    with Load([lab.master.base], SEED, writers=12, readers=0) as load:
        with far_apart(lab):
            append_each(lab.followers[0], "forwarded", SLOW_COMMITS)
            append_mib(lab.master, "large", 2)
            append_mib(lab.followers[0], "large", 2)
        load.await_progress(START_SECONDS)
    assert load.troubles == []
    assert_sound(lab)


@pytest.mark.fault_run
@pytest.mark.parametrize("confirm_reads", [False, True])
def test_failovers_leave_a_correct_history_and_equal_tables(
        client_namespace: Client, tmp_path: pathlib.Path, confirm_reads: bool) -> None:
    run = fault_runs.Run(tmp_path, fault_runs.Plan(
        SEED, faults=FAULTS, cluster={"confirm_reads": confirm_reads},
        kinds=["step_down", "kill_agent", "kill_worker", "power_cut", "split_agents"]))
    run.load = run.nemesis.load = Load(run.load.bases, SEED, writers=24,
                                       answer_seconds=run.load.answer_seconds)
    with far_apart(run.lab):
        assert run.go() == [], f"RILL_SEED={SEED}"
    assert run.totals().appends.total() > 0
