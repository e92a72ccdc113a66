"""rillctl append, read and tail: a client that needs no data folder."""

import http.server
import json
import os
import signal
import socket
import subprocess
import threading
import time

import pytest

from events import (ADMIN, JSON, fill, get, new_id, new_name, path,
                    set_metadata, stored_ids)
from node import wait_until
from rillctl_client import RILLCTL, SECONDS, assert_refused, environment, rillctl, said
from test_user import Terminal

BUSY_SECONDS = 8  # longer than a connection between nodes may stall


def numbers(lines):
    return [int(line.partition("@")[0]) for line in lines]


class Tail:
    """rillctl tail, while it runs, and the lines that it has printed."""

    def __init__(self, node, *words, **more):
        self.lines = []
        self.process = subprocess.Popen(
            [RILLCTL, "tail", "-f", *words], env=environment(node, **more),
            stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
            start_new_session=True)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self):
        for line in self.process.stdout:
            self.lines.append(line.rstrip("\n"))

    def wait_for(self, count):
        wait_until(lambda: len(self.lines) >= count, SECONDS,
                   f"{count} lines, not {len(self.lines)}")
        return self.lines

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        self.reader.join(SECONDS)
        self.process.stdout.close()
        self.process.stderr.close()


def test_standard_input_becomes_an_event(node):
    stream = new_name("päper/1")
    assert said(rillctl(node, "append", stream, "--type", "placed",
                        text='{"total": 19.90}\n')) == [f"0@{stream}"]
    assert get(node, path(stream, 0), JSON).body == b'{"total": 19.90}'
    assert said(rillctl(node, "read", stream)) == [
        f'0@{stream}\tplaced\t{{"total": 19.90}}']


def test_files_are_events_in_their_order(node, tmp_path):
    stream = new_name("files")
    contents = [b"[1]", b"\xff\x00bytes", b"two\nlines\n", b""]
    names = [tmp_path / str(n) for n in range(len(contents))]
    for name, content in zip(names, contents):
        name.write_bytes(content)
    run = rillctl(node, "append", stream, *names, "--expect", -1, "--json")
    events = [json.loads(line) for line in said(run)]
    assert [(e["streamId"], e["eventNumber"]) for e in events] == [
        (stream, n) for n in range(len(contents))]
    assert [e["eventId"] for e in events] == stored_ids(node, stream)
    for n, content in enumerate(contents):
        answer = get(node, path(stream, n), "application/octet-stream")
        assert answer.body == content


def test_standard_input_among_files(node, tmp_path):
    (tmp_path / "a").write_text("1")
    stream = new_name("dash")
    said(rillctl(node, "append", stream, tmp_path / "a", "-", text="2"))
    assert [line.split("\t")[2] for line in said(
        rillctl(node, "read", stream))] == ["1", "2"]


def test_a_wrong_version_is_refused(node):
    stream = new_name("version")
    fill(node, stream, 3)
    assert_refused(rillctl(node, "append", stream, "--expect", 1, text="{}"),
                   73, "The stream's last event number is 2.")
    assert said(rillctl(node, "append", stream, "--expect", 2, text="{}")) == [
        f"3@{stream}"]


def test_an_id_is_written_once(node):
    stream, one = new_name("once"), new_id()
    for _ in range(2):
        assert said(rillctl(node, "append", stream, "--id", one,
                            text="{}")) == [f"0@{stream}"]
    assert stored_ids(node, stream) == [one]


def test_what_was_to_be_json_is_refused(node):
    stream = new_name("broken")
    assert_refused(rillctl(node, "append", stream, text='{"a": 1,}'), 65,
                   "standard input is not valid JSON: byte 9")
    said(rillctl(node, "append", stream, "--bytes", text='{"a": 1,}'))
    assert get(node, path(stream, 0), "application/octet-stream").body == (
        b'{"a": 1,}')


