"""Three nodes beside a lone one, and how soon another takes over.

In a process of its own, which moves to where the machines of the lab are.  Only one
of the two runs at a time: else each would pay for the other's compacting.
"""

import concurrent.futures
import contextlib
import multiprocessing
import os
import statistics
import time

import pytest

import steady
from bench_lab import DefaultLab, enter, running
from failover import PROMPT_SECONDS, await_calm, cut_network, kill_agent, \
    kill_machine, measure as measure_fault
from load import ENDLESS_SECONDS, Missing, append_arguments, background, \
    pass_first_log, wrk_command, wrk_load
from results import Part, Row

CLIENTS = {1: 0.6, 16: 0.7, 64: 0.6}  # and their targets: of the single node
STREAMS = 1000
FAULTS = [(kill_agent, "the master's agent dies", 150),
          (kill_machine, "all of the master's processes die", 150),
          (cut_network, "the master's machine disappears", 300)]  # ms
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
    def elections():
        return sum(node.output.count("cluster: elected") for node in lab.nodes)

    await_calm(lab, PROMPT_SECONDS)
    before, loops = elections(), BUSY_LOOPS * os.cpu_count()
    with contextlib.ExitStack() as stack:
        for _ in range(loops):
            stack.enter_context(background("sh", "-c", "while :; do :; done"))
        stack.enter_context(background(*wrk_command(
            lab.master.base, "post.lua", 64, ENDLESS_SECONDS,
            *append_arguments(STREAMS, 10)[1:])))
        time.sleep(BUSY_SECONDS)
    found = elections() - before
    part.judge(f"{loops} busy loops and 64 clients for {BUSY_SECONDS} s: no failover",
               f"{found} elections", found == 0)


def add_fault(part, lab, times, fault):
    make_fault, what, most_ms = fault
    found = [1000 * measure_fault(lab, make_fault) for _ in range(times)]
    part.judge(f"{what}: an append succeeds within {most_ms} ms",
               f"{statistics.median(found):.0f} ms, at worst {max(found):.0f} "
               f"of {times}",
               max(found) <= most_ms)
