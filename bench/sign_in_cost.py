#!/usr/bin/env python3
"""What a call costs with a token that the node has seen before, and with a password.

Both take turns on one node with default settings, whose streams an ACL protects.  With --public none does, so
reads come from the worker's cache of responses.

Prints the processor time of a call, in the gateway, the web
server and the worker together, and the median of the turns' ratios.  Run it in a build folder; it needs wrk.

usage: sign_in_cost.py [--rounds N] [--token-bytes N] [--public]
"""

import argparse
import json
import os
import pathlib
import statistics
import sys
import tempfile
from collections.abc import Callable

sys.path[:0] = [str(pathlib.Path(__file__).resolve().parent.parent / "tests/support")]
os.environ.setdefault("RILL_BUILDDIR", os.getcwd())

from events import ADMIN, event, started, write  # noqa: E402
from load import append_arguments, figure, fill, read_arguments, refusals, run, wrk_command  # noqa: E402
from node import BUILD, Node  # noqa: E402
from processes import processor_seconds  # noqa: E402
from tokens import Key, bearer, issuer, key_set  # noqa: E402
from users import make_user  # noqa: E402

STREAMS, EVENTS, CLIENTS = 1000, 20, 16
Load = Callable[[Node, str], float]  # runs for a second with an Authorization header; returns its calls


def by_http(script: str, *arguments: object) -> Load:
    def load(node: Node, authorization: str) -> float:
        said = run(*wrk_command(node.base, script, CLIENTS, 1, *arguments, "Authorization", authorization))
        assert not refusals(said), said
        return figure(r"(\d+) requests in", said)
    return load


def by_grpc(mode: str) -> Load:
    return lambda node, authorization: json.loads(run(
        "env", f"RILL_AUTHORIZATION={authorization}", BUILD / "tests/bench/calls", node.port, mode, 1, CLIENTS, 1,
        STREAMS, EVENTS))["calls"]


LOADS = {"HTTP, read an event": by_http(*read_arguments("/streams/load-N/M", STREAMS, EVENTS)),
         "gRPC, read a stream": by_grpc("read"),
         "HTTP, append": by_http(*append_arguments(STREAMS)),
         "gRPC, append": by_grpc("append")}


def microseconds(node: Node, load: Load, who: dict[str, str]) -> float:
    pids = [node.pid_of("lighttpd"), node.pid_of("rill-gateway"), *node.worker_pids()]
    before = sum(map(processor_seconds, pids))
    calls = load(node, who["Authorization"])
    return 1e6 * (sum(map(processor_seconds, pids)) - before) / calls


def compare(node: Node, token: str, rounds: int, is_public: bool) -> None:
    callers = make_user(node, "sales")[1], bearer(token)
    fill(node, range(1, STREAMS + 1), EVENTS, EVENTS)
    if not is_public:
        write(node, "$settings", [event({"$userStreamAcl": {"$r": "sales", "$w": "sales"}})], ADMIN)
    print(f"| Call | Password | Token of {len(token)} bytes | Ratio |\n|---|---|---|---|")
    for name, load in LOADS.items():
        turns = [[microseconds(node, load, who) for who in callers[::order]][::order] for order in [1, -1] * (rounds // 2)]
        costs = " | ".join(f"{statistics.median(column):.1f} µs" for column in zip(*turns))
        print(f"| {name} | {costs} | {statistics.median(b / a for a, b in turns):.3f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--token-bytes", type=int, default=1000)
    parser.add_argument("--public", action="store_true")
    options, key = parser.parse_args(), Key("RS256")
    padding = (options.token_bytes - len(key.sign(roles=["sales"], jti=""))) * 3 // 8
    with tempfile.TemporaryDirectory(dir=".", prefix="rill-bench.") as name:
        folder = pathlib.Path(name).resolve()
        (folder / "keys").write_text(key_set(key))
        with started(Node(folder / "node", issuers=[issuer(keys_file=str(folder / "keys"))])) as node:
            compare(node, key.sign(roles=["sales"], jti=os.urandom(max(padding, 0)).hex()), options.rounds, options.public)


if __name__ == "__main__":
    main()
