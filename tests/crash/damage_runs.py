#!/usr/bin/env python3
"""Damage one file of a used store, start a node on it, repair it, and compare.

    damage_runs.py [--runs 1000] [--seed 1] [--verbose]

Run N uses the seed SEED + N, so `--runs 1 --seed S` does the same to a new store of the same kind.  Set
RILL_BUILDDIR to a build folder, and TMPDIR to one in memory for speed.
"""

import argparse
import collections
import dataclasses
import hashlib
import http.client
import json
import os
import pathlib
import random
import re
import shutil
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))

import groups
from erasing import erase
from events import ADMIN, await_accounts, path, set_metadata
from node import BUILD, Answer, Node, noise, wait_until
from residue import FRAME, queue_records, unpack
from shipping import SECONDS, crash, ctl, succeeded, write

ORDERS = [f"order-{n}" for n in range(8)]
STREAMS = [*ORDERS, "closed-1", "short-1", "soft-1", "hard-1", "again-1", "person-1", "person-2"]
TOKEN = re.compile(rb"token\d{5}")
REFUSAL = "run `rillctl repair --data"  # from an agent that does not start
ERROR = "an error"
SEGMENT_BYTES = 64 << 10

Line = tuple[str, int, int, str, str | None]  # stream, number, position, type, token
View = dict[str, list[Line] | int | str]      # by stream: its events, a status, or ERROR


def new_node(folder: pathlib.Path) -> Node:
    return Node(folder, cache_mb=8, password_cost=1, threads=2)


def read_lines(node: Node, stream: str) -> list[Line] | int | str:
    def read_unless_behind() -> Answer | None:
        answer = node.request("GET", path(stream, 0, "forward", 4096),
                              headers={"Accept": "application/x-ndjson", **ADMIN})
        return None if b"indexes are being built" in answer.body and answer.status == 503 else answer

    try:
        answer = wait_until(read_unless_behind, SECONDS, "the indexes are built")
    except (OSError, http.client.HTTPException):
        return ERROR
    if answer.status != 200:
        return answer.status if answer.status in (404, 410) else ERROR
    found = []
    for text in answer.body.splitlines():
        line, token = json.loads(text), TOKEN.search(text)
        found.append((line["streamId"], line["eventNumber"], line["position"], line["eventType"],
                      token and token[0].decode()))
    return found


def look(node: Node) -> View:
    """A damaged page stops the node, so the first error may be its last answer."""
    view: View = {}
    for stream in ["$all", *STREAMS, "$ce-order", "$tag-who:bob"]:
        view[stream] = ERROR if REFUSAL in node.output else read_lines(node, stream)
    if isinstance(view["$all"], list):
        view["$all"] = [line for line in view["$all"] if line[0] in STREAMS]
    return view


class UsedStore:
    """A store that has met most features: an older copy of it, and it stopped and killed."""

    def __init__(self, top: pathlib.Path) -> None:
        self.top, self.tokens = top, 0
        node = new_node(top / "node")
        node.start()
        await_accounts(node)
        self.fill(node, 40)
        self.use_features(node)
        succeeded(ctl(node, "purge"))  # so the log lacks these events
        self.keep(node, "older")
        node.start()
        self.fill(node, 12)
        self.add(node, "again-1", 2)
        erase(node, stream="person-1")
        erase(node, tag="who:ann")
        groups.take(node, "order-0", 5)
        self.views = {"stopped": look(node)}
        self.keep(node, "stopped")
        node.start()
        self.first_unsettled = f"token{self.tokens + 1:05}"
        for stream in ORDERS * 3:
            self.add(node, stream, 1, 0)
        self.views["killed"] = look(node)
        crash(node)
        self.keep(node, "killed")

    def add(self, node: Node, stream: str, count: int, size: int = 300, **metadata: object) -> None:
        self.tokens += count
        write(node, stream, *(f"token{self.tokens - n:05} {noise(size)}" for n in reversed(range(count))),
              **metadata)

    def fill(self, node: Node, rounds: int) -> None:
        for _ in range(rounds):
            for stream in ORDERS:
                self.add(node, stream, 3)

    def use_features(self, node: Node) -> None:
        set_metadata(node, "closed-1", {"$acl": {"$r": "$admins"}}, ADMIN)
        set_metadata(node, "short-1", {"$maxCount": 2}, ADMIN)
        self.fill(node, 4)
        for stream in "closed-1", "short-1", "soft-1", "hard-1", "again-1", "person-1":
            self.add(node, stream, 5)
        self.add(node, "person-2", 2, **{"$tags": ["who:ann"]})
        self.add(node, "person-2", 2, **{"$tags": ["who:bob"]})
        for stream in "soft-1", "hard-1", "again-1":
            headers = {"ES-HardDelete": str(stream == "hard-1"), **ADMIN}
            assert node.request("DELETE", path(stream), headers=headers).status == 204
        groups.make(node, "order-0")
        groups.make(node, "$ce-order")
        self.fill(node, 4)

    def keep(self, node: Node, name: str) -> None:
        node.stop()
        (self.top / name).mkdir()
        files = [file for pattern in ("*.db", "log.*", "flushed", "scavenged", "purged")
                 for file in node.data.glob("store/" + pattern)]
        subprocess.run(["cp", "--sparse=always", *files, self.top / name], check=True)


