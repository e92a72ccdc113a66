"""Nodes with a continuous backup, restores of it, and a folder as its bucket."""

import contextlib
import datetime
import http.client
import json
import os
import pathlib
import select
import shutil
import signal
import struct
import subprocess
import time
import uuid
from collections.abc import Iterator

import pytest

from events import ADMIN, path
from node import BUILD, Node, children, free_port, noise, use_tiny_segments, wait_until
from residue import MARK, QUEUE_MAGIC, queue_records, unpack

SECONDS = 60
WATCH_MS = 300  # a takeover needs six of these
OBJECT_HEAD = 32  # bytes
ZSTD = b"\x28\xb5\x2f\xfd"


class FolderBucket:
    """It is reached through a link, so that it can be taken away."""

    def __init__(self, top: pathlib.Path) -> None:
        self.folder, self.link = top / "objects", top / "bucket"
        self.folder.mkdir()
        self.url = str(self.link)
        self.set_reachable(True)

    def set_reachable(self, is_reachable: bool) -> None:
        draft = self.link.with_suffix(".new")
        draft.symlink_to(self.folder if is_reachable else "/dev/null")
        draft.replace(self.link)

    def objects(self) -> dict[str, bytes]:
        found = {}
        for folder, _, names in os.walk(self.folder):
            for file in (pathlib.Path(folder, name) for name in names):
                with contextlib.suppress(FileNotFoundError):
                    found[str(file.relative_to(self.folder))] = file.read_bytes()
        return found


def parts_of_object(data: bytes, depth: int = 2) -> Iterator[bytes]:
    """A snapshot's frame has pages, which have frames of blocks.  A segment's pages cut its frames apart."""
    segment = data[OBJECT_HEAD:]
    for view in [data, queue_records(segment)] if segment[12:16] == struct.pack("=I", QUEUE_MAGIC) else [data]:
        yield view
        at = -1
        while depth > 0 and (at := view.find(ZSTD, at + 1)) >= 0:
            yield from parts_of_object(unpack(view, at)[0], depth - 1)


def run_rillctl(*arguments: object, **options) -> subprocess.CompletedProcess:
    return subprocess.run([BUILD / "store/rillctl", *map(str, arguments)], capture_output=True,
                          text=True, stdin=subprocess.DEVNULL, timeout=240, check=False, **options)


def ctl(node: Node, *arguments: object) -> subprocess.CompletedProcess:
    return run_rillctl("--config", node.data / "run/rill.json", *arguments)


def succeeded(done: subprocess.CompletedProcess) -> str:
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def metric(node: Node, name: str) -> float | None:
    for line in node.request("GET", "/metrics").body.decode().splitlines():
        if line.startswith(f"rill_{name} "):
            return float(line.split()[1])
    return None


def report(node: Node) -> dict:
    answer = node.request("GET", "/admin/backup", headers=ADMIN)
    return answer.json()["continuous"] if answer.status == 200 else {}


def await_shipped(node: Node) -> None:
    """Until all that the node has acknowledged can be restored."""
    asked = time.time()

    def is_safe() -> bool:
        until = report(node).get("safeUntil")
        return until is not None and datetime.datetime.fromisoformat(until).timestamp() > asked

    wait_until(is_safe, SECONDS, "the backup has caught up")


def await_line(node: Node, line: str) -> None:
    wait_until(lambda: report(node).get("line") == line, SECONDS, f"its timeline is {line}")


@contextlib.contextmanager
def patient_forks() -> Iterator[None]:
    """Nodes that start here take their full minute, so a parent that runs is sure to answer."""
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("RILL_WATCH_MS")
        yield


def await_log(node: Node, text: str) -> None:
    wait_until(lambda: text in node.output, SECONDS, f"the log says: {text}")


def write(node: Node, stream: str, *data: object, **metadata: object) -> int:
    """Append them at once, and return ES-Position."""
    events = [{"eventId": str(uuid.uuid4()), "eventType": "tested", "data": {"v": each},
               "metadata": metadata} for each in data]
    answer = node.request("POST", path(stream), json.dumps(events), {
        "Content-Type": "application/vnd.eventstore.events+json", **ADMIN})
    assert answer.status == 201, answer.body
    return int(answer.headers["es-position"])


def fill(node: Node, stream: str, kilobytes: int) -> None:
    for done in range(0, kilobytes, 250):
        write(node, stream, *(noise(1000) for _ in range(min(250, kilobytes - done))))


