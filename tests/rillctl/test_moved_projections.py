"""Projections of a KurrentDB resume where they were.

The scenes write one log, which is moved once.  A scene is a generator: it writes its
part of the log, yields to get the node, and then checks what its projection does.  Its
name is that of its projection and of its category, and it emits to NAME.out.
"""

import os
import shutil
import subprocess
import sys

import pytest

from event_store import TOMB
from events import ADMIN, event, path, started, write
from migration import migrate
from node import BUILD, SOURCE, wait_until
from patient import PatientNode
from projection_log import Projection, ProjectionLog
from projections import SECONDS, await_fault, await_state, command, data_of, quote, state, status
from recorded import GrpcOnly, Recorded

pytestmark = pytest.mark.skipif(not (shutil.which("nodejs") or shutil.which("node")),
                                reason="nodejs is not installed")

SELECTORS = {"stream": "fromStream('NAME-1')", "category": "fromCategory('NAME')",
             "all": "fromAll()", "type": "fromAll()"}
EMIT = "emit('NAME.out', 'Made', {n: e.data.n})"
SCENES = {}


def query(name, selector=SELECTORS["category"], action=EMIT, handler="Noted", end=""):
    """Its state lists the events that it has handled."""
    return (f"{selector}.when({{$init: () => ({{seen: []}}), {handler}: (s, e) => {{"
            f"if (!e.streamId.startsWith('NAME-')) return; s.seen.push(e.data.n); {action}"
            f"}}}}){end}").replace("NAME", name)


def seen(*numbers):
    return {"seen": list(numbers)}


def enable(node, name):
    wait_until(lambda: command(node, name, "enable").status == 200, SECONDS, "it is enabled")


def resume(node, name, *numbers, **more):
    """Enable it, append the last of these events, and wait until it has seen them all."""
    enable(node, name)
    write(node, f"{name}-1", [event({"n": numbers[-1]}, "Noted")])
    await_state(node, name, seen(*numbers), **more)


def emitted(node, name):
    return [data["n"] for data in data_of(node, f"{name}.out")]


def handle(projection, numbers, kind="category"):
    """Write events and what it emitted for them.  Returns the last tag."""
    for n in numbers:
        tag = projection.log.write(f"{projection.name}-1", n)[kind]
        projection.emit(f"{projection.name}.out", {"n": n}, tag)
    return tag


def scene(*variants):
    def add(function):
        for variant in variants or [""]:
            name = f"{function.__name__}_{variant}".rstrip("_")
            SCENES[name] = (function, [variant] if variants else [])
        return function
    return add


@scene(*SELECTORS)
def output_after_the_checkpoint_is_not_repeated(log, name, kind):
    p = Projection(log, name, query(name, SELECTORS[kind], handler="$any" if kind == "all" else "Noted"))
    p.checkpoint(seen(0, 1), handle(p, [0, 1], kind))
    handle(p, [2, 3], kind)
    log.write(f"{name}-1", 4)
    log.scavenge(f"{name}-1", 1)
    node = yield
    assert state(node, name) == seen(0, 1)
    resume(node, name, 0, 1, 2, 3, 4, 5)
    assert emitted(node, name) == [0, 1, 2, 3, 4, 5]


@scene("at_once", "later")
def a_stream_that_is_added_here_is_read_from_its_start(log, name, when):
    log.write(f"{name}-2", 0)
    p = Projection(log, name, query(name, SELECTORS["stream"]), sourceDefinition={"streams": [f"{name}-1"]})
    p.checkpoint(seen(1), handle(p, [1], "stream"))
    handle(p, [2], "stream")
    node = yield
    if when == "later":
        resume(node, name, 1, 2, 3)
    assert node.request("PUT", f"/projection/{name}/query", query(name, "fromStreams('NAME-1', 'NAME-2')"),
                        {"Content-Type": "application/javascript", **ADMIN}).status == 200
    handled = [1, 2, 3, 0, 4] if when == "later" else [1, 0, 2, 4]
    resume(node, name, *handled)
    assert sorted(emitted(node, name)) == sorted(handled)


