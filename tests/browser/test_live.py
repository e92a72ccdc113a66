"""Live feeds as clients without a library read them, a browser among them: a
small share of what tests/soak/feeds.py does."""

import sys

import pytest

from installed import chromium, nodejs
from node import SOURCE

sys.path.append(str(SOURCE / "tests/soak"))
import feeds  # noqa: E402


@pytest.mark.fault_run
def test_each_event_comes_once_whatever_is_killed(tmp_path):
    nodejs("playwright-core")
    chromium()
    assert feeds.run(tmp_path, 3000, rounds=1) == []
