"""Whenever an append of a batch is refused, it gets one answer, and is written whole or not at all.

RILL_SEED chooses the appends, and RILL_APPENDS how many each call has.
"""

import os
import random
import uuid
from concurrent.futures import ThreadPoolExecutor

import grpc
import pytest

from batches import Batch, error_of, part
from calls import Client, event, events_of, pb
from events import new_name, started
from node import Node
from user_calls import SIGNED_IN

MIB = 1 << 20
SIZES = [10] * 6 + [MIB // 2, 3 * MIB // 2, 3 * MIB // 2, 3 * MIB, 9 * MIB]  # around the node's limits
SEED = os.environ.get("RILL_SEED", "1")
APPENDS = int(os.environ.get("RILL_APPENDS", "20"))


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with started(Node(tmp_path_factory.mktemp("refusing"), password_cost=1, max_event_bytes=2 * MIB,
                      max_append_bytes=4 * MIB, max_body_bytes=4 * MIB, max_input_mb=32)) as limited:
        yield limited


class Append:
    """One event a message, to a stream of its own."""

    def __init__(self, rng):
        self.id, self.stream = uuid.uuid4(), new_name(rng.choice(["open"] * 5 + ["$closed"]))
        self.sizes = rng.choices(SIZES, k=rng.randint(1, 3))
        deadline = rng.choice([{}, {"within": pb.Time(nanos=rng.choice([0, 1, 3, 10, 50]) * 1_000_000)}])
        self.unsent = [
            part(None if n else self.stream, event(bytes(size), json=False), append_id=self.id,
                 is_last=n == len(self.sizes) - 1, **deadline) for n, size in enumerate(self.sizes)]

    def check(self, client, answer):
        stored = [len(data) for data in events_of(client.read(self.stream, headers=SIGNED_IN))]
        if answer.HasField("appended"):
            assert stored == self.sizes
        else:
            assert stored == [] or (stored == self.sizes and error_of(answer) == "Timeout")


def send_interleaved(rng, client, compression):
    """Pairs of an append and its answer."""
    appends = [Append(rng) for _ in range(APPENDS)]
    with Batch(client, compression=compression) as batch:
        while unfinished := [each for each in appends if each.unsent]:
            batch.send(rng.choice(unfinished[:3]).unsent.pop(0))
        answers = sorted(batch.end(), key=lambda each: each.correlation.text)
    appends.sort(key=lambda each: str(each.id))
    assert [each.correlation.text.decode() for each in answers] == [str(each.id) for each in appends]
    return list(zip(appends, answers))


@pytest.mark.parametrize("compression", [None, grpc.Compression.Gzip], ids=["plain", "gzip"])
def test_each_append_has_one_true_answer(node, compression):
    with Client(f"{node.host}:{node.port}", 120) as client, ThreadPoolExecutor() as pool:
        calls = pool.map(lambda n: send_interleaved(random.Random(f"{SEED}-{n}"), client, compression), range(4))
        pairs = [pair for call in calls for pair in call]
        for append, answer in pairs:
            append.check(client, answer)
    assert {answer.WhichOneof("result") for _, answer in pairs} == {"appended", "error"}