@scene()
def a_result_that_was_filtered_out_stays_away(log, name):
    p = Projection(log, name, query(name, end=".filterBy(s => s.seen.length > 1)"))
    p.emit(p.stream("checkpoint"), [seen(0)], handle(p, [0]), "$ProjectionCheckpoint")
    node = yield
    assert state(node, name) == seen(0)
    assert node.request("GET", f"/projection/{name}/result", headers=ADMIN).body == b""
    resume(node, name, 0, 1)
    assert node.request("GET", f"/projection/{name}/result", headers=ADMIN).json() == seen(0, 1)


@scene()
def half_written_output_is_completed(log, name):
    handle(Projection(log, name, query(name, action=f"{EMIT}; {EMIT}")), [0])
    node = yield
    resume(node, name, 0, 1)
    assert emitted(node, name) == [0, 0, 1, 1]


@scene()
def a_deleted_target_gets_nothing_again(log, name):
    handle(Projection(log, name, query(name)), [0, 1, 2])
    log.add(f"$${name}.out", "$metadata", {"$tb": TOMB})
    log.scavenge(f"{name}.out", 2)
    node = yield
    resume(node, name, 0, 1, 2, 3)
    assert emitted(node, name) == [3]


@scene("stream", "category", "type")
def events_count_unless_hidden_before_it_started(log, name, kind):
    log.add(f"$${name}-1", "$metadata", {"$maxCount": 1})
    for n in 0, 1:
        log.write(f"{name}-1", n)
    Projection(log, name, query(name, SELECTORS[kind], ""))
    for n in 2, 3:
        log.write(f"{name}-1", n)
    node = yield
    resume(node, name, 1, 2, 3, 4)


@scene()
def events_of_streams_deleted_since_count(log, name):
    log.write(f"{name}-early", 0)
    log.add(f"{name}-early", "$streamDeleted", revision=TOMB)
    Projection(log, name, query(name, action=""))
    log.write(f"{name}-soft", 1)
    log.write(f"{name}-hard", 2)
    log.add(f"$${name}-soft", "$metadata", {"$tb": TOMB})
    log.add(f"{name}-hard", "$streamDeleted", revision=TOMB)
    node = yield
    resume(node, name, 1, 2, 3)


@scene()
def links_to_events_hidden_since_count(log, name):
    Projection(log, name, query(name, SELECTORS["stream"], ""))
    log.link(f"{name}-1", log.add(f"{name}-2", data={"n": 0}))
    log.add(f"$${name}-2", "$metadata", {"$tb": 1})
    node = yield
    resume(node, name, 0, 1)


@scene()
def clients_cannot_ask_for_hidden_events(log, name):
    log.write(f"{name}-1", 0)
    log.add(f"$${name}-1", "$metadata", {"$tb": TOMB})
    node = yield
    assert node.request("GET", f"/streams/{name}-1?hiddenSince=0", headers=ADMIN).status == 404


@scene("reset", "recreated")
def an_earlier_run_does_not_count(log, name, how):
    p = Projection(log, name, query(name))
    p.checkpoint(seen(99), handle(p, [0]))
    if how == "reset":
        p.reset()
    else:
        p.delete()
        log.add(f"$${name}.out", "$metadata", {"$tb": 1})
        Projection(log, name, query(name))
    node = yield
    assert state(node, name) is None
    resume(node, name, 0, 1)
    assert emitted(node, name) == [0, 1]


@scene()
def output_since_a_reset_stays(log, name):
    p = Projection(log, name, query(name))
    p.reset()
    p.checkpoint(seen(0), handle(p, [0]))
    node = yield
    resume(node, name, 0, 1)
    assert emitted(node, name) == [0, 1]


@scene("emitting", "quiet")
def partitions_may_be_ahead_or_behind(log, name, kind):
    p = Projection(log, name, query(name, "fromCategory('NAME').foreachStream()",
                                    EMIT if kind == "emitting" else ""))
    p.checkpoint(seen(70), log.write(f"{name}-2", 0)["category"], f"{name}-2")
    tag = handle(p, [1])
    p.checkpoint(seen(71), tag, f"{name}-1")
    p.checkpoint(None, tag)
    p.checkpoint(seen(71, 2), log.write(f"{name}-1", 2)["category"], f"{name}-1")
    log.write(f"{name}-2", 3)
    node = yield
    assert node.request("GET", f"/projection/{name}/partitions", headers=ADMIN).json() == \
        {"partitions": [f"{name}-1", f"{name}-2"]}
    resume(node, name, 71, 2, 4, partition=f"{name}-1")
    assert state(node, name, f"{name}-2") == seen(70, 3)
    assert emitted(node, name) == ([1, 2, 3, 4] if kind == "emitting" else [1])


