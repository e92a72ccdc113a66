"""1,000 gRPC subscriptions on ten connections, while workers are killed."""

import asyncio
import os
import signal

import grpc
import grpc.aio
import pytest

from calls import STREAMS, Client, event, pb, read_request
from node import wait_until

CONNECTIONS, EACH = 10, 100
ROUNDS = 4  # events that each stream gets; behind each a worker dies
SECONDS = 240


def stream_of(number):
    return f"followed-{number}"


class Subscriber:
    """Comes back after an error, from the last event on that it had."""

    def __init__(self, channel, number):
        self.number = number
        self.seen = []
        self.errors = []
        self.call = channel.unary_stream(
            STREAMS + "Read", pb.ReadRequest.SerializeToString,
            pb.ReadResponse.FromString)

    async def follow(self):
        while len(self.seen) < ROUNDS:
            start = len(self.seen) - 1 if self.seen else "start"
            call = self.call(read_request(stream_of(self.number), start=start))
            try:
                async for each in call:
                    if each.WhichOneof("content") == "event":
                        self.seen.append(each.event.event.number)
                        if len(self.seen) == ROUNDS:
                            call.cancel()
                            return
                self.errors.append("a clean end")
            except grpc.aio.AioRpcError as error:
                self.errors.append(error.code())
            await asyncio.sleep(0.05)


def append_to_all(client):
    call = client.channel.stream_unary(
        STREAMS + "Append", pb.AppendRequest.SerializeToString,
        pb.AppendResponse.FromString)
    todo = {number: event() for number in range(CONNECTIONS * EACH)}
    while todo:  # a repeat is written once
        under_way = {number: call.future(iter([
            client.write_options(stream_of(number)),
            pb.AppendRequest(event=each)]), timeout=SECONDS)
                     for number, each in todo.items()}
        for number, each in under_way.items():
            if each.exception() is None:
                del todo[number]


def kill_a_worker(node):
    victim = wait_until(node.worker_pids, SECONDS, "a worker lives")[0]
    os.kill(victim, signal.SIGKILL)
    wait_until(lambda: node.worker_pids() not in ([], [victim]), SECONDS,
               "another one lives")


def write_and_kill(node, address):
    with Client(address) as client:
        for _ in range(ROUNDS):
            append_to_all(client)
            kill_a_worker(node)


async def follow_all(node, address):
    channels = [grpc.aio.insecure_channel(address, options=[
        ("grpc.use_local_subchannel_pool", 1)]) for _ in range(CONNECTIONS)]
    followers = [Subscriber(channels[number % CONNECTIONS], number)
                 for number in range(CONNECTIONS * EACH)]
    writing = asyncio.get_running_loop().run_in_executor(
        None, write_and_kill, node, address)
    await asyncio.wait_for(asyncio.gather(
        writing, *(each.follow() for each in followers)), SECONDS)
    for channel in channels:
        await channel.close()
    return followers


@pytest.mark.fault_run
def test_each_subscriber_has_each_event_once(node):
    followers = asyncio.run(follow_all(node, f"{node.host}:{node.port}"))
    wrong = {each.number: each.seen for each in followers
             if each.seen != list(range(ROUNDS))}
    assert wrong == {}
    errors = {error for each in followers for error in each.errors}
    assert errors <= {grpc.StatusCode.UNAVAILABLE}
    assert errors, "a worker's death was felt"
