"""A disk changes one bit of a store, and the node never gives a wrong answer.

It may refuse to start, or answer with errors, but then its log names the file.
RILL_FLIPS sets how many bits are tried in each store, and RILL_SEED repeats the
choices of a run.
"""

import concurrent.futures
import contextlib
import http.client
import json
import os
import pathlib
import random
import shutil
import signal
import uuid
from typing import Iterator

import pytest

from cases import SEED
from kept import is_alive
from node import START_SECONDS, Node, children, rillctl, wait_until

FLIPS = int(os.environ.get("RILL_FLIPS", 18))
SETTINGS = {"scavenge_hours": 0, "cache_mb": 16}
STREAMS = [f"order-{n}" for n in range(5)]
ADMIN = {"Authorization": "Basic YWRtaW46Y2hhbmdlaXQ=", "Accept": "application/json"}
REFUSALS = ("cannot be recovered", "cannot start")
PAGE = 4096


def event_id(stream: str, number: int) -> str:
    return str(uuid.uuid5(uuid.NAMESPACE_URL, f"{stream}/{number}"))


def append(node: Node, stream: str, numbers: range) -> tuple[int, str | None]:
    """Sent again, it is a retry.  The data does not compress, so that it fills segments."""
    events = [{"eventId": event_id(stream, n), "eventType": "placed",
               "data": {"text": random.Random(f"{stream}{n}").randbytes(150).hex()}}
              for n in numbers]
    answer = node.request("POST", f"/streams/{stream}", json.dumps(events),
                          {"Content-Type": "application/vnd.eventstore.events+json"})
    return answer.status, answer.headers.get("location")


def ask_everything(node: Node) -> Iterator[tuple[int, object]]:
    """A status and an answer from each table, and from every event."""
    for stream in [*STREAMS, "$all", "$ce-order", "$et-placed"]:
        start = "0" * 32 if stream == "$all" else "0"
        answer = node.request(
            "GET", f"/streams/{stream}/{start}/forward/1000?embed=body", headers=ADMIN)
        yield answer.status, answer.status == 200 and [
            (e["title"], e["eventId"], e["eventType"], e["updated"], e.get("data"))
            for e in answer.json()["entries"]]
    answer = node.request("GET", f"/subscriptions/{STREAMS[0]}/g/info", headers=ADMIN)
    yield answer.status, answer.status == 200 and answer.json()["config"]
    for stream in STREAMS:
        yield append(node, stream, range(20))


class Image:
    """The files of a store, without the zeros at their ends, and its right answers."""

    def __init__(self, node: Node, answers: list[tuple[int, object]]) -> None:
        self.node, self.answers = node, answers
        self.store = node.data / "store"
        self.files = {path.name: (path.read_bytes().rstrip(b"\0"), path.stat().st_size)
                      for path in self.store.iterdir()
                      if path.is_file() and not path.is_symlink()}

    def put_back(self) -> None:
        shutil.rmtree(self.store)
        self.store.mkdir(mode=0o700)
        for name, (start, size) in self.files.items():
            (self.store / name).write_bytes(start)
            os.truncate(self.store / name, size)

    def choose_bit(self, dice: random.Random) -> tuple[str, int, int]:
        """The log and the segments get their share, and so do the heads of pages."""
        names = sorted(name for name, (start, _) in self.files.items() if start)
        kinds = [[n for n in names if n.startswith("log.")],
                 [n for n in names if n.startswith("segment-")],
                 [n for n in names if n.endswith(".db") and not n.startswith("segment-")],
                 [n for n in names if not n.endswith(".db") and not n.startswith("log.")]]
        name = dice.choice(dice.choices(kinds, (2, 1, 3, 1))[0])
        at = dice.randrange(len(self.files[name][0]))
        if name.endswith(".db") and dice.random() < .4:
            at = at // PAGE * PAGE + dice.randrange(32)
        return name, at, dice.randrange(8)


def flip(path: pathlib.Path, at: int, bit: int) -> None:
    with open(path, "r+b") as file:
        byte = os.pread(file.fileno(), 1, at)[0]
        os.pwrite(file.fileno(), bytes([byte ^ 1 << bit]), at)


