"""rillctl as a client: it has a node's URL, and no data folder."""

import os
import subprocess

import sanitizers
from node import BUILD

RILLCTL = str(BUILD / "store/rillctl")
SECONDS = 60


def environment(node, **more):
    """Without a configuration, which nobody is to need."""
    return {"PATH": os.environ["PATH"], "RILL_CONFIG": "/nowhere",
            "RILL_URL": getattr(node, "base", node), **sanitizers.environment(), **more}


def rillctl(node, *words, text="", **more):
    return subprocess.run([RILLCTL, *map(str, words)], input=text, text=True,
                          env=environment(node, **more), capture_output=True,
                          start_new_session=True, timeout=SECONDS)


def said(run):
    """The lines of a command that went well, and told of nothing."""
    assert (run.returncode, run.stderr) == (0, "")
    return run.stdout.splitlines()


def assert_refused(run, status, sentence):
    assert run.returncode == status, run.stderr
    assert run.stdout == ""
    assert sentence in run.stderr
