"""Runs rill with KurrentDB's settings: for real, or only as far as --what-if."""

import json
import subprocess

import pytest

import sanitizers
from node import BUILD, START_SECONDS, Node, wait_until

RILL = BUILD / "launcher/rill"


class Launched(Node):
    """A node whose command line has nothing but these flags and variables."""

    def __init__(self, data, flags, variables, under):
        super().__init__(data, tcp=True)
        self.flags, self.variables, self.under = flags, variables, under

    def command(self):
        return [*self.under,
                "env", *(f"{name}={value}" for name, value in self.variables.items()),
                RILL, "--port", str(self.port), "--tcp", str(self.tcp_port), *self.flags]

    def await_line(self, text):
        wait_until(lambda: text in self.output or self.process.poll() is not None,
                   START_SECONDS, text)
        assert text in self.output, self.output


@pytest.fixture
def launch(tmp_path):
    """launch(*flags, **variables) starts a node, and waits for the line that test set-ups do.

    under is a command that runs rill.
    """
    nodes = []

    def start(*flags, until="IS LEADER... SPARTA!", under=(), **variables):
        node = Launched(tmp_path / f"node{len(nodes)}", flags, variables, under)
        nodes.append(node)
        node.launch()
        node.await_line(until)
        return node

    yield start
    for node in nodes:
        node.process.terminate()
    for node in nodes:
        node.stop()


class WhatIf:
    """What rill says of its settings.  It opens no port."""

    def __init__(self, *flags, under=(), **variables):
        done = subprocess.run([*under, RILL, "--what-if", *flags], text=True,
                              env={**sanitizers.environment(), **variables},
                              check=False, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              timeout=START_SECONDS)
        self.status, self.said = done.returncode, done.stdout

    @property
    def settings(self):
        assert self.status == 0, self.said
        return json.loads(self.said[self.said.index("\n{"):])

    @property
    def refusal(self):
        assert self.status == 1, self.said
        return self.said


@pytest.fixture
def what_if():
    return WhatIf