@pytest.mark.parametrize("options,wanted", [
    ([], range(1100)),
    (["--from", 1090], range(1090, 1100)),
    (["--from", 3, "--count", 600], range(3, 603)),
    (["--backwards", "--count", 3], [1099, 1098, 1097]),
    (["--backwards", "--from", 2], [2, 1, 0]),
    (["--from", 2000], []),
    (["--count", 0], [])])
def test_what_is_read(many, options, wanted):
    node, stream = many
    assert numbers(said(rillctl(node, "read", stream, *options))) == list(wanted)


@pytest.fixture(name="many", scope="module")
def stream_with_many(node):
    stream = new_name("many")
    fill(node, stream, 1100)
    return node, stream


def test_hidden_events_are_passed_over(node):
    stream = new_name("hidden")
    fill(node, stream, 1200)
    set_metadata(node, stream, {"$maxCount": 2})
    assert numbers(said(rillctl(node, "read", stream))) == [1198, 1199]
    assert numbers(said(rillctl(node, "tail", stream))) == [1198, 1199]


def test_the_last_few(many):
    node, stream = many
    assert numbers(said(rillctl(node, "tail", stream))) == list(
        range(1090, 1100))
    for option in "--count", "-n":
        assert numbers(said(rillctl(node, "tail", option, 2, stream))) == [
            1098, 1099]


def test_json_is_what_the_node_sent(node):
    stream = new_name("json")
    one, = fill(node, stream, 1)
    event, = map(json.loads, said(rillctl(node, "read", "--json", stream)))
    assert (event["eventId"], event["data"]) == (one, {"n": 0})


def test_what_is_not_there(node):
    for command in "read", "tail":
        stream = new_name("none")
        assert_refused(rillctl(node, command, stream), 66, f'stream "{stream}"')


def test_the_last_few_and_what_comes(node):
    stream = new_name("follow")
    fill(node, stream, 12)
    with Tail(node, stream) as tail:
        tail.wait_for(10)
        fill(node, stream, 2)
        assert numbers(tail.wait_for(12)) == list(range(2, 14))


@pytest.mark.parametrize("feed", ["$ce-{}", "$all"])
def test_the_last_few_of_an_index_and_what_comes(node, feed):
    category = new_name("tailed").replace("-", "")
    stream = category + "-1"
    fill(node, stream, 25)
    with Tail(node, "-n", "20", feed.format(category), RILL_USER="admin",
              RILL_PASSWORD="changeit") as tail:
        tail.wait_for(20)
        fill(node, stream, 1)
        assert numbers(tail.wait_for(21)) == list(range(5, 26))


def test_a_stream_that_comes_later(node):
    stream = new_name("later")
    with Tail(node, stream) as tail:
        fill(node, stream, 3)
        assert numbers(tail.wait_for(3)) == [0, 1, 2]


def test_all_streams_with_a_password(node, tmp_path):
    stream = new_name("all")
    assert_refused(rillctl(node, "tail", "$all"), 77, "Sign in with --user")
    secret = tmp_path / "secret"
    secret.write_text("changeit\nmore")
    with Tail(node, "$all", "--count", "0", "--user", "admin", "--passfile",
              str(secret)) as by_file, \
            Tail(node, "$all", "--count", "0", RILL_USER="admin",
                 RILL_PASSWORD="changeit") as by_environment:
        def both_have_some():
            fill(node, stream, 1)
            return by_file.lines and by_environment.lines
        wait_until(both_have_some, SECONDS, "both follow")
        assert f"@{stream}\t" in by_file.lines[0]


def test_a_password_is_asked_for_at_the_terminal(node):
    """Whatever standard input is, since that may be the event."""
    stream = new_name("asked")
    set_metadata(node, stream, {"$acl": {"$w": "$admins"}})
    terminal = Terminal(["/bin/sh", "-c", "echo '{}' | \"$@\"", "sh", RILLCTL,
                         "append", stream, "--user", "admin", "--url",
                         node.base])
    terminal.wait_for("Password for admin: ")
    assert not terminal.echoes()
    terminal.type("changeit\n")
    assert terminal.end() == 0
    assert "changeit" not in terminal.shown
    assert f"0@{stream}" in terminal.shown