def kill(node: Node) -> None:
    """Every process at once, so that none closes the store."""
    pids = [node.process.pid] if node.process.poll() is None else []
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGSTOP)
            pids += children(pid)
    for pid in pids:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)
    node.process.wait()
    wait_until(lambda: not any(map(is_alive, pids)), START_SECONDS, "all are gone")


@pytest.fixture(scope="module", params=["stopped", "killed"])
def image(request: pytest.FixtureRequest,
          tmp_path_factory: pytest.TempPathFactory) -> Iterator[Image]:
    node = Node(tmp_path_factory.mktemp("flips") / "node", **SETTINGS)
    node.start()
    assert node.request("PUT", f"/subscriptions/{STREAMS[0]}/g", "{}",
                        {**ADMIN, "Content-Type": "application/json"}).status == 201
    for first in range(0, 80, 20):
        for stream in STREAMS:
            assert append(node, stream, range(first, first + 20))[0] == 201
    wait_until(lambda: list(node.data.glob("store/segment-*.db")), START_SECONDS,
               "a segment is closed")
    assert append(node, STREAMS[0], range(80, 82))[0] == 201
    answers = list(ask_everything(node))
    assert {status for status, _ in answers} == {200, 201}
    if request.param == "killed":
        kill(node)
    node.stop()
    yield Image(node, answers)
    node.stop()


def refuses(node: Node) -> bool:
    return node.process.poll() is not None or any(text in node.output for text in REFUSALS)


def compare_answers(image: Image, what: str) -> bool:
    is_whole = True
    try:
        for answer, right in zip(ask_everything(image.node), image.answers):
            assert answer == right or answer[0] >= 500, f"{what}\n{image.node.output}"
            is_whole &= answer == right
    except (OSError, http.client.HTTPException):
        return False
    return is_whole


def answers_rightly(image: Image, what: str) -> bool:
    """Start the node, ask, and kill it.  False: it gave errors, or refused its store.
    A request would wait seconds for such a node, so its log is watched meanwhile."""
    node = image.node
    node.log.write_text("")
    node.launch()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        try:
            wait_until(lambda: refuses(node) or "recovered in" in node.output and node.answers(),
                       START_SECONDS, f"the node serves or refuses, after {what}")
            if refuses(node):
                return False
            asking = pool.submit(compare_answers, image, what)
            wait_until(lambda: asking.done() or refuses(node), START_SECONDS, what)
        finally:
            kill(node)
    return asking.result()


def verify(node: Node) -> tuple[int, str]:
    return rillctl(node.data / "run/rill.json", "verify")


def test_the_store_as_it_was_gives_the_right_answers(image: Image) -> None:
    image.put_back()
    assert answers_rightly(image, "no flip"), image.node.output


def test_no_flipped_bit_gives_a_wrong_answer(image: Image) -> None:
    dice = random.Random(SEED)
    for _ in range(FLIPS):
        name, at, bit = image.choose_bit(dice)
        what = f"RILL_SEED={SEED}: bit {bit} of byte {at} of {name}"
        image.put_back()
        flip(image.store / name, at, bit)
        assert answers_rightly(image, what) or name in image.node.output, (
            f"{what}\n{image.node.output}")


def test_a_bit_in_the_last_record_of_the_log_is_not_taken_for_its_end(image: Image) -> None:
    name = max(name for name in image.files if name.startswith("log."))
    image.put_back()
    flip(image.store / name, len(image.files[name][0]) - 8, 3)
    assert not answers_rightly(image, "a flip")
    assert f"{name} is damaged: the record at byte" in image.node.output
    status, output = verify(image.node)
    assert status == 65 and f"{name} is damaged" in output and "rillctl repair" in output


def test_a_node_stays_down_until_its_damaged_page_is_whole_again(image: Image) -> None:
    node, path = image.node, image.store / "subscriptions.db"
    image.put_back()
    node.start()
    assert node.stop() == 0
    flip(path, PAGE + 100, 0)
    assert not answers_rightly(image, "a flip")
    node.log.write_text("")
    node.launch()
    wait_until(lambda: "rillctl repair" in node.output, START_SECONDS, "it gives advice")
    status, output = verify(node)
    kill(node)
    assert "subscriptions.db is damaged: page 1 " in node.output
    assert "recovered in" not in node.output
    assert status == 65 and "subscriptions.db is damaged: page 1 " in output
    flip(path, PAGE + 100, 0)
    assert answers_rightly(image, "flipping it back"), node.output
