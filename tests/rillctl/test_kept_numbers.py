"""Positions and index numbers outlast exports, backups and moves from Rill to Rill."""

import concurrent.futures
import contextlib
import json
import pathlib
import signal
import subprocess
import types

import pytest

from calls import Client, event
from events import ADMIN, get, path, started
from migration import command, migrate
from node import BUILD, Node, rillctl, wait_until
from recorded import Log, Recorded
from releases import released

LOGIN = [("authorization", ADMIN["Authorization"])]
LONG_ID = "0b6d1f5e-9a54-4f0e-8a3b-5c1d2e3f4a5b"  # too long for a key
INDEXES = ["$ce-order", "$ce-login", "$et-Placed", "$et-$deleted",
           "$bc-" + LONG_ID, "$category-order", "$category-login", "$streams"]
each_protocol = pytest.mark.parametrize("scheme", ["http", "esdb"])


@contextlib.contextmanager
def new_node(folder, **more):
    with started(Node(folder, password_cost=1, scavenge_hours=0, **more)) as node, \
            Client(f"{node.host}:{node.port}") as node.client:
        yield node


def run(node, *arguments, status=0):
    found, output = rillctl(node.data / "run/rill.json", *arguments)
    assert found == status, output
    return output


def address(node, scheme="esdb"):
    return types.SimpleNamespace(
        url=f"{scheme}://{node.host}:{node.port}" + "?tls=false" * (scheme == "esdb"))


def read(node, stream=None):
    return [m.event.event for m in node.client.read(stream, headers=LOGIN)
            if m.HasField("event")]


def numbering(node, indexes=tuple(INDEXES)):
    """What readers see of positions and numbers, also where events are gone."""
    return {"$all": [(e.commit, e.stream.name, e.number) for e in read(node)
                     if not e.stream.name.startswith(b"$")],
            **{name: [(e.number, e.commit, e.data) for e in read(node, name)]
               for name in indexes}}


def place(node, stream, count=1):
    metadata = json.dumps({"$correlationId": LONG_ID}).encode()
    return node.client.append(
        stream, *(event(kind="Placed", metadata=metadata) for _ in range(count)))


