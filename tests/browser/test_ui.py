"""The web UI's common pages: streams, accounts, the node and projections."""

import pytest

from scenarios import COMMON, Play, names_in


@pytest.mark.parametrize("name", names_in(COMMON))
def test_in_a_browser(play: Play, name: str) -> None:
    fault = play(name)
    assert fault is None, fault
