"""A real KurrentDB's data arrives the same from its folder and by gRPC, also under kills.

RILL_KILLS: how many moves of each kind are killed.  RILL_SEED: when.
"""

import contextlib
import json
import os
import random
import re
import signal
import subprocess
import sys
import time
import types

import pytest

import chunks
from calls import Client
from events import started
from migration import command, migrate
from node import BUILD, SOURCE, Node, rillctl
from recorded import data_of
from skips import machine_cannot

KILLS = int(os.environ.get("RILL_KILLS", "2"))
CHANCE = random.Random(os.environ.get("RILL_SEED", "1"))
CLIENT = SOURCE / ".clients/python/kurrentdbclient"
OWN_EVENTS = 10  # that a new node writes before the move
INDEXES = ("$ce-", "$et-", "$bc-", "$category-", "$streams")


def new_node(folder):
    return started(Node(folder, password_cost=1, scavenge_hours=0, sign_in="off"))


@pytest.fixture(params=["folder", "server"])
def source(request, sample_folder, sample_server):
    sample_server.max_page = 300
    return sample_server if request.param == "server" else types.SimpleNamespace(url=sample_folder)


def start_move(node, source, *options):
    return subprocess.Popen(
        [BUILD / "store/rillctl", *command(node, source, "--groups", "--json", *options)],
        stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)


def move(node, source, *options):
    """Returns the seconds that it took."""
    begun = time.monotonic()
    report, said = start_move(node, source, *options).communicate(timeout=120)
    report = json.loads(report)
    assert report["complete"] and report["preserved"], said
    assert report["differingStreams"] == report["displaced"] == 0, said
    return time.monotonic() - begun


def kill_move(node, source, seconds):
    """Kill rillctl or the whole node; whether the move was still running."""
    with start_move(node, source) as running:
        with contextlib.suppress(subprocess.TimeoutExpired):
            running.communicate(timeout=CHANCE.uniform(0, seconds))
        running.kill()
    if CHANCE.random() < 0.3:
        os.killpg(node.process.pid, signal.SIGKILL)
        node.stop()
        node.start()
    return running.returncode == -signal.SIGKILL


def fits(text):
    return "\t" not in text and len(text) < 1000


def contents(node):
    """The lines of an export, without what depends on the node or the time."""
    status, output = rillctl(node.data / "run/rill.json", "verify")
    assert status == 0, output
    status, output = rillctl(node.data / "run/rill.json", "export")
    assert status == 0, output
    lines = [json.loads(line) for line in output.splitlines()]
    for line in lines:
        if line.get("stream", "").startswith("$projection-"):
            del line["id"], line["created"]
    return [line for line in lines if line.get("position", OWN_EVENTS) >= OWN_EVENTS]


def expected_ids(server, name, saved):
    if "commit" in saved:
        found = [r for r in server.all if r["commit"] > saved["commit"]
                 and r["system"]["type"] != "Result" and fits(r["stream"])]
    else:
        shown = {f"{r['revision']}@{stream}".encode(): r
                 for stream in server.streams for r in server.readable(stream) or []}
        found = [shown.get(data_of(r), r) for r in server.readable(name)
                 if r["revision"] > saved["revision"]]
    return [r["id"] for r in found if not r["system"]["type"].startswith("$")]


def test_each_reader_gets_exactly_what_it_has_not_seen(tmp_path, source, sample_server):
    if not CLIENT.exists():
        machine_cannot("use the Python client, which tests/clients/install.sh gets")
    with new_node(tmp_path / "new") as node:
        move(node, source, "--verify")
        got = json.loads(subprocess.check_output(
            [sys.executable, SOURCE / "tests/rillctl/resuming_reader.py",
             f"kurrentdb://{node.host}:{node.port}?tls=false"],
            env={"PYTHONPATH": str(CLIENT)}, timeout=120))
    saved = json.loads(data_of(sample_server.streams["checkpoints"][0]))
    for name, at in saved.items():
        assert got[name] == expected_ids(sample_server, name, at) != [], name


def test_each_index_has_the_links_of_the_source(tmp_path, source, sample_server):
    with new_node(tmp_path / "new") as node, Client(f"{node.host}:{node.port}") as client:
        move(node, source)
        for name in (s for s in sample_server.streams if s.startswith(INDEXES) and fits(s)):
            expected = [(r["revision"], data_of(r)) for r in sample_server.readable(name)
                        if fits(data_of(r).decode()) and data_of(r) != b"-1@"]
            if name == "$ce-odd":  # malformed JSON, after the source's last link
                expected.append((7, b"11@odd-data"))
            assert [(m.event.event.number, m.event.event.data)
                    for m in client.read(name) if m.HasField("event")] == expected, name


