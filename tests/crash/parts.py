"""A node in parts, each restarted by whoever restarts it in production.

rill-tether restarts a worker and the agent's parent the custodian, as
everywhere.  run.sh would end when the agent's parent dies: here the test
plays systemd.
"""

import pathlib
import re
import signal

from kept import LIGHTTPD, Kept, gateway_before, is_alive
from node import (BUILD, START_SECONDS, STOP_SECONDS, Node, children,
                  rillctl, wait_until)


class Parts(Node):
    """A node whose agent, lighttpd and gateway the test starts and keeps."""

    def __init__(self, data, **options):
        super().__init__(data, **options)
        self.agent = self.front = self.gateway = None

    @property
    def config(self):
        return self.data / "run/rill.json"

    @property
    def front_config(self):
        return self.data / "run/lighttpd.conf"

    def write_configuration(self):
        """run.sh writes it; what it starts it ends again."""
        super().start()
        assert super().stop() == 0, self.output
        text = self.front_config.read_text()
        socket = pathlib.Path(re.search(r'"socket" => "(.*)"', text)[1])
        # That of a long path lies in a folder that run.sh removes.
        socket.parent.mkdir(mode=0o700, exist_ok=True)

    def start(self):
        self.write_configuration()
        self.start_agent()
        self.start_front()
        wait_until(self.answers, START_SECONDS, "the node answers")

    def await_workers_inside(self):
        """The agent watches a worker only once that has opened the store.  One that
        answers does not show that the others have."""
        def are_inside():
            pids, output = self.worker_pids(), self.output
            return len(pids) == self.workers and all(
                f"rill.fcgi[{pid}] info store: open" in output for pid in pids)

        wait_until(are_inside, START_SECONDS, "all workers have opened the store")

    def start_agent(self):
        self.agent = self.keep(BUILD / "cluster-agent/rill-agent",
                               "--config", self.config)

    def start_front(self):
        """lighttpd with the workers, and the gateway, which has the port."""
        self.front = self.keep(LIGHTTPD, "-D", "-f", self.front_config)
        self.gateway = self.keep(*gateway_before(
            self.front_config, f"{self.host}:{self.port}"))

    def keep(self, *command):
        return Kept(command, self.data / "run", self.log)

    def stop_front(self):
        """As run.sh does: what is in hand is finished."""
        workers = self.worker_pids()
        status = self.front.stop(signal.SIGINT) or self.gateway.stop(
            signal.SIGTERM)
        wait_until(lambda: not any(map(is_alive, workers)), STOP_SECONDS,
                   "the workers end")
        self.front = self.gateway = None
        return status

    def stop_agent(self):
        status = self.agent.stop(signal.SIGTERM)
        self.agent = None
        return status

    def stop(self, how=signal.SIGTERM):
        """Returns both exit statuses."""
        return (self.front and self.stop_front(),
                self.agent and self.stop_agent())

    def pid_of(self, program):
        kept = {"rill-agent": self.agent, "lighttpd": self.front,
                "rill-gateway": self.gateway}[program]
        return kept.pid if kept else super().pid_of(program)  # run.sh's

    def custodian_pids(self):
        """The agent's child, which has the store open; or none just now."""
        return children(self.agent.pid)

    def rillctl(self, *arguments):
        return rillctl(self.config, *arguments)
