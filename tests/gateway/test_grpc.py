"""Calls of gRPC, made with its own library."""

import threading

import grpc
import pytest

from node import wait_until
from record_calls import status_of
from worker import Worker, frame

PATH = "/grpc.Test/Call"
TWO_WAY = "/event_store.client.streams.Streams/BatchAppend"  # passed on as it comes


def code_of(call):
    """The status with which a call fails, and what it says."""
    with pytest.raises(grpc.RpcError) as failed:
        call()
    return failed.value.code(), failed.value.details()


def test_a_call_gets_its_messages_and_its_trailers(worker, channel):
    def answer(request):
        assert request.body() == frame(b"asked")
        request.begin_grpc()
        request.chunk(frame(b"answered"))
        request.end_grpc(seen="yes")

    worker.handlers[PATH] = answer
    message, call = channel.unary_unary(PATH).with_call(b"asked", timeout=60)
    assert message == b"answered"
    assert ("seen", "yes") in call.trailing_metadata()


def test_messages_go_both_ways_in_order(channel):
    messages = [b"%d" % n * n for n in range(300)]
    answers = channel.stream_stream("/grpc.Test/Echo")(iter(messages), timeout=60)
    assert list(answers) == messages


def test_an_error_without_messages_is_one_block_of_headers(worker, channel):
    def refuse(request):
        request.body()
        request.answer(b"Content-Type: application/grpc\r\ngrpc-status: 5\r\n"
                       b"grpc-message: no%20stream\r\nexception: stream-not-found\r\n\r\n")

    worker.handlers[PATH] = refuse
    with pytest.raises(grpc.RpcError) as failed:
        channel.unary_unary(PATH)(b"", timeout=60)
    assert failed.value.code() == grpc.StatusCode.NOT_FOUND
    assert failed.value.details() == "no stream"
    assert ("exception", "stream-not-found") in failed.value.trailing_metadata()


def test_an_answer_begins_before_the_request_has_ended_where_it_must(worker, channel):
    def answer_each(request):
        request.begin_grpc()
        for message in request.messages():
            request.chunk(frame(message))
        request.end_grpc()

    worker.handlers[TWO_WAY] = answer_each
    answered = threading.Semaphore(0)

    def ask():
        for n in range(10):
            yield b"%d" % n
            assert answered.acquire(timeout=60)

    count = 0
    for message in channel.stream_stream(TWO_WAY)(ask(), timeout=60):
        assert message == b"%d" % count
        count += 1
        answered.release()
    assert count == 10


def test_a_worker_learns_that_a_call_is_cancelled(worker, gateway, channel):
    learnt = threading.Event()

    def wait(request):
        request.body()
        request.begin_grpc()
        request.chunk(frame(b"first"))
        if request.closes():
            learnt.set()

    worker.handlers[PATH] = wait
    call = channel.unary_stream(PATH)(b"")
    assert next(call) == b"first"
    call.cancel()
    assert learnt.wait(60)
    gateway.await_metric('calls_ended_total{outcome="cancelled"}', 1)


def test_a_cancelled_request_never_looks_whole(worker, channel):
    outcomes = []

    def read(request):
        try:
            for _ in request.pieces():
                pass
            outcomes.append("whole")
        except ConnectionError:
            outcomes.append("broken off")

    worker.handlers[TWO_WAY] = read
    said, go_on = threading.Event(), threading.Event()

    def ask():
        yield bytes(100_000)
        said.set()
        go_on.wait(60)

    call = channel.stream_unary(TWO_WAY).future(ask())
    assert said.wait(60)
    wait_until(lambda: worker.asked[TWO_WAY], 60, "the worker reads")
    call.cancel()
    wait_until(lambda: outcomes, 60, "the worker knows")
    go_on.set()
    assert outcomes == ["broken off"]


def test_a_call_ends_at_its_deadline(worker, channel):
    learnt = threading.Event()

    def wait(request):
        request.body()
        if request.closes():
            learnt.set()

    worker.handlers[PATH] = wait
    call = channel.unary_unary(PATH)
    # The client's own clock would end the call as well, so it gets more time.
    with pytest.raises(grpc.RpcError) as failed:
        call(b"", metadata=[("grpc-timeout", "200m")], timeout=None)
    assert failed.value.code() == grpc.StatusCode.DEADLINE_EXCEEDED
    assert learnt.wait(60)


