"""A reader whose position is written with what it does, killed time and again.

RILL_KILLS sets how often, and with it how much there is to copy; RILL_SEED
repeats the choices of a run.
"""

import json
import os
import pathlib
import random
import subprocess
import sys
import time

import copier
from events import event, get, path, write
from test_kill import SEED, tell

KILLS = int(os.environ.get("RILL_KILLS", "4"))
BATCH = 500  # events of the source that are written at once
EVENTS = BATCH * KILLS
MAX_REQUESTS = BATCH // copier.BATCH  # that it makes before it is killed
AMID_SECONDS = 0.004  # a request takes about as long


def fill_source(node):
    for n in range(0, EVENTS, BATCH):
        write(node, "source", [event({"n": n + i}, f"type-{i % 7}")
                               for i in range(BATCH)])


def start(node):
    return subprocess.Popen(
        [sys.executable, pathlib.Path(copier.__file__), str(node.port)],
        stdout=subprocess.PIPE)


def kill_amid_requests(process, chance):
    for _ in range(chance.randint(1, MAX_REQUESTS - 1)):
        process.stdout.readline()
    time.sleep(chance.uniform(0, AMID_SECONDS))
    process.kill()
    process.communicate()


def contents(node, stream):
    """Type and data of each event, in order."""
    found = []
    for first in range(0, 2 * EVENTS, 4096):
        page = get(node, path(stream, first, "forward", 4096), copier.LINES)
        found += [(each["eventType"], each["data"])
                  for each in map(json.loads, page.body.splitlines())]
    return found


def test_a_reader_that_is_killed_does_everything_once(parts, capsys):
    parts.start()
    fill_source(parts)
    chance = random.Random(SEED)
    for _ in range(KILLS):
        kill_amid_requests(start(parts), chance)
    position = copier.Copier(parts.port).position()[1]
    tell(capsys, [f"RILL_SEED={SEED} RILL_KILLS={KILLS}: {position} of {EVENTS} "
                  "events were copied when the last kill came"])
    assert 0 < position < EVENTS
    last = start(parts)
    last.communicate()
    assert last.returncode == 0
    assert contents(parts, "copy") == contents(parts, "source")
    assert len(contents(parts, "source")) == EVENTS
