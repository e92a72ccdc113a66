"""rillctl export and import: every byte, and again, and what does not fit."""

import base64
import datetime
import gzip
import json
import os
import pty
import re
import subprocess
import time
import urllib.parse
import uuid

import pytest

import events
import groups
from events import ADMIN, await_accounts
from node import BUILD, Node, rillctl
from sse import Feed

EVENTS = "application/vnd.eventstore.events+json"
PLAIN = "application/octet-stream"
TOMB = 2**63 - 1


def config(node):
    return node.data / "run/rill.json"


def new_node(folder, **settings):
    node = Node(folder, password_cost=1, scavenge_hours=0, **settings)
    node.start()
    await_accounts(node)
    return node


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    node = new_node(tmp_path_factory.mktemp("source"))
    fill(node)
    yield node
    node.stop()


@pytest.fixture(scope="module")
def target(tmp_path_factory):
    node = new_node(tmp_path_factory.mktemp("target"), max_event_bytes=4 << 20)
    yield node
    node.stop()


@pytest.fixture
def other(tmp_path):
    node = new_node(tmp_path / "other")
    yield node
    node.stop()


def post(node, stream, body, kind):
    headers = {"Content-Type": kind, "ES-EventId": str(uuid.uuid4())}
    if not stream.endswith("/metadata"):
        headers["ES-EventType"] = "tested"
    answer = node.request("POST", f"/streams/{stream}", body, headers)
    assert answer.status == 201, answer.body


def batch(node, stream, n):
    post(node, stream, json.dumps(
        [{"eventId": str(uuid.uuid4()), "eventType": "batched",
          "data": {"n": i}, "metadata": {"m": i}} for i in range(n)]), EVENTS)


def delete(node, stream, **headers):
    assert node.request(
        "DELETE", f"/streams/{stream}", headers=headers).status == 204


BYTES = [b'{"total": 19.90}', b'{\n  "a": [1,\r\n 2]\n}', b'"text"', b"null",
         b"[" * 64 + b"]" * 64, b'{"a":1,"a":2}', b'"\\ud800"', b" 1 "]
OTHER = [b"\xff\x00\xfe", b"plain \x00 text", "ä\u2028\u0085\n".encode(),
         b'{"a": 1}', b"\xc3\x28", b"'\"\\"]


def fill(node):
    for data in BYTES:
        post(node, "bytes", data, "application/json")
    for data in OTHER:
        post(node, "bytes", data, PLAIN)
    batch(node, "many", 700)
    batch(node, "shortened", 20)
    post(node, "shortened/metadata", '{"$maxCount": 3}', "application/json")
    post(node, "shortened/metadata", '{"$maxCount": 4}', "application/json")
    batch(node, "gone", 5)
    delete(node, "gone")
    batch(node, "restored", 5)
    delete(node, "restored")
    batch(node, "restored", 1)
    batch(node, "dead", 5)
    delete(node, "dead", **{"ES-HardDelete": "true"})
    post(node, "described/metadata", '{"$maxAge": 100, "x": 1}',
         "application/json")
    post(node, "%C3%A4%20%22", b"1", "application/json")


def export(node, *arguments):
    status, output = rillctl(config(node), "export", *arguments)
    assert status == 0, output
    return output


def take(node, path, status=0):
    found, output = rillctl(config(node), "import", path)
    assert found == status, output
    return output


def assert_whole(node):
    status, output = rillctl(config(node), "verify")
    assert status == 0, output


def own(lines):
    """Without the accounts, which each node makes for itself."""
    return [re.sub(r'"position":\d+', "", line) for line in lines.splitlines()
            if not re.match(r'\{"stream":"(\$\$)?\$user', line)]


def value_text(line, name):
    """The bytes of a member that is JSON, as the man page says."""
    decoder = json.JSONDecoder()
    at = line.index("{") + 1
    while True:
        key, at = decoder.raw_decode(line, at)
        assert line[at] == ":"
        _, end = decoder.raw_decode(line, at + 1)
        if key == name:
            return line[at + 1:end].encode()
        assert line[end] == ","
        at = end + 1


