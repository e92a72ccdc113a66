"""Prometheus, helm and OpenTelemetry: make check-operations, after tests/operations/install.sh."""

import os
import sys
from collections.abc import Iterator

import pytest

import netns
from node import SOURCE

TOOLS = SOURCE / ".clients/operations"
assert (TOOLS / "python").exists(), "run tests/operations/install.sh first"

os.environ["PATH"] = f"{TOOLS / 'bin'}:{os.environ['PATH']}"
sys.path.insert(0, str(TOOLS / "python"))
sys.path += [str(SOURCE / "tests" / suite) for suite in ("deployments", "cluster", "s3")]


@pytest.fixture(scope="module")
def own_network() -> Iterator[None]:
    """A network namespace that has no way out."""
    host = netns.Client()
    host.enter()
    yield
    host.leave()
