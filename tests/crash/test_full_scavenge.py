"""A scavenge gets out of a full disk.  tests/soak/full_disk.py does so at full size."""

import json
from collections.abc import Callable

import pytest

from box import BoxedNode
from events import event, stored_ids, write
from small_events import administer, append_small, count_early_rewrites, delete

MIB = 1 << 20
UPKEEP_BYTES = 64 * MIB  # with less, no scavenge goes on
EVENTS = 400_000  # whose removals take 12.2 MiB
STREAMS = [f"gone-{n}" for n in range(20)]


def test_more_events_are_removed_than_the_disk_has_room_to_note(
        boxed: Callable[..., BoxedNode], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("RILL_SEGMENT_BYTES", str(MIB))
    node = boxed(megabytes=400, scavenge_hours=0)
    node.start()
    kept = [event() for _ in range(10)]
    write(node, "kept", kept)
    append_small(node, STREAMS, EVENTS)
    administer(node, "scavenge")  # so that no old log file makes room later
    delete(node, STREAMS, for_good=False)
    node.box.leave_only(UPKEEP_BYTES + 11 * MIB)
    assert json.loads(administer(node, "scavenge", "--json"))["events"] == EVENTS
    assert count_early_rewrites(node) > 0
    assert "must be recovered" not in node.output, node.output
    assert stored_ids(node, "kept") == [each["eventId"] for each in kept]
    assert "no faults" in administer(node, "verify")
