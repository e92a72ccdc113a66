"""Each way in which readers can get something else here than from the source, and what --verify says of it."""

import json
import re
import signal
import subprocess
import types

import pytest

import chunks
from event_store import EventStore
from events import started
from kurrent import Kurrent
from migration import command, event, migrate, status_of
from node import BUILD, Node, rillctl, wait_until

DIFFERS = 65


@pytest.fixture
def node(tmp_path):
    with started(Node(tmp_path / "node", password_cost=1, scavenge_hours=0)) as new:
        yield new


@pytest.fixture(params=[Kurrent, EventStore], ids=["grpc", "http"])
def old(request):
    with request.param() as store:
        yield store


def fill(old, stream, count):
    for number in range(count):
        old.append(**event(stream, number, "t", {"n": number}))


def drop(old, stream, *numbers):
    old.scavenge(lambda e: e["streamId"] == stream and e["eventNumber"] in numbers)


def differences(said):
    """What is said of each stream."""
    found = dict(re.findall(r'^"(.*?)" (?:differs; |has )(.*)$', said, re.MULTILINE))
    assert f"streams compared, {len(found)} differ" in said, said
    return found


def test_a_server_s_streams_are_compared_in_both_directions(node, old):
    for stream in "redacted", "shortened", "scavenged", "revived", "misread", "truncated", "counted":
        fill(old, stream, 3)
    fill(old, "holed", 100)
    old.append(**event("revived", old.does["tomb"], "$streamDeleted", b""))
    for stream, metadata in ("misread", {"$tb": 2}), ("truncated", {"$tb": 2}), ("counted", {"$maxCount": 1}):
        old.append(**event("$$" + stream, 0, "$metadata", metadata))
    fill(old, "newest", 1)
    assert not differences(migrate(node, old, "--verify"))

    old.of_stream("redacted")[1]["data"] = "{}"
    drop(old, "shortened", 2)
    drop(old, "scavenged", 0, 1)
    drop(old, "holed", 50)
    drop(old, "revived", old.does["tomb"])
    drop(old, "truncated", 0, 1)  # which nobody could read
    shows = old.shows
    old.shows = lambda e: e["streamId"] == "misread" or shows(e)
    assert differences(migrate(node, old, "--verify", status=DIFFERS)) == {
        "redacted": "event 1 is different here",
        "shortened": "2 events on the source and 3 here; event 2 can be read only here",
        "scavenged": "event 0 can be read only here",
        "holed": "event 50 can be read only here",
        "revived": "it is deleted for good only here",
        "misread": "event 0 is missing here"}


def test_a_stream_that_the_source_has_lost_counts_and_one_of_a_store_in_use_does_not(node):
    with Kurrent() as old:
        fill(old, "lost", 2)
        fill(old, "newest", 1)
        migrate(node, old)
        node.append("own", {})
        assert "Streams that only this store has were not counted" in migrate(node, old, "--verify")
        drop(old, "lost", 0, 1)
        assert list(differences(migrate(node, old, "--verify", status=DIFFERS))) == ["lost"]


def test_what_was_not_selected_is_no_difference(node, old):
    for stream in "ticket-1", "cart-1":
        fill(old, stream, 3)
        old.append(**event("$$" + stream, 0, "$metadata", {"$maxCount": 2}))
    old.append(**event("ticket-1", 3, "t", {}, updated="2026-12-25T00:00:00Z"))
    assert not differences(migrate(node, old, "--verify", "--stream", "ticket-*", "--since", "2026-12-24"))
    assert not differences(migrate(node, old, "--verify", "--stream", "cart-*"))


def test_a_redaction_during_a_followed_move_is_found(node, old):
    fill(old, "customer-7", 1)
    with subprocess.Popen([BUILD / "store/rillctl", *command(node, old, "--follow", "--verify")],
                          stdout=subprocess.PIPE, text=True) as running:
        for stream in "customer-7", "ticket-1", "ticket-2":
            if not old.of_stream(stream):
                fill(old, stream, 1)
            wait_until(lambda name=stream: status_of(node, f"/streams/{name}/0") == 200, 30, "it comes over")
        old.of_stream("customer-7")[0]["data"] = "{}"
        running.send_signal(signal.SIGINT)
        assert list(differences(running.communicate(timeout=60)[0])) == ["customer-7"]
    assert running.returncode == DIFFERS


