"""Machines of the lab: they are there, and then they are gone."""

import os
import subprocess

from netns import Networks, run
from node import START_SECONDS, wait_until


def interfaces():
    return {line.split()[1] for line in run("ip", "-o", "link").splitlines()}


def processes_in(spaces):
    found = []
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            if os.readlink(f"/proc/{pid}/ns/net") in spaces:
                found.append(pid)
        except OSError:
            continue
    return found


def test_closed_machines_leave_no_process_and_no_interface(client_namespace, request):
    before = interfaces()
    networks = Networks(2)
    spaces = {m.space for m in networks.machines}
    # Kept open, or a test in another process could get the same numbers meanwhile.
    for machine in networks.machines:
        request.addfinalizer(open(f"/proc/{machine.holder.pid}/ns/net", "rb").close)
    started = subprocess.Popen(networks.machines[0].enter("sleep", "1000"))
    try:
        assert len(interfaces()) == len(before) + 8
        wait_until(lambda: str(started.pid) in processes_in(spaces),
                   START_SECONDS, "it has entered")
    finally:
        networks.close()
    started.wait()
    assert processes_in(spaces) == []
    assert interfaces() == before
