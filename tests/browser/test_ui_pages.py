"""The web UI's scenarios that test_ui.py does not have."""

import pytest

from installed import HERE
from scenarios import COMMON, Play, names_in

# Some of their scenarios need a store without streams, or without groups.
FIRST = [HERE / f"{name}.mjs" for name in ("finding", "watching", "tending", "sharing")]
OTHERS = sorted(set(HERE.glob("*.mjs")) - {*COMMON, *FIRST, HERE / "auditing.mjs"})


@pytest.mark.parametrize("name", names_in(FIRST + OTHERS))
def test_in_a_browser(play: Play, name: str) -> None:
    fault = play(name)
    assert fault is None, fault