def data_of(line):
    event = json.loads(line)
    if "data" in event:
        return value_text(line, "data")
    if "dataText" in event:
        return event["dataText"].encode()
    return base64.b64decode(event.get("dataBase64", ""), validate=True)


def test_every_byte_is_in_it(source):
    lines = export(source, "--stream", "bytes").splitlines()
    assert [data_of(line) for line in lines] == BYTES + OTHER
    events = [json.loads(line) for line in lines]
    assert [e["number"] for e in events] == list(range(len(lines)))
    assert [e["dataIsJson"] for e in events] == \
        [True] * len(BYTES) + [False] * len(OTHER)
    for event in events:
        assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{7}Z",
                            event["created"])


def test_a_stream_comes_with_its_metastream(source):
    lines = export(source, "--stream", "shortened").splitlines()
    names = [json.loads(line)["stream"] for line in lines]
    assert names == ["shortened"] * 20 + ["$$shortened"] * 2
    both = export(source)
    assert [line for line in both.splitlines() if
            json.loads(line)["stream"] in ("shortened", "$$shortened")] == lines
    tomb = json.loads(export(source, "--stream", "dead").splitlines()[-1])
    assert (tomb["number"], tomb["type"]) == (TOMB, "$streamDeleted")


def test_what_is_no_stream_is_said(source):
    assert rillctl(config(source), "export", "--stream", "nowhere") == \
        (65, 'rillctl: stream "nowhere" does not exist\n')
    assert rillctl(config(source), "export", "--stream", "")[0] == 65


def test_all_comes_back_and_only_once(source, target, tmp_path):
    export(source, str(tmp_path / "x"))
    first = (tmp_path / "x").read_text()
    batch(target, "there", 3)
    assert "4 lines skipped" in take(target, tmp_path / "x")
    assert own(export(target))[3:] == own(first)
    assert_whole(target)
    assert take(target, tmp_path / "x") == \
        f"0 events written, {len(first.splitlines())} lines skipped\n"
    assert_same_answers(source, target)


def assert_same_answers(source, target):
    """Settings count, ids are known, and numbers go on."""
    for stream, numbers in (("shortened", [19, 18, 17, 16]),
                            ("restored", [5]), ("many", None)):
        answers = [node.request(
            "GET", f"/streams/{stream}/head/backward/700").json()
            for node in (source, target)]
        found = [[e["id"].rpartition("/")[2] for e in a["entries"]]
                 for a in answers]
        assert found[0] == found[1]
        assert numbers is None or found[0] == list(map(str, numbers))
    assert target.request("GET", "/streams/dead").status == 410
    assert target.request("GET", "/streams/gone").status == 404
    event = json.loads(export(source, "--stream", "many").splitlines()[7])
    answer = target.append("many", {"other": 1}, event_id=event["id"])
    assert answer.headers["location"].endswith("/many/7")
    answer = target.append("gone", {"new": 1})
    assert answer.headers["location"].endswith("/gone/5")


def test_a_scavenged_store_keeps_its_gaps(source, target, other, tmp_path):
    export(source, str(tmp_path / "x"))
    take(target, tmp_path / "x")
    delete(target, "gone")
    assert rillctl(config(target), "scavenge")[0] == 0
    export(target, str(tmp_path / "y"))
    lines = (tmp_path / "y").read_text()
    gone = json.loads(lines.splitlines()[0])
    assert gone.keys() == {"stream", "nextNumber"} and gone["nextNumber"] >= 5
    take(other, tmp_path / "y")
    assert own(export(other)) == own(lines)
    assert_whole(other)
    answer = other.append("gone", {"new": 1})
    assert answer.headers["location"].endswith(f"/gone/{gone['nextNumber']}")
    assert rillctl(config(other), "scavenge")[0] == 0
    assert_whole(other)
    other.stop()
    assert rillctl(config(other), "export")[0] == 69
    assert rillctl(config(other), "import")[0] == 69


