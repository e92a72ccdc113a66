"""Reads of all kinds, drawn by chance: each has an answer, and no worker dies."""

import os
import random

import grpc

from calls import NOTHING, Client, event, pb, stream_name
from events import ADMIN, new_name

READS = int(os.environ.get("RILL_READS", "400"))
EDGES = [0, 1, 2, 3, 9, 10, 255, 256, 4095, 2**31, 2**32 - 1, 2**63 - 2, 2**63 - 1,
         2**63, 2**64 - 2, 2**64 - 1]
SIGNED_IN = [("authorization", ADMIN["Authorization"])]
EXPECTED = {grpc.StatusCode.INVALID_ARGUMENT, grpc.StatusCode.FAILED_PRECONDITION,
            grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.OUT_OF_RANGE}


def one_of(chance, *choices):
    """One of them as the field of a message, or none."""
    name, value = chance.choice(choices)
    return {name: value} if name else {}


def draw_feed(chance, names):
    place = chance.choice(EDGES)
    ends = [("start", NOTHING), ("end", NOTHING), ("", None)]
    if chance.random() < 0.4:
        position = pb.Position(commit=place, prepare=place)
        return {"all": pb.AllFrom(**one_of(
            chance, ("position", position), *ends))}
    return {"stream": pb.StreamFrom(stream=stream_name(chance.choice(names)),
                                    **one_of(chance, ("number", place), *ends))}


def draw_filter(chance):
    wanted = chance.choice([
        pb.Expression(regex=chance.choice([b"^a", b".*", b"(", b"^[^$]", b"$"])),
        pb.Expression(prefixes=chance.choice([[b""], [b"$"], [b"a", b"b*,"]])),
        pb.Expression()])
    return pb.FilterOptions(
        **one_of(chance, ("stream", wanted), ("type", wanted), ("", None)),
        **one_of(chance, ("max", chance.choice([0, 1, 2**32 - 1])),
                 ("usual", NOTHING), ("", None)),
        checkpoint_windows=chance.choice([0, 1, 2**32 - 1]))


def draw(chance, names):
    return pb.ReadRequest(options=pb.ReadOptions(
        is_back=chance.random() < 0.5, resolve_links=chance.random() < 0.5,
        uuid_form=pb.UuidForm(**one_of(chance, ("bits", NOTHING),
                                       ("text", NOTHING))),
        control=pb.ControlOption(compatibility=chance.randrange(3)),
        **draw_feed(chance, names),
        **one_of(chance, ("count", chance.choice(EDGES)),
                 ("count", chance.choice(EDGES)), ("subscription", NOTHING)),
        **(one_of(chance, ("filter", draw_filter(chance)), ("no_filter", NOTHING)))))


def test_reads_by_chance(node):
    chance = random.Random(int(os.environ.get("RILL_SEED", "1")))
    names = [new_name(), new_name(), new_name(), "$ce-stream", "$all", "", "$streams"]
    workers = node.worker_pids()
    with Client(f"{node.host}:{node.port}", 60) as client:
        client.append(names[0], *(event(b"%d" % i) for i in range(10)))
        client.append(names[1], event())
        client.delete(names[1], method="Tombstone")
        client.seconds = 0.3  # after which a subscription ends
        for _ in range(READS):
            wanted = draw(chance, names)
            try:
                for _ in client.call_read(wanted, SIGNED_IN):
                    pass
            except grpc.RpcError as error:
                assert error.code() in EXPECTED, (wanted, error.details())
    assert node.worker_pids() == workers
