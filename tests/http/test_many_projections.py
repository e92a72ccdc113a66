"""Projections made and tried at the same time, and those with many partitions."""

import json
import os
import socket
from concurrent.futures import ThreadPoolExecutor

from events import ADMIN, event, new_name, set_metadata, write
from node import Node, wait_until
from projections import COUNT, SECONDS, as_projector, await_state, command, data_of, make, state, status, try_out
from sse import Feed


def test_twelve_can_be_made_at_the_same_time(projecting):
    stream, names = new_name(), [new_name() for _ in range(12)]
    projecting.append(stream, {})
    with ThreadPoolExecutor(len(names)) as pool:
        answers = pool.map(lambda name: make(
            projecting.once, name, f"fromStream('{stream}')" + COUNT), names)
        assert [answer.status for answer in answers] == [201] * 12
    for name in names:
        await_state(projecting, name, {"n": 1})


def test_four_dry_runs_can_be_asked_for_at_the_same_time(projecting):
    stream = new_name()
    projecting.append(stream, {})
    with ThreadPoolExecutor(4) as pool:
        answers = list(pool.map(
            lambda _: try_out(projecting.once, f"fromStream('{stream}')" + COUNT), range(4)))
    assert [answer.status for answer in answers] == [200] * 4


def test_many_partitions_go_on_from_their_newest_states(projecting):
    """Some have none, and the older states of others lie among those that count."""
    name, stream = new_name(), new_name()
    make(projecting, name, f"fromStream('{stream}').partitionBy(e => e.data.of)" + COUNT)
    counts = {}
    for partitions in (range(300), range(0, 300, 3), range(400)):
        assert command(projecting, name, "disable").status == 200
        write(projecting, stream, [event({"of": f"p/{n}"}) for n in partitions])
        assert command(projecting, name, "enable").status == 200
        counts.update({n: counts.get(n, 0) + 1 for n in partitions})
        last = partitions[-1]
        await_state(projecting, name, {"n": counts[last]}, partition=f"p/{last}")
    for n in range(0, 400, 7):
        assert state(projecting, name, f"p/{n}") == {"n": counts[n]}, n


def await_handled(node: Node, names: list[str], count: int) -> None:
    for name in names:
        wait_until(lambda name=name: status(node, name)["eventsProcessedAfterRestart"] >= count,
                   SECONDS, f"{name} has handled {count}")


def test_projections_that_ignore_an_event_all_report_it(projecting: Node) -> None:
    """Their checkpoints share an append, which must not depend on one that is stopped meanwhile."""
    stream, names = new_name(), [new_name() for _ in range(20)]
    for name in names:
        make(projecting, name, f"fromStream('{stream}').when({{$any() {{}}}})")
    for count in range(1, 5):
        projecting.append(stream, {})
        assert command(projecting, names.pop(), "disable").status == 200
        await_handled(projecting, names, count)
        assert {(each["position"], each["eventsProcessedAfterRestart"], each["progress"])
                for each in (status(projecting, name) for name in names)} == {(f"{stream}: {count - 1}", count, 100)}


def test_tenants_get_each_of_their_events_once(projecting: Node) -> None:
    """Each joins the shared feed of $all while events come, and is updated as it starts."""
    stream, names = new_name(), [new_name() for _ in range(12)]
    for n, name in enumerate(names):
        source = f"fromAll().when({{$any(_, e) {{ if (e.data?.owner === '{name}') emit('{name}', 'seen', e.data.n) }}}})"
        assert make(projecting, name, source, emit="yes").status == 201
        assert projecting.request("PUT", f"/projection/{name}/query?emit=yes", source,
                                  {"Content-Type": "application/javascript", **ADMIN}).status == 200
        write(projecting, stream, [event({"owner": owner, "n": n}) for owner in names])
    for name in names:
        wait_until(lambda name=name: status(projecting, name)["progress"] == 100 and
                   len(data_of(projecting, name)) >= len(names), SECONDS, f"{name} has all")
        assert data_of(projecting, name) == list(range(len(names)))
        assert command(projecting, name, "disable").status == 200


def test_only_the_projector_can_leave_the_systems_streams_out_of_a_feed(projecting: Node) -> None:
    name, key = new_name(), (projecting.data / "store/projector.key").read_text()
    where = "/streams/%24all?after=end&withoutSystem=true"
    with Feed(projecting, where, as_projector(key)) as own, Feed(projecting, where, ADMIN) as other:
        own.caught_up()
        other.caught_up()
        set_metadata(projecting, name, {"$maxCount": 5})
        assert projecting.append(f"${name}", {}, headers=ADMIN).status == 201
        last = other.until(lambda message: (message.data or {}).get("streamId") == f"${name}")[-1]
        seen = own.until(lambda message: message.id >= last.id)
    streams = [message.data["streamId"] for message in seen if message.data]
    assert f"$${name}" in streams and f"${name}" not in streams


def test_asking_whether_the_projector_responds_runs_no_source(projecting: Node) -> None:
    """The node asks every ten seconds, and a source without an owner takes a process."""
    folder = os.open(projecting.data / "store", os.O_RDONLY)
    with socket.socket(socket.AF_UNIX) as client:
        client.settimeout(SECONDS)
        client.connect(f"/proc/self/fd/{folder}/projector.socket")
        os.close(folder)
        client.sendall(b"{}\n")
        assert json.loads(client.makefile().read()) == {}
