"""rill-gateway, run for a test."""

import http.client
import re
import signal
import socket
import subprocess

from node import BUILD, START_SECONDS, STOP_SECONDS, free_port, wait_until

PROGRAM = BUILD / "gateway/rill-gateway"


class Gateway:
    def __init__(self, folder, workers, *options):
        self.port, self.tcp_port = free_port(), free_port()
        self.log = folder / f"gateway-{self.port}.log"
        self.command = [PROGRAM, "--listen", f"127.0.0.1:{self.port}", *options,
                        "--tcp", f"127.0.0.1:{self.tcp_port}",
                        "--workers", *(worker.path for worker in workers)]
        self.process = None

    @property
    def address(self):
        return f"127.0.0.1:{self.port}"

    @property
    def output(self):
        return self.log.read_text(errors="replace")

    def start(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", *self.command],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_until(lambda: "info start:" in self.output or self.process.poll(),
                   START_SECONDS, "the gateway serves")
        assert self.process.poll() is None, self.output

    def stop(self):
        """Returns the exit status."""
        if self.process.poll() is None:
            self.process.send_signal(signal.SIGTERM)
        try:
            return self.process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self.process.kill()
            raise AssertionError("the gateway does not stop:\n" + self.output)

    def connect(self):
        return socket.create_connection(("127.0.0.1", self.port), timeout=60)

    def metrics(self):
        """{name: number}, without what all names begin with."""
        connection = http.client.HTTPConnection(self.address, timeout=60)
        connection.request("GET", "/gateway/metrics")
        text = connection.getresponse().read().decode()
        connection.close()
        return {name: int(value) for name, value in
                re.findall(r"^rill_gateway_(\S+) (\d+)$", text, re.M)}

    def await_metric(self, name, value):
        wait_until(lambda: self.metrics()[name] == value, 60, f"{name} is {value}")
