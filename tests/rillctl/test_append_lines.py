"""rillctl append --lines."""

import contextlib
import http.server
import json
import os
import signal
import subprocess
import threading

import pytest

from events import fill, get, new_id, new_name, path
from node import wait_until
from rillctl_client import RILLCTL, SECONDS, assert_refused, environment, rillctl, said
from test_user import Terminal

AS_DATA = ["--lines", "--type", "t"]


def numbered(count):
    return "".join(f"{n}\n" for n in range(count))


def stored(node, stream):
    return [line.split("\t")[2] for line in rillctl(node, "read", stream).stdout.splitlines()]


def run_id(run):
    return run.stderr.partition("--id ")[2][:36]


@pytest.fixture
def file(tmp_path):
    return tmp_path / "events.jsonl"


@contextlib.contextmanager
def appending(node, stream):
    with subprocess.Popen([RILLCTL, "append", stream, *AS_DATA], env=environment(node), bufsize=0,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE) as process:
        try:
            yield process
        finally:
            process.kill()


def test_each_line_is_stored_byte_for_byte(node, name, file):
    lines = ['{"total":  19.90, "a": "\\u00e4ä"}', '"text"', "null", "1e400", "[ ]"]
    file.write_text("\ufeff" + "\r\n\r\n".join(lines), newline="")
    assert said(rillctl(node, "append", name, file, *AS_DATA)) == ["5 events written"]
    assert [get(node, path(name, n), "application/json").body.decode()
            for n in range(5)] == lines


def test_what_read_prints_can_be_appended(node, name, file):
    for content in b"\xff\x00", b'{\n "a": 1.0\n}', b"plain", b'"string"', b"":
        file.write_bytes(content)
        said(rillctl(node, "append", name, file, "--type", "ä"))
    said(rillctl(node, "append", name, "--lines",
                 text='{"eventType": "m", "data": 1, "metadata": {"by":  "ann"}}'))
    copy, lines = new_name("copy"), rillctl(node, "read", name, "--json").stdout
    assert said(rillctl(node, "append", copy, "--lines", "--json", text=lines)) == [
        '{"written":6,"skipped":0,"currentVersion":5}']

    def contents(stream):
        return [(line.split('"eventType"')[1].split('"updated"')[0], line.split('Z",')[1])
                for line in said(rillctl(node, "read", stream, "--json"))]
    assert contents(copy) == contents(name)


@pytest.mark.parametrize("line, why", [
    ('{"eventType": "a",}', "not valid JSON at byte 19"),
    ('{"eventType": "a",', "the line ends in the middle"),
    ('{"eventType": "a"}\r{"eventType": "a"}', "lines must end with LF"),
    ('{"total": 1}', 'it has no "eventType"; to append each line as an event\'s data, add --type'),
    ('{"eventType": "a", "total": 1}', 'an event has no member "total"'),
    ('{"eventType": "a", "eventId": "7"}', '"eventId" is not a UUID'),
    ('{"stream": "a", "number": 0}', "this is a line of an export"),
    ("[{}]", "an array is not an event")])
def test_a_file_with_a_bad_line_writes_nothing(node, name, file, line, why):
    file.write_text('{"eventType": "a"}\n\n' + line, newline="")
    run = rillctl(node, "append", name, file, "--lines")
    assert_refused(run, 65, f"{file}, line 3: {why}")
    assert "nothing was written\n" in run.stderr and stored(node, name) == []


def test_utf16_is_refused_by_name(node, name, file):
    file.write_text("{}\n", encoding="utf-16")
    assert_refused(rillctl(node, "append", name, file, *AS_DATA), 65, "UTF-16")


def test_a_pipe_is_written_up_to_its_bad_line_and_can_be_continued(node, name):
    run = rillctl(node, "append", name, *AS_DATA, "--expect", -1, text=numbered(1234) + "oops\n")
    assert_refused(run, 65, "1234 events before line 1235 of standard input are in the stream; "
                   "nothing was written from that line on")
    assert said(rillctl(node, "append", name, *AS_DATA, "--expect", -1, "--id", run_id(run),
                        text=numbered(2500))) == [
        "1266 events written, 1234 already in the stream"]
    assert stored(node, name) == numbered(2500).split()


def test_a_line_that_the_node_refuses_is_named(node, name):
    lines = [json.dumps({"eventType": "x" * (2000 if n == 6 else 1)}) for n in range(20)]
    run = rillctl(node, "append", name, "--lines", text="\n".join(lines))
    assert_refused(run, 65, "standard input, line 7: ")
    assert "6 events before line 7" in run.stderr and len(stored(node, name)) == 6


def test_an_unchanged_file_is_written_once_unless_it_gets_a_new_id(node, name, file):
    file.write_text("1\n1\n")
    said(rillctl(node, "append", name, file, *AS_DATA))
    with file.open() as redirected:
        assert said(subprocess.run([RILLCTL, "append", name, *AS_DATA], stdin=redirected, text=True,
                                   env=environment(node), capture_output=True,
                                   timeout=SECONDS)) == ["0 events written, 2 already in the stream"]
    said(rillctl(node, "append", name, file, *AS_DATA, "--id", new_id()))
    assert stored(node, name) == ["1"] * 4


def test_the_same_lines_from_another_pipe_are_new_events(node, name):
    for _ in range(2):
        assert said(rillctl(node, "append", name, *AS_DATA, text="1\n")) == ["1 event written"]


