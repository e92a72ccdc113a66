"""What a source does to events after they were copied: it loses, scavenges or erases them."""

import contextlib
import json
import shutil
import signal
import subprocess
import types

import pytest

import migration
from calls import Client, event
from chunks import Event, Folder
from erasing import erase, redacted
from events import ADMIN, started
from kurrent import Kurrent, Refusal
from migration import command, migrate, status_of
from node import BUILD, Node, rillctl, wait_until
from recorded import Log, Recorded
from residue import MARK, files_with_mark

LOGIN = [("authorization", ADMIN["Authorization"])]
CHANGED = "the source's history has changed"
SECRET = json.dumps({"mail": MARK}).encode()


def new_node(path) -> Node:
    return Node(path, password_cost=1, scavenge_hours=0)


@pytest.fixture
def node(tmp_path):
    with started(new_node(tmp_path / "new")) as new:
        yield new


@pytest.fixture(params=["gRPC", "HTTP"])
def rill(tmp_path, request):
    with started(new_node(tmp_path / "former")) as old:
        old.url = f"esdb://{old.host}:{old.port}?tls=false" if request.param == "gRPC" else old.base
        yield old


@pytest.fixture(params=["gRPC", "HTTP"])
def kurrent(request):
    """`source` is how it is read."""
    with Kurrent() as old:
        old.has_atom, old.max_page = True, 500
        old.source = old if request.param == "gRPC" else types.SimpleNamespace(url=old.base)
        yield old


def client(node: Node) -> Client:
    return Client(f"{node.host}:{node.port}")


def append(node: Node, stream: str, count: int = 1, data: bytes = b"{}", **more) -> None:
    with client(node) as c:
        c.append(stream, *(event(data, **more) for _ in range(count)), headers=LOGIN)


def set_metadata(node: Node, stream: str, document: dict) -> None:
    append(node, "$$" + stream, data=json.dumps(document).encode(), kind="$metadata")


def events(node: Node, stream: str | None) -> list:
    with client(node) as c:
        return [m.event.event for m in c.read(stream, headers=LOGIN) if m.HasField("event")]


def numbers(node: Node, stream: str) -> list[int]:
    return [each.number for each in events(node, stream)]


def has_secret(node: Node) -> list[bytes]:
    """The streams that have it, hidden or not."""
    return [each.stream.name for each in events(node, None) if each.data == SECRET]


def run(node: Node, *words: str) -> str:
    status, said = rillctl(node.data / "run/rill.json", *words)
    assert status == 0, said
    return said


def add(old: Kurrent, stream: str, *numbers_: int, data: object = None) -> None:
    for number in numbers_:
        old.append(**migration.event(stream, number, "$metadata" if stream[0] == "$" else "t", data or {}))


