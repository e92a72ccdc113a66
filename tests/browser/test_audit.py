"""The web UI of a node whose audit log is on."""

import pytest

from installed import HERE
from scenarios import Play, names_in

SETTINGS = {"audit": True}


@pytest.mark.parametrize("name", names_in([HERE / "auditing.mjs"]))
def test_in_a_browser(play: Play, name: str) -> None:
    fault = play(name)
    assert fault is None, fault
