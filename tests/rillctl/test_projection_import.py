"""Projections of a store that was exported, in the one that it was imported to."""

import shutil

import pytest

from events import event, new_name, set_metadata, started, write
from node import rillctl
from patient import PatientNode
from projections import await_state, data_of, make

SOURCE = """fromCategory('%s').when({$any: (s, e) => {
  emit('%s', 'made', e.data); return e.data }})"""


def run(node, *arguments):
    found, output = rillctl(node.data / "run/rill.json", *arguments)
    assert found == 0, output
    return output


@pytest.mark.skipif(not (shutil.which("nodejs") or shutil.which("node")),
                    reason="nodejs is not installed")
def test_nothing_is_emitted_twice_though_events_were_scavenged(tmp_path):
    """The category has fewer entries then than the projection has handled."""
    category, target = new_name().replace("-", ""), new_name()
    stream, lines = f"{category}-1", tmp_path / "lines"
    with started(PatientNode(tmp_path / "old", projector=True)) as old:
        write(old, stream, [event({"n": n}) for n in range(9)])
        make(old, "kept", SOURCE % (category, target), emit="yes")
        await_state(old, "kept", {"n": 8})
        set_metadata(old, stream, {"$maxCount": 2})
        run(old, "scavenge")
        run(old, "export", lines)
    with started(PatientNode(tmp_path / "new", projector=True)) as new:
        run(new, "import", lines)
        write(new, stream, [event({"n": 9})])
        await_state(new, "kept", {"n": 9})
        assert data_of(new, target) == [{"n": n} for n in range(10)]
