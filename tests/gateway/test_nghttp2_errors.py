"""What the gateway does when a function of nghttp2 fails.  A preloaded one takes its place."""

import os
import shlex
import subprocess
import threading

import pytest

from http2 import DATA, END_STREAM, HEADERS, Client, frame

NOMEM, INVALID_STATE = -901, -519  # the first is fatal to a session
INTERNAL_ERROR = 2
FAILED = 'calls_ended_total{outcome="failed"}'


@pytest.fixture
def failing(make_gateway, monkeypatch, tmp_path):
    """failing(function, error) starts a gateway in which nghttp2_FUNCTION() returns that."""
    def start(function, error):
        library = tmp_path / "failing.so"
        subprocess.run([*shlex.split(os.environ.get("RILL_CC", "cc")), "-shared", "-fPIC",
                        "-x", "c", "-", "-o", library], text=True, check=True,
                       input=f"long nghttp2_{function}(void) {{ return {error}; }}")
        with monkeypatch.context() as patch:
            patch.setenv("LD_PRELOAD", str(library))
            patch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
            return make_gateway()
    return start


@pytest.fixture(autouse=True)
def streamed(worker):
    """A call with a body, whose response has trailers."""
    def answer(request):
        request.body()
        request.begin_grpc()
        request.chunk(b"data")
        request.end_grpc()

    worker.handlers["/streamed"] = answer


def call(client, stream):
    client.call(stream, "/streamed", flags=0)
    client.send(frame(DATA, END_STREAM, stream, b"body"))


@pytest.mark.parametrize("function", [
    "session_callbacks_new", "option_new", "session_server_new2", "submit_settings",
    "session_set_local_window_size", "session_mem_recv", "session_mem_send"])
def test_a_connection_whose_session_cannot_start_is_closed(failing, function):
    gateway = failing(function, NOMEM)
    with Client(gateway, heeds_settings=False) as client:
        assert client.is_closed()
    assert gateway.output.count("Out of memory; closing the connection") == 1
    gateway.await_metric("connections", 1)  # the one that asks


@pytest.mark.parametrize("function", [
    "session_consume_connection", "session_consume_stream", "submit_response", "submit_trailer"])
def test_a_fatal_error_in_a_call_closes_the_connection(failing, function):
    gateway = failing(function, NOMEM)
    with Client(gateway) as client:
        call(client, 1)
        assert client.is_closed()
    assert gateway.output.count("Out of memory; closing the connection") == 1
    gateway.await_metric("calls", 0)
    gateway.await_metric("unread_bytes", 0)


@pytest.mark.parametrize("function", [
    "session_set_stream_user_data", "session_consume_stream", "submit_response", "submit_trailer"])
def test_another_error_resets_only_the_stream(failing, function):
    gateway = failing(function, INVALID_STATE)
    with Client(gateway) as client:
        for stream in 1, 3:
            call(client, stream)
            assert client.reset_code(stream) == INTERNAL_ERROR
        gateway.await_metric("calls", 0)
    assert gateway.output.count("resetting the stream") == 2


def test_a_response_that_cannot_resume_is_reset_and_counts_as_failed(failing, worker):
    def answer(request):
        request.body()
        request.begin_grpc()
        client.await_frame(HEADERS, 1)
        request.end_grpc()
        has_ended.set()

    has_ended = threading.Event()
    worker.handlers["/streamed"] = answer
    gateway = failing("session_resume_data", INVALID_STATE)
    with Client(gateway) as client:
        call(client, 1)
        assert has_ended.wait(60)
        assert client.reset_code(1) == INTERNAL_ERROR
        gateway.await_metric(FAILED, 1)


def test_a_connection_is_closed_if_a_stream_cannot_be_reset(failing):
    gateway = failing("submit_rst_stream", NOMEM)
    with Client(gateway) as client:
        client.call(1, "/gateway/metrics", flags=0)  # answered before its end, and so reset
        assert client.is_closed()
    assert "resetting a stream: Out of memory; closing the connection" in gateway.output


def test_a_connection_is_closed_at_shutdown_if_goaway_cannot_be_sent(failing):
    gateway = failing("submit_goaway", NOMEM)
    with Client(gateway) as client:
        assert gateway.stop() == 0
        assert client.is_closed()
    assert "sending GOAWAY: Out of memory; closing the connection" in gateway.output