@contextlib.contextmanager
def following(node: Node, old):
    with subprocess.Popen([BUILD / "store/rillctl", *command(node, old, "--follow")], text=True,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as running:
        try:
            yield running
        finally:
            running.kill()


def arrives(node: Node, stream: str, number: int = 0) -> None:
    wait_until(lambda: status_of(node, f"/streams/{stream}/{number}") == 200, 30, f"{stream} arrives")


def save(node: Node) -> None:
    node.stop()
    shutil.copytree(node.data, f"{node.data}.saved", symlinks=True, ignore=shutil.ignore_patterns("*.socket"))
    node.start()


def roll_back(node: Node) -> None:
    node.stop()
    shutil.rmtree(node.data)
    shutil.move(f"{node.data}.saved", node.data)
    node.start()


def test_a_rill_that_is_rolled_back_ends_the_follower_and_later_runs(node, rill):
    append(rill, "order-1")
    save(rill)
    append(rill, "lost-1", 5)
    with following(node, rill) as running:
        arrives(node, "lost-1", 4)
        running.send_signal(signal.SIGSTOP)
        roll_back(rill)
        append(rill, "order-2", 20)
        running.send_signal(signal.SIGCONT)
        assert CHANGED in running.communicate(timeout=60)[0]
    assert running.returncode == 65
    assert '"diverged":true' in migrate(node, rill, "--json", status=65)
    assert numbers(node, "order-2") == []


def test_another_event_at_the_last_position_is_noticed(node, kurrent):
    add(kurrent, "lost-1", 0)
    migrate(node, kurrent.source)
    kurrent.events[-1] = kurrent.events[-1][0], migration.event("other-1", 0, "t", {})
    add(kurrent, "other-1", 1)
    assert CHANGED in migrate(node, kurrent.source, status=65)
    assert numbers(node, "other-1") == []


def test_an_event_that_a_failover_has_truncated_is_not_taken_for_scavenged(node, kurrent):
    """The new leader's epoch, which is no event, takes its place."""
    add(kurrent, "order-1", 2)
    migrate(node, kurrent.source)
    kurrent.events.pop()
    add(kurrent, "other-1", 0)
    assert 'event 2 of "order-1" is gone' in migrate(node, kurrent.source, status=65)


def test_a_new_event_below_the_checkpoint_is_noticed(node, kurrent):
    """Only statistics are lost, so nothing that was copied is missing."""
    add(kurrent, "$stats-0.0.0.0:2113", 100, 101)
    migrate(node, kurrent.source)
    kurrent.events[-2:] = [(kurrent.events[-2][0], migration.event("other-1", 0, "t", {}))]
    add(kurrent, "other-2", 0)
    assert 'event 0 of "other-1" is new' in migrate(node, kurrent.source, status=65)


def test_a_last_event_that_is_scavenged_is_no_change(node, kurrent):
    add(kurrent, "session-1", 0)
    migrate(node, kurrent.source)
    add(kurrent, "$$session-1", 0, data={"$tb": 1})
    kurrent.scavenge(lambda e: e["streamId"] == "session-1")
    assert "1 events written" in migrate(node, kurrent.source)


def test_a_member_that_lags_for_a_moment_is_waited_for(node):
    with Kurrent() as old:
        add(old, "order-1", 2)
        migrate(node, old)
        last, read_stream = old.events.pop(), old.read_stream

        def catch_up(options):
            answer = list(read_stream(options))
            if last not in old.events:
                old.events.append(last)
            return answer

        old.read_stream = catch_up
        migrate(node, old)
        assert last in old.events


def test_an_invalid_position_ends_the_follower(node):
    def refuse(options):
        raise Refusal(2, "Unexpected ReadAllResult: InvalidPosition")

    with Kurrent() as old, following(node, old) as running:
        add(old, "order-1", 2)
        arrives(node, "order-1", 2)
        old.read_all = refuse
        assert "does not know the position" in running.communicate(timeout=60)[0]
    assert running.returncode == 65


def test_another_address_does_not_hide_a_rollback(node):
    with Kurrent() as old:
        add(old, "lost-1", 0)
        migrate(node, old)
        old.events[-1] = old.events[-1][0], migration.event("other-1", 0, "t", {})
        renamed = types.SimpleNamespace(url=old.url.replace("127.0.0.1", "localhost"))
        assert CHANGED in migrate(node, renamed, status=65)


def test_a_server_continues_its_folder_only_with_the_same_history(node, tmp_path):
    folder, log = Folder(tmp_path / "db"), Log()
    for each in folder.append("order-1", Event(), Event(), Event()):
        log.add(each.stream, each.type, {}, id=str(each.id), commit=each.commit, prepare=each.prepare)
    folder.flush()
    run(node, "migrate", folder.path)
    log.end = folder.position
    log.add("order-1", data={})
    with Recorded([*log[:2], {**log[2], "id": log[3]["id"]}]) as old:
        assert CHANGED in migrate(node, old, status=65)
    with Recorded(log) as old:
        assert "1 events written, 0 already present" in migrate(node, old)


def test_erasures_follow_while_it_runs_and_between_runs(node, rill):
    for stream in "one-1", "whole-1", "kept-1":
        append(rill, stream, 2, SECRET)
    append(rill, "tagged-1", 2, SECRET, metadata=b'{"$tags": ["customer:7"]}')
    set_metadata(rill, "whole-1", {"$tb": 1})
    with following(node, rill):
        arrives(node, "tagged-1", 1)
        erase(rill, stream="one-1", number=1)
        wait_until(lambda: numbers(node, "$erasures"), 30, "the record arrives")
        assert redacted(node, "one-1") == [1]
    erase(rill, stream="whole-1")
    erase(rill, tag="customer:7")
    append(rill, "whole-1", 1, SECRET)
    said = migrate(node, rill, "--verify")
    assert "4 events were erased" in said and "rillctl purge" in said
    assert has_secret(node) == has_secret(rill) == [b"one-1", b"kept-1", b"kept-1", b"whole-1"]
    run(node, "verify")


def test_the_sources_purge_does_not_count_here(node, rill):
    """It has scavenged the erased event, so that nothing there tells which it was."""
    append(rill, "tagged-1", 1, SECRET, metadata=b'{"$tags": ["customer:7"]}')
    migrate(node, rill)
    erase(rill, tag="customer:7")
    set_metadata(rill, "tagged-1", {"$tb": 1})
    run(rill, "scavenge")
    migrate(node, rill)
    assert has_secret(node) == []
    assert "complete" not in rillctl(node.data / "run/rill.json", "purge-status")[1]
    run(node, "purge")
    assert not files_with_mark(node.data)


def test_what_a_rill_has_scavenged_stays_away_when_limits_are_lifted(node, rill):
    limits = {"truncated-1": {"$tb": 3}, "counted-1": {"$maxCount": 2}, "twice-1": {"$tb": 3}}
    for stream in *limits, "retained-1", "spared-1":
        append(rill, stream, 5)
    migrate(node, rill)
    for stream, document in limits.items():
        set_metadata(rill, stream, document)
    set_metadata(rill, "twice-1", {"$tb": 3})
    append(rill, "$settings", data=b'{"$categoryRetention": {"retained": {"$maxCount": 2}}}')
    run(rill, "scavenge")
    set_metadata(rill, "twice-1", {})
    run(rill, "scavenge")  # which takes the metadata that had the limit
    set_metadata(rill, "spared-1", {"$tb": 3})
    for stream in "truncated-1", "counted-1", "spared-1":
        set_metadata(rill, stream, {})
    append(rill, "$settings")
    assert "12 events were removed" in migrate(node, rill)
    for stream in *limits, "retained-1":
        assert numbers(node, stream) == numbers(rill, stream) == [3, 4]
    assert numbers(node, "spared-1") == [0, 1, 2, 3, 4]
    run(node, "verify")


def test_holes_that_a_scavenge_has_left_are_made_here_too(node, kurrent):
    add(kurrent, "holed-1", *range(40))
    add(kurrent, "$$holed-1", 0, data={"$tb": 39})
    migrate(node, kurrent.source)
    kurrent.scavenge(lambda e: e["streamId"] == "holed-1" and 2 <= e["eventNumber"] < 38)
    add(kurrent, "$$holed-1", 1, data={"$tb": 1})
    migrate(node, kurrent.source)
    assert numbers(node, "holed-1") == [1, 38, 39]
    run(node, "verify")


def test_an_event_that_is_only_hidden_again_is_kept(node):
    with Kurrent() as old:
        add(old, "kept-1", 0, 1, 2)
        add(old, "$$kept-1", 0, data={"$tb": 2})
        migrate(node, old)
        old.max_page = 2  # one new event in each: the limit is lifted, and later set again
        add(old, "$$kept-1", 1, data={"$tb": 0})
        add(old, "$$kept-1", 2, data={"$tb": 2})
        migrate(node, old)
        add(old, "$$kept-1", 3, data={"$tb": 0})
        migrate(node, old)
    assert numbers(node, "kept-1") == [0, 1, 2]


def test_an_event_that_is_scavenged_only_here_fails_the_move_while_the_source_shows_it(node, kurrent):
    add(kurrent, "shown-1", 0, 1, 2)
    add(kurrent, "$$shown-1", 0, data={"$tb": 2})
    migrate(node, kurrent.source)
    run(node, "scavenge")
    add(kurrent, "$$shown-1", 1, data={"$tb": 1})
    for _ in range(2):
        assert 'event 1 of "shown-1" has been scavenged here' in migrate(node, kurrent.source, status=65)
    add(kurrent, "$$shown-1", 2, data={"$tb": 2})
    migrate(node, kurrent.source)
