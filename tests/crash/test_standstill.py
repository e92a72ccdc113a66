"""A process that stands still, as in a debugger, is ended like one that died."""

import os
import signal

import pytest

from kept import is_alive
from node import START_SECONDS, wait_until


def takes_appends(node):
    return node.append("kept", {}).status == 201


@pytest.mark.parametrize("program", ["custodian", "worker"])
def test_who_stands_still_is_ended(parts, program):
    parts.start()
    wait_until(lambda: takes_appends(parts), START_SECONDS, "it takes appends")
    parts.await_workers_inside()
    pids = (parts.custodian_pids() if program == "custodian"
            else parts.worker_pids())
    os.kill(pids[0], signal.SIGSTOP)
    wait_until(lambda: not is_alive(pids[0]), START_SECONDS, "it is ended")
    wait_until(lambda: takes_appends(parts), START_SECONDS,
               "appends are taken again")
    assert "is not making progress" in parts.output
    status, said = parts.rillctl("verify")
    assert status == 0 and "no faults" in said, said