def read(node: Node, stream: str = "$all") -> list[dict]:
    found: list[dict] = []
    place = "position" if stream == "$all" else "eventNumber"
    while True:
        answer = node.request("GET", path(stream, found[-1][place] + 1 if found else 0, "forward", 4096),
                              headers={"Accept": "application/x-ndjson", **ADMIN})
        assert answer.status in (200, 404), answer.body
        page = answer.body.splitlines() if answer.status == 200 else []
        found += map(json.loads, page)
        if len(page) < 4096:
            return found


def values(node: Node, stream: str) -> list[object]:
    return [None if line.get("isRedacted") else line["data"]["v"] for line in read(node, stream)]


def segments(node: Node) -> list[pathlib.Path]:
    return sorted((node.data / "store").glob("segment-*.db"))


def crash(node: Node) -> None:
    """Kill all of its processes at once."""
    pids = [node.process.pid]
    for pid in pids:
        with contextlib.suppress(OSError):
            os.kill(pid, signal.SIGSTOP)
            pids += children(pid)
    handles = []
    for pid in reversed(pids):
        with contextlib.suppress(ProcessLookupError):
            handles.append(os.pidfd_open(pid))
            os.kill(pid, signal.SIGKILL)
    for handle in handles:
        assert select.select([handle], [], [], SECONDS)[0]
        os.close(handle)
    node.process.wait()


def lose_disk(node: Node) -> None:
    if node.process.poll() is None:
        crash(node)
    shutil.rmtree(node.data)


def await_master(nodes: list[Node]) -> Node:
    def find() -> Node | None:
        for node in nodes:
            with contextlib.suppress(OSError, http.client.HTTPException):
                if report(node).get("isShipper"):
                    return node
        return None

    return wait_until(find, SECONDS, "there is a master")


def serves(node: Node) -> bool:
    try:
        return node.request("GET", "/streams/none").status == 404
    except (OSError, http.client.HTTPException):
        return False


def await_serving(node: Node) -> None:
    wait_until(lambda: serves(node), SECONDS, "it serves")


class SiteNode(Node):
    """/ping answers before the store is open and the agent takes commands, so start() waits for more."""

    def start(self) -> None:
        super().start()
        if "cluster" not in self.settings:
            await_serving(self)


class Site:
    """A bucket, and the nodes of one test."""

    def __init__(self, top: pathlib.Path, bucket) -> None:
        self.top, self.bucket = top, bucket
        self.nodes: list[Node] = []
        self.result: dict = {}  # of the last restore

    def new_node(self, **settings) -> Node:
        self.nodes.append(SiteNode(self.top / f"node{len(self.nodes)}", cache_mb=16, password_cost=1, **settings))
        return self.nodes[-1]

    def shipper(self, **settings) -> Node:
        node = self.new_node(backup_url=self.bucket.url, **settings)
        node.start()
        await_shipped(node)
        return node

    def launch_cluster(self, **settings) -> list[Node]:
        nodes = [self.new_node(backup_url=self.bucket.url, **settings) for _ in range(3)]
        members = [{"listen": f"127.0.0.1:{free_port()}", "url": node.base} for node in nodes]
        for node, member in zip(nodes, members):
            node.settings["cluster"] = {"listen": member["listen"], "nodes": members}
            node.launch()
        return nodes

    def cluster(self, **settings) -> list[Node]:
        nodes = self.launch_cluster(**settings)
        await_shipped(await_master(nodes))
        return nodes

    def try_restore(self, node: Node, *options: object) -> subprocess.CompletedProcess:
        node.data.mkdir(exist_ok=True)
        return run_rillctl("restore", self.bucket.url, "--to", node.data / "store", "--json", *options)

    def restore(self, *options: object, **settings) -> Node:
        """Restore, which verifies, and start a node on the result."""
        node = self.new_node(**settings)
        self.result = json.loads(succeeded(self.try_restore(node, *options)))
        node.start()
        return node

    def timelines(self) -> list[dict]:
        listed = succeeded(run_rillctl("backup", "list", self.bucket.url, "--json"))
        return [json.loads(line) for line in listed.splitlines()]

    def catalog(self) -> dict:
        return json.loads(unpack(self.bucket.objects()["catalog"], 32)[0])

    def keys_with_mark(self) -> list[str]:
        return [key for key, data in self.bucket.objects().items()
                if any(MARK.encode() in part for part in parts_of_object(data))]


@pytest.fixture
def site(tmp_path: pathlib.Path, bucket, monkeypatch: pytest.MonkeyPatch) -> Iterator[Site]:
    use_tiny_segments()
    monkeypatch.setenv("RILL_WATCH_MS", str(WATCH_MS))
    made = Site(tmp_path, bucket)
    yield made
    for node in made.nodes:
        if node.process is not None and node.process.poll() is None:
            crash(node)
    for node in made.nodes[:6]:
        if node.log.exists():
            print(node.log, node.output[-3000:], sep="\n")