def line_of(number, stream="s", **more):
    return json.dumps(
        {"stream": stream, "number": number, "id": str(uuid.uuid4()),
         "type": "t", "created": "2026-01-01T00:00:00.0000000Z",
         "dataIsJson": True, "metadataIsJson": False, "data": 1, **more},
        ensure_ascii=False)


def test_what_does_not_fit_is_refused_with_its_line(target, tmp_path):
    def refused(text, sentence):
        (tmp_path / "x").write_text(text)
        assert sentence in take(target, tmp_path / "x", status=65)

    line = line_of
    (tmp_path / "good").write_text(line(0) + "\n" + line(1) + "\n")
    assert "2 events written" in take(target, tmp_path / "good")
    refused(line(2) + "\n" + line(1) + "\n",
            'Line 2: stream "s" already has a different event with number 1.')
    refused(line(3) + "\n" + line(5) + "\n" + line(4) + "\n",
            'Line 3: stream "s" is already past number 4')
    refused(line(4)[:-1], "the line ends in the middle of an event")
    refused("\n\n[]\n", "Line 3, column 1: each line must be one event")
    refused(line(4, data="x" * 5000000) + "\n", "exceed max_event_bytes")
    refused(line(4, data="x" * 40000000) + "\n", "see max_event_bytes")
    refused(line(6) + "\n" + line(2**62, stream="t") + "\n",
            'stream "t" continues at an event number that is too large.')
    refused(line(0, stream="$$s", data={"$acl": {"$r": "x" * 3000}}) + "\n",
            "$acl")
    # What stood before the line is written each time.
    answer = target.append("s", {})
    assert answer.headers["location"].endswith("/s/7")
    assert_whole(target)


LATE = [3, 4, 8, *range(5000, 5030), 9000, 9001]  # with gaps, and begins late


def numbers(node, where):
    """Of all events from a page on, along its links until an empty one."""
    found, relation = [], "next" if "backward" in where else "previous"
    while where:
        page = node.request("GET", where + "?embed=rich").json()
        if not page["entries"]:
            break
        found += [e["eventNumber"] for e in page["entries"]][
            ::-1 if relation == "previous" else 1]
        where = next((urllib.parse.urlsplit(link["uri"]).path
                      for link in page["links"]
                      if link["relation"] == relation), None)
    return found


def oldest_page(node, stream):
    links = node.request("GET", f"/streams/{stream}").json()["links"]
    return urllib.parse.urlsplit(next(
        link["uri"] for link in links if link["relation"] == "last")).path


def test_numbers_that_are_missing_stay_missing(target, other, tmp_path):
    lines = "".join(line_of(n, "late") + "\n" for n in LATE)
    (tmp_path / "x").write_text(lines)
    assert take(target, tmp_path / "x") == (
        f"{len(LATE)} events written, 0 lines skipped\n"
        f"{9001 - 3 + 1 - len(LATE)} numbers are missing between these "
        "events and remain unused\n")
    assert f"{len(LATE)} lines skipped" in take(target, tmp_path / "x")
    for node in target, other:
        assert numbers(node, "/streams/late/0/forward/20") == LATE
        assert numbers(node, "/streams/late/6000/forward/1") == LATE[-2:]
        assert numbers(node, "/streams/late/head/backward/7") == LATE[::-1]
        assert numbers(node, "/streams/late/4999/backward/7") == LATE[2::-1]
        assert node.request("GET", "/streams/late/7").status == 404
        page = node.request("GET", "/streams/late/5/forward/9?type=t",
                            headers={"Accept": "application/x-ndjson"})
        assert [json.loads(line)["number"] for line in
                page.body.splitlines()] == LATE[2:11]
        with Feed(node, "/streams/late") as feed:
            assert [m.id for m in feed.events(len(LATE))] == LATE
        answer = node.append("late", {})
        assert answer.headers["location"].endswith("/late/9002")
        assert_whole(node)
        if node is target:
            (tmp_path / "y").write_text("".join(
                line + "\n" for line in
                export(node, "--stream", "late").splitlines()[:-1]))
            take(other, tmp_path / "y")
    assert rillctl(config(other), "backup", tmp_path / "b")[0] == 0
    status, said = rillctl(
        config(other), "restore", tmp_path / "b", "--to", tmp_path / "r")
    assert status == 0, said


