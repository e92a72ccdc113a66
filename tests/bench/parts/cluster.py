"""Three nodes beside a lone one, and how soon another takes over.

In a process of its own, which moves to where the machines of the lab are.  Only one
of the two runs at a time: else each would pay for the other's compacting.
"""

import concurrent.futures
import contextlib
import json
import multiprocessing
import os
import statistics
import time

import pytest

import steady
from bench_lab import DefaultLab, enter, running
from failover import CALM_SECONDS, cut_network, kill_agent, kill_machine, \
    measure as measure_fault
from fault_lab import master_file
from load import ENDLESS_SECONDS, Missing, append_arguments, background, \
    pass_first_log, run, wrk_command, wrk_load
from parts.calls import command
from results import Part, Row, in_turn

CLIENTS = {1: 0.45, 16: 0.55, 64: 0.65}  # and their targets: of the single node
STREAMS = 1000
IN_FLIGHT = 256  # appends of one BatchAppend
LEAST_AT_A_REPLICA = 0.7  # of the master's rate
FAULTS = [(kill_agent, "the master's agent dies"),
          (kill_machine, "all of the master's processes die"),
          (cut_network, "the master's machine disappears")]
MOST_MS = 300  # until the next append
FAULTS_A_ROUND = 2
BUSY_LOOPS, BUSY_SECONDS = 8, 20  # the former for each processor


def measure(bench, part):
    elsewhere(part, add_all_rates, bench.options)


def measure_failover(bench, part):
    elsewhere(part, add_all_faults, bench.options)


def elsewhere(part, add, options):
    with concurrent.futures.ProcessPoolExecutor(
            1, multiprocessing.get_context("fork")) as other:
        found = other.submit(measure_there, part.name, add, options).result()
    part.rows, part.verdicts = found.rows, found.verdicts


def measure_there(name, add, options):
    try:
        enter()
    except pytest.skip.Exception as why:
        raise Missing(str(why)) from None
    part = Part(name, options)
    add(part, options)
    return part


def add_all_rates(part, options):
    for clients, least in CLIENTS.items():
        row = Row(f"appends, {clients} client{'s' * (clients > 1)}", "/s")
        for _ in range(options.rounds):
            take_turns(row, clients, options.seconds)
        part.add(row)
        ratio = row.ratio("single node", "three nodes")
        part.judge(f"{row.label} on three nodes: at least {least} of the single node",
                   f"{ratio:.2f}", ratio >= least)
    with running(DefaultLab) as lab:
        pass_first_log(lab.master)
        add_batches(part, lab, options)


def batch_rate(node, seconds):
    told = json.loads(run(*node.machine.enter(
        *command(node.port, "batch", 1, IN_FLIGHT, seconds, STREAMS))))
    return told["events"] / told["seconds"]


def add_batches(part, lab, options):
    row = in_turn(Row(f"BatchAppend, {IN_FLIGHT} in flight", "/s"), [
        ("three nodes", lambda seconds: batch_rate(lab.master, seconds)),
        ("through a replica", lambda seconds: batch_rate(lab.followers[0], seconds))], options)
    part.add(row)
    ratio = row.ratio("three nodes", "through a replica")
    part.judge(f"BatchAppend at a replica: at least {LEAST_AT_A_REPLICA} of the master",
               f"{ratio:.2f}", ratio >= LEAST_AT_A_REPLICA)


def take_turns(row, clients, seconds):
    def turn(name, node):
        os.sync()
        with wrk_load(node.base, clients, *append_arguments(STREAMS)) as progress:
            row.add(name, *steady.watch(progress, clients, seconds))

    with running(DefaultLab, alone=True) as lab:
        pass_first_log(lab.master)
        turn("single node", lab.master)
    with running(DefaultLab) as lab:
        pass_first_log(lab.master)
        turn("three nodes", lab.master)
        turn("through a replica", lab.followers[0])


def add_all_faults(part, options):
    with running(DefaultLab) as lab:
        for fault in FAULTS:
            add_fault(part, lab, FAULTS_A_ROUND * options.rounds, fault)
        add_sudden_load(part, lab)


def add_sudden_load(part, lab):
    """Whether the shortest lease holds on a machine that becomes very busy."""
    time.sleep(CALM_SECONDS)
    master, loops = lab.master, BUSY_LOOPS * os.cpu_count()
    before = master_file(master)
    with contextlib.ExitStack() as stack:
        for _ in range(loops):
            stack.enter_context(background("sh", "-c", "while :; do :; done"))
        stack.enter_context(background(*wrk_command(
            lab.master.base, "post.lua", 64, ENDLESS_SECONDS,
            *append_arguments(STREAMS, 10)[1:])))
        time.sleep(BUSY_SECONDS)
    has_stayed = master_file(master) == before
    part.judge(f"{loops} busy loops and 64 clients for {BUSY_SECONDS} s: no failover",
               "the master stayed" if has_stayed else "the master lost its role", has_stayed)


def add_fault(part, lab, times, fault):
    make_fault, what = fault
    found = [1000 * measure_fault(lab, make_fault) for _ in range(times)]
    part.judge(f"{what}: an append succeeds within {MOST_MS} ms",
               f"{statistics.median(found):.0f} ms, at worst {max(found):.0f} "
               f"of {times}",
               max(found) <= MOST_MS)
