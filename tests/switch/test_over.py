"""rillctl switch over: nothing is missed, and whatever goes wrong before the opening, the node goes on following."""

import contextlib
import itertools
import json
import os
import signal
import threading
from collections.abc import Callable, Iterator

import grpc
import pytest

import kurrentdb_proxy
import projection_calls
from calls import NOTHING, STREAMS, event, events_of, pb
from connectors import Connector, receiver
from group_calls import GROUPS, numbers
from node import rillctl, wait_until
from old_server import LaunchedNode, OldServer
from switching import SECONDS, NewNode, await_event

__all__ = ["receiver"]

DATAERR, TEMPFAIL = 65, 75
CONNECTORS = "/eventstore.connectors.v1.Connectors"


def write(server: LaunchedNode, stream: str, *ns: int) -> None:
    server.client.append(stream, *(event(json.dumps({"n": n}).encode(), "Noted") for n in ns))


def record(server: LaunchedNode, stream: str, kind: str, data: object, metadata: object = None) -> None:
    server.client.append(stream, event(json.dumps(data).encode(), kind, json.dumps(metadata or {}).encode()))


def read(server: LaunchedNode, stream: str) -> list[int]:
    return [json.loads(data)["n"] for data in events_of(server.client.read(stream))]


def positions(server: LaunchedNode, stream: str) -> list[int]:
    return [each.event.event.commit for each in server.client.read(stream) if each.HasField("event")]


def groups(server: LaunchedNode) -> set[bytes]:
    return {each.group for each in server.client.list()}


def assert_follows(new: NewNode, old: OldServer, stream: str = "later") -> None:
    """It refuses writes, and new events keep their positions."""
    with pytest.raises(grpc.RpcError):
        write(new, stream, 0)
    write(old, stream, 1)
    await_event(new, stream)
    assert positions(new, stream) == positions(old, stream)


@contextlib.contextmanager
def writing(server: LaunchedNode, stream: str) -> Iterator[None]:
    is_done = threading.Event()

    def run() -> None:
        for n in itertools.count():
            write(server, stream, n)
            if is_done.wait(0.05):
                return

    writer = threading.Thread(target=run)
    writer.start()
    try:
        yield
    finally:
        is_done.set()
        writer.join()


def before_opening(old: OldServer, new: NewNode, action: Callable[[], object], group: bytes = b"billing") -> None:
    """Once, while the switch compares the groups that it has brought."""
    usual = old.proxy.handlers[GROUPS + "List"]

    def hook(call):
        if group in groups(new):
            old.proxy.handlers[GROUPS + "List"] = usual
            action()
        return usual(call)

    old.proxy.handlers[GROUPS + "List"] = hook


def test_one_command_brings_events_and_groups_and_opens(old, new):
    write(old, "order-1", *range(5))
    old.client.create("order-1", stored_least=1, stored_most=1)
    old.client.create(None, "orders", wanted=pb.FilterOptions(stream=pb.Expression(prefixes=[b"order-"]), usual=NOTHING))
    with old.client.consume("order-1") as consumer:
        first, second, third = consumer.take(3)
        consumer.ack(first, third)
        consumer.nack("PARK", second)
        wait_until(lambda: old.client.info("order-1").processed == "2", SECONDS, "the group has a checkpoint")

    assert "Switched" in new.switch("over", old.url)

    assert new.status()["phase"] == "mirroring"
    assert positions(new, "order-1") == positions(old, "order-1")
    write(new, "order-1", 5)
    with new.client.consume("order-1") as consumer:
        assert numbers(consumer.take(3)) == [3, 4, 5]
        new.client.empty_parked("ReplayParked", "order-1")
        assert numbers(consumer.take()) == [1]
    with new.client.consume(None, "orders") as consumer:
        assert numbers(consumer.take(6)) == list(range(6))
    await_event(old, "order-1", 5)
    assert "Already switched" in new.switch("over")
    assert "Already switched" in new.switch("over", old.url)


def test_a_server_in_use_is_named_and_nothing_changes(old, new):
    write(old, "order-1", 0)
    old.client.create("order-1")
    assert "follows no server" in new.switch("over", status=DATAERR)
    with writing(old, "busy-1"), old.client.consume("order-1").begin():
        plan = new.switch("over", old.url, "--dry-run")
        assert new.status()["phase"] == "none" and read(new, "order-1") == []
        refusal = new.switch("over", old.url, "--timeout", "0", "--force", status=TEMPFAIL)
    for said in plan, refusal:
        assert 'still written: "busy-1"' in said
        assert 'still consumed: group "billing" of "order-1"' in said
    assert 'group "billing" of "order-1" comes with its progress' in plan and "writers would wait about" in plan
    assert groups(new) == set()
    assert_follows(new, old)


