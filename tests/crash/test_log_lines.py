"""Lines of the log that would make people repair what is not broken."""

import os
import signal

from node import START_SECONDS, wait_until

ALARMING = "PANIC", "run recovery", "run database recovery", "needs recovery"
LEAVING = "detaching so that the agent can recover the store"


def opened(node):
    return node.output.count("store: open:")


def test_a_death_and_an_agent_that_is_restarted_alarm_nobody(parts):
    """The agent recovers the store by itself; and when it ends in good order
    there is nothing to recover."""
    parts.start()
    assert parts.append("some", {}).status == 201
    parts.await_workers_inside()
    before = opened(parts)
    os.kill(parts.worker_pids()[0], signal.SIGKILL)
    wait_until(lambda: opened(parts) >= before + 2, START_SECONDS,
               "both workers have it open again")
    before, left = opened(parts), parts.output.count(LEAVING)
    assert parts.stop_agent() == 0
    parts.start_agent()
    wait_until(lambda: opened(parts) >= before + 2, START_SECONDS,
               "both workers have it open again")
    said = parts.output
    assert not [word for word in ALARMING if word in said]
    assert said.count(LEAVING) == left
