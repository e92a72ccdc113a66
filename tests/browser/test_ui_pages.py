"""The web UI's scenarios that test_ui.py does not have."""

import pytest

from installed import HERE
from scenarios import COMMON, Play, names_in


@pytest.mark.parametrize("name", names_in(sorted(set(HERE.glob("*.mjs")) - set(COMMON))))
def test_in_a_browser(play: Play, name: str) -> None:
    fault = play(name)
    assert fault is None, fault