def test_whatever_breaks_each_event_comes_once(node_factory):
    node, stream, count = node_factory(), new_name("kills"), 60
    with Tail(node, stream) as tail:
        for n in range(count):
            said(rillctl(node, "append", stream, text=str(n)))
            if n % 20 == 10:
                for pid in node.worker_pids():
                    os.kill(pid, signal.SIGKILL)
        assert numbers(tail.wait_for(count)) == list(range(count))


def test_who_loses_the_right_is_told(node):
    stream = new_name("lost")
    fill(node, stream, 1)
    with Tail(node, stream) as tail:
        tail.wait_for(1)
        set_metadata(node, stream, {"$acl": {"$r": "$admins"}})
        assert tail.process.wait(SECONDS) == 77


def test_a_pipe_that_closes_ends_it(many):
    node, stream = many
    run = subprocess.run(
        ["bash", "-c", f"'{RILLCTL}' read {stream} | head -n 1; "
         "echo ${PIPESTATUS[0]}"], env=environment(node), text=True,
        capture_output=True, timeout=SECONDS)
    assert run.stderr == ""
    assert run.stdout.splitlines()[1] in ("0", str(128 + signal.SIGPIPE))


@pytest.mark.parametrize("words,status,sentence", [
    (["append"], 64, "usage: rillctl append STREAM [FILE]..."),
    (["read", "a", "b"], 64, "usage: rillctl read STREAM"),
    (["read", "a", "--count", "x"], 64, '--count takes a number, not "x"'),
    (["read", "a", "--count", "-1"], 64, "--count takes a number"),
    (["read", "a", "--hard"], 64, "read does not accept --hard"),
    (["read", "a", "--follow", "--backwards"], 64, "--follow cannot be combined"),
    (["verify", "--url", "b"], 64, "verify does not accept --url; run it on"),
    (["read", ""], 65, "rillctl: "),
    (["append", "a", "--id", "x"], 65, "--id is not a UUID"),
    (["append", "a", "--type", "x\r\nHost: y"], 65, "control characters"),
    (["append", "a", "/nowhere/at/all"], 66, "No such file"),
    (["read", "a", "--user", "admin:changeit"], 65, "--passfile"),
    (["read", "a", "--user", "admin"], 65, "there is no terminal"),
    (["read", "a", "--passfile", "/nowhere", "--user", "b"], 65, "/nowhere"),
    (["stauts"], 64, 'unknown command "stauts"; did you mean "status"?'),
    (["projectons", "list"], 64, 'did you mean "projections"?'),
    (["groups", "ls"], 64, 'did you mean "groups list"?'),
    (["user", "rm", "a"], 64, 'did you mean "user delete"?'),
    (["xyzzy"], 64, 'unknown command "xyzzy"\n'),
    (["read", "a", "--cuont=3"], 64, 'did you mean "--count"?'),
    (["read", "a", "--count"], 64, "--count needs a value"),
    (["read", "a", "--json=1"], 64, "--json takes no value"),
    (["groups", "show", "a"], 64, "GROUP is missing"),
    (["groups", "delete", "", "g"], 64, "STREAM is empty"),
    (["parked", "discard", "a", "g", ""], 64, "NUMBER is empty"),
    (["user", "delete", "a", "--url", ""], 64, "--url is empty"),
], ids=range(26))
def test_what_cannot_be_done_is_said(node, words, status, sentence):
    assert_refused(rillctl(node, *words), status, sentence)


def test_a_url_holds_no_password(node):
    url = node.base.replace("//", "//admin:changeit@")
    assert_refused(rillctl(url, "read", "a"), 65, "the URL must look like")


