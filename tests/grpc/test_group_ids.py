"""Events with one id: an ack or nack counts only for the message that it is about."""

import time
from collections.abc import Iterator
from typing import Any

import pytest

import calls
from events import ADMIN, event, new_id, new_name, write
from group_calls import GroupClient, numbers, pb
from groups import answer_for, in_flight, info, make, take
from node import Node, wait_until

PARK = 1


@pytest.fixture(scope="module")
def client(node: Node) -> Iterator[GroupClient]:
    with GroupClient(f"{node.host}:{node.port}") as connected:
        yield connected


@pytest.fixture
def word() -> str:
    return new_name("kind").replace("-", "")


def numbered(n: int, event_id: str | None = None) -> Any:
    return calls.event(b'{"n": %d}' % n, event_id=event_id)


def write_twins(client: GroupClient, stream: str) -> str:
    """Events 0 and 1 have the id that is returned, and 2 has another."""
    same = new_id()
    client.append(stream, numbered(0, same), numbered(1, same), numbered(2))
    return same


def await_counts(node: Node, stream: str, **wanted: int) -> None:
    wait_until(lambda: wanted.items() <= info(node, stream, ADMIN).items(), 10, str(wanted))


@pytest.mark.parametrize("strategy", ["RoundRobin", "Pinned"])
def test_twins_come_in_order_and_can_be_acked_together(node: Node, client: GroupClient, word: str, strategy: str) -> None:
    write_twins(client, word)
    make(node, word, messageTimeoutMilliseconds=0, namedConsumerStrategy=strategy)
    with client.consume(word) as consumer:
        batch = consumer.take(3)
        assert numbers(batch) == [0, 1, 2]
        consumer.ack(*batch)
        await_counts(node, word, unansweredMessageCount=0, totalItemsProcessed=3)


@pytest.mark.parametrize("buffer", [1, 2, 5])
def test_a_pinned_stream_with_one_id_comes_once(node: Node, client: GroupClient, word: str, buffer: int) -> None:
    same = new_id()
    client.append(word, *(numbered(n, same) for n in range(12)))
    make(node, word, messageTimeoutMilliseconds=0, namedConsumerStrategy="Pinned")
    with client.consume(word, buffer=buffer) as consumer:
        for n in range(12):
            one = consumer.take()
            assert numbers(one) == [n]
            consumer.ack(*one)
        await_counts(node, word, unansweredMessageCount=0, totalItemsProcessed=12)


@pytest.mark.parametrize("strategy", ["RoundRobin", "Pinned"])
def test_twins_with_different_answers_come_again_alone(node: Node, client: GroupClient, word: str, strategy: str) -> None:
    write_twins(client, word)
    make(node, word, messageTimeoutMilliseconds=0, maxRetryCount=0, namedConsumerStrategy=strategy)
    with client.consume(word) as consumer:
        first, second, other = consumer.take(3)
        consumer.ack(other, second)
        consumer.nack(PARK, first)
        assert numbers(consumer.take()) == [0]
        consumer.nack(PARK, first)
        assert numbers(consumer.take()) == [1]
        consumer.ack(second)
        await_counts(node, word, unansweredMessageCount=0, parkedMessageCount=1)


def test_twins_that_lack_an_answer_come_again_alone(node: Node, client: GroupClient, word: str) -> None:
    write_twins(client, word)
    make(node, word, messageTimeoutMilliseconds=1000, maxRetryCount=100, namedConsumerStrategy="Pinned")
    with client.consume(word) as consumer:
        consumer.ack(*consumer.take(3)[1:])
        for n in 0, 1:
            one = next(each for each in iter(consumer.take, None) if numbers(each) == [n])
            consumer.ack(*one)
        await_counts(node, word, unansweredMessageCount=0, parkedMessageCount=0)


def test_a_stalled_consumers_late_answers_count_for_no_redelivery(node: Node, client: GroupClient, word: str) -> None:
    same = new_id()
    client.append(word, numbered(0, same), numbered(1, same))
    make(node, word, messageTimeoutMilliseconds=1000, maxRetryCount=100)
    with client.consume(word) as consumer:
        def answer(one: Any) -> int:
            [n] = numbers([one])
            if n == 1:
                consumer.nack(PARK, one)
            else:
                consumer.ack(one)
            return n

        for owed in consumer.take(3):
            answer(owed)
        left = {0, 1}
        while left:
            left.discard(answer(*consumer.take()))
        await_counts(node, word, unansweredMessageCount=0, parkedMessageCount=1)


def test_twins_that_are_never_answered_are_retried_and_parked(node: Node, client: GroupClient, word: str) -> None:
    same = new_id()
    client.append(word, numbered(0, same), numbered(1, same))
    make(node, word, messageTimeoutMilliseconds=1000, maxRetryCount=1)
    with client.consume(word) as consumer:
        assert sorted(numbers(consumer.take(4))) == [0, 0, 1, 1]
        await_counts(node, word, parkedMessageCount=2)


def test_a_parked_twin_brings_back_nothing_of_another_pinned_stream(node: Node, client: GroupClient, word: str) -> None:
    same = new_id()
    client.append(word, *(calls.event(event_id=same, metadata=b'{"$correlationId": "c%d"}' % n) for n in range(2)))
    make(node, word, messageTimeoutMilliseconds=0, namedConsumerStrategy="PinnedByCorrelation")
    with client.consume(word) as consumer:
        consumer.ack(*consumer.take())
        consumer.nack(PARK, *consumer.take())
        await_counts(node, word, unansweredMessageCount=0, parkedMessageCount=1)


