"""The processor time that a server takes for an event, and how much of it is its writer's."""

import ctypes
import pathlib
import time
from typing import NamedTuple

from node import read_proc
from processes import family

WRITER = b"writer\n"  # the name of Rill's threads that run commit groups
LIBC = ctypes.CDLL(None)


class Cost(NamedTuple):
    us: float
    writer_share: float | None  # None: the server has no such threads

    def __str__(self) -> str:
        share = "" if self.writer_share is None else f", writer {self.writer_share:.0%}"
        return f"{self.us:,.{0 if self.us >= 10 else 1}f} µs{share}"


def process_seconds(pid: int) -> float | None:
    """Threads that have ended count too.  None: the process is gone."""
    clock = ctypes.c_int()
    if LIBC.clock_getcpuclockid(pid, ctypes.byref(clock)) != 0:
        return None
    try:
        return time.clock_gettime(clock.value)
    except OSError:
        return None


def writer_seconds(pids: list[int]) -> dict[str, float]:
    """By thread."""
    threads = [f"{pid}/task/{task.name}" for pid in pids
               for task in pathlib.Path(f"/proc/{pid}").glob("task/*")]
    return {thread: int(said.split()[0]) / 1e9 for thread in threads
            if read_proc(f"{thread}/comm") == WRITER and (said := read_proc(f"{thread}/schedstat"))}


def added(before: dict, after: dict) -> float:
    return sum(seconds - before.get(key, 0) for key, seconds in after.items())


class Meter:
    """It counts from now on, for a process and its descendants."""

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self.processes, self.writers = self.read()

    def read(self) -> tuple[dict[int, float], dict[str, float]]:
        pids = family(self.pid)
        writers = writer_seconds(pids)  # first, so that the whole includes it
        return {pid: seconds for pid in pids if (seconds := process_seconds(pid))}, writers

    def seconds(self) -> float:
        return added(self.processes, self.read()[0])

    def cost(self, events: int) -> Cost:
        processes, writers = self.read()
        seconds = added(self.processes, processes)
        return Cost(1e6 * seconds / events,
                    added(self.writers, writers) / seconds if writers and seconds else None)
