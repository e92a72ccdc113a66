"""What a group reports to clients and exporters, and where it starts."""

import json
import time

import grpc
import pytest

from events import ADMIN, fill, get, new_name, path, set_metadata, started
from group_calls import GroupClient, numbers
from groups import answer_for, group, info, make, take
from node import Node, wait_until
from test_consumers import SOON, await_info
from test_write import refused, signed_in


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with started(Node(tmp_path_factory.mktemp("reports") / "node", password_cost=1)) as own:
        yield own


@pytest.fixture(scope="module")
def client(node):
    with GroupClient(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def stream():
    return new_name("work")


def checkpoints(node, stream, name="billing"):
    answer = get(node, path(f"$persistentsubscription-{stream}::{name}-checkpoint",
                            0, "forward", 20), "application/x-ndjson", ADMIN)
    return [json.loads(line)["data"] for line in answer.body.splitlines()
            if answer.status == 200]


def test_a_connection_has_its_free_slots_and_timings(node, client, stream):
    fill(node, stream, 3)
    make(node, stream, extraStatistics=True)
    with client.consume(stream, buffer=7) as consumer:
        consumer.ack(consumer.take(3)[0])
        wait_until(lambda: client.info(stream).consumers[0].timings, SOON, "it has timings")
        by_grpc, = client.info(stream).consumers
        by_http, = info(node, stream)["connections"]
        assert get(node, f"/subscriptions/{stream}").json()[0]["connectionCount"] == 1
    assert (by_grpc.free, by_http["availableSlots"], by_http["totalItemsProcessed"]) == (5, 5, 3)
    timings = {each.name.decode(): each.ms for each in by_grpc.timings}
    assert timings == {each["key"]: each["value"] for each in by_http["extraStatistics"]}
    assert timings["Mean"] == timings["Quintile 3"] == timings["99.9%"] == timings["Highest"]


def test_a_parked_message_has_the_consumers_reason(node, client, stream):
    fill(node, stream, 1)
    make(node, stream)
    with client.consume(stream) as consumer:
        consumer.nack("PARK", *consumer.take())
        await_info(node, stream, parkedMessageCount=1)
    parked, = get(node, group(stream, "parked"), headers=ADMIN).json()["parked"]
    assert parked["reason"] == "Client explicitly NAK'ed message.\ntried"


@pytest.mark.parametrize("settings, expected", [
    ({"minCheckPointCount": 100, "maxCheckPointCount": 3}, ["2", "5"]),
    ({"minCheckPointCount": 6}, ["5"])], ids=["by count", "by time"])
def test_checkpoints_are_written_and_go_with_the_group(node, client, stream, settings, expected):
    fill(node, stream, 7)
    make(node, stream, **settings)
    with client.consume(stream) as consumer:
        consumer.ack(*consumer.take(6))
        wait_until(lambda: checkpoints(node, stream) == expected, SOON, str(expected))
    client.remove(stream, headers=signed_in())
    assert checkpoints(node, stream) == []


def test_a_group_on_all_gets_system_events_but_not_its_own_checkpoints(node, client, stream):
    client.create(None, stream, signed_in(), start="end", stored_most=1)
    set_metadata(node, stream, {"$maxCount": 5})
    with client.consume(None, stream, headers=signed_in()) as consumer:
        got = consumer.take(2)
        assert got[1].event.stream.name.decode() == f"$${stream}"
        consumer.ack(*got)
        wait_until(lambda: checkpoints(node, "$all", stream), SOON, "it has a checkpoint")
        assert checkpoints(node, "$all", stream)[-1] == "C:{0}/P:{0}".format(got[1].position)
        told = get(node, group("$all", "info", name=stream), headers=ADMIN).json()
        assert told["lastCheckpointedEventPosition"] == told["lastKnownEventPosition"] \
            == client.info(None, stream, signed_in()).known
        fill(node, stream, 1)
        assert consumer.take()[0].event.stream.name.decode() == stream


def test_a_group_on_all_needs_the_right_to_read_all(client, stream):
    client.create(None, stream, signed_in())
    assert refused(client.consume(None, stream).begin)[0] == grpc.StatusCode.PERMISSION_DENIED


def test_a_start_beyond_the_end_of_all_is_refused(client, stream):
    for call in client.create, client.update:
        _, told, why = refused(lambda call=call: call(None, stream, signed_in(), start=10 ** 9))
        assert told["exception"] == "persistent-subscription-failed" and stream in why
        call(None, stream, signed_in(), start=1)


def test_a_new_start_counts_until_a_message_is_acknowledged(node, client, stream):
    fill(node, stream, 4)
    client.create(stream, headers=signed_in(), start="end")
    for start, first in (1, 1), (0, 2):
        client.update(stream, headers=signed_in(), start=start)
        assert client.info(stream).start == "1"
        with client.consume(stream) as consumer:
            got = consumer.take()
            assert numbers(got) == [first]
            consumer.ack(*got)
            await_info(node, stream, lastProcessedEventNumber=first)


def test_an_update_by_grpc_keeps_the_back_off(node, client, stream):
    make(node, stream, retryDelayMilliseconds=250)
    client.update(stream, headers=signed_in())
    assert info(node, stream)["config"]["retryDelayMilliseconds"] == 250


@pytest.mark.parametrize("start", ["start", "end"])
@pytest.mark.parametrize("source", ["{}-1", "$ce-{}"])
def test_the_live_buffer_counts_events_since_the_group_was_created(
        node: Node, client: GroupClient, stream: str, source: str, start: str) -> None:
    word = stream.replace("-", "")
    source = source.format(word)
    fill(node, f"{word}-1", 1)
    time.sleep(0.002)  # a group knows its age in milliseconds
    client.create(source, headers=signed_in(), start=start, live_buffer=3)
    for expected in 0, 2, 3:
        assert client.info(source).behind_live == info(node, source)["liveBufferCount"] == expected
        fill(node, f"{word}-1", 2)
        answer_for(node, source, take(node, source))


@pytest.mark.parametrize("settings, fact", [
    ({"strategy": b"Fancy"}, "Fancy"), ({"buffer": 7, "batch": 9}, "ReadBatchSize")])
def test_a_refusal_names_the_group_the_stream_and_the_cause(
        client: GroupClient, stream: str, settings: dict[str, object], fact: str) -> None:
    _, told, why = refused(lambda: client.create(stream, headers=signed_in(), **settings))
    assert why == f"Subscription group billing on stream {stream} failed: '{told['reason']}'"
    assert fact in why