def test_a_write_just_before_the_opening_is_not_lost(old, new):
    write(old, "order-1", 0)
    old.client.create("order-1")
    before_opening(old, new, lambda: write(old, "order-1", 1))
    assert "was written meanwhile" in new.switch("over", old.url, "--no-way-back")
    assert read(new, "order-1") == [0, 1]
    assert new.status()["phase"] == "none"
    assert "Already switched" in new.switch("over", old.url)


@pytest.mark.parametrize("how", [signal.SIGKILL, signal.SIGINT], ids=["kill", "interrupt"])
def test_a_repeat_has_the_groups_as_they_are_by_then(old, new, how):
    write(old, "order-1", 0, 1)
    old.client.create("order-1", "gone")
    before_opening(old, new, lambda: command.send_signal(how), group=b"gone")
    with new.begin("over", old.url) as command:
        said = command.communicate(timeout=SECONDS)[0]
    assert command.returncode == (TEMPFAIL if how == signal.SIGINT else -how), said
    assert_follows(new, old)

    old.client.remove("order-1", "gone")
    old.client.create("order-1", "fresh")
    new.switch("over")
    assert groups(new) == {b"fresh"}


def test_an_event_that_does_not_fit_blocks_unless_forced(old, start_server):
    new = start_server(NewNode, max_event_bytes=2000)
    old.client.append("large-1", event(bytes(3000), json=False))
    write(old, "order-1", 0)
    assert "in the way: 1 event cannot be copied" in new.switch("over", old.url, "--dry-run", status=DATAERR)
    assert "not switched" in new.switch("over", old.url, status=DATAERR)
    assert "switched by --force" in new.switch("over", "--force", "--no-way-back", status=DATAERR)
    write(new, "order-1", 1)
    assert read(new, "order-1") == [0, 1]


def test_it_names_what_is_left_to_a_person(old, new):
    write(old, "order-1", 0, 1)
    write(old, "gone-1", 0)
    old.client.create("order-1", stored_least=1, stored_most=1)
    assert rillctl(new.config, "migrate", old.url, "--groups")[0] == 0
    with new.client.consume("order-1") as consumer:
        consumer.ack(*consumer.take(2))
        wait_until(lambda: new.client.info("order-1").processed == "1", SECONDS, "the group has a checkpoint")
    old.client.delete("gone-1", method="Tombstone")
    old.scavenge()
    assert "switch finish --force" in new.switch("over", old.url, status=DATAERR)

    new.switch("finish", "--force")
    new.client.remove("order-1")
    assert "rillctl scavenge" in new.switch("over", old.url)
    with new.client.consume("order-1") as consumer:
        assert numbers(consumer.take(2)) == [0, 1]


def emitting(name: str) -> str:
    return f"fromStream('order-1').when({{Noted: (s, e) => {{ emit('{name}.out', 'Made', {{n: e.data.n}}) }}}})"


def write_kurrentdbs_projections(old: OldServer) -> None:
    """Both have emitted for three events, and have a checkpoint at the first."""
    write(old, "order-1", 0, 1, 2)
    for number, name in enumerate(["runs", "rests"]):
        old.client.append("$projections-$all", event(name.encode(), "$ProjectionCreated", json=False))
        record(old, f"$projections-{name}", "$ProjectionUpdated", {
            "handlerType": "JS", "query": emitting(name), "mode": "Continuous", "enabled": name == "runs",
            "emitEnabled": True, "epoch": -1, "version": 0, "projectionSubsystemVersion": 4})
        tags = [{"$v": f"{number}:-1:0:4", "$s": {"order-1": n}} for n in range(3)]
        record(old, f"$projections-{name}-checkpoint", "$ProjectionCheckpoint", [{}], tags[0])
        for n, tag in enumerate(tags):
            record(old, f"{name}.out", "Made", {"n": n}, tag)
    write(old, "order-1", 3)


def test_projections_resume_here_without_repeating_or_missing(old, start_server):
    new = start_server(NewNode, "--run-projections=All")
    write_kurrentdbs_projections(old)
    said = new.switch("over", old.url)
    assert 'projection "runs" runs here' in said and 'projection "rests" stays stopped' in said
    write(new, "order-1", 4)
    await_event(new, "runs.out", 4)
    assert read(new, "runs.out") == [0, 1, 2, 3, 4]
    assert read(new, "rests.out") == [0, 1, 2]


def test_a_repeat_completes_a_switch_that_died_at_the_opening(old, start_server):
    """The command dies of the first line that it prints after the groups' summary."""
    new = start_server(NewNode, "--run-projections=All")
    write_kurrentdbs_projections(old)
    old.client.create("order-1")
    usual, said = old.proxy.handlers[STREAMS + "Read"], bytearray()

    def hang_up(call):
        with contextlib.suppress(BlockingIOError, ValueError):
            said.extend(os.read(command.stdout.fileno(), 65536))
        if b"groups compared" in said:
            command.stdout.close()
        return usual(call)

    with new.begin("over", old.url, "--no-way-back") as command:
        os.set_blocking(command.stdout.fileno(), False)
        old.proxy.handlers[STREAMS + "Read"] = hang_up
        assert command.wait(SECONDS) == -signal.SIGPIPE, said
    old.stop()
    write(new, "order-1", 4)
    assert "`rillctl switch over` is no longer running" in new.switch("status", status=TEMPFAIL)
    assert 'projection "runs" runs here' in new.switch("over")
    await_event(new, "runs.out", 4)
    assert new.status()["isWell"]


