"""rillctl groups: pause, resume, seek, in-flight, consume, and what it shows of consumers."""

import contextlib
import json
import os
import signal
import subprocess

import pytest

from events import JSON, fill
from node import wait_until
from rillctl_client import RILLCTL, SECONDS, assert_refused, environment, rillctl, said
from test_client import a_server_of_our_own  # noqa: F401
from test_manage import admin, backlog, documents, offered, on_a_terminal, receive


@pytest.fixture
def stream(node, name):
    """Has three events, and the group g, in which nothing times out and a retry parks."""
    fill(node, name, 3)
    groups(node, "create", name, "messageTimeoutMilliseconds=0", "maxRetryCount=0")
    return name


def groups(node, action, stream, *words):
    return said(admin(node, "groups", action, stream, "g", *words))


def numbers(messages):
    return [message["eventNumber"] for message in messages]


@contextlib.contextmanager
def consuming(node, stream, output):
    with subprocess.Popen([RILLCTL, "groups", "consume", stream, "g"], env=environment(node),
                          stdout=output, stderr=subprocess.PIPE, text=True) as process:
        try:
            yield process
        finally:
            process.kill()


def test_a_paused_group_delivers_nothing_until_it_is_resumed(node, stream):
    groups(node, "pause", stream)
    assert receive(node, stream) == []
    groups(node, "resume", stream)
    assert numbers(receive(node, stream)) == [0, 1, 2]


def test_a_terminal_shows_that_a_group_is_paused(node, stream):
    groups(node, "pause", stream)
    for words in ["list", stream], ["show", stream, "g"]:
        assert on_a_terminal(node, "groups", *words)[1].split()[-2:] == ["0", "Paused"]


def test_a_terminal_shows_the_consumers_of_a_group(mock):
    consumer = {"protocol": "grpc", "from": "127.0.0.1:5", "username": "ann", "inFlightMessages": 3,
                "availableSlots": 7, "since": "2026-01-31T08:00:00Z", "connectionName": "billing"}
    mock.page = lambda _: (200, JSON, json.dumps({"status": "Live", "connections": [consumer]}))
    lines = on_a_terminal(mock, "groups", "show", "a", "g")
    assert lines[1].split()[-2:] == ["1", "Live"]
    assert lines[4].split() == [str(value) for value in consumer.values()]


def test_a_change_keeps_the_rest_of_the_back_off(node, name):
    groups(node, "create", name, "retryDelayMilliseconds=5", "maxRetryDelayMilliseconds=90")
    groups(node, "change", name, "retryDelayMilliseconds=7")
    assert {"retryDelayMilliseconds=7", "maxRetryDelayMilliseconds=90"} <= set(
        groups(node, "show", name))


def test_a_change_does_not_undo_a_seek(node, stream):
    groups(node, "seek", stream, "number=2")
    groups(node, "change", stream, "maxRetryCount=4")
    assert numbers(receive(node, stream)) == [2]


@pytest.mark.parametrize("target, first", [
    ("start", 0), ("end", 3), ("number=1", 1), ("position={position}", 2),
    ("time=2001-01-31T08:00:00+01:00", 0)])
def test_seek_chooses_the_next_event(node, stream, target, first):
    groups(node, "seek", stream, target.format(**receive(node, stream)[2]))
    fill(node, stream, 1)
    assert numbers(receive(node, stream)) == list(range(first, 4))


@pytest.mark.parametrize("target", ["1", "number=", "start=1", "place=1"])
def test_seek_names_the_targets_that_it_takes(node, target):
    assert_refused(admin(node, "groups", "seek", "a", "g", target), 65, "number=NUMBER")


@pytest.mark.parametrize("target", ["number=99", "number=*", "time=soon"])
def test_seek_reports_what_the_node_refuses(node, stream, target):
    assert_refused(admin(node, "groups", "seek", stream, "g", target), 65, stream)


def test_the_targets_of_seek_are_completed(node):
    assert offered(node, "groups seek a g p", "p") == ["position="]


def test_messages_in_flight_are_listed_across_pages(node, stream):
    fill(node, stream, 100)
    assert len(receive(node, stream) + receive(node, stream)) == 103
    rows = documents(node, "groups", "in-flight", stream, "g", "--from", 1, "-n", 101)
    assert numbers(rows) == list(range(1, 102))


def test_a_message_in_flight_is_listed_with_its_consumer(node, stream):
    receive(node, stream)
    header, row = (line.split("\t") for line in groups(node, "in-flight", stream, "-n", 1))
    assert header == ["NUMBER", "SINCE", "STREAM", "EVENT", "TYPE", "RETRIES", "CONSUMER"]
    assert row[2:6] == [stream, "0", "tested", "0"] and row[6].startswith("http")


def test_a_released_message_is_delivered_again_although_it_has_no_retry_left(node, stream):
    receive(node, stream)
    groups(node, "release", stream, 0, 2)
    assert numbers(receive(node, stream)) == [0, 2]


def test_a_message_in_flight_can_be_parked(node, stream):
    receive(node, stream)
    groups(node, "park", stream, 1)
    (parked,) = documents(node, "parked", "list", stream, "g")
    assert parked["eventNumber"] == 1 and parked["reason"].endswith("Parked with rillctl")


def test_a_message_that_is_not_in_flight_is_not_mistaken_for_the_next(node, stream):
    receive(node, stream)
    groups(node, "park", stream, 1)
    refused = admin(node, "groups", "park", stream, "g", 1)
    assert refused.returncode == 66 and "has no message 1 in flight" in refused.stderr
    assert numbers(documents(node, "groups", "in-flight", stream, "g")) == [0, 2]


def test_consume_prints_as_read_does(node, stream):
    assert groups(node, "consume", stream, "-n", 3) == said(rillctl(node, "read", stream))


def test_consume_takes_no_more_than_its_count(node, stream):
    fill(node, stream, 43)
    assert numbers(documents(node, "groups", "consume", stream, "g", "-n", 45)) == list(range(45))
    assert (backlog(node, stream), numbers(receive(node, stream))) == ("1 behind", [45])


def test_consume_follows_until_it_is_interrupted(node, stream):
    with consuming(node, stream, subprocess.PIPE) as process:
        for _ in range(2):
            fill(node, stream, 1)
            wait_until(lambda: backlog(node, stream) == "0 behind", SECONDS, "all is consumed")
        process.send_signal(signal.SIGINT)
        printed, _ = process.communicate(timeout=SECONDS)
    assert (process.returncode, len(printed.splitlines())) == (0, 5)


def broken_pipe():
    reader, writer = os.pipe()
    os.close(reader)
    return writer


@pytest.mark.parametrize("target, why", [
    (broken_pipe, "Broken pipe"), (lambda: "/dev/full", "No space left on device")])
def test_consume_returns_what_it_cannot_write(node, stream, target, why):
    with open(target(), "wb") as output, consuming(node, stream, output) as process:
        _, complaint = process.communicate(timeout=SECONDS)
    assert (process.returncode, complaint) == (74, f"rillctl: standard output: {why}\n")
    assert numbers(documents(node, "groups", "consume", stream, "g", "-n", 3)) == [0, 1, 2]


@pytest.mark.parametrize("action", ["pause", "resume", "in-flight", "consume"])
def test_a_missing_group_is_named(node, stream, action):
    assert_refused(admin(node, "groups", action, stream, "other"), 66, 'group "other"')
