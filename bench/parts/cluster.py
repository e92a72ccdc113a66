"""Three nodes beside a lone one, and how soon another takes over.

In a process of its own, which moves to where the machines of the lab are.  Only one
of the two runs at a time: else each would pay for the other's compacting.
"""

import argparse
import concurrent.futures
import contextlib
import functools
import itertools
import json
import multiprocessing
import os
import pathlib
import time
from typing import Any

import pytest

import steady
from bench_lab import DefaultLab, enter, running
from failover import CALM_SECONDS, cut_network, kill_agent, kill_machine, \
    measure as measure_fault
from fault_lab import master_file
from load import ENDLESS_SECONDS, Missing, append_arguments, background, \
    pass_first_log, run, wrk_command, wrk_load
from long_links import long_links
from parts.calls import command
from results import BRIEF_WARM_SECONDS, Part, Row, alternately, in_order_of
from targets import Target
from workloads import RELEASE

CLIENTS = {1: 0.45, 16: 0.6, 64: 0.7}  # and their targets: of the single node
CLUSTER, ALONE = "three nodes", "single node"
STREAMS = 1000
IN_FLIGHT = 256  # appends of one BatchAppend
LEAST_AT_A_REPLICA = 0.7  # of the master's rate
FAULTS = [(kill_agent, "the master's agent dies"),
          (kill_machine, "all of the master's processes die"),
          (cut_network, "the master's machine disappears")]
MOST_MS = 300  # until the next append
ROUND_TRIP_MS, DISTANT_WRITERS = 20, 64
MAX_ROUND_TRIPS = 1.4  # for an append of one of those
BUSY_LOOPS, BUSY_SECONDS = 8, 20  # the former for each processor


def measure(bench, part):
    bench.stop()
    elsewhere(part, bench.options, add_all_rates)


def measure_long_links(bench: Any, part: Part) -> None:
    bench.stop()
    elsewhere(part, bench.options, functools.partial(add_round_trips, bench.builds(RELEASE, part)))


def measure_failover(bench, part):
    """Each kind of fault has its own cluster, since most of the time goes into waiting
    until that is calm again.  Only one at a time has clients and a fault."""
    bench.stop()
    with multiprocessing.Manager() as manager:
        turn = manager.Lock()
        elsewhere(part, bench.options, *(
            functools.partial(add_fault, fault, turn) for fault in FAULTS))


def measure_busy(bench, part):
    elsewhere(part, bench.options, add_sudden_load)


def elsewhere(part, options, *adders):
    """They run at the same time."""
    with concurrent.futures.ProcessPoolExecutor(
            len(adders), multiprocessing.get_context("fork")) as others:
        for future in [others.submit(measure_there, part.name, add, options) for add in adders]:
            found = future.result()
            part.rows += found.rows
            part.verdicts += found.verdicts
            part.targets += found.targets


def measure_there(name, add, options):
    try:
        enter()
    except pytest.skip.Exception as why:
        raise Missing(str(why)) from None
    part = Part(name, options)
    add(part, options)
    return part


def add_all_rates(part, options):
    rows = {n: Row(f"appends, {n} client{'s' * (n > 1)}, against one node", "/s") for n in CLIENTS}
    batches = Row("BatchAppend at a replica, against the master", "/s")
    for number in range(options.rounds):
        for name in in_order_of(number, [CLUSTER, ALONE]):
            with running(DefaultLab, alone=name == ALONE) as lab:
                pass_first_log(lab.master)
                add_appends(rows, name, lab.master, options.seconds)
                if name == CLUSTER:
                    add_batches(batches, lab, number, options.seconds / 2)
    for clients, row in rows.items():
        part.aim(part.add(row), ALONE, CLIENTS[clients])
    part.aim(part.add(batches), "master", LEAST_AT_A_REPLICA)


def add_appends(rows, name, node, seconds):
    for clients, row in rows.items():
        os.sync()
        with wrk_load(node.base, clients, *append_arguments(STREAMS)) as progress:
            row.add(name, steady.count(progress, clients, seconds))


def add_batches(row, lab, number, seconds):
    for name, node in in_order_of(number, [("replica", lab.followers[0]), ("master", lab.master)]):
        batch_rate(node, BRIEF_WARM_SECONDS)
        row.add(name, batch_rate(node, seconds))


def batch_rate(node, seconds):
    told = json.loads(run(*node.machine.enter(
        *command(node.port, "batch", 1, IN_FLIGHT, seconds, STREAMS))))
    return told["events"] / told["seconds"]


def add_round_trips(builds: dict[str, pathlib.Path], part: Part, options: argparse.Namespace) -> None:
    """Each writer waits for its append, so their rate gives the mean time of one."""
    row = Row(f"an append of one of {DISTANT_WRITERS} writers", " ms")
    for name in alternately(builds, options.rounds):
        with (running(DefaultLab, build=builds[name]) as lab,
              long_links(itertools.combinations(lab.networks.machines, 2), ROUND_TRIP_MS),
              wrk_load(lab.master.base, DISTANT_WRITERS, *append_arguments(STREAMS)) as progress):
            row.add(name, 1000 * DISTANT_WRITERS / steady.count(progress, DISTANT_WRITERS, options.seconds))
    part.add(row)
    part.targets.append(Target(
        f"{row.label}, in round trips", [ms / ROUND_TRIP_MS for ms in row.samples["Rill"]],
        MAX_ROUND_TRIPS, is_limit=True, figures=(row.cell("Rill"), row.cell(RELEASE))))


def add_fault(fault, turn, part, options):
    make_fault, what = fault
    row = Row(what, " ms")
    with running(DefaultLab) as lab:
        for _ in range(options.rounds):
            time.sleep(CALM_SECONDS)
            with turn:
                row.add("Rill", 1000 * measure_fault(lab, make_fault))
    part.add(row)
    part.targets.append(Target(what, row.samples["Rill"], MOST_MS, is_limit=True, unit=row.unit,
                               figures=(row.cell("Rill"), "")))


def add_sudden_load(part, _):
    """Whether the shortest lease holds on a machine that becomes very busy."""
    loops = BUSY_LOOPS * os.cpu_count()
    with running(DefaultLab) as lab, contextlib.ExitStack() as stack:
        time.sleep(CALM_SECONDS)
        master = lab.master
        before = master_file(master)
        for _ in range(loops):
            stack.enter_context(background("sh", "-c", "while :; do :; done"))
        stack.enter_context(background(*wrk_command(
            master.base, "post.lua", 64, ENDLESS_SECONDS, *append_arguments(STREAMS, 10)[1:])))
        time.sleep(BUSY_SECONDS)
        stack.close()
        has_stayed = master_file(master) == before
    part.judge(f"{loops} busy loops and 64 clients for {BUSY_SECONDS} s: no failover",
               "the master stayed" if has_stayed else "the master lost its role", has_stayed)