def test_a_new_twin_does_not_delay_answers_past_half_the_timeout(node: Node, client: GroupClient, word: str) -> None:
    same = new_id()
    client.append(word, numbered(0, same))
    make(node, word, messageTimeoutMilliseconds=6000, maxRetryCount=100)
    with client.consume(word) as consumer:
        consumer.take()
        time.sleep(3)  # the handler's work
        client.append(word, numbered(1, same), numbered(2), version=0)
        assert numbers(consumer.take()) != [1]


def test_a_new_twin_does_not_join_those_that_have_timed_out(node: Node, client: GroupClient, word: str) -> None:
    same = write_twins(client, word)
    make(node, word, messageTimeoutMilliseconds=2000, maxRetryCount=0)
    with client.consume(word) as consumer:
        consumer.ack(*consumer.take(3)[1:])
        await_counts(node, word, parkedMessageCount=2)
        client.append(word, numbered(3, same), version=2)
        consumer.ack(*consumer.take())
        await_counts(node, word, unansweredMessageCount=0, parkedMessageCount=2)


def test_twins_go_to_the_next_consumer_together_and_then_alone(node: Node, client: GroupClient, word: str) -> None:
    same = new_id()
    client.append(word, numbered(0, same), numbered(1, same))
    make(node, word, messageTimeoutMilliseconds=0)
    for _ in range(2):
        with client.consume(word) as consumer:
            consumer.ack(consumer.take(2)[1])
            consumer.end()
    with client.consume(word) as consumer:
        consumer.ack(*consumer.take())
        await_counts(node, word, unansweredMessageCount=1)


def test_two_acks_of_a_redelivered_event_leave_the_other_open(node: Node, client: GroupClient, word: str) -> None:
    same = new_id()
    client.append(word, numbered(0, same))
    make(node, word, messageTimeoutMilliseconds=1000, maxRetryCount=100)
    with client.consume(word) as consumer:
        twice = consumer.take(2)
        client.append(word, numbered(1), numbered(2, same), version=0)
        later = (each[0] for each in iter(consumer.take, None))
        other = next(each for each in later if numbers([each]) == [1])
        consumer.ack(*twice, other)
        assert [next(each for each in later if numbers([each]) == [2]).retries for _ in range(2)] == [0, 1]


def test_a_late_ack_leaves_another_consumers_event_open(node: Node, client: GroupClient, word: str) -> None:
    same = new_id()
    client.append(word, numbered(0, same))
    make(node, word, messageTimeoutMilliseconds=0, namedConsumerStrategy="DispatchToSingle")
    with client.consume(word, buffer=1) as slow:
        late = slow.take()
        answer_for(node, word, [same], "nack", action="park")
        client.append(word, numbered(1))
        other = slow.take()
        client.append(word, numbered(2, same), version=1)
        with client.consume(word) as second:
            assert numbers(second.take()) == [2]
            slow.ack(*late, *other)
            wait_until(lambda: [each["number"] for each in in_flight(node, word)["inFlight"]] == [2], 10, "acks")


def test_each_has_its_own_message_id_over_http(node: Node, client: GroupClient, word: str) -> None:
    write_twins(client, word)
    make(node, word)
    first, second, third = take(node, word)
    answer_for(node, word, [second, third])
    assert [(each["number"], each["messageId"]) for each in in_flight(node, word)["inFlight"]] == [(0, first)]


@pytest.mark.parametrize("how, query", [("ack", {}), ("nack", {"action": "park"})])
def test_an_event_id_that_means_two_messages_ends_neither(
        node: Node, client: GroupClient, word: str, how: str, query: dict[str, str]) -> None:
    same = write_twins(client, word)
    make(node, word)
    take(node, word)
    answer_for(node, word, [same], how, **query)
    assert info(node, word)["unansweredMessageCount"] == 3


def test_an_event_id_ends_both_if_it_is_given_twice(node: Node, client: GroupClient, word: str) -> None:
    same = write_twins(client, word)
    make(node, word)
    take(node, word)
    answer_for(node, word, [same, same])
    assert info(node, word)["unansweredMessageCount"] == 1


def test_a_late_ack_over_http_leaves_a_later_event_open(node: Node, client: GroupClient, word: str) -> None:
    same = new_id()
    client.append(word, numbered(0, same))
    make(node, word)
    late = take(node, word)
    answer_for(node, word, late)
    client.append(word, numbered(1), numbered(2, same), version=0)
    assert len(take(node, word)) == 2
    answer_for(node, word, late)
    assert info(node, word)["unansweredMessageCount"] == 2


def test_a_consumer_that_acks_the_targets_of_links_gets_done(node: Node, client: GroupClient, word: str) -> None:
    source, same = f"$ce-{word}", event()
    for n in range(2):
        write(node, f"{word}-{n}", [same])
    make(node, source, messageTimeoutMilliseconds=500)
    with client.consume(source) as consumer:
        for count in 2, 1, 1:
            last = consumer.take(count)[-1]
            consumer.said.put(pb.ConsumerRequest(ack=pb.Answers(ids=[last.event.id])))
        await_counts(node, source, unansweredMessageCount=0, parkedMessageCount=0)