def used_bytes(file: pathlib.Path) -> int:
    return max(len(file.read_bytes().rstrip(b"\0")), 1)


def damage(dice: random.Random, store: pathlib.Path, older: pathlib.Path) -> tuple[str, str]:
    """Returns what was done, and the file's name."""
    kinds = collections.defaultdict(list)
    for file in sorted(store.iterdir()):
        kinds[re.sub(r"[-.].*", "", file.name)].append(file)
    file = dice.choice(kinds[dice.choice([*kinds, "segment", "segment", "segment", "log", "open_segment"])])
    twins = sorted(older.glob(re.sub(r"^(segment-\w+|log).*", r"\1*", file.name)))
    how = dice.choice(["deleted", "cut", "zeroed", "zeroed", "flipped"] + ["swapped"] * bool(twins))
    at = dice.randrange(used_bytes(file))
    if how == "deleted":
        file.unlink()
    elif how == "swapped":
        shutil.copy(twins[-1], file)
    elif how == "cut":
        os.truncate(file, dice.choice([at, at // 4096 * 4096]))
    else:
        size = dice.choice([16, 512, 4096, 4096, 20000]) if how == "zeroed" else 1
        at -= at % size if size in (512, 4096) else 0
        with open(file, "r+b") as opened:
            old = os.pread(opened.fileno(), size, at)
            os.pwrite(opened.fileno(), bytes(len(old)) if size > 1 else bytes([sum(old) ^ 4]), at)
    return how, file.name


def tokens_in_segments(store: pathlib.Path) -> set[str]:
    found = set()
    for file in store.glob("segment-*.db"):
        stream = queue_records(file.read_bytes())
        for frame in FRAME.finditer(stream):
            records, is_whole = unpack(stream, frame.start())
            found.update(TOKEN.findall(records) if is_whole else [])
    return {token.decode() for token in found}


def may_lose(used: UsedStore, state: str, store: pathlib.Path, name: str) -> tuple[set[str], int]:
    """The tokens that are no longer in any file, and how many more may lie in a torn part."""
    if name.startswith("segment-"):
        return tokens_in_segments(used.top / state) - tokens_in_segments(store), 0
    if not name.startswith("log.") or state != "killed":
        return set(), 0
    logged = {token.decode() for file in store.glob("log.*") for token in TOKEN.findall(file.read_bytes())}
    return {line[4] for line in used.views[state]["$all"] if (line[4] or "") >= used.first_unsettled} - logged, 2


def digests(folder: pathlib.Path) -> dict[str, bytes]:
    return {file.name: hashlib.md5(file.read_bytes()).digest() for file in folder.glob("*.db")}


def serve_damaged(node: Node, expected: View) -> str:
    """Returns how the node has met the damage."""
    node.launch()
    wait_until(lambda: REFUSAL in node.output or "master at" in node.output and node.answers(), SECONDS,
               "the node serves or refuses")
    view = look(node)
    crash(node)
    if view == expected:
        return "served everything"
    if all(view[stream] in (expected[stream], ERROR) for stream in view):
        assert "rillctl repair" in node.output, "no message names the next command"
        return "said what is wrong"
    if ctl(node, "verify").returncode == os.EX_DATAERR:
        return "only verify noticed"
    return "went unnoticed"


def check_stream(stream: str, now: list[Line] | int | str, before: list[Line] | int, report: dict) -> set[str]:
    """Returns the tokens that it has lost."""
    said = " ".join(report["losses"])
    is_vague = "cannot be known" in said or f"the metadata of {stream}." in said
    assert now != ERROR, stream
    if not isinstance(before, list):
        assert now == before or is_vague, f"{stream} is back"
        return set()
    lines = now if isinstance(now, list) else []
    kept = {line[1]: line for line in lines if line[3] != "$lost"}
    marked = max((line[1] for line in lines if line[3] == "$lost"), default=-1)
    named = {number for run in report["lostEvents"] if run["stream"] == stream
             for number in range(run["from"], run["to"] + 1)}
    for line in before:
        if line[1] not in kept:
            assert line[1] in named and line[1] <= marked or "will recur" in said, f"{line} is silently gone"
        elif line[4] is None and kept[line[1]][4] is not None:
            assert "may be back" in said or is_vague, f"{line} is no longer erased"
        else:
            assert kept[line[1]] == line
    assert kept.keys() <= {line[1] for line in before} or is_vague, f"{stream} shows more"
    return {line[4] for line in before if line[1] not in kept and line[4] is not None}


def check_repaired(node: Node, expected: View, report: dict) -> set[str]:
    """Returns the tokens that are lost."""
    view = look(node)
    lost = set().union(*(check_stream(each, view[each], expected[each], report) for each in STREAMS))
    if not report["losses"] + report["lostEvents"]:
        assert {**view, "$all": 0} == {**expected, "$all": 0}
        assert set(expected["$all"]) <= set(view["$all"])
    assert node.request("GET", path("closed-1")).status == 401 or "cannot be known" in " ".join(report["losses"])
    assert write(node, "order-0", "later") > expected["$all"][-1][2]
    return lost


@dataclasses.dataclass
class Outcome:
    how: str
    name: str
    met: str
    repair: str
    lost: int


def run(used: UsedStore, seed: int) -> Outcome:
    dice = random.Random(seed)
    state = dice.choice(["stopped", "killed"])
    shutil.rmtree(used.top / "run", ignore_errors=True)
    (used.top / "run").mkdir()
    node = new_node(used.top / "run/node")
    node.data.mkdir()
    store = node.data / "store"
    subprocess.run(["cp", "-r", "--sparse=always", used.top / state, store], check=True)
    how, name = damage(dice, store, used.top / "older")
    excused, slack = may_lose(used, state, store, name)
    try:
        met = serve_damaged(node, used.views[state])
        files = digests(store)
        report = json.loads(succeeded(ctl(node, "repair", "--force", "--json")))
        assert digests(store / "set-aside" / report["setAside"] if "setAside" in report else store) == files
        node.log.write_text("")
        node.start()
        if "rillctl user passwd admin" in " ".join(report["losses"]):
            assert node.request("GET", path("$users"), headers=ADMIN).status != 200
            subprocess.run([BUILD / "store/rillctl", "--data", node.data, "user", "passwd", "admin"],
                           input=b"changeit\n", capture_output=True, check=True)
        lost = check_repaired(node, used.views[state], report)
        assert len(lost - excused) <= slack, f"readable events are lost: {sorted(lost - excused)}"
    except AssertionError as error:
        raise AssertionError(f"seed {seed}, {state}, {name} {how}: {error}\n{node.output[-600:]}") from error
    finally:
        if node.process.poll() is None:
            crash(node)
    return Outcome(how, re.sub(r"^(segment|log).*[-.]\w{10}.*", r"\1", name), met, report["outcome"], len(lost))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--runs", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--verbose", action="store_true")
    options = parser.parse_args()
    os.environ["RILL_SEGMENT_BYTES"] = str(SEGMENT_BYTES)
    counts: collections.Counter[str] = collections.Counter()
    with tempfile.TemporaryDirectory() as top:
        used = UsedStore(pathlib.Path(top))
        for seed in range(options.seed, options.seed + options.runs):
            try:
                outcome = run(used, seed)
            except AssertionError as error:
                counts["FAILED"] += 1
                print("FAILED:", error, flush=True)
                continue
            is_quiet = "noticed" in outcome.met
            counts[outcome.met + (f": {outcome.name} {outcome.how}" if is_quiet else "")] += 1
            counts["repairs that lost events"] += outcome.lost > 0
            if options.verbose:
                print(seed, outcome, flush=True)
    for what, count in sorted(counts.items()):
        print(f"{count:5} {what}")
    sys.exit(counts["FAILED"] > 0)


if __name__ == "__main__":
    main()