@pytest.mark.parametrize("kept", [1, 4010, 4500, 8995])
def test_a_gap_goes_when_what_is_before_it_goes(target, kept, tmp_path):
    stream = f"gaps-{kept}"
    (tmp_path / "x").write_text(
        "".join(line_of(n, stream) + "\n" for n in LATE))
    take(target, tmp_path / "x")
    post(target, f"{stream}/metadata", f'{{"$maxCount": {kept}}}',
         "application/json")
    left = [n for n in LATE if n > 9001 - kept]
    assert numbers(target, oldest_page(target, stream)) == left
    assert rillctl(config(target), "scavenge")[0] == 0
    assert numbers(target, oldest_page(target, stream)) == left
    assert [json.loads(line)["number"] for line in export(
        target, "--stream", stream).splitlines()][:-1] == left
    assert_whole(target)
    assert "lines skipped" in take(target, tmp_path / "x")


def test_events_are_found_by_their_age_across_gaps(target, tmp_path):
    now = datetime.datetime.now(datetime.timezone.utc)
    (tmp_path / "x").write_text("".join(line_of(
        n, "aged", created=f"{2000 if n < 5010 else now.year}-01-01T00:00:00"
        ".0000000Z") + "\n" for n in LATE))
    take(target, tmp_path / "x")
    post(target, "aged/metadata", f'{{"$maxAge": {400 * 86400}}}',
         "application/json")
    left = [n for n in LATE if n >= 5010]
    assert numbers(target, oldest_page(target, "aged")) == left
    assert numbers(target, "/streams/aged/head/backward/5") == left[::-1]
    with Feed(target, "/streams/aged") as feed:
        assert [m.id for m in feed.events(len(left))] == left


def test_both_events_with_one_id_are_kept(target, other, tmp_path):
    """Such as Event Store writes when a repeat comes late."""
    ids = [str(uuid.uuid4()) for _ in range(3)]
    ids = [ids[0], ids[1], ids[0], ids[2], ids[0]]
    (tmp_path / "x").write_text("".join(
        line_of(n, "double", id=i, data=n) + "\n" for n, i in enumerate(ids)))
    assert "5 events written" in take(target, tmp_path / "x")
    assert "5 lines skipped" in take(target, tmp_path / "x")
    export(target, "--stream", "double", str(tmp_path / "y"))
    take(other, tmp_path / "y")
    for node in target, other:
        events = [json.loads(line) for line in export(
            node, "--stream", "double").splitlines()]
        assert [(e["id"], e["data"]) for e in events] == \
            [(i, n) for n, i in enumerate(ids)]
        answer = node.append("double", {}, event_id=ids[0])
        assert answer.headers["location"].endswith("/double/0")
        assert_whole(node)
    post(target, "double/metadata", '{"$maxCount": 1}', "application/json")
    assert rillctl(config(target), "scavenge")[0] == 0
    assert_whole(target)
    assert "5 lines skipped" in take(target, tmp_path / "x")
    delete(target, "double", **{"ES-HardDelete": "true"})
    assert rillctl(config(target), "scavenge")[0] == 0
    assert_whole(target)


def test_accounts_that_share_their_rights_are_taken_and_named(
        target, tmp_path):
    """An export of a store that has such from before must come back whole."""
    streams = ["$user-eve", "$user-EVE"]
    (tmp_path / "x").write_text(
        "".join(line_of(0, stream=s) + "\n" for s in streams))
    told = take(target, tmp_path / "x")
    assert "2 events written" in told
    assert '"$user-EVE" is an account whose login differs' in told
    assert '"$user-eve" is' not in told
    assert "is an account" not in take(target, tmp_path / "x")


