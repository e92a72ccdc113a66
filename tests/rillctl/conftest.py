"""Migrations read from the imitation of Event Store's HTTP API in tests/http."""

import sys

from node import SOURCE

sys.path.append(str(SOURCE / "tests/http"))
