"""Failover as clients feel it: the longest time in which no node accepts an
append, around a fault of the master.  Clients append to all nodes all the time."""

import itertools
import signal
import time

from bench_lab import PRIVATE_AND_PUBLIC, Pulse
from kept import is_alive
from lab import signal_pid
from node import wait_until

LONGEST_SECONDS = 30
# For 10 s after a start or a late heartbeat, a node waits longer for a silent master.
CALM_SECONDS = 11


def kill_agent(lab, master):
    pids = master.pids_of("custodian") + master.pids_of("agent")
    for pid in pids:
        signal_pid(pid, signal.SIGKILL)
    wait_until(lambda: not any(map(is_alive, pids)), LONGEST_SECONDS,
               "they are gone")


def kill_machine(lab, master):
    master.crash()


def cut_network(lab, master):
    """To all others its machine has vanished: not even its kernel answers."""
    lab.networks.cut_off([master.machine], *PRIVATE_AND_PUBLIC)


def undo(lab):
    lab.networks.heal()
    for node in lab.nodes:
        node.launch()
    lab.await_whole()


def first_success(pulses, fault):
    """When the first append ended that began after the fault, or None."""
    ends = [end for pulse in pulses for begun, end in pulse.successes[-2000:]
            if begun > fault]
    return min(ends, default=None)


def longest_gap(pulses, begin, end):
    """Between two successes, of those from the last one before begin to end."""
    ends = sorted(at for pulse in pulses for _, at in pulse.successes if at <= end)
    first = max(at for at in ends if at <= begin)
    return max(b - a for a, b in itertools.pairwise(ends) if a >= first)


def measure(lab, make_fault):
    """In seconds.  The lab has to be calm."""
    pulses = [Pulse(node) for node in lab.nodes]
    for pulse in pulses:
        pulse.start()
    wait_until(lambda: all(len(p.successes) > 20 for p in pulses),
               LONGEST_SECONDS, "all nodes take appends")
    master = lab.master
    fault = time.monotonic()
    make_fault(lab, master)
    made = time.monotonic()  # until now the master may have taken some
    end = wait_until(lambda: first_success(pulses, made), LONGEST_SECONDS,
                     "an append is accepted")
    for pulse in pulses:
        pulse.stop()
    undo(lab)
    return longest_gap(pulses, fault, end)