def test_both_ways_give_the_same_store(tmp_path, sample_folder, sample_server):
    """gRPC hides the progress of groups on $all, and its projections arrive disabled."""
    stores = []
    for n, way in enumerate([types.SimpleNamespace(url=sample_folder), sample_server]):
        with new_node(tmp_path / f"new{n}") as node:
            move(node, way)
            stores.append([line for line in contents(node) if not line.get("stream", "").startswith(
                ("$all", "$persistentsubscription-$all::", "$projection-"))
                and line.get("type") != "$end"])
    assert stores[0] == stores[1]


def test_a_move_that_is_killed_gives_the_same_store(tmp_path, source):
    with new_node(tmp_path / "calm") as node:
        seconds = move(node, source)
        expected = contents(node)
    kills = tries = 0
    while kills < KILLS:
        tries += 1
        with new_node(tmp_path / f"killed{tries}") as node:
            kills += kill_move(node, source, seconds)
            move(node, source, "--verify")
            assert contents(node) == expected


def test_a_large_folder_survives_kills_and_knows_its_ids(tmp_path):
    with chunks.Folder(tmp_path / "db") as log:
        for n in range(12_000):
            added, = log.append(f"order-{n % 2 * CHANCE.randrange(20_000)}", chunks.Event())
            log.append("$ce-order", chunks.link(added))
    folder = types.SimpleNamespace(url=log.path)
    with new_node(tmp_path / "calm") as node:
        seconds = move(node, folder)
        expected = contents(node)
    with new_node(tmp_path / "killed") as node:
        for _ in range(KILLS):
            kill_move(node, folder, seconds / 2)
        move(node, folder, "--verify")
        assert contents(node) == expected
        for line in CHANCE.sample([each for each in expected if each["stream"][0] != "$"], 20):
            retry = node.append(line["stream"], {}, event_id=line["id"])
            assert retry.headers["location"].endswith(f"/{line['number']}")


def test_ids_are_known_across_the_parts_of_their_backfill(tmp_path):
    with chunks.Folder(tmp_path / "db", chunk_size=64 << 20) as log:
        moved = [log.append(f"order-{n}", *(chunks.Event() for _ in range(count)))
                 for n, count in enumerate([70_000, 2])]
    with new_node(tmp_path / "new") as node:
        move(node, types.SimpleNamespace(url=log.path))
        for each in moved[0][-1], *moved[1]:
            retry = node.append(each.stream, {}, event_id=str(each.id))
            assert retry.headers["location"].endswith(f"/{each.number}")
        assert rillctl(node.data / "run/rill.json", "verify")[0] == 0


def test_an_export_of_the_moved_store_has_the_same_groups(tmp_path, sample_folder):
    """The next message of one is a tombstone, whose number has 19 digits."""
    with new_node(tmp_path / "first") as first, new_node(tmp_path / "second") as second:
        move(first, types.SimpleNamespace(url=sample_folder))
        for node, action in (first, "export"), (second, "import"):
            status, output = rillctl(node.data / "run/rill.json", action, tmp_path / "lines")
            assert status == 0, output
        groups = [[line for line in contents(node) if "group" in line] for node in (first, second)]
    assert groups[0] == groups[1] and len(groups[0]) == 16


@pytest.mark.parametrize("option, verdict", [
    ("--dry-run", "can be copied"), ("--verify", "is copied and verified")])
def test_a_folders_summary_adds_up_and_ends_with_a_verdict(node_factory, sample_folder, option,
                                                           verdict):
    node = node_factory()  # not the shared one: the move brings its own accounts and ACLs
    said = migrate(node, types.SimpleNamespace(url=sample_folder), option, "--closed", status=65)
    assert "use --closed" not in said
    skipped, listed = re.search(r"(\d+) events skipped.*\nleft out:\n((?:  .*\n)+)", said).groups()
    assert sum(int(line.split()[0]) for line in listed.splitlines()) == int(skipped)
    assert said.count("tab\\x09here-1") == 1
    assert said.endswith(
        f"everything {verdict}, except for 4 items listed above (exit status 65)\n")