def test_a_url_is_no_file(node, tmp_path):
    (tmp_path / "streams").mkdir()
    (tmp_path / "streams/a").write_text("mine")
    run = rillctl(node, "tail", "a", "--url", f"file://{tmp_path}")
    assert_refused(run, 69, "file")


def test_no_node_is_there():
    with socket.socket() as nobody:  # bound, but it does not listen
        nobody.bind(("127.0.0.1", 0))
        run = rillctl(f"http://127.0.0.1:{nobody.getsockname()[1]}", "append",
                      "a", text="{}")
    assert_refused(run, 69, "with --id ")


class Answers(http.server.BaseHTTPRequestHandler):
    """What the test says, in turn; and what was asked."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.asked.append((self.path, self.headers))
        status, headers = self.server.answers.pop(0)
        self.send_response(status)
        for name, value in {"Content-Length": "0", **headers}.items():
            self.send_header(name, value)
        self.end_headers()

    def do_GET(self):
        self.server.asked.append((self.path, self.headers))
        status, kind, text = self.server.page(self.path)
        self.send_response(status)
        self.send_header("Content-Type", kind)
        self.end_headers()
        self.wfile.write(text.encode())

    def log_message(self, *_):
        pass


@pytest.fixture(name="mock")
def a_server_of_our_own():
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Answers)
    server.asked, server.answers = [], []
    server.base = f"http://127.0.0.1:{server.server_port}"
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield server
    server.shutdown()
    server.server_close()


def test_all_tries_have_one_id(mock):
    mock.answers = [(503, {"Retry-After": "1"}), (500, {}),
                    (201, {"Location": "/streams/a/7"})]
    assert said(rillctl(mock, "append", "a", text="{}")) == ["7@a"]
    assert len(mock.asked) == 3
    assert len({headers["ES-EventId"] for _, headers in mock.asked}) == 1


class Busy(http.server.BaseHTTPRequestHandler):
    """Leaves the body unread for a while, so that the client cannot send."""

    def do_POST(self):
        self.server.asked.append(self.path)
        time.sleep(BUSY_SECONDS)
        self.rfile.read(int(self.headers["Content-Length"]))
        self.wfile.write(b"HTTP/1.1 201 Created\r\nLocation: /streams/scans/0\r\n"
                         b"Content-Length: 0\r\n\r\n")


def test_a_large_event_waits_for_a_busy_server_on_one_connection(mock, tmp_path):
    mock.RequestHandlerClass = Busy
    mock.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
    (tmp_path / "scan").write_bytes(b"x" * 3_000_000)
    said(rillctl(mock, "append", "scans", tmp_path / "scan", "--bytes"))
    assert mock.asked == ["/streams/scans"]


def test_a_redirect_is_followed_within_http(mock, node):
    stream = new_name("redirected")
    where = node.base + path(stream)
    mock.answers = [(307, {"Location": where})]
    assert said(rillctl(mock, "append", stream, text="{}")) == [f"0@{stream}"]
    other = mock.base.replace("http", "ftp")
    mock.answers = [(307, {"Location": other})]
    assert_refused(rillctl(mock, "append", stream, text="{}"), 69, "ftp")


def test_a_password_goes_to_no_other_host(mock, node):
    """Another port is another host."""
    stream = new_name("kept")
    set_metadata(node, stream, {"$acl": {"$w": "$admins"}})
    mock.answers = [(307, {"Location": node.base + path(stream)})]
    run = rillctl(mock, "append", stream, text="{}", RILL_USER="admin",
                  RILL_PASSWORD="changeit")
    assert_refused(run, 77, "the password is not sent there")
    assert mock.asked[0][1]["Authorization"] == ADMIN["Authorization"]


def test_a_page_that_is_too_large_is_asked_for_in_parts(mock):
    def page(where):
        if int(where.rpartition("/")[2]) > 100:
            return 413, "text/plain", "Too many bytes."
        return 200, "application/x-ndjson", json.dumps(
            {"streamId": "a", "eventType": "t", "number": 0}) + "\n"
    mock.page = page
    assert len(said(rillctl(mock, "read", "a"))) == 1
    assert len(mock.asked) > 1


def test_what_is_no_node_is_told_from_one(mock):
    mock.page = lambda _: (200, "text/html", "<p>Hello</p>")
    for command in "read", "tail":
        assert_refused(rillctl(mock, command, "a"), 69,
                       "it is not a Rill node")


def test_a_bare_status_is_explained(mock):
    mock.page = lambda _: (404, "text/html", "<h1>404</h1>")
    assert_refused(rillctl(mock, "streams"), 66,
                   f"{mock.base} returned 404: nothing was found there")


def test_it_knows_no_proxy(node):
    """One that the environment names would be asked first."""
    with socket.create_server(("127.0.0.1", 0)) as proxy:
        where = f"http://127.0.0.1:{proxy.getsockname()[1]}"
        stream = new_name("direct")
        assert said(rillctl(node, "append", stream, text="{}", http_proxy=where,
                            all_proxy=where)) == [f"0@{stream}"]


def test_help_tells_of_a_command(node):
    text = "\n".join(said(rillctl(node, "help", "read")))
    assert "--backwards" in text and "--full" not in text
    assert said(rillctl(node, "read", "--help")) == text.splitlines()
    assert_refused(rillctl(node, "help", "nothing"), 64,
                   'unknown command "nothing"')


def test_tables_are_json_as_well(node):
    config = {"RILL_CONFIG": str(node.data / "run/rill.json")}
    status, = map(json.loads, said(rillctl(node, "status", "--json", **config)))
    assert status["agent"] is True and status["position"] > 0
    assert status["master"]["url"] == node.base
    assert {"rill.fcgi"} <= {w["program"] for w in status["workers"]}
    users = map(json.loads, said(rillctl(node, "user", "list", "--json",
                                         **config)))
    admin, = (user for user in users if user["login"] == "admin")
    assert admin == {"login": "admin", "isDisabled": False,
                     "groups": ["$admins"],
                     "name": "Event Store Administrator"}
    members = [json.loads(line) for line in said(
        rillctl(node, "cluster", "--json", **config))]
    assert [m["role"] for m in members] == ["master"]


@pytest.fixture
def admin(tmp_path):
    """Options by which an administrator is known."""
    (tmp_path / "password").write_text("changeit\n")
    return ["--user", "admin", "--passfile", tmp_path / "password"]


def test_groups_are_looked_after(node, admin):
    stream = new_name("a/b")
    fill(node, stream, 3)
    one = [stream, "billing"]
    said(rillctl(node, "groups", "make", *one, "maxRetryCount=3", "acl=ann",
                 *admin))
    said(rillctl(node, "groups", "change", *one, "startFrom=-1", *admin))
    shown = said(rillctl(node, "groups", "show", *one, *admin))
    assert shown[0].split("\t")[:3] == [*one, "0 behind"]
    assert {"maxRetryCount=3", "acl=ann", "startFrom=-1"} <= set(shown)
    assert said(rillctl(node, "groups", "list", stream, *admin)) == shown[:1]
    listed, = said(rillctl(node, "groups", "list", stream, "--json", *admin))
    assert json.loads(listed)["groupName"] == "billing"
    said(rillctl(node, "groups", "replay", *one, *admin))
    said(rillctl(node, "groups", "delete", *one, *admin))
    assert_refused(rillctl(node, "groups", "delete", *one, *admin), 66,
                   "does not exist")


def test_a_group_that_cannot_be_made_is_refused(node, admin):
    stream = new_name()
    assert_refused(rillctl(node, "groups", "make", stream, "g", "acl=7", *admin),
                   65, '"acl" must be')
    assert_refused(rillctl(node, "groups", "make", stream, "g", "acl", *admin),
                   65, "SETTING=VALUE")
    assert_refused(rillctl(node, "groups", "make", stream, "g"), 77,
                   "permission to write to $settings")