def test_a_rills_indexes_keep_their_numbers_up_to_the_last_event(start_server):
    old, new = start_server(LaunchedNode), start_server(NewNode)
    with new.begin("over", old.url, "--no-way-back") as command:
        with writing(old, "order-1"):
            next(line for line in command.stdout if line.startswith("Ready"))
            write(old, "order-2", 0, 1)
        assert command.wait(SECONDS) == 0, command.stdout.read()
    assert events_of(new.client.read("$ce-order")) == events_of(old.client.read("$ce-order"))
    assert positions(new, "order-2") == positions(old, "order-2")


def test_projections_need_the_projector(old, start_server):
    new = start_server(NewNode, "--no-projector")
    write_kurrentdbs_projections(old)
    assert "rill-projector does not run" in new.switch("over", old.url, status=DATAERR)
    assert_follows(new, old)


@pytest.mark.parametrize("kind", [OldServer, LaunchedNode], ids=["disguised", "by_http"])
def test_a_rills_projections_go_on_running_on_both(start_server, tmp_path, kind):
    old, new = start_server(kind, "--run-projections=All"), start_server(NewNode, "--run-projections=All")
    write(old, "order-1", 0, 1)
    projection_calls.create(old.client, "runs", emitting("runs"), emits=True)
    await_event(old, "runs.out", 1)
    (tmp_path / "password").write_text("changeit\n")
    by_http = old.base, "--user", "admin", "--passfile", tmp_path / "password"
    said = new.switch("over", *([old.url] if kind is OldServer else by_http))
    assert ("The way back needs gRPC" in said) == (kind is LaunchedNode)
    write(new, "order-1", 2)
    await_event(new, "runs.out", 2)
    assert read(new, "runs.out") == [0, 1, 2]
    assert projection_calls.statistics(old.client, name="runs")[0].status.startswith(b"Running")


def test_a_connector_runs_on_one_side_at_a_time(start_server, receiver, monkeypatch):
    monkeypatch.setattr(kurrentdb_proxy, "PATHS", kurrentdb_proxy.PATHS | {
        CONNECTORS + call for call in ("QueryService/List", "CommandService/Stop", "CommandService/Start")})
    old, new = start_server(OldServer), start_server(NewNode)
    there = Connector(old, "hook").create(receiver.settings).start()
    for what in "created", "activating":
        record(old, "$connectors/hook", f"$conn-mngt-connector-{what}", {"settings": there.do("GET", "/settings")["settings"]})
    write(old, "hook-1", 0)
    there.await_status(delivered=1)
    record(old, "$connectors/hook/checkpoints", "$conn-ctrl-checkpoint", {"logPosition": str(positions(old, "hook-1")[0])})
    old.client.create("order-1")

    before_opening(old, new, lambda: command.send_signal(signal.SIGINT))
    with new.begin("over", old.url) as command:
        assert 'connector "hook" runs on the old server again' in command.communicate(timeout=SECONDS)[0]
    there.await_status(state="CONNECTOR_STATE_RUNNING")

    old.client.create("order-1", "second")
    before_opening(old, new, lambda: command.kill(), group=b"second")
    with new.begin("over") as command:
        assert command.wait(SECONDS) == -signal.SIGKILL
    assert "hook: stopped on the old server" in new.try_switch("status")[1]
    write(old, "hook-1", 1)

    assert 'connector "hook" resumes where it was' in new.switch("over")
    write(new, "hook-1", 2)
    assert receiver.data(3) == [{"n": 0}, {"n": 1}, {"n": 2}]
    assert there.status["state"] == "CONNECTOR_STATE_STOPPED"


def test_a_rills_connector_comes_with_its_position(start_server, receiver):
    old, new = start_server(LaunchedNode), start_server(NewNode)
    there = Connector(old, "hook").create(receiver.settings).start()
    write(old, "hook-1", 0)
    there.await_status(delivered=1)
    assert "rillctl connectors start hook" in new.switch("over", old.url, "--no-way-back")
    assert there.status["state"] == "CONNECTOR_STATE_STOPPED"
    write(new, "hook-1", 1)
    Connector(new, "hook").start()
    assert receiver.data(2) == [{"n": 0}, {"n": 1}]


def test_default_accounts_are_no_loss_if_the_old_server_had_no_events(start_server):
    """The mirror then starts before them, and the move has given them new numbers."""
    old, new = start_server(LaunchedNode), start_server(NewNode)
    new.switch("over", old.url)
    assert "$user-" not in new.switch("back")
