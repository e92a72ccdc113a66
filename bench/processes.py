"""What the kernel knows of a process: its children, its time, its memory."""

import contextlib
import os
import pathlib
import re
import signal

from node import children


def family(pid):
    return [pid, *(each for child in children(pid) for each in family(child))]


def signal_all(pids, how):
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, how)


@contextlib.contextmanager
def stopped(pids):
    signal_all(pids, signal.SIGSTOP)
    try:
        yield
    finally:
        signal_all(pids, signal.SIGCONT)


def processor_seconds(pid):
    """That all threads of a process have run."""
    return sum(int(task.read_text().split()[0]) for task in
               pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


def context_switches(pid):
    """Of all its threads, wanted and unwanted."""
    return sum(int(count) for task in
               pathlib.Path(f"/proc/{pid}/task").glob("*/status")
               for count in re.findall(r"ctxt_switches:\s*(\d+)",
                                       task.read_text()))


def page_faults(pid):
    """Touches of its memory that the kernel had to do something for."""
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return int(fields[7]) + int(fields[9])


def written_bytes(pid: int) -> int:
    """That it and its descendants have sent to the disk, including those that have ended."""
    total = 0
    for each in family(pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            io = dict(re.findall(r"(\w+): (\d+)", pathlib.Path(f"/proc/{each}/io").read_text()))
            total += int(io["write_bytes"]) - int(io["cancelled_write_bytes"])
    return total


def resident_kib(pid):
    """What it has for itself."""
    text = pathlib.Path(f"/proc/{pid}/smaps_rollup").read_text()
    return int(re.search(r"Private_Dirty:\s*(\d+)", text)[1])


def memory_kib(pid):
    """The figures of its status file, such as VmHWM; none if it has ended."""
    try:
        text = pathlib.Path(f"/proc/{pid}/status").read_text()
    except OSError:
        return {}
    return {name: int(kib) for name, kib in re.findall(r"(\w+):\s*(\d+) kB", text)}


def anonymous_kib(pid):
    """What it has in memory that is of no file and that nobody shares."""
    text = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(re.search(r"RssAnon:\s*(\d+)", text)[1])
