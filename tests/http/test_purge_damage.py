"""A purge or a scavenge that meets damage says so, and goes on once that is mended."""

import json
import pathlib
import random
from collections.abc import Iterator
from typing import Any

import pytest

from events import ADMIN, JSON, basic, event, get, path, started, write
from node import START_SECONDS, Node, rillctl, wait_until
from residue import files_with_mark, marked_event, plain_event

IN_FIRST_BLOCK = 2 * 4096 + 200


class Damaged:
    """A node whose stream `gone` is deleted, and has its first event in a damaged block."""

    def __init__(self, node: Node) -> None:
        self.node = node
        dice = random.Random(1)
        write(node, "kept", [plain_event(dice)])
        older = self.close_segment()
        write(node, "gone", [plain_event(dice)])
        for _ in range(10):
            write(node, "kept", [event(dice.randbytes(5000).hex())])
        self.file, = self.close_segment() - older
        write(node, "gone", [marked_event(dice) for _ in range(80)])
        node.stop()
        self.flip()
        node.start()

    def run(self, *words: str) -> tuple[int, str]:
        return rillctl(self.node.data / "run/rill.json", *words)

    def close_segment(self) -> set[pathlib.Path]:
        assert self.run("scavenge")[0] == 0
        return set((self.node.data / "store").glob("segment-*.db"))

    def flip(self) -> None:
        with open(self.file, "r+b") as file:
            file.seek(IN_FIRST_BLOCK)
            byte = file.read(1)[0]
            file.seek(IN_FIRST_BLOCK)
            file.write(bytes([byte ^ 4]))

    def delete(self) -> None:
        assert self.node.request("DELETE", path("gone"), headers={"ES-HardDelete": "true"}).status == 204

    def report(self, headers: dict[str, str] = ADMIN) -> Any:
        return get(self.node, "/admin/purge", headers=headers).json()

    def await_check(self) -> None:
        wait_until((self.node.data / "store/damaged").exists, START_SECONDS, "the node knows of the damage")

    def await_gone(self) -> None:
        wait_until(lambda: self.report()["isComplete"], START_SECONDS, "the purge is complete")
        assert files_with_mark(self.node.data) == []


@pytest.fixture
def damaged(tmp_path: pathlib.Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[Damaged]:
    monkeypatch.delenv("RILL_SEGMENT_BYTES", raising=False)
    with started(Node(tmp_path / "node", scavenge_hours=0)) as node:
        yield Damaged(node)


def test_a_purge_names_the_stream_that_it_has_skipped_until_the_file_is_sound(damaged: Damaged) -> None:
    damaged.delete()
    status, said = damaged.run("purge")
    assert status == 75 and "SKIPPED\ngone\n" in said and "rillctl repair" in said, said
    report = damaged.report()
    assert (report["isComplete"], report["nodes"][0]["state"]) == (False, "blocked")
    assert (report["skipped"]["streams"], report["skipped"]["names"]) == (1, ["gone"])
    assert "indexes.db" not in damaged.run("verify")[1]
    damaged.await_check()
    damaged.flip()
    damaged.await_gone()


def test_an_operator_learns_how_many_streams_were_skipped_but_not_which(damaged: Damaged) -> None:
    account = json.dumps({"loginName": "olga", "fullName": "Olga", "groups": ["$ops"], "password": "her secret"})
    assert damaged.node.request("POST", "/users/", account, {"Content-Type": JSON, **ADMIN}).status == 201
    damaged.delete()
    assert damaged.run("purge")[0] == 75
    skipped = damaged.report(basic("olga", "her secret"))["skipped"]
    assert skipped["streams"] == 1 and "gone" not in json.dumps(skipped)


def test_a_scavenge_that_has_skipped_a_stream_fails_and_is_made_again_after_a_repair(damaged: Damaged) -> None:
    damaged.delete()
    status, said = damaged.run("scavenge")
    assert status == 74 and "skipped" in said and "rillctl repair" in said, said
    assert "skipped" in get(damaged.node, "/admin/scavenge", headers=ADMIN).json()["last"]["error"]
    damaged.node.stop()
    damaged.flip()
    damaged.node.start()
    damaged.await_gone()


def test_a_purge_names_the_segment_that_it_cannot_rewrite_until_the_file_is_sound(damaged: Damaged) -> None:
    """The last event of that segment lies in a sound block."""
    erasure = json.dumps({"stream": "kept", "number": 10})
    answer = damaged.node.request("POST", "/admin/erase", erasure, {"Content-Type": JSON, **ADMIN})
    assert answer.status == 200, answer.body
    status, said = damaged.run("purge")
    assert status == 75 and f"{damaged.file.name} is damaged" in said and "rillctl repair" in said, said
    damaged.await_check()
    damaged.flip()
    wait_until(lambda: damaged.report()["isComplete"], START_SECONDS, "the purge is complete")
    assert not damaged.file.exists()