def test_an_administrator_reads_the_same_lines_over_http(source):
    def ask(where, headers=ADMIN):
        return source.request("GET", where, headers=headers)

    lines, end = b"", None
    for where in ("/admin/export/streams", "/admin/export/0",
                  "/admin/export/groups"):
        while where:
            answer = ask(where + ("&" if "?" in where else "?") + "links=marked")
            assert answer.status == 200, answer.body
            lines += answer.body
            end = answer.headers.get("es-position", end)
            link = answer.headers.get("link", "<>")
            where = link[1:link.index(">")].removeprefix(source.base)
    assert lines.decode() == export(source)
    assert ask("/admin/export/0", {}).status == 401
    assert ask("/admin/export/x").status == 400
    answer = ask(f"/admin/export/{end}", {**ADMIN, "ES-LongPoll": "1"})
    assert answer.status == 200 and answer.body == b""


def saved(lines, encoding="utf-8", end="\n", blanks="", last="\n"):
    """The lines as an editor leaves them."""
    return (end.join([*lines[:1], *([blanks] if blanks else []), *lines[1:]]) +
            last).encode(encoding)


@pytest.mark.parametrize("how", [
    {"encoding": "utf-8-sig"}, {"end": "\r\n", "last": "\r\n"}, {"last": ""},
    {"last": "\n\n \r\n"}, {"blanks": "\t"}, {"encoding": "utf-16"},
    {"encoding": "utf-16-be"}, {"encoding": "utf-16", "last": ""},
    {"encoding": "utf-8-sig", "end": "\r\n", "last": ""}], ids=str)
def test_a_file_that_an_editor_has_touched_is_read(target, how, tmp_path):
    stream = f"edited-{uuid.uuid4().hex}"
    lines = [line_of(n, stream, data={"said": f"{n} äü \U0001f600"})
             for n in range(3)]
    (tmp_path / "x").write_bytes(saved(lines, **how))
    assert take(target, tmp_path / "x") == \
        "3 events written, 0 lines skipped\n"
    (tmp_path / "y").write_bytes(saved(lines))
    assert "3 lines skipped" in take(target, tmp_path / "y")
    answer = target.request("GET", f"/streams/{stream}/2",
                            headers={"Accept": "application/json"})
    assert answer.json() == {"said": "2 äü \U0001f600"}