def scavenged_log():
    """$ce-order starts at 1000, has gaps, and ends with an event that is gone."""
    log, gone = Log(), []
    for n in range(2400):
        record = log.add(f"order-{n % 3}", "Placed", {}, {"$correlationId": LONG_ID})
        log.link("$ce-order", record, metadata={"$c": record["commit"]},
                 revision=1000 + n + 70 * (n // 500))
        if n % 3 == 2:
            gone.append(record["id"])
        if n % 1000 == 0:
            log.close_chunk()
    pick = log.link("login-1", log.link("picks", log[0]))
    log.link("$ce-login", log[0], metadata={"$c": pick["commit"], "$o": "login-1"})
    log.add("$$order-1", "$metadata", {"$maxCount": 700})
    return [record for record in log if record["id"] not in gone]


@pytest.fixture
def node(tmp_path):
    with new_node(tmp_path / "new") as node:
        yield node


@pytest.fixture(scope="module")
def moved(tmp_path_factory):
    """Nobody appends to it."""
    with new_node(tmp_path_factory.mktemp("moved")) as node, Recorded(scavenged_log()) as old:
        migrate(node, old)
        node.numbering = numbering(node)
        node.lines = run(node, "export").splitlines(keepends=True)
        entries = node.numbering["$ce-order"]
        assert (len(entries), entries[0][0], entries[-1][0]) == (2400, 1000, 3679)
        assert node.numbering["$ce-login"][0][2] == b"0@order-0"
        yield node


def import_lines(node, lines, status=0):
    (node.data / "lines").write_text("".join(lines))
    return run(node, "import", node.data / "lines", status=status)


def assert_is_copy(node, moved, jumps=True):
    assert numbering(node) == moved.numbering
    commit = moved.numbering["$all"][0][0]
    page = get(node, f"/streams/%24all/{commit:016X}{0:016X}/forward/1", headers=ADMIN).json()
    assert page["entries"][0]["title"] == "0@order-0"
    place(node, "order-0")
    newest = read(node, "$ce-order")[-1]
    floor = json.loads(moved.lines[0])["data"]["floor"]
    assert newest.number == 3680 and (newest.commit - 1 > floor) == jumps
    # The source may have given the floor to an event after it was copied.
    statuses = [get(node, f"/streams/%24all/{after + 1}/forward/1", "application/x-ndjson", ADMIN).status
                for after in (floor - 1, floor)]
    assert statuses == [200, 400 if jumps else 200]
    run(node, "verify")


def test_an_import_into_an_empty_store_keeps_them(moved, node):
    assert "renumbered" not in import_lines(node, moved.lines)
    assert run(node, "export").splitlines(keepends=True)[0] == moved.lines[0]
    assert_is_copy(node, moved)


def test_an_interrupted_import_goes_on(moved, node):
    for count in 1, 10, 700, len(moved.lines) - 3:
        import_lines(node, [*moved.lines[:count], moved.lines[count][:30]], status=65)
        run(node, "verify")
    for _ in range(2):
        assert "renumbered" not in import_lines(node, moved.lines)
    assert_is_copy(node, moved)


def test_an_import_goes_on_after_a_line_that_contradicted_the_store(moved, node):
    at = next(n for n, line in enumerate(moved.lines) if line.startswith('{"stream":"order'))
    other = json.dumps({**json.loads(moved.lines[at]), "id": LONG_ID}) + "\n"
    import_lines(node, [*moved.lines[:at + 1], other, *moved.lines[at + 1:]], status=65)
    import_lines(node, moved.lines)
    assert_is_copy(node, moved)


def test_an_import_into_a_used_store_says_that_it_renumbers(moved, node):
    place(node, "order-9")
    said = import_lines(node, [line for line in moved.lines if "$user" not in line])
    assert "not empty" in said.splitlines()[0] and "renumbered" in said.splitlines()[0]
    assert [e.number for e in read(node, "$ce-order")] == list(range(1601))


def test_other_exports_have_no_numbering(moved, node):
    place(node, "order-1")
    assert "$migration" not in run(node, "export") + run(moved, "export", "--stream", "order-1")


def test_malformed_numbering_is_refused_by_its_line(moved, node):
    header = json.loads(moved.lines[0])
    for index, entries in (
            ("order", [[0, 5]]), ("01ff00", [[0, 5]]), ("00ff00", [[0, 5]]), ("$ce-a", []),
            ("$ce-a", [[-1, 5]]), ("$ce-a", [[2**60, 5]]), ("$ce-a", [[0, 100]]),
            ("$ce-a", [[1, 5], [1, 6]]), ("$ce-a", [[0, 5, "", 0]]), ("$ce-a", [[0, 5, "a"]]),
            ("$ce-a", [[n, n] for n in range(65)])):
        line = json.dumps({**header, "type": "$index", "position": 99,
                           "data": {"index": index, "entries": entries}})
        assert "Line 2: its index entries" in import_lines(node, [moved.lines[0], line], 65)
    for data in {}, {**header["data"], "floor": 2**48}:
        assert "Line 1: the export's header" in import_lines(
            node, [json.dumps({**header, "data": data})], 65)


def test_a_restored_backup_has_them(moved, tmp_path):
    run(moved, "backup", tmp_path / "backup")
    (tmp_path / "new").mkdir()
    run(moved, "restore", tmp_path / "backup", "--to", tmp_path / "new/store")
    with new_node(tmp_path / "new") as node:
        assert_is_copy(node, moved)


def test_scavenging_keeps_them(moved, node):
    import_lines(node, moved.lines)
    run(node, "scavenge")
    run(node, "verify")
    assert numbering(node) == {**moved.numbering, "$all": [
        e for e in moved.numbering["$all"] if e[1] != b"order-1" or e[2] >= 100]}


@each_protocol
def test_a_second_move_keeps_them(moved, node, scheme):
    assert "; 0 have other numbers" in migrate(node, address(moved, scheme), "--verify")
    assert_is_copy(node, moved, jumps=False)


def test_the_sample_keeps_them_through_an_export_and_a_move(sample_records, node, tmp_path):
    with Recorded([r for r in sample_records if r["stream"] != "$user-admin"]) as old:
        migrate(node, old, status=65)
    indexes = [name for name in old.streams if name.isprintable() and
               name.startswith(("$ce-", "$et-", "$bc-", "$category-", "$streams"))]
    with new_node(tmp_path / "second") as second, new_node(tmp_path / "third") as third:
        import_lines(second, run(node, "export"))
        migrate(third, address(second), "--verify")
        for copy in second, third:
            assert numbering(copy, indexes) == numbering(node, indexes)
            run(copy, "verify")


def scavenge(node, build=BUILD):
    subprocess.run([build / "store/rillctl", "--config", node.data / "run/rill.json", "scavenge"],
                   check=True, capture_output=True)


def live_and_scavenge(node, build=BUILD):
    """Events are gone from the start, the middle and the end of indexes."""
    for stream, count in ("order-1", 70), ("order-2", 3), ("order-3", 130), ("order-4", 2):
        place(node, stream, count)
    node.client.append("$$order-3", event(b'{"$maxCount":5}', "$metadata"))
    node.client.append("$$login-1", event(b'{"$tb":4}', "$metadata"))
    node.client.delete("order-1")
    place(node, "login-1", 4)
    scavenge(node, build)


@pytest.fixture
def former(tmp_path):
    with new_node(tmp_path / "former") as former:
        live_and_scavenge(former)
        yield former


@each_protocol
def test_a_move_from_a_rill_that_has_scavenged_keeps_them(former, node, scheme):
    migrate(node, address(former, scheme), "--verify")
    for each in former, node:
        place(each, "login-1")
    assert numbering(node) == numbering(former)
    run(node, "verify")


@each_protocol
def test_indexes_come_in_several_pages(former, node, scheme):
    place(former, "order-" + "x" * 900, 500)
    assert "after=" in get(former, "/admin/export/indexes", headers=ADMIN).headers["link"]
    migrate(node, address(former, scheme))
    assert numbering(node) == numbering(former)


@each_protocol
def test_following_keeps_them_while_the_source_scavenges(former, node, scheme):
    former.client.append("$$order-5", event(b'{"$maxCount":1}', "$metadata"))
    arguments = command(node, address(former, scheme), "--follow", "--verify")
    with subprocess.Popen([BUILD / "store/rillctl", *arguments]) as running:
        try:
            wait_until(lambda: numbering(node) == numbering(former), 60, "it has caught up")
            place(former, "order-5", 100)
            scavenge(former)
            place(former, "order-2")
            wait_until(lambda: read(node, "$ce-order")[-1] == read(former, "$ce-order")[-1],
                       60, "the last event has its number")
        finally:
            running.send_signal(signal.SIGINT)
    assert running.returncode == 0


def test_a_later_run_counts_events_that_came_and_went_meanwhile(former, node):
    migrate(node, address(former))
    place(former, "order-5", 100)
    former.client.delete("order-5")
    scavenge(former)
    place(former, "order-2")
    migrate(node, address(former), "--verify")
    for each in former, node:
        place(each, "order-2")
    scavenge(node)  # it still has links that the source has dropped since the first run
    assert numbering(node) == numbering(former)


def test_trimmed_indexes_keep_them_through_a_move_and_an_export(
        former: Node, node: Node, tmp_path: pathlib.Path) -> None:
    place(former, "order-3", 600)
    scavenge(former)
    assert len(read(former, "$ce-order")) < 600
    migrate(node, address(former), "--verify")
    with new_node(tmp_path / "third") as third:
        import_lines(third, run(node, "export"))
        assert numbering(third) == numbering(node) == numbering(former)
        run(third, "verify")


def test_an_export_with_many_emptied_streams_keeps_dense_positions(former, node, tmp_path):
    import_lines(former, [f'{{"stream":"s{n}","nextNumber":1}}\n' for n in range(2100)])
    migrate(node, address(former))
    with new_node(tmp_path / "third") as third:
        import_lines(third, run(node, "export"))
        assert [(e.commit, e.id) for e in read(third)] == [(e.commit, e.id) for e in read(former)]
        assert numbering(third) == numbering(former)


def test_indexes_of_a_custom_rule_keep_them(node, tmp_path):
    with new_node(tmp_path / "former") as former, new_node(tmp_path / "third") as third:
        place(former, "order_1", 70)
        assert former.request("PUT", "/projection/%24by_category/query", "first\n_",
                              {"Content-Type": "text/plain", **ADMIN}).status == 200
        wait_until(lambda: get(former, path("$ce-order")).status == 200, 60, "it is rebuilt")
        former.client.delete("order_1")
        place(former, "order_2")
        scavenge(former)
        migrate(node, address(former), "--verify")
        import_lines(third, run(node, "export"))
        for copy in node, third:
            wait_until(lambda copy=copy: get(copy, path("$ce-order")).status == 200,
                       60, "it is rebuilt")
            assert numbering(copy) == numbering(former)
            run(copy, "verify")


def test_a_selection_of_streams_keeps_its_numbers(former, node):
    migrate(node, address(former), "--stream", "order-4", "--verify")
    assert [e.number for e in read(node, "$ce-order")] == [203, 204]


def test_verify_names_an_index_with_other_numbers(moved, node, tmp_path):
    with new_node(tmp_path / "a") as former:
        import_lines(former, moved.lines)
        migrate(node, address(former))
        import_lines(former, [moved.lines[0], json.dumps({
            **json.loads(moved.lines[0]), "type": "$index", "position": 99,
            "data": {"index": "$ce-other", "entries": [[7, 99, "login-1", 0]]}})])
        assert 'entry 7 of index "$ce-other" is different here' in migrate(
            node, address(former), "--verify", status=65)


def test_only_administrators_get_the_indexes(moved):
    assert get(moved, "/admin/export/indexes").status == 401
    for query in "after=01-1", "after=0500", "from=x":
        assert get(moved, "/admin/export/indexes?" + query, headers=ADMIN).status == 400


@each_protocol
def test_a_move_from_the_last_release_keeps_them(node, tmp_path, scheme):
    def readable(node):
        return {name: [(e["positionEventNumber"], e["title"]) for e in get(
            node, path(name) + "?embed=rich", headers=ADMIN).json()["entries"]]
                for name in INDEXES if name != "$et-$deleted"}

    with new_node(tmp_path / "former", build=released("0.3")) as former:
        live_and_scavenge(former, released("0.3"))
        for _ in range(2):
            migrate(node, address(former, scheme), "--verify")
        for each in former, node:
            place(each, "login-2")
            place(each, "order-2")
        assert readable(node) == readable(former)
    run(node, "verify")


def test_a_stream_that_the_source_empties_between_runs_keeps_its_numbers(node, tmp_path):
    with new_node(tmp_path / "old") as old:
        place(old, "order-1", 2)
        migrate(node, address(old))
        place(old, "order-1", 3)
        old.client.delete("order-1")
        run(old, "scavenge")
        migrate(node, address(old), "--verify")
    place(node, "order-1")
    assert [e.number for e in read(node, "order-1")] == [5]
    run(node, "verify")


def test_exporting_the_indexes_does_not_block_appends(former):
    """A read beside an open cursor would queue behind the writer that waits for it."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writing = pool.submit(lambda: [place(former, "order-2") for _ in range(500)])
        while not writing.done():
            assert former.request("GET", "/admin/export/indexes", headers=ADMIN).status == 200
        writing.result()
    assert len(read(former, "order-2")) == 503