@scene()
def the_shared_state_stays(log, name):
    p = Projection(log, name, f"options({{biState: true}}); fromCategory('{name}').foreachStream()"
                   ".when({Noted: (both, e) => { for (const s of both) s.seen.push(e.data.n) }})")
    tag = log.write(f"{name}-1", 0)["category"]
    p.checkpoint(seen(70), tag, f"{name}-1")
    p.checkpoint(seen(80), tag)
    node = yield
    resume(node, name, 80, 1)
    assert state(node, name, f"{name}-1") == seen(70, 1)


@scene()
def a_result_stands_in_for_scavenged_events(log, name):
    p = Projection(log, name, query(name, action="", end=".outputState()"))
    for n in range(3):
        p.result(seen(*range(n + 1)), log.write(f"{name}-1", n)["category"])
    log.scavenge(f"{name}-1", 2)
    node = yield
    resume(node, name, 0, 1, 2, 3)
    assert data_of(node, p.stream("result")) == [seen(*range(n + 1)) for n in range(4)]


@scene()
def a_result_gets_its_missing_link(log, name):
    p = Projection(log, name, query(name, "fromCategory('NAME').foreachStream()", "", end=".outputState()"))
    for n in range(2):
        p.result(seen(*range(n + 1)), log.write(f"{name}-1", n)["category"], f"{name}-1", n == 0)
    node = yield
    resume(node, name, 0, 1, 2, partition=f"{name}-1")
    assert data_of(node, p.stream("result")) == data_of(node, p.stream("result", f"{name}-1")) == \
        [seen(0), seen(0, 1), seen(0, 1, 2)]


@scene("2", "20")
def streams_are_replayed_in_the_recorded_order(log, name, count):
    p = Projection(log, name, query(name, f"fromStreams({[f'NAME-{i + 1}' for i in range(int(count))]})"))
    for n, stream in enumerate("11122"):
        log.write(f"{name}-{stream}", n)
    places = {f"{name}-1": -1, f"{name}-2": -1}
    for n, stream in (3, 2), (0, 1), (4, 2), (1, 1):
        stream = f"{name}-{stream}"
        places[stream] += 1
        p.emit(p.stream("order"), f"{places[stream]}@{stream}".encode(), {"$s": places}, "$>")
        if n != 1:
            p.emit(f"{name}.out", {"n": n}, {"$s": places})
        if n == 3:
            p.checkpoint(seen(3), {"$s": places})
    node = yield
    resume(node, name, 3, 0, 4, 1, 2, 5)
    assert emitted(node, name) == [3, 0, 4, 1, 2, 5]


@scene("recorded", "unrecorded")
def many_events_of_two_categories_follow_the_checkpoint(log, name, kind):
    p = Projection(log, name, query(name, "fromCategories('NAME', 'NAMEb')"))
    places = {f"$ce-{name}": -1, f"$ce-{name}b": -1}
    for n in range(700):
        ((index, places[index]),) = log.write(f"{name}{'b' * (n % 2)}-1", n)["category"]["$s"].items()
        if kind == "recorded":
            p.emit(p.stream("order"), f"{places[index]}@{index}".encode(), {"$s": places}, "$>")
        if n % 2 == 0 and n < 600:
            p.emit(f"{name}.out", {"n": n}, {"$s": places})
        if n == 1:
            p.checkpoint(seen(70), {"$s": places})
    node = yield
    resume(node, name, 70, *range(2, 701, 2))
    assert emitted(node, name) == list(range(0, 701, 2))


@scene()
def output_may_end_within_a_transaction(log, name):
    p = Projection(log, name, query(name, SELECTORS["type"]))
    commit = log.end + 1000
    records = [log.add(f"{name}-1", data={"n": n}, commit=commit) for n in range(3)]
    log.end = commit + 100
    for n, record in enumerate(records[:2]):
        p.emit(f"{name}.out", {"n": n}, {"$c": commit, "$p": record["prepare"], "$causedBy": record["id"]})
    node = yield
    resume(node, name, 0, 1, 2, 3)
    assert emitted(node, name) == [0, 1, 2, 3]