def test_metadata_that_comes_after_the_copy_has_ended_is_left_to_the_next_run(node):
    with Kurrent() as old:
        fill(old, "ticket-1", 3)
        old.append(**event("$$ticket-1", 0, "$metadata", {"$tb": 1}))
        migrate(node, old)
        read = old.read_stream

        def truncate_and_read(options):
            if options.stream.stream.name == b"ticket-1" and len(old.of_stream("$$ticket-1")) == 1:
                old.append(**event("$$ticket-1", 1, "$metadata", {"$tb": 2}))
            return read(options)

        old.read_stream = truncate_and_read
        said = migrate(node, old, "--verify")
    assert not differences(said) and "1 stream changed on the source after the copy ended" in said


def test_a_folder_s_log_tells_what_its_readers_get(node, tmp_path):
    log = chunks.Folder(tmp_path / "db", chunk_size=4096)
    folder = types.SimpleNamespace(url=log.path)
    written = {stream: log.append(stream, *(chunks.Event() for _ in range(3)))
               for stream in ("scavenged-there", "scavenged-here", "still-hidden")}
    for stream in written:
        log.set_metadata(stream, {"$tb": 2})
    log.complete_chunk()
    log.append("newest", chunks.Event())
    log.flush()
    migrate(node, folder)
    log.scavenge(0, 0, {e.prepare for stream in ("scavenged-there", "still-hidden") for e in written[stream][:2]})
    assert not differences(migrate(node, folder, "--verify"))

    log.set_metadata("scavenged-there", {})
    log.flush()
    assert differences(migrate(node, folder, "--verify", status=DIFFERS)) == {
        "scavenged-there": "event 0 can be read only here, and 1 more differ"}

    assert rillctl(node.data / "run/rill.json", "scavenge")[0] == 0
    log.set_metadata("scavenged-here", {})
    log.flush()
    found = differences(migrate(node, folder, "--verify", status=DIFFERS))
    assert found["scavenged-here"] == "event 0 is missing here, and 1 more differ" and len(found) == 2


def test_a_folder_that_was_rolled_back_lacks_what_is_here(node, tmp_path):
    log = chunks.Folder(tmp_path / "db")
    log.append("ticket-1", chunks.Event())
    end = log.position
    log.append("ticket-2", chunks.Event())
    log.flush()
    migrate(node, types.SimpleNamespace(url=log.path))
    log.truncate(end)
    log.flush()
    log.path.rename(tmp_path / "older")
    assert "ticket-2" in migrate(node, types.SimpleNamespace(url=tmp_path / "older"), "--verify", status=DIFFERS)


def test_a_folder_may_be_copied_in_parts(node, tmp_path):
    """The order of the log is then another here."""
    folder = types.SimpleNamespace(url=tmp_path / "db")
    with chunks.Folder(folder.url) as log:
        for _ in range(3):
            for stream in "ticket-1", "cart-1":
                log.append(stream, chunks.Event())
    migrate(node, folder, "--stream", "cart-*")
    assert not differences(migrate(node, folder, "--verify"))


def test_a_link_that_the_server_wrote_again_is_no_difference(node, tmp_path):
    folder = types.SimpleNamespace(url=tmp_path / "db")
    with chunks.Folder(folder.url) as log:
        tickets = log.append("ticket-1", *(chunks.Event() for _ in range(4)))
        log.append("$ce-ticket", *(chunks.link(tickets[n]) for n in (0, 1, 2, 1, 2, 3)))
    assert not differences(migrate(node, folder, "--verify"))
    newest = node.request("GET", "/streams/%24ce-ticket/5", headers={"Accept": "application/vnd.eventstore.atom+json"})
    assert json.loads(newest.body)["title"] == "3@ticket-1"
