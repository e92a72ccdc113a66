"""Rill for arm64 beside this build for amd64: what either writes, the other takes.

arm64.sh runs this where arm64 programs can run.  RILL_ARM64 names their build folder.
"""

import json
import os
import pathlib
import random
import re
import subprocess
from collections.abc import Callable, Iterator

import pytest

import calls
import console_sessions
from events import ADMIN, await_accounts, basic, event, path, set_metadata, write
from node import BUILD, SOURCE, free_port, use_tiny_segments, wait_until
from patient import PatientNode
from shipping import SECONDS, await_shipped, crash, fill, read, succeeded

BUILDS = {"amd64": BUILD, "arm64": pathlib.Path(os.environ["RILL_ARM64"])}
ELF_MACHINES = {"amd64": 62, "arm64": 183}
LARGEST_PAGE = 64 << 10

# char is signed on amd64 only, so bytes above 127 could be sorted or hashed otherwise.
STREAMS = ["order-1", "order-z", "order-ä", "größe-1", "注文-😀"]
BYTES = bytes(range(256))
LOGIN, PASSWORD = "anna", "Grüße aus Köln"

both_ways = pytest.mark.parametrize("writer, reader", [("amd64", "arm64"), ("arm64", "amd64")])


class KindNode(PatientNode):
    """Of either build, or of the archive, without the programs that need Node.js."""

    def __init__(self, data: pathlib.Path, kind: str) -> None:
        super().__init__(data, build=BUILDS[kind], cache_mb=16, password_cost=1)
        self.rill = self.build / "launcher/rill"

    def command(self) -> list[str]:
        settings = [f"--set={key}={json.dumps(value)}" for key, value in self.settings.items()]
        return [str(self.rill), "--port", str(self.port), "--tcp", "off", "--no-projector", "--no-connector",
                *settings, str(self.data)]

    def serves_or_died(self) -> bool:
        return self.process.poll() is not None or self.answers()

    def start(self) -> None:
        super().start()
        await_accounts(self)

    def rillctl(self, *arguments: object) -> str:
        return succeeded(subprocess.run(
            [self.build / "store/rillctl", *map(str, arguments)], stdin=subprocess.DEVNULL,
            capture_output=True, text=True, check=False,
            env={**os.environ, "RILL_CONFIG": str(self.data / "run/rill.json")} if self.process else None))


MakeNode = Callable[..., KindNode]


@pytest.fixture
def make_node(tmp_path: pathlib.Path) -> Iterator[MakeNode]:
    use_tiny_segments()
    nodes: list[KindNode] = []

    def make(kind: str, data: pathlib.Path | None = None) -> KindNode:
        nodes.append(KindNode(data or tmp_path / f"{kind}-{len(nodes)}", kind))
        nodes[-1].data.mkdir(exist_ok=True)
        return nodes[-1]

    yield make
    for node in nodes:
        if node.process is not None:
            node.stop()
            print(node.log, node.output[-3000:], sep="\n")


def kind_of(program: pathlib.Path) -> str | None:
    """None: it is no ELF file."""
    with open(program, "rb") as file:
        head = file.read(20)
    if not head.startswith(b"\x7fELF"):
        return None
    return next(kind for kind, number in ELF_MACHINES.items() if number == head[18])


def append_by_grpc(node: KindNode, stream: str) -> None:
    with calls.Client(f"{node.host}:{node.port}") as client:
        client.append(stream, calls.event(BYTES, metadata=BYTES[::-1], json=False))
        assert calls.events_of(client.read(stream)) == [BYTES]


def populate(node: KindNode) -> None:
    """Closed segments, and after them events that only the log is sure to have."""
    account = {"loginName": LOGIN, "fullName": "Anna", "groups": [], "password": PASSWORD}
    assert node.request("POST", "/users/", json.dumps(account),
                        {"Content-Type": "application/json", **ADMIN}).status == 201
    for stream in STREAMS:
        write(node, stream, [event({"n": n}, "geändert", metadata={"$correlationId": stream}) for n in range(5)])
    set_metadata(node, STREAMS[0], {"$maxCount": 2})
    append_by_grpc(node, "binary")
    fill(node, "filler", 300)
    wait_until(lambda: any(node.data.glob("segment-*.db")), SECONDS, "a segment is closed")
    for stream in STREAMS:
        write(node, stream, [event({"n": "last"})])


def contents(node: KindNode) -> dict[str, list[dict]]:
    """By stream, and by index."""
    found = {stream: read(node, stream) for stream in
             [*STREAMS, "binary", "filler", "$ce-order", "$ce-größe", "$et-geändert"]}
    assert all(found.values())
    return found


def without_positions(found: dict[str, list[dict]]) -> dict[str, list[dict]]:
    return {stream: [{key: value for key, value in each.items() if key != "position"} for each in events]
            for stream, events in found.items() if not stream.startswith("$")}


def assert_usable(node: KindNode, expected: dict[str, list[dict]]) -> None:
    """It knows the password, recognizes a retry, and goes on where the other ended."""
    assert node.request("GET", "/users/$current", headers=basic(LOGIN, PASSWORD)).status == 200
    for stream in STREAMS:
        last = expected[stream][-1]
        retry = write(node, stream, [event(last["data"], event_id=last["eventId"])])
        assert retry.headers["location"].endswith(path(stream, last["eventNumber"]))
        write(node, stream, [event()], {"ES-ExpectedVersion": str(last["eventNumber"])})
    node.rillctl("verify")


def assert_serves_the_readme(node: KindNode, folder: pathlib.Path) -> None:
    node.start()
    console_sessions.run(SOURCE / "README.md", node, folder)
    console_sessions.assert_as_printed(SOURCE / "README.md", node.port, folder)
    append_by_grpc(node, "binary")
    assert node.stop() == 0