@scene()
def one_that_was_registered_twice_has_the_later_id(log, name):
    p = Projection(log, name, query(name))
    p.id = log.add("$projections-$all", "$ProjectionCreated", name.encode())["revision"]
    p.checkpoint(seen(70), handle(p, [0]))
    node = yield
    resume(node, name, 70, 1)


@scene()
def one_that_handles_deletions_resumes(log, name):
    p = Projection(log, name, query(name, "fromCategory('NAME').foreachStream()",
                                    handler="$deleted: () => {}, Noted"))
    tag = handle(p, [0])
    p.checkpoint(seen(70), tag, f"{name}-1")
    p.checkpoint(None, tag)
    handle(p, [1])
    node = yield
    resume(node, name, 70, 1, 2, partition=f"{name}-1")
    assert emitted(node, name) == [0, 1, 2]


@scene()
def one_of_engine_2_resumes(log, name):
    p = Projection(log, name, query(name), engineVersion=2)
    position = log.write(f"{name}-1", 0)["all"]["$c"]
    log.add(p.stream("checkpoint"), "$ProjectionCheckpoint.V2",
            {"commitPosition": position, "preparePosition": position})
    log.add(p.stream("state"), "$ProjectionState.V2", seen(70))
    log.write(f"{name}-1", 1)
    node = yield
    assert state(node, name) == seen(70)
    resume(node, name, 70, 1, 2)
    published = data_of(node, p.stream("state"))
    assert (published[0], published[-1]) == (seen(70), state(node, name))
    assert data_of(node, f"$projections-{name}")[-1]["engineVersion"] == 2
    command(node, name, "disable")
    command(node, name, "reset")
    wait_until(lambda: node.request("GET", f"/streams/{quote(p.stream('state'))}", headers=ADMIN).status == 404,
               SECONDS, "its states are deleted")


@scene()
def a_completed_one_does_not_run_again(log, name):
    p = Projection(log, name, query(name), mode="OneTime")
    handle(p, [0])
    p.emit(p.stream("result"), b"", {"$ph": 1, "$cp": True}, "$Eof")
    log.write(f"{name}-1", 1)
    node = yield
    enable(node, name)
    wait_until(lambda: status(node, name)["status"].startswith("Completed"), SECONDS, "it completes")
    assert emitted(node, name) == [0]


@scene()
def a_checkpoint_without_a_place_is_a_fault(log, name):
    Projection(log, name, query(name)).checkpoint(seen(), {"$s": "nowhere"})
    node = yield
    enable(node, name)
    assert "names no position" in await_fault(node, name)


@scene()
def the_owner_keeps_their_rights(log, name):
    for stream, role in (1, "clerks"), (2, "others"):
        log.add(f"$${name}-{stream}", "$metadata", {"$acl": {"$r": role}})
        log.write(f"{name}-{stream}", stream)
    Projection(log, name, query(name), runAs={"name": "ann", "roles": ["claims/role$$$clerks"]})
    node = yield
    resume(node, name, 1, 3)


@scene()
def a_reset_here_starts_over(log, name):
    p = Projection(log, name, query(name))
    p.checkpoint(seen(70), handle(p, [0]))
    node = yield
    assert command(node, name, "reset").status == 200
    resume(node, name, 0, 1)
    assert emitted(node, name) == [0, 1]


@scene()
def deleting_removes_its_own_streams_only(log, name):
    p, other = (Projection(log, each, query(name)) for each in (name, f"{name}-b"))
    tag = handle(p, [0])
    log.add(p.stream("emittedstreams"), "$StreamTracked", f"{name}.out".encode())
    for projection, partition in (p, ""), (p, "a"), (other, ""):
        projection.checkpoint(seen(0), tag, partition)
    node = yield
    assert node.request("DELETE", f"/projection/{name}?deleteEmittedStreams=yes", headers=ADMIN).status == 200
    gone = (f"$projection-{name}", f"{name}.out", p.stream("checkpoint"), p.stream("checkpoint", "a"))
    wait_until(lambda: all(node.request("GET", path(stream), headers=ADMIN).status == 404
                           for stream in gone), SECONDS, "its streams are deleted")
    assert state(node, other.name) == seen(0)


