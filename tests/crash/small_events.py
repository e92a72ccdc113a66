"""Many small events on a small disk.  Their removals take more room than they do."""

import os
import subprocess

from box import BoxedNode
from events import path, post
from node import BUILD

BATCH = 1000
EVENT = '{"eventId":"%s-%s-4%s-8%s-%s","eventType":"t","data":{}}'


def make_batch() -> str:
    digits = os.urandom(15 * BATCH).hex()
    ids = (digits[at:at + 30] for at in range(0, len(digits), 30))
    return "[" + ",".join(EVENT % (i[:8], i[8:12], i[12:15], i[15:18], i[18:]) for i in ids) + "]"


def append_small(node: BoxedNode, streams: list[str], events: int) -> None:
    """The streams take turns, so that each segment has events of many."""
    for number in range(events // BATCH):
        answer = post(node, path(streams[number % len(streams)]), make_batch())
        assert answer.status == 201, answer.body


def delete(node: BoxedNode, streams: list[str], for_good: bool) -> None:
    for stream in streams:
        answer = node.request("DELETE", path(stream), headers={"ES-HardDelete": str(for_good)})
        assert answer.status == 204, answer.body


def administer(node: BoxedNode, *words: str) -> str:
    """Run rillctl, for as long as it takes; what it said."""
    done = subprocess.run(
        node.box.enter(BUILD / "store/rillctl", "--config", node.data / "run/rill.json", *words),
        stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    assert done.returncode == 0, done.stdout + node.output
    return done.stdout


def count_early_rewrites(node: BoxedNode) -> int:
    return node.output.count("rewriting segments now")