@pytest.mark.parametrize("kind", BUILDS)
def test_each_build_is_of_its_kind(kind: str) -> None:
    assert kind_of(BUILDS[kind] / "cluster-agent/rill-agent") == kind


def test_the_readmes_session_and_a_call_by_grpc(make_node: MakeNode, tmp_path: pathlib.Path) -> None:
    assert_serves_the_readme(make_node("arm64"), tmp_path)


@both_ways
@pytest.mark.parametrize("end", [KindNode.stop, crash], ids=["stopped", "killed"])
def test_a_store_moves(make_node: MakeNode, writer: str, reader: str, end: Callable) -> None:
    old = make_node(writer)
    old.start()
    populate(old)
    expected = contents(old)
    end(old)
    new = make_node(reader, old.data)
    new.start()
    assert contents(new) == expected
    assert_usable(new, expected)
    assert new.stop() == 0
    old.rillctl("verify")


@both_ways
def test_a_backup_in_a_folder_is_restored(make_node: MakeNode, tmp_path: pathlib.Path, writer: str,
                                          reader: str) -> None:
    """The second backup adds only the log."""
    old, new = make_node(writer), make_node(reader)
    old.settings["backup_log_mb"] = 64
    old.start()
    old.rillctl("backup", tmp_path / "backup")
    populate(old)
    old.rillctl("backup", tmp_path / "backup")
    new.rillctl("restore", tmp_path / "backup", "--to", new.data)
    new.start()
    assert contents(new) == (expected := contents(old))
    assert_usable(new, expected)


@both_ways
def test_an_encrypted_continuous_backup_is_restored(make_node: MakeNode, tmp_path: pathlib.Path, writer: str,
                                                    reader: str) -> None:
    bucket, key = tmp_path / "bucket", tmp_path / "key"
    bucket.mkdir()
    key.touch(0o600)
    key.write_text(random.randbytes(32).hex())
    old, new = make_node(writer), make_node(reader)
    old.settings.update(backup_url=str(bucket), backup_key_file=str(key))
    old.start()
    populate(old)
    expected = contents(old)
    await_shipped(old)
    crash(old)
    new.rillctl("restore", bucket, "--key", key, "--to", new.data)
    new.start()
    assert contents(new) == expected
    assert_usable(new, expected)


@both_ways
def test_an_export_is_imported(make_node: MakeNode, tmp_path: pathlib.Path, writer: str, reader: str) -> None:
    old, new = make_node(writer), make_node(reader)
    old.start()
    new.start()
    populate(old)
    old.rillctl("export", tmp_path / "events.ndjson")
    new.rillctl("import", tmp_path / "events.ndjson")
    assert without_positions(contents(new)) == without_positions(contents(old))
    new.rillctl("verify")


def await_master(nodes: list[KindNode]) -> KindNode:
    return wait_until(
        lambda: next((node for node in nodes if node.request("GET", "/info").json()["state"] in ("master", "leader")),
                     None), SECONDS, "there is a master")


@both_ways
def test_a_cluster_has_members_of_both_kinds(make_node: MakeNode, writer: str, reader: str) -> None:
    """Two of one kind found it, and the third joins later.  The other two then go on without the master."""
    *founders, joiner = nodes = [make_node(writer), make_node(writer), make_node(reader)]
    members = [{"listen": f"127.0.0.1:{free_port()}", "url": node.base} for node in nodes]
    for node, member in zip(nodes, members):
        node.settings["cluster"] = {"listen": member["listen"], "nodes": members}
        node.launch()
    for node in nodes:
        wait_until(node.answers, SECONDS, "it answers")
        await_accounts(node)
    joiner.stop()
    master = await_master(founders)
    populate(master)
    expected = contents(master)
    joiner.start()
    wait_until(lambda: read(joiner, STREAMS[-1]) == expected[STREAMS[-1]], SECONDS, "it has caught up")
    assert contents(joiner) == expected
    crash(master)
    nodes.remove(master)
    assert_usable(await_master(nodes), expected)
    joiner.rillctl("verify")


@pytest.fixture(scope="module")
def archive(tmp_path_factory: pytest.TempPathFactory) -> pathlib.Path:
    """Its one folder."""
    top = tmp_path_factory.mktemp("the archive")
    file, = BUILDS["arm64"].glob("dist/rill-*-linux-aarch64.tar.xz")
    subprocess.run(["tar", "-C", top, "-xf", file], check=True)
    folder, = top.iterdir()
    return folder


def test_the_archive_has_only_code_for_arm64_that_any_size_of_page_can_map(archive: pathlib.Path) -> None:
    files = [file for file in archive.rglob("*") if file.is_file() and kind_of(file)]
    assert archive / "bin/rill" in files
    for file in files:
        assert kind_of(file) == "arm64", file
        headers = subprocess.run(["readelf", "--program-headers", "--wide", file], capture_output=True,
                                 text=True, check=True).stdout
        loads = re.findall(r"^ +LOAD +(\w+) (\w+) .* (\w+)$", headers, re.M)
        assert loads, file
        for offset, address, alignment in ([int(number, 16) for number in load] for load in loads):
            assert alignment >= LARGEST_PAGE and (address - offset) % LARGEST_PAGE == 0, file


def test_the_archive_serves_the_readmes_session(make_node: MakeNode, archive: pathlib.Path,
                                                tmp_path: pathlib.Path) -> None:
    node = make_node("arm64")
    node.rill = archive / "bin/rill"
    assert_serves_the_readme(node, tmp_path)