def new_node(folder, projector=True):
    return started(PatientNode(folder, password_cost=1, scavenge_hours=0, projector=projector))


def move_scenes(node, names):
    """Returns the function that plays the rest of a scene."""
    log = ProjectionLog()
    begun = {name: SCENES[name][0](log, name, *SCENES[name][1]) for name in names}
    for each in begun.values():
        next(each)
    with Recorded(log) as old:
        migrate(node, old, "--verify")

    def play(name):
        with pytest.raises(StopIteration):
            begun[name].send(node)
        command(node, name, "disable")
    return play


RENUMBERED = [name for name in SCENES if name.startswith(("output_after", "half_", "partitions_"))]


@pytest.fixture(scope="module")
def preserved(tmp_path_factory):
    with new_node(tmp_path_factory.mktemp("preserved") / "new") as node:
        yield move_scenes(node, SCENES)


@pytest.fixture(scope="module")
def renumbered(tmp_path_factory):
    with new_node(tmp_path_factory.mktemp("renumbered") / "new") as node:
        node.append("earlier", {})
        yield move_scenes(node, RENUMBERED)


@pytest.mark.parametrize("name", SCENES)
def test_in_an_empty_store(preserved, name):
    preserved(name)


@pytest.mark.parametrize("name", RENUMBERED)
def test_in_a_store_that_renumbers(renumbered, name):
    renumbered(name)


def test_one_that_is_deleted_between_two_runs_is_gone(tmp_path):
    log = ProjectionLog()
    p = Projection(log, "p", query("p"))
    with Recorded(log) as old, new_node(tmp_path / "new", False) as node:
        assert 'copied, but disabled: "p"' in migrate(node, old)
        p.delete()
        old.grow()
        migrate(node, old)
        assert node.request("GET", "/projection/p", headers=ADMIN).status == 404


def test_verify_names_those_that_do_not_resume(tmp_path):
    log = ProjectionLog()
    Projection(log, "lists", "fromStream('$streams')").checkpoint({}, {"$s": {"$streams": 0}})
    Projection(log, "beyond", "fromStream('a')").checkpoint({}, {"$s": {"a": 7}})
    with Recorded(log) as old, new_node(tmp_path / "new", False) as node:
        node.append("earlier", {})
        said = migrate(node, old, "--verify", status=65)
    assert 'cannot resume where they were: "lists"\n' in said
    assert '"lists" differs: it starts over' in said
    assert '"beyond" differs: its checkpoint is beyond' in said


class TellsStates(GrpcOnly):
    def do_GET(self):  # pylint: disable=invalid-name
        if self.path.endswith("/state"):
            self.answer(200, seen(1), "application/json")
        else:
            super().do_GET()


def test_verify_compares_the_states_of_stopped_ones(tmp_path):
    log = ProjectionLog()
    for name, n in ("same", 1), ("other", 2):
        p = Projection(log, name, query(name), enabled=None)
        p.checkpoint(seen(n), handle(p, [n]))
    old = Recorded(log)
    old.handler = TellsStates
    with old, new_node(tmp_path / "new", False) as node:
        said = migrate(node, old, "--verify", status=65)
    assert '"other" differs: the source has another state\n1 of 2 projections' in said


def test_the_way_back_leaves_out_what_was_emitted(tmp_path):
    program = (SOURCE / "docs/examples/back.py").read_text()
    log = ProjectionLog()
    Projection(log, "p", query("p", action=f"{EMIT}; linkTo('p.out', e)"), projectionSubsystemVersion=None)
    with Recorded(log) as old, new_node(tmp_path / "new") as node, new_node(tmp_path / "back", False) as back:
        migrate(node, old)
        resume(node, "p", 0)
        subprocess.run([sys.executable, "-c", program, node.base, back.base, "0"],
                       env={**os.environ, "LOGIN": "admin:changeit", "PATH": str(BUILD / "store")}, timeout=SECONDS, check=True)
        assert emitted(node, "p") == [0, 0] and data_of(back, "p-1") == [{"n": 0}]
        assert back.request("GET", "/streams/p.out").status == 404
