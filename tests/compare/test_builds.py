"""builds.py reports the answers that differ, and no others."""

import pathlib
import socket
import subprocess
import sys
import time
import types
from typing import Any
from unittest import mock

import grpc
import pytest

from builds import Run, build_pin, masked
from calls import Client, pb, read_request
from events import ADMIN, get
from exchanges import SILENCE, Grpc, framed
from node import BUILD, free_port
from operations import send_batch_in_turn
from scenes import alone, with_max_feeds
from step import Step


def compare(*options):
    return subprocess.run(
        [sys.executable, pathlib.Path(__file__).with_name("builds.py"), BUILD, BUILD,
         "--scene", "node", *options], capture_output=True, text=True, timeout=600)


def test_a_build_answers_as_it_does_itself():
    run = compare("--requests", "200")
    assert run.returncode == 0, run.stdout + run.stderr
    assert run.stdout.endswith(", 0 answers differ\n")


def test_a_node_with_another_limit_answers_differently():
    run = compare("--requests", "1", "--set", "max_event_bytes=300")
    assert run.returncode == 1, run.stdout + run.stderr
    assert "\n- 201 Created\n+ 413 " in run.stdout


def test_other_names_of_metrics_are_a_difference() -> None:
    run = compare("--requests", "1", "--set", 'dashboard_metrics="eventstore"')
    assert run.returncode == 1, run.stdout + run.stderr
    assert "\n+ # HELP eventstore_" in run.stdout


def standing(**fields: Any) -> bytes:
    return framed(pb.StandingResponse(standing=pb.Standing(**fields)))


@pytest.mark.parametrize("scene, operation, part, same, others", [
    ("node", "GET /metrics", b'up{pid="1",le="5"} 2\n', b'up{pid="34",le="5"} 2.5\n',
     [b'up{pid="1",le="6"} 2\n', b'up{id="1",le="5"} 2\n', b'on{pid="1",le="5"} 2\n']),
    ("projector", "GET /projections/{kind}", b'"coreProcessingTime": 2, "version": 1',
     b'"coreProcessingTime": 10, "version": 1', [b'"coreProcessingTime": 2, "version": 2']),
    ("projector", "Projections/Statistics", standing(version=1), standing(busy_ms=300, version=1),
     [standing(version=2), standing(busy_ms=1)]),
], ids=["pid", "time by HTTP", "time by gRPC"])
def test_a_mask_hides_only_its_field(scene: str, operation: str, part: bytes, same: bytes,
                                     others: list[bytes]) -> None:
    def compared(part: bytes) -> list[bytes]:
        return masked(scene, types.SimpleNamespace(operation=operation, answer=[part]))

    assert compared(part) == compared(same)
    assert compared(part) not in map(compared, others)


@pytest.fixture
def run(tmp_path: pathlib.Path) -> Run:
    run = Run(BUILD, {}, tmp_path, build_pin(tmp_path), [free_port() for _ in range(9)], 1)
    run.clock.write_bytes(bytes(4))
    return run


def test_max_feeds_leaves_no_place_for_signed_in_callers(run: Run) -> None:
    with with_max_feeds(run) as node, Client(f"{node.host}:{node.port}") as client:
        call = client.call_read(read_request("fixed"), [("authorization", ADMIN["Authorization"])])
        with pytest.raises(grpc.RpcError, match="max_feeds"):
            next(call)


def test_groups_are_swept_on_request_and_only_then(run: Run) -> None:
    with alone(run) as node:
        def in_flight() -> int:
            info = get(node, "/subscriptions/order-0/billing/info", headers=ADMIN)
            return info.json()["totalInFlightMessages"]

        run.set_clock(1000)
        time.sleep(1.5)  # the agent's own period is a second
        assert in_flight() == 1
        node.sweep_groups()
        assert in_flight() == 0


@pytest.mark.parametrize("first, calls", [
    (pb.BatchRequest(options=pb.WriteOptions(until=pb.Time(seconds=3600))), ["send", "until"]),
    (pb.BatchRequest(options=pb.WriteOptions(within=pb.Time(seconds=3600))), ["send"]),
    (pb.BatchRequest(options=pb.WriteOptions(), is_last=True), ["send", "until"]),
    (pb.BatchRequest(is_last=True), ["send"]),
], ids=["late", "open", "complete", "without options"])
def test_a_batch_awaits_the_answers_that_are_due(first: pb.BatchRequest, calls: list[str]) -> None:
    call, last = mock.Mock(), pb.BatchRequest(is_last=True)
    assert send_batch_in_turn(call, [first, last]) == [last]
    assert [name for name, _, _ in call.method_calls] == calls


def test_pings_do_not_prolong_the_wait_for_an_answer() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        step = Step(types.SimpleNamespace(port=server.getsockname()[1]), 1, 1)
        step.seconds = 0.05
        call = Grpc(step, "/silent", {}, None)
        with mock.patch.object(call, "pump", side_effect=(time.sleep(0.01) for _ in range(100))):
            call.until()
        call.close()
    assert call.answer == [SILENCE]