def test_utf_16_is_read_wherever_it_is_divided(target):
    """It comes through a pipe, a few bytes at a time."""
    stream = f"divided-{uuid.uuid4().hex}"
    text = saved([line_of(0, stream, data="\U0001f600ü")], "utf-16")
    command = [BUILD / "store/rillctl", "--config", config(target), "import"]
    with subprocess.Popen(command, stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as running:
        for at in range(0, len(text), 3):
            running.stdin.write(text[at:at + 3])
            running.stdin.flush()
        running.stdin.close()
        assert b"1 events written" in running.stdout.read()
    answer = target.request("GET", f"/streams/{stream}/0",
                            headers={"Accept": "application/json"})
    assert answer.json() == "\U0001f600ü"


def test_an_event_needs_neither_time_nor_flags(target, tmp_path):
    stream, before = f"plain-{uuid.uuid4().hex}", time.time()
    events = [{"stream": stream, "number": n, "id": str(uuid.uuid4()),
               "type": "t", "data": data} for n, data in
              enumerate([{"a": 1}, 42, None])]
    (tmp_path / "x").write_text("\n".join(map(json.dumps, events)))
    assert "3 events written" in take(target, tmp_path / "x")
    entries = target.request(
        "GET", f"/streams/{stream}?embed=body").json()["entries"]
    assert [(e["isJson"], e.get("data")) for e in reversed(entries)] == [
        (True, '{"a": 1}'), (True, "42"), (False, None)]
    for entry in entries:
        updated = datetime.datetime.fromisoformat(entry["updated"][:19] +
                                                  "+00:00").timestamp()
        assert before - 1 <= updated <= time.time()


@pytest.mark.parametrize("change, sentence", [
    (lambda text: text.replace('"type"', '"eventType"'),
     'Line 1, column 115: unknown member "eventType"; an event has stream'),
    (lambda text: text.replace('"type": "t", ', ""),
     'Line 1, column 1: the event is missing "type".'),
    (lambda text: text.replace('"data"', "'data'"), "must be in double quotes"),
    (lambda text: text.replace(', "id"', ',\n"id"'),
     "each event must be on one line"),
    (lambda text: f"[{text}]", "Line 1, column 1: each line must be one event"),
    (lambda text: text.replace("1}", '"é"}').encode("latin-1"),
     "the bytes here are not UTF-8; they look like Latin-1"),
    (lambda text: gzip.compress(text.encode()),
     "The input cannot be read: the data is compressed with gzip; decompress it first."),
    (lambda text: text.encode("utf-32"), "the text is UTF-32, but must be UTF-8."),
    (lambda text: text.encode("utf-16")[:-1], "in the middle of a character"),
], ids=range(9))
def test_what_is_no_line_is_refused_with_its_cause(
        target, change, sentence, tmp_path):
    stream = f"refused-{uuid.uuid4().hex}"
    wrong = change(line_of(0, stream))
    (tmp_path / "x").write_bytes(
        wrong.encode() if isinstance(wrong, str) else wrong)
    assert sentence in take(target, tmp_path / "x", status=65)
    assert target.request("GET", f"/streams/{stream}").status == 404


def test_nothing_is_scavenged_while_an_export_is_made(source):
    """It is stopped in the middle by a pipe that nobody reads."""
    command = [BUILD / "store/rillctl", "--config", config(source), "export"]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as running:
        assert running.stdout.read(1) == b"{"
        status, output = rillctl(config(source), "scavenge")
        assert status == 69 and "An export is in progress" in output
        running.stdout.read()
    assert running.returncode == 0


def test_a_bar_is_drawn_on_a_terminal_only(source, tmp_path):
    command = [str(BUILD / "store/rillctl"), "--config", str(config(source)),
               "export", str(tmp_path / "x")]
    ours, theirs = pty.openpty()
    subprocess.run(command, stderr=theirs, timeout=60, check=True)
    os.close(theirs)
    shown = b""
    try:
        while data := os.read(ours, 4096):
            shown += data
    except OSError:
        pass
    os.close(ours)
    assert b"events\x1b[K" in shown and shown.endswith(b"\r\x1b[K")
    assert export(source, str(tmp_path / "x")) == ""
    assert not (tmp_path / "x.part").exists()


def test_groups_go_on_where_they_were(source, other, tmp_path):
    """Though positions, and numbers in an index, may be others there."""
    names = ["moved-3", "$ce-moved", "$all"]
    for name in names:
        groups.make(source, name, startFrom=-1, maxRetryCount=7,
                    messageTimeoutMilliseconds=1)
    for stream in "moved-1", "moved-2", "moved-3":
        events.fill(source, stream, 4)
    delete(source, "moved-1")
    for name in names:
        taken = groups.take(source, name, 100, ADMIN)
        groups.answer_for(source, name, taken[:1] + taken[2:], headers=ADMIN)
    events.fill(source, "moved-3", 2)
    assert rillctl(config(source), "export", tmp_path / "all")[0] == 0
    take(other, tmp_path / "all")
    for name in names:
        assert groups.info(other, name, ADMIN)["config"]["maxRetryCount"] == 7
        shown = titles(source, name)
        assert len(shown) == 3 and titles(other, name) == shown
    assert take(other, tmp_path / "all").startswith("0 events written")


def titles(node, name):
    answer = node.request("GET", groups.group(name, 100), headers=ADMIN)
    return [entry["title"] for entry in answer.json()["entries"]]