def test_who_was_promised_an_answer_is_told_that_the_worker_died(worker, channel):
    def die(request):
        request.body()
        request.die()

    worker.handlers[PATH] = die
    code, details = code_of(lambda: channel.unary_unary(PATH)(b"", timeout=60))
    assert code == grpc.StatusCode.UNAVAILABLE
    assert "worker" in details


def test_an_answer_that_was_cut_off_does_not_end_well(worker, channel):
    def die_amid(request):
        request.body()
        request.begin_grpc()
        request.chunk(frame(b"one"))
        request.die()

    worker.handlers[PATH] = die_amid
    call = channel.unary_stream(PATH)(b"", timeout=60)
    assert next(call) == b"one"
    code, _ = code_of(lambda: next(call))
    assert code == grpc.StatusCode.UNAVAILABLE


def test_a_call_waits_for_a_worker_that_is_being_replaced(worker, channel):
    echo = channel.unary_unary("/grpc.Test/Echo")
    assert echo(b"before", timeout=60) == b"before"
    worker.stop()
    answer = echo.future(b"after", timeout=60)
    worker.start()
    assert answer.result() == b"after"


def test_without_a_worker_a_call_is_told_to_go_elsewhere(worker, channel):
    worker.stop()
    code, _ = code_of(lambda: channel.unary_unary(PATH)(b"", timeout=60))
    assert code == grpc.StatusCode.UNAVAILABLE


def test_a_thousand_calls_run_at_a_time_on_one_connection(worker, gateway, channel):
    everybody = threading.Barrier(1001)

    def wait(request):
        request.body()
        everybody.wait(60)
        request.begin_grpc()
        request.chunk(frame(b"done"))
        request.end_grpc()

    worker.handlers[PATH] = wait
    call = channel.unary_unary(PATH)
    answers = [call.future(b"", timeout=60) for _ in range(1000)]
    everybody.wait(60)
    assert {answer.result() for answer in answers} == {b"done"}
    assert gateway.metrics()["connections"] == 2  # one is that which asks


def test_the_worker_with_the_fewest_calls_gets_the_next(tmp_path, worker, make_gateway):
    other = Worker(tmp_path / "other.socket")
    other.start()
    go_on = threading.Event()

    def wait(request):
        request.body()
        go_on.wait(60)
        request.begin_grpc()
        request.chunk(frame(b""))
        request.end_grpc()

    worker.handlers[PATH] = other.handlers[PATH] = wait
    with grpc.insecure_channel(make_gateway(workers=[worker, other]).address) as channel:
        answers = [channel.unary_unary(PATH).future(b"", timeout=60) for _ in range(20)]
        wait_until(lambda: worker.asked[PATH] + other.asked[PATH] == 20, 60, "all are asked")
        assert worker.asked[PATH] == 10
        go_on.set()
        assert [answer.result() for answer in answers] == [b""] * 20
    other.stop()


def test_calls_beyond_the_limit_wait_for_their_turn(worker, make_gateway):
    gateway = make_gateway("--max-calls", "3")
    here, counts, lock = [], [], threading.Lock()

    def count(request):
        request.body()
        with lock:
            here.append(request)
            counts.append(len(here))
        request.begin_grpc()
        request.chunk(frame(b""))
        with lock:
            here.remove(request)
        request.end_grpc()

    worker.handlers[PATH] = count
    with grpc.insecure_channel(gateway.address) as channel:
        call = channel.unary_unary(PATH)
        answers = [call.future(b"", timeout=60) for _ in range(100)]
        assert [answer.result() for answer in answers] == [b""] * 100
    assert max(counts) <= 3


def test_the_gateways_own_error_has_details_for_a_multi_stream_append(worker, channel):
    path = "/kurrentdb.protocol.v2.streams.StreamsService/AppendRecords"

    def answer_badly(request):
        request.body()
        request.answer(b"no header\r\n\r\n")

    worker.handlers[path] = answer_badly
    with pytest.raises(grpc.RpcError) as failed:
        channel.unary_unary(path)(b"", timeout=60)
    assert status_of(failed.value).code == grpc.StatusCode.INTERNAL.value[0]