def test_a_slow_pipe_holds_nothing_back_and_can_be_interrupted(node, name):
    with appending(node, name) as process:
        process.stdin.write(b"1\n2")
        wait_until(lambda: stored(node, name) == ["1"], SECONDS, "the first line is written")
        process.send_signal(signal.SIGINT)
        assert process.wait(SECONDS) == 75
        assert b"1 event before line 2" in process.stderr.read()
    assert stored(node, name) == ["1"]


class Proxy(http.server.BaseHTTPRequestHandler):
    """Calls the server's after_post() once the node has answered; False drops the answer."""

    def do_GET(self):
        self.send_error(404)

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        headers = {k: self.headers[k] for k in ("Content-Type", "ES-ExpectedVersion")}
        answer = self.server.node.request("POST", self.path, body, headers)
        self.server.sizes.append(body.count(b"\n"))
        if self.server.after_post(len(self.server.sizes)) is False:
            return
        self.send_response(answer.status)
        for header in answer.headers.keys() & {"location", "es-currentversion", "content-type"}:
            self.send_header(header, answer.headers[header])
        self.end_headers()
        self.wfile.write(answer.body)

    def log_message(self, *_):
        pass


@pytest.fixture
def proxy(node):
    with http.server.HTTPServer(("127.0.0.1", 0), Proxy) as server:
        server.node, server.sizes = node, []
        server.base = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield server
        server.shutdown()


def test_a_batch_whose_answer_is_lost_is_written_once(node, name, file, proxy):
    proxy.after_post = lambda count: count != 2
    file.write_text(numbered(2100))
    assert rillctl(proxy, "append", name, file, *AS_DATA).stdout == "2100 events written\n"
    assert proxy.sizes == [1000, 1000, 1000, 100]
    assert stored(node, name) == numbered(2100).split()


def test_the_expected_version_holds_across_batches(node, name, file, proxy):
    proxy.after_post = lambda count: count == 1 and fill(node, name, 1) or None
    file.write_text(numbered(1100))
    assert_refused(rillctl(proxy, "append", name, file, *AS_DATA, "--expect", -1), 73,
                   "1000 events before line 1001")
    assert len(stored(node, name)) == 1001


def test_memory_does_not_grow_with_the_input(node, name):
    def peak_kib(pid):
        with open(f"/proc/{pid}/status") as status:
            return int(status.read().partition("VmHWM:")[2].split()[0])

    with appending(node, name) as process:
        peaks = []
        for _ in range(2):
            for _ in range(16):
                assert os.write(process.stdin.fileno(), (b" " * 1023 + b"\n") * 1024) == 1 << 20
            peaks.append(peak_kib(process.pid))
    assert peaks[1] - peaks[0] < 8 << 10


def test_a_terminal_is_shown_progress(node, name, file):
    file.write_text(numbered(1000))
    terminal = Terminal([RILLCTL, "append", name, str(file), "--url", node.base, *AS_DATA])
    assert terminal.end() == 0
    assert "100% 1000 events" in terminal.shown


def test_a_copy_of_hidden_events_is_not_counted_as_written(node, name):
    said(rillctl(node, "append", name, *AS_DATA, text="1\n2\n"))
    copy = rillctl(node, "read", name, "--json").stdout
    assert said(rillctl(node, "append", name, "--lines", text=copy)) == ["0 events written, 2 already in the stream"]
    said(rillctl(node, "metadata", "set", name, "$tb=2"))
    run = rillctl(node, "append", name, "--lines", text=copy)
    assert (run.returncode, run.stdout) == (65, "0 events written, 2 skipped\n")
    assert "no longer shows" in run.stderr
    known = json.loads(copy.splitlines()[0])["eventId"]
    assert "nothing was written" in rillctl(node, "append", name, "--id", known, text="1").stderr


def test_a_file_whose_events_are_hidden_is_not_said_to_be_in_the_stream(node, name, file):
    file.write_text(numbered(3))
    said(rillctl(node, "append", name, file, *AS_DATA))
    said(rillctl(node, "metadata", "set", name, "$tb=1"))
    run = rillctl(node, "append", name, file, *AS_DATA)
    assert (run.returncode, run.stdout) == (65, "0 events written, 3 skipped\n")
    assert "a new UUID as --id" in run.stderr


def test_every_skipped_event_is_looked_for(node, name):
    said(rillctl(node, "append", name, *AS_DATA, text=numbered(4)))
    lines = said(rillctl(node, "read", name, "--json"))
    said(rillctl(node, "metadata", "set", name, "$tb=1"))
    shown, mixed = (rillctl(node, "append", name, "--lines", text="\n".join(lines[i] for i in order))
                    for order in ((3, 1, 2), (1, 0, 3)))
    assert said(shown) == ["0 events written, 3 already in the stream"]
    assert (mixed.returncode, mixed.stdout) == (65, "0 events written, 3 skipped\n")


def test_a_writer_who_may_not_read_is_told_only_that_events_were_skipped(node, name, file):
    file.write_text(numbered(2))
    said(rillctl(node, "append", name, file, *AS_DATA))
    said(rillctl(node, "metadata", "set", name, '$acl={"$r":"$admins"}'))
    assert said(rillctl(node, "append", name, file, *AS_DATA)) == ["0 events written, 2 skipped"]
