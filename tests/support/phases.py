"""A node in a phase of a switch, with no other server: see tests/switch/set_phase.c."""

import contextlib
import enum
import pathlib
import subprocess
from collections.abc import Iterator

from events import ADMIN, get
from node import BUILD, Node, free_port

PEER = f"esdb://127.0.0.1:{free_port()}"  # nothing listens there


class Phase(enum.IntEnum):
    NONE = 0
    FOLLOWING = 1
    MIRRORING = 2
    TURNING_BACK = 3
    TURNED_BACK = 4


def config_of(node: Node) -> pathlib.Path:
    return getattr(node, "config", node.data / "run/rill.json")


def set_phase(node: Node, phase: Phase, sent: int | None = None) -> int:
    """Returns the store's end at that moment.  The mirror has sent all below `sent`."""
    words = [config_of(node), str(phase.value), PEER if phase else "", *([] if sent is None else [str(sent)])]
    return int(subprocess.run([BUILD / "tests/switch/set_phase", *words], stdout=subprocess.PIPE,
                              check=True, timeout=60).stdout)


@contextlib.contextmanager
def in_phase(node: Node, phase: Phase) -> Iterator[int]:
    try:
        yield set_phase(node, phase)
    finally:
        set_phase(node, Phase.NONE)


def end_of(node: Node) -> int:
    """Behind the last event in $all."""
    return get(node, "/streams/%24all/head/backward/1", "application/x-ndjson", ADMIN).json()["position"] + 1
